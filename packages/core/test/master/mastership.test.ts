import t from 'tap';
import { commandType } from '../../src/model/commands/format.ts';
import { deliveriesTo, MasterBench, TestNode, types, attachedConsumer } from '../support/master-bench.ts';
import { sequenced } from '../support/sequence-commands.ts';

const queue = '/queue/q';

function typesOf(bench: MasterBench, from: number): number[] {
  return bench.log.commands.slice(from).map(({ bytes }) => bytes[1]!);
}

t.test('a repeated command takes effect once, and a gap in the numbers ends the attachment', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  t.ok(a.send(queue, '1', '2'));
  const before = bench.log.commands.length;
  const again = [1, 2, 3].map((number) => sequenced(commandType.enqueue, a.epoch, number, queue, `${number}`));
  t.ok(a.sendToMaster({ type: 'propose', number: 1, lastCompleted: 0, commands: again, sessions: [1, 1, 1] }));
  t.equal(bench.log.commands.length, before + 1, 'only the third command is new');
  bench.rest();
  t.same(bench.outcomes, [`${a.epoch}:1`, `${a.epoch}:2`, `${a.epoch}:3`]);
  t.equal(bench.state.queues.get(queue)!.list.length, 3);
  a.number = 5;
  t.notOk(a.send(queue, '6'));
  t.notOk(a.settle(1, queue, 'ack', []), 'no further message is accepted');
  a.number = 3;
  bench.mastership.handleNodeDetached('a');
  a.attach();
  t.ok(a.send(queue, '4'), 'the node’s messages are accepted after it attaches again');
});

t.test('a command with an unexpected type, epoch or number ends the attachment', async (t) => {
  for (const [type, epoch, number] of [
    [commandType.transactionPart, 0, 1],
    [commandType.enqueue, 1, 1],
    [commandType.enqueue, 0, 2],
  ] as const) {
    const bench = new MasterBench();
    const a = bench.node('a');
    const command = sequenced(type, a.epoch + epoch, number, queue, 'x');
    t.notOk(a.sendToMaster({ type: 'propose', number: 1, lastCompleted: 0, commands: [command], sessions: [1] }));
  }
  const bench = new MasterBench();
  const a = bench.node('a');
  t.notOk(
    a.sendToMaster({
      type: 'propose',
      number: 1,
      lastCompleted: 0,
      commands: [Uint8Array.of(1, 8, 0xff)],
      sessions: [1],
    }),
  );
});

t.test('a command is not proposed again after its node attaches again, applied or not', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  a.send(queue, '1', '2');
  bench.apply(1);
  bench.mastership.handleNodeDetached('a');
  a.attach();
  t.match(bench.turn().get('a'), [{ type: 'attached', number: 1 }]);
  const before = bench.log.commands.length;
  a.number = 1;
  t.ok(a.send(queue, '2'));
  t.equal(bench.log.commands.length, before);
});

t.test('messages wait in order while the log refuses them, and keep copies of their bytes', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  bench.log.refusing = true;
  const command = sequenced(commandType.enqueue, a.epoch, 1, queue, 'one');
  const whole = command.slice();
  t.ok(a.sendToMaster({ type: 'propose', number: 1, lastCompleted: 0, commands: [command], sessions: [1] }));
  command.fill(0);
  a.number = 1;
  t.ok(a.settle(1, queue, 'ack', []));
  t.ok(a.send(queue, 'two'));
  bench.turn();
  t.equal(bench.applied, bench.log.commands.length);
  bench.log.refusing = false;
  const before = bench.log.commands.length;
  bench.rest();
  t.strictSame(bench.log.commands[before]!.bytes, whole);
  t.same(
    bench.outcomes,
    [1, 2, 3].map((number) => `${a.epoch}:${number}`),
  );
});

t.test('the sequence of a node’s earlier process is stale after a new process has opened one', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  const old = a.epoch;
  const second = new TestNode(bench, 'a');
  second.open('r2');
  t.not(second.epoch, old);
  t.ok(a.send(queue, 'x'), 'the command is ignored');
  a.attach();
  t.same(types(bench.turn().get('a')), ['stale']);
  second.attach();
  t.same(types(bench.turn().get('a')), ['attached']);
});

t.test('a process that opens its sequence twice has one sequence', async (t) => {
  const bench = new MasterBench();
  const a = new TestNode(bench, 'a');
  a.sendToMaster({ type: 'open', run: 'r1' });
  a.open('r1');
  const { epoch } = a;
  a.open('r1');
  t.equal(a.epoch, epoch);
  t.equal(bench.state.sequences.size, 1);
});

t.test('a consumer is served after the log has marked its node for the queue', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  a.send(queue, '1');
  bench.rest();
  a.subscribe(1, queue);
  const messages = bench.turn();
  t.same(types(messages.get('a')), ['subscribed'], 'there is no delivery before the mark is applied');
  bench.apply();
  t.same([...bench.state.sequences.get('a')!.registrations], [queue]);
  t.same(deliveriesTo(bench.turn(), 'a'), ['1:3']);
  a.subscribe(2, queue);
  const before = bench.log.commands.length;
  bench.turn();
  t.equal(bench.log.commands.length, before, 'one mark is enough');
});

t.test('a node’s mark is removed after its last consumer of the queue has left', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  a.subscribe(1, queue);
  a.subscribe(2, queue);
  bench.rest();
  a.sendToMaster({ type: 'unsubscribe', consumer: 1 });
  const before = bench.log.commands.length;
  bench.turn();
  t.equal(bench.log.commands.length, before);
  a.sendToMaster({ type: 'unsubscribe', consumer: 2 });
  bench.turn();
  t.same(typesOf(bench, before), [commandType.register], 'the removal of the mark is in flight');
  a.subscribe(3, queue);
  a.send(queue, '1');
  t.same(deliveriesTo(bench.turn(), 'a'), []);
  bench.apply(1);
  t.equal(bench.state.sequences.get('a')!.registrations.size, 0);
  t.same(deliveriesTo(bench.turn(), 'a'), [], 'the node is not marked');
  t.equal(deliveriesTo(bench.rest(), 'a').length, 1);
  t.equal(bench.state.sequences.get('a')!.registrations.size, 1);
  a.sendToMaster({ type: 'unsubscribe', consumer: 3 });
  a.subscribe(4, queue);
  const after = bench.log.commands.length;
  bench.rest();
  t.equal(
    bench.log.commands.length,
    after,
    'the mark stays if a consumer leaves and another one comes in the same turn',
  );
});

t.test('a node gets its deliveries of one turn in one message', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  const b = bench.node('b');
  a.subscribe(1, queue, 2);
  b.subscribe(1, queue, 1);
  bench.rest();
  a.send(queue, '1', '2', '3', '4');
  bench.apply();
  const messages = bench.turn();
  t.match(messages.get('a'), [{ type: 'deliver', applied: bench.state.applied }]);
  t.same([deliveriesTo(messages, 'a').length, deliveriesTo(messages, 'b').length], [2, 1]);
  t.equal(bench.turn().size, 0);
});

t.test('a detached node keeps its unacknowledged messages, and gets no others', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  const b = bench.node('b');
  a.subscribe(1, queue);
  bench.rest();
  b.send(queue, '1');
  bench.apply();
  const [held] = deliveriesTo(bench.turn(), 'a').map((delivery) => Number(delivery.slice(2)));
  bench.mastership.handleNodeDetached('a');
  b.subscribe(1, queue);
  bench.rest();
  b.send(queue, '2', '3');
  t.same(
    deliveriesTo(bench.rest(), 'b'),
    [held! + 2, held! + 3].map((position) => `1:${position}`),
    'the first message is still with node a',
  );
});

t.test('a node that applies the opening of its sequence before the master does is not stale', async (t) => {
  const bench = new MasterBench();
  const a = new TestNode(bench, 'a');
  a.sendToMaster({ type: 'open', run: 'r1' });
  a.epoch = bench.log.next - 1;
  a.attach();
  t.notOk(bench.turn().has('a'));
  bench.apply();
  t.same(types(bench.turn().get('a')), ['attached']);
});

t.test('a node withdraws only what its attachment has reported, and no later delivery of it', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  a.subscribe(2, queue, 1);
  a.send(queue, '1', '2');
  const [one] = deliveriesTo(bench.rest(), 'a').map((delivery) => Number(delivery.slice(2))) as [number];
  bench.mastership.handleNodeDetached('a');
  // The NACKs of consumer 1 have taken effect, and the delivery to consumer 2 was lost with the channel.
  const idle = { ...attachedConsumer(2, queue), prefetchMessages: 0 };
  a.attach([attachedConsumer(1, queue, [one, one + 1]), idle], 1);
  t.same(deliveriesTo(bench.rest(), 'a'), [`1:${one}`]);
  a.sendToMaster({ type: 'withdraw', consumer: 1, positions: [one, one + 1] });
  t.same(deliveriesTo(bench.rest(), 'a'), [`1:${one + 1}`]);
});

t.test('a node that corrects its attachment keeps a later delivery', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  a.subscribe(1, queue, 1);
  a.send(queue, '1');
  const positions = deliveriesTo(bench.rest(), 'a').map((delivery) => Number(delivery.slice(2)));
  a.settle(1, queue, 'requeue', positions);
  bench.rest();
  bench.changeMaster();
  a.attach([attachedConsumer(1, queue, positions)], 1);
  a.number--;
  a.settle(1, queue, 'requeue', positions);
  t.same(deliveriesTo(bench.rest(), 'a'), [`1:${positions[0]}! #2`]);
  a.sendToMaster({ type: 'withdraw', consumer: 1, positions });
  t.same(deliveriesTo(bench.rest(), 'a'), []);
});

t.test('a lagging node does not take back a message that its client has returned', async (t) => {
  for (const how of ['NACK', 'transaction'] as const) {
    const bench = new MasterBench();
    const [a, b] = [bench.node('a'), bench.node('b')];
    a.subscribe(1, queue, 1);
    a.send(queue, '1');
    const positions = deliveriesTo(bench.rest(), 'a').map((delivery) => Number(delivery.slice(2)));
    const { number } = a;
    const giveBack = (): void => {
      a.number = number;
      if (how === 'NACK') a.settle(1, queue, 'requeue', positions);
      else a.commit([], [{ consumer: 1, destination: queue, outcome: 'requeue', positions }], 1);
    };
    b.subscribe(1, queue);
    bench.rest();
    giveBack();
    t.same(deliveriesTo(bench.rest(), 'b'), [`1:${positions[0]}! #2`]);
    bench.changeMaster();
    // Node a has not applied its settlement, so it reports the message and repeats the settlement.
    a.attach([attachedConsumer(1, queue, positions)], 1);
    giveBack();
    b.attach([attachedConsumer(1, queue, positions)], 1);
    b.settle(1, queue, 'ack', positions);
    bench.rest();
    t.equal(bench.state.queues.get(queue)?.list.length ?? 0, 0, `the ACK at node b is effective after a ${how}`);
  }
});

t.test('a released message returns to its old place in the queue', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  a.send(queue, '1', '2', '3');
  bench.apply();
  const { list } = bench.state.queues.get(queue)!;
  t.ok(list.findFrom(0));
  const one = list.position;
  bench.changeMaster();
  a.attach([{ ...attachedConsumer(1, queue, [one + 1]), prefetchMessages: 0 }], 1);
  a.sendToMaster({ type: 'release', consumer: 1, positions: [one + 1] });
  a.subscribe(2, queue);
  t.same(
    deliveriesTo(bench.rest(), 'a'),
    [one, one + 1, one + 2].map((position) => `2:${position}`),
  );
});

t.test('a node that attaches again keeps the messages that it reports', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  a.subscribe(1, queue);
  bench.rest();
  a.send(queue, '1', '2', '3');
  bench.apply();
  const positions = deliveriesTo(bench.turn(), 'a').map((one) => Number(one.slice(2)));
  bench.mastership.handleNodeDetached('a');
  a.attach([attachedConsumer(1, queue, [positions[0]!, positions[2]!])], 1);
  t.same(
    deliveriesTo(bench.turn(), 'a'),
    [`1:${positions[1]}`],
    'the message never reached the node, so it is not marked as redelivered',
  );
  t.ok(a.settle(1, queue, 'ack', positions));
  bench.rest();
  t.equal(bench.state.queues.get(queue)!.list.length, 0);
});

t.test('a settlement stays in flight when its node attaches again', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  a.subscribe(1, queue);
  bench.rest();
  a.send(queue, '1', '2');
  bench.apply();
  const [one, two] = deliveriesTo(bench.turn(), 'a').map((delivery) => Number(delivery.slice(2)));
  a.settle(1, queue, 'ack', [one!]);
  a.commit(['x'], [{ consumer: 1, destination: queue, outcome: 'ack', positions: [two!, 99] }]);
  a.commit(['x'], [{ consumer: 1, destination: queue, outcome: 'ack', positions: [two!] }]);
  bench.mastership.handleNodeDetached('a');
  a.attach([attachedConsumer(1, queue, [one!, two!])], 1);
  t.same(deliveriesTo(bench.turn(), 'a'), []);
  bench.rest();
  t.equal(bench.state.queues.get(queue)!.list.length, 0);
});

t.test('a consumer that only waits for its settlements gets no messages', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  a.subscribe(1, queue, 1);
  bench.rest();
  a.send(queue, '1', '2');
  bench.apply();
  const [one] = deliveriesTo(bench.turn(), 'a').map((delivery) => Number(delivery.slice(2)));
  bench.changeMaster();
  a.attach([{ ...attachedConsumer(1, queue, [one!]), prefetchMessages: 0 }], 1);
  a.settle(1, queue, 'return', [one!]);
  t.same(deliveriesTo(bench.rest(), 'a'), []);
  a.sendToMaster({ type: 'unsubscribe', consumer: 1 });
  bench.rest();
  t.equal(bench.state.sequences.get('a')!.registrations.size, 0);
});

t.test('a new master dispatches a queue after all nodes with its messages have attached', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  const b = bench.node('b');
  a.subscribe(1, queue, 1);
  b.subscribe(1, '/queue/other');
  bench.rest();
  b.send(queue, '1', '2');
  b.send('/queue/other', '3');
  bench.apply();
  const [one] = deliveriesTo(bench.turn(), 'a').map((delivery) => Number(delivery.slice(2)));
  bench.changeMaster();
  t.same([...bench.mastership.awaitedNodes].sort(), ['a', 'b']);
  b.attach([attachedConsumer(1, '/queue/other', []), attachedConsumer(2, queue, [])], 1);
  t.same(bench.mastership.awaitedNodes, ['a']);
  const first = bench.rest();
  t.equal(deliveriesTo(first, 'b').length, 1, 'the message is from the other queue');
  a.attach([{ ...attachedConsumer(1, queue, [one!]), prefetchMessages: 1 }], 1);
  t.same(bench.mastership.awaitedNodes, []);
  t.same(
    deliveriesTo(bench.rest(), 'b'),
    [`2:${one! + 1}`],
    'node a has not reported this message, so it is not marked as redelivered',
  );
});

t.test('a message that two nodes report as unacknowledged stays with the first', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  const b = bench.node('b');
  a.send(queue, '1');
  a.subscribe(1, queue);
  b.subscribe(1, queue);
  bench.rest();
  const position = bench.state.applied - 2;
  const one = [...bench.state.queues.get(queue)!.list.list(4)!.capture()][0]!.positions[0]!;
  t.ok(one <= position);
  bench.changeMaster();
  a.attach([attachedConsumer(1, queue, [one])], 1);
  b.attach([attachedConsumer(1, queue, [one])], 1);
  b.settle(1, queue, 'ack', [one]);
  bench.rest();
  t.equal(bench.state.queues.get(queue)!.list.length, 1, 'the ACK of the second node has no effect');
  a.settle(1, queue, 'ack', [one]);
  bench.rest();
  t.equal(bench.state.queues.get(queue)!.list.length, 0);
});

t.test('an expired lease makes a node’s messages available as redelivered', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  const b = bench.node('b');
  a.subscribe(1, queue);
  bench.rest();
  b.send(queue, '1', '2', '3');
  bench.apply();
  const positions = deliveriesTo(bench.turn(), 'a').map((delivery) => Number(delivery.slice(2)));
  bench.mastership.expireLease('a', false);
  t.equal(bench.applied, bench.log.commands.length, 'the lease of an attached node does not expire');
  bench.mastership.handleNodeDetached('a');
  bench.mastership.expireLease('a', false);
  a.attach([attachedConsumer(1, queue, positions)], 1);
  t.same(bench.turn().get('a'), undefined, 'the attachment waits until the end of the lease is applied');
  bench.apply();
  b.subscribe(1, queue, 1);
  const messages = bench.turn();
  t.match(messages.get('a'), [{ type: 'attached', leaseExpired: true }]);
  bench.apply();
  b.send('/queue/other', 'x');
  a.settle(1, queue, 'ack', [positions[2]!]);
  const second = bench.rest();
  t.same([...deliveriesTo(second, 'a'), ...deliveriesTo(second, 'b')].map((one) => one.slice(2)).sort(), [
    `${positions[0]}!`,
    `${positions[1]}!`,
  ]);
  t.equal(bench.state.queues.get(queue)!.list.length, 2, 'the late ACK has settled the third message');
});

t.test('a late ACK for a message that another consumer has is ignored', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  const b = bench.node('b');
  a.subscribe(1, queue);
  bench.rest();
  b.send(queue, '1');
  bench.apply();
  const [one] = deliveriesTo(bench.turn(), 'a').map((delivery) => Number(delivery.slice(2)));
  bench.mastership.handleNodeDetached('a');
  bench.mastership.expireLease('a', false);
  b.subscribe(1, queue);
  t.same(deliveriesTo(bench.rest(), 'b'), [`1:${one}!`]);
  a.attach([attachedConsumer(1, queue, [one!])], 1);
  a.settle(1, queue, 'ack', [one!]);
  t.notOk(bench.log.commands.length === bench.applied, 'the ACK’s number is used');
  bench.rest();
  t.equal(bench.state.queues.get(queue)!.list.length, 1);
  a.commit([], [{ consumer: 1, destination: queue, outcome: 'ack', positions: [one!] }]);
  bench.rest();
  t.match(bench.outcomes.at(-1), /no-such-message/);
  b.settle(1, queue, 'ack', [one!]);
  bench.rest();
  t.equal(bench.state.queues.get(queue)!.list.length, 0);
});

t.test('a transaction is completed as a whole if some of its parts are in the log', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  a.commit(['1', '2'], []);
  const first = bench.log.commands.at(-3)!;
  bench.apply(1);
  t.equal(bench.state.sequences.get('a')!.number, 1);
  // The rest is lost with the mastership.
  bench.changeMaster();
  a.attach();
  a.number = 0;
  t.ok(a.commit(['1', '2'], []));
  bench.rest();
  t.same(
    bench.outcomes,
    [1, 2, 3].map((number) => `${a.epoch}:${number}`),
  );
  const { list } = bench.state.queues.get('/queue/r')!;
  t.ok(list.find(first.position));
  t.equal(list.length, 2);
  t.equal(bench.records.positions.size, 2);
  const nothing = { consumer: 9, destination: queue, outcome: 'ack' as const, positions: [] };
  a.commit(['of no consequence'], [nothing, nothing]);
  bench.rest();
  t.equal(list.length, 3);
  a.commit(['3'], [{ consumer: 9, destination: queue, outcome: 'ack', positions: [1] }]);
  bench.rest();
  t.match(bench.outcomes.at(-1), `${a.epoch}:6-7 no-such-message`);
  t.equal(list.length, 3);
});

t.test('a full store refuses only the messages and transactions that exceed its limit', async (t) => {
  const bench = new MasterBench({ storeBytesMax: 300 });
  const a = bench.node('a');
  a.send(queue, '1', '2', 'x'.repeat(100), 'y'.repeat(100), '3');
  bench.rest();
  const outcomes = ['1', '2', '3-3 store-full', '4-4 store-full', '5'];
  t.same(
    bench.outcomes,
    outcomes.map((outcome) => `${a.epoch}:${outcome}`),
  );
  a.commit(['4', '5', '6'], []);
  bench.rest();
  t.match(bench.outcomes.at(-1), `${a.epoch}:6-9 store-full`);
  t.equal(bench.state.queues.get(queue)!.list.length, 3);
});

t.test('a message that an empty store could not hold is too large', async (t) => {
  const bench = new MasterBench({ storeBytesMax: 300 });
  const a = bench.node('a');
  a.send(queue, 'x'.repeat(301));
  bench.rest();
  t.same(bench.outcomes, [`${a.epoch}:1-1 too-large`]);
});

t.test('after a refused message, only the same session’s later messages are refused', async (t) => {
  const bench = new MasterBench({ storeBytesMax: 300 });
  const a = bench.node('a');
  const large = 'x'.repeat(100);
  a.sendFrom([1, 2, 3, 1, 1, 2], queue, '1', large, '3', '4', large, '6');
  a.sendFrom([2, 1, 1], queue, '7', '8', '9');
  t.ok(a.commit(['10'], [], 2));
  t.ok(a.settle(9, queue, 'ack', []));
  bench.rest();
  const outcomes = ['1', '2-2 store-full', '3', '4', '5-5 store-full', '6-6 behind-refused'];
  const later = ['7-7 behind-refused', '8-9 behind-refused', '10-11 behind-refused', '12'];
  t.same(
    bench.outcomes,
    [...outcomes, ...later].map((outcome) => `${a.epoch}:${outcome}`),
  );
});

t.test('a session’s messages are refused until its node has confirmed the first refusal', async (t) => {
  let full: string | null = 'the disk is full';
  const bench = new MasterBench({ sendsRefused: () => full });
  const a = bench.node('a');
  a.sendFrom([1, 2], queue, '1', '2');
  bench.apply(1);
  full = null;
  bench.changeMaster();
  t.same([...bench.state.sequences.get('a')!.refused], [[1, 1]]);
  a.attach();
  a.number = 1;
  a.sendFrom([2, 1, 3], queue, '2', '3', '4');
  t.ok(a.commit(['5'], [], 1));
  bench.rest();
  bench.mastership.handleNodeDetached('a');
  a.attach();
  a.sendFrom([1], queue, '7');
  bench.rest();
  a.lastCompleted = 6;
  a.sendFrom([1], queue, '8');
  a.lastCompleted = 7;
  a.sendFrom([1], queue, '9');
  bench.rest();
  const outcomes = ['1-1 store-full', '2', '3-3 behind-refused', '4', '5-6 behind-refused', '7-7 behind-refused'];
  t.same(
    bench.outcomes,
    [...outcomes, '8-8 behind-refused', '9-9 behind-refused'].map((outcome) => `${a.epoch}:${outcome}`),
    'the node has confirmed an earlier refusal only',
  );
  a.lastCompleted = 9;
  a.sendFrom([1], queue, '10');
  full = 'the disk is full';
  a.sendFrom([4], queue, '11');
  bench.rest();
  t.same(
    bench.outcomes.slice(-2),
    ['10', '11-11 store-full'].map((outcome) => `${a.epoch}:${outcome}`),
  );
  t.same(
    [...bench.state.sequences.get('a')!.refused],
    [[4, 11]],
    'the next refusal removes the confirmed one from the state',
  );
});

t.test('a refusal that the log does not accept has no effect', async (t) => {
  let full: string | null = 'the disk is full';
  const bench = new MasterBench({ sendsRefused: () => full });
  const a = bench.node('a');
  bench.log.refusing = true;
  a.sendFrom([1, 2], queue, '1', '2');
  t.ok(a.commit(['3'], [], 3));
  bench.log.refusing = false;
  full = null;
  bench.rest();
  t.same(
    bench.outcomes,
    ['1', '2', '3', '4'].map((outcome) => `${a.epoch}:${outcome}`),
  );
});

t.test('a full disk refuses messages, but not settlements', async (t) => {
  let full: string | null = null;
  const bench = new MasterBench({ sendsRefused: () => full });
  const a = bench.node('a');
  a.subscribe(1, queue);
  bench.rest();
  a.send(queue, '1');
  bench.apply();
  const [one] = deliveriesTo(bench.turn(), 'a').map((delivery) => Number(delivery.slice(2)));
  full = 'the disk is full';
  a.send(queue, '2', '3');
  a.settle(1, queue, 'ack', [one!]);
  bench.rest();
  t.same(
    bench.outcomes.slice(1),
    ['2-2 store-full', '3-3 store-full', '4'].map((outcome) => `${a.epoch}:${outcome}`),
  );
});

t.test('an undeliverable message makes room in the prefetch window for the next one', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  a.subscribe(1, queue, 1);
  bench.rest();
  a.send(queue, '1', '2');
  bench.apply();
  const [one] = deliveriesTo(bench.turn(), 'a').map((delivery) => Number(delivery.slice(2)));
  const size = 10;
  a.sendToMaster({ type: 'undeliverable', consumer: 1, position: one as never, size });
  t.same(deliveriesTo(bench.turn(), 'a'), [`1:${one! + 1}`]);
  a.sendToMaster({ type: 'undeliverable', consumer: 7, position: one as never, size });
});

t.test('released messages are ready again, and not marked as redelivered', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  a.attributes = { expiresAtMs: 1e12 };
  a.subscribe(1, queue, 1);
  bench.rest();
  a.send(queue, '1', '2');
  bench.apply();
  const [one] = deliveriesTo(bench.turn(), 'a').map((delivery) => Number(delivery.slice(2)));
  a.sendToMaster({ type: 'release', consumer: 1, positions: [one!, one! + 1, 77] });

  t.test('a message that is deleted with its queue frees its place in the prefetch window', async (t) => {
    const bench = new MasterBench();
    const a = bench.node('a');
    a.subscribe(1, queue, 1);
    bench.rest();
    a.send(queue, '1');
    const [one] = deliveriesTo(bench.rest(), 'a').map((delivery) => Number(delivery.slice(2)));
    const deleted = bench.state.queues.get(queue)!;
    t.ok(deleted.list.find(one!));
    bench.state.messages.dropFound(deleted, 'deleted');
    t.match(bench.mastership.describeQueue(queue, 0), { settling: 0, consumers: [{ messages: 0, bytes: 0 }] });
    a.send(queue, '2');
    t.equal(deliveriesTo(bench.rest(), 'a').length, 1);
  });

  t.test('a queue keeps no dispatch state after a settlement that has to wait for a node', async (t) => {
    const bench = new MasterBench();
    const a = bench.node('a');
    a.subscribe(1, queue);
    a.send(queue, '1');
    bench.rest();
    bench.changeMaster();
    const { list } = bench.state.queues.get(queue)!;
    t.ok(list.findFrom(0));
    t.match(bench.mastership.queueAdmin!.drop(queue, [list.position], false), { messages: 0 });
    t.equal(bench.state.queues.get(queue)!.listener, null);
  });

  t.test('a deleted message frees its place in the prefetch window once, even if it was on its way', async (t) => {
    const bench = new MasterBench();
    const a = bench.node('a');
    a.subscribe(1, queue, 1);
    bench.rest();
    a.send(queue, '1');
    const [one] = deliveriesTo(bench.rest(), 'a').map((delivery) => Number(delivery.slice(2)));
    bench.mastership.queueAdmin!.drop(queue, [one!], true);
    bench.rest();
    a.sendToMaster({ type: 'undeliverable', consumer: 1, position: one as never, size: 10 });
    t.match(bench.mastership.describeQueue(queue, 0), { settling: 0, consumers: [{ messages: 0, bytes: 0 }] });
    a.send(queue, '2', '3');
    t.equal(deliveriesTo(bench.rest(), 'a').length, 1, 'the window has one place');
  });
  t.same(deliveriesTo(bench.turn(), 'a'), [`1:${one}`]);
});

t.test('attached nodes get each change of the window, and others get it when they attach', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  bench.mastership.setWindow(1000, 'busy');
  bench.mastership.setWindow(1000, 'busy');
  t.same(bench.turn().get('a'), [{ type: 'window', bytes: 1000, reason: 'busy' }]);
  bench.mastership.handleNodeDetached('a');
  a.attach();
  t.match(bench.turn().get('a'), [{ type: 'attached', windowBytes: 1000 }]);
  t.same(types(bench.turn().get('a')), []);
});

t.test('attached nodes get each new reason for a window of 0', async (t) => {
  const bench = new MasterBench();
  const a = bench.node('a');
  bench.mastership.setWindow(0, 'slow');
  bench.mastership.setWindow(0, 'slow');
  t.same(bench.turn().get('a'), [{ type: 'window', bytes: 0, reason: 'slow' }]);
  bench.mastership.setWindow(0, 'leaving');
  t.same(bench.turn().get('a'), [{ type: 'window', bytes: 0, reason: 'leaving' }]);
  bench.mastership.handleNodeDetached('a');
  a.attach();
  const attached = { type: 'attached', windowBytes: 0 };
  t.match(bench.turn().get('a'), [attached, { type: 'window', bytes: 0, reason: 'leaving' }]);
  bench.mastership.setWindow(1000, '');
  t.same(bench.turn().get('a'), [{ type: 'window', bytes: 1000, reason: '' }]);
});
