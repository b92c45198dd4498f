import type { Clock, NodeId } from '@lockstep/kernel';

import type { NodeFigures, Rates } from './events.ts';

interface Sample extends NodeFigures {
  readonly atMs: number;
}

/** Calculates rates from the counters of nodes at successive measurements. */
export class RateMeter {
  #samples: ReadonlyMap<NodeId, Sample> = new Map();

  /**
   * `atMs` is monotonic time. A node that is new has rates from the next measurement on; for a node that has missed a
   * measurement, the rates cover the time since its last measurement.
   */
  update(nodes: readonly NodeFigures[], atMs: number): ReadonlyMap<NodeId, Rates> {
    const previous = this.#samples;
    this.#samples = new Map([...previous, ...nodes.map((one) => [one.node, { ...one, atMs }] as const)]);
    return new Map(nodes.map((one) => [one.node, calculateRates(previous.get(one.node), one, atMs)]));
  }
}

function calculateRates(previous: Sample | undefined, current: NodeFigures, atMs: number): Rates {
  if (previous === undefined || atMs <= previous.atMs) return { receivedPerSecond: 0, deliveredPerSecond: 0 };
  const perSecond = (previousCount: number, currentCount: number): number => {
    // The counters of a restarted process begin at 0.
    const increase = currentCount < previousCount ? currentCount : currentCount - previousCount;
    return Math.round((increase * 10_000) / (atMs - previous.atMs)) / 10;
  };
  return {
    receivedPerSecond: perSecond(previous.received, current.received),
    deliveredPerSecond: perSecond(previous.delivered, current.delivered),
  };
}

/** After a longer pause, the rates since the previous reading are not the current ones. */
const pauseMsMax = 5000;

/**
 * Rates need two readings, so the returned function gives null for the first reading, and for the first reading after a
 * pause.
 */
export function withoutFirstReading<Figures>(
  read: () => Promise<Figures>,
  clock: Pick<Clock, 'monotonicMs'>,
): () => Promise<Figures | null> {
  let readAtMs = -Infinity;
  return async () => {
    const hasRates = clock.monotonicMs() - readAtMs <= pauseMsMax;
    const figures = await read();
    readAtMs = clock.monotonicMs();
    return hasRates ? figures : null;
  };
}
