import { defaultHost, inHost } from '@lockstep/kernel';

import { declarationKey } from '../../model/declaration-encoding.ts';
import type { Declaration, ScopedDeclaration } from '../../model/declarations.ts';
import { clientDestination } from '../../model/destinations/client-id.ts';
import type { BrokerEffect } from '../../model/effects.ts';
import type { Request } from '../../model/requests.ts';
import type { AttachedConsumer, ConsumerKey, ConsumerRequest } from '../../protocol/messages.ts';
import type { NodeOutbox } from '../nodes/node-outbox.ts';
import type { QueueSubscriptions } from '../queues/queue-subscriptions.ts';
import type { EdgeSession } from '../sessions/edge-session.ts';

/** The declarations that a session can ask the master to store without subscribing to their queue. */
type StandaloneDeclaration = ScopedDeclaration | Declaration<'durable-owner' | 'temporary'>;

/** The claim of a client-id. The log does not store it. */
interface ClientIdClaim {
  readonly kind: 'client-id';
  /** See `clientDestination`. */
  readonly destination: string;
  /** Null: the client has not logged in. */
  readonly login: string | null;
}

export interface SessionDeclaration {
  readonly key: ConsumerKey;
  readonly session: EdgeSession;
  readonly wanted: StandaloneDeclaration | ClientIdClaim;
  /** Token of the session's request that the master's first answer completes; null: there is none. */
  readonly token: number | null;
  /**
   * `waiting`: the master has not answered. `granted`: the session owns the client-id. `ended`: only the master's
   * `unsubscribed` is missing.
   */
  state: 'waiting' | 'granted' | 'ended';
}

/**
 * The declarations of this node's sessions that belong to no subscription: streams, expiries, owners of durable
 * subscriptions, temporary names and client-ids. A client-id ends with its session, and the others end when the
 * master has answered.
 *
 * The protocol has no message of its own for them. The master sees each as a consumer of a queue without messages, so
 * they share their keys with `QueueSubscriptions`, and an attachment lists them among the consumers.
 */
export class SessionDeclarations {
  readonly #outbox: NodeOutbox;
  readonly #consumers: QueueSubscriptions;
  readonly #byKey = new Map<ConsumerKey, SessionDeclaration>();
  readonly byKey: ReadonlyMap<ConsumerKey, SessionDeclaration> = this.#byKey;
  /** The client-ids that are `waiting` or `granted`. */
  readonly #clientIds = new Map<EdgeSession, SessionDeclaration>();

  constructor(outbox: NodeOutbox, consumers: QueueSubscriptions) {
    this.#outbox = outbox;
    this.#consumers = consumers;
  }

  /** Asks the master to store the declaration. */
  store(session: EdgeSession, declaration: StandaloneDeclaration, token: number | null = null): void {
    this.#add(session, declaration, token);
  }

  claimClientId(session: EdgeSession, request: Extract<Request, { type: 'claim' }>): void {
    const { token, clientId, isGuest, host = defaultHost } = request;
    // A frame cannot carry half a surrogate pair, and the master must see the same login from every node.
    const login = request.login?.toWellFormed() ?? null;
    const destination = inHost(host, clientDestination(clientId, isGuest));
    this.#clientIds.set(session, this.#add(session, { kind: 'client-id', destination, login }, token));
  }

  hasClientId(session: EdgeSession): boolean {
    return this.#clientIds.has(session);
  }

  /** Another session has requested the client-id. */
  handleContested(key: ConsumerKey, effects: BrokerEffect[]): void {
    const owner = this.#byKey.get(key);
    if (owner !== undefined && owner.state !== 'ended') effects.push({ type: 'contested', session: owner.session.id });
  }

  /** Confirms that the session's client is connected, so that no other session gets its client-id. */
  confirmClient(session: EdgeSession): void {
    const claim = this.#clientIds.get(session);
    if (claim !== undefined) this.#outbox.send({ type: 'ownerConnected', consumer: claim.key });
  }

  listWaitingClientIds(): readonly SessionDeclaration[] {
    return [...this.#clientIds.values()].filter(({ state }) => state === 'waiting');
  }

  /** Gives up the session's client-id. Its other declarations still take effect. */
  endSession(session: EdgeSession): void {
    const claim = this.#clientIds.get(session);
    if (claim === undefined) return;
    this.#clientIds.delete(session);
    this.#end(claim);
  }

  /** The master has accepted the declaration. */
  accept(declaration: SessionDeclaration): void {
    if (declaration.wanted.kind === 'client-id') declaration.state = 'granted';
    else this.#end(declaration);
  }

  /** Call it when the master has no consumer for the declaration any more. */
  remove(declaration: SessionDeclaration): void {
    this.#byKey.delete(declaration.key);
    if (declaration.wanted.kind === 'client-id') this.#clientIds.delete(declaration.session);
  }

  /** Lists the declarations for an attachment, by ascending key. Those that have ended are removed instead. */
  listForAttachment(): readonly AttachedConsumer[] {
    const listed: AttachedConsumer[] = [];
    for (const declaration of this.#byKey.values()) {
      if (declaration.state === 'ended') this.remove(declaration);
      else listed.push({ ...toConsumerRequest(declaration), held: [] });
    }
    return listed;
  }

  clear(): void {
    this.#byKey.clear();
    this.#clientIds.clear();
  }

  #add(session: EdgeSession, wanted: SessionDeclaration['wanted'], token: number | null): SessionDeclaration {
    const key = this.#consumers.nextKey();
    const declaration: SessionDeclaration = { key, session, wanted, token, state: 'waiting' };
    this.#byKey.set(key, declaration);
    this.#outbox.send({ type: 'subscribe', ...toConsumerRequest(declaration) });
    return declaration;
  }

  #end(declaration: SessionDeclaration): void {
    declaration.state = 'ended';
    this.#consumers.reportEnd(declaration.key);
  }
}

function toConsumerRequest({ key, wanted }: SessionDeclaration): ConsumerRequest {
  // The master would treat a consumer without a prefetch window as leaving.
  const consumer = { consumer: key, prefetchMessages: 1, prefetchBytes: 1, window: 0, attributes: null };
  return wanted.kind === 'client-id'
    ? { ...consumer, destination: wanted.destination, declaration: null, login: wanted.login }
    : { ...consumer, destination: declarationKey(wanted), declaration: wanted };
}
