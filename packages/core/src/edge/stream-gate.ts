import { durableQueueOf, isNamedQueue, virtualTopicOf } from '@lockstep/kernel';

import { requestDeclaration, scopeAttributes } from '../model/declaration-encoding.ts';
import type { Declaration } from '../model/declarations.ts';
import { splitComposite } from '../model/destinations/composite.ts';
import type { BrokerEffect } from '../model/effects.ts';
import type { Refusal, Request } from '../model/requests.ts';
import { findConflict, isStreamByPolicy, policyStream } from '../model/stream-rules.ts';
import type { EdgeParts } from './edge-parts.ts';
import { copyRequest } from './edge-session.ts';
import type { EdgeSession } from './edge-session.ts';

/** Number of the subscriptions that declare a stream. */
const declaringSubscription = -1;
/** Token of their request. Sessions number theirs from 1. */
const declaringToken = -2;
/** Marks a gate that waits for an expiry. No request has it. */
const expiringToken = -3;

export interface GatedSessions {
  handle(session: EdgeSession, request: Request, effects: BrokerEffect[]): void;
  /** Refuses the request, and all later messages of the session. */
  refuse(session: EdgeSession, token: number, refusal: Refusal, effects: BrokerEffect[]): void;
  /** Ends the session with an ERROR. */
  close(session: EdgeSession, refusal: Refusal, effects: BrokerEffect[]): void;
}

interface Gate {
  /** The request at whose reply the gate opens. */
  readonly token: number;
  readonly held: Request[];
  /** Of the expiry for which it waits. */
  refusal?: Refusal;
}

/**
 * Holds back the later requests of a session while it declares a stream or starts to read one. So a SEND does not enter
 * a queue that cannot become a stream, and a reader gets the messages that its own session sends after the SUBSCRIBE.
 * A request with a `recheck` waits here until the node has caught up, and a SEND while its `x-expires` could be refused.
 */
export class StreamGate {
  readonly #parts: EdgeParts;
  readonly #sessions: GatedSessions;
  readonly #gates = new WeakMap<EdgeSession, Gate>();
  /** With the refusal of the first held request. */
  #opened: (readonly [EdgeSession, Refusal | null])[] = [];

  constructor(parts: EdgeParts, sessions: GatedSessions) {
    this.#parts = parts;
    this.#sessions = sessions;
  }

  /** Passes the request on, now or when the gate opens. */
  pass(session: EdgeSession, request: Request, effects: BrokerEffect[]): void {
    const gate = session.isGated ? this.#gates.get(session) : undefined;
    if (gate !== undefined && request.type !== 'confirmClient') return void gate.held.push(copyRequest(request));
    if (request.type === 'subscribe' || request.type === 'endDurable') {
      const { recheck, ...checked } = request;
      if (recheck !== undefined) return this.#recheck(session, checked, recheck);
    }
    if (request.type === 'expireQueue' && this.#mayBeRefused(request))
      return this.#awaitExpiry(session, request, effects);
    if (!isStreamRequest(request)) return this.#sessions.handle(session, request, effects);
    const needed = this.#findNeeded(request);
    if (needed === null) {
      if (request.type === 'subscribe' && this.#parts.readers.sourcesOf(request) !== null)
        this.#close(session, { token: request.token, held: [] });
      this.#sessions.handle(session, request, effects);
    } else if ('code' in needed) this.#sessions.refuse(session, request.token, needed, effects);
    else {
      this.#close(session, { token: declaringToken, held: [copyRequest(request)] });
      const window = { prefetchMessages: 1, prefetchBytes: 1, window: 0 };
      const scope = (request.type === 'commit' ? undefined : request.stream?.scope) ?? 'any';
      const declaring = { ...requestDeclaration(needed), ...window, attributes: scopeAttributes(scope) };
      this.#parts.consumers.add(session, declaring, declaringSubscription).token = declaringToken;
    }
  }

  /** The master has no room for an expiry of the session. */
  refuseExpiry(session: EdgeSession, { code, message }: Refusal, effects: BrokerEffect[]): void {
    const gate = session.isGated ? this.#gates.get(session) : undefined;
    const refusal = { code, message: `x-expires: ${message}` };
    if (gate?.token === expiringToken) gate.refusal = refusal;
    else this.#sessions.close(session, refusal, effects);
  }

  get hasWork(): boolean {
    return this.#opened.length > 0;
  }

  flush(effects: BrokerEffect[]): void {
    for (const [session, refusal] of this.#opened.splice(0)) {
      const { held } = this.#gates.get(session)!;
      session.isGated = false;
      const refused = refusal === null ? -1 : held.findIndex((request) => 'token' in request);
      // A SEND in a transaction has no request that could get the refusal.
      if (refusal !== null && refused === -1) this.#sessions.close(session, refusal, effects);
      for (const [i, request] of held.entries()) {
        if (session.hasEnded) break;
        if (i === refused && 'token' in request) this.#sessions.refuse(session, request.token, refusal!, effects);
        else if (i > refused) this.pass(session, request, effects);
      }
    }
  }

  /** Far from every bound, a SEND need not wait for its expiry. Each new queue would cost it a round through the log. */
  #mayBeRefused({ queue, onlyIfNew }: ExpiryRequest): boolean {
    const { state, options } = this.#parts;
    const isScarce = state.costs.all.heapBytes * 4 * Math.max(1, options.limitedHostCount()) > options.heapBytesMax;
    return isScarce && onlyIfNew && !state.queues.has(queue) && state.declarations.expiryOf(queue) === undefined;
  }

  #awaitExpiry(session: EdgeSession, request: ExpiryRequest, effects: BrokerEffect[]): void {
    const gate: Gate = { token: expiringToken, held: [] };
    this.#sessions.handle(session, request, effects);
    this.#gates.set(session, gate);
    session.isGated = true;
    this.#parts.localCopies.whenSynced(() => this.#open(session, gate.refusal ?? null));
  }

  #recheck(session: EdgeSession, request: Request, recheck: () => string | null): void {
    this.#gates.set(session, { token: declaringToken, held: [request] });
    session.isGated = true;
    this.#parts.localCopies.whenSynced(() => {
      const message = recheck();
      this.#open(session, message === null ? null : { code: 'bad-destination', message });
    });
  }

  #open(session: EdgeSession, refusal: Refusal | null): void {
    this.#opened.push([session, refusal]);
    this.#parts.turns.add(this);
  }

  #close(session: EdgeSession, gate: Gate): void {
    this.#gates.set(session, gate);
    session.isGated = true;
    const open = (refusal: Refusal | null): void => this.#open(session, refusal);
    session.onReply = (token, refusal) => {
      if (token !== gate.token) return true;
      session.onReply = null;
      if (token !== declaringToken) open(null);
      else if (refusal !== null) open(refusal);
      // This node must know the declaration, too.
      else this.#parts.localCopies.whenSynced(() => open(null));
      return token !== declaringToken;
    };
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
      if (existing === undefined || (topic !== '' && state.declarations.get(queue) === undefined))
        return { kind: 'stream', queue, ...stream, isByPolicy: false, topic: topic || (virtualTopicOf(queue) ?? '') };
      const conflict = findConflict(options, existing, stream);
      if (conflict !== null) return conflict;
    }
    return null;
  }

  /** The master declares the stream of a policy behind its first message. Readers and delayed messages need it before. */
  #findByPolicy(request: StreamRequest): Declaration<'stream'> | null {
    const { state, options, readers } = this.#parts;
    if (!options.hasStreamPolicies() || request.type === 'declareStream') return null;
    const queues =
      request.type === 'subscribe'
        ? (readers.sourcesOf(request) ?? [])
        : (request.type === 'commit' ? request.sends : [request]).flatMap(({ destination, message }) =>
            message.attributes?.schedule ? splitComposite(destination) : [],
          );
    const queue = queues.find((one) => isStreamByPolicy(options, one) && !state.messages.streams.isDeclared(one));
    return queue === undefined ? null : policyStream(queue);
  }
}

type ExpiryRequest = Extract<Request, { type: 'expireQueue' }>;
type StreamRequest = Extract<Request, { type: 'send' | 'commit' | 'subscribe' | 'declareStream' }>;

function isStreamRequest(request: Request): request is StreamRequest {
  const { type } = request;
  return type === 'send' || type === 'commit' || type === 'subscribe' || type === 'declareStream';
}
