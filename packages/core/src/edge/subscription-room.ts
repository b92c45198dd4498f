import { hostOf, isTopic } from '@lockstep/kernel';

import { splitComposite } from '../model/destinations/composite.ts';
import { hasWildcard } from '../model/destinations/destination-pattern.ts';
import type { BrokerOptions } from '../model/options.ts';
import { storeFull } from '../model/refusals.ts';
import type { Refusal } from '../model/requests.ts';
import type { ConsumerRequest } from '../protocol/messages.ts';
import { levelBytesOf } from '../state/costs.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import type { EdgeSession, SessionSubscribeRequest } from './edge-session.ts';

/** The room, as a part of `BrokerOptions.heapBytesMax`, and its minimum. */
const roomShare = 0.5;
const roomBytesMin = 16 * 1024 * 1024;
/**
 * The state and the subscriptions cannot both have their whole share. The state gives up what subscriptions take beyond
 * the first part, and leaves them the second. The difference is for the workers of a full broker.
 */
const unborrowedShare = 1 / 6;
const besideStateShare = 1 / 4;
/** The master sees only its own subscriptions. An owner this small fits also at a node that has more of them. */
const smallOwnerBytes = 64 * 1024;
/** An owner may take this part of what the others leave, so that workers can still subscribe. */
const ownerShare = 0.8;

/** Approximate memory in bytes. The master keeps its part for the clients of all nodes. */
const subscriptionBytes = 2048;
const prices = {
  topic: { atNode: 512, atMaster: 256 },
  queue: { atNode: 1024, atMaster: 3072 },
  /** The account of the state has the queue itself. */
  match: { atNode: 1024, atMaster: 1024 },
} as const;
const bytesPerSelectorCharacter = 16;
/** A browser of a pattern lists the names of its queues. */
const bytesPerBrowsedQueue = 48;
/** A delivery that is not settled, in the ledgers of the session, the node and the master. */
const deliveryBytes = 360;
/** Deliveries get what the state and the subscriptions leave of `heapBytesMax`, and at least this part of it. */
const deliveryShareMin = 1 / 6;
/** A window may take this part of that minimum, so that a worker always fits. No number in a header is reduced. */
const windowShare = 0.9;
const windowMessagesMin = 65_535;

type Match = Pick<ConsumerRequest, 'destination' | 'attributes'>;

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
  /** A snapshot replaces the state. */
  readonly #state: () => ReplicatedState;
  readonly #bySession = new Map<EdgeSession, SessionCharges>();
  readonly #bytesByHost = new Map<string, number>();
  #subscribedBytes = 0;
  readonly #matches = new Set<Match>();
  readonly #matchesByQueue = new Map<string, number>();
  readonly #matchCounts: MatchCounts = { further: 0, selectorCharacters: 0 };
  readonly #matchCountsByHost = new Map<string, MatchCounts>();

  constructor(options: BrokerOptions, state: () => ReplicatedState) {
    this.#options = options;
    this.#state = state;
  }

  /** The largest prefetch window, in messages. */
  get windowMessagesMax(): number {
    const bytes = windowShare * deliveryShareMin * this.#options.heapBytesMax;
    return Math.max(windowMessagesMin, Math.floor(bytes / deliveryBytes));
  }

  /** How many unsettled deliveries all subscriptions together may have. Their windows add up to far more. */
  get deliveriesMax(): number {
    const used = this.#state().costs.all.heapBytes + this.#subscribedBytes + this.#matchedBytes;
    return Math.max(this.windowMessagesMax / windowShare, (this.#options.heapBytesMax - used) / deliveryBytes);
  }

  /** The part of `heapBytesMax` that the state must leave to the subscriptions. */
  get borrowedBytes(): number {
    const unborrowed = Math.max(roomBytesMin, unborrowedShare * this.#options.heapBytesMax);
    return Math.max(0, this.#subscribedBytes + this.#matchedBytes - unborrowed);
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
    const { heapBytesMax } = this.#options;
    const stateBytes = ownBytes + addedBytes <= smallOwnerBytes ? 0 : this.#state().costs.all.heapBytes;
    const left = Math.max(0, heapBytesMax - stateBytes) + besideStateShare * heapBytesMax;
    const capacity = Math.max(roomBytesMin, Math.min(roomShare * heapBytesMax, left));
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
    if (counts === undefined) return 0;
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

function addTo(sums: Map<string, number>, key: string, added: number): void {
  const sum = (sums.get(key) ?? 0) + added;
  if (sum === 0) sums.delete(key);
  else sums.set(key, sum);
}
