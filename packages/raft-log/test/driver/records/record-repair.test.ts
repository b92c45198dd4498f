import { DiskError, silentLogger } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import type { RepairOutcome } from '../../../src/driver/records/payload-reader.ts';
import type { Records, RecordsWant } from '../../../src/driver/peers/messages.ts';
import { checksumOf } from '../../../src/driver/records/cut-records.ts';
import { RecordRepair } from '../../../src/driver/records/record-repair.ts';
import { b, bytesOf, c, FakeRecords, record, settled, StepClock, upTo } from './fakes.ts';

/** This member is a; b and c are the others. */
class Bench {
  readonly clock = new StepClock();
  readonly own = FakeRecords.with(upTo(100), 100);
  readonly others: Map<NodeId, FakeRecords> = new Map();
  readonly down: Set<NodeId> = new Set();
  readonly wants: { readonly to: NodeId; readonly want: RecordsWant }[] = [];
  readonly lines: string[] = [];
  readonly repair: RecordRepair;
  outcomes: readonly RepairOutcome[] | null = null;

  constructor(members: readonly NodeId[] = [b, c]) {
    for (const id of members) this.others.set(id, FakeRecords.with(upTo(100), 100));
    const say = (text: string): void => void this.lines.push(text);
    this.repair = new RecordRepair({
      clock: this.clock,
      log: { ...silentLogger, info: say, warn: say, error: say },
      store: this.own,
      members: () => members,
      isReachable: (peer) => !this.down.has(peer),
      send: (to, want) => this.wants.push({ to, want }),
      failed: (error) => {
        throw error;
      },
    });
  }

  async damaged(positions: readonly number[], file = 'records/1.store'): Promise<void> {
    const damages = positions.map((position) => {
      this.own.stored.delete(position);
      return { position, file, offset: position * 50, detail: 'the checksum does not match' };
    });
    void this.repair.repair(damages).then((outcomes) => (this.outcomes = outcomes));
    await settled();
  }

  async answer({ to, want }: { readonly to: NodeId; readonly want: RecordsWant }): Promise<Records> {
    const { request, from, bytesMax } = want;
    const store = this.others.get(to)!;
    const end = Math.min(want.to, store.appliedIndex + 1);
    const base = { type: 'records', request, from, appliedIndex: store.appliedIndex } as const;
    if (end <= from) return { ...base, next: from, lacking: [], bytes: new Uint8Array(0), checksum: 0 };
    const stretch = await store.readLive(from, end, bytesMax);
    return { ...base, ...stretch, checksum: checksumOf(stretch.bytes) };
  }

  /** Makes the next read of this record find it intact. */
  misread(position: number): void {
    this.own.misread.set(position, record(position));
  }

  /** Lets the other members answer until there are no more requests. */
  async serve(): Promise<void> {
    for (let next = this.wants.shift(); next !== undefined; next = this.wants.shift()) {
      this.repair.receive(await this.answer(next), next.to);
      await settled();
    }
  }

  async pass(ms: number): Promise<void> {
    this.clock.pass(ms);
    this.repair.tick();
    await settled();
  }
}

t.test('a damaged record is fetched from another member', async (t) => {
  const bench = new Bench();
  await bench.damaged([7]);
  await bench.serve();
  t.same(bench.outcomes, ['repaired']);
  t.same(bench.own.stored.get(7)?.record, record(7).record);
  t.equal(bench.repair.pendingCount, 0);
  t.match(bench.lines, [
    /^records\/1.store is damaged at byte 350 \(the record of entry 7\): .*; fetching the record from another member$/,
    /^records\/1.store, damaged at byte 350, is repaired: 1 of its records was fetched from node b$/,
  ]);
});

t.test('many damaged records of one file take few requests and two log lines', async (t) => {
  const bench = new Bench();
  await bench.damaged([...upTo(30, 40), 3, 90]);
  t.equal(bench.wants.length, 3, 'neighbouring records are requested together');
  await bench.serve();
  t.ok(bench.outcomes?.every((outcome) => outcome === 'repaired'));
  t.equal(bench.lines.length, 2);
  t.match(bench.lines[1], /32 of its records were fetched/);
});

t.test('two repairs of the same record share one request', async (t) => {
  const bench = new Bench();
  await bench.damaged([7]);
  let other: readonly RepairOutcome[] = [];
  void bench.repair.repair([{ position: 7, file: 'f', offset: 1, detail: 'd' }]).then((outcomes) => (other = outcomes));
  t.equal(bench.wants.length, 1);
  await bench.serve();
  t.same([bench.outcomes, other], [['repaired'], ['repaired']]);
});

t.test('a repair asks the members in turn, and reports a record as lost only if none of them has it', async (t) => {
  const bench = new Bench();
  bench.others.get(b)!.stored.delete(7);
  bench.others.get(b)!.stored.delete(8);
  bench.others.get(c)!.stored.delete(8);
  await bench.damaged([7, 8]);
  await bench.serve();
  t.same(bench.outcomes, ['repaired', 'lost']);
  t.match(bench.lines.join('\n'), /byte 400 \(the record of entry 8\): .*; no member has an intact copy/);
});

t.test('a repair waits for an unreachable member that may have the record, but only for a limited time', async (t) => {
  const bench = new Bench();
  bench.others.get(b)!.stored.delete(7);
  bench.down.add(c);
  await bench.damaged([7]);
  await bench.serve();
  await bench.pass(10_000);
  t.equal(bench.outcomes, null);
  bench.down.delete(c);
  bench.repair.onReconnect(c);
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
  const bench = new Bench([b]);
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
  const bench = new Bench([]);
  await bench.damaged([7]);
  await settled();
  t.same(bench.outcomes, ['lost']);
  t.match(bench.lines.at(-1), /no other member to fetch it from/);
});

t.test('after a missing or damaged answer, a repair asks another member', async (t) => {
  const bench = new Bench();
  await bench.damaged([7]);
  t.equal(bench.wants.shift()?.to, b);
  await bench.pass(2100);
  t.equal(bench.wants[0]?.to, c, 'b has not answered');
  const good = await bench.answer(bench.wants[0]!);
  const bytes = good.bytes.slice();
  bytes[35]! ^= 1;
  bench.wants.length = 0;
  bench.repair.receive({ ...good, bytes }, c);
  await bench.pass(20);
  t.equal(bench.wants[0]?.to, b, 'the answer of c is damaged');
  await bench.serve();
  t.same(bench.outcomes, ['repaired']);
});

t.test('a repair does not accept a copy of another record', async (t) => {
  const bench = new Bench([b]);
  await bench.damaged([7]);
  const [asked] = bench.wants.splice(0);
  const good = await bench.answer(asked!);
  const bytes = bytesOf([record(8)]);
  bench.repair.receive({ ...good, bytes, checksum: checksumOf(bytes) }, b);
  await settled();
  t.not(bench.own.stored.has(7), 'no record was stored');
});

t.test('a member cannot report a record as released if it has not applied that position', async (t) => {
  const bench = new Bench([b]);
  const slow = bench.others.get(b)!;
  slow.appliedIndex = 3;
  slow.live.delete(7);
  await bench.damaged([7]);
  await bench.serve();
  t.equal(bench.outcomes, null);
  slow.live.add(7);
  slow.appliedIndex = 50;
  await bench.pass(1000);
  await bench.serve();
  t.same(bench.outcomes, ['repaired']);
});

t.test('a record that another member has released counts as gone only when the release is applied here', async (t) => {
  const bench = new Bench();
  const ahead = bench.others.get(b)!;
  ahead.live.delete(7);
  ahead.appliedIndex = 120;
  await bench.damaged([7]);
  await bench.serve();
  await bench.pass(60_000);
  t.equal(bench.outcomes, null, 'the record is still live on this member');
  bench.own.appliedIndex = 120;
  bench.own.live.delete(7);
  await bench.pass(20);
  t.same(bench.outcomes, ['gone']);
});

t.test('a repair asks another member if one reports a live record as released', async (t) => {
  const bench = new Bench();
  bench.others.get(b)!.live.delete(7);
  await bench.damaged([7]);
  await bench.serve();
  t.same(bench.outcomes, ['repaired']);
  t.match(bench.lines.at(-1), /node c/);
});

t.test('a record that is released during its repair is reported as gone', async (t) => {
  const bench = new Bench();
  await bench.damaged([7]);
  bench.own.live.delete(7);
  await bench.pass(20);
  t.same(bench.outcomes, ['gone']);
});

t.test('a stopped repair sends no requests and reports nothing', async (t) => {
  const bench = new Bench();
  await bench.damaged([7]);
  const [asked] = bench.wants.splice(0);
  bench.repair.stop();
  bench.repair.receive(await bench.answer(asked!), b);
  await bench.pass(60_000);
  t.equal(bench.outcomes, null);
  t.same(bench.wants, []);
});

for (const code of ['ENOSPC', 'EDQUOT', 'EFBIG']) {
  t.test(`a repair that fails with ${code} reports the record as lost, and a later one can succeed`, async (t) => {
    const bench = new Bench();
    const { own } = bench;
    const addRecords = own.addRecords.bind(own);
    own.addRecords = () => Promise.reject(new DiskError(code, 'write', 'records/1.store.tmp'));
    await bench.damaged([7]);
    await bench.serve();
    t.same(bench.outcomes, ['lost']);
    t.match(bench.lines.at(-1), 'not enough disk space');
    own.addRecords = addRecords;
    await bench.damaged([7]);
    await bench.pass(250);
    await bench.serve();
    t.same(bench.outcomes, ['repaired'], 'there is enough space again');
  });
}

t.test('a record that is intact when it is read again is not requested from other members', async (t) => {
  const bench = new Bench();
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
  const bench = new Bench([]);
  await bench.damaged([7]);
  t.same(bench.outcomes, ['lost']);
  bench.misread(7);
  await bench.damaged([7]);
  await bench.pass(250);
  t.same(bench.outcomes, ['repaired']);
});

t.test('two members that lack the same record request it from each other less and less often', async (t) => {
  const bench = new Bench([b]);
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
  const bench = new Bench(members);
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
  bench.repair.onReconnect(b);
  await bench.pass(10);
  t.same(
    bench.wants.map(({ to }) => to),
    [b],
  );
  await bench.serve();
  members.push(c);
  await bench.pass(10);
  await bench.serve();
  t.equal(bench.repair.pendingCount, 0, 'c has it');
});

t.test('each reason for a lost record is logged once', async (t) => {
  const bench = new Bench([b]);
  bench.others.get(b)!.stored.delete(7);
  bench.down.add(b);
  await bench.damaged([7]);
  for (let turn = 0; turn < 3; turn += 1) {
    bench.down.add(b);
    bench.repair.onReconnect(b);
    await bench.pass(10);
    await bench.pass(16_000);
    bench.down.delete(b);
    bench.repair.onReconnect(b);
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
  const bench = new Bench([]);
  await bench.damaged([7]);
  t.equal(bench.repair.pendingCount, 1);
  bench.own.live.delete(7);
  await bench.pass(250);
  t.equal(bench.repair.pendingCount, 0);
  t.match(bench.lines.at(-1), /1 is no longer needed$/);
});
