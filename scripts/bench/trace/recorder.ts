/** Loaded by `--import` into nodes and loads: records what may delay a message. Linux. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { constants, PerformanceObserver } from 'node:perf_hooks';

import { nowMs } from '../plan.ts';
import { flushTrace, noteEvent, openTrace, traceVariable } from './trace-file.ts';
import type { TraceKind } from './trace-file.ts';

const sampleEveryMs = 2;
/** Short enough that writing the file causes no pause of its own. */
const flushEveryMs = 50;
/** Shorter timers are left out. */
const timerMsMin = 0.1;

openTrace(process.env[traceVariable]!, process.argv.includes('--data') ? 'node' : 'load');
setInterval(flushTrace, flushEveryMs).unref();

function recordCollections(): void {
  const originMs = nowMs() - performance.now();
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const { startTime, duration, detail } = entry as typeof entry & { readonly detail: { readonly kind: number } };
      const isMinor = detail.kind === constants.NODE_PERFORMANCE_GC_MINOR;
      noteEvent(
        isMinor ? 'minor collection' : 'major collection',
        originMs + startTime,
        originMs + startTime + duration,
      );
    }
  }).observe({ entryTypes: ['gc'] });
}

/** The other threads compile, help the collector and write to the disk. */
function recordThreads(): void {
  const schedule = fs.openSync(`/proc/self/task/${process.pid}/schedstat`, 'r');
  const text = Buffer.alloc(64);
  const read = (): readonly [atMs: number, main: number, others: number, waited: number] => {
    // This call also brings the figures in the file up to date.
    const { user, system } = process.cpuUsage();
    const [ran, waited] = text.toString('latin1', 0, fs.readSync(schedule, text, 0, text.length, 0)).split(' ');
    return [nowMs(), Number(ran) / 1e6, (user + system) / 1000 - Number(ran) / 1e6, Number(waited) / 1e6];
  };
  let before = read();
  setInterval(() => {
    const now = read();
    for (const [i, kind] of (['main thread', 'other threads', 'wait for a core'] as const).entries()) {
      const ms = now[i + 1]! - before[i + 1]!;
      if (ms >= 0.05) noteEvent(kind, before[0], now[0], ms);
    }
    before = now;
  }, sampleEveryMs).unref();
}

type AnyFunction = (this: unknown, ...args: unknown[]) => unknown;

/** Records each call of the function, until its promise settles if it returns one. */
function timed(kind: TraceKind, real: AnyFunction, msMin: number = 0): AnyFunction {
  return function (...args) {
    const fromMs = nowMs();
    const end = (): void => {
      if (nowMs() - fromMs >= msMin) noteEvent(kind, fromMs, nowMs());
    };
    const result = real.apply(this, args);
    if (kind === 'sync' && result instanceof Promise) void result.then(end, end);
    else end();
    return result;
  };
}

/** A write counts as a sync too, because the journal's files may be open with `O_DSYNC`. */
async function recordSyncs(): Promise<void> {
  const handle = await fs.promises.open('/proc/self/stat');
  const methods = Object.getPrototypeOf(handle) as Record<string, AnyFunction>;
  await handle.close();
  for (const name of ['datasync', 'sync', 'writev']) methods[name] = timed('sync', methods[name]!);
  for (const name of ['fdatasyncSync', 'writevSync'] as const)
    Object.assign(fs, { [name]: timed('sync', fs[name] as AnyFunction) });
  syncBuiltinESMExports();
}

function recordTimers(): void {
  for (const name of ['setTimeout', 'setInterval'] as const) {
    const real = globalThis[name] as AnyFunction;
    const recorded = (callback: AnyFunction, ...rest: unknown[]): unknown =>
      real(timed('timer', callback, timerMsMin), ...rest);
    Object.assign(globalThis, { [name]: recorded });
  }
}

recordCollections();
recordThreads();
await recordSyncs();
recordTimers();
