import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';
import { commandType } from '../../src/model/commands/format.ts';
import { inspectCommand, lostCommand, readMessage } from '../../src/index.ts';
import { deliveriesMax } from '../../src/state/messages/message-chunk.ts';
import {
  enqueue,
  expireLease,
  mark,
  move,
  openSequence,
  refuse,
  settled,
  StateBench,
  sequenced,
} from '../support/sequence-commands.ts';
import { bodyOf, noRecords } from '../support/test-bench.ts';

const queue = '/queue/q';
const send = (epoch: number, number: number, body: string): Uint8Array =>
  sequenced(commandType.enqueue, epoch, number, queue, body);
const part = (epoch: number, number: number, body: string): Uint8Array =>
  sequenced(commandType.transactionPart, epoch, number, queue, body);

t.test('a command takes effect once and in order, and other commands leave no records', async (t) => {
  const bench = new StateBench();
  const epoch = bench.apply(openSequence('a', 'r1'), 5);
  t.equal(epoch, 5);
  const one = bench.apply(send(epoch, 1, '1'));
  for (const bytes of [send(epoch, 1, '1'), send(epoch, 3, '3'), send(epoch, 0, '0'), send(4, 2, '2')])
    bench.apply(bytes);
  const two = bench.apply(send(epoch, 2, '2'));
  t.same(bench.in(queue), [`${one}`, `${two}`]);
  t.same([...bench.records.positions], [one, two], 'the records of ignored commands are not kept');
  t.same(bench.events, ['opened a r1 5', 'taken 5 1', 'taken 5 2']);
  t.match(bench.state.sequences.get('a'), { epoch, run: 'r1', number: 2 });
});

t.test('a sequence belongs to one process of a node, and ends when another one opens its own', async (t) => {
  const bench = new StateBench();
  const epoch = bench.apply(openSequence('a', 'r1'));
  bench.apply(openSequence('a', 'r1'));
  bench.apply(part(epoch, 1, 'p'));
  bench.apply(mark(epoch, true, queue));
  bench.apply(enqueue(queue, 'x'));
  const second = bench.apply(openSequence('a', 'r2'));
  t.equal(bench.state.sequences.size, 1);
  t.match(bench.state.sequences.get('a'), { epoch: second, number: 0, parts: { length: 0 }, leaseExpiredAt: 0 });
  t.equal(bench.state.openSequence(epoch), undefined);
  t.same(bench.events.slice(3), [`lease expired ${epoch}`, `opened a r2 ${second}`]);
  t.same(bench.in(queue), ['5!'], 'a message that may have been delivered is marked as redelivered');
  t.same([...bench.records.positions], [5], 'the record of the transaction’s part is deleted');
  bench.apply(send(epoch, 2, 'late'));
  t.equal(bench.in(queue).length, 1);
});

t.test('transactions of several nodes can alternate in the log', async (t) => {
  const bench = new StateBench();
  const a = bench.apply(openSequence('a', 'r'));
  const b = bench.apply(openSequence('b', 'r'));
  bench.apply(part(a, 1, 'a1'));
  bench.apply(part(b, 1, 'b1'));
  bench.apply(part(a, 2, 'a2'));
  t.same(bench.in(queue), []);
  t.ok(bench.state.costs.all.storeBytes > 0);
  bench.apply(settled(b, 2, queue, 'ack', [], 1));
  t.same(bench.in(queue), ['4']);
  bench.apply(settled(a, 3, queue, 'ack', [4], 2));
  t.same(bench.in(queue), ['3', '5']);
  bench.apply(part(a, 4, 'a3'));
  bench.apply(settled(a, 5, queue, 'ack', [4], 1));
  t.equal(bench.events.at(-1), `taken ${a} 5 not accepted`);
  bench.apply(part(a, 6, 'a4'));
  bench.apply(settled(a, 7, queue, 'ack', [], 2));
  t.equal(bench.events.at(-1), `taken ${a} 7 not accepted`, 'an incomplete transaction is refused');
  t.same([...bench.records.positions], [3, 5]);
});

t.test('a refusal uses its numbers and drops the open transaction', async (t) => {
  const bench = new StateBench();
  const epoch = bench.apply(openSequence('a', 'r'));
  bench.apply(part(epoch, 1, 'p'));
  bench.apply(refuse(epoch, 3, 4));
  bench.apply(refuse(epoch, 2, 1));
  t.equal(bench.state.sequences.get('a')!.number, 1);
  bench.apply(refuse(epoch, 2, 4));
  t.equal(bench.events.at(-1), `refused ${epoch} 2-4 store-full é full`);
  t.equal(bench.records.positions.size, 0);
  bench.apply(send(epoch, 5, 'x'));
  t.equal(bench.in(queue).length, 1);
});

t.test('the state contains sessions with refused messages until their nodes confirm it', async (t) => {
  const bench = new StateBench();
  const epoch = bench.apply(openSequence('a', 'r'));
  const refused = (): unknown => [...bench.state.sequences.get('a')!.refused];
  bench.apply(refuse(epoch, 1, 2, 7, 0));
  bench.apply(refuse(epoch, 3, 3, 8, 1));
  bench.apply(refuse(epoch, 4, 4, 7, 1));
  t.same(refused(), [
    [8, 3],
    [7, 4],
  ]);
  bench.apply(refuse(epoch, 9, 9, 9, 8));
  t.same(refused(), [
    [8, 3],
    [7, 4],
  ]);
  bench.apply(refuse(epoch, 5, 6, 10, 3));
  t.same(refused(), [
    [7, 4],
    [10, 6],
  ]);
});

t.test('an expired lease marks messages in the node’s queues as possibly delivered', async (t) => {
  const bench = new StateBench();
  const a = bench.apply(openSequence('a', 'r'));
  const b = bench.apply(openSequence('b', 'r'));
  for (const name of [queue, '/queue/r', '/queue/s']) bench.apply(enqueue(name, 'old'));
  bench.apply(mark(a, true, queue, '/queue/r', '/queue/empty'));
  bench.apply(mark(b, true, '/queue/s'));
  bench.apply(mark(a, false, '/queue/r'));
  t.same([...bench.state.sequences.get('a')!.registrations], [queue, '/queue/empty']);
  const at = bench.apply(expireLease(a));
  t.match(bench.state.sequences.get('a'), { leaseExpiredAt: at, epoch: a });
  t.equal(bench.state.sequences.get('a')!.registrations.size, 0);
  bench.apply(enqueue(queue, 'new'));
  t.same([bench.in(queue), bench.in('/queue/r'), bench.in('/queue/s')], [['3!', '10'], ['4'], ['5']]);
  bench.apply(settled(a, 1, queue, 'ack', [3, 10]));
  t.equal(bench.state.queues.get(queue)!.suspectBelow, 0, 'an empty queue has no delivered messages');
  bench.apply(expireLease(99));
  bench.apply(mark(99, true, queue));
});

t.test('a returned message is marked as redelivered, but no delivery is counted', async (t) => {
  const bench = new StateBench();
  const epoch = bench.apply(openSequence('a', 'r'));
  bench.apply(enqueue(queue, '1'));
  bench.apply(enqueue(queue, '2'));
  bench.apply(settled(epoch, 1, queue, 'return', [2, 77]));
  t.same(bench.in(queue), ['2!', '3']);
  const { list } = bench.state.queues.get(queue)!;
  t.ok(list.find(2));
  t.equal(list.count, 0);
  bench.apply(settled(epoch, 2, queue, 'ack', [3, 77], 0));
  t.same(bench.in(queue), ['2!', '3!'], 'messages of a refused transaction are marked as well');
});

t.test('the delivery count and the redelivered mark of a message do not affect each other', async (t) => {
  const bench = new StateBench();
  const epoch = bench.apply(openSequence('a', 'r'));
  bench.apply(enqueue('/queue/ActiveMQ.DLQ', '1'));
  const { list } = bench.state.queues.get('/queue/ActiveMQ.DLQ')!;
  t.ok(list.find(2));
  list.setCount(deliveriesMax);
  t.equal(list.count, deliveriesMax);
  bench.apply(settled(epoch, 1, '/queue/ActiveMQ.DLQ', 'return', [2]));
  t.ok(list.find(2));
  t.equal(list.count, deliveriesMax);
  list.setCount(0);
  t.equal(list.count, 0);
  t.ok(list.wasDelivered);
});

t.test('a message that a client may have received is marked as redelivered in other queues too', async (t) => {
  const bench = new StateBench();
  const epoch = bench.apply(openSequence('a', 'r'));
  for (const body of ['2', '3', '4', '5', '6']) bench.apply(enqueue(queue, body));
  bench.apply(settled(epoch, 1, queue, 'requeue', [2]));
  bench.apply(settled(epoch, 2, queue, 'return', [3]));
  bench.apply(move(queue, '/queue/r', 2, 3, 4));
  t.same(bench.in('/queue/r'), ['2!', '3!', '4']);
  t.ok(bench.state.queues.get('/queue/r')!.list.find(2));
  t.equal(bench.state.queues.get('/queue/r')!.list.count, 0, 'its deliveries are counted anew');
  bench.apply(mark(epoch, true, queue));
  bench.apply(expireLease(epoch));
  bench.apply(settled(epoch, 3, queue, 'expire', [5]));
  bench.apply(move(queue, '/queue/s', 6));
  t.same([bench.in('/queue/dead'), bench.in('/queue/s')], [['5!'], ['6!']]);
});

t.test('inspectCommand reads a settlement whose damaged run has billions of positions', async (t) => {
  const withoutRunLength = settled(1, 2, queue, 'ack', [5]).subarray(0, -1);
  t.match(inspectCommand(Uint8Array.of(...withoutRunLength, 0xff, 0xff, 0xff, 0xff, 0x7f)), { kind: 'settlement' });
  t.equal(inspectCommand(Uint8Array.of(...withoutRunLength, 0xff, 0xff)), null);
});

t.test('readMessage and inspectCommand read the commands of a proposal sequence', async (t) => {
  const bytes = send(300, 70_000, 'hello');
  const message = readMessage(bytes, { position: 9 as LogPosition, destination: queue, deadLetter: null });
  t.equal(bodyOf(message), 'hello');
  t.equal(message.timestampMs, 1_000);
  t.match(inspectCommand(bytes), { kind: 'message', queue });
  t.match(inspectCommand(part(1, 1, 'x')), { kind: 'part', queue });
  t.match(inspectCommand(settled(1, 2, queue, 'ack', [5, 6])), { kind: 'settlement', isSettling: true });
  t.match(inspectCommand(settled(1, 2, queue, 'ack', [5], 3)), { kind: 'end', isSettling: true });
  t.match(inspectCommand(settled(1, 2, queue, 'ack', [], 3)), { kind: 'end', isSettling: false });
  for (const other of [openSequence('a', 'r'), expireLease(1), mark(1, true, queue), refuse(1, 1, 1)]) {
    t.match(inspectCommand(other), { kind: 'sequence', queue: null, isSettling: false });
  }
  t.equal(inspectCommand(Uint8Array.of(1, 8, 0xff)), null);
  t.throws(
    () => readMessage(expireLease(1), { position: 1 as LogPosition, destination: queue, deadLetter: null }),
    /no message/,
  );
});

t.test('commands after lost entries take effect', async (t) => {
  const bench = new StateBench();
  const a = bench.apply(openSequence('a', 'r'));
  bench.apply(send(a, 1, '1'));
  bench.apply(part(a, 2, 'p'));
  t.same(bench.commands.abandonParts(4 as LogPosition), [3]);
  t.ok(bench.commands.lacksParts(settled(a, 4, queue, 'ack', [], 2), true));
  bench.apply(send(a, 5, '5'), 5);
  bench.apply(send(a, 7, '7'), 6);
  t.same(bench.in(queue), ['2', '5'], 'only one gap in the numbers is accepted');
  t.same(bench.commands.abandonParts(7 as LogPosition), []);
  bench.commands.apply(9 as LogPosition, send(7, 3, 'of a sequence whose opening is lost'), noRecords);
  bench.commands.apply(10 as LogPosition, send(8, 1, 'of none'), noRecords);
  t.same(bench.in(queue), ['2', '5', '9']);
});

t.test('a transaction that has settled the message of a lost entry takes effect', async (t) => {
  const bench = new StateBench();
  const a = bench.apply(openSequence('a', 'r'));
  bench.apply(send(a, 1, '1'));
  bench.apply(lostCommand);
  bench.apply(part(a, 3, 'p'));
  bench.apply(settled(a, 4, queue, 'ack', [2, 3], 1));
  t.same(bench.in(queue), ['4']);
  t.same([...bench.commands.lostEntries.removedFrom(3)], [queue]);
  bench.apply(part(a, 5, 'p'));
  bench.apply(settled(a, 6, queue, 'ack', [3], 1));
  t.same(bench.in(queue), ['4'], 'a message can be settled only once');
  bench.apply(part(a, 7, 'p'));
  bench.apply(lostCommand);
  bench.apply(part(a, 9, 'p'));
  bench.apply(settled(a, 10, queue, 'ack', [8], 1));
  t.same(bench.in(queue), ['4', '10'], 'the message of a transaction that lacks another one is lost, too');
  bench.apply(settled(a, 11, queue, 'return', [9]));
  t.equal(bench.commands.lostEntries.removedFrom(9).size, 0, 'a returned message was still in its queue');
});

t.test('a transaction that has settled a message of a lost subscription takes effect', async (t) => {
  for (const [damage, expected] of [
    [lostCommand, ['4']],
    [mark(9, true, queue), []],
  ] as const) {
    const bench = new StateBench();
    const a = bench.apply(openSequence('a', 'r'));
    bench.apply(damage);
    bench.apply(sequenced(commandType.enqueue, a, 1, '/topic/t', 'x'));
    bench.apply(part(a, 2, 'p'));
    bench.apply(settled(a, 3, '/dsub/c.n', 'ack', [3], 1));
    t.same(bench.in(queue), expected, 'only in a damaged log');
  }
});

t.test('sequences that were opened before the beginning of the log continue', async (t) => {
  const bench = new StateBench();
  bench.commands.lostEntries.addBeginning(10);
  bench.apply(send(4, 70, '10'), 10);
  bench.apply(part(4, 71, 'p'));
  bench.apply(settled(4, 72, queue, 'ack', [9], 1));
  bench.apply(send(10, 1, 'of none'));
  t.same(bench.in(queue), ['10', '11']);
});

t.test('after a command that marks lost entries, one gap in the numbers is accepted', async (t) => {
  const bench = new StateBench();
  const a = bench.apply(openSequence('a', 'r'));
  bench.apply(send(a, 1, '1'));
  bench.apply(part(a, 2, 'p'));
  bench.apply(lostCommand);
  t.equal(bench.state.sequences.get('a')?.parts.length, 0, 'a transaction is dropped if one of its parts may be lost');
  bench.apply(send(a, 5, '5'));
  bench.apply(send(a, 7, '7'));
  t.same(bench.in(queue), ['2', '5'], 'only one gap in the numbers is accepted');
});
