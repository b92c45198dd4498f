import { decodeText, encodeText, silentLogger } from '@lockstep/kernel';
import t from 'tap';

import { LiveSet } from '../../../src/driver/live-set.ts';
import type { DriverContext } from '../../../src/driver/context.ts';
import { payloadInMemory, readPayloads } from '../../../src/driver/records/payload-reader.ts';
import type { RepairOutcome } from '../../../src/driver/records/repairs.ts';
import type { RecordDamage, RecordRead } from '../../../src/driver/storage-types.ts';
import { makeEntry } from '../../../src/driver/storage/index.ts';
import type { Entry } from '../../../src/node/types.ts';
import { contextWith } from './fakes.ts';

type OnDisk = Entry | 'missing' | 'damaged';

/** A reader with fake records, and fake repairs by other members. */
class Bench {
  readonly live = new LiveSet();
  readonly disk = new Map<number, OnDisk>();
  readonly memory = new Map<number, Entry>();
  readonly readsAsked: (readonly number[])[] = [];
  readonly repairsAsked: RecordDamage[] = [];
  failure: unknown = null;
  /** The result of a repair by the other members. */
  repair: (position: number) => RepairOutcome = () => 'lost';
  readonly context: DriverContext;
  readonly errors: string[] = [];

  constructor(changes: object = {}) {
    const read = async (positions: readonly number[]): Promise<readonly RecordRead[]> => {
      this.readsAsked.push(positions);
      return positions.map((position) => {
        const record = this.disk.get(position) ?? 'missing';
        return record === 'damaged' ? { position, file: 'store/x', offset: 64, detail: 'rotten' } : record;
      });
    };
    this.context = contextWith({
      log: { ...silentLogger, error: (text: string) => this.errors.push(text) },
      live: this.live,
      storage: { reader: { cached: (position: number) => this.memory.get(position) ?? null, read, ...changes } },
      fail: (error: unknown) => (this.failure = error),
    });
  }

  /** The record of a live command. */
  record(position: number): Entry {
    this.live.retain(position);
    return makeEntry(position, 1, 1, encodeText(`body ${position}`));
  }

  async read(...positions: number[]): Promise<readonly string[]> {
    const repair = async (damages: readonly RecordDamage[]): Promise<readonly RepairOutcome[]> => {
      this.repairsAsked.push(...damages);
      return damages.map(({ position }) => this.repair(position));
    };
    const found = await readPayloads(this.context, { repair }, positions);
    return found.map((one) => (typeof one === 'string' ? one : decodeText(one)));
  }
}

t.test('payloads in memory are not read from disk, and the result has the requested order', async (t) => {
  const bench = new Bench();
  for (const position of [3, 5, 9]) bench.disk.set(position, bench.record(position));
  bench.memory.set(7, bench.record(7));
  t.same(await bench.read(9, 7, 3, 5), ['body 9', 'body 7', 'body 3', 'body 5']);
  t.same(bench.readsAsked, [[9, 3, 5]]);
  t.equal(decodeText(payloadInMemory(bench.context, 7)!), 'body 7');
  t.equal(payloadInMemory(bench.context, 3), null);
});

t.test('a record that is released before or during its read is reported as gone', async (t) => {
  const bench = new Bench();
  bench.record(4);
  bench.disk.set(4, 'damaged');
  const reading = bench.read(2, 4);
  bench.live.release(4);
  t.same(await reading, ['gone', 'gone']);
  t.same(bench.repairsAsked, [], 'a released record is not repaired');
});

t.test('a read of a damaged record waits for the copy of another member', async (t) => {
  const bench = new Bench();
  const intact = bench.record(4);
  bench.disk.set(4, 'damaged');
  bench.disk.set(5, bench.record(5));
  bench.repair = (position) => {
    bench.disk.set(position, intact);
    return 'repaired';
  };
  t.same(await bench.read(4, 5), ['body 4', 'body 5']);
  t.same(bench.repairsAsked, [{ position: 4, file: 'store/x', offset: 64, detail: 'rotten' }]);
  t.same(bench.readsAsked, [[4, 5], [4]]);
});

t.test('a read of a missing record fetches it from another member', async (t) => {
  const bench = new Bench();
  const intact = bench.record(4);
  bench.repair = (position) => {
    bench.disk.set(position, intact);
    return 'repaired';
  };
  t.same(await bench.read(4), ['body 4']);
  t.equal(bench.repairsAsked[0]?.detail, 'no file holds the record');
});

t.test('a read reports lost and released records, and returns the others', async (t) => {
  const bench = new Bench();
  for (const position of [1, 2]) {
    bench.record(position);
    bench.disk.set(position, 'damaged');
  }
  bench.disk.set(3, bench.record(3));
  bench.repair = (position) => (position === 1 ? 'lost' : 'gone');
  t.same(await bench.read(1, 2, 3), ['lost', 'gone', 'body 3']);
});

t.test('a record is reported as lost if the fetched copy is damaged too', async (t) => {
  const bench = new Bench();
  bench.record(1);
  bench.disk.set(1, 'damaged');
  bench.repair = () => 'repaired';
  t.same(await bench.read(1), ['lost']);
  t.equal(bench.repairsAsked.length, 2);
  const what = 'store/x is damaged at byte 64 (the record of entry 1): rotten';
  t.same(bench.errors, [`${what}; every fetched copy is damaged too`]);
});

t.test('a disk error is reported as a failure, and the read does not resolve', async (t) => {
  const broken = new Error('EIO');
  const bench = new Bench({ read: () => Promise.reject(broken) });
  bench.record(1);
  let answered = false;
  void bench.read(1).then(() => (answered = true));
  await new Promise((resolve) => setImmediate(resolve));
  t.equal(bench.failure, broken);
  t.notOk(answered);
});
