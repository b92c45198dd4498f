import { outcomeCode } from '../model/commands/format.ts';
import { isClientDestination } from '../model/destinations/client-id.ts';
import { isRecord } from '../model/destinations/records.ts';
import type { BrokerEffect, StoredDelivery } from '../model/effects.ts';
import { unpackDelivery } from '../model/packed-delivery.ts';
import type { Settlement } from '../model/requests.ts';
import type { ReplicatedLinkState } from '../state/replicated-link-state.ts';
import type { Bindings } from '../state/bindings.ts';
import type { MessageStore } from '../state/message-store.ts';
import type { Queue } from '../state/queue.ts';
import type { QueueMessages } from '../state/queue-messages.ts';
import type { SubscriptionDetails } from '../model/status.ts';
import type { AttachedConsumer, ConsumerKey, MasterMessage } from '../stream/messages.ts';
import type { NodeOutbox } from './node-outbox.ts';
import { QueueSubscription } from './queue-subscription.ts';
import type { MemoryGroup } from '../stream/messages.ts';
import type { InFlightSettlementGroup } from './queue-subscription.ts';
import { toTopicDelivery } from '../stream/to-topic-delivery.ts';
import type { EdgeSession } from './edge-session.ts';

/**
 * Maximum positions per settle command. The command is applied in one turn and stays far below 1 MiB, however scattered
 * the positions are.
 */
const settlePositionsMax = 4000;

/** All outcomes that clients choose, except `delay`, which is collected by delay. */
const outcomes = (['ack', 'requeue', 'dead-letter', 'discard', 'return'] as const).map(
  (name) => [name, outcomeCode[name]] as const,
);

/** The parts of the replicated state that consumers read. */
export interface QueueLookup {
  readonly applied: number;
  readonly bindings: Pick<Bindings, 'get' | 'of' | 'all' | 'keeps' | 'ownersOf'>;
  readonly links: Pick<ReplicatedLinkState, 'hasRemoteDemand' | 'hasLinked'>;
  readonly queues: ReadonlyMap<string, Pick<Queue, 'list' | 'foundWasDelivered'>>;
  /** `filledQueues`: null if no subscription needs them. */
  readonly messages: Pick<MessageStore, 'filledQueues'>;
}

/**
 * Queue subscriptions of this node's sessions with their unacknowledged messages. An ended subscription stays until its
 * last settlement is applied.
 */
export class QueueSubscriptions {
  readonly #outbox: NodeOutbox;
  readonly #holdsSettling: (settling: boolean) => boolean;
  readonly #byKey = new Map<ConsumerKey, QueueSubscription>();
  /** Consumers with settlements of this turn. */
  #withSettlements: QueueSubscription[] = [];
  /** Consumers that ended since the last `sendUnsubscribes`. The master learns of them after their settlements. */
  #ended: QueueSubscription[] = [];
  #lastKey = 0;
  /**
   * Settlements that were applied while the master had not accepted the attachment, which lists their messages as held.
   */
  #settledSinceAttach:
    | { readonly number: number; readonly consumer: ConsumerKey; readonly positions: readonly number[] }[]
    | null = null;

  /** `holdsSettling`: `StreamRules.heldForAttach`. */
  constructor(outbox: NodeOutbox, holdsSettling: (settling: boolean) => boolean) {
    this.#outbox = outbox;
    this.#holdsSettling = holdsSettling;
  }

  add(
    session: EdgeSession,
    request: Omit<AttachedConsumer, 'consumer' | 'held' | 'heldInMemory'>,
    subscription: number,
  ): QueueSubscription {
    const { destination, prefetchMessages, prefetchBytes, window, attributes, binding } = request;
    const key = ++this.#lastKey;
    const consumer = new QueueSubscription(key, session, subscription, request);
    this.#byKey.set(key, consumer);
    const windows = { prefetchMessages, prefetchBytes, window };
    this.#outbox.send({ type: 'subscribe', consumer: key, destination, ...windows, attributes, binding });
    return consumer;
  }

  confirmClient({ key: consumer }: QueueSubscription): void {
    this.#outbox.send({ type: 'living', consumer });
  }

  /** Another session has requested the client-id that this consumer holds. */
  handleContested(key: ConsumerKey, effects: BrokerEffect[]): void {
    const holder = this.#byKey.get(key);
    if (holder?.isOpen === true) effects.push({ type: 'contested', session: holder.session.id });
  }

  /** Client-ids that the master has not granted yet. */
  pendingClaims(): readonly QueueSubscription[] {
    return [...this.#byKey.values()].filter(
      ({ token, isOpen, destination }) => token !== null && isOpen && isClientDestination(destination),
    );
  }

  get(key: ConsumerKey): QueueSubscription | undefined {
    return this.#byKey.get(key);
  }

  remove(key: ConsumerKey): void {
    this.#byKey.delete(key);
  }

  clear(): void {
    this.#byKey.clear();
    this.#withSettlements = [];
    this.#ended = [];
    this.#settledSinceAttach = null;
  }

  /** Settles messages; returns how many of them the client held. */
  settle(consumer: QueueSubscription, { outcome, delayMs = 0, tags }: Settlement): number {
    let settled = 0;
    for (const tag of tags) if (consumer.settle(tag, outcomeCode[outcome], delayMs)) settled++;
    if (settled > 0) this.#markWithSettlements(consumer);
    return settled;
  }

  /** Settles those of the messages that only the master's memory holds, without the log. */
  settleFromMemory(consumer: QueueSubscription, { outcome, delayMs, tags }: Settlement): void {
    if (consumer.heldInMemory.size === 0) return;
    const positions = consumer.takeFromMemory(tags);
    if (positions.length === 0) return;
    const group = { consumer: consumer.key, outcome, positions };
    this.settleInMemory([delayMs === undefined ? group : { ...group, delayMs }]);
  }

  settleInMemory(groups: readonly MemoryGroup[]): void {
    for (const group of groups) this.#outbox.send({ type: 'settleInMemory', ...group });
  }

  /**
   * Ends the subscription and returns the client's messages to the queue. `lost`: the connection broke, so the message
   * held longest counts a delivery. If a transaction is pending, `QueueSubscriptions.settled` completes the end.
   */
  end(consumer: QueueSubscription, how: 'clean' | 'lost', queues: QueueLookup): void {
    consumer.close();
    if (consumer.isInTransaction) {
      consumer.pendingEnd = how;
      return;
    }
    consumer.pendingEnd = null;
    const list = queues.queues.get(consumer.destination)?.list;
    let lost = how === 'lost';
    for (const position of consumer.drain()) {
      if (list === undefined || !list.find(position) || !consumer.isStillOwn(position, list.count)) continue;
      consumer.returnMessage(position, lost ? outcomeCode.requeue : outcomeCode.return);
      this.#markWithSettlements(consumer);
      lost = false;
    }
    consumer.hasLeft = true;
    this.#ended.push(consumer);
  }

  /** Returns the settlements of this turn as groups, which are then in flight; null: there are none left. */
  takeGathered(): readonly InFlightSettlementGroup[] | null {
    if (this.#withSettlements.length === 0) return null;
    const groups: InFlightSettlementGroup[] = [];
    let positionsLeft = settlePositionsMax;
    while (this.#withSettlements.length > 0) {
      const consumer = this.#withSettlements[this.#withSettlements.length - 1]!;
      for (const [name, code] of outcomes) {
        const group = consumer.takeGathered(code, name, positionsLeft);
        if (group === null) continue;
        groups.push(group);
        positionsLeft -= group.positions.length;
        if (positionsLeft === 0) return groups;
      }
      for (
        let group = consumer.takeDelayed(positionsLeft);
        group !== null;
        group = consumer.takeDelayed(positionsLeft)
      ) {
        groups.push(group);
        positionsLeft -= group.positions.length;
        if (positionsLeft === 0) return groups;
      }
      consumer.finishGathering();
      this.#withSettlements.pop();
    }
    return groups.length === 0 ? null : groups;
  }

  /** Tells the master of ended subscriptions. Their settlements have been sent before. */
  sendUnsubscribes(): void {
    if (this.#ended.length === 0) return;
    for (const { key } of this.#ended) this.#outbox.send({ type: 'unsubscribe', consumer: key });
    this.#ended = [];
  }

  /**
   * Completes the settlements of that number. `accepted` false: they were refused, and the client holds the messages as
   * before. `onEnded` is called for subscriptions that have only waited for them.
   */
  completeSettlements(
    number: number,
    groups: readonly InFlightSettlementGroup[],
    accepted: boolean,
    queues: QueueLookup,
    onEnded: (consumer: QueueSubscription) => void,
  ): void {
    for (const group of groups) {
      const consumer = this.#byKey.get(group.consumer);
      if (consumer === undefined) continue;
      consumer.removeGroup(group);
      const removes = group.outcome === 'ack' || group.outcome === 'discard';
      if (accepted && !removes)
        this.#settledSinceAttach?.push({ number, consumer: group.consumer, positions: group.positions });
      if (!accepted) consumer.restore(group.positions, group.late);
      if (consumer.pendingEnd !== null) this.end(consumer, consumer.pendingEnd, queues);
      if (this.#removeIfDone(consumer)) onEnded(consumer);
    }
  }

  /** The master has confirmed the end of the subscription. */
  confirmEnd(consumer: QueueSubscription): void {
    consumer.isEndConfirmed = true;
    this.#removeIfDone(consumer);
  }

  /** The master has accepted the attachment and ignores numbers up to `through`. */
  handleAttached(through: number): void {
    for (const { number, consumer, positions } of this.#settledSinceAttach ?? []) {
      if (number <= through) this.#outbox.send({ type: 'release', consumer, positions });
    }
    this.#settledSinceAttach = null;
  }

  /** The node's lease has expired, and its clients' messages were returned to their queues. */
  expireLease(): void {
    for (const consumer of this.#byKey.values()) consumer.expireLease();
  }

  /**
   * Lists the consumers for an attachment: those with a client or with settlements in flight. Others are removed and
   * passed to `forgotten`. Call it after the turn's settlements were gathered.
   */
  listForAttachment(
    queues: QueueLookup,
    forgotten: (consumer: QueueSubscription) => void,
  ): readonly AttachedConsumer[] {
    this.#ended = [];
    this.#settledSinceAttach = [];
    const listed: AttachedConsumer[] = [];
    for (const consumer of this.#byKey.values()) {
      const { key, hasLeft, destination, prefetchMessages, prefetchBytes, attributes, binding, outstanding } = consumer;
      if (hasLeft && outstanding.length === 0) {
        this.#byKey.delete(key);
        forgotten(consumer);
        continue;
      }
      consumer.isEndConfirmed = false;
      consumer.voidUnwritten();
      const held = this.#listHeld(consumer, queues);
      const [messages, window] = hasLeft ? [0, 0] : [prefetchMessages, consumer.window];
      const request = { destination, prefetchMessages: messages, prefetchBytes, window, attributes, binding };
      listed.push({ consumer: key, ...request, held, heldInMemory: [...consumer.heldInMemory] });
      if (hasLeft) this.#ended.push(consumer);
    }
    return listed;
  }

  /** Turns the master's deliveries into effects, for open subscriptions and live messages. */
  deliver(
    { consumers, positions, sizes, counts }: Extract<MasterMessage, { type: 'deliver' }>,
    queues: QueueLookup,
    attachment: number,
    effects: BrokerEffect[],
  ): void {
    let consumer: QueueSubscription | undefined;
    let list: QueueMessages | undefined;
    for (const [i, key] of consumers.entries()) {
      if (consumer?.key !== key) {
        consumer = this.#byKey.get(key);
        list = consumer === undefined ? undefined : queues.queues.get(consumer.destination)?.list;
      }
      if (consumer === undefined || !consumer.isOpen) continue;
      const position = positions[i]! as StoredDelivery['position'];
      const size = sizes[i]!;
      const { deliveryCount, redelivered } = unpackDelivery(counts[i]!);
      if (list === undefined || !list.find(position)) {
        this.#outbox.send({ type: 'undeliverable', consumer: key, position, size });
        continue;
      }
      // Messages with a group or a delivery time usually arrive behind later ones.
      const isInTurn = list.group === 0 && list.notBeforeMs === 0;
      const comesLate = isInTurn && consumer.isOutOfOrder(list.priority, position);
      effects.push({
        type: 'deliverStored',
        session: consumer.session.id,
        subscription: consumer.subscription,
        tag: consumer.parent === null ? position : consumer.parent.nextTag(),
        consumer: key,
        attachment,
        position,
        destination: consumer.destination,
        size,
        priority: list.priority,
        deadLetter: list.deadLetter,
        expiresAtMs: list.expiresAtMs,
        redelivered: comesLate || redelivered,
        deliveryCount,
      });
    }
  }

  /** Delivers a message that only the master's memory holds, if the subscription is open. */
  deliverFromMemory(message: Extract<MasterMessage, { type: 'deliverFromMemory' }>, effects: BrokerEffect[]): void {
    const { consumer: key, position, counts, epoch, number } = message;
    const consumer = this.#byKey.get(key);
    // The master returns the message to the queue when it learns that the subscription has ended.
    if (consumer === undefined || !consumer.isOpen) return;
    consumer.holdInMemory(position);
    const { session, subscription, parent } = consumer;
    const tag = parent === null ? position : parent.nextTag();
    parent?.recordWritten(tag, consumer, position);
    effects.push({
      type: 'deliver',
      session: session.id,
      subscription,
      tag,
      message: toTopicDelivery(epoch, number, message),
      ...unpackDelivery(counts),
    });
  }

  /** Describes the open subscriptions to that queue; null: to all queues. */
  *describe(queue: string | null): Generator<SubscriptionDetails, void> {
    for (const consumer of this.#byKey.values()) {
      const { destination, isOpen, key, session, subscription } = consumer;
      if ((queue !== null && destination !== queue) || !isOpen) continue;
      if (isClientDestination(destination) || isRecord(destination)) continue;
      const waiting = { waitingMessages: 0, waitingBytes: 0, droppedMessages: 0 };
      const about = { session: session.id, destination, subscription, consumer: key };
      yield { ...about, unsettled: consumer.unacknowledged.length, ...waiting };
    }
  }

  #listHeld(consumer: QueueSubscription, { queues }: QueueLookup): number[] {
    const list = queues.get(consumer.destination)?.list;
    if (list === undefined) return [];
    const isHeld = (position: number): boolean => list.find(position) && consumer.isStillOwn(position, list.count);
    const held = this.#holdsSettling(false) ? consumer.unacknowledged.filter(isHeld) : [];
    if (!this.#holdsSettling(true)) return held;
    for (const { positions, late } of consumer.outstanding) {
      for (const position of positions) if (isHeld(position) && !late.has(position)) held.push(position);
    }
    return held;
  }

  #markWithSettlements(consumer: QueueSubscription): void {
    if (consumer.hasGatheredSettlements) return;
    consumer.hasGatheredSettlements = true;
    this.#withSettlements.push(consumer);
  }

  #removeIfDone({ key, hasLeft, isEndConfirmed, outstanding, hasGatheredSettlements }: QueueSubscription): boolean {
    return hasLeft && isEndConfirmed && outstanding.length === 0 && !hasGatheredSettlements && this.#byKey.delete(key);
  }
}
