import t from 'tap';

import type { Explanation } from '@lockstep/node';

import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

async function explain(node: ProcessNode, subject: string): Promise<Explanation> {
  const url = `http://127.0.0.1:${node.adminPort}/api/v1/explain?subject=${encodeURIComponent(subject)}`;
  return (await (await fetch(url)).json()) as Explanation;
}

t.test('every node explains why messages are stuck, also without a majority', async (t) => {
  // Long enough for a busy machine.
  const config = 'cluster: { masterWait: 10m, lease: 10m }';
  const cluster = await ProcessCluster.start({ config });
  t.teardown(async () => cluster.stop());
  const master = await cluster.settled();
  const [slave, other] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
  const reasonCodes = async (node: ProcessNode, subject: string): Promise<readonly string[]> =>
    (await explain(node, subject)).reasons.map(({ code }) => code);

  t.same(await reasonCodes(slave, '/queue/orders'), ['unknown-destination']);
  t.equal((await lockstep('send', cluster.failoverUri, '/queue/orders', 'x', '--count', '3')).code, 0);
  for (const node of cluster.nodes) {
    const explanation = await explain(node, 'orders');
    t.match(explanation, {
      subject: '/queue/orders',
      by: master.id,
      confirmed: true,
      reasons: [{ code: 'no-consumer' }],
    });
  }

  const client = await RawClient.connected(slave.stompPort);
  const session = (await client.frame('CONNECTED')).headers['session']!;
  client.say('SUBSCRIBE\nid:1\ndestination:/queue/orders\nack:client\nprefetch-count:1\n\n\0');
  const held = (await client.frame('MESSAGE')).headers['message-id']!;
  for (const node of [master, slave, other]) {
    const { reasons } = await explain(node, '/queue/orders');
    t.match(reasons, [{ code: 'windows-full', ready: 2, consumers: [{ node: slave.id, session, messages: 1 }] }]);
    t.match((await explain(node, held)).reasons, [{ code: 'held', consumer: { node: slave.id } }]);
  }
  const json = await lockstep('explain', 'orders', '--json', '--admin', `127.0.0.1:${other.adminPort}`);
  t.same([json.code, json.stderr], [0, '']);
  t.match(JSON.parse(json.stdout), { by: master.id, confirmed: true, reasons: [{ code: 'windows-full' }] });
  const text = await lockstep('explain', 'orders', '--admin', `127.0.0.1:${other.adminPort}`);
  t.match(
    text.stdout,
    new RegExp(`^/queue/orders: 3 messages .*\\(according to the master, node ${master.id}\\)\\n- 2 messages wait: `),
  );
  t.same(await reasonCodes(other, '/topic/t'), ['no-subscriber']);
  t.same(await reasonCodes(other, '999999999'), ['unknown-message']);
  t.equal((await lockstep('explain', '/nothing', '--admin', `127.0.0.1:${other.adminPort}`)).code, 2);

  cluster.signal(slave, 'SIGSTOP');
  const { away } = await until('the master to notice that a node does not respond', async () => {
    const away = (await explain(master, 'orders')).reasons.find(({ code }) => code === 'node-away');
    return away === undefined ? null : { away };
  });
  t.match(away, { node: slave.id, count: 1, messages: 1 });
  cluster.signal(slave, 'SIGCONT');
  await until('the node to be attached again', async () =>
    (await reasonCodes(master, 'orders')).join() === 'windows-full' ? true : null,
  );

  // The other slave dies first. If the master died first, the two slaves could elect the last node before the second
  // kill.
  await cluster.kill(other);
  await cluster.kill(master);
  const { alone } = await until('the last node to have no master', async () => {
    const alone = await explain(slave, 'orders');
    return alone.confirmed ? null : { alone };
  });
  t.match(alone, { by: slave.id, summary: /^3 messages/ });
  const { waits } = await until('the last node to know that the others are down', async () => {
    const [waits] = (await explain(slave, held)).reasons;
    return waits?.code === 'no-master' && (waits['missing'] as string[]).length === 2 ? { waits } : null;
  });
  t.match(waits, { reached: [slave.id], needed: 2, clients: 1, forMs: Number, closedInMs: Number });
  const told = await lockstep('explain', 'orders', '--admin', `127.0.0.1:${slave.adminPort}`);
  t.equal(told.code, 0, '`lockstep explain` succeeds without a master');
  t.match(
    told.stdout,
    new RegExp(`as last known by node ${slave.id}, which has no master\\)\n- no master is known for `),
  );
  t.equal((await lockstep('explain', 'orders', '--admin', `127.0.0.1:${master.adminPort}`)).code, 3);
  const ready = await fetch(`http://127.0.0.1:${slave.adminPort}/readyz`);
  t.equal(ready.status, 503);
  t.match(await ready.json(), {
    reason: /^no master is known for .*; 1 client of this node waits for a master, and is disconnected in /,
    waiting: { clients: 1, forMs: Number, closedInMs: Number },
  });
  const status = await lockstep('status', '--admin', `127.0.0.1:${slave.adminPort}`);
  t.match(status.stdout, /^no reachable master for [\d.]+ s: clients of this node wait, for at most \d+ min; /m);
  const members = await lockstep('members', '--json', '--admin', `127.0.0.1:${slave.adminPort}`);
  t.match(JSON.parse(members.stdout), { by: slave.id, confirmed: false });
  const { role } = JSON.parse(members.stdout).members.find(({ id }: { id: string }) => id === slave.id);
  t.equal(role, 'candidate', 'the list of members shows the same role as the status');
  client.drop();
});
