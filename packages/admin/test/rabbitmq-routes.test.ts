import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { adminServer } from '../src/admin-server.ts';
import { FakeNode } from './fake-node.ts';

const figures = {
  depth: 5,
  bytes: 9,
  consumers: 1,
  unsettled: 2,
  inPerSecond: 3,
  outPerSecond: 0,
  consumedPerSecond: 0,
};
const queues = ['orders.a', 'orders.b', `${'a'.repeat(60)}!`].map((name) => ({ name: `/queue/${name}`, ...figures }));
const node = new FakeNode();
Object.assign(node.queueAdmin, {
  list: () => Promise.resolve({ items: queues, matched: queues.length, next: null }),
  queue: (name: string) => Promise.resolve(queues.find((queue) => queue.name === name) ?? null),
});
Object.assign(node.events, {
  subscribe: (listener: (event: string, text: string) => void) => {
    listener('figures', JSON.stringify({ received: 11, delivered: 12, connections: 2 }));
    return () => {};
  },
});
const server = adminServer({ subject: () => node, page: new Map() });
const get = async (path: string): Promise<unknown> => (await server.inject(`/api/${path}`)).json();

t.test("queues have RabbitMQ's fields, and an unused one is empty", async (t) => {
  t.match(await get('queues/%2F/orders.a'), { vhost: '/', messages: 5, messages_ready: 3, messages_unacknowledged: 2 });
  t.strictSame(await get('queues/%2F/unused?columns=name,messages'), { name: 'unused', messages: 0 });
  t.match(await get('overview'), { queue_totals: { messages: 15 }, object_totals: { queues: 3 } });
});

t.test('a page has the queues that match, and an expression that takes too long is refused', async (t) => {
  const page = await get('queues/%2F?page=2&page_size=1&use_regex=true&pagination=false&name=%5Eorders');
  t.match(page, { items: [{ name: 'orders.b' }], filtered_count: 2, page_count: 2, total_count: 3 });
  t.match(await get('queues?page=1&use_regex=true&name=%5E(a%2B)%2B%24'), { status: 400, reason: /too long/ });
});

t.test('slow expressions leave the event loop free, and a later request is answered', async (t) => {
  const before = performance.eventLoopUtilization();
  const answers = await Promise.all([1, 2].map(() => get('queues?page=1&use_regex=true&name=%5E(a%2B)%2B%24')));
  t.match(answers, [{ status: 400 }, { status: 400 }]);
  t.ok(performance.eventLoopUtilization(before).idle > 0, 'the main thread has waited for events');
  t.match(await get('queues?page=1&use_regex=true&name=ORDERS'), { filtered_count: 2 });
});

t.test("a member's alarms are its own, and one that has not answered has none", async (t) => {
  const cluster = new FakeNode();
  const status = cluster.status();
  const members = ['a', 'b', 'c'].map((id) => ({ ...status.members[0]!, id: id as NodeId, alive: id !== 'c' }));
  cluster.status = () => ({ ...status, members });
  const items = [{ code: 'disk-full', severity: 'critical', node: 'b' }];
  Object.assign(cluster.alarms, { list: () => Promise.resolve({ items, missing: ['c'] }) });
  const other = adminServer({ subject: () => cluster, page: new Map() });
  t.strictSame((await other.inject('/api/nodes?columns=running,disk_free_alarm,disk_free,partitions')).json(), [
    { running: true, disk_free_alarm: false, disk_free: 2000, partitions: ['rabbit@c'] },
    { running: true, disk_free_alarm: true },
    { running: false },
  ]);
  t.match((await other.inject('/api/health/checks/alarms')).json(), {
    status: 'failed',
    reason: /disk-full at node b/,
  });
  t.equal((await other.inject('/api/health/checks/local-alarms')).statusCode, 200);
});

t.test('another call gets 404 with a hint', async (t) => {
  t.match(await get('parameters'), { status: 404, detail: /replacing-tools/ });
});

t.test('destroyed messages are neither delivered nor acknowledged', async (t) => {
  Object.assign(queues[0]!, { outPerSecond: 100, consumedPerSecond: 2, destroyedPerSecond: 98 });
  const stats = { message_stats: { deliver_get_details: { rate: 2 }, ack_details: { rate: 2 } } };
  t.match(await get('queues/%2F/orders.a'), stats);
  t.match(await get('overview'), stats);
});
