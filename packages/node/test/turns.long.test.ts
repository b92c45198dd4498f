import t from 'tap';

import type { NodeId } from '@lockstep/kernel';

import { RunnerBench } from './runner-bench.ts';

const queues = 300;
const messages = 100;

/** A topic with 300 queues, each with a consumer, and 100 messages for it that are not committed yet. */
async function startFanOut(consume: boolean): Promise<{ bench: RunnerBench; received: number[][] }> {
  const bench = await RunnerBench.start(1e9);
  const received: number[][] = [];
  for (let i = 0; i < queues; i++) {
    const endpoint = bench.attach(`c${i}`);
    const seen: number[] = [];
    received.push(seen);
    endpoint.onEffect = (effect) => {
      if (effect.type === 'deliver') seen.push(bench.numberOf(effect.tag));
    };
    bench.subscribe(`c${i}`, 1, consume ? 1000 : 1, `/queue/Consumer.${i}.VirtualTopic.t`);
  }
  await bench.commitAll();
  bench.attach('s');
  for (let i = 0; i < messages; i++) bench.send('s', i, 10, '/topic/VirtualTopic.t');
  await bench.turn();
  return { bench, received };
}

t.test('the number of changes in one turn is limited, however many queues a command affects', async (t) => {
  const { bench } = await startFanOut(false);
  let rest = bench.proposed.splice(0);
  t.equal(rest.length, messages);
  let turns = 0;
  for (; rest.length > 0; turns++) {
    const before = bench.broker.replica.changeCount;
    rest = rest.slice(bench.apply(rest));
    const changes = bench.broker.replica.changeCount - before;
    t.ok(changes < 2500 + queues, `${changes} changes in one turn`);
    await bench.turn();
  }
  t.ok(turns > 1);
  t.equal(bench.broker.status.messageTotals.messages, messages * queues);
});

t.test('deliveries to many clients are spread over turns, each message once and in order', async (t) => {
  const { bench, received } = await startFanOut(true);
  const { simulation } = bench.world;
  simulation.schedule(0, 'commits', null, () => {
    for (let rest = bench.proposed.splice(0); rest.length > 0;) rest = rest.slice(bench.apply(rest));
  });
  const total = (): number => received.reduce((sum, seen) => sum + seen.length, 0);
  let most = 0;
  while (total() < messages * queues) {
    const before = total();
    await simulation.step();
    most = Math.max(most, total() - before);
  }
  t.ok(most <= 500, `${most} in one turn`);
  const all = Array.from({ length: messages }, (_, i) => received[0]![0]! + i);
  for (const seen of received) t.same(seen, all);
});

t.test('topic messages for many queues are proposed over several turns', async (t) => {
  const { bench } = await startFanOut(false);
  await bench.commit();
  await bench.pass(10);
  await bench.commit();
  const { simulation } = bench.world;
  simulation.schedule(0, 'sends', null, () => {
    for (let i = 0; i < messages; i++) bench.send('s', messages + i, 10, '/topic/VirtualTopic.t');
  });
  let most = 0;
  for (let seen = 0; seen < messages;) {
    await simulation.step();
    most = Math.max(most, bench.proposed.length - seen);
    seen = bench.proposed.length;
  }
  t.ok(most * queues < 10_000 + queues, `${most} messages in one turn`);
  await bench.commit();
  t.equal(bench.broker.status.messageTotals.messages, 2 * messages * queues);
});

t.test('a new master attaches the consumers of a node over several turns, and then serves them all', async (t) => {
  const bench = await RunnerBench.start(1e9);
  const { simulation } = bench.world;
  const consumers = 5000;
  const endpoint = bench.attach('c');
  for (let i = 0; i < consumers; i++) bench.subscribe('c', i, 1, '/queue/q', i);
  await bench.commitAll();
  bench.attach('p');
  bench.send('p', 1);
  await bench.commitAll();
  await bench.follow();
  const count = (): number => bench.broker.status.queues()[0]!.consumers;
  t.equal(count(), 0);
  simulation.schedule(0, 'lead', null, () => bench.runner.leadershipChanged({ leading: true, leader: 'a' as NodeId }));
  let most = 0;
  for (let seen = 0; seen < consumers;) {
    await simulation.step();
    most = Math.max(most, count() - seen);
    seen = count();
  }
  t.ok(most <= 500, `${most} in one turn`);
  await bench.commitAll();
  bench.send('p', 2, 10);
  await bench.commitAll();
  t.same(endpoint.seen.slice(consumers), ['d2', 'd3']);
  t.equal(bench.broker.status.queues()[0]!.consumers, consumers);
});

t.test('changes of access and the end of all sessions are spread over turns', async (t) => {
  const bench = await RunnerBench.start();
  const { simulation } = bench.world;
  const sessions = 1000;
  const endpoints = Array.from({ length: sessions }, (_, i) => bench.attach(`c${i}`));
  await bench.commitAll();
  const count = (of: 'accessChanges' | 'abandoned'): number => endpoints.reduce((sum, one) => sum + one[of], 0);
  const most = async (of: 'accessChanges' | 'abandoned', act: () => void): Promise<number> => {
    act();
    let seen = count(of);
    let max = seen;
    while (seen < sessions) {
      await simulation.step();
      const now = count(of);
      max = Math.max(max, now - seen);
      seen = now;
    }
    return max;
  };
  const told = await most('accessChanges', () => bench.runner.accessChanged());
  t.ok(told <= 128, `${told} were told of a change of access in one turn`);
  let isClosed = false;
  const closed = await most('abandoned', () => {
    void bench.runner.closeSessions(1000).then(() => (isClosed = true));
    t.notOk(isClosed);
  });
  t.ok(closed <= 128, `${closed} were closed in one turn`);
  t.equal(bench.runner.sessions.outboxes.size, 0);
  t.ok(endpoints.every(({ accessChanges, abandoned }) => accessChanges === 1 && abandoned === 1));
  await bench.commitAll();
  t.ok(isClosed);
});
