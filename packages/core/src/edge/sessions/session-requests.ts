import { defaultHost } from '@lockstep/kernel';

import { isPreparing } from '../../model/branches.ts';
import type { BrokerEffect } from '../../model/effects.ts';
import { predecessorRefused, notUnacknowledged, overloaded } from '../../model/refusals.ts';
import type { Refusal, Request } from '../../model/requests.ts';
import { ownerEntry } from '../../state/declarations/temporary-queues.ts';
import { isComposite } from '../../model/destinations/composite.ts';
import { isScheduleMessage } from '../../schedule/schedule.ts';
import type { NamedTemporaries } from '../declarations/named-temporaries.ts';
import type { EdgeParts } from '../edge-parts.ts';
import type { ProposalSequence } from '../nodes/proposal-sequence.ts';
import type { PendingSettlements } from '../queues/queue-subscription.ts';
import type { EdgeSession, PendingTopicSend, UnloggedStep } from './edge-session.ts';
import { RequestLimits } from '../limits/request-limits.ts';
import { isStoredTopic, needsNoDisk, splitSends, storedTopicsVersion } from './send-routing.ts';
import type { Sent, TopicPublication } from './send-routing.ts';
import { clearOrder, linkedOrder } from './session-states.ts';
import type { SessionSubscriptions } from './session-subscriptions.ts';
import type { KeyResult } from '../../model/message-key.ts';

type SendRequest = Extract<Request, { type: 'send' }>;
type SettleRequest = Extract<Request, { type: 'settle' }>;
type CommitRequest = Extract<Request, { type: 'commit' }>;
type EndSession = (session: EdgeSession, how: 'clean' | 'lost') => void;

/**
 * Carries out the requests of this node's sessions, each session's in their order.
 *
 * A client sends requests without waiting for answers. Its messages must reach each destination in that order. If a
 * request is refused, no later message may take effect, unless the session `isIndependent`. A later ACK or NACK always
 * takes effect. A request takes one of two ways:
 *
 * - A *logged* request, such as a SEND to a queue, an ACK or a COMMIT, is proposed at once. The log keeps the order of
 *   these, and `complete` gets their outcomes in that order.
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
 * `session-states.ts` names the states through which a session passes, with a diagram for each rule.
 */
export class SessionRequests {
  readonly #parts: EdgeParts;
  readonly #sequence: ProposalSequence;
  readonly #subscriptions: SessionSubscriptions;
  readonly #temporaries: NamedTemporaries;
  readonly #limits: RequestLimits;
  readonly #endSession: EndSession;

  constructor(
    parts: EdgeParts,
    subscriptions: SessionSubscriptions,
    temporaries: NamedTemporaries,
    endSession: EndSession,
  ) {
    this.#parts = parts;
    this.#sequence = parts.sequence;
    this.#subscriptions = subscriptions;
    this.#temporaries = temporaries;
    this.#limits = new RequestLimits(parts);
    this.#endSession = endSession;
  }

  /** Handles a request that has passed the `RequestGate`, or one that was held and is now released. */
  handle(session: EdgeSession, request: Request, effects: BrokerEffect[]): void {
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
        return this.#claimClientId(session, request);
      case 'expireQueue':
        return this.#subscriptions.expireQueue(session, request);
      case 'declareStream':
        return session.reply(request.token, null, effects);
      case 'cancelDelayed':
        return this.#parts.cancellations.start(session, request);
      case 'confirmClient':
        return this.#parts.declarations.confirmClient(session);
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
      this.refuse(session, token, refusal, effects);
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
    if (held === null) return this.refuse(session, token, refusal ?? notUnacknowledged(), effects);
    if (branch === undefined) return this.#carryOut(session, token, sends, held, effects);
    // The master publishes the topic messages of a prepared branch, from the log.
    const { toLog, toTopics } = splitSends(sends, this.#parts, isPreparing(branch));
    const published = isPreparing(branch) ? [] : toTopics;
    session.addLogged(token);
    this.#noteUnlogged(session, published);
    const { order, groups } = this.#parts.branches.toLogged(session, branch, held);
    this.#sequence.commit(session, toLog, groups, published, order);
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

  /**
   * The last owner of the client-id may have left in this turn. The master must learn of that first, because it refuses
   * another login at once. The settlements of ended consumers come before their ends, as at the end of a turn.
   */
  #claimClientId(session: EdgeSession, request: Extract<Request, { type: 'claim' }>): void {
    const { consumers, settlements, declarations } = this.#parts;
    if (consumers.hasWork) {
      settlements.flush();
      consumers.flush();
    }
    session.client = request.clientId;
    declarations.claimClientId(session, request);
  }

  #registerOwner(
    session: EdgeSession,
    request: Extract<Request, { type: 'registerOwner' }>,
    effects: BrokerEffect[],
  ): void {
    const { token, owner, host = defaultHost } = request;
    const refusal = this.#refusalInAdvance(session, 'temporary queues');
    if (refusal !== null) return this.refuse(session, token, refusal, effects);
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
  refuse(session: EdgeSession, token: number, refusal: Refusal, effects: BrokerEffect[]): void {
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
    if (isTooMuch) return this.refuse(session, token, overloaded(where), effects);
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
        return this.#temporaries.handle(session, step, effects);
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

  /** Answers the session's first request, and runs the steps that have waited for it. */
  complete(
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
    for (const request of session.takeHeld()) this.handle(session, request, effects);
  }
}
