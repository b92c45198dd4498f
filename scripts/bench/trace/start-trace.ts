import { mkdtempSync } from 'node:fs';

import { nowMs } from '../plan.ts';
import { noteEvent, traceVariable } from './trace-file.ts';

const recorder = new URL('recorder.ts', import.meta.url).href;

/** Traces this process, and the nodes and loads that it starts from now on. Returns the folder of the files. */
export async function startTrace(): Promise<string> {
  // The files are in memory. On the disk of the journals, they would wait for the journals' syncs, and delay these.
  const folder = mkdtempSync('/dev/shm/bench-trace-');
  process.env[traceVariable] = folder;
  await import(recorder);
  return folder;
}

/** The options of Node.js for a node or a load. */
export function traceOptions(): string[] {
  return process.env[traceVariable] === undefined ? [] : ['--import', recorder];
}

/** The samples during the work are explained together, under this name. */
export async function inPhase<T>(name: string, work: () => Promise<T>): Promise<T> {
  const fromMs = nowMs();
  try {
    return await work();
  } finally {
    noteEvent('phase', fromMs, nowMs(), name);
  }
}
