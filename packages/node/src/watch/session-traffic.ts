import { Meter } from '@lockstep/core';
import type { TrafficTime } from '@lockstep/core';

import { DestinationMeters } from './destination-meters.ts';
import type { DestinationRate } from './destination-meters.ts';

/** Messages of one connection per second, over the last five seconds. */
export interface ConnectionRates {
  /** Messages from the client. */
  readonly inPerSecond: number;
  /** Messages to the client. */
  readonly outPerSecond: number;
  /** The destinations to which it sends most, the busiest first. */
  readonly sendsTo: readonly DestinationRate[];
}

/**
 * Limits the destinations that are counted, because a client that answers requests sends to a new destination for each
 * of its callers.
 */
const countedMax = 32;
/** Limits the destinations that are listed, because a page of connections must fit into one message between nodes. */
const listedMax = 10;

/**
 * Counts the messages of one session. A node can have very many sessions, so each counter is created only with its
 * first message.
 */
export class SessionTraffic {
  #received: Meter | null = null;
  #delivered: Meter | null = null;
  #destinations: DestinationMeters | null = null;

  countReceived(destination: string, time: TrafficTime): void {
    (this.#received ??= new Meter()).count(time);
    (this.#destinations ??= new DestinationMeters(countedMax)).count(destination, time);
  }

  get hasReceived(): boolean {
    return this.#received !== null;
  }

  /** Adds the messages that the client of another session has sent. */
  addReceived(other: SessionTraffic, time: TrafficTime): void {
    if (other.#received === null || other.#destinations === null) return;
    (this.#received ??= new Meter()).add(other.#received, time);
    (this.#destinations ??= new DestinationMeters(countedMax)).addAll(other.#destinations, time);
  }

  countDelivered(time: TrafficTime): void {
    (this.#delivered ??= new Meter()).count(time);
  }

  /** Up to 32 destinations to which the client has sent, however long ago. */
  get destinations(): readonly string[] {
    return this.#destinations?.destinations ?? [];
  }

  /** The messages that the client has sent to one of its `destinations`. */
  countSentTo(destination: string): number {
    return this.#destinations?.totalOf(destination) ?? 0;
  }

  rates(time: TrafficTime): ConnectionRates {
    return {
      inPerSecond: this.#received?.rate(time) ?? 0,
      outPerSecond: this.#delivered?.rate(time) ?? 0,
      sendsTo: this.#destinations?.rates(time).slice(0, listedMax) ?? [],
    };
  }
}
