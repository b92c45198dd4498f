import type { LinkView } from '@lockstep/admin/types';

interface Seen {
  readonly atMs: number;
  readonly handedOver: number;
  readonly taken: number;
}

export interface LinkRate {
  /** Messages per second that were sent and received. */
  readonly sent: number;
  readonly taken: number;
}

const none: LinkRate = { sent: 0, taken: 0 };
const seen = new Map<string, Seen>();
const rates = new Map<string, LinkRate>();

/** Calculates the rates from the counters of the links. Call it about once a second. */
export function noteLinks(links: readonly LinkView[], atMs: number): void {
  for (const { name, handedOver, taken } of links) {
    const before = seen.get(name);
    if (before?.atMs === atMs) continue;
    seen.set(name, { atMs, handedOver, taken });
    // The counters start again at 0 when the master changes. A counter that has fallen therefore gives no rate.
    if (before === undefined || handedOver < before.handedOver || taken < before.taken) continue;
    const perSecond = (count: number): number => Math.round((count * 1000) / (atMs - before.atMs));
    rates.set(name, { sent: perSecond(handedOver - before.handedOver), taken: perSecond(taken - before.taken) });
  }
}

export function linkRate({ name }: LinkView): LinkRate {
  return rates.get(name) ?? none;
}
