import { crc32 } from 'node:zlib';
import { DiskError } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import { fc } from '@lockstep/testkit';
import t from 'tap';

import { allocateLargeBuffer, trimLargeBuffers } from '../../../src/driver/large-memory.ts';
import { b, bytesOf, c, FakeRecords, record, runCallbacks, upTo } from './fakes.ts';
import { FetcherBench } from './fetcher-bench.ts';

const ascending = (positions: Iterable<number>): number[] => [...positions].sort((one, other) => one - other);

/** An empty member, the leader b with these records, and perhaps the follower c. */
function benchWith(leader: FakeRecords, follower: FakeRecords | null = null): FetcherBench {
  const bench = new FetcherBench(follower === null ? [b] : [b, c], new FakeRecords());
  bench.others.set(b, leader);
  if (follower !== null) bench.others.set(c, follower);
  return bench;
}

function ranges({ wants }: FetcherBench): (readonly [NodeId, number, number])[] {
  return wants.map(({ to, want }) => [to, want.from, want.to]);
}

t.test('a download has several requests in flight, and stores all records in a few files', async (t) => {
  const bench = benchWith(FakeRecords.with(upTo(3000), 3000, 20_000));
  bench.download(upTo(3000));
  t.equal(bench.wants.length, 3, 'everything is requested at once while the sizes of the records are unknown');
  await bench.serve();
  t.match(bench.result, { records: 3000, completeAt: 0, lacking: { length: 0 } });
  t.same(ascending(bench.own.added.flat()), upTo(3000));
  t.ok(bench.own.added.length >= 3 && bench.own.added.length < 6, `${bench.own.added.length} files`);
});

t.test('the length of a request depends on the size of earlier answers', async (t) => {
  const bench = benchWith(FakeRecords.with(upTo(1024), 1024, 400));
  bench.download(upTo(20_000));
  t.equal(bench.wants.length, 8);
  const answer = await bench.answer(bench.wants.splice(0)[0]!);
  bench.fetcher.receive(answer, b);
  t.same(ranges(bench), [[b, 8193, 8193 + Math.floor((512 * 1024 * 1024) / answer.bytes.length)]]);
});

t.test('a request omits long runs of held records, but may contain any number of dead positions', async (t) => {
  const held = benchWith(new FakeRecords());
  held.download(upTo(1000), [1, 2, 999, 1000]);
  t.same(ranges(held), [
    [b, 1, 3],
    [b, 999, 1001],
  ]);
  const dead = benchWith(new FakeRecords());
  dead.download([1, 1000, 50_000]);
  t.same(ranges(dead), [[b, 1, 50_001]]);
});

t.test('the buffer of an answer is reused only after its records are on disk', async (t) => {
  trimLargeBuffers();
  const bench = benchWith(FakeRecords.with(upTo(1500), 1500, 20_000));
  const pendingAdds: (() => void)[] = (bench.own.pendingAdds = []);
  bench.download(upTo(1500));
  const used = new Set<ArrayBufferLike>();
  while (pendingAdds.length === 0) {
    const good = await bench.answer(bench.wants.shift()!);
    const bytes = allocateLargeBuffer(good.bytes.length);
    bytes.set(good.bytes);
    t.notOk(used.has(bytes.buffer), 'nothing is on disk yet');
    used.add(bytes.buffer);
    bench.fetcher.receive({ ...good, bytes }, b);
    await runCallbacks();
  }
  t.notOk(used.has(allocateLargeBuffer(500_000).buffer));
  pendingAdds[0]!();
  await runCallbacks();
  t.ok(used.has(allocateLargeBuffer(500_000).buffer));
});

t.test('a download sends no requests while its disk queue is full', async (t) => {
  const bench = benchWith(FakeRecords.with(upTo(4000), 4000, 20_000));
  const pendingAdds: (() => void)[] = (bench.own.pendingAdds = []);
  bench.download(upTo(4000));
  await bench.serve();
  t.equal(pendingAdds.length, 1, 'one file is written at a time');
  pendingAdds.shift()!();
  await runCallbacks();
  bench.own.pendingAdds = null;
  pendingAdds.shift()!();
  await runCallbacks();
  t.ok(bench.wants.length > 0, 'the rest is requested only now');
  await bench.serve();
  t.equal(bench.result?.records, 4000);
});

t.test('a download stores each missing record once, and reports the dead and the unavailable ones', async (t) => {
  const state = fc.constantFrom('held', 'dead', 'both', 'leader', 'follower', 'neither');
  await fc.assert(
    fc.property(
      fc.array(state, { maxLength: 80, size: 'max' }),
      fc.constantFrom(20, 100_000),
      async (states, bytes) => {
        const all = upTo(states.length);
        const those = (...wanted: string[]): number[] => all.filter((at) => wanted.includes(states[at - 1]!));
        const [leader, follower] = ['leader', 'follower'].map((name) => {
          const store = FakeRecords.with(those('held', 'both', name), 500, bytes);
          for (const position of those('leader', 'follower', 'neither')) store.live.retain(position);
          return store;
        });
        const bench = benchWith(leader!, follower);
        bench.download(all, those('dead', 'both', 'leader', 'follower', 'neither'));
        await runCallbacks();
        await bench.serve();
        t.same(ascending(bench.own.added.flat()), those('both', 'leader', 'follower'));
        t.same(
          [bench.result?.lacking, bench.result?.completeAt],
          [those('neither'), those('dead').length > 0 ? 500 : 0],
        );
        t.equal(bench.fetcher.missingCount, 0);
      },
    ),
    { numRuns: 40 },
  );
});

t.test('a download asks followers first, and the leader if they are silent', async (t) => {
  const bench = benchWith(FakeRecords.with(upTo(10), 10), FakeRecords.with(upTo(10), 10));
  bench.download(upTo(10));
  await bench.pass(1900);
  t.same(ranges(bench), [[c, 1, 11]]);
  await bench.pass(200);
  t.same(ranges(bench).at(-1), [b, 1, 11]);
  await bench.serve();
  t.equal(bench.result?.records, 10);
  t.same(bench.own.added, [upTo(10)], 'the late answer of c counts, and that of b is not stored again');
});

t.test('a download does without a record only when the leader has said that it has no copy', async (t) => {
  for (const silent of [b, c]) {
    const [leader, follower] = [FakeRecords.with(upTo(3), 3), FakeRecords.with(upTo(3), 3)];
    for (const store of [leader, follower]) store.stored.delete(2);
    const bench = benchWith(leader, follower);
    bench.download(upTo(3));
    for (let seconds = 0; seconds < 60; seconds++) {
      await bench.serve(silent);
      await bench.pass(1000);
    }
    t.same(bench.result?.lacking, silent === b ? undefined : [2]);
    // The current attempt may end without the leader's answer, so the test allows a second one.
    for (let attempts = 0; attempts < 2; attempts++) {
      await bench.pass(8000);
      await bench.serve();
    }
    t.same(bench.result?.lacking, [2]);
  }
});

t.test('a slow member that keeps answering is not asked again', async (t) => {
  const bench = benchWith(FakeRecords.with(upTo(4096), 4096));
  bench.download(upTo(4096));
  for (const sent of bench.wants.splice(0)) {
    await bench.pass(1500);
    bench.fetcher.receive(await bench.answer(sent), b);
  }
  await runCallbacks();
  t.same([bench.wants, bench.result?.records], [[], 4096]);
});

t.test('a repair does not wait for a download, and both share the records that both need', async (t) => {
  const bench = new FetcherBench([b]);
  bench.others.set(b, FakeRecords.with(upTo(20_000), 20_000));
  await bench.damaged([7]);
  bench.download(upTo(20_000), [7, ...upTo(19_900, 101)]);
  await bench.damaged([50]);
  for (let answers = 0; answers < 9; answers++) {
    bench.fetcher.receive(await bench.answer(bench.wants.shift()!), b);
    await runCallbacks();
  }
  t.same([bench.own.stored.has(50), bench.outcomes, bench.result], [true, ['repaired'], null]);
  await bench.serve();
  t.not(bench.result, null);
  t.same(ascending(bench.own.added.flat()), [7, 50, ...upTo(19_900, 101)]);
});

t.test('a download ignores damaged and unexpected answers, and answers from other members', async (t) => {
  const bench = benchWith(FakeRecords.with(upTo(10), 10));
  bench.download(upTo(10));
  const good = await bench.answer(bench.wants[0]!);
  const flipped = good.bytes.slice();
  flipped[40]! ^= 1;
  bench.fetcher.receive({ ...good, bytes: flipped }, b);
  for (const bytes of [bytesOf([record(2), record(1)]), bytesOf([record(11)]), good.bytes.subarray(0, -3)])
    bench.fetcher.receive({ ...good, bytes, checksum: crc32(bytes) }, b);
  for (const change of [{ next: 12 }, { next: good.from }, { from: good.from + 1 }, { request: good.request + 1 }])
    bench.fetcher.receive({ ...good, ...change }, b);
  bench.fetcher.receive(good, c);
  await runCallbacks();
  t.same([bench.result, bench.own.added], [null, []]);
  bench.fetcher.receive(good, b);
  await runCallbacks();
  t.equal(bench.result?.records, 10);
});

t.test('an abandoned download requests, stores and reports nothing', async (t) => {
  const bench = benchWith(FakeRecords.with(upTo(10), 10));
  bench.download(upTo(10));
  bench.fetcher.abandonDownload();
  await bench.serve();
  await bench.pass(10_000);
  t.same([bench.result, bench.own.added, bench.wants, bench.fetcher.missingCount], [null, [], [], 0]);
});

t.test('a download fails on a full disk, and the next one can succeed', async (t) => {
  const bench = benchWith(FakeRecords.with(upTo(10), 10));
  const { own } = bench;
  const add = own.addRecordBatches.bind(own);
  own.addRecordBatches = () => Promise.reject(new DiskError('ENOSPC', 'write', 'records/1.store.tmp'));
  bench.download(upTo(10));
  await bench.serve();
  t.match([bench.error, bench.result], [{ code: 'ENOSPC' }, null]);
  own.addRecordBatches = add;
  bench.download(upTo(10));
  await bench.serve();
  t.equal(bench.result?.records, 10);
});
