import { RecentMap } from '@lockstep/kernel';
import type { SessionId } from '@lockstep/kernel';

import type { BrokerEffect } from '../../model/effects.ts';
import type { Request } from '../../model/requests.ts';
import { NamedTemporaries } from '../declarations/named-temporaries.ts';
import type { EdgeParts } from '../edge-parts.ts';
import { EdgeSession } from './edge-session.ts';
import { RequestGate } from './request-gate.ts';
import { SessionSubscriptions } from './session-subscriptions.ts';
import type { SessionSubscription } from './session-subscriptions.ts';
import type { TopicSubscription } from '../topics/topic-subscription.ts';
import { RequestOutcomes } from './request-outcomes.ts';
import { SessionRequests } from './session-requests.ts';

type CloseSession = Extract<BrokerEffect, { type: 'closeSession' }>;

/** Enough closed sessions to cover requests that were already in flight. */
const closedMax = 1000;

/**
 * The sessions of this node, from their first request to their end. A request passes three parts:
 *
 * 1. `RequestGate` keeps a session's requests back while the master needs several steps for one of them, such as the
 *    declaration of a stream.
 * 2. `SessionRequests` carries them out in their order.
 * 3. `RequestOutcomes` answers them once the log or the master has decided.
 *
 * The broker ends a session in one of two ways. It *closes* the session with an ERROR that names the cause, or it
 * *abandons* the session without one, if the outcome of a request is unknown.
 */
export class EdgeSessions {
  readonly gate: RequestGate;
  readonly outcomes: RequestOutcomes;
  readonly temporaries: NamedTemporaries;
  readonly #parts: EdgeParts;
  readonly #subscriptions: SessionSubscriptions;
  readonly #requests: SessionRequests;
  readonly #sessions = new Map<SessionId, EdgeSession>();
  #lastKey = 0;
  /** The last sessions that this node closed. Requests that were already in flight are ignored. */
  readonly #closed = new RecentMap<SessionId>(closedMax);

  constructor(parts: EdgeParts) {
    this.#parts = parts;
    this.#subscriptions = new SessionSubscriptions(parts);
    this.temporaries = new NamedTemporaries(parts, ({ id }, why, effects) =>
      this.#close(id, 'lost-turn', why, effects),
    );
    const requests = new SessionRequests(parts, this.#subscriptions, this.temporaries, this.#endSession.bind(this));
    this.#requests = requests;
    this.gate = new RequestGate(parts, {
      handle: requests.handle.bind(requests),
      refuse: requests.refuse.bind(requests),
      close: ({ id }, { message }, effects) => this.#close(id, 'refused', message, effects),
    });
    this.outcomes = new RequestOutcomes(parts, requests, this.#subscriptions, this.abandon.bind(this));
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
    if (session.gate === 'open' && (isPlainSend || request.type === 'settle'))
      this.#requests.handle(session, request, effects);
    else this.gate.pass(session, request, effects);
  }

  findSubscription(id: SessionId, number: number): SessionSubscription | undefined {
    const session = this.#sessions.get(id);
    return session && this.#subscriptions.of(session).get(number);
  }

  subscriptionsOf(id: SessionId): Iterable<SessionSubscription> {
    const session = this.#sessions.get(id);
    return session === undefined ? [] : this.#subscriptions.of(session).values();
  }

  /** See `Edge.recheckAccess`. */
  recheckAccess(id: SessionId): void {
    const session = this.#sessions.get(id);
    if (session !== undefined) this.#subscriptions.recheckAccess(session);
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
      else if (session.owner !== '') this.#parts.sequence.proposeOwner(null, session.ownerEntry, true);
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

  /** Returns the session's unacknowledged messages. Messages that it sent still take effect in their turn. */
  #endSession(session: EdgeSession, how: 'clean' | 'lost'): void {
    session.end();
    this.#sessions.delete(session.id);
    this.gate.endSession(session);
    this.#parts.advisories.endSession(session.id);
    this.#parts.declarations.endSession(session);
    this.#subscriptions.end(session, how);
    this.temporaries.endSession(session);
    this.#parts.branches.endSession(session);
    if (session.owner !== '') this.#parts.sequence.proposeOwner(null, session.owner, false);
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
}
