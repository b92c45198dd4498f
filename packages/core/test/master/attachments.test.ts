import t from 'tap';
import { deliveriesTo, MasterBench, types, attachedConsumer } from '../support/master-bench.ts';
import type { TestNode } from '../support/master-bench.ts';
import type { AttachedConsumer, MasterMessage } from '../../src/index.ts';

const queue = '/queue/q';
const consumersPerTurn = 500;
const count = 1800;

function consumersFrom(first: number, held: readonly number[]): AttachedConsumer[] {
  return Array.from({ length: count }, (_, i) => attachedConsumer(first + i, queue, i === 0 ? held : []));
}

/** A queue with two messages. A consumer at node `a` has the first one, at position `first`. */
function createQueue(): { bench: MasterBench; a: TestNode; b: TestNode; first: number } {
  const bench = new MasterBench();
  const [a, b] = [bench.node('a'), bench.node('b')];
  a.subscribe(1, queue, 1);
  bench.rest();
  b.send(queue, '1', '2');
  const [delivery] = deliveriesTo(bench.rest(), 'a');
  return { bench, a, b, first: Number(delivery!.slice(2)) };
}

/** Applies all commands, then runs one turn of the event loop. */
function turn(bench: MasterBench): ReadonlyMap<string, readonly MasterMessage[]> {
  bench.apply();
  for (const share of bench.mastership.turnBudgets) share.renew();
  return bench.turn();
}

const consumersOf = ({ mastership }: MasterBench): number => mastership.dispatcher.countConsumers(queue).consumers;

t.test('a node with many consumers attaches in several turns before its queue is dispatched', async (t) => {
  const { bench, a, b, first } = createQueue();
  bench.changeMaster();
  b.attach([attachedConsumer(1, queue)]);
  t.same(types(turn(bench).get('b')), ['attached']);
  a.attach(consumersFrom(1, [first]));
  const received: MasterMessage[] = [];
  for (let before = consumersOf(bench); received.length === 0; before = consumersOf(bench)) {
    const messages = turn(bench);
    t.ok(consumersOf(bench) - before <= consumersPerTurn);
    if (messages.has('a')) received.push(...messages.get('a')!);
    else t.same(deliveriesTo(messages, 'b'), [], 'node a may still have the second message');
  }
  t.equal(received[0]!.type, 'attached');
  t.equal(consumersOf(bench), count + 1);
  turn(bench);
  t.equal(
    bench.mastership.dispatcher.countConsumers(queue).inFlight,
    2,
    'the first message stays with its consumer, and the second is dispatched',
  );
});

t.test('the consumers of a node whose lease has expired are removed in several turns', async (t) => {
  const { bench, a } = createQueue();
  for (const { consumer } of consumersFrom(2, [])) a.subscribe(consumer, queue, 1);
  turn(bench);
  bench.mastership.handleNodeDetached('a');
  bench.mastership.expireLease('a', true);
  const counts = Array.from({ length: 6 }, () => (turn(bench), consumersOf(bench)));
  t.ok(counts[0]! >= count - 2 * consumersPerTurn, counts.join(' '));
  t.same([counts.at(-1), bench.mastership.dispatcher.countConsumers(queue).inFlight], [0, 0]);
});

t.test('a node that detaches before it is attached starts over', async (t) => {
  const { bench, a, b, first } = createQueue();
  bench.changeMaster();
  b.attach([attachedConsumer(1, queue)]);
  a.attach(consumersFrom(1, [first]));
  for (let i = 0; i < 3; i++) turn(bench);
  t.ok(consumersOf(bench) > 1);
  bench.mastership.handleNodeDetached('a');
  a.attach(consumersFrom(1000, []));
  const received: string[] = [];
  for (let turns = 0; turns < count / consumersPerTurn + 4; turns++) {
    const messages = turn(bench);
    received.push(...types(messages.get('a')));
  }
  t.equal(received[0], 'attached');
  t.equal(consumersOf(bench), count + 1, 'consumers from the interrupted attachment are gone');
  t.equal(bench.mastership.dispatcher.countConsumers(queue).inFlight, 2, 'their messages are dispatched again');
});

t.test('a node with many consumers keeps its messages when it attaches again', async (t) => {
  const { bench, a, b, first } = createQueue();
  const others = consumersFrom(2, []);
  for (const { consumer } of others) a.subscribe(consumer, queue, 1);
  turn(bench);
  const { dispatcher } = bench.mastership;
  t.equal(dispatcher.countConsumers(queue).inFlight, 2);
  bench.mastership.handleNodeDetached('a');
  b.subscribe(1, queue);
  turn(bench);
  a.attach([attachedConsumer(1, queue, [first]), ...others], bench.state.applied);
  const deliveries: string[] = [];
  for (let turns = 0; turns < count / consumersPerTurn + 4; turns++) deliveries.push(...deliveriesTo(turn(bench), 'b'));
  t.same(deliveries, [`1:${first + 1}`], 'node a never got the second message, so b gets it');
  t.equal(dispatcher.countConsumers(queue).consumers, count + 2);
});
