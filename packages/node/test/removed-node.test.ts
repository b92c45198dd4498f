import { encodeText, temporaryName } from '@lockstep/kernel';
import t from 'tap';

import { RunnerBench } from './runner-bench.ts';

const replies = temporaryName('queue', 1, 'asker');

/** Node b, which is unreachable, has a client with a temporary queue, in which a reply waits. */
async function awayNode(): Promise<RunnerBench> {
  const bench = await RunnerBench.start();
  const epoch = bench.log([2, 7, 1, ...encodeText('b'), 1, ...encodeText('r')]);
  bench.log([2, 8, epoch, 1, 16, 1, ...encodeText('asker')]);
  await bench.commitAll();
  bench.attach('responder');
  bench.send('responder', 1, 10, replies);
  await bench.commitAll();
  await bench.follow();
  await bench.lead();
  return bench;
}

async function pass(bench: RunnerBench, seconds: number): Promise<void> {
  for (let i = 0; i < 4 * seconds; i++) {
    await bench.pass(250);
    await bench.commitAll();
  }
}

t.test('the temporary queues of a removed node are deleted', async (t) => {
  const bench = await awayNode();
  await pass(bench, 5);
  t.equal(bench.broker.status.describeQueue(replies).depth, 1);
  bench.isMember = (node) => node !== 'b';
  await pass(bench, 1);
  t.equal(bench.broker.status.describeQueue(replies).depth, 0);
  t.same(bench.broker.replica.nodesWithClients, []);
  bench.send('responder', 2, 10, replies);
  await bench.commitAll();
  t.equal(bench.broker.replica.droppedReplies, 1, 'a later reply is dropped');
});

t.test('the temporary queues of a node that stays unreachable are deleted', async (t) => {
  const bench = await awayNode();
  await pass(bench, 60);
  t.equal(bench.broker.status.describeQueue(replies).depth, 1, 'the queue is kept for a lease of 10 s and twice 30 s');
  await pass(bench, 15);
  t.equal(bench.broker.status.describeQueue(replies).depth, 0);
});
