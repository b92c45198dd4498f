import type { SessionId } from '@lockstep/kernel';
import { isExclusive } from '../model/destinations/declared-queue.ts';
import type { BrokerEffect } from '../model/effects.ts';
import { Fifo } from '../model/fifo.ts';
import type { NewMessage, Refusal, Request } from '../model/requests.ts';
import type { Bindings } from '../state/bindings.ts';
import type { BindingOptions } from '../model/destinations/records.ts';
import type { SessionKey } from '../stream/messages.ts';

export type SessionSubscribeRequest = Extract<Request, { type: 'subscribe' }>;

/** A topic message that waits for its turn, with its own copy of the bytes. */
export interface PendingTopicSend {
  /** The session that sends the message. */
  readonly from: SessionKey;
  /** The client-id of the sender; empty: it has none. */
  readonly sender: string;
  /** Log position of the message's record if a transaction stored it; else 0. */
  readonly stored: number;
  readonly destination: string;
  readonly timestampMs: number;
  readonly message: NewMessage;
}

/** A request that takes effect without the log, after the session's earlier requests. */
export type UnloggedStep =
  | { readonly type: 'reply'; readonly token: number; readonly refusal: Refusal | null }
  /** Answered once the master has published the messages. */
  | { readonly type: 'publish'; readonly token: number; readonly sends: readonly PendingTopicSend[] }
  | Extract<Request, { type: 'subscribe' | 'unsubscribe' | 'endDurable' }>;

/**
 * A session on this node. Its requests form two series: durable ones, which go through the log, and unlogged steps
 * between them.
 */
export class EdgeSession {
  readonly id: SessionId;
  /** Identifies the session to the master. */
  readonly key: SessionKey;
  /** The client-id; empty: there is none. */
  client = '';
  /** True after `endSession` or after the broker has closed the session, which then gets no more replies. */
  hasEnded = false;
  /** Durable requests issued (or gathered for the log), and those of them that are complete. */
  issued = 0;
  applied = 0;
  /** `issued` of its last non-persistent SEND, and of the last other request before that. See `EarlyReplies`. */
  lastNonPersistent = 0;
  lastAwaited = 0;
  /** True once one of the session's messages or transactions was refused in its turn. */
  isRefused = false;
  /** True if a refusal waits until all earlier requests are complete. */
  isRefusalPending = false;
  /** Names the session's temporary queues; empty: it has none. Set by `setOwner`. */
  owner = '';
  /** `issued` of the request that registered the owner. */
  #ownedAt = 0;
  /** The client's queue declarations, by queue; null: there are none. */
  declared: Map<string, BindingOptions> | null = null;
  /** True if this turn's `SettlementBatch` includes requests of this session. */
  hasBatchedSettlements = false;
  /** Number of its last message in the node's series of topic messages; 0: none. */
  lastPublished = 0;
  /** Unlogged steps, each with the number of the durable request that it follows. */
  #waitingSteps = new Fifo<{ readonly after: number; readonly step: UnloggedStep }>();
  #waitingBytes = 0;

  constructor(id: SessionId, key: SessionKey) {
    this.id = id;
    this.key = key;
  }

  get hasNoPendingRequests(): boolean {
    return this.issued === this.applied;
  }

  /**
   * Whether the step is due: all earlier requests are complete. An exclusive queue is declared right after its owner,
   * before the session sends a request whose reply goes to that queue.
   */
  mayRun(step: UnloggedStep): boolean {
    if (this.hasNoPendingRequests) return true;
    return this.#waitsOnlyForOwner && step.type === 'subscribe' && step.options?.declares !== undefined;
  }

  /** True if the session waits only for the registration of its queue owner. */
  get #waitsOnlyForOwner(): boolean {
    const { issued, applied } = this;
    return issued === this.#ownedAt && applied === issued - 1 && this.#waitingSteps.size === 0;
  }

  /** Registers the owner of temporary queues, which is a durable request. */
  setOwner(owner: string): void {
    this.owner = owner;
    this.#ownedAt = ++this.issued;
  }

  /** True if the session has declared an exclusive queue that has not been its own ever since that log position. */
  hasLostExclusiveQueue(bindings: Pick<Bindings, 'get'>, since: number): boolean {
    return [...(this.declared ?? [])].some(([queue, declared]) => {
      const binding = bindings.get(queue);
      return isExclusive(declared) && (binding?.notFrom !== this.owner || binding.position > since);
    });
  }

  get hasWaitingSteps(): boolean {
    return this.#waitingSteps.size > 0;
  }

  /** Size in bytes of the messages that wait for their turn. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  addWaitingStep(step: UnloggedStep): void {
    this.#waitingSteps.push({ after: this.issued, step });
    this.#waitingBytes += stepBytes(step);
  }

  /** Removes and returns the next step if the request before it is complete. */
  takeDueStep(): UnloggedStep | null {
    const first = this.#waitingSteps.peek();
    if (first === undefined || first.after > this.applied) return null;
    this.#waitingSteps.shift();
    this.#waitingBytes -= stepBytes(first.step);
    return first.step;
  }

  dropWaiting(): void {
    this.#waitingSteps = new Fifo();
    this.#waitingBytes = 0;
  }
}

export function reply({ id: session }: EdgeSession, token: number, refusal: Refusal | null): BrokerEffect {
  return { type: 'reply', session, token, refusal };
}

function stepBytes(step: UnloggedStep): number {
  if (step.type !== 'publish') return 0;
  let bytes = 0;
  for (const { message } of step.sends) bytes += message.headerBlock.length + message.body.length;
  return bytes;
}

/** Enough sessions to cover requests that were already in flight. */
const sessionsMax = 1000;

/** The last sessions that this node closed. */
export class ClosedSessions {
  readonly #ids = new Set<SessionId>();

  add(id: SessionId): void {
    this.#ids.add(id);
    if (this.#ids.size <= sessionsMax) return;
    const [oldest] = this.#ids;
    if (oldest !== undefined) this.#ids.delete(oldest);
  }

  has(id: SessionId): boolean {
    return this.#ids.size > 0 && this.#ids.has(id);
  }
}
