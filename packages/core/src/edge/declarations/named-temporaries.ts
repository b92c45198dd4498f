import { chosenNameOf, defaultHost, hostOf } from '@lockstep/kernel';

import type { BrokerEffect } from '../../model/effects.ts';
import type { Request } from '../../model/requests.ts';
import { addTo, deleteFrom } from '../../state/declarations/set-index.ts';
import { namespaceOf } from '../../state/declarations/temporary-declarations.ts';
import type { NamedTemporary, TemporaryDeclarations } from '../../state/declarations/temporary-declarations.ts';
import type { EdgeParts } from '../edge-parts.ts';
import type { EdgeSession } from '../sessions/edge-session.ts';

type TemporaryRequest = Extract<Request, { type: 'claimTemporary' | 'deleteTemporary' | 'listTemporaries' }>;

/** A session that has claimed a name. */
interface Holder {
  readonly session: EdgeSession;
  /** The keys of the destinations whose deletion the session has requested. */
  readonly deleting: Set<string>;
}

/** One of the two declarations can be absent. */
type Change = readonly [before: NamedTemporary | undefined, after: NamedTemporary | undefined];

/**
 * The named temporary destinations of this node's sessions (ADR 0067). It passes claims and deletions on to the master,
 * and follows their outcome in the log, whichever node has requested them: it closes a session that has lost a name,
 * and tells the sessions that list their user's names.
 */
export class NamedTemporaries {
  readonly #parts: EdgeParts;
  readonly #close: (session: EdgeSession, message: string, effects: BrokerEffect[]) => void;
  /** By `EdgeSession.owner`. */
  readonly #holders = new Map<string, Holder>();
  /** By `namespaceOf`, and the reverse. */
  readonly #listeners = new Map<string, Set<EdgeSession>>();
  readonly #namespaces = new Map<EdgeSession, string>();
  #followed: TemporaryDeclarations;
  #changes: Change[] = [];

  /** `close` ends a session with an ERROR. */
  constructor(parts: EdgeParts, close: (session: EdgeSession, message: string, effects: BrokerEffect[]) => void) {
    this.#parts = parts;
    this.#close = close;
    this.#followed = this.#follow();
  }

  /** The session's gate stays closed until the request is answered, so its next request sees the outcome. */
  handle(session: EdgeSession, request: TemporaryRequest, effects: BrokerEffect[]): void {
    // A client need not wait for the answer to its DISCONNECT, whose deletions must still take effect.
    if (session.hasEnded && request.type !== 'deleteTemporary') return;
    switch (request.type) {
      case 'claimTemporary':
        return this.#claim(session, request);
      case 'deleteTemporary':
        return this.#delete(session, request, effects);
      case 'listTemporaries':
        return this.#list(session, request, effects);
    }
  }

  /** The session's names stay until the master deletes them, so that its client can claim them again. */
  endSession(session: EdgeSession): void {
    this.#holders.delete(session.owner);
    this.#stopListing(session);
  }

  /** A snapshot has replaced the state. The differences count as changes. */
  handleRestored(): void {
    const before = this.#followed.byKey;
    this.#followed = this.#follow();
    const after = this.#followed.byKey;
    for (const [key, old] of before) if (!after.has(key)) this.#note(old, undefined);
    for (const [key, one] of after) if (before.get(key)?.position !== one.position) this.#note(before.get(key), one);
  }

  get hasWork(): boolean {
    return this.#changes.length > 0;
  }

  flush(effects: BrokerEffect[]): void {
    const changes = this.#changes;
    this.#changes = [];
    for (const [before, after] of changes) {
      if (before !== undefined) this.#checkHolder(before, after, effects);
      if (before !== undefined && after !== undefined) continue;
      const changed = (before ?? after)!;
      for (const session of this.#listeners.get(namespaceOf(hostOf(changed.queue), changed.login)) ?? [])
        effects.push(toEffect(session, changed, after !== undefined));
    }
  }

  #follow(): TemporaryDeclarations {
    const { temporaries } = this.#parts.state.declarations;
    temporaries.onChange = (before, after) => this.#note(before, after);
    return temporaries;
  }

  #note(...change: Change): void {
    if (this.#holders.size + this.#listeners.size === 0) return;
    this.#changes.push(change);
    this.#parts.turns.add(this);
  }

  #checkHolder(before: NamedTemporary, after: NamedTemporary | undefined, effects: BrokerEffect[]): void {
    const holder = this.#holders.get(before.owner);
    if (holder === undefined || holder.deleting.delete(before.key) || after?.owner === before.owner) return;
    const cause = after === undefined ? 'was deleted while this node was away' : 'was claimed by another connection';
    this.#close(
      holder.session,
      `a temporary destination of this connection ${cause}: ${chosenNameOf(before.queue)}`,
      effects,
    );
  }

  #claim(session: EdgeSession, { token, destination, login }: Extract<Request, { type: 'claimTemporary' }>): void {
    const { owner } = session;
    if (!this.#holders.has(owner)) this.#holders.set(owner, { session, deleting: new Set() });
    this.#parts.declarations.store(session, { kind: 'temporary', queue: destination, login, owner }, token);
  }

  #delete(
    session: EdgeSession,
    { token, destination, login }: Extract<Request, { type: 'deleteTemporary' }>,
    effects: BrokerEffect[],
  ): void {
    const held = this.#followed.find(destination, login);
    if (held?.owner !== session.owner) return session.reply(token, null, effects);
    this.#holders.get(held.owner)?.deleting.add(held.key);
    this.#parts.unbindings.request(held.key, held, { session, token });
  }

  #list(
    session: EdgeSession,
    { token, login, host = defaultHost }: Extract<Request, { type: 'listTemporaries' }>,
    effects: BrokerEffect[],
  ): void {
    this.#stopListing(session);
    if (login === null) return session.reply(token, null, effects);
    this.#parts.localCopies.whenSynced((later) => {
      // The list includes the waiting changes, so only the other listeners get them.
      this.flush(later);
      if (session.hasEnded) return;
      const namespace = namespaceOf(host, login);
      this.#namespaces.set(session, namespace);
      addTo(this.#listeners, namespace, session);
      for (const one of this.#followed.inNamespace(namespace)) later.push(toEffect(session, one, true));
      session.reply(token, null, later);
    });
  }

  #stopListing(session: EdgeSession): void {
    const namespace = this.#namespaces.get(session);
    if (namespace === undefined) return;
    this.#namespaces.delete(session);
    deleteFrom(this.#listeners, namespace, session);
  }
}

function toEffect({ id }: EdgeSession, { queue }: NamedTemporary, exists: boolean): BrokerEffect {
  return { type: 'temporaryChanged', session: id, chosen: chosenNameOf(queue)!, exists };
}
