/** Logins of a node's process with the tokens of a real OpenID Connect provider. */
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { exportSPKI, generateKeyPair } from 'jose';
import t from 'tap';

import { connect } from '@lockstep/client';

import { lockstep } from '../harness/program-runs.ts';
import { until } from '../harness/until.ts';
import { basic, exchange, GuardedNode, permissions, prepareFolder } from './guarded-node.ts';
import { audience, Issuer } from './issuer.ts';

t.setTimeout(0);

const { folder, tls } = await prepareFolder(t);
const issuer = await Issuer.start(tls);
t.teardown(() => issuer.close());
const oidc = { issuer: issuer.url, audience, ca: tls.ca, timeout: '10m', cache: '1h' };
const broker = await GuardedNode.start(t, { oidc });
const renew = 'SEND\ndestination:/session/token';

t.test('a token is a passcode over TCP and WebSocket, with any login or none', async (t) => {
  const passcode = await issuer.token('shop', ['shop']);
  for (const url of [`tcp://127.0.0.1:${broker.node.stompPort}`, `ws://127.0.0.1:${broker.node.wsPort}`]) {
    await using client = await connect(url, { passcode, connectTimeoutMs: Infinity });
    await client.send('/queue/orders', '', { headers: { 'user-id': 'shop' } });
    await t.rejects(client.send('/queue/wages', ''), /user shop has no write permission/);
  }
  t.same(await broker.identify(basic('ops', passcode)), ['shop', false], 'the token names the user');
  t.match(await broker.tryLogin(passcode, 'x'), 'no user (a token) with this passcode');
});

t.test('a token works as a bearer, for a session of the console, and in the command line', async (t) => {
  const passcode = await issuer.token('ops', ['ops']);
  t.same(await broker.identify(`Bearer ${passcode}`), ['ops', true]);
  const request = { method: 'POST', headers: { 'content-type': 'application/json' } };
  const body = JSON.stringify({ passcode, bearer: true });
  const session = (await (await fetch(`${broker.adminUrl}/api/v1/session`, { ...request, body })).json()) as {
    token: string;
  };
  t.same(await broker.identify(`Bearer ${session.token}`), ['ops', true]);
  await until('the audit line', () => broker.log.includes('"action":"login","user":"ops"'));
  const file = join(folder, 'token');
  writeFileSync(file, `${passcode}\n`);
  t.match(await lockstep('queues', '--admin', broker.adminUrl, '--passcode-file', file), { code: 0, stdout: /orders/ });
});

t.test(
  'a token of more than 21 kB works over TCP and WebSocket, at the admin API and in the command line',
  async (t) => {
    const passcode = await issuer.token('ops', [...Array.from({ length: 420 }, () => randomUUID()), 'ops']);
    t.ok(passcode.length > 21_000);
    for (const url of [`tcp://127.0.0.1:${broker.node.stompPort}`, `ws://127.0.0.1:${broker.node.wsPort}`]) {
      await using client = await connect(url, { passcode, connectTimeoutMs: Infinity });
      await t.resolves(client.send('/session/token', passcode));
    }
    t.same(await broker.identify(`Bearer ${passcode}`), ['ops', true]);
    const file = join(folder, 'long-token');
    writeFileSync(file, passcode);
    t.match(await lockstep('queues', '--admin', broker.adminUrl, '--passcode-file', file), {
      code: 0,
      stdout: /orders/,
    });
  },
);

t.test("with {user}, a token reads its own destinations and nobody else's", async (t) => {
  const own = [
    { match: '/topic/user.{user}.>', read: ['*'], write: ['ops'] },
    { match: '/queue/inbox.{user}', read: ['*'], write: ['ops'] },
  ];
  await broker.configure({ oidc, permissions: [...own, ...permissions] });
  const [ann, bob] = [await issuer.sign({ sub: 'ann@example.com' }), await issuer.sign({ sub: 'bob' })];
  const level = 'ann@example_2ecom';
  const [reader, backend] = [await broker.open(null, ann), await broker.open('rescue', 'rescue-secret')];
  const durable = 'SUBSCRIBE\nid:news\ndurable:true\nauto-delete:false';
  t.equal(await exchange(reader, `${durable}\ndestination:/topic/user.${level}.#`), 'RECEIPT');
  for (const destination of [`/topic/user.${level}.x`, `/queue/inbox.${level}`, '/queue/inbox.bob'])
    t.equal(await exchange(backend, `SEND\ndestination:${destination}`, 'hello'), 'RECEIPT');
  t.equal((await reader.frame('MESSAGE')).headers['destination'], `/topic/user.${level}.x`);
  t.match(await exchange(reader, 'SUBSCRIBE\nid:2\ndestination:/topic/user.ann@example.com'), `is written ${level}`);
  for (const destination of [`/topic/user.${level}.x`, '/topic/user.*.x', `/topic/user.bob,user.${level}`]) {
    const other = await broker.open(null, bob);
    t.match(await exchange(other, `SUBSCRIBE\nid:1\ndestination:${destination}`), 'user bob has no read permission');
    other.drop();
  }
  const namesake = await broker.open(null, bob);
  t.equal(await exchange(namesake, `${durable}\ndestination:/topic/user.bob`), 'RECEIPT');
  const ask = (path: string) =>
    fetch(`${broker.adminUrl}/api/v1/${path}`, { headers: { authorization: `Bearer ${bob}` } });
  const queues = (await (await ask('queues')).json()) as readonly { readonly name: string }[];
  t.same(
    queues.map(({ name }) => name),
    ['/dsub/_.news.user.bob', '/queue/inbox.bob'],
  );
  t.equal((await ask('queues/inbox.bob/messages')).status, 200);
  t.equal((await ask(`queues/inbox.${level}/messages`)).status, 403);
  for (const client of [reader, backend, namesake]) client.drop();
});

t.test('invalid tokens are refused with the reason', async (t) => {
  const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString('base64url');
  const [header, claims, signature] = (await issuer.token('shop', [])).split('.');
  const [, adminClaims] = (await issuer.token('ops', ['ops'])).split('.');
  const publicKey = Buffer.from(await exportSPKI(issuer.publicKey));
  const nowSeconds = Math.floor(Date.now() / 1000);
  for (const [token, reason] of [
    [`${encode({ alg: 'none' })}.${claims}.`, 'it is not signed with a public key'],
    [await issuer.sign({}, publicKey, 'HS256'), 'it is not signed with a public key'],
    [`${header}.${adminClaims}.${signature}`, 'no key of the issuer has signed it'],
    [await issuer.sign({}, (await generateKeyPair('ES256')).privateKey, 'ES256'), 'no key of the issuer has signed it'],
    ['eyJhbGciOiJub.x.y', 'it is not a valid signed JWT'],
    [await issuer.token('shop', [], 3600, 'urn:other'), 'it is for another audience'],
    [await issuer.sign({ iss: 'https://127.0.0.1:1' }), 'it is from another issuer'],
    [await issuer.sign({ exp: nowSeconds - 1 }), 'it has expired'],
    [await issuer.sign({ exp: undefined }), 'it has no claim exp'],
    [await issuer.sign({ nbf: nowSeconds + 3000 }), 'it is not valid yet'],
    [await issuer.sign({ sub: undefined }), 'it has no text in the claim sub'],
    [await issuer.sign({ sub: '' }), 'the name of its user must have 1 to 255 characters'],
    [await issuer.token('Rescue', ['ops']), 'Rescue is the name of a configured user'],
  ] as const) {
    t.match(await broker.tryLogin(null, token), `CONNECT: the token is refused: ${reason}`);
  }
});

t.test('a session ends when its token expires, unless the client has renewed it', async (t) => {
  // On a busy machine, a token may expire before it is used.
  for (let seconds = 2; ; seconds *= 2) {
    const [long, short] = [await issuer.token('shop', ['shop']), await issuer.token('shop', ['shop'], seconds)];
    const [idle, renewing] = [await broker.open(null, short), await broker.open(null, short)];
    if ((await exchange(renewing, renew, long)) !== 'RECEIPT') continue;
    if ((await idle.frameWhere('an answer', () => true)).command !== 'CONNECTED') continue;
    t.equal((await idle.frame('ERROR')).headers['message'], 'The token of shop has expired: log in again');
    t.equal(await exchange(renewing, 'SEND\ndestination:/queue/orders'), 'RECEIPT');
    t.same(await broker.identify(`Bearer ${short}`), [null, false]);
    return renewing.drop();
  }
});

t.test('a renewal brings its groups, and must be for the same user', async (t) => {
  const passcode = await issuer.token('shop', ['shop']);
  const [reader, other] = [await broker.open(null, passcode), await broker.open(null, passcode)];
  t.equal(await exchange(reader, 'SUBSCRIBE\nid:1\ndestination:/queue/orders'), 'RECEIPT');
  reader.say(`${renew}\n\n${await issuer.token('shop', [])}\0`);
  t.match((await reader.frame('ERROR')).headers['message'], 'user shop has no read permission');
  t.equal(
    await exchange(other, renew, await issuer.token('ops', ['ops'])),
    'SEND /session/token: the token is for user ops, and this connection for shop',
  );
  const rescue = await broker.open('rescue', 'rescue-secret');
  t.match(await exchange(rescue, renew, passcode), 'this connection has not logged in with a token');
  for (const client of [reader, other, rescue]) client.drop();
});

t.test("Lockstep's client renews its token before that expires, and the new groups apply", async (t) => {
  const url = `tcp://127.0.0.1:${broker.node.stompPort}`;
  let asked = 0;
  const passcode = (): Promise<string> =>
    ++asked === 1 ? issuer.token('shop', [], 6) : issuer.token('shop', ['shop']);
  await using client = await connect(`failover:(${url})`, { passcode, connectTimeoutMs: Infinity });
  const maySend = (): Promise<boolean> =>
    client.send('/queue/orders', '').then(
      () => true,
      () => false,
    );
  await until('the new token', maySend);
  t.ok(asked >= 2);
  await t.resolves(client.send('/session/token', await passcode()));
});

t.test('name and groups come from the configured claims, and a broker with only an issuer is not open', async (t) => {
  for (const [groupsClaim, claims, administers] of [
    ['realm_access.roles', { realm_access: { roles: ['ops'] } }, true],
    [
      'resource_access.mq.example.com.roles',
      { resource_access: { mq: {}, 'mq.example.com': { roles: ['ops'] } } },
      true,
    ],
    ['scope', { scope: 'openid ops' }, true],
    ['https://example.com/team', { 'https://example.com/team': 'no ops' }, false],
  ] as const) {
    await broker.configure({ oidc: { ...oidc, nameClaim: 'email', groupsClaim }, users: undefined });
    const token = await issuer.sign({ ...claims, email: 'ann@example.com' });
    t.same(await broker.identify(`Bearer ${token}`), ['ann@example.com', administers], groupsClaim);
  }
  t.match(
    await broker.tryLogin(null, await issuer.sign({ email: 'a@example.com', email_verified: false })),
    'not verified',
  );
  t.equal(await broker.tryLogin('ann', 'guess'), 'CONNECT: no user ann with this passcode');
  t.equal((await fetch(`${broker.adminUrl}/api/v1/queues`)).status, 401);
});

t.test('a new key works at once, with one fetch for many clients, and a withdrawn key no longer', async (t) => {
  await broker.configure({ oidc });
  const old = await issuer.token('shop', []);
  t.equal(await broker.tryLogin(null, old), 'CONNECTED');
  await issuer.replaceKey();
  const [token, before] = [await issuer.token('shop', []), issuer.keyRequests];
  const answers = await Promise.all(Array.from({ length: 20 }, () => broker.tryLogin(null, token)));
  t.same(new Set(answers), new Set(['CONNECTED']));
  t.ok(issuer.keyRequests - before < 10);
  t.match(await broker.tryLogin(null, old), 'no key of the issuer has signed it');
});

t.test('without keys, new logins are refused with an alarm, and sessions continue', async (t) => {
  const token = await issuer.token('shop', ['shop']);
  const client = await broker.open(null, token);
  await client.frame('CONNECTED');
  const withoutGroups = await issuer.token('shop', []);
  issuer.close();
  t.equal(await broker.tryLogin(null, token), 'CONNECTED', 'the keys are in the cache');
  await broker.configure({ oidc: { ...oidc, cache: '1s' } });
  t.equal(await broker.tryLogin(null, token), 'CONNECT: the keys of the issuer cannot be fetched now: try again later');
  const alarm = await until('the alarm', async () => (await broker.alarms('issuer-down'))[0] ?? null);
  t.match(alarm, { severity: 'critical', about: issuer.url, reason: /ECONNREFUSED/ });
  t.equal(await exchange(client, renew, withoutGroups), 'RECEIPT', 'the renewal waits for the issuer');
  t.equal(await exchange(client, 'SUBSCRIBE\nid:1\ndestination:/queue/orders'), 'RECEIPT');
  await issuer.listen();
  t.match((await client.frame('ERROR')).headers['message'], 'no read permission', 'then its groups apply');
  client.drop();
  t.equal(await broker.tryLogin(null, token), 'CONNECTED');
  await until('the end of the alarm', async () => (await broker.alarms('issuer-down')).length === 0);
  t.notMatch(broker.log, /eyJ/, 'no token is in the log');
});
