import { hostOf, isTopic } from '@lockstep/kernel';

import { splitComposite } from '../model/destinations/composite.ts';
import type { BrokerOptions } from '../model/options.ts';
import { storeFull } from '../model/refusals.ts';
import type { Refusal } from '../model/requests.ts';
import type { ConsumerRequest } from '../protocol/messages.ts';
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
  readonly #bySession = new Map<EdgeSession, SessionCharges>();
  readonly #bytesByHost = new Map<string, number>();
  #subscribedBytes = 0;
  readonly #matches = new Set<Match>();
  readonly #matchesByQueue = new Map<string, number>();
  #matchSelectorCharacters = 0;

  constructor(options: BrokerOptions) {
    this.#options = options;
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

  #priceOf({ destination, attributes, idLength = 0 }: SessionSubscribeRequest): number {
    const [parts, nodes] = [splitComposite(destination), this.#nodes];
    const topics = parts.filter(isTopic).length;
    const queues = parts.length - topics;
    // The master compiles a selector for each queue, and the node once for all topics.
    const selectors = queues * nodes + Math.sign(topics);
    return (
      subscriptionBytes +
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
