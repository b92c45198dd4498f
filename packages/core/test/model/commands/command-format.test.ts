import { ByteReader } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';
import { ByteWriter } from '../../../src/model/commands/byte-writer.ts';
import { DestinationNames } from '../../../src/model/commands/destination-names.ts';
import { writeSettleHead, writeSettlementGroup } from '../../../src/model/commands/encoder.ts';
import { innerTypeAt } from '../../../src/model/commands/sequenced.ts';
import { readSettlements } from '../../../src/model/commands/settlements-reader.ts';
import { Broker, defaultBrokerOptions } from '../../../src/index.ts';
import {
  Bench,
  deliveries,
  newMessage,
  noRecords,
  RecordSet,
  send,
  session,
  settle,
  subscribe,
  tags,
} from '../../support/test-bench.ts';

t.test('numbers up to the largest safe integer are read as they were written', async (t) => {
  const out = new ByteWriter(64);
  const numbers = [
    0,
    1,
    127,
    128,
    16_383,
    16_384,
    2 ** 28 - 1,
    2 ** 28,
    2 ** 31,
    2 ** 32 + 5,
    1_790_000_000_123,
    Number.MAX_SAFE_INTEGER,
  ];
  const signed = [0, -1, 1, -64, 64, -(2 ** 40), 2 ** 40];
  for (const number of numbers) out.number(number);
  for (const number of signed) out.signed(number);
  const input = new ByteReader();
  input.start(out.view(0, out.length));
  t.same(
    numbers.map(() => input.number()),
    numbers,
  );
  t.same(
    signed.map(() => input.signed()),
    signed,
  );
  t.equal(input.at, input.end);
});

t.test('settlements are read in order, and 1,000 consecutive ones take less than 30 bytes', async (t) => {
  const names = new DestinationNames();
  const out = new ByteWriter(64);
  const scattered = [7, 9, 8, 1_000_000, 3];
  const thousand = Array.from({ length: 1000 }, (_, i) => 5_000_000 + i);
  writeSettlementGroup(out, names.bytesOf('/queue/a'), 1, scattered, 0, scattered.length);
  const before = out.length;
  writeSettlementGroup(out, names.bytesOf('/queue/b'), 0, thousand, 0, thousand.length);
  t.ok(out.length - before < 30);
  const input = new ByteReader();
  input.start(out.view(0, out.length));
  const groups: [string, number, number[]][] = [];
  readSettlements(input, names, {
    group: (queue, outcome) => groups.push([queue, outcome, []]),
    position: (position) => groups.at(-1)![2].push(position),
  });
  t.same(groups, [
    ['/queue/a', 1, scattered],
    ['/queue/b', 0, thousand],
  ]);
});

t.test('a truncated or unknown command stops the replica with an error', async (t) => {
  const apply = (...bytes: number[]) =>
    new Broker(defaultBrokerOptions).apply(9 as LogPosition, Uint8Array.from(bytes), noRecords, []);
  t.throws(() => apply(1, 2), { name: 'AssertionError', message: 'the command at 9 has the unknown version 1' });
  t.throws(() => apply(2, 77), { name: 'AssertionError', message: 'the command at 9 has the unknown type 77' });
  t.throws(() => apply(2), { name: 'AssertionError' });
  t.throws(() => apply(2, 2, 0, 5, 200), { name: 'AssertionError' });
  t.throws(() => apply(2, 3, 1, 65, 10, 1, 2, 0), { name: 'AssertionError', message: /unknown outcome 10/ });
  t.throws(() => apply(2, 5, 1), { name: 'AssertionError', message: /1 parts, but 0 arrived/ });
});

t.test('a replica refuses a command that it has applied before', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/q', 'x'));
  const { position, bytes } = bench.log.commands[1]!;
  t.throws(() => bench.broker.apply(position as LogPosition, bytes, noRecords, []), /is out of order/);
});

t.test('a transaction that settles a deleted message has no effect on any replica', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/queue/q'), send('p', '/queue/q', '1'), send('p', '/queue/q', '2'));
  const [first, second] = [...bench.records.positions];
  const commit = { session: session('c'), sends: [{ destination: '/queue/r', message: newMessage('new') }] };
  bench.ask({ ...commit, type: 'commit', settlements: [{ subscription: 1, outcome: 'ack', tags: [first!, second!] }] });
  // Builds a command that no master of this version proposes: it settles a message of the transaction just before the
  // transaction's end.
  const names = new DestinationNames();
  const out = new ByteWriter(64);
  writeSettleHead(out);
  writeSettlementGroup(out, names.bytesOf('/queue/q'), 0, [first!], 0, 1);
  const replica = new Broker(bench.options);
  const records = new RecordSet();
  const [part, end] = bench.log.commands.slice(-2);
  for (const { position, bytes } of bench.log.commands.slice(0, -2)) {
    replica.apply(position as LogPosition, bytes, records, []);
  }
  const next = part!.position;
  replica.apply(next as LogPosition, out.view(0, out.length), records, []);
  replica.apply((next + 1) as LogPosition, part!.bytes, records, []);
  replica.apply((next + 2) as LogPosition, end!.bytes, records, []);
  t.same(
    replica.status
      .queues()
      .filter(({ depth }) => depth > 0)
      .map(({ name, depth }) => [name, depth]),
    [['/queue/q', 1]],
  );
  t.same([...records.positions], [second], 'the record of the transaction’s part is deleted');
});

t.test('messages of a refused transaction return to their consumer, or else to the queue', async (t) => {
  for (const gone of [false, true]) {
    const bench = new Bench();
    bench.do(subscribe('c', 1, '/queue/q', 2), subscribe('d', 1, '/queue/q', 1));
    const delivered = bench.do(...['1', '2', '3'].map((body) => send('p', '/queue/q', body)));
    t.same(deliveries(delivered), ['c/1 1', 'd/1 2', 'c/1 3']);
    const [one, two, three] = tags(delivered);
    bench.ask({
      type: 'commit',
      session: session('c'),
      sends: [],
      settlements: [{ subscription: 1, outcome: 'ack', tags: [one!, three!] }],
    });
    // The end of the transaction, with another message that does not exist.
    const names = new DestinationNames();
    const out = new ByteWriter(64);
    const [last] = bench.log.commands.splice(-1);
    out.raw(last!.bytes.subarray(0, innerTypeAt(last!.bytes) + 1));
    out.number(0);
    writeSettlementGroup(out, names.bytesOf('/queue/q'), 0, [one!, three!, 99], 0, 3);
    bench.log.commands.push({ position: last!.position, bytes: out.view(0, out.length).slice() });
    if (gone) {
      bench.ask({ type: 'endSession', session: session('c'), how: 'clean' });
      bench.rest();
      t.same(deliveries(bench.do(settle('d', 1, 'ack', [two!]))), ['d/1 1 again']);
    } else {
      t.match(bench.apply()[0], { type: 'reply', refusal: { code: 'no-such-message' } });
      t.same(deliveries(bench.do(send('p', '/queue/q', '4'))), [], 'the prefetch window is full again');
      t.same(deliveries(bench.do(settle('c', 1, 'ack', [one!]))), ['c/1 4'], 'the message can be settled again');
    }
  }
});
