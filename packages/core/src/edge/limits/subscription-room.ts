import { hostOf, isTopic } from '@lockstep/kernel';
import type { SessionId } from '@lockstep/kernel';

import { splitComposite } from '../../model/destinations/composite.ts';
import { hasWildcard } from '../../model/destinations/destination-pattern.ts';
import { deliveryHeapBytes } from '../../model/heap-account.ts';
import type { HeapAccount } from '../../model/heap-account.ts';
import type { BrokerOptions } from '../../model/options.ts';
import { storeFull } from '../../model/refusals.ts';
import type { Refusal } from '../../model/requests.ts';
import type { ConsumerRequest } from '../../protocol/messages.ts';
import { bytesPerSelectorCharacter, levelBytesOf, subscriptionPrices as prices } from '../../state/limits/costs.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';
import type { EdgeSession, SessionSubscribeRequest } from '../sessions/edge-session.ts';

/** An owner this small fits also in a full heap, so that a worker displaces the client that has the most. */
const smallOwnerBytes = 64 * 1024;
/** An owner may take this part of what the others leave, so that workers can still subscribe. */
const ownerShare = 0.8;

/** Approximate memory in bytes. The master keeps its part for the clients of all nodes. */
const subscriptionBytes = 2048;
/** A browser of a pattern lists the names of its queues. */
const bytesPerBrowsedQueue = 48;
/** A window may take this part of the reserve for deliveries, so that a worker always fits. */
const windowShare = 0.9;

/** The matches of emptied queues are in no account. They may take this part of the free heap, or of the reserve. */
const idleShareOfFree = 0.25;
const idleShareOfReserve = 0.5;
const idleMatchesLimit = 65_536;

type Match = Pick<ConsumerRequest, 'destination' | 'attributes'> & { readonly session: EdgeSession };

interface Charge {
  readonly bytes: number;
  readonly host: string;
}

/** `further`: the matches of queues that have one already. */
interface MatchCounts {
  further: number;
  selectorCharacters: number;
}

interface SessionCharges {
  bytes: number;
  readonly bySubscription: Map<number, Charge>;
}

/**
 * Bounds the memory for the subscriptions of this node's clients. The limits of a connection do not: they multiply, and
 * so do the queues of a list or a pattern. The owners are each session, each virtual host with `maxBytes`, and the
 * *matches* of each host together: the consumers of queues that a subscription does not name.
 */
export class SubscriptionRoom {
  readonly #options: BrokerOptions;
  readonly #heap: HeapAccount;
  /** A snapshot replaces the state. */
  readonly #state: () => ReplicatedState;
  readonly #bySession = new Map<EdgeSession, SessionCharges>();
  readonly #bytesByHost = new Map<string, number>();
  #subscribedBytes = 0;
  readonly #matches = new Set<Match>();
  readonly #matchesByQueue = new Map<string, number>();
  readonly #matchCounts: MatchCounts = { further: 0, selectorCharacters: 0 };
  readonly #matchCountsByHost = new Map<string, MatchCounts>();

  constructor(options: BrokerOptions, heap: HeapAccount, state: () => ReplicatedState) {
    this.#options = options;
    this.#heap = heap;
    this.#state = state;
    heap.measure('subscriptions', () => this.#subscribedBytes + this.#matchedBytes);
  }

  /** The largest prefetch window, in messages. */
  get windowMessagesMax(): number {
    return Math.floor((windowShare * this.#heap.reservedFor('deliveries')) / deliveryHeapBytes);
  }

  /** The number of emptied queues whose matches may stay. */
  get idleMatchesMax(): number {
    const reserved = this.#heap.reservedFor('subscriptions');
    if (reserved === Infinity) return idleMatchesLimit;
    const bytes = Math.max(idleShareOfReserve * reserved, idleShareOfFree * this.#heap.freeBytes);
    return Math.min(idleMatchesLimit, bytes / (prices.queue.atNode + this.#nodes * prices.queue.atMaster));
  }

  get matchedQueues(): number {
    return this.#matchesByQueue.size;
  }

  /** The bytes of each session's subscriptions and matches. The matches of a queue divide their price. */
  bytesBySession(): ReadonlyMap<SessionId, number> {
    const sums = new Map<SessionId, number>();
    for (const [{ id }, { bytes }] of this.#bySession) sums.set(id, bytes);
    for (const { session, destination, attributes } of this.#matches) {
      const further = 1 - 1 / this.#matchesByQueue.get(destination)!;
      addTo(sums, session.id, this.#priceOfMatches({ further, selectorCharacters: attributes?.selector.length ?? 0 }));
    }
    return sums;
  }

  /** Takes the room for a subscription, or returns why there is none. */
  admit(session: EdgeSession, request: SessionSubscribeRequest): Refusal | null {
    const { subscription, destination } = request;
    const [bytes, host] = [this.#priceOf(request), hostOf(destination)];
    const charges = this.#bySession.get(session) ?? { bytes: 0, bySubscription: new Map<number, Charge>() };
    if (!this.#fits(this.#bytesOfLimited(host) ?? charges.bytes, bytes))
      return storeFull(destination, "subscriptions take their share of this node's heap");
    charges.bySubscription.set(subscription, { bytes, host });
    this.#bySession.set(session, charges);
    this.#count(charges, host, bytes);
    return null;
  }

  /** Has no effect for a subscription without room. */
  release(session: EdgeSession, subscription: number): void {
    const charges = this.#bySession.get(session);
    const charge = charges?.bySubscription.get(subscription);
    if (charges === undefined || charge === undefined) return;
    charges.bySubscription.delete(subscription);
    if (charges.bySubscription.size === 0) this.#bySession.delete(session);
    this.#count(charges, charge.host, -charge.bytes);
  }

  releaseAll(session: EdgeSession): void {
    for (const subscription of this.#bySession.get(session)?.bySubscription.keys() ?? [])
      this.release(session, subscription);
  }

  /** The first match of a queue costs only its selector, so that one worker can drain all queues that the broker admits. */
  hasRoomForMatch(queue: string, selector: string): boolean {
    const bytes = this.#priceOfMatches({
      further: Number(this.#matchesByQueue.has(queue)),
      selectorCharacters: selector.length,
    });
    if (bytes === 0) return true;
    const host = hostOf(queue);
    return this.#fits(this.#bytesOfLimited(host) ?? this.#priceOfMatches(this.#matchCountsByHost.get(host)), bytes);
  }

  addMatch(consumer: Match): void {
    this.#matches.add(consumer);
    this.#countMatch(consumer, 1);
  }

  /** Has no effect for another consumer. */
  releaseMatch(consumer: Match): void {
    if (this.#matches.delete(consumer)) this.#countMatch(consumer, -1);
  }

  releaseAllMatches(): void {
    for (const consumer of this.#matches) this.releaseMatch(consumer);
  }

  get #nodes(): number {
    return Math.max(1, this.#options.servingNodes().length);
  }

  get #matchedBytes(): number {
    return this.#priceOfMatches(this.#matchCounts);
  }

  /** The subscriptions and matches of a host with `maxBytes`; null: it has no limit. */
  #bytesOfLimited(host: string): number | null {
    if (this.#options.hostBytesMax(host) === Infinity) return null;
    return (this.#bytesByHost.get(host) ?? 0) + this.#priceOfMatches(this.#matchCountsByHost.get(host));
  }

  #fits(ownBytes: number, addedBytes: number): boolean {
    const isSmall = ownBytes + addedBytes <= smallOwnerBytes;
    const capacity = isSmall ? this.#heap.maxFor('subscriptions') : this.#heap.roomFor('subscriptions');
    const ofOthers = this.#subscribedBytes + this.#matchedBytes - ownBytes;
    return ownBytes + addedBytes <= ownerShare * (capacity - ofOthers);
  }

  #priceOf({ destination, attributes, options, idLength = 0 }: SessionSubscribeRequest): number {
    const [parts, nodes] = [splitComposite(destination), this.#nodes];
    const topics = parts.filter(isTopic).length;
    const queues = parts.length - topics;
    // The master compiles a selector for each queue, and the node once for all topics.
    const selectors = queues * nodes + Math.sign(topics);
    const browsed = options?.browser === true && parts.some(hasWildcard) ? this.#state().queues.size : 0;
    return (
      subscriptionBytes +
      browsed * bytesPerBrowsedQueue +
      (1 + nodes) * levelBytesOf(parts) +
      2 * idLength +
      (2 + nodes) * destination.length +
      topics * (prices.topic.atNode + nodes * prices.topic.atMaster) +
      queues * (prices.queue.atNode + nodes * prices.queue.atMaster) +
      selectors * bytesPerSelectorCharacter * (attributes?.selector.length ?? 0)
    );
  }

  #priceOfMatches(counts: MatchCounts | undefined): number {
    if (counts === undefined || counts.further + counts.selectorCharacters === 0) return 0;
    const { further: count, selectorCharacters } = counts;
    const { atNode, atMaster } = prices.match;
    return count * atNode + this.#nodes * (count * atMaster + selectorCharacters * bytesPerSelectorCharacter);
  }

  #count(charges: SessionCharges, host: string, bytes: number): void {
    charges.bytes += bytes;
    this.#subscribedBytes += bytes;
    addTo(this.#bytesByHost, host, bytes);
  }

  #countMatch({ destination, attributes }: Match, sign: 1 | -1): void {
    const queuesBefore = this.#matchesByQueue.size;
    addTo(this.#matchesByQueue, destination, sign);
    const further = this.#matchesByQueue.size === queuesBefore ? sign : 0;
    const characters = sign * (attributes?.selector.length ?? 0);
    if (further === 0 && characters === 0) return;
    const host = hostOf(destination);
    const ofHost = this.#matchCountsByHost.get(host) ?? { further: 0, selectorCharacters: 0 };
    for (const counts of [this.#matchCounts, ofHost]) {
      counts.further += further;
      counts.selectorCharacters += characters;
    }
    if (ofHost.further === 0 && ofHost.selectorCharacters === 0) this.#matchCountsByHost.delete(host);
    else this.#matchCountsByHost.set(host, ofHost);
  }
}

function addTo<Key>(sums: Map<Key, number>, key: Key, added: number): void {
  const sum = (sums.get(key) ?? 0) + added;
  if (sum === 0) sums.delete(key);
  else sums.set(key, sum);
}
