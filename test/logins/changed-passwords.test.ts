/** Open sessions at a node's process, while their accounts change in a slapd that locks accounts. */
import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

import type { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { basic, exchange, GuardedNode, prepareFolder } from './guarded-node.ts';
import { account, entry, lockout, Slapd, suffix, user } from './slapd.ts';

t.setTimeout(0);

const dnOf = (uid: string): string => `uid=${uid},${suffix}`;
const modes = {
  account,
  anonymous: {},
  name: { bindDn: dnOf('{name}') },
};
const roles = ['left', 'locked', 'kept', 'demoted', 'removed', 'watcher', 'web', 'changed'];
const names = Object.keys(modes).flatMap((mode) => roles.map((role) => `${mode}-${role}`));
const inWindows = (uid: string, setAtMs: number): string =>
  user(uid, suffix, {
    objectClass: ['inetOrgPerson', 'extensibleObject'],
    pwdLastSet: `${setAtMs - Date.UTC(1601, 0)}0000`,
  });
const entries = [
  lockout.entry,
  ...names.map((uid) => user(uid, suffix)),
  inWindows('settled', Date.now() - 2 * 3_600_000),
  inWindows('recent', Date.now()),
  entry(`cn=ops,${suffix}`, { objectClass: 'posixGroup', cn: 'ops', gidNumber: '1', memberUid: names }),
];

const { folder, tls } = await prepareFolder(t);
const slapd = await Slapd.start(join(folder, 'slapd'), tls, entries, [...lockout.lines, 'ppolicy_use_lockout']);
t.teardown(() => slapd.kill());
const common = { servers: [slapd.url], userBase: suffix, groupBase: suffix, timeout: '10m' };
const subscription = 'SUBSCRIBE\nid:1\ndestination:/queue/orders';
const outdated = { message: /^The directory no longer accepts the passcode of /, 'error-code': 'login-expired' };
const failuresOf = (uid: string): number => slapd.search(suffix, `(uid=${uid})`, 'pwdFailureTime').length;

async function logIn(t: Test, broker: GuardedNode, name: string): Promise<RawClient> {
  const client = await broker.open(name, `${name}-secret`);
  t.teardown(() => client.drop());
  await client.frame('CONNECTED');
  return client;
}

/** Resolves with the cookie of a new session of the console. */
async function openConsole(broker: GuardedNode, login: string): Promise<{ cookie: string }> {
  const body = JSON.stringify({ login, passcode: `${login}-secret` });
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(`${broker.adminUrl}/api/v1/session`, { method: 'POST', headers, body });
  return { cookie: response.headers.get('set-cookie')!.split(';')[0]! };
}

for (const [mode, keys] of Object.entries(modes)) {
  t.test(`open sessions follow their accounts: ${mode}`, async (t) => {
    const ldap = { ...common, ...keys };
    const of = (role: string): string => `${mode}-${role}`;
    // A reload here would start a round of checks, which could run during the changes below.
    const broker = await GuardedNode.start(t, { ldap });
    // The node checks the users in the order of their logins, so the end of the last session ends the round.
    const left = await logIn(t, broker, of('left'));
    await exchange(left, 'DISCONNECT');
    const loggedOut = await openConsole(broker, of('left'));
    await fetch(`${broker.adminUrl}/api/v1/session`, { method: 'DELETE', headers: loggedOut });
    const staying = [await logIn(t, broker, of('locked')), await logIn(t, broker, of('kept'))];
    const demoted = await logIn(t, broker, of('demoted'));
    t.equal(await exchange(demoted, subscription), 'RECEIPT');
    const removed = await logIn(t, broker, of('removed'));
    const authorization = basic(of('watcher'), `${of('watcher')}-secret`);
    const events = await fetch(`${broker.adminUrl}/api/v1/events`, { headers: { authorization } });
    const streamEnd = events.text().catch(() => 'ended');
    const headers = await openConsole(broker, of('web'));
    const consoleStatus = async (): Promise<number> =>
      (await fetch(`${broker.adminUrl}/api/v1/queues`, { headers })).status;
    t.equal(await consoleStatus(), 200);
    const changed = [await logIn(t, broker, of('changed')), await logIn(t, broker, of('changed'))];

    for (const role of ['left', 'watcher', 'web', 'changed']) slapd.setPassword(dnOf(of(role)), 'new-secret');
    slapd.replace(dnOf(of('locked')), 'pwdAccountLockedTime', '20200101000000Z');
    slapd.delete(dnOf(of('removed')));
    slapd.removeValue(`cn=ops,${suffix}`, 'memberUid', of('demoted'));
    await broker.configure({ ldap });

    for (const client of changed) t.match((await client.frame('ERROR')).headers, outdated);
    t.equal(await consoleStatus(), 401);
    t.equal(await streamEnd, 'ended');
    t.match((await removed.frame('ERROR')).headers, { 'error-code': 'login-expired' });
    t.match((await demoted.frame('ERROR')).headers['message'], /no read permission/);
    for (const client of staying) t.equal(await exchange(client, subscription), 'RECEIPT');
    t.match(await broker.tryLogin(of('changed'), `${of('changed')}-secret`), /no user/);
    t.same(['left', 'web', 'changed'].map(of).map(failuresOf), [0, 1, 1]);
    t.equal(await broker.tryLogin(of('changed'), 'new-secret'), 'CONNECTED');
    t.notMatch(broker.log, /-secret/, 'no password is in the log');
  });
}

t.test('with an unchanged `pwdLastSet`, only a login soon after that time is repeated', async (t) => {
  const ldap = { ...common, ...account };
  const broker = await GuardedNode.start(t, { ldap });
  const [settled, recent] = [await logIn(t, broker, 'settled'), await logIn(t, broker, 'recent')];
  // The lock makes a bind fail, and leaves the time of the last change as it is.
  for (const uid of ['settled', 'recent']) slapd.replace(dnOf(uid), 'pwdAccountLockedTime', '20200101000000Z');
  await broker.configure({ ldap });
  t.match((await recent.frame('ERROR')).headers, outdated);
  t.equal(await exchange(settled, 'BEGIN\ntransaction:1'), 'RECEIPT');
  await until('the refusal in the log', () => broker.log.includes('"login":"recent"'));
  t.notMatch(broker.log, '"login":"settled"');
});
