import t from 'tap';

import { ProcessMemory } from '../src/process-memory.ts';

const mebibyte = 1024 * 1024;

/** A process whose heap is its only memory. Sizes are percent of its limit. */
class Bench {
  live = 10;
  garbage = 0;
  resident = 0;
  sockets = 0;
  young = 0;
  /** The garbage that V8 may gather. */
  allowed = 0;
  readonly collections: string[] = [];
  finish: () => void = () => {};
  #nowMs = 0;
  readonly #percent: number;
  readonly #gauge: ProcessMemory;

  constructor(mebibytes: number) {
    const bytes = mebibytes * mebibyte;
    this.#percent = bytes / 100;
    const collector = {
      allowGrowth: (_: number, roomBytes: number): void => void (this.allowed = roomBytes / this.#percent),
      fixYoungGeneration() {},
      collect: (): void => {
        this.collections.push('blocking');
        this.garbage = 0;
      },
      collectInSteps: (onCollected: () => void): void => {
        this.collections.push('in steps');
        this.finish = () => ((this.garbage = 0), onCollected());
      },
    };
    const sample = () => {
      const used = (this.live + this.garbage) * this.#percent;
      return { heapBytes: used, totalBytes: used, youngBytes: this.young * this.#percent };
    };
    const ports = {
      collector,
      buffers: { check() {} },
      sample,
      monotonicMs: () => this.#nowMs,
      residentBytes: () => this.resident * this.#percent,
      socketBytes: () => this.sockets * this.#percent,
    };
    this.#gauge = new ProcessMemory(bytes, { heapBytes: bytes, totalBytes: bytes }, ports);
  }

  get highSockets(): number {
    return Math.round(this.#gauge.findHighSocketBytes() / this.#percent);
  }

  /** Returns the reading after these changes and that time. */
  after(changes: Partial<Pick<Bench, 'live' | 'garbage' | 'resident' | 'sockets' | 'young'>>, ms = 100): number {
    Object.assign(this, changes);
    this.#nowMs += ms;
    return Math.round(this.#gauge.read({ heapBytes: 0, totalBytes: 0 }).totalBytes / this.#percent);
  }
}

t.test('the gauge collects only if a step may have been passed, and never reports garbage', async (t) => {
  const bench = new Bench(100);
  t.same([bench.after({ garbage: 50 }, 60_000), bench.collections], [10, []]);
  t.same([bench.after({ live: 30 }), bench.collections], [30, ['blocking']]);
  t.equal(bench.after({ live: 72 }), 72);
  t.equal(bench.after({ live: 78 }), 72);
  t.equal(bench.after({ live: 81 }), 81);
  t.equal(bench.after({ live: 20 }), 81);
  t.equal(bench.after({}, 250), 20, 'it notices memory that has become free');
  t.same([bench.after({}, 60_000), bench.collections.length], [20, 4]);
});

t.test('high resident memory causes a collection only after garbage has gathered', async (t) => {
  const bench = new Bench(100);
  t.same([bench.after({ resident: 95 }, 60_000), bench.collections], [10, []]);
  t.same([bench.after({ garbage: 6 }), bench.collections], [10, ['blocking']]);
});

t.test('V8 may gather garbage up to the first step, and always more than the young generation holds', async (t) => {
  const bench = new Bench(100);
  bench.after({ young: 10 });
  t.equal(bench.allowed, 33);
  bench.after({ live: 72 });
  t.equal(bench.allowed, 15);
});

t.test('a large heap is collected in steps, unless it is full', async (t) => {
  const bench = new Bench(4096);
  t.same([bench.after({ live: 72, garbage: 10 }), bench.after({}), bench.collections], [10, 10, ['in steps']]);
  bench.finish();
  t.equal(bench.after({}), 72);
  t.same([bench.after({ garbage: 30 }), bench.collections], [72, ['in steps', 'blocking']]);
});

t.test('sockets are reported if they bring the node near its budget, and are in no reading', async (t) => {
  const bench = new Bench(100);
  t.same([bench.after({ resident: 25, sockets: 50 }), bench.highSockets], [10, 0]);
  t.same([bench.after({ resident: 25, sockets: 90 }), bench.highSockets], [10, 90]);
  t.same([bench.after({ resident: 95, sockets: 5 }), bench.highSockets], [10, 0]);
});
