import t from 'tap';

import { withoutSecrets } from '../src/without-secrets.ts';
import { configErrors, load } from './load.ts';
import { checkDocument } from '../src/load-config.ts';

const ldap = (more: string): string => `ldap: { servers: ['ldaps://a'], userBase: dc=example, ${more} }`;

t.test('a directory counts as users beyond loopback, and its passcode is a secret', (t) => {
  const section = ldap('ca: ca.crt, bindDn: cn=reader, passcode: reader-secret');
  const { security, warnings } = load({ yaml: `listeners: [{ stomp: '0.0.0.0:61613' }]\n${section}` });
  t.equal(security.ldap?.ca, '/etc/lockstep/ca.crt');
  t.match(warnings, [/ldap: without `permissions`, each of its users can do everything/]);
  t.notMatch(JSON.stringify(withoutSecrets(security)), 'reader-secret');
  t.end();
});

t.test('a filter that is not valid is refused', (t) => {
  const filters = ['(a=b)(c=d)', '(!(a=b)(c=d))', '(&(a=b)', '(a=b))', '(a b=c)', '(a=b(c))', '(a=b\\,c)', '(a=b**)'];
  for (const filter of [...filters, '(a>=b*)', '(:=b)', '(a:b:c:=d)', '(=b)', 'a=b', '({name}=b)']) {
    const yaml = ldap(`userFilter: '${filter}'`);
    t.match(configErrors({ yaml }), [/ldap\.userFilter: .*must be one search filter/], filter);
  }
  t.end();
});

t.test('stored settings of version 0.3.0 stay usable, although a change would be refused', (t) => {
  const directory = { servers: ['ldaps://a'], userBase: 'dc=example', userFilter: '(a=b\\,c)' };
  for (const document of [{ ldap: directory }, { destinations: [{ match: '/queue/{user}' }] }]) {
    t.doesNotThrow(() => load({}).withDocument(document));
    t.throws(() => checkDocument(document));
  }
  t.end();
});

t.test('settings that would open a door are refused', (t) => {
  for (const [yaml, error] of [
    [ldap('bindDn: cn=reader'), /ldap\.bindDn: needs `passcode`/],
    [ldap("bindDn: cn=reader, passcode: ''"), /ldap\.passcode: must be text/],
    [ldap('groupFilter: (objectClass=group)'), /ldap\.groupFilter: must contain \{dn\} or \{name\}/],
    ["oidc: { issuer: 'http://login.example', audience: lockstep }", /oidc\.issuer: .*must be a URL with https/],
    ["oidc: { issuer: a, audience: b, keysUrl: 'http://login.example' }", /oidc\.keysUrl: .*must be a URL with https/],
    ["oidc: { issuer: a, audience: b, keysUrl: 'https://a', keysFile: a }", /oidc\.keysFile: cannot be combined/],
    ["oidc: { issuer: 'https://login.example' }", /oidc\.audience: is missing/],
  ] as const) {
    t.match(configErrors({ yaml }), [error], yaml);
  }
  t.end();
});
