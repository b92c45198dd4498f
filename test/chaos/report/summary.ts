import type { Verdict } from '../../history/verdict.ts';
import type { HistoryEvent } from '../../history/history.ts';
import { timelineOf } from './series.ts';
import type { Timeline } from './series.ts';

export type Counts = Readonly<Record<string, number>>;

/** What a run leaves behind: a line of the file with results, and a section of the page. */
export interface RunSummary {
  readonly system: string;
  readonly seed: number;
  readonly isClean: boolean;
  /** SENDs, receipts, deliveries, transactions, consumers with `ack:auto`, queues whose counts were checked, and redeliveries. */
  readonly counts: Counts;
  /** How often each nemesis struck. */
  readonly faults: Counts;
  /** The number of violations, by rule. */
  readonly broken: Counts;
  /** Some of the violations, by rule. */
  readonly examples: Readonly<Record<string, readonly string[]>>;
  readonly timeline: Timeline;
}

const examplesMax = 50;
const counted = {
  SENDs: 'sent',
  receipts: 'confirmed',
  deliveries: 'delivered',
  transactions: 'committed',
  'ack:auto consumers': 'autoEnded',
  'counted queues': 'counted',
} as const;

/** How often each text occurs. */
function tally(texts: readonly string[]): Counts {
  const counts: Record<string, number> = {};
  for (const text of texts) counts[text] = (counts[text] ?? 0) + 1;
  return counts;
}

export function summarize(
  system: string,
  seed: number,
  events: readonly HistoryEvent[],
  verdict: Partial<Verdict>,
): RunSummary {
  const types = tally(events.map(({ type }) => type));
  const rules = Object.entries(verdict) as readonly [string, readonly string[]][];
  const found = rules.filter(([, list]) => list.length > 0);
  return {
    system,
    seed,
    isClean: found.length === 0,
    counts: {
      ...Object.fromEntries(Object.entries(counted).map(([name, type]) => [name, types[type] ?? 0])),
      redeliveries: events.filter((event) => event.type === 'delivered' && event.isMarked).length,
    },
    faults: tally(events.flatMap((event) => (event.type === 'fault' ? [event.kind] : []))),
    broken: Object.fromEntries(rules.map(([rule, list]) => [rule, list.length])),
    examples: Object.fromEntries(found.map(([rule, list]) => [rule, list.slice(0, examplesMax)])),
    timeline: timelineOf(events),
  };
}

function sum(all: readonly Counts[]): Counts {
  const total: Record<string, number> = {};
  for (const counts of all)
    for (const [name, count] of Object.entries(counts)) total[name] = (total[name] ?? 0) + count;
  return total;
}

/** Numbers with their names, as `kill 3, stop 2`. */
export function listCounts(counts: Counts): string {
  return Object.entries(counts)
    .map(([name, count]) => `${name} ${count}`)
    .join(', ');
}

/** All runs of a system together, in lines. */
export function describeTotals(runs: readonly RunSummary[]): readonly string[] {
  return [...new Set(runs.map(({ system }) => system))].flatMap((system) => {
    const ofSystem = runs.filter((run) => run.system === system);
    return [
      `${system}: ${ofSystem.length} runs, ${ofSystem.filter(({ isClean }) => !isClean).length} with violations`,
      `  ${listCounts(sum(ofSystem.map(({ counts }) => counts)))}`,
      `  faults: ${listCounts(sum(ofSystem.map(({ faults }) => faults)))}`,
      `  violations: ${listCounts(sum(ofSystem.map(({ broken }) => broken)))}`,
    ];
  });
}
