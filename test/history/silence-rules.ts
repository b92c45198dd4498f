import type { HistoryEvent } from './history.ts';

/**
 * A longer gap between two receipts of a producer begins a new wait. The machine may have been short of CPU time, or the nodes may
 * have held another election, which takes longer than this gap in the harness.
 */
const receiptGapMsMax = 2000;
/** Workers may get nothing for this share of the lease. */
const leaseShareMax = 0.5;

/** A time in which one node was silent. */
interface Silence {
  readonly node: string;
  readonly leaseMs: number;
  /** The longest time in which each healthy node confirmed messages of the workers' queue, and the workers got no message. */
  readonly idleMs: number;
}

/**
 * Measures how long the workers at the healthy nodes have waited in each silence. Only the time in which each of these
 * nodes confirms new messages of their queue counts. The silent node cannot hold such messages, apart from a prefetch
 * window. Their receipts show that the healthy nodes have CPU time, and have attached to a master.
 *
 * For example, the master falls silent at 0 s, and receipts come again from 5 s on. If the first delivery follows at
 * 5.4 s, the workers have waited 0.4 s. A broker that waits for the lease delivers at 15 s, which counts as 10 s.
 */
export function measureSilences(history: readonly HistoryEvent[]): readonly Silence[] {
  return history.flatMap((event, index) => {
    if (event.type !== 'silenceBegan') return [];
    const { node, channel, producers, leaseMs } = event;
    const later = history.slice(index + 1);
    const end = later.findIndex(({ type }) => type === 'silenceEnded');
    const during = end === -1 ? later : later.slice(0, end);
    // A queue may wait for the whole lease if its consumers are new, so a worker that reconnects ends the measurement.
    const workers = new Set(
      history.flatMap((one) => (one.type === 'subscribed' && one.channel === channel ? [one.consumer] : [])),
    );
    const loss = during.findIndex(
      (one) => one.type === 'disconnected' && one.node !== node && workers.has(one.consumer),
    );
    return [{ node, leaseMs, idleMs: longestWaitMs(loss === -1 ? during : during.slice(0, loss), channel, producers) }];
  });
}

function longestWaitMs(events: readonly HistoryEvent[], channel: string, producers: readonly string[]): number {
  /** The messages that were sent during the silence, and that no worker has got yet. */
  const waiting = new Set<string>();
  /** By producer, the first and the last of the receipts that it has got without a gap since the last delivery. */
  const flows = new Map<string, { readonly firstMs: number; readonly lastMs: number }>();
  let longestMs = 0;
  for (const event of events) {
    if (event.type === 'sent' && event.channel === channel) waiting.add(event.id);
    if (event.type === 'delivered' && event.channel === channel) {
      waiting.delete(event.id);
      flows.clear();
    }
    if (event.type !== 'confirmed' || !waiting.has(event.id)) continue;
    const { id, atMs } = event;
    const producer = producers.find((name) => id.startsWith(`${name}-`));
    if (producer === undefined) continue;
    const flow = flows.get(producer);
    const continues = flow !== undefined && atMs - flow.lastMs <= receiptGapMsMax;
    flows.set(producer, { firstMs: continues ? flow.firstMs : atMs, lastMs: atMs });
    if (flows.size < producers.length) continue;
    const fromMs = Math.max(...[...flows.values()].map(({ firstMs }) => firstMs));
    const toMs = Math.min(...[...flows.values()].map(({ lastMs }) => lastMs));
    longestMs = Math.max(longestMs, toMs - fromMs);
  }
  return longestMs;
}

export function findIdleWorkers(history: readonly HistoryEvent[]): readonly string[] {
  return measureSilences(history)
    .filter(({ idleMs, leaseMs }) => idleMs > leaseShareMax * leaseMs)
    .map(({ node, idleMs }) => `while ${node} was silent, the other workers got nothing for ${Math.round(idleMs)} ms`);
}
