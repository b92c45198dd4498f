import { fc } from '@lockstep/testkit';
import t from 'tap';

import { LogTail } from '../../src/node/log-tail.ts';
import { entryKind } from '../../src/node/types.ts';
import type { Entry } from '../../src/node/types.ts';

const memory = Uint8Array.from({ length: 1024 * 1024 }, (_, i) => (i * 31) >> 3);

type Step =
  | { readonly type: 'push'; readonly count: number; readonly term: number; readonly gap: number }
  | { readonly type: 'pack' | 'truncate' | 'reset'; readonly part: number }
  | { readonly type: 'shrink'; readonly part: number; readonly bytesMax: number };

const part = fc.double({ min: 0, max: 1, noNaN: true });
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({
      type: fc.constant('push' as const),
      count: fc.nat(3000),
      term: fc.nat(2),
      // After this number of records there is a gap in memory; 0: never.
      gap: fc.constantFrom(0, 1, 2, 20),
    }),
  },
  { weight: 3, arbitrary: fc.record({ type: fc.constant('pack' as const), part }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constantFrom('truncate' as const, 'reset' as const), part }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('shrink' as const), part, bytesMax: fc.nat(20_000) }) },
);

/** A tail and its expected content: all entries from an index on. */
class Trial {
  readonly tail = new LogTail(1);
  #model: Entry[] = [];
  #next = 1;
  #used = 0;

  take(one: Step): void {
    if (one.type === 'push') return this.#push(one.count, one.term, one.gap);
    const first = this.#model[0]?.index ?? this.#next;
    const index = first + Math.floor(one.part * (this.#next - first));
    switch (one.type) {
      case 'pack':
        return this.tail.pack(index);
      case 'truncate':
        this.tail.truncateFrom(index);
        this.#model = this.#model.filter((entry) => entry.index < index);
        this.#next = index;
        return;
      case 'reset':
        this.tail.reset(index);
        this.#model = [];
        this.#next = index;
        return;
      case 'shrink': {
        const bytes = this.tail.bytes;
        this.tail.shrink(index, one.bytesMax);
        const gone = this.#model.filter((entry) => entry.index < this.tail.firstIndex);
        t.ok(
          gone.every((entry) => entry.index <= index) && (gone.length === 0 || bytes > one.bytesMax),
          'only entries that may be removed are removed',
        );
        this.#model = this.#model.slice(gone.length);
      }
    }
  }

  #push(count: number, term: number, gap: number): void {
    for (let i = 0; i < count; i++) {
      const length = 1 + ((this.#next * 7) % 23);
      if (this.#used + length + 1 > memory.length) this.#used = 0;
      const start = this.#used + (gap > 0 && i % gap === 0 ? 1 : 0);
      this.#used = start + length;
      const kind = i % 500 === 499 ? entryKind.noop : entryKind.command;
      const entry = { index: this.#next++, term, kind, record: memory.subarray(start, start + length) };
      this.tail.push(entry);
      this.#model.push(entry);
    }
  }

  /** Describes a difference from the expected content. Null: there is none. */
  check(): string | null {
    const { tail } = this;
    const first = this.#model[0]?.index ?? this.#next;
    if (tail.firstIndex !== first) return `begins at ${tail.firstIndex}, not ${first}`;
    const bytes = this.#model.reduce((sum, { record }) => sum + record.length, 0);
    if (tail.bytes !== bytes) return `${tail.bytes} bytes, not ${bytes}`;
    if (tail.bytesBetween(0, this.#next) !== bytes) return 'bytesBetween';
    if (tail.get(first - 1) !== null || tail.get(this.#next) !== null) return 'get returns an entry outside the tail';
    const all = tail.slice(first, this.#next + 5) ?? [];
    if (all.length !== this.#model.length) return `${all.length} entries, not ${this.#model.length}`;
    const within = tail.sliceWithin(first, 1000, 40) ?? [];
    const withinBytes = within.reduce((sum, { record }) => sum + record.length, 0);
    if (withinBytes > 1000 || within.length > 40) return 'sliceWithin returns too much';
    const isShort = within.length < Math.min(all.length, 40) && withinBytes + 24 < 1000;
    if (isShort) return 'sliceWithin returns too little';
    for (const [i, entry] of this.#model.entries())
      for (const found of [all[i]!, within[i] ?? entry, tail.get(entry.index)!])
        if (!isSame(found, entry)) return `entry ${entry.index}`;
    return null;
  }
}

function isSame(found: Entry, entry: Entry): boolean {
  const { index, term, kind, record } = entry;
  const sameRecord = Buffer.compare(found.record, record) === 0;
  return found.index === index && found.term === term && found.kind === kind && sameRecord;
}

t.test('a log tail returns its entries unchanged, packed or not', async (t) => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 12 }), (steps) => {
      const trial = new Trial();
      for (const one of steps) {
        trial.take(one);
        const fault = trial.check();
        if (fault !== null) throw new Error(`after ${one.type}: ${fault}`);
      }
    }),
    { numRuns: 100 },
  );
  t.pass();
});

t.test('small records share a buffer after they are packed', async (t) => {
  const tail = new LogTail(1);
  const packedLength = 512;
  for (let index = 1; index <= 3 * packedLength; index++)
    tail.push({ index, term: 1, kind: entryKind.command, record: Uint8Array.of(index >> 8, index) });
  tail.pack(3 * packedLength);
  const { buffer } = tail.get(1)!.record;
  t.equal(tail.get(packedLength)!.record.buffer, buffer);
  t.equal(buffer.byteLength, 2 * packedLength);
});

t.test('a log tail can be truncated within packed entries, and releases thousands of packed pieces', async (t) => {
  const trial = new Trial();
  // Each new term begins a new piece.
  for (let term = 1; term <= 1500; term++) trial.take({ type: 'push', count: 20, term, gap: 0 });
  const steps: readonly Step[] = [
    { type: 'pack', part: 1 },
    { type: 'shrink', part: 0.8, bytesMax: 0 },
    { type: 'truncate', part: 0.501 },
    { type: 'push', count: 20, term: 1501, gap: 0 },
  ];
  for (const one of steps) {
    trial.take(one);
    t.equal(trial.check(), null, one.type);
  }
  t.ok(trial.tail.firstIndex > 20_000, 'the old pieces are released');
});

t.test('a log tail that has moved its entries to the front has none behind its end', async (t) => {
  const trial = new Trial();
  trial.take({ type: 'push', count: 1500, term: 1, gap: 0 });
  trial.take({ type: 'shrink', part: 0.7, bytesMax: 0 });
  // The end then lies among the slots that the moved entries have left.
  trial.take({ type: 'push', count: 700, term: 1, gap: 0 });
  t.equal(trial.check(), null);
});
