import {
  aliasTargetOf,
  defaultHost,
  durableQueueName,
  durableQueueOf,
  inHost,
  isNamedQueue,
  virtualTopicOf,
} from '@lockstep/kernel';

import type { Declaration } from '../../model/declarations.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import { addAmount, subtractAmount } from '../../model/destinations/queue-amounts.ts';
import type { BrokerEffect } from '../../model/effects.ts';
import { Fifo } from '../../model/fifo.ts';
import type { Refusal, Request } from '../../model/requests.ts';
import { findConflict, isStreamByPolicy, policyStream } from '../../model/stream-rules.ts';
import { boundQueueOf, findNewlyBound } from '../declarations/bound-queue.ts';
import type { EdgeParts } from '../edge-parts.ts';
import { copyRequest } from './edge-session.ts';
import type { EdgeSession } from './edge-session.ts';

export interface GatedSessions {
  handle(session: EdgeSession, request: Request, effects: BrokerEffect[]): void;
  /** Refuses the request, and all later messages that depend on it. */
  refuse(session: EdgeSession, token: number, refusal: Refusal, effects: BrokerEffect[]): void;
  /** Ends the session with an ERROR. */
  close(session: EdgeSession, refusal: Refusal, effects: BrokerEffect[]): void;
}

interface Gate {
  /** The awaited requests. The gate opens when all of them are answered. */
  readonly tokens: Set<number>;
  /** The awaited requests that change where a SEND goes. Their replies wait until this node has applied the change. */
  readonly rerouting: Set<number>;
  /** The type of the awaited requests, if further requests of this type may pass: the master keeps their order. */
  changing: Request['type'] | null;
  /** The request that has closed the gate without being passed on. */
  first: Request | null;
  /** Set while the gate waits for the master to accept an `x-expires`. */
  expiry: { readonly isInTransaction: boolean; refusal: Refusal | null } | null;
  readonly held: Fifo<Request>;
}

/**
 * The master needs several steps for some requests, so a later request of the same session could take effect first.
 * The session's gate closes behind such a request, and holds the later requests until it is answered.
 *
 * For example, a client creates a durable subscription to `/topic/prices` and sends a price without waiting. The gate
 * holds the SEND until the subscription is in the log, so the subscription gets the price.
 *
 * The gate closes behind a request that creates or deletes a durable subscription, concerns named temporary
 * destinations, declares a queue or a stream, starts to read a stream or to browse, or unsubscribes from a queue whose
 * messages `AliasForwarder` then moves on. Three kinds of requests wait at the gate themselves:
 *
 * | request                         | waits until                                                  |
 * | ------------------------------- | ------------------------------------------------------------ |
 * | one with a `recheck`            | this node has applied all that the master has committed      |
 * | a SEND with `x-expires`         | the master has accepted the expiry, if memory is scarce      |
 * | the `x-expires` of a SUBSCRIBE  | the SUBSCRIBE is answered                                    |
 */
export class RequestGate {
  readonly #parts: EdgeParts;
  readonly #sessions: GatedSessions;
  readonly #gates = new WeakMap<EdgeSession, Gate>();
  /** The numbers of the subscriptions to queues whose messages the master moves on when their last consumer leaves. */
  readonly #ofAliases = new WeakMap<EdgeSession, Set<number>>();
  /** The sessions whose gates open at the next `flush`, each with the refusal for its waiting request, if there is one. */
  #opened: (readonly [EdgeSession, Refusal | null])[] = [];

  constructor(parts: EdgeParts, sessions: GatedSessions) {
    this.#parts = parts;
    this.#sessions = sessions;
  }

  /** Passes the request on, now or when the gate opens. */
  pass(session: EdgeSession, request: Request, effects: BrokerEffect[]): void {
    const gate = session.gate === 'closed' ? this.#gateOf(session) : null;
    if (gate === null || request.type === 'confirmClient' || (gate.held.size === 0 && this.#mayJoin(gate, request)))
      this.#run(session, request, effects);
    else {
      gate.held.push(copyRequest(request));
      this.#count(request, 1);
    }
  }

  /** The session has ended, and its held requests never take effect. */
  endSession(session: EdgeSession): void {
    const gate = this.#gates.get(session);
    while (gate !== undefined && gate.held.size > 0) this.#takeHeld(gate);
  }

  /**
   * The master has no room to store an `x-expires` of the session. If a SEND outside a transaction waits for that
   * expiry, the SEND is refused; otherwise the session ends.
   */
  refuseExpiry(session: EdgeSession, { code, message }: Refusal, effects: BrokerEffect[]): void {
    const { expiry } = this.#gateOf(session);
    const refusal = { code, message: `x-expires: ${message}` };
    if (expiry === null || expiry.isInTransaction) this.#sessions.close(session, refusal, effects);
    else expiry.refusal = refusal;
  }

  /**
   * The master has answered the declaration of a stream. If it has stored the declaration, the gate opens once this
   * node has applied it.
   */
  completeStream(session: EdgeSession, refusal: Refusal | null): void {
    if (refusal === null) this.#parts.localCopies.whenSynced(() => this.#open(session, null));
    else this.#open(session, refusal);
  }

  get hasWork(): boolean {
    return this.#opened.length > 0;
  }

  flush(effects: BrokerEffect[]): void {
    // This loop also visits the gates that open while it runs, because nothing would ask for a later turn to serve
    // those gates.
    for (const [session, refusal] of this.#opened) {
      const gate = this.#gateOf(session);
      const { first, held } = gate;
      session.gate = 'open';
      gate.first = null;
      gate.expiry = null;
      if (session.hasEnded) continue;
      if (first !== null && refusal !== null) this.#refuse(session, first, refusal, effects);
      else if (first !== null) this.#run(session, first, effects);
      else if (refusal !== null) this.#refuseExpiring(session, refusal, effects);
      while (held.size > 0 && !session.hasEnded && this.#mayPass(session, held.peek()!))
        this.#run(session, this.#takeHeld(gate), effects);
    }
    this.#opened = [];
  }

  #run(session: EdgeSession, request: Request, effects: BrokerEffect[]): void {
    if (request.type === 'subscribe') session.lastSubscribe = request.token;
    if (request.type === 'expireQueue' && !request.onlyIfNew && typeof session.lastSubscribe === 'number') {
      this.#close(session, session.lastSubscribe, null).first = request;
      return;
    }
    if (request.type === 'subscribe' || request.type === 'endDurable') {
      const { recheck, ...checked } = request;
      if (recheck !== undefined) return this.#recheck(session, checked, recheck);
    }
    if (request.type === 'expireQueue' && request.pacingToken !== undefined) {
      const { pacingToken } = request;
      this.#parts.localCopies.whenSynced((later) => session.reply(pacingToken, null, later));
    }
    if (request.type === 'expireQueue' && this.#mayBeRefused(request))
      return this.#awaitExpiry(session, request, effects);
    const needed = isStreamRequest(request) ? this.#findNeeded(request) : null;
    if (needed === null) {
      if (request.type === 'subscribe') this.#noteAlias(session, request);
      if (request.type === 'subscribe' && this.#readsStream(request)) this.#close(session, request.token, null);
      else if (request.type === 'unsubscribe' && this.#ofAliases.get(session)?.delete(request.subscription) === true)
        this.#close(session, request.token, request.type);
      else if ('token' in request && this.#reroutes(request))
        this.#close(session, request.token, request.type).rerouting.add(request.token);
      else if ('token' in request && isOvertakable(session, request)) this.#close(session, request.token, request.type);
      this.#sessions.handle(session, request, effects);
    } else if ('code' in needed) this.#refuse(session, request, needed, effects);
    else this.#declare(session, request as StreamRequest, needed);
  }

  #refuse(session: EdgeSession, request: Request, refusal: Refusal, effects: BrokerEffect[]): void {
    if (request.type === 'declareStream' && request.transaction !== undefined) {
      request.transaction.refusal ??= refusal;
      this.#sessions.handle(session, request, effects);
    } else if ('token' in request) this.#sessions.refuse(session, request.token, refusal, effects);
  }

  #takeHeld({ held }: Gate): Request {
    const request = held.shift()!;
    this.#count(request, -1);
    return request;
  }

  /** Held messages count as in flight. Otherwise their client could send any number of them to a queue with a limit. */
  #count(request: Request, change: 1 | -1): void {
    const { queueAmounts } = this.#parts.sequence;
    const sends = request.type === 'commit' ? request.sends : request.type === 'send' ? [request] : [];
    for (const { destination, message } of sends) {
      const size = message.headerBlock.length + message.body.length;
      for (const queue of splitComposite(destination))
        if (change === 1) addAmount(queueAmounts, queue, 1, size);
        else subtractAmount(queueAmounts, queue, size);
    }
  }

  #mayPass(session: EdgeSession, request: Request): boolean {
    return session.gate === 'open' || this.#mayJoin(this.#gateOf(session), request);
  }

  /** Whether the request may pass a closed gate, because the master keeps it in order with the awaited requests. */
  #mayJoin({ changing, tokens }: Gate, request: Request): boolean {
    if (changing === null || tokens.size === 0) return false;
    const { type } = request;
    if (type === 'settle' || type === 'expedite' || type === 'endSession') return true;
    if (type === 'listTemporaries') return false;
    if (type !== changing || ('recheck' in request && request.recheck !== undefined)) return false;
    return type !== 'subscribe' || (this.#findNeeded(request) === null && !this.#readsStream(request));
  }

  #noteAlias(session: EdgeSession, { destination, subscription }: Extract<Request, { type: 'subscribe' }>): void {
    const { named } = this.#parts.state.declarations;
    if (splitComposite(destination).some((queue) => aliasTargetOf(queue) !== null || named.has(queue)))
      this.#ofAliases.getOrInsertComputed(session, () => new Set()).add(subscription);
  }

  /**
   * Whether the request can change `Edge.needsLiteralName` or `Replica.findTemporary`, which the session's next SEND asks
   * at this node.
   */
  #reroutes(request: Request): boolean {
    if (request.type === 'claimTemporary' || request.type === 'deleteTemporary') return true;
    const hasQualifiedTopic = (queue: string): boolean =>
      this.#parts.state.declarations.bindingOf(queue)?.topic.includes('::') === true;
    if (request.type === 'endDurable')
      return hasQualifiedTopic(inHost(request.host ?? defaultHost, durableQueueName(request.durableName)));
    if (request.type !== 'subscribe') return false;
    const { destination, options } = request;
    if (!options?.durableName) return findNewlyBound(this.#parts, request) !== undefined;
    return destination.includes('::') || hasQualifiedTopic(durableQueueOf(destination, options.durableName));
  }

  #readsStream(request: Extract<Request, { type: 'subscribe' }>): boolean {
    return this.#parts.readers.sourcesOf(request) !== null;
  }

  #declare(session: EdgeSession, request: StreamRequest, stream: Declaration<'stream'>): void {
    this.#gateOf(session).first = copyRequest(request);
    session.gate = 'closed';
    const scope = (request.type === 'commit' ? undefined : request.stream?.scope) ?? 'any';
    this.#parts.declarations.store(session, { ...stream, scope });
  }

  /**
   * Whether the SEND must wait for the master to accept its expiry. While memory is plentiful, the master refuses no
   * expiry, so a SEND to a new queue need not wait, and saves a round through the log.
   */
  #mayBeRefused({ queue, onlyIfNew }: ExpiryRequest): boolean {
    const { state, options } = this.#parts;
    const usedBytes = state.costs.all.heapBytes;
    const isScarce = usedBytes * 4 * Math.max(1, options.limitedHostCount()) > options.heapBytesMax;
    return isScarce && onlyIfNew && !state.queues.has(queue) && state.declarations.expiryOf(queue) === undefined;
  }

  #awaitExpiry(session: EdgeSession, request: ExpiryRequest, effects: BrokerEffect[]): void {
    const expiry: Gate['expiry'] = { isInTransaction: request.isInTransaction === true, refusal: null };
    this.#gateOf(session).expiry = expiry;
    this.#sessions.handle(session, request, effects);
    session.gate = 'closed';
    this.#parts.localCopies.whenSynced(() => this.#open(session, expiry.refusal));
  }

  /** The master has refused the expiry of a SEND. Refuses that SEND, which is the next held request. */
  #refuseExpiring(session: EdgeSession, refusal: Refusal, effects: BrokerEffect[]): void {
    const gate = this.#gateOf(session);
    const { held } = gate;
    while (held.peek()?.type === 'expireQueue') held.shift();
    const next = held.peek();
    if (next?.type !== 'send') return this.#sessions.close(session, refusal, effects);
    this.#takeHeld(gate);
    this.#sessions.refuse(session, next.token, refusal, effects);
  }

  #recheck(session: EdgeSession, request: Request, recheck: () => string | null): void {
    this.#gateOf(session).first = request;
    session.gate = 'closed';
    this.#parts.localCopies.whenSynced(() => {
      const message = recheck();
      this.#open(session, message === null ? null : { code: 'forbidden', message });
    });
  }

  #gateOf(session: EdgeSession): Gate {
    let gate = this.#gates.get(session);
    if (gate === undefined)
      this.#gates.set(
        session,
        (gate = {
          tokens: new Set(),
          rerouting: new Set(),
          changing: null,
          first: null,
          expiry: null,
          held: new Fifo(),
        }),
      );
    return gate;
  }

  #open(session: EdgeSession, refusal: Refusal | null): void {
    this.#opened.push([session, refusal]);
    this.#parts.turns.add(this);
  }

  #close(session: EdgeSession, awaited: number, changing: Gate['changing']): Gate {
    const gate = this.#gateOf(session);
    gate.tokens.add(awaited);
    gate.changing = changing;
    session.gate = 'closed';
    session.onReply = (token, refusal) => {
      if (gate.rerouting.delete(token) && refusal === null) {
        this.#parts.localCopies.whenSynced((later) => session.reply(token, null, later));
        return false;
      }
      if (!gate.tokens.delete(token) || gate.tokens.size > 0) return true;
      session.onReply = null;
      this.#open(session, null);
      return true;
    };
    return gate;
  }

  /** Returns a declaration that the request needs and the state lacks, or why it conflicts with the state. */
  #findNeeded(request: StreamRequest): Declaration<'stream'> | Refusal | null {
    const { state, options } = this.#parts;
    if (request.type === 'commit' || request.stream === undefined) return this.#findByPolicy(request);
    const { destination, stream } = request;
    // RabbitMQ's clients repeat the declaration with each SEND.
    if (
      request.type === 'send' &&
      stream.ageMs + stream.bytesMax === 0 &&
      state.messages.streams.isDeclared(destination)
    )
      return null;
    const name = request.type === 'subscribe' ? request.options?.durableName : null;
    const durable = name ? durableQueueOf(destination, name) : null;
    const topic = durable === null ? '' : destination;
    for (const queue of durable === null ? splitComposite(destination).filter(isNamedQueue) : [durable]) {
      const existing = state.declarations.streamOf(queue);
      if (existing === undefined || (request.type === 'subscribe' && this.#lacksBinding(queue, topic)))
        return { kind: 'stream', queue, ...stream, isByPolicy: false, topic: topic || (virtualTopicOf(queue) ?? '') };
      const conflict = findConflict(options, existing, stream);
      if (conflict !== null) return conflict;
    }
    return null;
  }

  /**
   * If a policy makes a queue a stream, the master declares the stream after its first message. That is too late for a
   * reader and for a delayed message, so this method returns the declaration that such a request needs first.
   */
  #findByPolicy(request: StreamRequest): Declaration<'stream'> | null {
    const { state, options, readers } = this.#parts;
    if (request.type === 'declareStream' || (request.type !== 'subscribe' && !options.hasStreamPolicies())) return null;
    const queues =
      request.type === 'subscribe'
        ? (readers.sourcesOf(request) ?? [])
        : (request.type === 'commit' ? request.sends : [request]).flatMap(({ destination, message }) =>
            message.attributes?.schedule ? splitComposite(destination) : [],
          );
    const queue = queues.find((one) =>
      state.messages.streams.isDeclared(one)
        ? request.type === 'subscribe' && this.#lacksBinding(one, '')
        : isStreamByPolicy(options, one),
    );
    return queue === undefined ? null : policyStream(queue);
  }

  /**
   * True if the stream needs a binding to its topic and has none yet. A stream can be declared before its first reader
   * comes, and only that reader binds it. `topic` is empty unless the stream is that of a named subscription.
   */
  #lacksBinding(queue: string, topic: string): boolean {
    return (topic !== '' || virtualTopicOf(queue) !== null) && this.#parts.state.declarations.get(queue) === undefined;
  }
}

/** Whether the request changes a declaration or starts a browser, which the session's later messages must not overtake. */
function isOvertakable(session: EdgeSession, request: Request): boolean {
  if (request.type !== 'subscribe') return request.type === 'endDurable' || request.type === 'listTemporaries';
  const { declares, browser = false } = request.options ?? {};
  return browser || declares !== undefined || boundQueueOf(request, session) !== null;
}

type ExpiryRequest = Extract<Request, { type: 'expireQueue' }>;
type StreamRequest = Extract<Request, { type: 'send' | 'commit' | 'subscribe' | 'declareStream' }>;

function isStreamRequest(request: Request): request is StreamRequest {
  const { type } = request;
  return type === 'send' || type === 'commit' || type === 'subscribe' || type === 'declareStream';
}
