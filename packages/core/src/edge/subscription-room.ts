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

interface SessionCharges {
  bytes: number;
  readonly bySubscription: Map<number, Charge>;
}

/**
 * Bounds the memory for the subscriptions of this node's clients. The limits of a connection do not: they multiply, and
 * so do the queues of a list or a pattern. The owners are each session, each virtual host with `maxBytes`, and the
 * *matches* together: the consumers of queues that a subscription does not name.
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
  #matchSelectorCharacters = 0;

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

  /** Takes the room for a subscription, or returns why there is none. */
  admit(session: EdgeSession, request: SessionSubscribeRequest): Refusal | null {
    const { subscription, destination } = request;
    const [bytes, host] = [this.#priceOf(request), hostOf(destination)];
    const charges = this.#bySession.get(session) ?? { bytes: 0, bySubscription: new Map<number, Charge>() };
    const ofHost = this.#bytesByHost.get(host) ?? 0;
    if (!this.#fits(this.#options.hostBytesMax(host) === Infinity ? charges.bytes : ofHost, bytes))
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
    const bytes = this.#priceOfMatches(Number(this.#matchesByQueue.has(queue)), selector.length);
    return bytes === 0 || this.#fits(this.#matchedBytes, bytes);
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
    return this.#priceOfMatches(this.#matches.size - this.#matchesByQueue.size, this.#matchSelectorCharacters);
  }

  #fits(ownBytes: number, addedBytes: number): boolean {
    const capacity = Math.max(roomBytesMin, roomShare * this.#options.heapBytesMax);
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

  #priceOfMatches(count: number, selectorCharacters: number): number {
    const { atNode, atMaster } = prices.match;
    return count * atNode + this.#nodes * (count * atMaster + selectorCharacters * bytesPerSelectorCharacter);
  }

  #count(charges: SessionCharges, host: string, bytes: number): void {
    charges.bytes += bytes;
    this.#subscribedBytes += bytes;
    addTo(this.#bytesByHost, host, bytes);
  }

  #countMatch({ destination, attributes }: Match, sign: 1 | -1): void {
    addTo(this.#matchesByQueue, destination, sign);
    this.#matchSelectorCharacters += sign * (attributes?.selector.length ?? 0);
  }
}

function addTo(sums: Map<string, number>, key: string, added: number): void {
  const sum = (sums.get(key) ?? 0) + added;
  if (sum === 0) sums.delete(key);
  else sums.set(key, sum);
}
