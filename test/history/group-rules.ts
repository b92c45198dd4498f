import type { Records } from './records.ts';

interface Held {
  readonly consumer: string;
  readonly group: string;
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * Finds the times at which two consumers held messages of one group. A consumer holds a message until it writes an ACK
 * that the broker confirms. A delivery without a confirmed ACK does not count: the broker may have taken the message
 * back, as it does when a node's lease expires.
 */
export function findSharedGroups({ messages, events, stranded }: Records): readonly string[] {
  const open = new Map<string, { fromMs: number; toMs: number | null }>();
  const held = new Map<string, Held[]>();
  for (const event of events) {
    if (event.type !== 'delivered' && event.type !== 'acknowledged' && event.type !== 'settled') continue;
    const group = messages.get(event.id)?.group;
    if (group === undefined || stranded.has(event.consumer)) continue;
    const key = `${event.id} ${event.consumer}`;
    const holding = open.get(key);
    if (event.type === 'delivered') open.set(key, { fromMs: event.atMs, toMs: null });
    else if (event.type === 'acknowledged') holding!.toMs = event.atMs;
    else {
      const { fromMs, toMs } = holding!;
      held.getOrInsert(group, []).push({ consumer: event.consumer, group, fromMs, toMs: toMs! });
    }
  }
  return [...held.values()].flatMap(overlaps);
}

function overlaps(held: readonly Held[]): readonly string[] {
  const found: string[] = [];
  /** For each consumer, the latest time until which it holds one of the messages that the loop has passed. */
  const latest = new Map<string, number>();
  for (const { consumer, group, fromMs, toMs } of held.toSorted((a, b) => a.fromMs - b.fromMs)) {
    for (const [other, untilMs] of latest)
      if (other !== consumer && untilMs > fromMs)
        found.push(`${group} at ${other} and ${consumer} for ${Math.round(Math.min(untilMs, toMs) - fromMs)} ms`);
    latest.set(consumer, Math.max(latest.get(consumer) ?? 0, toMs));
  }
  return found;
}
