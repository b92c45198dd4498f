/** The groups of the directory and of a token admit users to virtual hosts. */
import { join } from 'node:path';

import t from 'tap';

import { connect } from '@lockstep/client';

import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { basic, GuardedNode, permissions, prepareFolder } from './guarded-node.ts';
import { audience, Issuer } from './issuer.ts';
import { account, entry, Slapd, suffix, user } from './slapd.ts';

t.setTimeout(0);

const [userBase, groupBase] = [`ou=people,${suffix}`, `ou=groups,${suffix}`];
const { folder, tls } = await prepareFolder(t);
const slapd = await Slapd.start(join(folder, 'slapd'), tls, [
  entry(userBase, { objectClass: 'organizationalUnit', ou: 'people' }),
  entry(groupBase, { objectClass: 'organizationalUnit', ou: 'groups' }),
  user('ann', userBase),
  entry(`cn=shop,${groupBase}`, { objectClass: 'posixGroup', cn: 'shop', gidNumber: '1', memberUid: 'ann' }),
]);
t.teardown(() => slapd.kill());
const issuer = await Issuer.start(tls);
t.teardown(() => issuer.close());
const logins = {
  ldap: { servers: [slapd.url], ...account, userBase, groupBase, timeout: '10m' },
  oidc: { issuer: issuer.url, audience, ca: tls.ca, timeout: '10m' },
};
const broker = await GuardedNode.start(t, {
  ...logins,
  virtualHosts: ['shop', 'lab'].map((name) => ({ name, groups: [name] })),
  permissions: [
    ...permissions.slice(1),
    ...['shop', 'lab'].map((host) => ({ host, match: '>', read: ['*'], write: ['*'] })),
  ],
});
const url = `ws://127.0.0.1:${broker.node.wsPort}`;
const token = await issuer.token('shop', ['shop']);

t.test('a user enters only the hosts of its groups, over STOMP and HTTP', async (t) => {
  for (const [login, passcode] of [
    ['ann', 'ann-secret'],
    ['token', token],
  ] as const) {
    const enter = (host: string) => connect(url, { login, passcode, host, connectTimeoutMs: Infinity });
    await t.rejects(enter('lab'), /no access to virtual host lab/);
    await t.rejects(enter('/'), /no permission in the default virtual host: connect with host:shop/);
    const client = await enter('shop');
    await client.send(`/queue/${login}`, '');
    await client.close();
    const headers = { authorization: basic(login, passcode) };
    const read = (host: string) => fetch(`${broker.adminUrl}/api/v1/queues/${login}?host=${host}`, { headers });
    t.match(await (await read('shop')).json(), { depth: 1 });
    t.equal((await read('lab')).status, 403);
  }
});

t.test('a renewed token without the group of the host ends the connection', async (t) => {
  const client = await RawClient.accepted(
    broker.node.stompPort,
    `CONNECT\naccept-version:1.2\nhost:shop\npasscode:${token}\n\n\0`,
  );
  client.say(`SEND\ndestination:/session/token\n\n${await issuer.token('shop', ['lab'])}\0`);
  t.match((await client.frame('ERROR')).headers['message'], 'No access to virtual host shop any more');
});

t.test('a preview names the users of the directory and of tokens that a change shuts out', async (t) => {
  const everywhere = { host: '*', match: '>', read: ['*'], write: ['*'] };
  const { node, adminUrl } = await GuardedNode.start(t, { ...logins, permissions: [...permissions, everywhere] });
  const admit = async (groups: readonly string[], dryRun = false): Promise<{ done: boolean; effect: object }> => {
    const response = await fetch(`${adminUrl}/api/v1/settings`, {
      method: 'POST',
      headers: { authorization: basic('rescue', 'rescue-secret'), 'content-type': 'application/json' },
      body: JSON.stringify({ document: { virtualHosts: [{ name: 'shop', groups }] }, dryRun }),
    });
    return (await response.json()) as { done: boolean; effect: object };
  };
  await until('the feature level', async () => (await admit(['shop'])).done);
  const enter = (login: string): Promise<RawClient> =>
    RawClient.accepted(node.stompPort, `CONNECT\naccept-version:1.2\nhost:shop\n${login}\n\n\0`);
  const clients = [await enter('login:ann\npasscode:ann-secret'), await enter(`passcode:${token}`)];

  t.match((await admit(['shop', 'other'], true)).effect, { clients: 0, disconnected: 0 });
  const { effect } = await admit(['other'], true);
  t.match(effect, { clients: 2, disconnected: 2, access: { count: 4 } });
  t.same((await admit(['other'])).effect, effect);
  for (const client of clients)
    t.equal((await client.frame('ERROR')).headers['message'], 'No access to virtual host shop any more');
});
