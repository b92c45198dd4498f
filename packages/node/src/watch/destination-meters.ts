import { Meter } from '@lockstep/core';
import type { TrafficTime } from '@lockstep/core';
import { hasHostMark, hostOf } from '@lockstep/kernel';

export interface DestinationRate {
  readonly destination: string;
  /** Messages per second, over the last five seconds. */
  readonly perSecond: number;
}

/**
 * Counts messages by destination, for a limited number of destinations. Destinations with hardly any messages make room
 * for new destinations, so a busy destination soon finds a place, and keeps it.
 */
export class DestinationMeters {
  readonly #sizeMax: number;
  readonly #meters = new Map<string, Meter>();
  /** Most messages have the destination of the one before, and need no lookup. */
  #lastDestination = '';
  #lastMeter: Meter | undefined;
  /** The last interval in which quiet destinations were removed. They are removed at most once in each interval. */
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

  /** Adds the counts of others. */
  addAll(others: DestinationMeters, time: TrafficTime): void {
    for (const [destination, meter] of others.#meters)
      (this.#meters.get(destination) ?? this.#add(destination, time))?.add(meter, time);
  }

  /** All messages for the destination since it has got its place. */
  totalOf(destination: string): number {
    return this.#meters.get(destination)?.total ?? 0;
  }

  /** A quiet destination stays until another one needs its place. */
  get destinations(): readonly string[] {
    return [...this.#meters.keys()];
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

/**
 * Like `DestinationMeters`, with a limit for each virtual host, so that no host displaces the destinations of another
 * host.
 */
export class HostMeters {
  readonly #sizeMax: number;
  readonly #ofDefault: DestinationMeters;
  readonly #byHost = new Map<string, DestinationMeters>();

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
    this.#ofDefault = new DestinationMeters(sizeMax);
  }

  count(destination: string, time: TrafficTime): void {
    if (!hasHostMark(destination)) return this.#ofDefault.count(destination, time);
    const host = hostOf(destination);
    let meters = this.#byHost.get(host);
    if (meters === undefined) this.#byHost.set(host, (meters = new DestinationMeters(this.#sizeMax)));
    meters.count(destination, time);
  }

  /** At most `sizeMax` in all: the busiest destinations of each host, in equal shares as far as the hosts need them. */
  rates(time: TrafficTime): readonly DestinationRate[] {
    const lists = [this.#ofDefault, ...this.#byHost.values()].map((meters) => meters.rates(time));
    const rates: DestinationRate[] = [];
    for (const [i, list] of lists.toSorted((one, other) => one.length - other.length).entries())
      rates.push(...list.slice(0, Math.floor((this.#sizeMax - rates.length) / (lists.length - i))));
    return rates;
  }
}
