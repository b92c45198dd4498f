/** Users and the members' secret from the environment, as containers get them. */
import t from 'tap';

import { parsePasswordHash, ScryptHasher } from '@lockstep/security';

import { readConfig, readSecret } from '../src/read-config.ts';
import { ConfigError } from '../src/config-error.ts';
import type { NodeSettings } from '../src/load-config.ts';

const hash = 'scrypt$ln=14,r=8,p=1$AAAAAAAAAAAAAAAAAAAAAA$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA';
const members = 'a=10.0.0.1:61619,b=10.0.0.2:61619';

function read(environment: Readonly<Record<string, string>>): Promise<NodeSettings> {
  return readConfig(undefined, {}, environment, false);
}

async function matches(password: string, text: string | null): Promise<boolean> {
  const parsed = parsePasswordHash(text ?? '');
  if (parsed === undefined) return false;
  return new Promise((resolve) => new ScryptHasher().matches(password, parsed, resolve));
}

t.test('LOCKSTEP_USERS defines users with groups and with passwords or hashes', async (t) => {
  const environment = { LOCKSTEP_STOMP: '0.0.0.0:61613', LOCKSTEP_USERS: `ann:tea-time:ops,shop\n  bob:${hash}` };
  const { users } = (await read(environment)).security;
  t.match(users, [
    { name: 'ann', groups: ['ops', 'shop'], isHashedHere: true },
    { name: 'bob', password: hash, groups: { length: 0 }, isHashedHere: false },
  ]);
  t.ok(await matches('tea-time', users[0]!.password));
  t.notOk(await matches('tea-tim', users[0]!.password));
  const again = (await read(environment)).security.users;
  t.same(again, users, 'reading the variable again returns the same hashes');
});

t.test('LOCKSTEP_SECRET sets the secret of the members', async (t) => {
  const secret = '0123456789abcdef';
  const settings = await read({ LOCKSTEP_MEMBERS: members, LOCKSTEP_SECRET: `${secret}\n` });
  t.equal(Buffer.from(readSecret(settings)!).toString(), secret);
});

const mistakes: Readonly<Record<string, readonly [Readonly<Record<string, string>>, RegExp]>> = {
  'a missing password': [{ LOCKSTEP_USERS: 'ann:x MyPlain1' }, /^LOCKSTEP_USERS: entry 2 must be NAME:PASSWORD /],
  'a password with a colon': [
    { LOCKSTEP_USERS: 'ann:My:Plain1:ops' },
    /^LOCKSTEP_USERS: entry 1 must be NAME:PASSWORD /,
  ],
  'a hash without its dollars': [{ LOCKSTEP_USERS: 'ann:scrypt=14,r=8,p=1' }, /^LOCKSTEP_USERS: entry 1 has a damaged/],
  'a duplicate user': [
    { LOCKSTEP_USERS: 'ann:MyPlain1 ann:y' },
    /^LOCKSTEP_USERS: users\.1\.name: 'ann': is already the name of another user/,
  ],
  'a short secret': [
    { LOCKSTEP_SECRET: 'MyPlain1' },
    /^LOCKSTEP_SECRET: cluster\.secret: must be a text of at least 16/,
  ],
  'two secrets': [
    { LOCKSTEP_SECRET: 'MyPlain1MyPlain1', LOCKSTEP_SECRET_FILE: '/s', LOCKSTEP_MEMBERS: members },
    /^LOCKSTEP_SECRET: cluster\.secret: must not be given with cluster\.secretFile/,
  ],
};

for (const [name, [environment, expected]] of Object.entries(mistakes)) {
  t.test(`${name} is reported in one line without the password`, async (t) => {
    const error: unknown = await read(environment).catch((reason: unknown) => reason);
    t.type(error, ConfigError);
    const { message } = error as ConfigError;
    t.match(message, expected);
    t.notMatch(message, /Plain1|\n/);
  });
}
