import { defaultHost } from '@lockstep/kernel';
import type { SessionId } from '@lockstep/kernel';

import type { BrokerEffect } from '../../model/effects.ts';
import { RecentSet } from '../../model/recent-set.ts';
import { predecessorRefused, notUnacknowledged, overloaded } from '../../model/refusals.ts';
import type { Refusal, Request } from '../../model/requests.ts';
import type { TransactionPart } from '../../state/nodes/proposal-sequence-state.ts';
import { ownerEntry } from '../../state/declarations/temporary-queues.ts';
import { isComposite } from '../../model/destinations/composite.ts';
import { isScheduleMessage } from '../../schedule/schedule.ts';
import { NamedTemporaries } from '../declarations/named-temporaries.ts';
import type { EdgeParts } from '../edge-parts.ts';
import type { Proposal, ProposalSequence } from '../nodes/proposal-sequence.ts';
import type { PendingSettlements, QueueSubscription } from '../queues/queue-subscription.ts';
import { EdgeSession, withPositions } from './edge-session.ts';
import type { PendingTopicSend, UnloggedStep } from './edge-session.ts';
import { RequestGate } from './request-gate.ts';
import { RequestLimits } from '../limits/request-limits.ts';
import { isStoredTopic, needsNoDisk, splitSends, storedTopicsVersion } from './send-routing.ts';
import type { Sent, TopicPublication } from './send-routing.ts';
import { clearOrder, linkedOrder } from './session-states.ts';
import { SessionSubscriptions } from './session-subscriptions.ts';
import type { SessionSubscription } from './session-subscriptions.ts';
import type { TopicSubscription } from '../topics/topic-subscription.ts';
import type { KeyResult } from '../../model/message-key.ts';

type SendRequest = Extract<Request, { type: 'send' }>;
type SettleRequest = Extract<Request, { type: 'settle' }>;
type CommitRequest = Extract<Request, { type: 'commit' }>;
type CloseSession = Extract<BrokerEffect, { type: 'closeSession' }>;

/** Enough closed sessions to cover requests that were already in flight. */
const closedMax = 1000;

/**
 * The sessions of this node: handles their requests, and answers them once the log or the master has decided.
 *
 * ## The order
 *
 * A client sends requests without waiting for answers. Its messages must reach each destination in that order. If a
 * request is refused, no later message may take effect, unless the session `isIndependent`. A later ACK or NACK always
 * takes effect. A request takes one of two ways:
 *
 * - A *logged* request, such as a SEND to a queue, an ACK or a COMMIT, is proposed at once. The log keeps the order of
 *   these, and `completeNumbers` reports their outcomes in that order.
 * - A *step*, such as a SUBSCRIBE or a topic message that nobody stores, bypasses the log. It waits in the session until
 *   the logged requests before it are complete (`#runInTurn`).
 *
 * A logged request does not wait for earlier steps. That is harmless, unless both are topic messages that the same
 * subscriber gets from the log. Such a request is *held*, together with all later ones (`#mustHold`).
 *
 * For example, a client sends four requests, and the topic has no durable subscription at first:
 *
 * ```text
 *   event                      what this class does                     pending    held
 *   1: SEND to /queue/a        proposes 1                               1
 *   2: SEND to /topic/t        keeps 2 as a step: 1 may be refused      1 2
 *   3: SEND to /queue/b        proposes 3                               1 2 3
 *   another client makes a durable subscription to /topic/t
 *   4: SEND to /topic/t        holds 4                                  1 2 3      4
 *   the log applies 1          answers 1, and publishes 2               3          4
 *   the log applies 3          answers 3, and handles 4
 * ```
 *
 * The master stores 2 for the new subscription only when this node publishes it. If 4 had gone into the log at once, the
 * subscription would get 4 before 2. If the subscription had existed from the start, both would have been logged
 * requests (`#mustFollowThroughLog`), and nothing would have waited. If the master had refused 1, then 2, 3 and 4 would
 * be refused as well.
 *
 * Before all this, `RequestGate` keeps a session's requests back while the master needs several steps for one of them,
 * such as the declaration of a stream.
 *
 * `session-states.ts` names the states through which a session passes, with a diagram for each rule.
 */
export class EdgeSessions {
  readonly #parts: EdgeParts;
  readonly #sequence: ProposalSequence;
  readonly #subscriptions: SessionSubscriptions;
  readonly #limits: RequestLimits;
  readonly gate: RequestGate;
  readonly temporaries: NamedTemporaries;
  readonly #sessions = new Map<SessionId, EdgeSession>();
  #lastKey = 0;
  /** The last sessions that this node closed. Requests that were already in flight are ignored. */
  readonly #closed = new RecentSet<SessionId>(closedMax);

  constructor(parts: EdgeParts) {
    this.#parts = parts;
    this.#sequence = parts.sequence;
    this.#subscriptions = new SessionSubscriptions(parts);
    this.#limits = new RequestLimits(parts);
    this.gate = new RequestGate(parts, {
      handle: this.#handle.bind(this),
      refuse: this.#refuse.bind(this),
      close: ({ id }, { message }, effects) => this.#close(id, 'refused', message, effects),
    });
    this.temporaries = new NamedTemporaries(parts, ({ id }, why, effects) =>
      this.#close(id, 'lost-turn', why, effects),
    );
    parts.readers.onBroken = (id, message, effects) => this.#close(id, 'missed-messages', message, effects);
  }

  /** Takes the next request of a session. Its first request creates the session. */
  handle(request: Request, effects: BrokerEffect[]): void {
    let session = this.#sessions.get(request.session);
    if (session === undefined) {
      if (this.#closed.has(request.session)) return;
      session = new EdgeSession(request.session, ++this.#lastKey, request.type === 'beginIndependent');
      this.#sessions.set(session.id, session);
    }
    if (request.type === 'drain') return this.#subscriptions.drain(session, request);
    if (request.type === 'keep') return this.#subscriptions.keep(session, request);
    // The frequent requests never close the gate, so they skip it while it is open.
    const isPlainSend = request.type === 'send' && !request.stream && !request.message.attributes?.schedule;
    if (session.gate === 'open' && (isPlainSend || request.type === 'settle')) this.#handle(session, request, effects);
    else this.gate.pass(session, request, effects);
  }

  /** Handles a request that has passed the gate, or one that was held and is now released. */
  #handle(session: EdgeSession, request: Request, effects: BrokerEffect[]): void {
    if (session.topicOrder !== clearOrder && this.#mustHold(session, request)) {
      session.hold(request);
      this.#expedite(session);
    } else if (request.type === 'send') this.#send(session, request, effects);
    else if (request.type === 'settle') this.#settle(session, request, effects);
    else this.#handleOther(session, request, effects);
    if (session.lastPublished === 0) return;
    // Replies keep their order. So a client that waits for this reply also waits for its earlier topic messages.
    const canWait = (request.type === 'send' || request.type === 'settle') && request.canWait === true;
    if (!canWait) this.#sequence.publications.markAwaited(session);
  }

  /**
   * Called while topic messages of the session wait outside the log. If the request took another topic message into the
   * log now, a subscriber could get that message before the waiting ones. Returns true for such a request, and for all
   * requests behind it.
   */
  #mustHold(session: EdgeSession, request: Request): boolean {
    const order = session.topicOrder;
    if (order.state === 'holding') return request.type !== 'endSession' && request.type !== 'confirmClient';
    // While the messages waited, no subscription has begun that needs them stored, so they will not enter the log.
    if (order.state === 'local' && order.version === storedTopicsVersion(this.#parts.state)) return false;
    if (request.type === 'send' && !isComposite(request.destination))
      return this.#mustFollowThroughLog(session, request);
    const sends = request.type === 'commit' ? request.sends : request.type === 'send' ? [request] : [];
    return splitSends(sends, this.#parts).toTopics.some(({ part }) => part !== null);
  }

  #handleOther(
    session: EdgeSession,
    request: Exclude<Request, SendRequest | SettleRequest>,
    effects: BrokerEffect[],
  ): void {
    switch (request.type) {
      case 'endSession':
        return this.#endSession(session, request.how);
      case 'expedite':
        return this.#expedite(session);
      case 'commit':
        return this.#commit(session, request, effects);
      case 'registerOwner':
        return this.#registerOwner(session, request, effects);
      case 'claim':
        session.client = request.clientId;
        return this.#subscriptions.claim(session, request);
      case 'expireQueue':
        return this.#subscriptions.expireQueue(session, request);
      case 'declareStream':
        return session.reply(request.token, null, effects);
      case 'cancelDelayed':
        return this.#parts.cancellations.start(session, request);
      case 'confirmClient':
        return this.#subscriptions.confirmClient(session);
      case 'askKey':
        return this.#askKey(session, request, effects);
      case 'catchUp':
        return this.#parts.localCopies.whenSynced((later) => later.push({ type: 'caughtUp', session: session.id }));
      case 'beginIndependent':
      case 'drain':
      case 'keep':
        return;
      case 'subscribe':
      case 'pull':
      case 'unsubscribe':
      case 'endDurable':
      case 'claimTemporary':
      case 'deleteTemporary':
      case 'listTemporaries':
        this.#runInTurn(session, request, effects);
    }
  }

  findSubscription(id: SessionId, number: number): SessionSubscription | undefined {
    const session = this.#sessions.get(id);
    return session && this.#subscriptions.of(session).get(number);
  }

  /** See `Edge.recheckAccess`. */
  recheckAccess(id: SessionId): void {
    const session = this.#sessions.get(id);
    if (session !== undefined) this.#subscriptions.recheckAccess(session);
  }

  /**
   * Completes the node's proposals up to the number `through`. `refusal` null: they took effect. `parts` are the results
   * of a transaction, and `key` is the result of a SEND with a key.
   */
  completeNumbers(
    through: number,
    refusal: Refusal | null,
    parts: readonly TransactionPart[],
    effects: BrokerEffect[],
    key?: KeyResult,
  ): void {
    for (let proposal = this.#sequence.take(through); proposal !== null; proposal = this.#sequence.take(through)) {
      if (proposal.type !== 'command') this.#completeSettlements(proposal, refusal === null, effects);
      if (proposal.type === 'settle') {
        for (const session of proposal.sessions) this.#completeRequest(session, refusal, null, effects);
      } else if (proposal.session !== null) {
        const sends = proposal.type === 'commit' && refusal === null ? withPositions(proposal.topicSends, parts) : null;
        this.#completeRequest(proposal.session, refusal, sends, effects, key);
      }
    }
  }

  /** A snapshot hides the outcome of the node's proposals up to the number `through`. Abandons their sessions. */
  abandonSkipped(through: number, effects: BrokerEffect[]): void {
    const asked: EdgeSession[] = [];
    for (let proposal = this.#sequence.take(through); proposal !== null; proposal = this.#sequence.take(through)) {
      if (proposal.type !== 'command') this.#completeSettlements(proposal, false, effects);
      if (proposal.type === 'settle') for (const session of proposal.sessions) asked.push(session);
      else if (proposal.session !== null) asked.push(proposal.session);
    }
    for (const session of asked) {
      session.continuity = 'gap';
      session.dropSteps();
      session.takeLogged();
      this.abandon(session, 'this node has skipped the outcome of a request with a snapshot', effects);
    }
  }

  /** Closes the sessions of topic subscriptions that may have missed messages. */
  closeSubscribers(consumers: readonly TopicSubscription[], reason: string, effects: BrokerEffect[]): void {
    for (const { session, destination } of consumers) {
      const message = `the subscription to ${destination} may have missed messages: ${reason}`;
      this.#close(session, 'missed-messages', message, effects);
    }
  }

  /**
   * This node's lease has expired, and its clients' messages are back in their queues. Tells the consumers that would
   * otherwise work beside their successors.
   */
  revokeDeliveries(effects: BrokerEffect[]): void {
    const { consumers } = this.#parts;
    const untold = consumers.revokeTurns(effects);
    consumers.expireLease();
    for (const { session, attributes } of untold) {
      const turn = attributes?.exclusive === true ? 'its exclusive place' : 'its message groups';
      const message = `the lease of this node has expired, and a subscription has lost ${turn}: drop the unacknowledged messages, and connect again`;
      this.#close(session.id, 'lost-turn', message, effects);
    }
  }

  /**
   * This node's lease has expired at that log position, so the other nodes may have considered its clients gone.
   * Abandons the sessions that have lost an exclusive queue to another consumer, and registers the other owners of
   * temporary queues again.
   */
  handleLeaseExpiry(position: number, effects: BrokerEffect[]): void {
    const { declarations, temporaryQueues } = this.#parts.state;
    for (const session of this.#sessions.values()) {
      if (temporaryQueues.hasOwner(session.owner) && session.hasLostExclusiveQueue(declarations, position))
        this.abandon(session, 'it has lost an exclusive queue while this node was away', effects);
      else if (session.owner !== '') this.#sequence.proposeOwner(null, session.ownerEntry, true);
    }
  }

  /** The sequence is void, and so are all requests of its sessions. Abandons the sessions. */
  abandonAll(reason: string, effects: BrokerEffect[]): void {
    for (const session of this.#sessions.values()) this.abandon(session, reason, effects);
    this.#parts.settlements.clear();
    this.#parts.keyQuestions.clear();
  }

  /** Closes the session of a topic subscription that is too slow. */
  closeSlow(consumer: TopicSubscription, detail: string | null, effects: BrokerEffect[]): void {
    const { waitingBytes, unsettled, destination } = consumer;
    const held = waitingBytes > 0 ? `${waitingBytes} bytes` : `${unsettled} unacknowledged messages`;
    const message = `${held} wait for the subscription to ${destination}: it does not keep up`;
    this.#close(consumer.session, 'slow-consumer', detail === null ? message : `${message}, and ${detail}`, effects);
  }

  /** Closes a session for lack of memory. The session may not have made a request yet, and is then unknown here. */
  closeOverloaded(id: SessionId, reason: Pick<CloseSession, 'code' | 'message'>, effects: BrokerEffect[]): void {
    const session = this.#sessions.get(id) ?? new EdgeSession(id, ++this.#lastKey, false);
    this.#endByBroker({ type: 'closeSession', session: id, ...reason }, session, effects);
  }

  /** Ends a session without an ERROR, because the outcome of its requests is unknown. */
  abandon(session: EdgeSession, reason: string, effects: BrokerEffect[]): void {
    this.#endByBroker({ type: 'abandonSession', session: session.id, reason }, session, effects);
  }

  /** The master has accepted or refused the consumer. */
  answer(consumer: QueueSubscription, refusal: Refusal | null, effects: BrokerEffect[]): void {
    const { session, token } = consumer;
    consumer.token = null;
    if (token === null) return;
    if (refusal !== null) this.#subscriptions.forgetRefused(consumer);
    session.reply(token, refusal, effects);
  }

  /** Completes the node's topic messages up to `number`; `refusal` applies to the last one. */
  completePublications(number: number, refusal: Refusal | null, effects: BrokerEffect[]): void {
    const { publications } = this.#sequence;
    for (let next = publications.take(number); next !== null; next = publications.take(number)) {
      const { session, token, isCommitted } = next.request;
      const isRefused = refusal !== null && next.number === number;
      // A refused topic message may belong to a request whose other messages take effect: those in the log, earlier
      // topic messages, or later ones. Neither a RECEIPT nor a refusal would then be true, so the session is abandoned.
      const isPartial = isCommitted || session.hasPublishedPart || (token === null && session.isIndependent);
      session.hasPublishedPart = token === null && !isCommitted && !isRefused;
      if (isRefused && (isPartial || !session.isIndependent)) session.continuity = 'gap';
      if (isRefused && isPartial)
        this.abandon(session, `its transaction is committed without a topic message: ${refusal.message}`, effects);
      if (isRefused && token !== null) session.markRefused();
      session.reply(token, isRefused ? refusal : null, effects);
    }
  }

  #send(session: EdgeSession, request: SendRequest, effects: BrokerEffect[]): void {
    const { token, destination, message, canWait = false } = request;
    if (this.#parts.advisories.isEnabled) this.#parts.advisories.noteSend(session.id, destination);
    const { kind } = this.#limits.describe(destination);
    const refusal =
      this.#limits.refusalOf(destination, message) ??
      (kind === 'composite' ? this.#limits.refusalOfAll(destination, [{ destination, message }]) : null) ??
      this.#refusalInAdvance(session, destination) ??
      this.#limits.refusalOfWitness(destination);
    if (refusal !== null) {
      this.#refuse(session, token, refusal, effects);
    } else if (kind === 'composite' || (kind === 'topic' && this.#mustFollowThroughLog(session, request))) {
      this.#carryOut(session, token, [{ destination, message }], [], effects);
    } else if (kind === 'topic' && !isScheduleMessage(destination, message.attributes)) {
      this.#publishSteps(session, token, [{ destination, message, part: null }], effects);
    } else {
      if (session.hasBatchedSettlements) this.#parts.settlements.flush();
      const number = this.#sequence.proposeMessage(session, destination, message);
      if (!needsNoDisk(message)) return session.addLogged(token);
      session.addEarly(token, number, canWait);
      if (!canWait) this.#sequence.askAccepted();
    }
  }

  /**
   * True if the log will store this topic message, and earlier requests of the session are in flight. The message is
   * then proposed at once. If it waited here for its turn, the session's later transactions would overtake it.
   */
  #mustFollowThroughLog(session: EdgeSession, { destination, message }: Sent): boolean {
    const { state } = this.#parts;
    if (session.hasNoPendingRequests || !isStoredTopic(this.#parts, destination, message)) return false;
    // If earlier topic messages wait on a broker with links, this message waits behind them, unless a local queue stores it.
    return session.topicOrder !== linkedOrder || state.declarations.matching(destination).size > 0;
  }

  /** Records topic messages that wait outside the log for earlier requests of their session. */
  #noteUnlogged(session: EdgeSession, messages: readonly TopicPublication[]): void {
    const { state } = this.#parts;
    for (const { part } of messages) {
      if (part !== null) continue;
      if (state.links.hasLinked) {
        // Another broker may ask for the topic while the message waits.
        session.topicOrder = linkedOrder;
      } else if (session.topicOrder === clearOrder) {
        session.topicOrder = { state: 'local', version: storedTopicsVersion(state) };
      }
    }
  }

  #settle(session: EdgeSession, request: SettleRequest, effects: BrokerEffect[]): void {
    const { token, settlement, canWait = false } = request;
    if (this.#subscriptions.settle(session, settlement)) this.#parts.settlements.addRequest(session, token, canWait);
    else this.#runInTurn(session, { type: 'reply', token, refusal: null }, effects);
  }

  #commit(session: EdgeSession, request: CommitRequest, effects: BrokerEffect[]): void {
    const { token, sends, settlements, branch } = request;
    let refusal = request.declarations?.refusal ?? this.#refusalInAdvance(session, 'COMMIT');
    for (const { destination, message } of sends) refusal ??= this.#limits.refusalOf(destination, message);
    refusal ??= this.#limits.refusalOfAll('COMMIT', sends);
    for (const { destination } of sends) refusal ??= this.#limits.refusalOfWitness(destination);
    if (session.hasBatchedSettlements) this.#parts.settlements.flush();
    const held = refusal === null ? this.#subscriptions.settleInTransaction(session, settlements) : null;
    if (held === null) return this.#refuse(session, token, refusal ?? notUnacknowledged(), effects);
    if (branch === undefined) return this.#carryOut(session, token, sends, held, effects);
    // The master publishes the topic messages of a branch, from the log.
    const { toLog } = splitSends(sends, this.#parts, true);
    session.addLogged(token);
    const { order, groups } = this.#parts.branches.toLogged(session, branch, held);
    this.#sequence.commit(session, toLog, groups, [], order);
  }

  /** Carries out the messages and settlements of a COMMIT or a composite SEND. Those for the log take effect together. */
  #carryOut(
    session: EdgeSession,
    token: number,
    sends: readonly Sent[],
    groups: readonly PendingSettlements[],
    effects: BrokerEffect[],
  ): void {
    const { toLog, toTopics } = splitSends(sends, this.#parts);
    const inLog = toTopics.filter(({ part }) => part !== null).length;
    // The master itself logs a single topic message, in order with the others, unless earlier requests of the session
    // are in flight through the log.
    const byMaster = inLog === 0 || (toTopics.length === 1 && session.hasNoPendingRequests);
    if (toLog.length === inLog && groups.length === 0 && byMaster)
      return this.#publishSteps(session, token, toTopics, effects);
    if (session.hasBatchedSettlements) this.#parts.settlements.flush();
    session.addLogged(token);
    this.#noteUnlogged(session, toTopics);
    const isSingle = toLog.length === 1 && groups.length + toTopics.length === 0;
    if (isSingle) this.#sequence.proposeMessage(session, toLog[0]!.destination, toLog[0]!.message);
    else this.#sequence.commit(session, toLog, groups, toTopics);
  }

  #registerOwner(
    session: EdgeSession,
    request: Extract<Request, { type: 'registerOwner' }>,
    effects: BrokerEffect[],
  ): void {
    const { token, owner, host = defaultHost } = request;
    const refusal = this.#refusalInAdvance(session, 'temporary queues');
    if (refusal !== null) return this.#refuse(session, token, refusal, effects);
    if (session.hasBatchedSettlements) this.#parts.settlements.flush();
    session.setOwner(owner, token);
    session.ownerEntry = ownerEntry(owner, host);
    this.#sequence.proposeOwner(session, session.ownerEntry, true);
  }

  /** Refuses everything while no sequence is open, and every request after a refused one of the same session. */
  #refusalInAdvance(session: EdgeSession, destination: string): Refusal | null {
    if (session.acceptance !== 'accepting') return predecessorRefused();
    return this.#sequence.epoch === 0 ? overloaded(destination) : null;
  }

  /** Answers with the refusal when the request's turn comes. Later messages of the session are refused from now on. */
  #refuse(session: EdgeSession, token: number, refusal: Refusal, effects: BrokerEffect[]): void {
    session.expectRefusal();
    this.#runInTurn(session, { type: 'reply', token, refusal }, effects);
  }

  #publishSteps(
    session: EdgeSession,
    token: number,
    messages: readonly TopicPublication[],
    effects: BrokerEffect[],
  ): void {
    const where = messages.length === 1 ? messages[0]!.destination : 'COMMIT';
    let bytes = session.waitingBytes;
    for (const { message } of messages) bytes += message.headerBlock.length + message.body.length;
    const isTooMuch = !session.hasNoPendingRequests && bytes > this.#parts.options.waitingBytesMax;
    if (isTooMuch) return this.#refuse(session, token, overloaded(where), effects);
    if (!session.hasNoPendingRequests) this.#noteUnlogged(session, messages);
    const sends = this.#sequence.copyTopicSends(session, messages);
    this.#runInTurn(session, { type: 'publish', token, sends }, effects);
  }

  /** Carries out a request that does not go through the log, once the session's earlier requests are complete. */
  #runInTurn(session: EdgeSession, step: UnloggedStep, effects: BrokerEffect[]): void {
    if (session.mayRun(step)) return this.#runStep(session, step, effects);
    session.addWaitingStep(step);
    this.#expedite(session);
  }

  /**
   * Settlements without a receipt wait for the next disk write. A later request of the session depends on them, so this
   * method has them written at once.
   */
  #expedite(session: EdgeSession): void {
    if (session.hasBatchedSettlements) this.#parts.settlements.expedite();
    else this.#sequence.expedite();
  }

  #runStep(session: EdgeSession, step: UnloggedStep, effects: BrokerEffect[]): void {
    const { token } = step;
    switch (step.type) {
      case 'reply':
        if (step.refusal !== null) session.markRefused();
        session.reply(token, step.refusal, effects);
        return;
      case 'publish':
        if (session.acceptance === 'refused') session.reply(token, predecessorRefused(), effects);
        else if (step.sends.length === 0) session.reply(token, null, effects);
        else this.#publish(step.sends, session, token, false);
        return;
      case 'subscribe':
        if (!session.hasEnded) {
          const refusal = this.#subscriptions.subscribe(session, step);
          if (refusal !== null) session.reply(token, refusal, effects);
        }
        return;
      case 'pull':
        session.reply(token, null, effects);
        return this.#subscriptions.pull(session, step);
      case 'answerKey':
        return this.#answerKey(session, step);
      case 'endDurable':
        return this.#subscriptions.endDurable(session, step);
      case 'claimTemporary':
      case 'deleteTemporary':
      case 'listTemporaries':
        return this.temporaries.handle(session, step, effects);
      case 'unsubscribe':
        session.reply(this.#subscriptions.unsubscribe(session, step.subscription, token), null, effects);
    }
  }

  #askKey(session: EdgeSession, request: Extract<Request, { type: 'askKey' }>, effects: BrokerEffect[]): void {
    const { settlements, keyQuestions } = this.#parts;
    if (session.hasBatchedSettlements) {
      settlements.expedite();
      settlements.flush();
    }
    const question = keyQuestions.add(request.destination, request.key);
    this.#runInTurn(session, { type: 'answerKey', token: request.token, question }, effects);
  }

  #answerKey(session: EdgeSession, { token, question }: Extract<UnloggedStep, { type: 'answerKey' }>): void {
    const { localCopies, keyQuestions } = this.#parts;
    localCopies.whenSynced((effects) => session.reply(token, null, effects, { key: keyQuestions.answer(question) }));
  }

  /** Publishes the messages; the last one answers the request. */
  #publish(sends: readonly PendingTopicSend[], session: EdgeSession, token: number | null, isCommitted: boolean): void {
    for (const [index, send] of sends.entries())
      this.#sequence.publish(send, { session, token: index === sends.length - 1 ? token : null, isCommitted });
  }

  /** Returns the session's unacknowledged messages. Messages that it sent still take effect in their turn. */
  #endSession(session: EdgeSession, how: 'clean' | 'lost'): void {
    session.end();
    this.#sessions.delete(session.id);
    this.#parts.advisories.endSession(session.id);
    this.#subscriptions.end(session, how);
    this.temporaries.endSession(session);
    this.#parts.branches.endSession(session);
    if (session.owner !== '') this.#sequence.proposeOwner(null, session.owner, false);
  }

  #close(id: SessionId, code: CloseSession['code'], message: string, effects: BrokerEffect[]): void {
    this.#endByBroker({ type: 'closeSession', session: id, code, message }, this.#sessions.get(id), effects);
  }

  #endByBroker(effect: BrokerEffect, session: EdgeSession | undefined, effects: BrokerEffect[]): void {
    if (session === undefined || session.hasEnded) return;
    effects.push(effect);
    this.#endSession(session, 'clean');
    this.#closed.add(session.id);
  }

  /** Answers the session's first request, and runs the steps that have waited for it. */
  #completeRequest(
    session: EdgeSession,
    refusal: Refusal | null,
    topicSends: readonly PendingTopicSend[] | null,
    effects: BrokerEffect[],
    key?: KeyResult,
  ): void {
    const token = session.takeLogged();
    if (refusal !== null) session.markRefused();
    // The RECEIPT of a transaction also covers its topic messages.
    if (topicSends !== null && topicSends.length > 0 && !(session.continuity === 'gap' && session.hasEnded))
      this.#publish(topicSends, session, token, true);
    else session.reply(token, refusal, effects, key && { key });
    if (this.#sequence.accepted !== 0) session.answerAccepted(this.#sequence.accepted, effects);
    for (let step = session.takeDueStep(); step !== null; step = session.takeDueStep())
      this.#runStep(session, step, effects);
    if (session.lastPublished !== 0) this.#sequence.publications.markAwaited(session);
    if (session.topicOrder !== clearOrder && session.hasNoPendingRequests) this.#handleHeld(session, effects);
  }

  /** No topic message waits outside the log any more. A request that is handled here can hold the later ones again. */
  #handleHeld(session: EdgeSession, effects: BrokerEffect[]): void {
    for (const request of session.takeHeld()) this.#handle(session, request, effects);
  }

  #completeSettlements(
    proposal: Exclude<Proposal, { type: 'command' }>,
    accepted: boolean,
    effects: BrokerEffect[],
  ): void {
    const { number, groups } = proposal;
    const isSettled =
      proposal.type === 'commit' && proposal.branch !== undefined
        ? !this.#parts.branches.complete(proposal.session, { order: proposal.branch, groups }, accepted)
        : accepted;
    this.#parts.consumers.completeSettlements(number, groups, isSettled, (ended) => this.answer(ended, null, effects));
  }
}
