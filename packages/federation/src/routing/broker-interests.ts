import type { RemoteInterest } from '@lockstep/core';

import { interestBytesOf } from '../demand/demand-memory.ts';

/**
 * The *interests* of one broker in one virtual host: the topics whose messages this broker keeps for it. The log has
 * them too, and this copy includes the changes that this master has only proposed. `InterestSynchronizer` maintains it.
 *
 * An interest has a *route* while a link that is up announces the demand. Invariant: `bytes` and `hasIndirect` describe
 * exactly the present interests.
 */
export class BrokerInterests {
  readonly broker: string;
  readonly host: string;
  /** Since when interests have had no route, by destination. */
  readonly unreachableSince: Map<string, number> = new Map();
  /** When the interests without a route must be examined; Infinity: only after an event. */
  dueMs: number = Infinity;
  readonly #byDestination = new Map<string, RemoteInterest>();
  #bytes = 0;
  /** The number of interests that have come through other brokers. Only durable interests record these (`via`). */
  #indirectCount = 0;

  constructor(broker: string, host: string) {
    this.broker = broker;
    this.host = host;
  }

  get size(): number {
    return this.#byDestination.size;
  }

  /** The approximate memory for the interests. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether a durable interest has come through other brokers. */
  get hasIndirect(): boolean {
    return this.#indirectCount > 0;
  }

  get(destination: string): RemoteInterest | undefined {
    return this.#byDestination.get(destination);
  }

  all(): readonly RemoteInterest[] {
    return [...this.#byDestination.values()];
  }

  set(interest: RemoteInterest): void {
    this.#count(this.get(interest.destination), -1);
    this.#count(interest, 1);
    this.#byDestination.set(interest.destination, interest);
  }

  delete(destination: string): void {
    this.#count(this.get(destination), -1);
    this.#byDestination.delete(destination);
  }

  #count(interest: RemoteInterest | undefined, sign: 1 | -1): void {
    if (interest === undefined) return;
    this.#bytes += sign * interestBytesOf(interest.destination, interest.durable);
    if (interest.via !== undefined) this.#indirectCount += sign;
  }
}
