/** Logins of a node's process at Samba as a domain controller. CI does not run this: see docs/internals/testing.md. */
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { join } from 'node:path';

import { until } from '../harness/until.ts';
import { basic, GuardedNode, permissions, prepareFolder } from './guarded-node.ts';
import { domain, Samba } from './samba.ts';
import { entry } from './slapd.ts';

// In namespaces of its own, Samba finds its ports free, reaches no other host, and ends with this process.
if (process.argv[2] !== 'inside') {
  const namespaces = ['--net', '--pid', '--fork', '--kill-child', '--mount-proc'];
  const command = [process.execPath, process.argv[1]!, 'inside'];
  process.exit(spawnSync('unshare', [...namespaces, ...command], { stdio: 'inherit' }).status ?? 1);
}
execFileSync('ip', ['link', 'set', 'lo', 'up']);
const { default: t } = await import('tap');
t.setTimeout(0);

const { folder, tls } = await prepareFolder(t);
chmodSync(tls.key, 0o600);
const samba = await Samba.start(join(folder, 'samba'), tls);
t.teardown(() => samba.stop());
samba.tool('domain', 'passwordsettings', 'set', '--account-lockout-threshold=5');

const dnOf = (name: string): string => `CN=${name},CN=Users,${domain.base}`;
const passwordOf = (name: string): string => `Secret-1-of-${name.slice(0, 2)}`;
const encoded = (password: string): string => Buffer.from(`"${password}"`, 'utf16le').toString();
const user = (name: string, more: object = {}): string =>
  entry(dnOf(name), {
    objectClass: 'user',
    sAMAccountName: name,
    unicodePwd: encoded(passwordOf(name)),
    userAccountControl: '512',
    ...more,
  });
const group = (name: string, member: string): string =>
  entry(dnOf(name), { objectClass: 'group', sAMAccountName: name, member: dnOf(member) });
const modify = (name: string, attribute: string, value: string): string =>
  entry(dnOf(name), { [attribute]: value }).replace('\n', `\nchangetype: modify\nreplace: ${attribute}\n`);
const manyGroups = Array.from({ length: 1100 }, (_, index) => `many${index}`);
samba.change(
  [
    ...['reader', 'ann', 'bob', 'locked', 'joiner'].map((name) => user(name)),
    user('disabled', { userAccountControl: '514' }),
    user('expired', { accountExpires: '130000000000000000' }),
    user('new', { pwdLastSet: '0' }),
    user('impostor', { userPrincipalName: `victim@other.test` }),
    user('victim'),
    group('Shop-Writers', 'ann'),
    group('Shop', 'Shop-Writers'),
    group('Everybody', 'Domain Users'),
    ...manyGroups.map((name) => group(name, 'joiner')),
  ].join(''),
);

const search = { userBase: domain.base, userAttribute: 'sAMAccountName', userFilter: '(objectClass=user)' };
const common = { servers: [domain.url], ca: tls.ca, ...search, groupBase: domain.base, timeout: '10m', cache: 0 };
const ldap = { ...common, bindDn: `reader@${domain.name}`, passcode: passwordOf('reader') };
const broker = await GuardedNode.start(t, { ldap });
const wrong = /^CONNECT: no user .* with this passcode$/;
const logIn = (name: string): Promise<string> => broker.tryLogin(name, passwordOf(name));

/** Returns those of the groups whose permissions the user has. */
async function groupsOf(name: string, groups: readonly string[], change: object = {}): Promise<string[]> {
  const rules = groups.map((one, index) => ({ match: `/queue/${index}`, read: [one] }));
  await broker.configure({ ldap: { ...ldap, ...change, cache: '1h' }, permissions: [...rules, ...permissions] });
  const found: string[] = [];
  for (const [index, one] of groups.entries()) {
    const url = `${broker.adminUrl}/api/v1/session/actions?destination=/queue/${index}`;
    const response = await fetch(url, { headers: { authorization: basic(name, passwordOf(name)) } });
    if (((await response.json()) as string[]).includes('read')) found.push(one);
  }
  return found;
}

t.test('users log in over TLS and StartTLS, with a service account or with their own', async (t) => {
  for (const section of [
    ldap,
    { ...ldap, servers: ['ldap://127.0.0.1'] },
    { ...common, bindDn: `{name}@${domain.name}` },
    { ...common, bindDn: 'EXAMPLE\\{name}' },
  ]) {
    await broker.configure({ ldap: section });
    t.same(await broker.identify(basic('ANN', passwordOf('ann'))), ['ann', false]);
    t.match(await broker.tryLogin('ann', passwordOf('bob')), wrong);
    t.match(await logIn('nobody'), wrong);
  }
});

t.test('with `{name}` in `bindDn`, a login is one bind, and the name of another account admits nobody', async (t) => {
  await broker.configure({ ldap: { ...common, bindDn: `{name}@${domain.name}` } });
  const before = samba.bindsOf('bob');
  t.equal(await logIn('bob'), 'CONNECTED');
  t.equal(samba.bindsOf('bob') - before, 1);
  await broker.configure({ ldap: { ...common, bindDn: '{name}@other.test' } });
  t.match(await broker.tryLogin('victim', passwordOf('impostor')), wrong);
  t.equal(samba.failuresOf('victim'), 1, 'the first bind has succeeded, as the other account');
});

t.test('the primary group counts, also inside other groups', async (t) => {
  const groups = ['Domain Users', 'Shop-Writers', 'Shop', 'Everybody', 'Domain Admins', 'shop-writers'];
  t.same(await groupsOf('ann', groups), ['Domain Users', 'Shop-Writers']);
  await until('the line', () => broker.log.includes("shop-writers, which differs in case from the user's group"));
  const groupFilter = '(member:1.2.840.113556.1.4.1941:={dn})';
  t.same(await groupsOf('ann', groups, { groupFilter }), ['Domain Users', 'Shop-Writers', 'Shop', 'Everybody']);
  t.same(await groupsOf('ann', groups, { groupFilter: '(&(cn=Shop*)(member={dn}))' }), ['Shop-Writers']);
});

t.test('1,100 groups arrive in pages', async (t) => {
  t.same(await groupsOf('joiner', manyGroups), manyGroups);
});

t.test('a repeated wrong passcode counts once, and works as soon as it is the password', async (t) => {
  await broker.configure({ ldap });
  for (const login of ['bob', 'bob', 'bob', 'bob', 'bob', 'bob', 'Bob', 'BOB']) {
    t.match(await broker.tryLogin(login, 'Next-secret-2'), wrong);
  }
  t.equal(samba.failuresOf('bob'), 1);
  samba.change(modify('bob', 'unicodePwd', encoded('Next-secret-2')));
  t.equal(await broker.tryLogin('boB', 'Next-secret-2'), 'CONNECTED');
});

t.test('the log names the state of an account', async (t) => {
  for (let guess = 0; guess < 5; guess++) await broker.tryLogin('locked', `guess-${guess}`);
  for (const [login, reason] of [
    ['locked', 'the account is locked'],
    ['disabled', 'the account is disabled'],
    ['expired', 'the account has expired'],
    ['new', 'the password must be changed first'],
  ] as const) {
    t.match(await logIn(login), wrong, login);
    await until(reason, () => broker.log.includes(`"login":"${login}","reason":"${reason}"`));
  }
  samba.change(modify('locked', 'lockoutTime', '0'));
  t.equal(await broker.tryLogin('Locked', passwordOf('locked')), 'CONNECTED', 'after the unlock');
});

t.test('a wrong passcode of `bindDn` counts once, and the alarm names a locked service account', async (t) => {
  const hasAlarm = (text: string) => async (): Promise<boolean> =>
    (await broker.alarms('directory-down')).some(({ reason }) => reason.includes(text));
  const outdated = { ...ldap, servers: [domain.url, 'ldap://127.0.0.1'], passcode: 'outdated' };
  await broker.configure({ ldap: outdated });
  for (let i = 0; i < 10; i++) t.match(await logIn('ann'), 'try again later');
  await until('the alarm', hasAlarm('the node waits 1 h'));
  t.equal(samba.failuresOf('reader'), 1);
  // Each reload allows one more bind.
  while (samba.failuresOf('reader') < 5) {
    await broker.configure({ ldap: outdated });
    await logIn('ann');
  }
  await broker.configure({ ldap });
  await until('the alarm', hasAlarm('the account is locked'));
  samba.change(modify('reader', 'lockoutTime', '0'));
  await broker.configure({ ldap });
  t.equal(await logIn('ann'), 'CONNECTED');
});
