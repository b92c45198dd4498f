import type { NodeId } from '@lockstep/kernel';
import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { LeaseWatch } from '../../src/master/lease-watch.ts';
import { RunnerBench } from '../runner-bench.ts';

function startWatch(leaseMs: number): { readonly watch: LeaseWatch; readonly pass: (ms: number) => Promise<unknown> } {
  const world = new SimWorld(1);
  const watch = new LeaseWatch(world.host('node').start().clock, leaseMs);
  watch.start();
  return { watch, pass: (ms) => world.simulation.runUntil(world.simulation.nowMs + ms) };
}

t.test('the lease is in doubt after a silence of the master, also when old messages arrive then', async (t) => {
  const { watch, pass } = startWatch(10_000);
  await pass(20_000);
  watch.noteMessage(true);
  t.equal(watch.mayHaveExpired(), false, 'the attachment may take long');
  await pass(8000);
  t.equal(watch.mayHaveExpired(), false);
  await pass(1500);
  t.equal(watch.mayHaveExpired(), true);
  watch.noteMessage(false);
  t.equal(watch.mayHaveExpired(), true);
  watch.start();
  t.equal(watch.mayHaveExpired(), false, 'until the next connection');
});

t.test('with the shortest lease, a new delivery on an idle channel is valid', async (t) => {
  const { watch, pass } = startWatch(1000);
  watch.noteMessage(true);
  await pass(999);
  t.equal(watch.mayHaveExpired(), true);
  watch.noteMessage(false);
  t.equal(watch.mayHaveExpired(), false);
});

for (const others of [['b' as NodeId], []]) {
  t.test(`a master with ${others.length} other nodes is suspended while it reads a record`, async (t) => {
    const bench = await RunnerBench.start();
    bench.otherStateHolders = others;
    bench.inMemory = () => false;
    const consumer = bench.attach('c');
    bench.subscribe('c', 1);
    bench.send('c', 2);
    await bench.commitAll();
    const [process] = bench.world.host('node').processes;
    process!.pause();
    await bench.pass(11_000);
    process!.resume();
    bench.leading = others.length === 0;
    await bench.answer();
    t.equal(consumer.seen.includes('d2'), others.length === 0, 'it holds the message back unless it is alone');
  });
}
