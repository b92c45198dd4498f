/** What the users of one broker can learn about each other. */
import { readFileSync } from 'node:fs';

import t from 'tap';

import { ProcessCluster, until } from '../harness/index.ts';
import type { ProcessNode } from '../harness/index.ts';
import type { ReceiptClient } from '../harness/receipt-client.ts';
import { ask, connectToHost, get, hostSettings, listRoutes } from './virtual-host-support.ts';

t.setTimeout(0);

const ofApps = { read: ['shop', 'lab'], write: ['shop', 'lab'] };

async function apply(node: ProcessNode, permissions: readonly object[]): Promise<void> {
  const document = { users: hostSettings.users, permissions };
  const { status, text } = await ask(node, 'root', 'POST', '/api/v1/settings', { document });
  if (status !== 200) throw new Error(text);
}

/** `ann` and `bob` may use every destination, `dee` watches one queue, and `root` administers the broker. */
async function start(admin: object): Promise<ProcessNode> {
  const permissions = [
    { match: '/topic/ActiveMQ.Advisory.>', read: ['shop'] },
    { match: '/queue/user.{user}', ...ofApps, admin: ['*'] },
    { match: '/queue/watched', ...ofApps, watch: ['default'] },
    { match: '>', ...ofApps, admin: ['ops'] },
  ];
  const config = JSON.stringify({ users: hostSettings.users.slice(0, 1), admin: { listen: 8161, ...admin } });
  const cluster = await ProcessCluster.start({ nodes: 1, config, login: 'root:guest' });
  t.teardown(() => cluster.stop());
  const node = await cluster.settled();
  await apply(node, permissions);
  return node;
}

t.test('the name of a temporary queue can be neither guessed nor looked up', async (t) => {
  const node = await start({});
  const open = (login: string): Promise<ReceiptClient> => connectToHost(node, login, '/');
  const [ann, bob, responder] = [await open('ann'), await open('bob'), await open('bob')];
  t.equal(await ann.subscribe('/topic/ActiveMQ.Advisory.>'), 'RECEIPT');
  t.equal(await ann.subscribe('/topic/>'), 'RECEIPT');
  await responder.subscribe('/queue/requests');
  await bob.subscribe('/temp-queue/r', { ack: 'client' });
  await bob.subscribe('/temp-topic/t');
  const names: string[] = [];
  for (const [client, replyTo] of [
    [ann, '/temp-queue/r'],
    [bob, '/temp-queue/r'],
    [bob, '/temp-topic/t'],
  ] as const) {
    const body = `request ${names.length}`;
    await client.send('/queue/requests', body, { 'reply-to': replyTo });
    names.push((await responder.message(body)).headers['reply-to']!);
  }
  const [own = '', queue = '', topic = ''] = names;
  const secrets = names.map((name) => /^\/remote-temp-\w+\/\d(\d{30})\./.exec(name)![1]!);
  t.equal(new Set(secrets).size, 3);
  await ann.send(own.replace(ann.answer.headers['session']!, bob.answer.headers['session']!), 'forged');
  await responder.send(topic, 'for all');
  await responder.send(queue, 'true');
  const { headers } = await bob.message('true');
  t.notOk(bob.bodies.includes('forged'));

  const seen: Record<string, string> = {};
  const subjects = ['', `?subject=${headers['message-id']}`];
  for (const [method, route] of await listRoutes(node)) {
    if (method !== 'GET' || /^\/(?:api\/openapi|docs|assets)/.test(route)) continue;
    const path = route.replace(':vhost', '%2F').replaceAll(/:\w+/g, 'a');
    for (const query of route.endsWith('/explain') ? subjects : [''])
      seen[path + query] = (await ask(node, 'ann', 'GET', path + query)).text;
  }
  t.match((await ask(node, 'root', 'GET', '/metrics')).text, queue.replace(secrets[1]!, ''));
  t.match((await ask(node, 'root', 'GET', '/api/v1/queues')).text, queue, 'an administrator sees the whole name');
  bob.raw.drop();
  await until('the end of the queue', () => ann.bodies.some((body) => /"TempQueue".*"destroyed"/.test(body)));
  seen['frames'] = JSON.stringify(ann.raw.frames.map((frame) => [frame.headers, frame.body.toString()]));
  t.match(seen['frames'], /Advisory\.Producer\.TempQueue\.1\./);
  t.same(
    Object.keys(seen).filter((place) => secrets.slice(1).some((secret) => seen[place]!.includes(secret))),
    [],
  );
});

t.test('without watch or admin, a user learns nothing about other users and their destinations', async (t) => {
  const node = await start({});
  await apply(node, [
    { match: '/queue/shared', ...ofApps, watch: ['default'] },
    { match: '/queue/>', read: ['lab'], write: ['lab'] },
    { match: '/topic/private.>', read: ['lab'] },
    { match: '/topic/>', ...ofApps },
    { match: '>', admin: ['ops'] },
  ]);
  const [ann, bob] = [await connectToHost(node, 'ann', '/'), await connectToHost(node, 'bob', '/')];
  await bob.subscribe('/queue/shared', { ack: 'client-individual', 'prefetch-count': 1 });
  await bob.subscribe('/topic/private.news');
  await bob.subscribe('/topic/prices');
  await bob.send('/queue/private.jobs', 'job');
  await ann.subscribe('/topic/prices');
  for (const body of ['held', 'waiting']) await ann.send('/queue/shared', body);
  const { headers } = await bob.message('held');
  const rows = (await get(node, 'root', '/api/v1/connections')) as readonly Record<'user' | 'client', string>[];
  const port = rows.find(({ user }) => user === 'bob')!.client.split(':')[1]!;
  const ofBob = new RegExp(`bob|private\\.|:${port}\\b`);

  const subjects = ['shared', '/topic/prices', headers['message-id']!].map((subject) => `?subject=${subject}`);
  const findLeaks = async (login: string): Promise<readonly string[]> => {
    const leaks: string[] = [];
    for (const [method, route] of await listRoutes(node)) {
      if (method !== 'GET' || !/^\/(?:api\/(?!openapi|docs|v1\/(?:events|profile))|metrics)/.test(route)) continue;
      const path = route.replace(':vhost', '%2F').replaceAll(/:\w+/g, 'shared');
      for (const query of route.endsWith('/explain') ? subjects : [''])
        if (ofBob.test((await ask(node, login, 'GET', path + query)).text)) leaks.push(route);
    }
    return [...new Set(leaks)].toSorted();
  };
  t.same(await findLeaks('ann'), []);
  t.same(
    await findLeaks('dee'),
    ['/api/consumers', '/api/consumers/:vhost', '/api/v1/explain', '/api/v1/subscriptions'],
    'the watcher of a queue sees its consumers',
  );
  t.match(await get(node, 'ann', '/api/v1/connections'), { length: 1, 0: { user: 'ann' } });
  t.match(await get(node, 'ann', '/api/v1/subscriptions'), { length: 1, 0: { destination: '/topic/prices' } });
  t.match((await ask(node, 'ann', 'GET', '/metrics')).text, 'lockstep_queue_messages{queue="/queue/shared"} 2');
  t.match((await ask(node, 'root', 'GET', '/metrics')).text, '/queue/private.jobs');
  await until('the warning', () => /shows user ann only its own/.test(readFileSync(`${node.data}.log`, 'utf8')));

  const subscribe = async (login: string, topic: string): Promise<string> =>
    (await connectToHost(node, login, '/')).subscribe(`/topic/ActiveMQ.${topic}`);
  for (const topic of ['Advisory.Audit', 'Advisory.Connection', 'Advisory.>', '>', '*.Audit'])
    t.match(await subscribe('bob', topic), 'no read permission', topic);
  t.equal(await subscribe('root', 'Advisory.>'), 'RECEIPT');
  t.equal(await bob.subscribe('/topic/>'), 'RECEIPT');
});

t.test('operatorsOnly closes the admin port to users without admin or watch', async (t) => {
  const node = await start({ operatorsOnly: true });
  const served: string[] = [];
  for (const [method, route] of await listRoutes(node)) {
    if (!/^\/(?:api\/|metrics|healthz|readyz)/.test(route) || /^\/api\/(?:openapi|docs)/.test(route)) continue;
    const path = route.replace(':vhost', '%2F').replaceAll(/:\w+/g, 'user.ann');
    const body = method === 'POST' ? { login: 'ann', passcode: 'guest' } : undefined;
    const { status, text } = await ask(node, 'ann', method, path, body);
    if (status !== 403 || !text.includes('user ann has neither admin nor watch')) served.push(`${method} ${route}`);
  }
  t.same(served.filter((route) => !/health|aliveness/.test(route)).toSorted(), [
    'DELETE /api/v1/session',
    'GET /api/v1/session',
    'GET /readyz',
  ]);
  for (const path of ['/healthz', '/readyz', '/api/health/checks/alarms'])
    t.equal((await ask(node, 'ann', 'GET', path)).status, 200, path);
  t.equal((await connectToHost(node, 'ann', '/')).answer.command, 'CONNECTED');

  const login = await ask(node, 'dee', 'POST', '/api/v1/session', { login: 'dee', passcode: 'guest', bearer: true });
  const authorization = `Bearer ${(JSON.parse(login.text) as { token: string }).token}`;
  const request = (path: string, header: string): Promise<Response> =>
    fetch(`http://127.0.0.1:${node.adminPort}${path}`, { headers: { authorization: header } });
  t.equal((await request('/metrics', authorization)).status, 200);
  const events = await request('/api/v1/events', `Basic ${btoa('dee:guest')}`);
  const ended = events.text().catch(() => '');
  await apply(node, [{ match: '>', ...ofApps, admin: ['ops'] }]);
  await ended;
  t.equal((await request('/metrics', authorization)).status, 401, 'the session ends with the permission');
  t.match(await get(node, 'dee', '/api/v1/connections'), { reason: /neither admin nor watch/ });
});
