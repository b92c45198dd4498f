import { crc32 } from 'node:zlib';
import { DiskError } from '@lockstep/kernel';
import t from 'tap';

import type { RepairOutcome } from '../../../src/driver/records/repairs.ts';
import { b, bytesOf, c, FakeRecords, record, runCallbacks, upTo } from './fakes.ts';
import { FetcherBench } from './fetcher-bench.ts';

t.test('a damaged record is fetched from another member', async (t) => {
  const bench = new FetcherBench();
  await bench.damaged([7]);
  await bench.serve();
  t.same(bench.outcomes, ['repaired']);
  t.same(bench.own.stored.get(7)?.record, record(7).record);
  t.equal(bench.fetcher.missingCount, 0);
  t.match(bench.lines, [
    /^records\/1.store is damaged at byte 350 \(the record of entry 7\): .*; fetching the record from another member$/,
    /^records\/1.store, damaged at byte 350, is repaired: 1 of its records was fetched from node b$/,
  ]);
});

t.test('many damaged records of one file take few requests and two log lines', async (t) => {
  const bench = new FetcherBench();
  await bench.damaged([...upTo(30, 40), 3, 90]);
  t.equal(bench.wants.length, 3, 'neighbouring records are requested together');
  await bench.serve();
  t.ok(bench.outcomes?.every((outcome) => outcome === 'repaired'));
  t.equal(bench.lines.length, 2);
  t.match(bench.lines[1], /32 of its records were fetched/);
});

t.test('two repairs of the same record share one request', async (t) => {
  const bench = new FetcherBench();
  await bench.damaged([7]);
  let other: readonly RepairOutcome[] = [];
  void bench.fetcher
    .repair([{ position: 7, file: 'f', offset: 1, detail: 'd' }])
    .then((outcomes) => (other = outcomes));
  t.equal(bench.wants.length, 1);
  await bench.serve();
  t.same([bench.outcomes, other], [['repaired'], ['repaired']]);
});

t.test('a repair asks the members in turn, and reports a record as lost only if none of them has it', async (t) => {
  const bench = new FetcherBench();
  bench.others.get(b)!.stored.delete(7);
  bench.others.get(b)!.stored.delete(8);
  bench.others.get(c)!.stored.delete(8);
  await bench.damaged([7, 8]);
  await bench.serve();
  t.same(bench.outcomes, ['repaired', 'lost']);
  t.match(bench.lines.join('\n'), /byte 400 \(the record of entry 8\): .*; no member has an intact copy/);
});

t.test('a repair waits for an unreachable member that may have the record, but only for a limited time', async (t) => {
  const bench = new FetcherBench();
  bench.others.get(b)!.stored.delete(7);
  bench.down.add(c);
  await bench.damaged([7]);
  await bench.serve();
  await bench.pass(10_000);
  t.equal(bench.outcomes, null);
  bench.down.delete(c);
  bench.fetcher.onReconnect(c);
  await bench.serve();
  t.same(bench.outcomes, ['repaired']);

  bench.down.add(c);
  bench.outcomes = null;
  await bench.damaged([7]);
  await bench.serve();
  await bench.pass(16_000);
  t.same(bench.outcomes, ['lost']);
  t.match(bench.lines.at(-1), /cannot be fetched now: no connection to node c/);
});

t.test('a new repair of a lost record asks the other members again', async (t) => {
  const bench = new FetcherBench([b]);
  const copy = bench.others.get(b)!;
  copy.stored.delete(7);
  await bench.damaged([7]);
  await bench.serve();
  t.same(bench.outcomes, ['lost']);
  copy.stored.set(7, record(7));
  await bench.damaged([7]);
  await bench.pass(250);
  await bench.serve();
  t.same(bench.outcomes, ['repaired']);
});

t.test('a single member reports a damaged record as lost', async (t) => {
  const bench = new FetcherBench([]);
  await bench.damaged([7]);
  await runCallbacks();
  t.same(bench.outcomes, ['lost']);
  t.match(bench.lines.at(-1), /no other member to fetch it from/);
});

t.test('after a missing or damaged answer, a repair asks another member', async (t) => {
  const bench = new FetcherBench();
  await bench.damaged([7]);
  t.equal(bench.wants.shift()?.to, b);
  await bench.pass(2100);
  t.equal(bench.wants[0]?.to, c, 'b has not answered');
  const good = await bench.answer(bench.wants[0]!);
  const bytes = good.bytes.slice();
  bytes[35]! ^= 1;
  bench.wants.length = 0;
  bench.fetcher.receive({ ...good, bytes }, c);
  await bench.pass(20);
  t.equal(bench.wants[0]?.to, b, 'the answer of c is damaged');
  await bench.serve();
  t.same(bench.outcomes, ['repaired']);
});

t.test('a repair does not accept a copy of another record', async (t) => {
  const bench = new FetcherBench([b]);
  await bench.damaged([7]);
  const [asked] = bench.wants.splice(0);
  const good = await bench.answer(asked!);
  const bytes = bytesOf([record(8)]);
  bench.fetcher.receive({ ...good, bytes, checksum: crc32(bytes) }, b);
  await runCallbacks();
  t.not(bench.own.stored.has(7), 'no record was stored');
});

t.test('a member cannot report a record as released if it has not applied that position', async (t) => {
  const bench = new FetcherBench([b]);
  const slow = bench.others.get(b)!;
  slow.appliedIndex = 3;
  slow.live.release(7);
  await bench.damaged([7]);
  await bench.serve();
  t.equal(bench.outcomes, null);
  slow.live.retain(7);
  slow.appliedIndex = 50;
  await bench.pass(1000);
  await bench.serve();
  t.same(bench.outcomes, ['repaired']);
});

t.test('a record that another member has released counts as gone only when the release is applied here', async (t) => {
  const bench = new FetcherBench();
  const ahead = bench.others.get(b)!;
  ahead.live.release(7);
  ahead.appliedIndex = 120;
  await bench.damaged([7]);
  await bench.serve();
  await bench.pass(60_000);
  t.equal(bench.outcomes, null, 'the record is still live on this member');
  bench.own.appliedIndex = 120;
  bench.own.live.release(7);
  await bench.pass(20);
  t.same(bench.outcomes, ['gone']);
});

t.test('a repair asks another member if one reports a live record as released', async (t) => {
  const bench = new FetcherBench();
  bench.others.get(b)!.live.release(7);
  await bench.damaged([7]);
  await bench.serve();
  t.same(bench.outcomes, ['repaired']);
  t.match(bench.lines.at(-1), /node c/);
});

t.test('a record that is released during its repair is reported as gone', async (t) => {
  const bench = new FetcherBench();
  await bench.damaged([7]);
  bench.own.live.release(7);
  await bench.pass(20);
  t.same(bench.outcomes, ['gone']);
});

t.test('a stopped repair sends no requests and reports nothing', async (t) => {
  const bench = new FetcherBench();
  await bench.damaged([7]);
  const [asked] = bench.wants.splice(0);
  bench.context.isStopped = true;
  bench.fetcher.receive(await bench.answer(asked!), b);
  await bench.pass(60_000);
  t.equal(bench.outcomes, null);
  t.same(bench.wants, []);
});

for (const code of ['ENOSPC', 'EDQUOT', 'EFBIG']) {
  t.test(`a repair that fails with ${code} reports the record as lost, and a later one can succeed`, async (t) => {
    const bench = new FetcherBench();
    const { own } = bench;
    const addRecords = own.addRecordBatches.bind(own);
    own.addRecordBatches = () => Promise.reject(new DiskError(code, 'write', 'records/1.store.tmp'));
    await bench.damaged([7]);
    await bench.serve();
    t.same(bench.outcomes, ['lost']);
    t.match(bench.lines.at(-1), 'not enough disk space');
    own.addRecordBatches = addRecords;
    await bench.damaged([7]);
    await bench.pass(250);
    await bench.serve();
    t.same(bench.outcomes, ['repaired'], 'there is enough space again');
  });
}

t.test('a record that is intact when it is read again is not requested from other members', async (t) => {
  const bench = new FetcherBench();
  bench.misread(7);
  bench.misread(8);
  await bench.damaged([7, 8, 9]);
  t.same(
    bench.wants.map(({ want }) => [want.from, want.to]),
    [[9, 10]],
  );
  t.match(bench.lines, [/entry 9\).* fetching the record from another member$/]);
  await bench.serve();
  t.same(bench.outcomes, ['repaired', 'repaired', 'repaired']);
  t.match(bench.lines.at(-1), /: 1 of its records was fetched from node b, 2 were intact when read again$/);
  bench.lines.length = 0;
  await bench.damaged([7]);
  t.same(bench.outcomes, ['repaired']);
  t.match(bench.lines, [/^a read of records\/1.store returned wrong data .*; a second read found the record intact$/]);
});

t.test('each repair of a lost record also reads the local copy again', async (t) => {
  const bench = new FetcherBench([]);
  await bench.damaged([7]);
  t.same(bench.outcomes, ['lost']);
  bench.misread(7);
  await bench.damaged([7]);
  await bench.pass(250);
  t.same(bench.outcomes, ['repaired']);
});

t.test('two members that lack the same record request it from each other less and less often', async (t) => {
  const bench = new FetcherBench([b]);
  bench.others.get(b)!.stored.delete(7);
  await bench.damaged([7]);
  await bench.serve();
  t.equal(bench.lines.length, 2, 'one line for the damage, and one for the loss');
  let asked = 0;
  for (let ms = 0; ms < 60_000; ms += 50) {
    // b also repairs the record and asks this member, which starts another repair here.
    await bench.damaged([7]);
    await bench.pass(50);
    asked += bench.wants.length;
    await bench.serve();
  }
  t.equal(asked, 11, 'the interval doubles from 250 ms to 8 seconds');
  t.equal(bench.lines.length, 2, 'nothing new is logged');
  bench.others.get(b)!.stored.set(7, record(7));
  await bench.pass(8000);
  await bench.serve();
  t.match(bench.lines.slice(2), [/is repaired: 1 of its records was fetched from node b$/]);
});

t.test('a new connection or a new member makes the repair of a lost record ask again at once', async (t) => {
  const members = [b];
  const bench = new FetcherBench(members);
  bench.others.set(c, FakeRecords.with(upTo(100), 100));
  bench.others.get(b)!.stored.delete(7);
  await bench.damaged([7]);
  for (let attempt = 0; attempt < 8; attempt += 1) {
    await bench.serve();
    await bench.pass(8000);
  }
  await bench.serve();
  await bench.pass(10);
  t.same(bench.wants, []);
  bench.fetcher.onReconnect(b);
  await bench.pass(10);
  t.same(
    bench.wants.map(({ to }) => to),
    [b],
  );
  await bench.serve();
  members.push(c);
  bench.fetcher.onReconnect(c);
  await bench.pass(10);
  await bench.serve();
  t.equal(bench.fetcher.missingCount, 0, 'c has it');
});

t.test('each reason for a lost record is logged once', async (t) => {
  const bench = new FetcherBench([b]);
  bench.others.get(b)!.stored.delete(7);
  bench.down.add(b);
  await bench.damaged([7]);
  for (let turn = 0; turn < 3; turn += 1) {
    bench.down.add(b);
    bench.fetcher.onReconnect(b);
    await bench.pass(10);
    await bench.pass(16_000);
    bench.down.delete(b);
    bench.fetcher.onReconnect(b);
    await bench.pass(10);
    await bench.serve();
  }
  t.match(bench.lines, [
    /fetching the record from/,
    /no connection to node \w( and node \w)*$/,
    /no member has an intact copy$/,
  ]);
});

t.test('the repair of a lost record ends when the record is released', async (t) => {
  const bench = new FetcherBench([]);
  await bench.damaged([7]);
  t.equal(bench.fetcher.missingCount, 1);
  bench.own.live.release(7);
  await bench.pass(250);
  t.equal(bench.fetcher.missingCount, 0);
  t.match(bench.lines.at(-1), /1 is no longer needed$/);
});

t.test('a node fetches the live records that it lacks at its start, also if they become available later', async (t) => {
  const bench = new FetcherBench([b]);
  for (const position of [7, 8]) bench.own.stored.delete(position);
  bench.others.get(b)!.stored.delete(8);
  void bench.fetcher.recover();
  await runCallbacks();
  await bench.serve();
  t.same(bench.own.added, [[7]]);
  bench.others.get(b)!.stored.set(8, record(8));
  await bench.pass(250);
  await bench.serve();
  t.same(bench.own.added, [[7], [8]]);
  t.equal(bench.fetcher.missingCount, 0);
});
