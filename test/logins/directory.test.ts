/** Logins of a node's process at Debian's slapd. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

import t from 'tap';

import { connect } from '@lockstep/client';

import { lockstep } from '../harness/program-runs.ts';
import type { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { basic, exchange, GuardedNode, prepareFolder } from './guarded-node.ts';
import { account, entry, Slapd, suffix, user } from './slapd.ts';

t.setTimeout(0);

const [userBase, groupBase] = [`ou=people,${suffix}`, `ou=groups,${suffix}`];
const oddName = 'jü*(x),+\\y $&';
const oddDn = `uid=jü*(x)\\,\\+\\\\y $&,${userBase}`;
const person = (uid: string, dn = `uid=${uid},${userBase}`): string =>
  entry(dn, {
    objectClass: 'inetOrgPerson',
    uid,
    cn: dn.slice(3, 6) === 'one' ? 'one' : 'two',
    sn: uid,
    userPassword: `${uid}-secret`,
  });
/** An attribute, a value with which the account stays open, and one that closes it. */
const marks = [
  ['nsAccountLock', 'FALSE', 'TRUE'],
  ['krbPrincipalExpiration', '29990101000000Z', '20200101000000Z'],
  ['accountExpires', '9223372036854775807', '132223104000000000'],
  ['pwdEndTime', '2999010100+0100', '20200101000000.5Z'],
  ['pwdStartTime', '20200101000000Z', '29990101000000Z'],
] as const;
const entries = [
  entry(userBase, { objectClass: 'organizationalUnit', ou: 'people' }),
  entry(groupBase, { objectClass: 'organizationalUnit', ou: 'groups' }),
  ...['ann', 'Bob', 'cat', 'Rescue'].map((uid) => person(uid)),
  person(oddName, oddDn),
  ...['gone', 'disabled', 'demoted', 'kept', 'left'].map((uid) =>
    user(uid, userBase, { objectClass: ['inetOrgPerson', 'extensibleObject'], userAccountControl: '512' }),
  ),
  ...marks.map(([attribute, open]) =>
    user(attribute, userBase, { objectClass: ['inetOrgPerson', 'extensibleObject'], [attribute]: open }),
  ),
  entry(`gidNumber=2,${groupBase}`, {
    objectClass: 'posixGroup',
    cn: 'shop',
    gidNumber: '2',
    memberUid: ['demoted', 'kept'],
  }),
  ...['one', 'two'].map((cn) => person('twin', `cn=${cn},${userBase}`)),
  entry(`cn=ops,${groupBase}`, { objectClass: 'groupOfNames', cn: 'ops', member: [`uid=ann,${userBase}`, oddDn] }),
  entry(`cn=shop,${groupBase}`, { objectClass: 'posixGroup', cn: 'shop', gidNumber: '1', memberUid: 'Bob' }),
];

const { folder, tls } = await prepareFolder(t);
const slapd = await Slapd.start(join(folder, 'slapd'), tls, entries);
t.teardown(() => slapd.kill());
const ldap = { servers: [slapd.url], ...account, userBase, groupBase, timeout: '10m', cache: 0 };
const broker = await GuardedNode.start(t, { ldap });
const wrong = /^CONNECT: no user .* with this passcode$/;
const unavailable = 'CONNECT: the directory cannot check logins now: try again later';

t.test('a user has the permissions of the groups in the directory, over TCP, WebSocket and HTTP', async (t) => {
  for (const url of [`tcp://127.0.0.1:${broker.node.stompPort}`, `ws://127.0.0.1:${broker.node.wsPort}`]) {
    await using client = await connect(url, { login: 'bob', passcode: 'Bob-secret', connectTimeoutMs: Infinity });
    await client.send('/queue/orders', '', { headers: { 'user-id': 'Bob' } });
    await t.rejects(client.send('/queue/wages', ''), /user Bob has no write permission/);
  }
  t.same(await broker.identify(basic(' ANN', 'ann-secret')), ['ann', true], "the directory's spelling counts");
  t.same(await broker.identify(basic('cat', 'cat-secret')), ['cat', false]);
  t.same(await broker.identify(basic(oddName, `${oddName}-secret`)), [oddName, true]);
});

t.test('wrong logins are refused with one text', async (t) => {
  for (const [login, passcode, why] of [
    ['ann', 'wrong-secret', 'a wrong password'],
    ['ann', '', 'an empty password'],
    ['nobody', 'ann-secret', 'an unknown user'],
    ['a*', 'ann-secret', 'a wildcard'],
    ['x)(uid=ann', 'ann-secret', 'a part of a filter'],
    ['twin', 'twin-secret', 'a name with two entries'],
    ['rescue', 'Rescue-secret', 'the name of a configured user'],
    ['Rescue', 'Rescue-secret', 'the same in another case'],
  ] as const) {
    t.match(await broker.tryLogin(login, passcode), wrong, why);
  }
});

t.test('the node searches with an account, as the user or anonymously, and encrypts if it can', async (t) => {
  const none = { bindDn: undefined, passcode: undefined };
  for (const change of [
    { servers: [slapd.secureUrl], ca: tls.ca },
    { ca: tls.ca },
    { ...none, bindDn: `uid={name},${userBase}` },
    none,
  ]) {
    await broker.configure({ ldap: { ...ldap, ...change } });
    t.same(await broker.identify(basic(oddName, `${oddName}-secret`)), [oddName, true], JSON.stringify(change));
    t.match(await broker.tryLogin('ann', 'cat-secret'), wrong);
  }
});

t.test('a mistake in the settings refuses logins, and the log names it', async (t) => {
  for (const [change, reason] of [
    [{ servers: [slapd.secureUrl] }, /unable to verify/],
    [{ startTls: true }, /unable to verify/],
    [{ passcode: 'outdated-secret' }, /the bind with `bindDn` and `passcode` is answered with InvalidCredentials/],
    [{ groupBase: `ou=none,${suffix}` }, /the search in `groupBase` is answered with NoSuchObject/],
  ] as const) {
    const logged = broker.log.length;
    await broker.configure({ ldap: { ...ldap, ...change } });
    t.equal(await broker.tryLogin('ann', 'ann-secret'), unavailable);
    if (!('startTls' in change)) await until(`${reason} in the log`, () => reason.test(broker.log.slice(logged)));
  }
});

t.test('sessions end when the settings admit other users, and continue when the servers change', async (t) => {
  await broker.configure({ ldap });
  const cat = await broker.open('cat', 'cat-secret');
  await cat.frame('CONNECTED');
  await broker.configure({ ldap: { ...ldap, servers: [slapd.secureUrl], ca: tls.ca } });
  t.equal(await exchange(cat, 'BEGIN\ntransaction:1'), 'RECEIPT');
  await broker.configure({ ldap: { ...ldap, userFilter: '(!(uid=cat))' } });
  t.equal((await cat.frame('ERROR')).headers['message'], 'The settings of `ldap` have changed: log in again');
  t.match(await broker.tryLogin('cat', 'cat-secret'), wrong);
});

t.test('open sessions follow the changes of their users in the directory', async (t) => {
  await broker.configure({ ldap });
  const logIn = async (name: string): Promise<RawClient> => {
    const client = await broker.open(name, `${name}-secret`);
    t.teardown(() => client.drop());
    await client.frame('CONNECTED');
    return client;
  };
  const subscription = 'SUBSCRIBE\nid:1\ndestination:/queue/orders';
  const kept = await logIn('kept');
  const gone = await logIn('gone');
  const disabled = await logIn('disabled');
  const demoted = await logIn('demoted');
  t.equal(await exchange(demoted, subscription), 'RECEIPT');
  slapd.delete(`uid=gone,${userBase}`);
  slapd.replace(`uid=disabled,${userBase}`, 'userAccountControl', '514');
  slapd.replace(`gidNumber=2,${groupBase}`, 'memberUid', 'kept');
  await broker.configure({ ldap });
  t.match((await gone.frame('ERROR')).headers['message'], /removed or disabled the user gone/);
  t.match((await disabled.frame('ERROR')).headers['message'], /removed or disabled the user disabled/);
  t.match((await demoted.frame('ERROR')).headers['message'], /no read permission/);
  t.equal(await exchange(kept, subscription), 'RECEIPT');
});

t.test('a session ends when its account is disabled or expires, as each directory marks that', async (t) => {
  for (const [attribute, , closed] of marks) {
    const client = await broker.open(attribute, `${attribute}-secret`);
    t.teardown(() => client.drop());
    await client.frame('CONNECTED');
    await broker.configure({ ldap });
    t.equal(await exchange(client, 'BEGIN\ntransaction:1'), 'RECEIPT');
    slapd.replace(`uid=${attribute},${userBase}`, attribute, closed);
    await broker.configure({ ldap });
    t.match((await client.frame('ERROR')).headers['message'], `removed or disabled the user ${attribute}`);
  }
});

t.test('anonymous searches also end the sessions of a removed user', async (t) => {
  const anonymous = { ...ldap, bindDn: undefined, passcode: undefined };
  await broker.configure({ ldap: anonymous });
  const left = await broker.open('left', 'left-secret');
  const kept = await broker.open('kept', 'kept-secret');
  for (const client of [left, kept]) {
    t.teardown(() => client.drop());
    await client.frame('CONNECTED');
  }
  slapd.delete(`uid=left,${userBase}`);
  await broker.configure({ ldap: anonymous });
  t.match((await left.frame('ERROR')).headers['message'], /removed or disabled the user left/);
  t.equal(await exchange(kept, 'SUBSCRIBE\nid:1\ndestination:/queue/orders'), 'RECEIPT');
});

t.test('a broker with a directory and no configured user is not open', async (t) => {
  await broker.configure({ ldap, users: undefined });
  t.match(await broker.tryLogin('nobody', 'guess'), wrong);
  t.equal((await fetch(`${broker.adminUrl}/api/v1/queues`)).status, 401);
  t.equal(await broker.tryLogin('ann', 'ann-secret'), 'CONNECTED');
});

t.test('a directory that hangs holds up neither configured users nor those in the cache', async (t) => {
  await broker.configure({ ldap: { ...ldap, cache: '1h' } });
  t.equal(await broker.tryLogin('ann', 'ann-secret'), 'CONNECTED');
  slapd.signal('SIGSTOP');
  const waiting = await Promise.all(Array.from({ length: 20 }, (_, i) => broker.open(`user${i}`, 'guess')));
  const bob = await broker.open('Bob', 'Bob-secret');
  t.equal(await broker.tryLogin('rescue', 'rescue-secret'), 'CONNECTED');
  t.equal(await broker.tryLogin('ann', 'ann-secret'), 'CONNECTED');
  t.same(bob.frames, []);
  for (const client of waiting) client.drop();
  slapd.signal('SIGCONT');
  await bob.frame('CONNECTED');
  bob.drop();
});

t.test('the node asks the next server if one is silent or sends something else', async (t) => {
  const other = createServer((socket) => socket.on('error', () => {}).write('SSH-2.0-other\r\n'));
  await once(other.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void other.close());
  const url = `ldap://127.0.0.1:${(other.address() as AddressInfo).port}`;
  await broker.configure({ ldap: { ...ldap, servers: [url, slapd.url], timeout: '1s' } });
  // On a busy machine, slapd may miss the timeout too.
  await until('a login', async () => (await broker.tryLogin('ann', 'ann-secret')) === 'CONNECTED');
  const isAlone = async (): Promise<boolean> =>
    (await broker.alarms('directory-down')).map(({ about, severity }) => `${about} ${severity}`).join() ===
    `${url} warning`;
  await until('a warning', isAlone);
  await until('its line in the log', () => broker.log.includes(`the directory server ${url} cannot check`));
  t.match(broker.log, `the directory server ${url} cannot check logins: no answer within 1000 ms`);
});

t.test('a directory that is down refuses new logins with an alarm, and sessions continue', async (t) => {
  await broker.configure({ ldap });
  const ann = await broker.open('ann', 'ann-secret');
  await ann.frame('CONNECTED');
  slapd.setPassword(`uid=ann,${userBase}`, 'new-secret');
  t.match(await broker.tryLogin('ann', 'ann-secret'), wrong);
  await slapd.kill();
  t.equal(await broker.tryLogin('ann', 'new-secret'), unavailable);
  const headers = { authorization: basic('ann', 'new-secret'), 'content-type': 'application/json' };
  for (const [path, request] of [
    ['queues', { headers }],
    ['session', { headers }],
    ['session', { headers, method: 'POST', body: JSON.stringify({ login: 'ann', passcode: 'new-secret' }) }],
  ] as const) {
    const response = await fetch(`${broker.adminUrl}/api/v1/${path}`, request);
    t.match([response.status, await response.json()], [503, { reason: /^the directory cannot check logins now/ }]);
  }
  const asAnn = broker.adminUrl.replace('//', '//ann:new-secret@');
  t.match((await lockstep('queues', '--admin', asAnn)).stderr, /:\d+: the directory cannot check logins now/);
  let refusals = 0;
  const uri = `failover:(tcp://127.0.0.1:${broker.node.stompPort})?useExponentialBackOff=false`;
  const connecting = connect(uri, {
    login: 'ann',
    passcode: 'new-secret',
    onDisconnected: () => {
      refusals++;
    },
  });
  await Promise.race([connecting, until('more than ten attempts', () => refusals > 10)]);
  const alarm = await until(
    'the alarm',
    async () => (await broker.alarms('directory-down')).find(({ about }) => about === slapd.url) ?? null,
  );
  t.match(alarm, { severity: 'critical', reason: /ECONNREFUSED/ });
  t.equal(await exchange(ann, 'SEND\ndestination:/queue/wages'), 'RECEIPT');
  ann.drop();
  await slapd.revive();
  await until(
    'the end of the alarm, without a login',
    async () => (await broker.alarms('directory-down')).length === 0,
  );
  t.equal(await broker.tryLogin('ann', 'new-secret'), 'CONNECTED');
  await using client = await connecting;
  await t.resolves(client.send('/queue/wages', ''), "Lockstep's client has kept trying");
  t.notMatch(broker.log, /-secret/, 'no password is in the log');
});
