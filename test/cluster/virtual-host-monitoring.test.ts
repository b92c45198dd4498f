/** RabbitMQ's management API on a broker with virtual hosts. */
import t from 'tap';

import { freePorts, until } from '../harness/index.ts';
import { ask, connectToHost, get, hostSettings, startWithHosts } from './virtual-host-support.ts';

type Row = Record<string, unknown> & { vhost: string; queue: { vhost: string; name: string } };

t.setTimeout(0);

const [unused] = await freePorts(1);
const cluster = await startWithHosts(1, {
  users: [
    ...hostSettings.users,
    ...['all', 'star', 'one'].map((name) => ({ ...hostSettings.users[0], name, groups: [name] })),
  ],
  virtualHosts: [
    { name: 'shop', groups: ['shop', 'one'] },
    { name: 'lab', groups: ['lab'] },
  ],
  permissions: [
    { ...hostSettings.permissions[0], watch: ['one'] },
    ...hostSettings.permissions.slice(1, 3),
    { match: '>', admin: ['ops'], watch: ['all'] },
    { host: '*', match: '>', watch: ['star'] },
  ],
  exchanges: ['/', 'shop', 'lab'].map((host, i) => ({ host, name: `x${i}`, type: 'topic' })),
  destinations: ['/', 'shop', 'lab'].map((host, i) => ({ host, match: `/queue/q${i}`, topics: [`/topic/t${i}`] })),
  links: [{}, { localHost: 'shop' }, { localHost: 'lab' }].map((one, i) => {
    return { name: `l${i}`, uri: `tcp://127.0.0.1:${unused}`, ...one };
  }),
});
t.teardown(() => cluster.stop());
const node = cluster.nodes[0]!;
const users = Object.entries({ '/': 'dee', shop: 'ann', lab: 'bob' });
for (const [i, [host, user]] of users.entries())
  await (await connectToHost(node, user, host)).subscribe(`/queue/q${i}`);
await until('the links', async () => (await get<Row[]>(node, 'root', '/api/v1/links')).length === 3);

/** For each call: the fields that identify a row, and their values in the host with that index. */
const calls: Record<string, readonly [fields: readonly string[], rows: (i: number) => readonly string[]]> = {
  queues: [['name'], (i) => [`q${i}`]],
  connections: [['user'], (i) => [users[i]![1]]],
  channels: [['user'], (i) => [users[i]![1]]],
  consumers: [['name'], (i) => [`q${i}`]],
  exchanges: [['name'], (i) => ['', 'amq.topic', 'amq.direct', 'amq.fanout', `x${i}`]],
  bindings: [['source', 'routing_key', 'destination'], (i) => [` q${i} q${i}`, `amq.topic t${i} q${i}`]],
  shovels: [['name'], (i) => [`l${i}`]],
  'federation-links': [[], () => []],
};

async function list(user: string, path: string, fields: readonly string[]): Promise<unknown> {
  const { status, text } = await ask(node, user, 'GET', `/api/${path}`);
  if (status !== 200) return status;
  const rows = (JSON.parse(text) as Row[]).map((row): Record<string, unknown> => row.queue ?? row);
  return rows.map((row) => ['vhost', ...fields].map((field) => row[field]).join(' ')).toSorted();
}

for (const [user, visible] of Object.entries({ all: [0, 1, 2], star: [0, 1, 2], one: [1], bob: [2], dee: [0] })) {
  t.test(`user ${user} gets the rows of the hosts ${visible.join()}`, async (t) => {
    for (const [call, [fields, rows]] of Object.entries(calls)) {
      const rowsOf = (i: number): string[] => rows(i).map((row) => `${users[i]![0]} ${row}`);
      t.same(await list(user, call, fields), visible.flatMap(rowsOf).toSorted(), call);
      for (const [i, [host]] of users.entries()) {
        const name = encodeURIComponent(host);
        const path = /^(?:connections|channels)$/.test(call) ? `vhosts/${name}/${call}` : `${call}/${name}`;
        t.same(await list(user, path, fields), visible.includes(i) ? rowsOf(i).toSorted() : 404, path);
      }
    }
    const count = visible.length;
    await until('the counts of the overview', async () => {
      const totals = (await get<{ object_totals: object }>(node, user, '/api/overview')).object_totals;
      return Object.values(totals).join() === [count, 5 * count, count, count, count].join();
    });
    const statusOf = async (path: string): Promise<number> => (await ask(node, user, 'GET', `/api/${path}`)).status;
    for (const [i, [host]] of users.entries())
      t.equal(await statusOf(`aliveness-test/${encodeURIComponent(host)}`), visible.includes(i) ? 200 : 404);
    for (const path of ['nodes', `nodes/${node.id}`, 'healthchecks/node', 'health/checks/virtual-hosts'])
      t.equal(await statusOf(path), count === 3 ? 200 : 403, path);
  });
}

t.test('a watcher reads and changes no messages', async (t) => {
  for (const user of ['all', 'star', 'one'])
    for (const method of ['GET', 'DELETE'])
      t.equal((await ask(node, user, method, '/api/v1/queues/q1/messages?host=shop')).status, 403);
});
