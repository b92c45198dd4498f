/** Tells from the files of a trace where the slowest hundredth of the samples has spent its time. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { Table } from '../../harness/table.ts';
import type { TraceEvent, TraceKind } from './trace-file.ts';

export interface TracedProcess {
  readonly role: string;
  readonly events: readonly TraceEvent[];
}

const ofBoth = ['minor collection', 'major collection', 'main thread', 'other threads', 'wait for a core'] as const;
const causes: readonly (readonly [role: string, kind: TraceKind])[] = [
  ...(['sync', 'timer', ...ofBoth] as const).map((kind) => ['node', kind] as const),
  ...ofBoth.map((kind) => ['load', kind] as const),
];
/** The number of samples around the median that stand for the usual case. */
const usualCount = 200;

export function readTrace(folder: string): readonly TracedProcess[] {
  return readdirSync(folder).map((name) => {
    // A node may have been killed within its last line.
    const lines = readFileSync(join(folder, name), 'utf8').split('\n').slice(0, -1);
    return { role: name.split('-')[0]!, events: lines.flatMap((line) => JSON.parse(line) as TraceEvent[]) };
  });
}

/** Returns a table for each phase that has samples. */
export function explainSlowSamples(processes: readonly TracedProcess[]): readonly string[] {
  const all = processes.flatMap(({ events }) => events);
  // A phase is recorded at its end, so a nested phase comes before the phase around it.
  const phases = all.filter(([kind]) => kind === 'phase');
  const byPhase = new Map<string, TraceEvent[]>();
  for (const sample of all) {
    if (sample[0] !== 'receipt' && sample[0] !== 'delivery') continue;
    const name = String(phases.find(([, fromMs, toMs]) => fromMs <= sample[1] && sample[1] < toMs)?.[3] ?? '');
    if (name !== '' && byPhase.get(name)?.push(sample) === undefined) byPhase.set(name, [sample]);
  }
  return [...byPhase].flatMap(([name, samples]) => {
    const receipts = samples.filter(([kind]) => kind === 'receipt');
    // Only the nodes of Lockstep are traced.
    const traced = processes.filter(({ role }) => role === 'load' || name.startsWith('Lockstep'));
    return explainPhase(name, receipts.length > 0 ? receipts : samples, traced);
  });
}

function explainPhase(name: string, samples: readonly TraceEvent[], processes: readonly TracedProcess[]): string[] {
  const sorted = samples.toSorted((one, other) => lengthOf(one) - lengthOf(other));
  const middle = Math.floor(sorted.length / 2);
  const usual = sorted.slice(Math.max(0, middle - usualCount / 2), middle + usualCount / 2);
  const slow = sorted.slice(Math.floor(sorted.length * 0.99));
  const table = new Table(
    [
      ['mean ms', 24],
      ['usual', 7],
      ['slowest 1 %', 0],
    ],
    1,
  );
  const row = (text: string, of: (sample: TraceEvent) => number): string =>
    table.row([text, ...[usual, slow].map((group) => (sumOf(group, of) / group.length).toFixed(2))]);
  const rows = causes.flatMap(([role, kind]) => {
    const lists = processes
      .filter((one) => one.role === role)
      .map(({ events }) => events.filter((one) => one[0] === kind));
    const longest = (sample: TraceEvent): number => Math.max(...lists.map((events) => timeWithin(events, sample)));
    return lists.length === 0 ? [] : [row(`${role}: ${kind}`, longest)];
  });
  const head = `${name}: ${sorted.length} samples, 99th percentile ${lengthOf(slow[0]!).toFixed(2)} ms`;
  return ['', head, table.head(), row('whole sample', lengthOf), ...rows];
}

/** The time that the events have taken during the sample. */
function timeWithin(events: readonly TraceEvent[], [, startMs, endMs]: TraceEvent): number {
  let ms = 0;
  for (const event of events) {
    const overlapMs = Math.min(endMs, event[2]) - Math.max(startMs, event[1]);
    if (overlapMs > 0) ms += typeof event[3] === 'number' ? (event[3] * overlapMs) / lengthOf(event) : overlapMs;
  }
  return ms;
}

function lengthOf([, fromMs, toMs]: TraceEvent): number {
  return toMs - fromMs;
}

function sumOf(samples: readonly TraceEvent[], of: (sample: TraceEvent) => number): number {
  return samples.reduce((sum, sample) => sum + of(sample), 0);
}
