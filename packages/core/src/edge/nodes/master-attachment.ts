import { qualifiedTopicOf } from '@lockstep/kernel';
import { withCopiedBytes } from '../../model/copy-bytes.ts';
import type { BrokerEffect } from '../../model/effects.ts';
import { Fifo } from '../../model/fifo.ts';
import { overloaded } from '../../model/refusals.ts';
import type { Refusal } from '../../model/requests.ts';
import type { EdgeMessage } from '../../protocol/messages.ts';
import { isBoundToHiddenTopic } from '../declarations/bound-queue.ts';
import type { SessionDeclaration } from '../declarations/session-declarations.ts';
import type { EdgeParts } from '../edge-parts.ts';
import type { EdgeSessions } from '../sessions/edge-sessions.ts';
import type { PendingTopicRequest } from '../topics/pending-topic-requests.ts';
import type { QueueSubscription } from '../queues/queue-subscription.ts';

type Attached = Extract<EdgeMessage, { type: 'attached' }>;
type ConsumerAnswer = Extract<EdgeMessage, { type: 'subscribed' | 'unsubscribed' }>;

const noMaster = 'there is no master';

/**
 * The edge's connection to the current master: opens the node's sequence, transmits the node's state (`attach`), and
 * handles the master's messages in order.
 */
export class MasterAttachment {
  readonly #parts: EdgeParts;
  readonly #sessions: EdgeSessions;
  /** `opening`: the master was asked for a sequence. `attaching`: the attachment was sent and is not answered yet. */
  #phase: 'detached' | 'opening' | 'attaching' | 'attached' = 'detached';
  #number = 0;
  /** `applied` of the last `attached` message; 0: there was none in this epoch. */
  #attachedAt = 0;
  /** Requests that are answered once the master has accepted the attachment. */
  #answeredByAttachment: PendingTopicRequest[] = [];
  /** Copies of master messages that wait until this node has applied enough, or for another turn. */
  #inbox = new Fifo<EdgeMessage>();
  #windowBytes = 0;
  /** Why the window is reduced or closed; empty: it is not. */
  #reason = noMaster;

  constructor(parts: EdgeParts, sessions: EdgeSessions) {
    this.#parts = parts;
    this.#sessions = sessions;
  }

  /** Increases whenever the connection to the master opens or closes. */
  get number(): number {
    return this.#number;
  }

  /** True between `open` and `close`. */
  get isOpen(): boolean {
    return this.#phase !== 'detached';
  }

  /** True once the master has accepted the node's state. */
  get isAccepted(): boolean {
    return this.#phase === 'attached';
  }

  /** True if the attachment or a master message waits until this node has applied more. */
  get waitsForApply(): boolean {
    // Messages also wait in the inbox for the budget of a turn.
    const next = this.#inbox.peek();
    return this.isOpen && (!this.isAccepted || (next !== undefined && !this.#hasAppliedFor(next)));
  }

  /** True if the master has accepted the attachment and its window has room for SENDs. */
  get hasCapacity(): boolean {
    return this.isAccepted && this.#parts.sequence.messageBytes < this.#windowBytes;
  }

  /** Why the window is reduced or closed; empty: it is not. */
  get windowReason(): string {
    return this.#reason;
  }

  /** The reason why the node does not accept messages, as text for operators. */
  get blockedReason(): string {
    if (!this.isAccepted || this.#windowBytes === 0) return this.#reason;
    return `${this.#parts.sequence.messageBytes} bytes in flight wait for the members' disks`;
  }

  /** See `Edge.attach`. */
  open(effects: BrokerEffect[]): void {
    this.close(effects);
    this.#number++;
    this.#reason = 'the master has not answered yet';
    if (this.#parts.sequence.epoch === 0) this.#requestSequence();
    else this.#sendState();
  }

  /** See `Edge.detach`. */
  close(effects: BrokerEffect[]): void {
    if (this.#phase === 'detached') return;
    const { outbox, declarations, advisories, topicMessages } = this.#parts;
    this.#phase = 'detached';
    this.#number++;
    outbox.close();
    this.#windowBytes = 0;
    this.#reason = noMaster;
    advisories.setEnabled(false);
    // The next master may refuse what this one has accepted.
    this.#parts.sequence.accepted = 0;
    // The next attachment can list only granted client-ids, so the requests that still wait for one are refused.
    for (const claim of declarations.listWaitingClientIds())
      this.#completeDeclaration(claim, overloaded('CONNECT'), effects);
    const waiting = this.#inbox;
    this.#inbox = new Fifo();
    for (let message = waiting.shift(); message !== undefined; message = waiting.shift()) {
      // This `confirm` waits for topic messages in the log, which later messages must not overtake. The later messages
      // are not confirmed yet, so they will be sent again.
      if (message.type === 'confirm' && message.applied > this.#parts.state.applied) break;
      // These are handled now, because the next master does not repeat all of them, such as advisories.
      if (message.type === 'publish') topicMessages.publish(message, true);
      else if (message.type === 'published')
        this.#sessions.outcomes.completePublications(message.number, message.refusal, effects);
    }
  }

  /** Sets the sequence's epoch (0: none). A change voids everything in flight in the previous epoch. */
  setEpoch(epoch: number, effects: BrokerEffect[]): void {
    const { sequence, outbox } = this.#parts;
    if (epoch === sequence.epoch) return;
    if (sequence.epoch !== 0) this.#reset(effects);
    if (epoch !== 0) sequence.begin(epoch, this.#completedNumber());
    if (this.#phase === 'detached') return;
    outbox.close();
    if (epoch === 0) this.#requestSequence();
    else this.#sendState();
  }

  /** See `Edge.handleMasterMessage`. */
  handleMessage(message: EdgeMessage, effects: BrokerEffect[]): void {
    if (this.#phase === 'detached') return;
    if (this.#inbox.size > 0 || !this.#isDue(message)) {
      this.#inbox.push(withCopiedBytes(message));
      this.#parts.turns.add(this);
    } else this.#handleDue(message, false, effects);
  }

  /** Handles the waiting messages for which this node has now applied enough. */
  flush(effects: BrokerEffect[]): void {
    for (let next = this.#inbox.peek(); next !== undefined && this.#isDue(next); next = this.#inbox.peek()) {
      this.#inbox.shift();
      this.#handleDue(next, true, effects);
    }
  }

  get hasWork(): boolean {
    return this.#inbox.size > 0;
  }

  /** Tells the master this node's memory pressure. After each attachment, the master assumes that there is none. */
  reportPressure(): void {
    const { outbox, freeze, refusesConsumers } = this.#parts;
    outbox.send({ type: 'pressure', freezesWindows: freeze.isOn, refusesConsumers });
  }

  /** The number of the last command that the log has completed of this node's sequence. */
  #completedNumber(): number {
    return this.#parts.state.sequences.get(this.#parts.options.node)?.number ?? 0;
  }

  #requestSequence(): void {
    this.#phase = 'opening';
    this.#parts.outbox.begin(false, { type: 'open', run: this.#parts.options.run });
  }

  /** Transmits the node's whole state to the master. */
  #sendState(): void {
    const { state, outbox, sequence, consumers: subscriptions, settlements, topics, multiQueue } = this.#parts;
    this.#phase = 'attaching';
    settlements.flush();
    multiQueue.dropIdleBeforeAttachment();
    const subscribed = subscriptions.listForAttachment((consumer) => this.#answerLater(consumer));
    const declared = this.#parts.declarations.listForAttachment();
    // The master handles the consumers in the order of their requests: an owner before its binding, for example.
    const consumers = [...subscribed, ...declared].toSorted((one, other) => one.consumer - other.consumer);
    for (const { consumer: key } of subscribed) this.#answerLater(subscriptions.get(key)!);
    this.#answeredByAttachment.push(...this.#parts.topicRequests.takeAll());
    const interests = [...topics.interests(), ...multiQueue.interests()];
    const { epoch } = sequence;
    outbox.begin(true, { type: 'attach', epoch, attachedAt: this.#attachedAt, consumers, topics: interests });
    if (this.#parts.freeze.isOn || this.#parts.refusesConsumers) this.reportPressure();
    sequence.resendFrom(this.#completedNumber() + 1);
    this.#answeredByAttachment.push(...this.#parts.unbindings.resendAll((queue) => state.declarations.get(queue)));
    for (const { consumer: key } of subscribed) subscriptions.reportAfterAttach(subscriptions.get(key)!);
    subscriptions.flush();
    this.#parts.pulls.restart();
  }

  #isDue(message: EdgeMessage): boolean {
    return !this.#parts.turnBudget.isSpent && this.#hasAppliedFor(message);
  }

  #hasAppliedFor(message: EdgeMessage): boolean {
    return !('applied' in message) || message.applied <= this.#parts.state.applied;
  }

  /** `owned`: the message's bytes are already a copy. */
  #handleDue(message: EdgeMessage, owned: boolean, effects: BrokerEffect[]): void {
    const { consumers, localCopies } = this.#parts;
    switch (message.type) {
      case 'stale':
        return this.setEpoch(0, effects);
      case 'attached':
        if (this.#phase === 'attaching') this.#handleAttached(message, effects);
        return;
      case 'window':
        this.#windowBytes = message.bytes;
        this.#reason = message.reason;
        return;
      case 'advised':
        return this.#parts.advisories.setEnabled(message.on);
      case 'deliver':
        this.#parts.turnBudget.spend(message.consumers.length);
        if (this.isAccepted) this.#deliver(message, effects);
        return;
      case 'accepted':
        if (this.isAccepted) this.#parts.sequence.handleAccepted(message.number, effects);
        return;
      case 'publish':
        return this.#parts.topicMessages.publish(message, owned);
      case 'confirm':
        return this.#parts.outbox.send({ type: 'confirmed', number: message.number });
      case 'confirmRefusals':
        return this.#parts.outbox.send({ type: 'refusalsConfirmed', number: message.number });
      case 'published':
        return this.#sessions.outcomes.completePublications(message.number, message.refusal, effects);
      case 'interested':
        return answer(this.#parts.topicRequests.take(message.topic), null, effects);
      case 'unbound':
        return answer(this.#parts.unbindings.take(message.number), message.refusal, effects);
      case 'synced':
        return localCopies.handleSynced(message.number, effects);
      case 'revoked':
        return consumers.handleRevoked(message.consumer, null, effects);
      case 'revokedSome':
        return consumers.handleRevoked(message.consumer, new Set(message.positions), effects);
      case 'grantEnded':
        return this.#parts.pulls.handleGrantEnded(message);
      case 'contested':
        return this.#parts.declarations.handleContested(message.consumer, effects);
      case 'subscribed':
      case 'unsubscribed':
        this.#handleConsumerAnswer(message, effects);
    }
  }

  #deliver(message: Extract<EdgeMessage, { type: 'deliver' }>, effects: BrokerEffect[]): void {
    const { state, consumers } = this.#parts;
    if (!state.messages.qualified.isEmpty)
      for (const key of new Set(message.consumers)) this.#checkAccessAfterBinding(consumers.get(key), effects);
    consumers.deliver(message, this.#number, effects);
  }

  /**
   * Another client may have bound a queue `A::Q` to its topic since this consumer subscribed. The consumer then needs
   * the permission for the topic too. If it lacks that permission, its session is abandoned, and the client's next
   * SUBSCRIBE gets the full check.
   */
  #checkAccessAfterBinding(consumer: QueueSubscription | undefined, effects: BrokerEffect[]): void {
    if (consumer?.isOpen !== true || consumer.declaration !== null) return;
    const { destination, session } = consumer;
    if (qualifiedTopicOf(destination) !== null && isBoundToHiddenTopic(this.#parts, session, destination))
      this.#sessions.abandon(session, `${destination} is now bound to a topic that its user may not read`, effects);
  }

  #handleAttached({ applied, number, windowBytes, leaseExpired }: Attached, effects: BrokerEffect[]): void {
    const { state, consumers, topics, localCopies } = this.#parts;
    this.#phase = 'attached';
    this.#attachedAt = applied;
    this.#windowBytes = windowBytes;
    this.#reason = windowBytes === 0 ? 'the master accepts no messages at the moment' : '';
    if (leaseExpired) {
      this.#sessions.revokeDeliveries(effects);
      this.#sessions.handleLeaseExpiry(state.sequences.get(this.#parts.options.node)?.leaseExpiredAt ?? 0, effects);
      const reason = 'the lease of this node has expired, and linked brokers have stopped sending for it';
      if (state.links.hasLinked) this.#sessions.closeSubscribers(topics.subscribers(), reason, effects);
    }
    consumers.handleAttached(number);
    for (const request of this.#answeredByAttachment.splice(0)) answer(request, null, effects);
    localCopies.handleSynced(Infinity, effects);
  }

  #handleConsumerAnswer(message: ConsumerAnswer, effects: BrokerEffect[]): void {
    const { consumers } = this.#parts;
    const consumer = consumers.get(message.consumer);
    if (consumer === undefined) return this.#handleDeclarationAnswer(message, effects);
    if (message.type === 'unsubscribed') {
      // The receipt waits until the log has returned the client's messages.
      if (consumer.outstanding.length === 0) this.#sessions.outcomes.answer(consumer, null, effects);
      consumers.confirmEnd(consumer);
    } else if (consumer.isOpen) {
      // The master has no room for one consumer of a pattern or a list. The subscription would silently miss that
      // queue, so its session ends.
      if (message.refusal?.code === 'store-full' && consumer.parent !== null && consumer.token === null)
        this.#sessions.closeOverloaded(consumer.session.id, { ...message.refusal, code: 'refused' }, effects);
      // The master has refused a consumer, and no request waits that could report the refusal.
      else if (message.refusal !== null && consumer.token === null)
        this.#sessions.abandon(consumer.session, message.refusal.message, effects);
      this.#sessions.outcomes.answer(consumer, message.refusal, effects);
      if (message.refusal !== null) consumers.remove(consumer.key);
      else consumers.reportDraining(consumer);
    }
  }

  #handleDeclarationAnswer(message: ConsumerAnswer, effects: BrokerEffect[]): void {
    const { declarations } = this.#parts;
    const declaration = declarations.byKey.get(message.consumer);
    if (declaration === undefined) return;
    const hasEnded = declaration.state === 'ended';
    if (message.type === 'subscribed' && !hasEnded) this.#completeDeclaration(declaration, message.refusal, effects);
    else if (message.type === 'unsubscribed' && hasEnded) declarations.remove(declaration);
  }

  /** Passes the master's answer on to the session. */
  #completeDeclaration(declaration: SessionDeclaration, refusal: Refusal | null, effects: BrokerEffect[]): void {
    const { declarations } = this.#parts;
    const { session, wanted, token, state } = declaration;
    switch (wanted.kind) {
      case 'stream':
        this.#sessions.gate.completeStream(session, refusal);
        break;
      case 'expiry':
        if (refusal !== null) this.#sessions.gate.refuseExpiry(session, refusal, effects);
        break;
      case 'temporary':
        session.reply(token, refusal, effects);
        break;
      case 'durable-owner':
        // No request waits that could report a refusal.
        if (refusal !== null) this.#sessions.abandon(session, refusal.message, effects);
        break;
      case 'client-id':
        if (state === 'waiting') this.#answerClaim(declaration, refusal, effects);
        // Another session was granted the client-id while this node was detached.
        else if (refusal !== null) this.#sessions.abandon(session, refusal.message, effects);
    }
    if (refusal === null) declarations.accept(declaration);
    else declarations.remove(declaration);
  }

  /**
   * Earlier connections with the client-id may have made durable subscriptions, so a grant waits until this node has
   * applied them.
   */
  #answerClaim({ session, token }: SessionDeclaration, refusal: Refusal | null, effects: BrokerEffect[]): void {
    if (refusal === null) this.#parts.localCopies.whenSynced((later) => session.reply(token, null, later));
    else session.reply(token, refusal, effects);
  }

  /** Answers the consumer's request together with the attachment. */
  #answerLater(consumer: QueueSubscription): void {
    const { session, token, hasLeft, outstanding, declaration } = consumer;
    // A consumer with a declaration gets its own answer from the master, once the log has the declaration.
    if (declaration !== null && !hasLeft) return;
    if (token === null || (hasLeft && outstanding.length > 0)) return;
    consumer.token = null;
    this.#answeredByAttachment.push({ session, token });
  }

  /** The sequence is void, and so are its requests in flight. All sessions are abandoned. */
  #reset(effects: BrokerEffect[]): void {
    const { sequence, consumers, topics, localCopies, multiQueue, topicRequests, unbindings } = this.#parts;
    const reason = 'the master has ended the sessions of this node';
    this.#sessions.closeSubscribers(topics.subscribers(), reason, effects);
    this.#sessions.abandonAll(reason, effects);
    consumers.clear();
    this.#parts.declarations.clear();
    topics.clear();
    localCopies.clear();
    multiQueue.clear();
    this.#parts.bare.clear();
    this.#parts.pulls.clear();
    topicRequests.takeAll();
    unbindings.clear();
    this.#answeredByAttachment = [];
    this.#inbox = new Fifo();
    this.#attachedAt = 0;
    this.#windowBytes = 0;
    sequence.begin(0, 0);
  }
}

function answer(request: PendingTopicRequest | null, refusal: Refusal | null, effects: BrokerEffect[]): void {
  request?.session.reply(request.token, refusal, effects);
}
