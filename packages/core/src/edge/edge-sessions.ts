import type { SessionId } from '@lockstep/kernel';
import type { BrokerEffect } from '../model/effects.ts';
import { predecessorRefused, notUnacknowledged, overloaded } from '../model/refusals.ts';
import type { Refusal, Request } from '../model/requests.ts';
import type { TransactionPart } from '../state/proposal-stream-state.ts';
import { isJob } from '../schedule/job.ts';
import { InFlightTransaction, InFlightSettlements } from './in-flight-commands.ts';
import type { InFlightCommand } from './in-flight-commands.ts';
import type { ProposalStream } from './proposal-stream.ts';
import type { PendingSettlements, QueueSubscription } from './queue-subscription.ts';
import type { EdgeSessionsOptions, EdgeSessionsParts } from './edge-options.ts';
import { ClosedSessions, EdgeSession, reply } from './edge-session.ts';
import type { PendingTopicSend, UnloggedStep } from './edge-session.ts';
import type { SettlementBatch } from './settlement-batch.ts';
import { RequestLimits } from './request-limits.ts';
import { splitSends } from './send-routing.ts';
import type { TopicSubscription } from './topic-subscription.ts';
import { needsNoDisk } from './early-replies.ts';

type SendRequest = Extract<Request, { type: 'send' }>;
type SettleRequest = Extract<Request, { type: 'settle' }>;
type RegisterOwnerRequest = Extract<Request, { type: 'registerOwner' }>;
type CommitRequest = Extract<Request, { type: 'commit' }>;
type CloseSession = Extract<BrokerEffect, { type: 'closeSession' }>;

const noSends: readonly PendingTopicSend[] = [];

/** The sessions of this node: handles their requests and answers them once the log or the master has decided. */
export class EdgeSessions {
  readonly #options: EdgeSessionsOptions;
  readonly #parts: EdgeSessionsParts;
  readonly #stream: ProposalStream;
  readonly #sessions = new Map<SessionId, EdgeSession>();
  #lastKey = 0;
  /** The last sessions that this node closed. Requests that were already in flight are ignored. */
  readonly #closed = new ClosedSessions();
  readonly #settlements: SettlementBatch;
  readonly #limits: RequestLimits;

  constructor(parts: EdgeSessionsParts, options: EdgeSessionsOptions) {
    this.#parts = parts;
    this.#options = options;
    this.#stream = parts.stream;
    this.#settlements = parts.settlements;
    this.#limits = new RequestLimits(parts.names, options);
  }

  handle(request: Request, effects: BrokerEffect[]): void {
    if (this.#closed.has(request.session)) return;
    let session = this.#sessions.get(request.session);
    if (session === undefined)
      this.#sessions.set(request.session, (session = new EdgeSession(request.session, ++this.#lastKey)));
    this.#handle(session, request, effects);
    const canWait = (request.type === 'send' || request.type === 'settle') && request.canWait === true;
    if (!canWait) this.#stream.publications.markAwaited(session);
  }

  #handle(session: EdgeSession, request: Request, effects: BrokerEffect[]): void {
    switch (request.type) {
      case 'endSession':
        return this.#endSession(session, request.how);
      case 'send':
        return this.#send(session, request, effects);
      case 'settle':
        return this.#settle(session, request, effects);
      case 'hurry':
        return this.#hurry(session);
      case 'commit':
        return this.#commit(session, request, effects);
      case 'registerOwner':
        return this.#registerOwner(session, request, effects);
      case 'claim':
        session.client = request.clientId;
        return this.#parts.subscriptions.claim(session, request);
      case 'expireQueue':
        return this.#parts.subscriptions.expireQueue(session, request);
      case 'confirmClient':
        return this.#parts.subscriptions.confirmClient(session);
      case 'subscribe':
      case 'unsubscribe':
      case 'endDurable':
        this.#runInTurn(session, request, effects);
    }
  }

  /** See `Edge.recheckAccess`. */
  readonly recheckAccess = (id: SessionId): void => this.#parts.subscriptions.recheckAccess(this.#sessions.get(id));

  /** Completes all numbers up to `through`. `refusal` null: they took effect. `parts` belong to a transaction. */
  completeNumbers(
    through: number,
    refusal: Refusal | null,
    parts: readonly TransactionPart[],
    effects: BrokerEffect[],
  ): void {
    const { outstanding } = this.#stream;
    const { earlyReplies } = this.#parts;
    while (outstanding.number <= through) {
      const { number, unit, session, token } = outstanding;
      outstanding.shift();
      const sends = unit === null ? noSends : this.#completeUnit(number, unit, refusal === null, parts, effects);
      if (session === null) continue;
      session.applied++;
      if (refusal !== null) session.isRefused = true;
      // The RECEIPT of a transaction also covers its topic messages.
      if (sends.length > 0) this.#publish(sends, session, token, true);
      else if (!earlyReplies.complete(session)) this.#reply(session, token, refusal, effects);
      earlyReplies.answerDue(session, effects);
      for (let step = session.takeDueStep(); step !== null; step = session.takeDueStep())
        this.#runStep(session, step, effects);
      this.#stream.publications.markAwaited(session);
    }
  }

  /** Completes all numbers up to `through` whose outcome is unknown. The sessions that asked are abandoned. */
  abandonSkipped(through: number, effects: BrokerEffect[]): void {
    const { outstanding } = this.#stream;
    const asked = new Set<EdgeSession>();
    while (outstanding.number <= through) {
      const { number, unit, session } = outstanding;
      outstanding.shift();
      if (unit !== null) this.#completeUnit(number, unit, false, [], effects);
      if (session === null) continue;
      session.applied++;
      asked.add(session);
    }
    for (const session of asked) {
      session.dropWaiting();
      if (!session.hasEnded) this.#abandon(session, effects);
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
   * Other nodes may have considered this node's clients gone since that log position. Abandons the sessions that have
   * lost an exclusive queue to another consumer, and registers the other owners of temporary queues again.
   */
  handleLeaseExpiry(position: number, effects: BrokerEffect[]): void {
    const { bindings, temporaryQueues } = this.#parts.state();
    for (const session of this.#sessions.values()) {
      if (temporaryQueues.hasOwner(session.owner) && session.hasLostExclusiveQueue(bindings, position))
        this.#abandon(session, effects);
      else if (session.owner !== '') this.#stream.proposeOwner(null, 0, session.owner, true);
    }
  }

  /** The stream is void, and so are all requests of its sessions. Abandons the sessions. */
  abandonAll(effects: BrokerEffect[]): void {
    for (const session of this.#sessions.values()) this.#abandon(session, effects);
    this.#settlements.clear();
  }

  /** Closes the session of a topic subscription that is too slow. */
  closeSlow(consumer: TopicSubscription, effects: BrokerEffect[]): void {
    const message = `${consumer.backlogBytes} bytes wait for the subscription to ${consumer.destination}: it does not keep up`;
    this.#close(consumer.session, 'slow-consumer', message, effects);
  }

  /** Another session was granted the client-id while this node was detached. */
  handleLostClientId({ session }: QueueSubscription, effects: BrokerEffect[]): void {
    if (!session.hasEnded) this.#abandon(session, effects);
  }

  /** The master has accepted or refused the consumer. */
  answer(consumer: QueueSubscription, refusal: Refusal | null, effects: BrokerEffect[]): void {
    const { session, token } = consumer;
    consumer.token = null;
    if (token === null) return;
    if (refusal !== null) this.#parts.subscriptions.of(session).delete(consumer.subscription);
    if (!session.hasEnded) effects.push(reply(session, token, refusal));
  }

  /** Completes the node's topic messages up to `number`; `refusal` applies to the last one. */
  completePublications(number: number, refusal: Refusal | null, effects: BrokerEffect[]): void {
    const { publications } = this.#stream;
    for (let next = publications.take(number); next !== null; next = publications.take(number)) {
      const { session, token, isCommitted } = next.request;
      const isRefused = refusal !== null && next.number === number;
      // The rest of its transaction has taken effect, so neither a RECEIPT nor a refusal would be true.
      if (isRefused && isCommitted && !session.hasEnded) this.#abandon(session, effects);
      if (token === null) continue;
      if (isRefused) session.isRefused = true;
      this.#reply(session, token, isRefused ? refusal : null, effects);
    }
  }

  #send(session: EdgeSession, request: SendRequest, effects: BrokerEffect[]): void {
    const { token, destination, message, canWait = false } = request;
    const kind = this.#limits.kindOf(destination);
    const refusal =
      this.#limits.refusalOf(destination, message) ??
      (kind === 'composite' ? this.#limits.refusalOfAll(destination, [{ destination, message }]) : null) ??
      this.#refusalInAdvance(session, destination);
    if (refusal !== null) {
      this.#refuse(session, token, refusal, effects);
    } else if (kind === 'composite' || (kind === 'topic' && this.#mustFollowThroughLog(session, destination))) {
      this.#carryOut(session, token, [{ destination, message }], [], effects);
    } else if (kind === 'topic' && !isJob(destination, message.attributes)) {
      this.#publishSteps(session, token, [{ destination, message }], effects);
    } else {
      if (session.hasBatchedSettlements) this.#settlements.propose();
      session.issued++;
      this.#stream.proposeMessage(session, token, destination, message);
      if (needsNoDisk(message) && this.#options.featureLevel() >= 4)
        this.#parts.earlyReplies.add(session, token, this.#stream.lastNumber, canWait);
    }
  }

  /**
   * True for a topic message that queues will store, if durable requests of the session are in flight. It follows them
   * through the log at once: if it waited here for its turn, messages that the session later sends in a transaction
   * would overtake it.
   */
  #mustFollowThroughLog({ hasNoPendingRequests }: EdgeSession, destination: string): boolean {
    return !hasNoPendingRequests && this.#parts.state().bindings.of(destination).size > 0;
  }

  #settle(session: EdgeSession, request: SettleRequest, effects: BrokerEffect[]): void {
    const { token, settlement, canWait = false } = request;
    if (this.#parts.subscriptions.settle(session, settlement)) this.#settlements.addRequest(session, token, canWait);
    else this.#runInTurn(session, { type: 'reply', token, refusal: null }, effects);
  }

  #commit(session: EdgeSession, request: CommitRequest, effects: BrokerEffect[]): void {
    const { token, sends, settlements } = request;
    let refusal = this.#refusalInAdvance(session, 'COMMIT');
    for (const { destination, message } of sends) refusal ??= this.#limits.refusalOf(destination, message);
    refusal ??= this.#limits.refusalOfAll('COMMIT', sends);
    if (session.hasBatchedSettlements) this.#settlements.propose();
    const { subscriptions } = this.#parts;
    const held = refusal === null ? subscriptions.settleInTransaction(session, settlements) : null;
    if (held === null) return this.#refuse(session, token, refusal ?? notUnacknowledged(), effects);
    this.#carryOut(session, token, sends, held, effects);
  }

  /** Carries out all requests in one step, as far as they go through the log. */
  #carryOut(
    session: EdgeSession,
    token: number,
    sends: CommitRequest['sends'],
    groups: readonly PendingSettlements[],
    effects: BrokerEffect[],
  ): void {
    const { bindings, links } = this.#parts.state();
    const isStored = (topic: string, isKept: boolean): boolean =>
      bindings.of(topic).size > 0 || (isKept && links.hasRemoteDemand(topic));
    const { toLog, toTopics } = splitSends(sends, isStored);
    const inLog = toTopics.filter(({ part }) => part !== null).length;
    // The master itself logs a single topic message, in order with the others, unless earlier requests of the session
    // are in flight through the log.
    const byMaster = inLog === 0 || (toTopics.length === 1 && session.hasNoPendingRequests);
    if (toLog.length === inLog && groups.length === 0 && byMaster)
      return this.#publishSteps(session, token, toTopics, effects);
    if (session.hasBatchedSettlements) this.#settlements.propose();
    session.issued++;
    const [only] = toLog;
    if (toLog.length === 1 && groups.length + toTopics.length === 0)
      return this.#stream.proposeMessage(session, token, only!.destination, only!.message);
    const topicSends = this.#stream.copyTopicSends(session, toTopics).map((send, i) => {
      return { send, part: toTopics[i]!.part };
    });
    this.#stream.commit(session, token, { sends: toLog, groups, topicSends });
  }

  #registerOwner(session: EdgeSession, { token, owner }: RegisterOwnerRequest, effects: BrokerEffect[]): void {
    const refusal = this.#refusalInAdvance(session, 'temporary queues');
    if (refusal !== null) return this.#refuse(session, token, refusal, effects);
    session.setOwner(owner);
    this.#stream.proposeOwner(session, token, owner, true);
  }

  /** Refuses everything while no stream is open, and every request after a refused one of the same session. */
  #refusalInAdvance({ isRefused, isRefusalPending }: EdgeSession, destination: string): Refusal | null {
    if (isRefused || isRefusalPending) return predecessorRefused();
    return this.#stream.epoch === 0 ? overloaded(destination) : null;
  }

  /** Refuses the request in its turn, and at once all later messages of the session. */
  #refuse(session: EdgeSession, token: number, refusal: Refusal, effects: BrokerEffect[]): void {
    session.isRefusalPending = true;
    this.#runInTurn(session, { type: 'reply', token, refusal }, effects);
  }

  #publishSteps(
    session: EdgeSession,
    token: number,
    messages: readonly Pick<SendRequest, 'destination' | 'message'>[],
    effects: BrokerEffect[],
  ): void {
    const where = messages.length === 1 ? messages[0]!.destination : 'COMMIT';
    let bytes = session.waitingBytes;
    for (const { message } of messages) bytes += message.headerBlock.length + message.body.length;
    const isTooMuch = !session.hasNoPendingRequests && bytes > this.#options.waitingBytesMax;
    if (isTooMuch) return this.#refuse(session, token, overloaded(where), effects);
    const sends = this.#stream.copyTopicSends(session, messages);
    this.#runInTurn(session, { type: 'publish', token, sends }, effects);
  }

  /** Carries out a request that does not go through the log, once the session's earlier requests are complete. */
  #runInTurn(session: EdgeSession, step: UnloggedStep, effects: BrokerEffect[]): void {
    if (session.mayRun(step)) return this.#runStep(session, step, effects);
    session.addWaitingStep(step);
    this.#hurry(session);
  }

  /** Has settlements that can wait written at once, because the session waits for their result now. */
  #hurry(session: EdgeSession): void {
    if (session.hasBatchedSettlements) this.#settlements.hurry();
    else this.#stream.hurry();
  }

  #runStep(session: EdgeSession, step: UnloggedStep, effects: BrokerEffect[]): void {
    const { token } = step;
    switch (step.type) {
      case 'reply':
        if (step.refusal !== null) session.isRefused = true;
        this.#reply(session, token, step.refusal, effects);
        return;
      case 'publish':
        if (session.isRefused) this.#reply(session, token, predecessorRefused(), effects);
        else if (step.sends.length === 0) this.#reply(session, token, null, effects);
        else this.#publish(step.sends, session, token, false);
        return;
      case 'subscribe':
        if (!session.hasEnded) {
          const refusal = this.#parts.subscriptions.subscribe(session, step);
          if (refusal !== null) this.#reply(session, token, refusal, effects);
        }
        return;
      case 'endDurable':
        return this.#parts.subscriptions.endDurable(session, step.durableName, token);
      case 'unsubscribe': {
        const answered = this.#parts.subscriptions.unsubscribe(session, step.subscription, token);
        if (answered !== null) this.#reply(session, answered, null, effects);
      }
    }
  }

  /** Publishes the messages; the last one answers the request. */
  #publish(sends: readonly PendingTopicSend[], session: EdgeSession, token: number, isCommitted: boolean): void {
    for (const [index, send] of sends.entries())
      this.#stream.publish(send, { session, token: index === sends.length - 1 ? token : null, isCommitted });
  }

  /** Returns the session's unacknowledged messages. Messages that it sent still take effect in their turn. */
  #endSession(session: EdgeSession, how: 'clean' | 'lost'): void {
    session.hasEnded = true;
    this.#sessions.delete(session.id);
    this.#parts.earlyReplies.remove(session);
    this.#parts.onSessionEnded(session.id);
    this.#parts.subscriptions.end(session, how);
    if (session.owner !== '') this.#stream.proposeOwner(null, 0, session.owner, false);
  }

  #abandon(session: EdgeSession, effects: BrokerEffect[]): void {
    effects.push({ type: 'abandonSession', session: session.id });
    this.#endSession(session, 'clean');
    this.#closed.add(session.id);
  }

  #close(id: SessionId, code: CloseSession['code'], message: string, effects: BrokerEffect[]): void {
    const session = this.#sessions.get(id);
    if (session === undefined) return;
    effects.push({ type: 'closeSession', session: id, code, message });
    this.#endSession(session, 'clean');
    this.#closed.add(id);
  }

  /** Returns the topic messages of a transaction that has taken effect. */
  #completeUnit(
    number: number,
    unit: InFlightCommand,
    accepted: boolean,
    parts: readonly TransactionPart[],
    effects: BrokerEffect[],
  ): readonly PendingTopicSend[] {
    this.#stream.release(unit);
    if (unit instanceof InFlightSettlements || unit instanceof InFlightTransaction) {
      const onEnded = (consumer: QueueSubscription): void => this.answer(consumer, null, effects);
      this.#parts.consumers.completeSettlements(number, unit.groups, accepted, this.#parts.state(), onEnded);
    }
    if (!accepted || !(unit instanceof InFlightTransaction)) return noSends;
    return unit.topicSends.map(({ send, part }) => {
      return part === null ? send : { ...send, stored: parts[part]?.position ?? 0 };
    });
  }

  #reply(session: EdgeSession, token: number, refusal: Refusal | null, effects: BrokerEffect[]): void {
    if (!session.hasEnded) effects.push(reply(session, token, refusal));
  }
}
