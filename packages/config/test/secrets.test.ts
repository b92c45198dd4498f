/** Error messages do not show secrets that have a wrong place or form. */
import t from 'tap';

import { credentials } from '../src/credentials.ts';
import { readSecret } from '../src/read-config.ts';
import { withoutSecrets } from '../src/without-secrets.ts';
import { configErrors, load } from './load.ts';
import type { ConfigInput } from './load.ts';

const link = (more: string): string => `links: [{ name: a, uri: "tcp://b:1", ${more} }]`;

const mistakes: Readonly<Record<string, ConfigInput>> = {
  'a password that is not hashed': { yaml: 'users: [{ name: ann, password: "MyPlain1" }]' },
  'a passcode that is a number': { yaml: link('passcode: 1234567') },
  'a password that is a map': { yaml: 'users: [{ name: ann, password: { MyPlain1: MyPlain1 } }]' },
  'a password without a space before it': { yaml: 'users: [{ name: ann, password:MyPlain1 }]' },
  'a password in a block without a space before it': { yaml: 'users:\n  - name: ann\n    password:MyPlain1' },
  'a password without its key': { yaml: 'users: [{ name: ann, MyPlain1 }]' },
  'a map in place of the list of users': { yaml: 'users: { name: ann, password: MyPlain1 }' },
  'a text in place of the list of users': { yaml: 'users: "ann:MyPlain1"' },
  'a text in place of a user': { yaml: 'users: ["ann:MyPlain1"]' },
  'a password with a misspelt key': { yaml: 'users: [{ name: ann, passwort: MyPlain1 }]' },
  'an invalid URI with a passcode': { yaml: 'links: [{ name: a, uri: "http://ann:MyPl@in1/MyPlain1@b:1" }]' },
  'an invalid failover URI with passcodes': {
    yaml: 'links: [{ name: a, uri: "failover:(tcp://ann:MyPlain1@b,tcp://bob:MyPlain1@c:x)" }]',
  },
  'the cluster’s secret in place of its file': { yaml: 'cluster: { secretFile: 1234567 }' },
  'a private key in place of its file': { yaml: 'tls: { cert: a, key: [MyPlain1] }' },
  'a text in place of the section tls': { yaml: 'tls: MyPlain1' },
  'a password that YAML reads as an alias': { yaml: 'users: [{ name: ann, password: *MyPlain1 }]' },
  'a password in a map that YAML reads as a key': { yaml: '? users: [{ name: ann, password: MyPlain1 }]' },
  'a password that YAML reads as a block': { yaml: 'users:\n  - name: ann\n    password: >MyPlain1\n' },
  'a password with an invalid escape': { yaml: 'users: [{ name: ann, password: "My\\Plain1" }]' },
  'a password that continues after its closing quote': { yaml: "users: [{ name: ann, password: 'x'MyPlain1 }]" },
};

for (const [name, input] of Object.entries(mistakes)) {
  t.test(`${name} is refused without being shown`, async (t) => {
    const errors = configErrors(input).join('\n');
    t.match(errors, /^l\.yaml:\d+:\d+: /, 'the error names the place');
    t.notMatch(errors, /Plain1|1234567|MyPl/, errors);
  });
}

t.test('a secret in place of the path of its file is refused without being shown', async (t) => {
  const [flags, environment] = [{ 'secret-file': 'MyPlain1' }, { LOCKSTEP_SECRET_FILE: 'MyPlain1' }];
  for (const input of [{ flags }, { environment }, { yaml: 'cluster: { secretFile: MyPlain1 }' }]) {
    const settings = load(input);
    t.throws(() => readSecret(settings), {
      message: 'cluster.secretFile: the file that it names does not exist',
    });
  }
  t.throws(() => credentials({ passcodeFile: 'MyPlain1' }, {}), {
    message: '--passcode-file: the file that it names does not exist',
  });
});

t.test('settings are shown without their secrets', async (t) => {
  const uri = 'failover:(tcp://ann:My,Pl/ain@b:1,ssl://c:2)';
  t.same(withoutSecrets({ uri, passcode: 'x', password: null, inner: [{ password: 'x', name: 'me@home' }] }), {
    uri: 'failover:(tcp://…@b:1,ssl://c:2)',
    passcode: '…',
    password: null,
    inner: [{ password: '…', name: 'me@home' }],
  });
  const settings = load({ yaml: link('passcode: MyPlain1') });
  t.notMatch(JSON.stringify(withoutSecrets(settings)), /MyPlain1/);
});
