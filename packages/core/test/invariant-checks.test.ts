import t from 'tap';
import type { DispatchConsumer } from '../src/master/dispatch/queue-dispatch.ts';
import type { Queue } from '../src/state/queues/queue.ts';
import type { ReplicatedState } from '../src/state/replicated-state.ts';
import { Bench, send, subscribe } from './support/test-bench.ts';

interface Parts {
  readonly state: ReplicatedState;
  /**
   * The last search in this queue's list has found the queue's only message, which shares its record with another
   * queue.
   */
  readonly queue: Queue;
  /** The consumer that holds the queue's message. */
  readonly consumer: DispatchConsumer;
}

function start(checksInvariants: boolean): Parts & { readonly bench: Bench } {
  const bench = new Bench({ checksInvariants });
  bench.do(subscribe('c', 1, '/queue/a'), send('p', '/queue/a,/queue/b', 'm'));
  const { state } = bench.broker.replica;
  const queue = state.queues.get('/queue/a')!;
  const [consumer] = bench.broker.master!.dispatcher.consumersOf(queue.name);
  queue.list.findFrom(0);
  return { bench, state, queue, consumer: consumer! };
}

/** Each change imitates a bug. */
const bugs: readonly (readonly [finding: RegExp, change: (parts: Parts) => unknown])[] = [
  [/total of messages/, ({ state }) => state.messages.counts.change(1)],
  [/size of the store/, ({ state }) => state.costs.all.bytes++],
  [/miscounts its holders/, ({ state, queue }) => state.messages.retainShared(queue.list.position, queue.list.size)],
  [/suspects messages/, ({ queue }) => (queue.suspectBelow = 1_000_000)],
  [/held by no consumer/, ({ queue, consumer }) => queue.list.noteDelivery(consumer.holderId + 2, 1)],
  [/in flight are miscounted/, ({ queue }) => queue.list.noteDelivery(0, 1)],
  [/count its consumer's messages/, ({ consumer }) => consumer.window.remove(0)],
  [/does not report to its dispatch/, ({ queue }) => (queue.listener = null)],
];

t.test('the checks of tests find totals, references and holders that disagree with the messages', async (t) => {
  for (const [finding, change] of bugs) {
    const parts = start(true);
    change(parts);
    t.throws(() => parts.bench.do(send('p', '/queue/other', 'm')), finding);
  }
});

t.test('outside of tests, these checks do not run', async (t) => {
  for (const [, change] of bugs) {
    const parts = start(false);
    change(parts);
    t.doesNotThrow(() => parts.bench.do(send('p', '/queue/other', 'm')));
  }
});

t.test('a message never gets a second holder, and is never removed twice', async (t) => {
  const { bench, queue } = start(false);
  bench.do(subscribe('d', 1, queue.name));
  const [, second] = bench.broker.master!.dispatcher.consumersOf(queue.name);
  queue.list.findFrom(0);
  t.throws(() => second!.noteDelivery(queue.list.found, 2), /another one's message/);
  queue.list.removeFound();
  t.throws(() => queue.list.removeFound(), /removed twice/);
});
