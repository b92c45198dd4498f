import { defaultHost } from '@lockstep/kernel';
import type { AdvisoryEvent, SessionEndpoint } from '@lockstep/core';
import type { Clock, InputScheduler, SessionId } from '@lockstep/kernel';

import { SessionOutbox } from '../runner/session-outbox.ts';
import type { LocalConnection } from '../admin/client-service.ts';
import type { DestinationSender } from '../explain/types.ts';
import { EndedProducers } from '../watch/ended-producers.ts';
import type { Traffic } from '../watch/traffic.ts';

/** The client of a session. */
export interface ClientFacts {
  readonly address: string;
  /** Bytes that the client has not received yet. */
  readonly unsentBytes: number;
  /** See `NodeSubscription.outputWaitMs`. */
  readonly outputWaitMs?: number;
  readonly user?: string;
  readonly clientId?: string;
  /** Absent: STOMP. */
  readonly protocol?: string;
}

export interface ClientSessionsOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly traffic: Pick<Traffic, 'readRateTime'>;
  /** Spreads work that concerns all sessions over several turns. */
  readonly turns: Pick<InputScheduler, 'runClose'>;
  /** Ends the session in the broker. Its unacknowledged messages return to the queues. */
  readonly endSession: (session: SessionId) => void;
  /** The session has been removed and gets no more effects. */
  readonly onRemoved: (outbox: SessionOutbox) => void;
  readonly publishAdvisory: (event: AdvisoryEvent) => void;
}

/** Limits the destinations and the producers that are listed as waiting. */
const waitingMax = 10;
const sendersMax = 3;

/** The sessions of this node's clients. */
export class ClientSessions {
  readonly #options: ClientSessionsOptions;
  readonly #outboxes = new Map<SessionId, SessionOutbox>();
  /** Sessions that `closeAll` has not closed yet. */
  readonly #closing = new Set<SessionId>();
  readonly #ended = new EndedProducers();

  constructor(options: ClientSessionsOptions) {
    this.#options = options;
  }

  /** The sessions with their undelivered effects. */
  get outboxes(): ReadonlyMap<SessionId, SessionOutbox> {
    return this.#outboxes;
  }

  add(session: SessionId, endpoint: SessionEndpoint): void {
    this.#outboxes.set(session, new SessionOutbox(session, endpoint, this.#options.clock.monotonicMs()));
    this.#adviseConnection(session, endpoint, 'started');
  }

  /** Removes a session that has ended. */
  remove(session: SessionId): void {
    const outbox = this.#outboxes.get(session);
    if (outbox === undefined) return;
    this.#outboxes.delete(session);
    if (outbox.traffic.hasReceived)
      this.#ended.add(session, outbox.endpoint, outbox.traffic, this.#options.traffic.readRateTime());
    this.#options.onRemoved(outbox);
    this.#adviseConnection(session, outbox.endpoint, 'stopped');
  }

  /** Closes one session without an ERROR. Returns false if there is no such session. */
  close(session: SessionId): boolean {
    const outbox = this.#outboxes.get(session);
    if (outbox === undefined) return false;
    this.#options.endSession(session);
    this.remove(session);
    outbox.endpoint.abandon();
    return true;
  }

  /** Closes all sessions in the same way, spread over this turn and the next ones. */
  closeAll(): void {
    for (const session of [...this.#outboxes.keys()]) {
      if (this.#closing.has(session)) continue;
      this.#closing.add(session);
      this.#options.turns.runClose(() => {
        this.#closing.delete(session);
        this.close(session);
      });
    }
  }

  /** Connections of this node's clients, in no particular order. */
  *connections(): Generator<LocalConnection, void> {
    const time = this.#options.traffic.readRateTime();
    for (const { session, endpoint, traffic, sinceMs } of this.#outboxes.values()) {
      const { client, user, groups, unsentBytes, protocol, clientId, host, waitsFor = [] } = endpoint;
      const waiting = waitsFor.length === 0 ? {} : { waitsFor: waitsFor.slice(0, waitingMax) };
      const ageMs = Math.round(this.#options.clock.monotonicMs() - sinceMs);
      const activity = { ...protocol, ...(clientId ? { clientId } : {}), ageMs, ...traffic.rates(time), ...waiting };
      yield { session, host, client, user, groups, unsentBytes, activity };
    }
  }

  /** See `EndedProducers.list`. */
  endedProducers(): readonly LocalConnection[] {
    return this.#ended.list(this.#options.traffic.readRateTime());
  }

  /** Returns some of the sessions whose SENDs to the destination wait. */
  waitingFor(destination: string): readonly SessionId[] {
    const waiting = this.#outboxes.values().filter(({ endpoint }) => endpoint.waitsFor?.includes(destination) === true);
    return waiting
      .take(waitingMax)
      .map(({ session }) => session)
      .toArray();
  }

  /** Returns the clients that have sent the most messages to the destination, also those that have left. */
  largestSenders(destination: string): readonly DestinationSender[] {
    const senders = [...this.#ended.sendersTo(destination)];
    for (const { session, endpoint, traffic } of this.#outboxes.values()) {
      const messages = traffic.countSentTo(destination);
      if (messages === 0) continue;
      const { client, user, clientId } = endpoint;
      senders.push({ session, client, ...(user && { user }), ...(clientId && { clientId }), messages });
    }
    return senders.sort((one, other) => other.messages - one.messages).slice(0, sendersMax);
  }

  addressOf(session: SessionId): string | null {
    return this.#outboxes.get(session)?.endpoint.client ?? null;
  }

  /** Null if there is no such session. */
  client(session: SessionId): ClientFacts | null {
    const outbox = this.#outboxes.get(session);
    if (outbox === undefined) return null;
    const { client: address, unsentBytes, user, clientId } = outbox.endpoint;
    const outputWaitMs = Math.round(this.#options.clock.monotonicMs() - outbox.starvedSinceMs);
    const { protocol } = outbox.endpoint.protocol;
    const identity = {
      ...(user && { user }),
      ...(clientId && { clientId }),
      ...(protocol !== 'stomp' && { protocol }),
    };
    return { address, unsentBytes, ...(outputWaitMs > 0 && { outputWaitMs }), ...identity };
  }

  /** Whether the session's client may read the queue. */
  mayRead(session: SessionId, queue: string): boolean {
    return this.#outboxes.get(session)?.endpoint.mayRead(queue) ?? false;
  }

  /** See `Access.grantedPrefixes`. */
  grantedPrefixes(session: SessionId): readonly string[] {
    return this.#outboxes.get(session)?.endpoint.access.grantedPrefixes?.() ?? [];
  }

  #adviseConnection(session: SessionId, { client, user, host }: SessionEndpoint, event: 'started' | 'stopped'): void {
    const details = { event, session, client, user };
    this.#options.publishAdvisory({
      kind: 'Connection',
      destination: null,
      ...(host !== defaultHost && { host }),
      details,
    });
  }
}
