import type { BridgeMemory } from '../bridge-memory.ts';
import type { BridgedMessage, LocalStore } from '../bridge-types.ts';
import type { HeldMessages } from './held-messages.ts';
import { heldBytesMax } from './subscription-connections.ts';

/** A prefetch of 5 grows to 5 × `factor` after 5 × `rounds` messages in a row are stored without waiting for room. */
const growth = { factor: 10, rounds: 100 };
/** The most extra places in a prefetch for skipped messages, at a broker that does not limit deliveries. */
const skippedPlacesMax = 30_000;

/** A subscription's prefetch, and its use. */
export interface PrefetchUse {
  readonly destination: string;
  readonly prefetch: number;
  /** The prefetch that the consumers here wanted when the subscription began. */
  readonly wanted: { readonly prefetch: number };
  /**
   * `storedInRow`: the messages stored since one had to wait for room. `stopReason` is set if the remote broker counts
   * the deliveries of a skipped message.
   */
  readonly held: Pick<HeldMessages<BridgedMessage>, 'skippedCount' | 'storedInRow' | 'stopReason'>;
  /** Totals since the subscription began, which give the average size of a message. */
  readonly received: { messages: number; bytes: number };
}

/**
 * Chooses the *prefetch* of a bridge's subscriptions: the most unacknowledged messages that the remote broker sends.
 * STOMP cannot change it, so a subscription is *renewed*, which means ended and made again, to get another one.
 *
 * A subscription gets the prefetch that the consumers here want, with two corrections:
 *
 * - Messages that are too large or unconvertible are *skipped*: they stay at the remote broker, unacknowledged. Each
 *   keeps a place in the prefetch, so the prefetch gets extra places for them.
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
  /** By queue: the extra places for skipped messages. */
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
    if (!this.#mayLimitDeliveries) return wanted + Math.min(extra, skippedPlacesMax);
    const room = Math.min(this.#memory.prefetch.get(destination) ?? Infinity, this.#store.countFree(destination));
    return Math.min(wanted, Math.max(1, room) + extra);
  }

  /**
   * Whether the subscription should be renewed because the consumers here want a larger prefetch. They must want at
   * least twice as much as before, so that not every new consumer causes a renewal. Never at a broker that may limit
   * deliveries, because a renewal adds a delivery to each unacknowledged message.
   */
  isOutgrown({ wanted }: PrefetchUse, wantedNow: number): boolean {
    return !this.#mayLimitDeliveries && wantedNow >= wanted.prefetch * 2;
  }

  /**
   * Notes a larger prefetch for a queue's next subscription, if one is due. True: the caller renews the subscription.
   */
  tryRaise(use: PrefetchUse): boolean {
    const { destination, prefetch, wanted, held } = use;
    const prefetchMax = this.#mayLimitDeliveries ? wanted.prefetch : skippedPlacesMax;
    if (prefetch >= prefetchMax) return false;
    // Skipped messages fill the whole prefetch, so no other message can come. But with a `stopReason`, a renewal could
    // make the remote broker drop one of them.
    if (held.skippedCount >= prefetch && held.stopReason === null) {
      this.#extraPlaces.set(destination, held.skippedCount * growth.factor);
      return true;
    }
    // A reduced prefetch grows after enough successes, if it can at least double.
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
    // After an unreadable message, the prefetch 1 lets the messages before it pass. Any other failure may come from a
    // prefetch that exceeds the bridge's memory limit: the bridge then stops reading, and RabbitMQ reads neither
    // heart-beats nor ACKs until it has written all prefetched messages. So the prefetch shrinks to fit that limit.
    const reduced = unreadable === null ? fittingCount(use) : 1;
    if (reduced < prefetch) this.#memory.prefetch.set(destination, reduced);
  }
}

/**
 * How many messages of the subscription's average size fit into a connection's memory limit; Infinity: none has come.
 */
function fittingCount({ received }: PrefetchUse): number {
  return received.bytes === 0 ? Infinity : Math.ceil((heldBytesMax.connection * received.messages) / received.bytes);
}
