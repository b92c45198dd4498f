import type { NodeId } from '@lockstep/kernel';
import { SimRandom } from '@lockstep/testkit';
import t from 'tap';

import { Cluster } from '../cluster.ts';
import { ProposalBench } from '../proposal-bench.ts';

t.test('a proposal that no client waits for is sent after 50 ms at the latest', async (t) => {
  const bench = new ProposalBench({ commitMs: 1 });
  const { batches } = bench;
  bench.proposePatiently();
  await bench.pass(30);
  bench.proposePatiently();
  await bench.pass(100);
  t.same(
    batches.map(({ count, atMs }) => ({ count, atMs: Math.floor(atMs) })),
    [{ count: 2, atMs: 50 }],
  );
  bench.proposePatiently();
  await bench.pass(10);
  bench.propose();
  await bench.pass(100);
  t.equal(batches.length, 2, 'a proposal that was already sent is not sent again');
});

t.test('proposals that arrive faster than they are committed share batches, 3 to 4 ms apart', async (t) => {
  const bench = new ProposalBench({ commitMs: 1.2 });
  for (let i = 0; i < 1000; i++) {
    bench.propose();
    await bench.pass(1);
  }
  const late = bench.batches.slice(50);
  const intervals = late.slice(1).map(({ atMs }, i) => atMs - late[i]!.atMs);
  t.ok(bench.batches.length < 350, `${bench.batches.length} batches`);
  t.ok(Math.max(...intervals) < 4.5, `${Math.max(...intervals)} ms`);
});

t.test('proposals that arrive more slowly than they are committed are sent at once', async (t) => {
  const bench = new ProposalBench({ commitMs: 1.2 });
  for (let i = 0; i < 100; i++) {
    bench.propose();
    await bench.pass(2);
  }
  t.equal(bench.batches.length, 100);
});

t.test('a client that waits for each receipt is not slowed down by others that seldom send', async (t) => {
  const clients = [
    { window: 1, thinkMs: 0 },
    { window: 1, thinkMs: 7 },
    { window: 1, thinkMs: 20 },
  ];
  const committed = await new ProposalBench({ commitMs: 0.6 }).load(clients, 1000);
  t.ok(committed > 1000, `${committed} in 1000 ms`);
});

t.test('a client that waits for each receipt is not slowed down by large transactions of another', async (t) => {
  const bench = new ProposalBench({ commitMs: 1.2 });
  for (let atMs = 0; atMs < 1000; atMs += 50) bench.after(atMs, () => bench.propose(100));
  const committed = await bench.load([{ window: 1, thinkMs: 0 }], 1000);
  t.ok(committed > 600, `${committed} in 1000 ms`);
});

t.test('clients that send again at the same time share their batches', async (t) => {
  const clients = Array.from({ length: 10 }, () => ({ window: 1, thinkMs: 0 }));
  const committed = await new ProposalBench({ commitMs: 1.2 }).load(clients, 1000);
  t.ok(committed > 6500, `${committed} in 1000 ms`);
});

t.test('a large batch is sent at once', async (t) => {
  const bench = new ProposalBench({ commitMs: 10 });
  bench.propose();
  await bench.pass(0.1);
  bench.propose(1, () => {}, 16_000);
  await bench.pass(0.1);
  t.equal(bench.batches.length, 1);
  bench.propose(1, () => {}, 1000);
  await bench.pass(0.1);
  t.equal(bench.batches.length, 2);
});

t.test('a proposal that a client waits for is sent within 3 ms, also while leader and members change', async (t) => {
  const cluster = new Cluster('proposal delay').startAll();
  const { simulation } = cluster.world;
  for (const name of cluster.names) cluster.world.host(name).clock.timerDelayMs = 0.5;
  const random = new SimRandom('load');
  let accepted = 0;
  let late = 0;
  const load = async (forMs: number): Promise<void> => {
    for (const endMs = simulation.nowMs + forMs; simulation.nowMs < endMs; await cluster.pass(random.between(0, 3))) {
      const name = cluster.leader;
      if (name === null) continue;
      const { log } = cluster.member(name);
      const node = log!.raft!;
      // Now and then a burst, after which the leader waits in vain for batches of that size.
      for (let left = random.chance(0.02) ? 50 : 1; left > 0; left--) {
        const canWait = random.chance(0.5);
        const index = log!.propose([new Uint8Array(100)], canWait ? 50 : 0);
        if (typeof index !== 'number' || canWait) continue;
        accepted++;
        const check = (): void => void (late += node.role === 'leader' && node.dueIndex < index ? 1 : 0);
        simulation.schedule(3, 'check', null, check);
      }
    }
  };
  await cluster.untilLed();
  await load(1000);
  for (let i = 0; i < 5; i++) {
    void cluster.member(await cluster.untilLed()).log!.transferLeadership(null);
    await load(300);
  }
  const last = await cluster.untilLed();
  for (const name of cluster.names.filter((name) => name !== last)) {
    void cluster.member(last).log!.members.change({ remove: [name as NodeId] });
    await load(3000);
  }
  t.equal(cluster.member(last).log!.raft!.configuration.voters.length, 1);
  t.ok(accepted > 1000, `${accepted} proposals`);
  t.equal(late, 0);
});

t.test('no timer wakes the process while each delayed proposal is soon followed by another', async (t) => {
  const bench = new ProposalBench({ commitMs: 1 });
  for (let i = 0; i < 100; i++) {
    bench.propose();
    await bench.pass(2);
    bench.proposePatiently();
    await bench.pass(8);
  }
  t.equal(bench.firedTimers, 0);
});
