import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

import type { ReloadOutcome } from '@lockstep/admin';
import { ConfigError, readConfig, readSecret } from '@lockstep/config';
import { NodeClock } from '@lockstep/platform';
import { hashPassword } from '@lockstep/security';
import type { SecuritySettings } from '@lockstep/security';

import { processAlarms } from '../../src/instance/process-alarms.ts';
import { Reloader } from '../../src/instance/reload.ts';
import type { ReloadOptions } from '../../src/instance/reload.ts';

t.test('reloads run one at a time, and one that fails does not stop the next', async (t) => {
  const reloader = new Reloader([]);
  t.same(await reloader.reload(), { done: false, reason: 'this node is still starting' });
  const errors = [
    new TypeError('a bug'),
    new ConfigError([{ where: '', key: 'users', given: null, allowed: 'a list' }]),
  ];
  let reading = 0;
  const read: ReloadOptions['read'] = async () => {
    reading += 1;
    t.equal(reading, 1, 'no other reload is in progress');
    await new Promise(setImmediate);
    reading -= 1;
    throw errors.shift()!;
  };
  const auditFile = { open() {}, reopen() {} };
  reloader.begin({ read, auditFile, log: { error() {} } } as unknown as ReloadOptions);
  const [first, second] = await Promise.allSettled([reloader.reload(), reloader.reload()]);
  t.match(first, { status: 'rejected', reason: { message: 'a bug' } });
  t.match(second, { status: 'fulfilled', value: { done: false, reason: 'nothing has changed: users: a list' } });
  const checks = processAlarms(
    { findRefusal: () => null },
    reloader,
    new NodeClock(),
    { alarms: () => [] },
    { takeLongestMs: () => 0 },
  );
  t.match(
    checks.flatMap((check) => check()),
    [{ code: 'reload-refused', reason: /refused: nothing has changed: users: a list$/ }],
  );
});

t.test('a new secret of the members is named among the keys that wait for a restart', async (t) => {
  const directory = t.testdir({ secret: 'a'.repeat(32), 'lockstep.yaml': 'cluster: { secretFile: secret }' });
  const read = async (): ReturnType<ReloadOptions['read']> => readConfig(`${directory}/lockstep.yaml`, {}, {}, false);
  const settings = await read();
  const ignore = (): void => {};
  const reloader = new Reloader([]);
  reloader.begin({
    settings,
    read,
    secret: readSecret(settings),
    https: null,
    clientTransports: {
      security: { reload: ignore, preview: () => t.fail() as never, external: { forgetRefusals: ignore } },
    },
    destinations: { reload: ignore },
    links: { renew: ignore },
    node: { services: { links: { reload: ignore }, clients: { forgetLogins: ignore } } },
    log: { info: ignore, warn: ignore, error: ignore, setLevel: ignore },
    auditFile: { open: ignore, reopen: ignore },
  } as unknown as ReloadOptions);
  t.same(await reloader.reload(), { done: true, atNextStart: [] });
  writeFileSync(`${directory}/secret`, 'b'.repeat(32));
  t.same(await reloader.reload(), { done: true, atNextStart: ['cluster.secretFile'] });
  rmSync(`${directory}/secret`);
  t.same(await reloader.reload(), { done: true, atNextStart: ['cluster.secretFile'] });
});

/** Returns the outcome of a reload that replaces the first configuration with the second one. */
async function reloadFrom(
  t: Test,
  before: string,
  after: string,
  warn = (_text: string): void => {},
): Promise<ReloadOutcome> {
  const directory = t.testdir({ 'before.yaml': before, 'after.yaml': after });
  const read = (name: string): ReturnType<ReloadOptions['read']> => readConfig(join(directory, name), {}, {}, false);
  const nothing = (): void => {};
  const reloader = new Reloader([]);
  reloader.begin({
    settings: await read('before.yaml'),
    secret: null,
    read: () => read('after.yaml'),
    clientTransports: {
      security: { preview: () => t.fail() as never, reload: nothing, external: { forgetRefusals: nothing } },
      renewTls: nothing,
    },
    https: null,
    peers: { renewTls: nothing },
    destinations: { reload: nothing },
    links: { renew: nothing },
    node: { services: { links: { reload: nothing }, clients: { forgetLogins: async () => {} } } },
    log: { info: nothing, warn, error: nothing, setLevel: nothing } as unknown as ReloadOptions['log'],
    auditFile: { open: nothing, reopen: nothing },
  });
  const outcome = await reloader.reload();
  t.equal(reloader.refusal === null, outcome.done);
  return outcome;
}

t.test('a reload does not remove the login of an open port beyond loopback', async (t) => {
  const users = `users: [{ name: ann, password: "${await hashPassword('secret')}" }]`;
  const ports = (host: string, more = ''): string =>
    `listeners: [{ stomp: "${host}:1"${more} }]\nadmin: { listen: "${host}:2"${more} }`;
  const before = `${ports('10.0.0.1')}\n${users}`;
  t.match(await reloadFrom(t, before, ports('127.0.0.1')), {
    done: false,
    reason: /^nothing has changed: users: without users, anybody could use 10\.0\.0\.1:1, which stays open/,
  });
  const openPorts = ports('10.0.0.1', ', anonymous: true');
  t.match(await reloadFrom(t, before, openPorts), { done: true }, 'the new configuration allows it');
  t.match(await reloadFrom(t, `${ports('127.0.0.1')}\n${users}`, ports('127.0.0.1')), { done: true });
});

t.test('a reload that opens the node says so in the log', async (t) => {
  const users = 'admin: 8161\nusers: [{ name: ann }]\n';
  const permissions = 'permissions: [{ match: ">" }]';
  for (const [before, after, expected] of [
    [users + permissions, users + permissions, []],
    [users + permissions, users, ['the reload has removed all permissions: every user can do everything']],
    [users, 'admin: 8161', ['the reload has removed the last user: anybody can do everything']],
  ] as const) {
    const warnings: string[] = [];
    await reloadFrom(t, before, after, (text) => void warnings.push(text));
    t.same(
      warnings.filter((text) => text.startsWith('the reload')),
      expected,
    );
  }
});

t.test('a reload refuses a file of keys that contains none', async (t) => {
  const oidc = 'oidc: { issuer: shop, audience: lockstep, keysFile: before.yaml }';
  t.match(await reloadFrom(t, 'admin: 8161', `admin: 8161\n${oidc}`), {
    done: false,
    reason: /oidc\.keysFile: .*before\.yaml must contain public keys/,
  });
});

/** Returns a reloader that has begun, with the settings that it passes to the node's security. */
async function beginReloader(t: Test): Promise<{ reloader: Reloader; loaded: SecuritySettings[] }> {
  const settings = await readConfig(join(t.testdir({ file: 'admin: 8161' }), 'file'), {}, {}, false);
  const [reloader, loaded, ignore] = [new Reloader([]), [] as SecuritySettings[], (): void => {}];
  reloader.begin({
    settings,
    clientTransports: { security: { reload: (security: SecuritySettings) => loaded.push(security) } },
    destinations: { reload: ignore },
    links: { renew: ignore },
    node: { services: { links: { reload: ignore } } },
    log: { info: ignore, warn: ignore, error: ignore },
  } as unknown as ReloadOptions);
  return { reloader, loaded };
}

const committed = { revision: 1, atMs: 0, author: '', changes: '' };

t.test('a node that lacks a file of a committed revision reports it, and requires logins', async (t) => {
  const { reloader, loaded } = await beginReloader(t);
  const oidc = { issuer: 'https://127.0.0.1:1', audience: 'lockstep', ca: 'company.pem' };
  reloader.putInForce({ ...committed, document: JSON.stringify({ oidc }) });
  t.match(reloader.gaps, [/^oidc\.ca: cannot read .*company\.pem: the file does not exist/]);
  t.match(loaded, [{ oidc: { audience: 'lockstep' } }]);
});

t.test('a revision of a later version closes the node until a valid one follows', async (t) => {
  const { reloader, loaded } = await beginReloader(t);
  reloader.putInForce({ ...committed, document: '{"users":[{"name":"ann","future":true}]}' });
  reloader.putInForce({ ...committed, revision: 2, document: '{"users":[{"name":"ann"}]}' });
  t.same(
    loaded.map(({ isUnusable }) => isUnusable === true),
    [true, false],
  );
});

t.test('a reload names the changed keys that wait for the next start', async (t) => {
  const after = [
    'admin: { listen: 8161, anonymous: true }',
    'keepAlive: 30s',
    'cluster: { secret: abcdefghabcdefgh }',
    'log: { pretty: true }',
  ].join('\n');
  t.same(await reloadFrom(t, 'admin: 8161', after), {
    done: true,
    atNextStart: ['admin.anonymous', 'cluster.secret', 'keepAlive', 'log.pretty'],
  });
});

t.test("a node refuses settings that take the only virtual host from a link's user in its file", async (t) => {
  const user = { name: 'lyon', password: await hashPassword('secret'), groups: ['shop'], link: true };
  const permissions = [{ match: '>', admin: ['ops'] }];
  const virtualHosts = [{ name: 'shop', groups: ['shop'] }];
  const directory = t.testdir({ 'lockstep.yaml': JSON.stringify({ users: [user] }) });
  const ignore = (): void => {};
  const reloader = new Reloader([]);
  reloader.begin({
    settings: await readConfig(`${directory}/lockstep.yaml`, {}, {}, false),
    clientTransports: { security: { reload: ignore } },
    destinations: { reload: ignore },
    links: { renew: ignore },
    node: { services: { links: { reload: ignore } } },
    log: { info: ignore },
  } as unknown as ReloadOptions);
  const document = JSON.stringify({ permissions, virtualHosts });
  reloader.putInForce({ revision: 1, author: '', document } as never);
  t.same(reloader.check(document).problems, []);
  t.match(reloader.check(JSON.stringify({ permissions })).problems, [/lyon would have no virtual host left/]);
});
