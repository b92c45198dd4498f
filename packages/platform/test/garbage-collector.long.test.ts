import { spawnSync } from 'node:child_process';
import { constants, PerformanceObserver } from 'node:perf_hooks';
import type { PerformanceEntry } from 'node:perf_hooks';

import t from 'tap';

import { GarbageCollector, growthPercent } from '../src/garbage-collector.ts';

type CollectionEntry = PerformanceEntry & { readonly detail: { readonly kind: number; readonly flags: number } };

const mebibyte = 1024 * 1024;

t.test('a small heap grows by a fixed amount between collections, and a large one as V8 decides', async (t) => {
  for (const used of [5, 20, 30, 60, 100, 150, 191]) {
    const gathered = (growthPercent(used * mebibyte, Infinity) / 100) * used;
    t.ok(gathered >= Math.min(10 * used, 96) && gathered <= 288, `${used} MiB in use, ${gathered} MiB more`);
  }
  t.equal(growthPercent(192 * mebibyte, Infinity), 0);
  t.equal(growthPercent(4000 * mebibyte, Infinity), 0);
});

t.test('a heap grows no further than the memory has room', async (t) => {
  t.equal(growthPercent(40 * mebibyte, 20 * mebibyte), 50);
  t.equal(growthPercent(1000 * mebibyte, 300 * mebibyte), 30);
  t.equal(growthPercent(1000 * mebibyte, -mebibyte), 10);
});

function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function collectInSteps(collector: GarbageCollector): Promise<void> {
  return new Promise((resolve) => collector.collectInSteps(resolve));
}

// The report of a collection does not keep the process alive.
const { port1 } = new MessageChannel();
port1.on('message', () => {});
t.teardown(() => port1.close());

t.test('both kinds of collection free buffers', async (t) => {
  const collector = new GarbageCollector(8);
  for (const collect of [async () => collector.collect(), () => collectInSteps(collector)]) {
    const kept = [Buffer.alloc(200 * mebibyte)];
    for (let i = 0; i < 2; i++) collector.collect();
    // Node.js reports these collections in the next turn.
    await nextTurn();
    const before = process.memoryUsage().arrayBuffers;
    kept.pop();
    await collect();
    t.ok(before - process.memoryUsage().arrayBuffers > 190 * mebibyte);
  }
});

t.test('a collection in steps is not cut short by a minor one, or by a second request', async (t) => {
  const collector = new GarbageCollector(8);
  // With this many live objects, the collection takes many steps.
  const kept = Array.from({ length: 500_000 }, (_, number) => ({ inner: { number } }));
  t.teardown(() => void kept.pop());
  collector.collect();
  await nextTurn();
  const startMs = performance.now();
  const fullCollection = new Promise<CollectionEntry['detail']>((resolve) => {
    const observer = new PerformanceObserver((list) => {
      for (const { startTime, detail } of list.getEntries() as CollectionEntry[])
        if (startTime >= startMs && detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR) resolve(detail);
    });
    observer.observe({ type: 'gc' });
    t.teardown(() => observer.disconnect());
  });
  const ended = collectInSteps(collector);
  collector.collectYoungSoon();
  await nextTurn();
  await Promise.all([ended, collectInSteps(collector)]);
  const { flags } = await fullCollection;
  t.equal(flags & constants.NODE_PERFORMANCE_GC_FLAGS_FORCED, 0, 'V8 has ended the collection by itself');
});

t.test('a minor collection that is requested for the next turn frees young buffers', async (t) => {
  // With two cores, V8 frees the buffers at once.
  const collector = new GarbageCollector(2);
  collector.collect();
  const kept = [Buffer.alloc(mebibyte)];
  const before = process.memoryUsage().arrayBuffers;
  kept.pop();
  collector.collectYoungSoon();
  await nextTurn();
  t.ok(before - process.memoryUsage().arrayBuffers > mebibyte / 2);
});

t.test('a process survives collections that free nothing in an almost full heap', async (t) => {
  const program = `
    import { GarbageCollector } from '${new URL('../src/garbage-collector.ts', import.meta.url).href}';
    const collector = new GarbageCollector(8);
    const kept = [];
    const missingBytes = () => 0.96 * 128 * ${mebibyte} - process.memoryUsage().heapUsed;
    do {
      // An array takes 4 kB, so each round adds half of what is missing.
      for (let left = Math.max(10, missingBytes() / 8000); left > 0; left--) kept.push(Array(500).fill(0));
      collector.collect();
    } while (missingBytes() > 0);
    for (let i = 0; i < 20; i++) collector.collect();
    console.log(kept.length > 0);`;
  const args = ['--max-old-space-size=128', '--input-type=module', '--eval', program];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  t.same([stdout, stderr], ['true\n', '']);
});
