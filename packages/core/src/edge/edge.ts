import type { DestinationPolicy } from '../model/destination-policy.ts';
import { bareName, inHostOf, isDurableQueue, queueNamed } from '@lockstep/kernel';
import type { LogPosition, SessionId, Steps } from '@lockstep/kernel';
import type { AdvisoryEvent } from '../model/advisories.ts';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import { splitComposite } from '../model/destinations/composite.ts';
import type { BrokerEffect, StoredDelivery } from '../model/effects.ts';
import type { BrokerOptions } from '../model/options.ts';
import { notUnacknowledged, overloaded } from '../model/refusals.ts';
import type { Refusal, Request } from '../model/requests.ts';
import type {
  DestinationSendStatus,
  StreamReading,
  SubscriberDetails,
  SubscriptionDetails,
  TopicStatus,
} from '../model/status.ts';
import { isSameDeclaration } from '../model/declaration-encoding.ts';
import type { TransactionPart } from '../state/nodes/proposal-sequence-state.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import type { MasterMessage, NodeMessage, NodePressure } from '../protocol/messages.ts';
import type { ReliefScope } from './topics/topic-fan-out.ts';
import { boundQueueOf } from './declarations/bound-queue.ts';
import type { EdgeOptions } from './edge-context.ts';
import { EdgeParts } from './edge-parts.ts';
import { EdgeSessions } from './sessions/edge-sessions.ts';
import { localAttachment } from './queues/local-copy-subscription.ts';
import { MasterAttachment } from './nodes/master-attachment.ts';
import type { SubscribedSource } from './sessions/edge-session.ts';
import type { SlowedHost } from './limits/id-pace.ts';
import { sendStatusOf } from './limits/queue-capacity.ts';
import type { KeyResult } from '../model/message-key.ts';

/**
 * The edge of the broker, on every node: its sessions' requests, its proposal sequence, and its consumers with their
 * unacknowledged messages. It sends ordered `NodeMessage`s to the master and receives `MasterMessage`s. The outcomes of
 * durable requests come from the node's own log. Effects are appended to the array that the caller passes, which is not
 * kept.
 */
export class Edge {
  /** Set while the node's lease may have expired. `confirmDelivery` then refuses the master's deliveries. */
  holdsBack = false;
  readonly #options: EdgeOptions;
  readonly #parts: EdgeParts;
  readonly #sessions: EdgeSessions;
  readonly #attachment: MasterAttachment;
  /** The number of the last attachment during which `holdsBack` has voided a delivery. */
  #heldBackIn = -1;

  constructor(state: ReplicatedState, names: DestinationNames, options: EdgeOptions) {
    this.#options = options;
    this.#parts = new EdgeParts(state, names, options, (...args) => this.#sessions.closeSlow(...args));
    this.#sessions = new EdgeSessions(this.#parts);
    this.#attachment = new MasterAttachment(this.#parts, this.#sessions);
    const { turns, multiQueue, localCopies, topics, settlements, consumers, cancellations, sequence } = this.#parts;
    turns.setOrder([
      this.#attachment,
      this.#sessions.temporaries,
      this.#parts.bare,
      multiQueue,
      this.#parts.readers,
      this.#parts.readers.pace,
      this.#sessions.gate,
      localCopies,
      topics,
      settlements,
      consumers,
      this.#parts.pulls,
      cancellations,
      this.#parts.branches,
      sequence.publications,
    ]);
  }

  /** Handles a session's request, whether attached or not. The caller may reuse its bytes afterwards. */
  handle(request: Request, effects: BrokerEffect[]): void {
    if (request.type === 'claim' && !this.#attachment.isAccepted) {
      const { session, token } = request;
      effects.push({ type: 'reply', session, token, refusal: overloaded('CONNECT') });
    } else this.#sessions.handle(request, effects);
  }

  /**
   * A shortcut that settles topic messages with `ack:auto`, without a reply or a `flush`. It applies only if no message
   * waits for room in the subscription's window. Otherwise it changes nothing and returns false.
   */
  releaseCopies(session: SessionId, subscription: number, tags: readonly number[]): boolean {
    const consumer = this.#sessions.findSubscription(session, subscription);
    if (consumer?.kind !== 'topic' || consumer.replay !== null || consumer.hasWaiting) return false;
    for (const tag of tags) consumer.settle(tag, 'auto-ack', this.#options.policyOf);
    return true;
  }

  /** Applies the node's memory pressure. If the pressure has changed, the caller must run another turn. */
  setPressure({ freezesWindows, refusesConsumers }: NodePressure): void {
    const { freeze, topics, localCopies } = this.#parts;
    if (freeze.isOn === freezesWindows && this.#parts.refusesConsumers === refusesConsumers) return;
    freeze.isOn = freezesWindows;
    this.#parts.refusesConsumers = refusesConsumers;
    this.#attachment.reportPressure();
    if (freezesWindows) return;
    topics.wakeAll();
    localCopies.wakeAll();
  }

  /** The number of this node's declarations, and subscriptions to a single queue. The master has an entry for each. */
  get namedConsumers(): number {
    return this.#parts.consumers.namedCount + this.#parts.declarations.byKey.size;
  }

  /** The number of consumers that this node's patterns have, one for each of their queues. */
  get matchedConsumers(): number {
    const { count, namedCount } = this.#parts.consumers;
    return count - namedCount;
  }

  /** Returns the approximate memory for the topic messages of each session that has some. */
  topicBytesBySession(): ReadonlyMap<SessionId, number> {
    const sums = new Map<SessionId, number>();
    for (const { consumer, bytes } of this.#parts.topics.holdings())
      sums.set(consumer.session, (sums.get(consumer.session) ?? 0) + bytes);
    return sums;
  }

  /** Frees memory that topic messages keep alive without using it. Clients notice nothing. */
  compactTopics(): Steps {
    return this.#parts.topics.compact();
  }

  /** Moves topic messages from memory to the spool, if they take a notable part of it. Another turn must follow. */
  evictTopics(): void {
    this.#parts.topics.evict();
  }

  /**
   * The node has no room for the session's output, or has room again. Its topic messages meanwhile wait as if its
   * windows were full. Another turn must follow the end of the wait.
   */
  holdUpTopics(session: SessionId, isHeldUp: boolean): void {
    for (const one of this.#sessions.subscriptionsOf(session)) {
      const consumer = one.kind === 'multi-queue' ? one.topic : one;
      if (consumer?.kind === 'topic') this.#parts.topics.holdUp(consumer, isHeldUp);
    }
  }

  /**
   * If the subscribers in `scope` together hold more than `keptBytes`, treats those that hold the most as slow
   * subscribers. Another turn must follow.
   */
  relieveTopics(scope: ReliefScope, keptBytes: number, effects: BrokerEffect[]): void {
    this.#parts.topics.relieve(scope, keptBytes, effects);
  }

  /** Ends a session with an ERROR, because this node is out of memory. Another turn must follow. */
  closeForMemory(session: SessionId, message: string, effects: BrokerEffect[]): void {
    this.#sessions.closeOverloaded(session, { code: 'refused', message }, effects);
  }

  /**
   * Call this method as soon as permissions have changed. `recheckAccess` for each session can follow in later turns.
   */
  noteAccessChange(): void {
    this.#parts.multiQueue.noteAccessChange();
  }

  /** The permissions of the session's client have changed: see `BrokerOptions.mayRead`. */
  recheckAccess(session: SessionId): void {
    this.#sessions.recheckAccess(session);
  }

  /**
   * Confirms a delivery right before it is written to its client, which then holds the message. False: the delivery is
   * void, because its attachment or subscription has ended, it is revoked, or the message has expired or does not
   * match. The caller then drops the delivery; the next `flush` may deliver other messages.
   */
  confirmDelivery(delivery: StoredDelivery, record: Uint8Array): boolean {
    const { attachment, consumer: key, priority, position, expiresAtMs, deliveryCount } = delivery;
    const { localCopies, consumers, multiQueue, outbox } = this.#parts;
    if (attachment === localAttachment) return localCopies.confirmDelivery(delivery, record);
    const consumer = attachment === this.#attachment.number ? consumers.get(key) : undefined;
    if (consumer === undefined || !consumer.isReceiving || !multiQueue.confirmAccess(consumer))
      return this.#dropDelivery(delivery);
    if (delivery.revocations === consumer.revocations) consumer.revokedAt = null;
    else if (consumer.isRevokedSince(delivery.revocations!, position)) return this.#dropDelivery(delivery);
    // A pull stays in transit until the next attachment, because each further delivery would be held back too.
    if (this.holdsBack) {
      this.#heldBackIn = attachment;
      return false;
    }
    if (expiresAtMs !== 0 && expiresAtMs <= this.#options.wallMs()) {
      outbox.send({ type: 'release', consumer: key, positions: [position] });
      return this.#dropDelivery(delivery);
    }
    consumer.noteWritten(delivery.tag, position, deliveryCount, priority);
    if (delivery.hasGroup === true) consumer.noteGrouped(position);
    consumer.pulls?.endTransit(true);
    return true;
  }

  /** The pull that the delivery has answered waits again. Its consumer may be gone, while its subscription goes on. */
  #dropDelivery({ attachment, session, subscription }: StoredDelivery): false {
    if (attachment === this.#attachment.number)
      this.#sessions.findSubscription(session, subscription)?.pulls?.endTransit(false);
    return false;
  }

  /** True if `holdsBack` has voided a delivery. The master learns of that only when the node attaches again. */
  get hasHeldBack(): boolean {
    return this.#heldBackIn === this.#attachment.number;
  }

  /**
   * Called instead of `confirmDelivery` if the record can't be read. False: as far as this node knows, the message no
   * longer exists.
   */
  handleUndeliverable(delivery: StoredDelivery): boolean {
    const { attachment, consumer, destination, position, size } = delivery;
    const { localCopies, consumers, outbox, state } = this.#parts;
    if (attachment === localAttachment) {
      localCopies.skip(delivery);
      return false;
    }
    if (attachment === this.#attachment.number && consumers.get(consumer)?.isOpen === true) {
      outbox.send({ type: 'undeliverable', consumer, position, size });
    }
    this.#dropDelivery(delivery);
    return state.queues.get(destination)?.list.find(position) === true;
  }

  /**
   * Publishes an advisory about an event on this node. Has no effect without subscribers to advisories or without a
   * master.
   */
  publishAdvisory(event: AdvisoryEvent): void {
    this.#parts.advisories.publish(event);
  }

  /** True between `attach` and `detach`. */
  get isAttached(): boolean {
    return this.#attachment.isOpen;
  }

  /** True once the master has accepted the attachment, and this node has caught up with it. */
  get isAccepted(): boolean {
    return this.#attachment.isAccepted;
  }

  /**
   * A connection to the master is open. `takeMessages` returns what to send first: `open`, or `attach` and the requests
   * in flight.
   */
  attach(effects: BrokerEffect[]): void {
    this.#options.onAttach();
    this.#attachment.open(effects);
  }

  /**
   * The connection to the master is lost. Sessions stay, and their requests wait; deliveries not yet written to a
   * client are void. Has no effect while detached.
   */
  detach(effects: BrokerEffect[]): void {
    this.#attachment.close(effects);
  }

  /** True if more may be read from this node's clients: the master's window has room for SENDs. */
  get isAccepting(): boolean {
    return this.#attachment.hasCapacity;
  }

  /** The reason why the node does not accept messages, as text for operators. */
  get blockedReason(): string {
    return this.#attachment.blockedReason;
  }

  /** See `BrokerOptions.policyOf`. */
  policyOf(destination: string): DestinationPolicy {
    return this.#options.policyOf(destination);
  }

  /** See `StreamReaders.isStream`. */
  isStream(queue: string): boolean {
    return this.#parts.readers.isStream(queue);
  }

  /** The policies have changed. Another turn must follow. */
  handlePolicyChange(): void {
    this.#parts.sequence.handlePolicyChange();
    this.#parts.readers.checkAll();
  }

  /** See `BrokerPort.hasQueueLimits`. */
  get hasQueueLimits(): boolean {
    return this.#options.hasQueueLimits() || this.#parts.idPace.isSlowing;
  }

  /** The virtual hosts whose producers have lately waited for the memory of duplicate ids. */
  listSlowedHosts(): readonly SlowedHost[] {
    return this.#parts.idPace.listSlowed();
  }

  /** Describes limits for senders to that destination, on a node that accepts messages. Null: there are none. */
  sendStatusOf(destination: string): DestinationSendStatus | null {
    const ofIds = this.#parts.idPace.sendStatusOf(destination);
    if (ofIds !== null) return ofIds;
    if (this.#options.hasQueueLimits()) {
      for (const part of splitComposite(destination)) {
        const status = sendStatusOf(this.#parts, part, this.#parts.sequence.queueAmounts.get(part));
        if (status !== null) return status;
      }
    }
    const reason = this.#attachment.windowReason;
    return reason === '' ? null : { isFull: false, reason };
  }

  /** Proposals and requests of this node's clients that wait for the log or the master. */
  get outstanding(): number {
    const { sequence, settlements, multiQueue } = this.#parts;
    return sequence.size + sequence.publications.size + settlements.requests + multiQueue.unfinishedTasks;
  }

  /** Returns a test of whether this node has applied all that it has proposed so far. */
  watchProposals(): () => boolean {
    const { sequence } = this.#parts;
    const { lastNumber } = sequence;
    return () => sequence.hasCompleted(lastNumber);
  }

  /** True if something waits until this node has applied more: the attachment, a master message or a request. */
  get waitsForApply(): boolean {
    return this.#attachment.waitsForApply || (this.isAttached && this.#parts.sequence.size > 0);
  }

  /**
   * Handles the master's messages in order. A message waits for a later `flush` if this node has not applied the log up
   * to the message's `applied`, or if the turn's budget is spent. All later messages then wait behind it.
   */
  handleMasterMessage(message: MasterMessage, effects: BrokerEffect[]): void {
    if (message.type === 'time') return this.#options.onMasterTime(message.timeMs);
    if (message.type === 'attached') this.#options.onMasterTime(message.timeMs);
    this.#attachment.handleMessage(message, effects);
  }

  /** See `Broker.beginTurn`. */
  beginTurn(): void {
    this.#parts.turnBudget.renew();
    this.#parts.multiQueue.turnBudget.renew();
  }

  /** See `Broker.needsTurn`. */
  get needsTurn(): boolean {
    const { turnBudget, multiQueue, pulls, topics } = this.#parts;
    return turnBudget.isLow || multiQueue.turnBudget.isLow || pulls.needsTurn || topics.needsTurn;
  }

  /** See `Broker.nextTimerMs`. */
  get nextTimerMs(): number {
    const { readers, pulls, topics } = this.#parts;
    return Math.min(readers.pace.nextInMs, pulls.nextInMs, topics.nextInMs);
  }

  /** Ends a turn: runs the parts that have work, and proposes the turn's settlements. */
  flush(effects: BrokerEffect[]): void {
    this.#parts.turns.run(effects);
    this.#parts.sequence.endTurn();
  }

  /**
   * Returns the messages for the master since the last call, in order; none while detached. The caller owns the array.
   * The bytes of commands stay valid until the commands are complete on this node.
   */
  takeMessages(): NodeMessage[] {
    return this.#parts.outbox.take();
  }

  /** The node applies this command next. */
  prepareFor(command: Uint8Array): void {
    this.#parts.keyQuestions.answerBefore(command);
  }

  /** The log has opened a sequence for a node and its process `run`. */
  handleSequenceOpened(node: string, run: string, epoch: number, effects: BrokerEffect[]): void {
    this.#options.onNodeStart();
    if (node === this.#options.node) this.#attachment.setEpoch(run === this.#options.run ? epoch : 0, effects);
  }

  /**
   * The log has expired the lease of a sequence. A node that follows the log, but has no channel to the master, learns
   * only here that its own lease has ended.
   */
  handleLeaseExpiry(epoch: number, effects: BrokerEffect[]): void {
    if (epoch === this.#parts.sequence.epoch) this.#sessions.revokeDeliveries(effects);
  }

  /**
   * The log has completed that number of a sequence. `accepted` false: the transaction had no effect, because a message
   * that it settles is gone.
   */
  completeNumber(
    epoch: number,
    number: number,
    accepted: boolean,
    parts: readonly TransactionPart[],
    effects: BrokerEffect[],
    key?: KeyResult,
  ): void {
    const { sequence, cancellations } = this.#parts;
    if (epoch !== sequence.epoch) return;
    this.#sessions.outcomes.completeNumbers(number, accepted ? null : notUnacknowledged(), parts, effects, key);
    if (cancellations.hasWork) cancellations.handleCompleted(number);
  }

  /** The log has refused all incomplete numbers of a sequence up to `through`. */
  refuseNumbers(epoch: number, through: number, refusal: Refusal, effects: BrokerEffect[]): void {
    const { sequence } = this.#parts;
    if (epoch === sequence.epoch) this.#sessions.outcomes.completeNumbers(through, refusal, [], effects);
  }

  /** The log contains a message that each node delivers to its own subscribers: see `TopicMessages`. */
  publishLogged(position: LogPosition, command: Uint8Array, isDuplicate: boolean = false): void {
    this.#parts.topicMessages.publishLogged(position, command, isDuplicate);
  }

  /**
   * A snapshot has replaced the state. If it covers requests in flight, their outcome is unknown, so their sessions are
   * abandoned. If this node's epoch is not open in the snapshot, all sessions are abandoned. Subscribers of topics are
   * disconnected, because a snapshot does not show which topic messages the node has skipped.
   */
  handleRestored(state: ReplicatedState, effects: BrokerEffect[]): void {
    this.#parts.state = state;
    const { multiQueue, sequence: proposals } = this.#parts;
    this.closeTopicSubscribers('this node was too far behind, and has caught up by a snapshot', effects);
    multiQueue.checkAllQueues();
    this.#parts.readers.handleRestored();
    this.#sessions.temporaries.handleRestored();
    this.#parts.branches.followState();
    this.#options.onNodeStart();
    const sequence = state.sequences.get(this.#options.node);
    this.#attachment.setEpoch(sequence?.run === this.#options.run ? sequence.epoch : 0, effects);
    if (sequence !== undefined && sequence.epoch === proposals.epoch)
      this.#sessions.outcomes.abandonSkipped(sequence.number, effects);
  }

  /** Ends the sessions that subscribe to topics, with an ERROR that says why they may miss messages. */
  closeTopicSubscribers(reason: string, effects: BrokerEffect[]): void {
    this.#sessions.closeSubscribers(this.#parts.topics.subscribers(), reason, effects);
  }

  /**
   * Returns the request's effect on the durable subscription that it names, as far as this node knows. `client`: the
   * client-id of its session; empty: none.
   */
  durableChange(request: SubscribedSource, client: string): 'new' | 'none' | 'replaced' | 'moved' {
    const bound = boundQueueOf(request, { client, declared: null });
    const known = bound === null ? undefined : this.#parts.state.declarations.get(bound.destination);
    if (bound === null || known === undefined) return 'new';
    if (known.kind === 'binding' && known.topic !== request.destination) return 'moved';
    // The readers of a stream have selectors of their own.
    if (this.#parts.readers.sourcesOf(request) !== null) return 'none';
    return isSameDeclaration(known, bound.declaration) ? 'none' : 'replaced';
  }

  /**
   * Whether messages for `/topic/A::Q` must go to the topic of that name, and not to `/queue/A::Q`. This is the case if
   * no client has bound the queue, or if the topic has a durable subscription, which does not consume the queue.
   */
  needsLiteralName(destination: string): boolean {
    const { state } = this.#parts;
    if (state.declarations.bindingOf(inHostOf(destination, queueNamed(bareName(destination)))) === undefined)
      return true;
    for (const { queue, topic } of state.declarations.matching(destination))
      if (isDurableQueue(queue) && splitComposite(topic).includes(destination)) return true;
    return false;
  }

  /** Describes the subscriptions of this node's sessions to that destination (null: to any), in no particular order. */
  subscriptions(destination: string | null): readonly SubscriptionDetails[] {
    return [...this.eachSubscription(destination)].filter((one) => typeof one !== 'number');
  }

  /** Like `subscriptions`, but one at a time. The caller can pause between them. A number is the cost of a step (`Steps`). */
  *eachSubscription(destination: string | null): Generator<SubscriptionDetails | number, void> {
    yield* this.#parts.consumers.describe(destination);
    yield* this.#parts.topics.describe(destination);
    yield* this.#parts.readers.describe(destination);
  }

  /** Like `eachSubscription`, for the subscribers of topics that hold messages, and the readers whose windows are full. */
  *eachBusySubscriber(): Generator<SubscriberDetails | number, void> {
    yield* this.#parts.topics.describeBusy();
    yield* this.#parts.readers.describeBusy();
  }

  /** Counts this node's readers of the stream. */
  countReaders(queue: string): Steps<StreamReading> {
    return this.#parts.readers.countReaders(queue);
  }

  /** See `StreamReaders.endedBy`. */
  sessionsEndedBy(policies: Partial<BrokerOptions>): Iterable<readonly [SessionId, string]> {
    return this.#parts.readers.endedBy(policies);
  }

  /** Describes the topics with subscriptions on this node, in no particular order. */
  topics(): readonly TopicStatus[] {
    return this.#parts.topics.statuses();
  }
}
