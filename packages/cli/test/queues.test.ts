/** Commands about queues, clients and alarms, with a fake node that records the requests. */
import { adminServer } from '@lockstep/admin/server';
import { FakeNode, listenAdmin } from '@lockstep/admin/testing';
import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { lockstep } from './lockstep.ts';

const node = new FakeNode();
const server = adminServer({ subject: () => node, page: new Map() });
const { port } = await listenAdmin(server);
t.teardown(() => server.close());
const environment = { LOCKSTEP_ADMIN_URL: `127.0.0.1:${port}` };

t.test('commands that change queues report their results', async (t) => {
  node.queueAdminResult = { done: true, messages: 3412 };
  const queue = '/queue/a';
  const cases: readonly (readonly [readonly string[], string, object])[] = [
    [['purge', 'a'], '3,412 messages purged from /queue/a', { type: 'purge', queue }],
    [
      ['move', 'a', '/queue/b', '--selector', 'x > 1', '--count', '9'],
      '3,412 messages moved from /queue/a to /queue/b',
      { type: 'move', queue, to: '/queue/b', selector: 'x > 1', count: 9 },
    ],
    [['retry'], '3,412 dead letters returned to their original queues', { type: 'retry', queue: null }],
    [
      ['retry', '/queue/a'],
      '3,412 dead letters of /queue/a returned to their original queues',
      { type: 'retry', queue },
    ],
    [
      ['pause', 'a'],
      '/queue/a is paused: its messages are not delivered until `lockstep resume /queue/a`',
      { type: 'pause', queue },
    ],
    [['resume', 'a'], '/queue/a is resumed', { type: 'resume', queue }],
    [['delete', 'a', '--force'], '/queue/a deleted, with 3,412 messages', { type: 'delete', queue, forced: true }],
  ];
  for (const [args, expected, asked] of cases) {
    const { code, stdout, stderr } = await lockstep(args, environment);
    t.same([code, stdout, stderr], [0, `${expected}\n`, ''], args.join(' '));
    t.same(JSON.parse(node.asked.at(-1)!), asked);
  }
  const json = await lockstep(['purge', 'a', '--json'], environment);
  t.equal(json.stdout, '{"done":true,"messages":3412}\n');
});

t.test('a move or a retry that leaves messages says so, also by its exit code', async (t) => {
  node.queueAdminResult = { done: true, messages: 5, stayed: 3, warning: 'left 3 messages' };
  for (const args of [['move', 'a', 'b'], ['retry', 'a'], ['retry']]) {
    t.match(await lockstep(args, environment), { code: 4, stdout: /^5 /, stderr: /left 3 messages/ });
    t.match(await lockstep([...args, '--json'], environment), { code: 4, stdout: /"stayed":3/ });
    await lockstep([...args, '--ignore-limits'], environment);
    t.match(JSON.parse(node.asked.at(-1)!), { ignoreLimits: true });
  }
  node.queueAdminResult = { done: true, messages: 3 };
});

t.test('alarms are printed with their remedies', async (t) => {
  const shown = await lockstep(['alarms'], environment);
  t.equal(
    shown.stdout,
    'warning: link-down (lyon), node a, since 2026-09-21 14:13:20 UTC\n  link lyon is down\n  start the other broker\n',
  );
  node.missing = ['b' as NodeId];
  t.match((await lockstep(['alarms'], environment)).stdout, /node b did not answer/);
  node.missing = [];
  const items = (await node.alarms.list()).items;
  t.same(JSON.parse((await lockstep(['alarms', '--json'], environment)).stdout), items);
});

t.test('links shows what waits for a broker that is away, and can delete it', async (t) => {
  const shown = await lockstep(['links'], environment);
  t.match(
    shown.stdout,
    /^broker nice can't be reached: 4 messages \(40 bytes\) have waited .* since 2026-09-21 14:13:20 UTC .*`lockstep links discard nice`$/m,
  );
  const discarded = await lockstep(['links', 'discard', 'nice'], environment);
  t.equal(discarded.stdout, '4 messages for broker nice are deleted, and its subscriptions here have ended\n');
  t.match(await lockstep(['links', 'discard', 'lyon'], environment), { code: 1, stderr: /nothing is kept for it/ });
});

t.test('queues are printed as a table or as JSON', async (t) => {
  const table = await lockstep(['queues'], environment);
  t.equal(
    table.stdout,
    'queue     messages  size      oldest  unsettled  consumers\n/queue/a  2         10 bytes  -       1          1\n',
  );
  const json = await lockstep(['queues', '--json'], environment);
  t.same(JSON.parse(json.stdout), node.queues());
  const second = node.queues().map((one) => ({ ...one, name: '/queue/b' }));
  node.furtherPages = [second];
  t.same(JSON.parse((await lockstep(['queues', '--json'], environment)).stdout), [...node.queues(), ...second]);
  node.furtherPages = [];
  node.role = 'candidate';
  const uncertain = await lockstep(['queues'], environment);
  node.role = 'master';
  t.match(
    uncertain.stdout,
    /^\/queue\/a .*\n\nNode a knows no master\. Until it does, queues .* can be missing here\.\n$/m,
  );
});

t.test('a refusal causes exit code 1, and wrong usage exit code 2 without a request', async (t) => {
  node.queueAdminResult = { done: false, why: 'busy', reason: '2 consumers have subscribed', messages: 0 };
  const refused = await lockstep(['delete', 'a'], environment);
  t.same([refused.code, refused.stderr], [1, `lockstep: 127.0.0.1:${port}: 2 consumers have subscribed\n`]);
  const before = node.asked.length;
  for (const [args, expected] of [
    [['purge', '/topic/a'], /^lockstep: '\/topic\/a': must be a queue, such as orders or \/queue\/orders\n$/],
    [['move', 'a'], /missing required argument 'to'/],
    [['move', 'a', 'b', '--count', '0'], /--count: '0': must be a whole number of at least 1/],
    [['move', 'a', 'b', '--selector', 'x ='], /--selector: selector, column 4: /],
  ] as const) {
    const { code, stderr } = await lockstep(args, environment);
    t.equal(code, 2, args.join(' '));
    t.match(stderr, expected);
  }
  t.equal(node.asked.length, before);
});

t.test('clients of all nodes are printed, with the nodes that did not answer', async (t) => {
  const topics = await lockstep(['topics'], environment);
  t.equal(
    topics.stdout,
    'topic     subscribers  waiting  size       dropped  in/s  out/s  queues\n/topic/t  2            3        300 bytes  0        –     –      0\n',
  );
  node.missing = ['c' as NodeId];
  const connections = await lockstep(['connections'], environment);
  t.match(
    connections.stdout,
    /^b-1-1 +b +127\.0\.0\.1:5000 +ann +1 +2 +0 bytes( +–){7}\n\nThis list is incomplete: node c did not answer\.$/m,
  );
  node.missing = [];
  const consumers = await lockstep(['consumers', '--json'], environment);
  t.match(JSON.parse(consumers.stdout), [{ destination: '/topic/t', connection: 'b-1-1', node: 'b' }]);
  const closed = await lockstep(['connections', 'close', 'b-1-1'], environment);
  t.same(
    [closed.code, closed.stdout],
    [0, 'connection b-1-1 is closed; its unacknowledged messages go to other consumers\n'],
  );
  const unknown = await lockstep(['connections', 'close', 'x', '--admin', `127.0.0.1:${port}`]);
  t.match([unknown.code, unknown.stderr], [1, /no node has a connection x/]);
});
