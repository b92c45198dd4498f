/** The administrator of one host tries every route, and neither sees nor changes anything of the others. */
import t from 'tap';

import { freePorts, until } from '../harness/index.ts';
import type { ProcessNode } from '../harness/index.ts';
import { ask, connectToHost, get, listRoutes, startWithHosts } from './virtual-host-support.ts';

/** Fills a host with things whose names and bodies contain `word`. */
async function fill(node: ProcessNode, user: string, host: string, word: string): Promise<readonly string[]> {
  const client = await connectToHost(node, user, host, { 'client-id': 'same' });
  await client.subscribe(`/topic/${word}`, { 'activemq.subscriptionName': word, ack: 'client' });
  await client.subscribe(`/topic/${word}.>`);
  await client.subscribe(`/queue/${word}.dead`, { ack: 'client-individual' });
  for (const name of [`/queue/${word}`, '/queue/orders', `/topic/${word}`]) await client.send(name, word);
  await client.send(`/queue/${word}.jobs`, word, { AMQ_SCHEDULED_CRON: '0 0 29 2 *' });
  await client.send(`/queue/${word}.dead`, `${word} dies`);
  const dying = await client.message(`${word} dies`);
  await client.ask('NACK', { id: dying.headers['ack']!, requeue: 'false' });
  const [job] = await get<{ id: string }[]>(node, user, `/api/v1/jobs?host=${host}`);
  await until('the alarm for dead letters', async () => {
    // The alarm needs a dead letter queue that has grown since the previous check.
    await client.send('/queue/ActiveMQ.DLQ', word);
    return (await ask(node, user, 'GET', `/api/v1/alarms?host=${host}`)).text.includes('DLQ');
  });
  return [client.answer.headers['session']!, job!.id, dying.headers['message-id']!];
}

async function describeHost(node: ProcessNode, user: string, host: string): Promise<object> {
  const list = (path: string) => get<Record<string, unknown>[]>(node, user, `/api/v1/${path}?host=${host}`);
  return {
    queues: (await list('queues')).map(({ name, depth, paused, consumers }) => [name, depth, paused, consumers]),
    jobs: (await list('jobs')).map(({ id }) => id),
    connections: (await list('connections')).map(({ id }) => id),
  };
}

/** Every combination of the values for a route's parameters. */
function expand(path: string, names: readonly string[], ids: readonly string[]): readonly string[] {
  const [parameter] = /:\w+/.exec(path) ?? [];
  if (parameter === undefined) return [path];
  const values =
    parameter === ':vhost'
      ? ['shop', 'lab', '/']
      : parameter === ':id'
        ? ids
        : /^:(?:name|queue)$/.test(parameter)
          ? names
          : ['a'];
  return values.flatMap((value) => expand(path.replace(parameter, encodeURIComponent(value)), names, ids));
}

t.test('no route shows or changes another host', async (t) => {
  const [unused] = await freePorts(1);
  const cluster = await startWithHosts(1, {
    links: [{ name: 'secret', uri: `tcp://127.0.0.1:${unused}`, localHost: 'lab' }],
  });
  t.teardown(() => cluster.stop());
  const node = cluster.nodes[0]!;
  const [ofLab, ofDefault] = await Promise.all([
    fill(node, 'bob', 'lab', 'secret'),
    fill(node, 'dee', '/', 'secret'),
    fill(node, 'ann', 'shop', 'own'),
  ]);
  t.match((await ask(node, 'ann', 'GET', '/api/v1/alarms?host=shop')).text, '`lockstep retry --host shop`');
  const ids = [...ofLab, ...ofDefault];
  const describeOthers = async () => [await describeHost(node, 'bob', 'lab'), await describeHost(node, 'dee', '/')];
  const before = await describeOthers();
  t.match(JSON.stringify(before), /\["\/queue\/secret",1,false,0\]/);
  // The name that is almost right must not be corrected.
  const names = ['orders', 'secre', 'ActiveMQ.DLQ', '/queue@lab/orders', 'orders,/queue@lab/orders'];
  const routes = await listRoutes(node);
  t.ok(routes.some(([, path]) => path === '/api/queues/:vhost/:queue'));
  const served = new Set<string>();
  const faults: string[] = [];
  for (const [method, route] of routes) {
    const asked = route.endsWith('/explain')
      ? [...names, ...ids].map((one) => `subject=${encodeURIComponent(one)}&`)
      : /\/(?:policy|actions)$/.test(route)
        ? names.map((one) => `destination=${encodeURIComponent(one)}&`)
        : [''];
    const bodies = route.endsWith('/move')
      ? [{ to: 'moved' }, { to: '/queue@lab/orders' }]
      : [method === 'POST' ? {} : undefined];
    const paths = expand(route, names, ids).flatMap((path) => asked.map((query) => `${path}?${query}`));
    for (const path of paths.flatMap((one) => [one, `${one}host=shop`, `${one}host=lab`, `${one}host=%2F`])) {
      for (const body of bodies) {
        const { status, text } = await ask(node, 'ann', method, path, body);
        if (status === 200) served.add(route);
        if (/^\/(?:api\/openapi|docs|assets)/.test(route)) continue;
        const leak = /secret|"bob"|"dee"|@shop|"lab"/.exec(text)?.[0];
        if (status === 500 || (leak !== undefined && status !== 400))
          faults.push(`${method} ${path}: ${status} ${text.slice(0, 300)}`);
      }
    }
  }
  t.same(faults, []);
  t.same(await describeOthers(), before);
  for (const route of [
    '/metrics',
    '/api/v1/queues',
    '/api/v1/events',
    '/api/v1/retry',
    '/api/v1/jobs',
    '/api/queues/:vhost',
    '/api/overview',
  ])
    t.ok(served.has(route), `${route} serves her own host`);
  for (const route of [
    '/api/v1/backup',
    '/api/v1/settings',
    '/api/v1/diagnosis',
    '/api/v1/history',
    '/api/v1/links',
    '/api/nodes',
  ])
    t.notOk(served.has(route), `${route} is refused`);
  t.match(
    (await ask(node, 'bob', 'GET', '/metrics')).text,
    /^lockstep_queue_messages\{queue="\/queue\/secret",host="lab"\} 1$/m,
  );
  t.match((await ask(node, 'root', 'GET', '/metrics')).text, /^lockstep_queue_messages\{queue="\/queue\/secret"\} 1$/m);
  t.match(await get(node, 'bob', '/api/queues/lab/secret'), { vhost: 'lab', name: 'secret', messages: 1 });
  t.same(
    (await get<{ name: string }[]>(node, 'root', '/api/vhosts')).map(({ name }) => name),
    ['/', 'shop', 'lab'],
  );
  t.match(await get(node, 'bob', `/api/v1/explain?host=lab&subject=${ofLab[2]}`), {
    trace: { destination: '/queue/ActiveMQ.DLQ' },
  });
});
