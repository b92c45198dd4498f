import type { BridgeMemory } from '../bridge-memory.ts';
import type { BridgedMessage, LocalStore } from '../bridge-types.ts';
import type { HeldMessages } from './held-messages.ts';
import { heldBytesMax } from './subscription-connections.ts';

/**
 * A reduced prefetch is multiplied by `factor` once `rounds` times that prefetch of messages have been stored in a row
 * without waiting for room.
 */
const growth = { factor: 10, rounds: 100 };
/** Without a delivery limit, the most places of a prefetch for messages that are left at the remote broker. */
const leftPrefetchMax = 30_000;

/** A subscription's prefetch, and its use. */
export interface PrefetchUse {
  readonly destination: string;
  readonly prefetch: number;
  /** The prefetch that the consumers here wanted when the subscription began. */
  readonly wanted: { readonly prefetch: number };
  readonly held: Pick<HeldMessages<BridgedMessage>, 'leftCount' | 'storedInRow' | 'countedCause'>;
  /** Totals since the subscription began, which give the average size of a message. */
  readonly received: { messages: number; bytes: number };
}

/**
 * Chooses the *prefetch* of a bridge's subscriptions: the most unacknowledged messages that the remote broker sends.
 * STOMP cannot change it, so a subscription is *renewed*, which means ended and made again, to get another one.
 *
 * A subscription gets the prefetch that the consumers here want, with two corrections:
 *
 * - Messages that are too large or unconvertible are *left* at the remote broker, unacknowledged. Each keeps a place in
 *   the prefetch, so the prefetch gets extra places for them.
 * - When a subscription ends, the remote broker counts a delivery for each unacknowledged message. If it may limit the
 *   deliveries, the prefetch stays within the room of the queue here, shrinks after a failure, and grows with success.
 *
 * For example, a queue here has room for 5 messages, so the subscription at a RabbitMQ gets the prefetch 5. After 500
 * messages in a row are stored, and if the queue has the room, it is renewed with 50.
 */
export class PrefetchSizes {
  readonly #mayLimitDeliveries: boolean;
  readonly #store: Pick<LocalStore, 'countFree'>;
  /** Outlives the bridge. By queue: the reduced `prefetch`, and why a queue is `stopped` until an operator acts. */
  readonly #memory: Pick<BridgeMemory, 'prefetch' | 'stopped'>;
  /** By queue: the extra places for the messages that are left. */
  readonly #extraPlaces = new Map<string, number>();

  constructor(
    mayLimitDeliveries: boolean,
    store: Pick<LocalStore, 'countFree'>,
    memory: Pick<BridgeMemory, 'prefetch' | 'stopped'>,
  ) {
    this.#mayLimitDeliveries = mayLimitDeliveries;
    this.#store = store;
    this.#memory = memory;
  }

  /** The prefetch for a new subscription. */
  choose(destination: string, wanted: number): number {
    const extra = this.#extraPlaces.get(destination) ?? 0;
    if (!this.#mayLimitDeliveries) return wanted + Math.min(extra, leftPrefetchMax);
    const room = Math.min(this.#memory.prefetch.get(destination) ?? Infinity, this.#store.countFree(destination));
    return Math.min(wanted, Math.max(1, room) + extra);
  }

  /**
   * Whether the subscription should be renewed because the consumers here want a larger prefetch. That takes twice the
   * earlier one, so that not every new consumer causes a renewal. It is never worth a delivery that may be counted.
   */
  isOutgrown({ wanted }: PrefetchUse, wantedNow: number): boolean {
    return !this.#mayLimitDeliveries && wantedNow >= wanted.prefetch * 2;
  }

  /**
   * Notes a larger prefetch for a queue's next subscription, and returns true, in two cases: left messages fill the
   * present one, or a reduced one may grow (`growth`) to at least twice its size. The caller then renews it.
   */
  tryRaise(use: PrefetchUse): boolean {
    const { destination, prefetch, wanted, held } = use;
    if (prefetch >= (this.#mayLimitDeliveries ? wanted.prefetch : leftPrefetchMax)) return false;
    // A renewal could make the remote broker drop a left message whose deliveries it counts.
    if (held.leftCount >= prefetch && held.countedCause === null) {
      this.#extraPlaces.set(destination, held.leftCount * growth.factor);
      return true;
    }
    if (!this.#mayLimitDeliveries || held.storedInRow < prefetch * growth.rounds) return false;
    const larger = Math.min(prefetch * growth.factor, fittingCount(use), this.#store.countFree(destination));
    if (larger < prefetch * 2) return false;
    this.#memory.prefetch.set(destination, larger);
    return true;
  }

  /** A queue's subscription ends with messages for which this broker has no room. */
  noteFull({ destination }: PrefetchUse): void {
    this.#memory.prefetch.set(destination, 1);
  }

  /**
   * A queue's subscription has lost its connection. `unreadable`: why a message could not be parsed; null: all could.
   */
  noteLost(use: PrefetchUse, unreadable: string | null): void {
    if (!this.#mayLimitDeliveries) return;
    const { destination, prefetch } = use;
    // With the prefetch 1, the unreadable message is the next one in the queue, so each new subscription would fail
    // too.
    if (unreadable !== null && prefetch === 1) this.#memory.stopped.set(destination, unreadable);
    // The connection may have failed because the prefetch was more than the bridge holds in memory. The bridge then
    // stops reading, and RabbitMQ reads neither heart-beats nor acknowledgements until it has written all that it has
    // prefetched.
    const reduced = unreadable === null ? fittingCount(use) : 1;
    if (reduced < prefetch) this.#memory.prefetch.set(destination, reduced);
  }
}

/** How many messages of the subscription's average size a connection holds. */
function fittingCount({ received }: PrefetchUse): number {
  return received.bytes === 0 ? Infinity : Math.ceil((heldBytesMax.connection * received.messages) / received.bytes);
}
