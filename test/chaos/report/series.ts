import type { HistoryEvent } from '../../history/history.ts';

/** One second of a run. */
export interface Second {
  readonly deliveries: number;
  /** From SEND to receipt, milliseconds; null: no receipt came. */
  readonly medianMs: number | null;
  readonly worstMs: number | null;
}

/** An event with a beginning and an end, in milliseconds from the beginning of the run. */
export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
  readonly what: string;
}

export interface Timeline {
  readonly lengthMs: number;
  readonly seconds: readonly Second[];
  readonly faults: readonly Span[];
  readonly masters: readonly Span[];
}

function secondsOf(events: readonly HistoryEvent[], beginMs: number, lengthMs: number): readonly Second[] {
  const deliveries = Array.from({ length: Math.ceil(lengthMs / 1000) }, () => 0);
  const latencies = deliveries.map((): number[] => []);
  const sentMs = new Map<string, number>();
  for (const event of events) {
    const second = Math.min(deliveries.length - 1, Math.floor((event.atMs - beginMs) / 1000));
    if (event.type === 'delivered') deliveries[second]!++;
    else if (event.type === 'sent' && !sentMs.has(event.id)) sentMs.set(event.id, event.atMs);
    else if (event.type === 'confirmed') latencies[second]!.push(event.atMs - sentMs.get(event.id)!);
  }
  return deliveries.map((count, i) => {
    const sorted = latencies[i]!.toSorted((a, b) => a - b);
    return {
      deliveries: count,
      medianMs: sorted[Math.floor(sorted.length / 2)] ?? null,
      worstMs: sorted.at(-1) ?? null,
    };
  });
}

export function timelineOf(history: readonly HistoryEvent[]): Timeline {
  const events = history.toSorted((a, b) => a.atMs - b.atMs);
  const beginMs = events[0]?.atMs ?? 0;
  const lengthMs = Math.max(1, (events.at(-1)?.atMs ?? 0) - beginMs);
  const faults: Span[] = [];
  const masters: Span[] = [];
  for (const event of events) {
    const atMs = event.atMs - beginMs;
    if (event.type === 'fault') faults.push({ fromMs: event.sinceMs - beginMs, toMs: atMs, what: event.what });
    if (event.type !== 'master') continue;
    const last = masters.pop();
    if (last !== undefined) masters.push({ ...last, toMs: atMs });
    masters.push({ fromMs: atMs, toMs: lengthMs, what: event.node ?? '' });
  }
  return { lengthMs, seconds: secondsOf(events, beginMs, lengthMs), faults, masters };
}
