/** With `--trace`, each process appends what it does to a file of its own, by the machine's monotonic clock. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';

/** Names the folder of the files. Unset: nothing is traced. */
export const traceVariable = 'BENCH_TRACE';

export type TraceKind =
  /** A part of the measurement; `detail` is its name. */
  | 'phase'
  /** Samples: from SEND to RECEIPT, and to MESSAGE. */
  | 'receipt'
  | 'delivery'
  | 'sync'
  | 'minor collection'
  | 'major collection'
  | 'timer'
  /** For this kind and the next two, `detail` is the number of milliseconds that they have taken within the span. */
  | 'main thread'
  | 'other threads'
  | 'wait for a core';

export type TraceEvent = readonly [kind: TraceKind, fromMs: number, toMs: number, detail?: number | string];

/** The most samples in a trace. Without a limit, loads at full speed would fill the memory. */
const samplesMax = 500_000;

const events: TraceEvent[] = [];
let samples = 0;
let file: string | null = null;

/** Starts the trace of this process. */
export function openTrace(folder: string, role: 'node' | 'load'): void {
  file = join(folder, `${role}-${process.pid}`);
  process.on('exit', flushTrace);
}

export function noteEvent(...event: TraceEvent): void {
  if (file === null || ((event[0] === 'receipt' || event[0] === 'delivery') && ++samples > samplesMax)) return;
  events.push(event);
}

export function flushTrace(): void {
  if (file !== null && events.length > 0) appendFileSync(file, `${JSON.stringify(events.splice(0))}\n`);
}
