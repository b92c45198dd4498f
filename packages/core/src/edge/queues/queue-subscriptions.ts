import type { BrokerEffect, StoredDelivery } from '../../model/effects.ts';
import { unpackDelivery, unseenDelivery } from '../../model/packed-delivery.ts';
import { isLastDelivery } from '../../state/queues/last-delivery.ts';
import type { Queue } from '../../state/queues/queue.ts';
import type { SubscriptionDetails } from '../../model/status.ts';
import type { AttachedConsumer, ConsumerKey, ConsumerRequest, MasterMessage } from '../../protocol/messages.ts';
import type { EdgeContext } from '../edge-context.ts';
import { QueueSubscription } from './queue-subscription.ts';
import type { NewConsumer, PendingSettlements } from './queue-subscription.ts';
import type { SettlementBatch } from './settlement-batch.ts';
import type { EdgeSession } from '../sessions/edge-session.ts';
import { noConsumerAttributes } from '../../model/consumer-attributes.ts';
import { policyDestinationOf } from '../../model/destination-policy.ts';

/**
 * Queue subscriptions of this node's sessions with their unacknowledged messages. An ended subscription stays until its
 * last settlement is applied.
 */
export class QueueSubscriptions {
  readonly #context: EdgeContext;
  readonly #settlements: SettlementBatch;
  readonly #byKey = new Map<ConsumerKey, QueueSubscription>();
  /** Consumers that ended since the last `flush`. The master learns of them after their settlements. */
  #ended: ConsumerKey[] = [];
  /** The messages that clients have kept since the last `flush`. */
  readonly #newlyKept = new Map<QueueSubscription, number[]>();
  #lastKey = 0;
  #namedCount = 0;
  /**
   * Settlements that returned messages between the sending of an attachment and its acceptance. The attachment lists
   * these messages as held, so `handleAttached` must withdraw them. Null: no attachment is on its way.
   */
  #settledSinceAttach:
    | { readonly number: number; readonly consumer: ConsumerKey; readonly positions: readonly number[] }[]
    | null = null;

  constructor(context: EdgeContext, settlements: SettlementBatch) {
    this.#settlements = settlements;
    this.#context = context;
  }

  add(session: EdgeSession, asked: NewConsumer, subscription: number): QueueSubscription {
    const isTimed = asked.acknowledges === true && asked.isAckAutomatic !== true;
    const request = isTimed ? this.#withAckTimeout(asked) : asked;
    const { destination, prefetchMessages, prefetchBytes, window, attributes, declaration } = request;
    const key = this.nextKey();
    const consumer = new QueueSubscription(key, session, subscription, request);
    this.#byKey.set(key, consumer);
    if (window === 0) this.#namedCount++;
    const windows = { prefetchMessages, prefetchBytes, window };
    const client = this.#describeClient(consumer);
    this.#context.outbox.send({
      type: 'subscribe',
      consumer: key,
      destination,
      ...windows,
      attributes,
      declaration,
      ...client,
    });
    return consumer;
  }

  /** Returns a key that no consumer of this process has had. */
  nextKey(): ConsumerKey {
    return ++this.#lastKey;
  }

  #describeClient({
    acknowledges,
    isWorker,
    session,
    pulls,
  }: QueueSubscription): Pick<ConsumerRequest, 'client' | 'pull'> {
    const pull = pulls === null ? {} : { pull: pulls.key };
    if (!acknowledges) return pull;
    return { client: isWorker ? 'worker' : session.key, ...pull };
  }

  /** Takes the message out of the consumer's window. The master learns of it at the end of the turn. */
  keep(consumer: QueueSubscription, position: number): void {
    if (!consumer.noteKept(position) || this.#newlyKept.get(consumer)?.push(position) !== undefined) return;
    this.#newlyKept.set(consumer, [position]);
    this.#context.turns.add(this);
  }

  /**
   * Adds the `ackTimeout` of the queue's policy, unless the client has asked for a shorter one. The node does this, and
   * not the master, because `QueueSubscription.holds` needs the timeout too.
   */
  #withAckTimeout(request: NewConsumer): NewConsumer {
    const { destination, attributes, topic } = request;
    // The binding of a new durable subscription is not in the state yet.
    const { ackTimeout } = this.#context.options.policyOf(policyDestinationOf(destination, topic ?? null));
    if (ackTimeout >= (attributes?.ackTimeoutMs || Infinity)) return request;
    return { ...request, attributes: { ...(attributes ?? noConsumerAttributes), ackTimeoutMs: ackTimeout } };
  }

  /** `only`: the positions that the consumer has lost; null: all. */
  handleRevoked(key: ConsumerKey, only: ReadonlySet<number> | null, effects: BrokerEffect[]): void {
    const consumer = this.#byKey.get(key);
    if (only === null) consumer?.revoke();
    else consumer?.revokeSome(only);
    if (consumer?.isOpen !== true) return;
    const { session, subscription, parent, ledger } = consumer;
    const isLost = (position: number): boolean => only === null || only.has(position);
    const tags = parent?.tagsOf(consumer, isLost) ?? [...ledger.keys()].filter(isLost);
    effects.push({ type: 'revoked', session: session.id, subscription, tags });
  }

  /** The open subscriptions to the selected queues. */
  openOf(isSelected: (queue: string) => boolean): readonly QueueSubscription[] {
    return [...this.#byKey.values()].filter(({ isOpen, destination }) => isOpen && isSelected(destination));
  }

  get(key: ConsumerKey): QueueSubscription | undefined {
    return this.#byKey.get(key);
  }

  get count(): number {
    return this.#byKey.size;
  }

  /** The consumers of subscriptions to a single queue. */
  get namedCount(): number {
    return this.#namedCount;
  }

  /** False: there is no such consumer. */
  remove(key: ConsumerKey): boolean {
    if (this.#byKey.get(key)?.window === 0) this.#namedCount--;
    return this.#byKey.delete(key);
  }

  clear(): void {
    this.#byKey.clear();
    this.#namedCount = 0;
    this.#newlyKept.clear();
    this.#ended = [];
    this.#settledSinceAttach = null;
  }

  /**
   * Ends the subscription and returns the client's messages to the queue. `lost`: the connection broke, so the message
   * held longest counts a delivery. If a transaction is pending, `completeSettlements` completes the end.
   */
  end(consumer: QueueSubscription, how: 'clean' | 'lost'): void {
    // The consumers of a multi-queue subscription drain in steps, which may not have reached this one.
    if (consumer.parent?.returnsUnseen === true) this.reportDraining(consumer);
    consumer.close();
    if (consumer.isInTransaction) {
      consumer.pendingEnd = how;
      return;
    }
    consumer.pendingEnd = null;
    const held = consumer.listHeld(this.#context.state.queues.get(consumer.destination)?.list);
    if (how === 'lost') this.#settlements.add(consumer, { outcome: 'lost' }, held.slice(0, 1));
    this.#settlements.add(consumer, { outcome: 'return' }, held);
    consumer.ledger.clear();
    consumer.hasLeft = true;
    this.reportEnd(consumer.key);
  }

  /** The next `flush` tells the master that the consumer has ended. */
  reportEnd(key: ConsumerKey): void {
    this.#ended.push(key);
    this.#context.turns.add(this);
  }

  /** Tells the master if the consumer is draining. Each master must be told, once it knows the consumer. */
  reportDraining(consumer: QueueSubscription): void {
    if (!consumer.isDraining || consumer.hasLeft) return;
    const held = consumer.listForMaster(this.#context.state.queues.get(consumer.destination)?.list);
    const { returnsUnseen } = consumer.parent ?? consumer;
    const type = returnsUnseen ? 'drainUnseen' : consumer.acknowledges ? 'drainWorker' : 'drain';
    this.#context.outbox.send({ type, consumer: consumer.key, held });
  }

  /** Tells the master what an attachment does not say about the consumer. */
  reportAfterAttach(consumer: QueueSubscription): void {
    this.reportDraining(consumer);
    for (const position of consumer.listKept()) this.keep(consumer, position);
  }

  get hasWork(): boolean {
    return this.#ended.length > 0 || this.#newlyKept.size > 0;
  }

  /** Tells the master of kept messages, and of ended subscriptions, whose settlements have been sent before. */
  flush(): void {
    for (const [{ key }, positions] of this.#newlyKept)
      this.#context.outbox.send({ type: 'keep', consumer: key, positions });
    this.#newlyKept.clear();
    for (const key of this.#ended) this.#context.outbox.send({ type: 'unsubscribe', consumer: key });
    this.#ended = [];
  }

  /**
   * Completes the settlements of that number. `accepted` false: they were refused, and the client holds the messages as
   * before. `onEnded` is called for each ended subscription that was waiting only for these settlements.
   */
  completeSettlements(
    number: number,
    groups: readonly PendingSettlements[],
    accepted: boolean,
    onEnded: (consumer: QueueSubscription) => void,
  ): void {
    for (const group of groups) {
      const consumer = this.#byKey.get(group.consumer);
      if (consumer === undefined) continue;
      consumer.complete(group, accepted);
      // The master has put the messages of a refused transaction back into the window.
      if (!accepted) for (const position of consumer.listKept(group.positions)) this.keep(consumer, position);
      const removes = group.outcome === 'ack' || group.outcome === 'auto-ack' || group.outcome === 'discard';
      if (accepted && !removes)
        this.#settledSinceAttach?.push({ number, consumer: group.consumer, positions: group.positions });
      if (consumer.pendingEnd !== null) this.end(consumer, consumer.pendingEnd);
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
      if (number <= through) this.#context.outbox.send({ type: 'withdraw', consumer, positions });
    }
    this.#settledSinceAttach = null;
  }

  /**
   * The node's lease has expired, so other consumers take over the groups and exclusive places of its consumers. Tells
   * the workers which of these messages they have lost. Returns the other consumers that held such messages, which only
   * an ERROR can tell. A draining worker is among them, because no MESSAGE may follow the RECEIPT of its UNSUBSCRIBE.
   */
  revokeTurns(effects: BrokerEffect[]): readonly QueueSubscription[] {
    const untold: QueueSubscription[] = [];
    for (const consumer of this.#byKey.values()) {
      const positions = consumer.isOpen ? consumer.listHeldInTurn() : [];
      if (positions.length === 0) continue;
      if (!consumer.isWorker || consumer.isDraining) {
        untold.push(consumer);
        continue;
      }
      const { session, subscription, parent } = consumer;
      const lost = new Set(positions);
      const tags = parent?.tagsOf(consumer, (position) => lost.has(position)) ?? positions;
      effects.push({ type: 'revoked', cause: 'lease', session: session.id, subscription, tags });
    }
    return untold;
  }

  /** The node's lease has expired, and its clients' messages were returned to their queues. */
  expireLease(): void {
    for (const consumer of this.#byKey.values()) consumer.revoke();
  }

  /**
   * Lists the consumers for an attachment: those with a client or with settlements in flight. Others are removed and
   * passed to `forgotten`. Call it after the turn's settlements were proposed.
   */
  listForAttachment(forgotten: (consumer: QueueSubscription) => void): readonly AttachedConsumer[] {
    this.#ended = [];
    this.#settledSinceAttach = [];
    const listed: AttachedConsumer[] = [];
    for (const consumer of this.#byKey.values()) {
      const { key, hasLeft, destination, prefetchMessages, prefetchBytes, attributes, declaration, outstanding } =
        consumer;
      if (hasLeft && outstanding.length === 0) {
        this.remove(key);
        forgotten(consumer);
        continue;
      }
      consumer.isEndConfirmed = false;
      consumer.voidUnwritten();
      const held = consumer.listForMaster(this.#context.state.queues.get(destination)?.list);
      const [messages, window] = hasLeft || consumer.isDraining ? [0, 0] : [prefetchMessages, consumer.window];
      const request = { destination, prefetchMessages: messages, prefetchBytes, window, attributes, declaration };
      listed.push({ consumer: key, ...request, ...this.#describeClient(consumer), held });
      if (hasLeft) this.#ended.push(key);
    }
    return listed;
  }

  /** Turns the master's deliveries into effects, for open subscriptions and live messages. */
  deliver(
    { consumers, positions, sizes, counts }: Extract<MasterMessage, { type: 'deliver' }>,
    attachment: number,
    effects: BrokerEffect[],
  ): void {
    let consumer: QueueSubscription | undefined;
    let queue: Queue | undefined;
    for (let i = 0; i < consumers.length; i++) {
      const key = consumers[i]!;
      if (consumer?.key !== key) {
        consumer = this.#byKey.get(key);
        queue = consumer === undefined ? undefined : this.#context.state.queues.get(consumer.destination);
      }
      if (consumer === undefined) continue;
      const position = positions[i]! as StoredDelivery['position'];
      if (consumer.pulls === null ? !consumer.isReceiving : !this.#answersPull(consumer, position)) continue;
      const size = sizes[i]!;
      const { deliveryCount, redelivered } = unpackDelivery(counts[i]!);
      if (queue === undefined || !queue.list.find(position)) {
        this.#context.outbox.send({ type: 'undeliverable', consumer: key, position, size });
        consumer.pulls?.endTransit(false);
        continue;
      }
      const { list } = queue;
      // A message with a group or a delivery time is often overtaken by later messages, and so is one that another
      // consumer has returned unseen. Its order then shows no redelivery.
      const isInTurn = list.group === 0 && list.notBeforeMs === 0 && counts[i] !== unseenDelivery;
      const comesLate = isInTurn && consumer.isOutOfOrder(list.priority, position);
      effects.push({
        type: 'deliverStored',
        session: consumer.session.id,
        subscription: consumer.subscription,
        tag: consumer.parent === null ? position : consumer.parent.nextTag(),
        consumer: key,
        attachment,
        revocations: consumer.revocations,
        hasGroup: list.group !== 0,
        position,
        destination: consumer.destination,
        size,
        priority: list.priority,
        deadLetter: list.deadLetter && queue.foundDeadLetterForDelivery,
        key: queue.keys === null ? undefined : list.found.key,
        expiresAtMs: list.expiresAtMs,
        redelivered: comesLate || redelivered,
        deliveryCount,
        isLast: consumer.isWorker && this.#isLast(consumer, queue, deliveryCount),
        ackTimeoutMs: consumer.isWorker && consumer.acknowledges ? (consumer.attributes?.ackTimeoutMs ?? 0) : 0,
      });
    }
  }

  /** Handles the delivery for a grant. False: the client does not get the message. */
  #answersPull({ key, pulls, isReceiving, parent, destination }: QueueSubscription, position: number): boolean {
    const isWanted = pulls!.receive();
    parent?.pullTurn?.noteMessage(destination);
    if (!isWanted) this.#context.outbox.send({ type: 'giveBack', consumer: key, position });
    // A subscription to several queues goes on when one of its consumers has ended.
    else if (!isReceiving) pulls!.endTransit(false);
    return isWanted && isReceiving;
  }

  #isLast({ destination, attributes }: QueueSubscription, { list }: Queue, deliveryCount: number): boolean {
    const policy = this.#context.options.policyOf(destination);
    return isLastDelivery(destination, list, deliveryCount, policy, attributes?.maxDeliveries ?? policy.maxDeliveries);
  }

  /** Describes the open subscriptions to that queue; null: to all queues. */
  *describe(queue: string | null): Generator<SubscriptionDetails, void> {
    for (const consumer of this.#byKey.values()) {
      const { destination, isOpen, key, session, subscription } = consumer;
      if ((queue !== null && destination !== queue) || !isOpen) continue;
      const waiting = { waitingMessages: 0, waitingBytes: 0, droppedMessages: 0 };
      const about = { session: session.id, destination, subscription, consumer: key };
      yield { ...about, unsettled: consumer.unacknowledged, ...waiting };
    }
  }

  #removeIfDone({ key, hasLeft, isEndConfirmed, outstanding }: QueueSubscription): boolean {
    return hasLeft && isEndConfirmed && outstanding.length === 0 && this.remove(key);
  }
}
