import { Meter } from '@lockstep/core';
import type { TrafficTime } from '@lockstep/core';

export interface DestinationRate {
  readonly destination: string;
  /** Messages per second, over the last five seconds. */
  readonly perSecond: number;
}

/**
 * Counts messages by destination, for a limited number of destinations. Those with hardly any make room for new ones, so a busy
 * destination soon finds a place, and keeps it.
 */
export class DestinationMeters {
  readonly #sizeMax: number;
  readonly #meters = new Map<string, Meter>();
  /** Most messages have the destination of the one before, and need no lookup. */
  #lastDestination = '';
  #lastMeter: Meter | undefined;
  /** The interval in which such destinations were last removed. */
  #sweptSpan = -1;

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  count(destination: string, time: TrafficTime): void {
    if (destination !== this.#lastDestination || this.#lastMeter === undefined) {
      this.#lastDestination = destination;
      this.#lastMeter = this.#meters.get(destination) ?? this.#add(destination, time);
    }
    this.#lastMeter?.count(time);
  }

  /** The destinations with recent messages, the busiest first. */
  rates(time: TrafficTime): readonly DestinationRate[] {
    const rates = Array.from(this.#meters, ([destination, meter]) => ({ destination, perSecond: meter.rate(time) }));
    return rates.filter(({ perSecond }) => perSecond > 0).toSorted((one, other) => other.perSecond - one.perSecond);
  }

  #add(destination: string, time: TrafficTime): Meter | undefined {
    if (this.#meters.size >= this.#sizeMax && this.#sweptSpan !== time.span) {
      this.#sweptSpan = time.span;
      for (const [name, meter] of this.#meters) if (meter.recent(time) <= 1) this.#meters.delete(name);
    }
    if (this.#meters.size >= this.#sizeMax) return undefined;
    const meter = new Meter();
    this.#meters.set(destination, meter);
    return meter;
  }
}
