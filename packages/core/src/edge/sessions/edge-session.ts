import type { SessionId } from '@lockstep/kernel';
import type { TransactionPart } from '../../state/nodes/proposal-sequence-state.ts';
import type { Declaration } from '../../model/declarations.ts';
import type { Declarations } from '../../state/declarations/declarations.ts';
import type { BrokerEffect } from '../../model/effects.ts';
import { copyMessage } from '../../model/copy-bytes.ts';
import { Fifo } from '../../model/fifo.ts';
import { predecessorRefused } from '../../model/refusals.ts';
import type { NewMessage, Refusal, Request } from '../../model/requests.ts';
import type { KeyQuestion } from '../keys/key-questions.ts';
import type { PullState } from '../queues/pull-state.ts';
import type { SessionKey } from '../../protocol/messages.ts';
import { independentKeyBase } from '../../protocol/refused-sessions.ts';
import { clearOrder } from './session-states.ts';
import type { RefusalState, Continuity, GateState, TopicOrder } from './session-states.ts';

/** `pulls`: set by this node for a request with `firstPull`. */
export type SessionSubscribeRequest = Extract<Request, { type: 'subscribe' }> & { readonly pulls?: PullState };
/** The part of a `subscribe` request that says what the subscription reads. */
export type SubscribedSource = Pick<SessionSubscribeRequest, 'destination' | 'attributes' | 'options' | 'stream'>;

type Reply = Extract<BrokerEffect, { type: 'reply' }>;

/** A topic message that waits for its turn, with its own copy of the bytes. */
export interface PendingTopicSend {
  /** The session that sends the message. */
  readonly from: SessionKey;
  /** The client-id of the sender; empty: it has none. */
  readonly sender: string;
  /** See `TopicPublication`. */
  readonly part: number | null;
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
  | { readonly type: 'answerKey'; readonly token: number; readonly question: KeyQuestion }
  | Extract<Request, { type: 'subscribe' | 'pull' | 'unsubscribe' | 'endDurable' }>
  | Extract<Request, { type: 'claimTemporary' | 'deleteTemporary' | 'listTemporaries' }>;

/**
 * A non-persistent SEND to a queue. It is answered once the master has accepted it for its log, so that its producer
 * does not wait for disks (ADR 0026).
 */
interface EarlySend {
  readonly type: 'early';
  readonly token: number;
  /** Its number in the node's sequence. */
  readonly number: number;
  /** True if the SEND has no `receipt` header. It is then answered only when its command is applied. */
  readonly canWait: boolean;
}

/** A plain number stands for a logged request, and is its token. It is answered when this node applies its command. */
type PendingRequest = number | EarlySend | UnloggedStep;

/**
 * A session on this node, with the list of its requests in flight. Logged requests complete in the order of this list,
 * and an unlogged step runs when it has become the first entry. `session-states.ts` has the diagrams of the states.
 */
export class EdgeSession {
  readonly id: SessionId;
  /** Identifies the session to the master. */
  readonly key: SessionKey;
  /** The client-id; empty: there is none. */
  client = '';
  /** True after `endSession` or after the broker has closed the session, which then gets no more replies. */
  hasEnded = false;
  /** The client has asked that its later requests still take effect after one is refused. */
  readonly isIndependent: boolean;
  /** The outcome of the session's last `subscribe` request, or the request's token while it has no answer. */
  lastSubscribe: number | 'accepted' | 'refused' = 'accepted';
  #acceptance: RefusalState = 'accepting';
  continuity: Continuity = 'complete';
  topicOrder: TopicOrder = clearOrder;
  gate: GateState = 'open';
  /** Names the session's temporary queues; empty: it has none. Set by `setOwner`. */
  owner = '';
  /** See `ownerEntry`. */
  ownerEntry = '';
  /** Token of the request that registered the owner; null: there was none. */
  #ownerToken: number | null = null;
  /** The client's queue declarations, by queue; null: there are none. */
  declared: Map<string, Declaration<'exclusive' | 'auto-delete'>> | null = null;
  /** True if this turn's `SettlementBatch` includes requests of this session. */
  hasBatchedSettlements = false;
  /** Number of the session's last message in the node's series of topic messages; 0: none. */
  lastPublished = 0;
  /** Some topic messages of a request have reached their subscribers, and its further ones are still in flight. */
  hasPublishedPart = false;
  /**
   * Number in the node's sequence of the session's last `EarlySend` that got its RECEIPT before its command was
   * applied; 0: none.
   */
  lastReceipted = 0;
  /** The refusal for all messages that follow a refused message. It names the cause; null: no cause is known yet. */
  #behindRefusal: Refusal | null = null;
  /** Lets the `RequestGate` see each reply first. If it returns false, the client does not get the reply. */
  onReply: ((token: number, refusal: Refusal | null) => boolean) | null = null;
  readonly #requests = new Fifo<PendingRequest>();
  /** This many of the first requests are early SENDs that the master has accepted. */
  #accepted = 0;
  /** The unlogged steps among the requests, and the size of their messages in bytes. */
  #waitingSteps = 0;
  #waitingBytes = 0;

  constructor(id: SessionId, key: SessionKey, isIndependent = false) {
    this.id = id;
    this.key = isIndependent ? independentKeyBase + key : key;
    this.isIndependent = isIndependent;
  }

  get acceptance(): RefusalState {
    return this.#acceptance;
  }

  /** This node has refused a request, whose answer must wait until the earlier requests are complete. */
  expectRefusal(): void {
    if (!this.isIndependent && this.#acceptance === 'accepting') this.#acceptance = 'refusalWaits';
  }

  /** A refused request gets its answer now. */
  markRefused(): void {
    if (!this.isIndependent) this.#acceptance = 'refused';
  }

  get hasNoPendingRequests(): boolean {
    return this.#requests.size === 0;
  }

  /**
   * Whether the step is due, because all earlier requests are complete. A SUBSCRIBE that declares a queue does not wait
   * for the registration of the queue's owner: the client's next SEND may already name that queue for a reply. A pull
   * waits only for other steps, or it would wait for the disks after each ACK.
   */
  mayRun(step: UnloggedStep): boolean {
    if (this.hasNoPendingRequests) return true;
    if (step.type === 'pull') return this.#waitingSteps === 0;
    const waitsOnlyForOwner = this.#requests.size === 1 && this.#requests.peek() === this.#ownerToken;
    return waitsOnlyForOwner && step.type === 'subscribe' && step.options?.declares !== undefined;
  }

  /** Adds the request that registers the owner of temporary queues in the log. */
  setOwner(owner: string, token: number): void {
    this.owner = owner;
    this.#ownerToken = token;
    this.addLogged(token);
  }

  /** True if the session has declared an exclusive queue that has not been its own ever since that log position. */
  hasLostExclusiveQueue(declarations: Pick<Declarations, 'exclusiveOf'>, since: number): boolean {
    return [...(this.declared ?? [])].some(([queue, declared]) => {
      const stored = declarations.exclusiveOf(queue);
      return declared.kind === 'exclusive' && (stored?.owner !== this.owner || stored.position > since);
    });
  }

  /** Size in bytes of the messages that wait for their turn. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** Adds a request that goes through the log. */
  addLogged(token: number): void {
    this.#requests.push(token);
  }

  /**
   * Adds an `EarlySend`. If an `UnloggedStep` of the session still waits, the SEND becomes an ordinary logged request.
   */
  addEarly(token: number, number: number, canWait: boolean): void {
    this.#requests.push(this.#waitingSteps > 0 ? token : { type: 'early', token, number, canWait });
  }

  addWaitingStep(step: UnloggedStep): void {
    this.#requests.push(step);
    this.#waitingSteps++;
    this.#waitingBytes += stepBytes(step);
  }

  /** Keeps a copy of the request until all requests in flight are complete. */
  hold(request: Request): void {
    if (this.topicOrder.state === 'holding') this.topicOrder.requests.push(copyRequest(request));
    else this.topicOrder = { state: 'holding', requests: [copyRequest(request)] };
  }

  /** Returns to the state `clear`, and returns the held requests. */
  takeHeld(): readonly Request[] {
    const order = this.topicOrder;
    this.topicOrder = clearOrder;
    return order.state === 'holding' ? order.requests : [];
  }

  /** Marks the session as ended. Of the held requests, only the messages still take effect. */
  end(): void {
    this.hasEnded = true;
    if (this.topicOrder.state !== 'holding') return;
    const requests = this.topicOrder.requests.filter(({ type }) => type === 'send' || type === 'commit');
    this.topicOrder = { state: 'holding', requests };
  }

  /**
   * Removes the first request, which the log has completed. Returns its token; null: the request is an `EarlySend` that
   * has its answer already.
   */
  takeLogged(): number | null {
    const request = this.#requests.shift()!;
    if (typeof request === 'number') return request;
    if (this.#accepted === 0) return request.token;
    this.#accepted--;
    return request.type === 'early' && request.canWait ? request.token : null;
  }

  /** Removes and returns the first request if it is a step. */
  takeDueStep(): UnloggedStep | null {
    const first = this.#requests.peek();
    if (!isStep(first)) return null;
    this.#requests.shift();
    this.#waitingSteps--;
    this.#waitingBytes -= stepBytes(first);
    return first;
  }

  /** Forgets the held requests and the waiting steps, which then never take effect. */
  dropSteps(): void {
    this.topicOrder = clearOrder;
    if (this.#waitingSteps === 0) return;
    for (let left = this.#requests.size; left > 0; left--) {
      const request = this.#requests.shift()!;
      if (!isStep(request)) this.#requests.push(request);
    }
    this.#waitingSteps = this.#waitingBytes = 0;
  }

  /** Answers the early SENDs up to that number of the sequence, as far as no other request is before them. */
  answerAccepted(number: number, effects: BrokerEffect[]): void {
    for (; this.#acceptance !== 'refused' && this.#accepted < this.#requests.size; this.#accepted++) {
      const next = this.#requests.at(this.#accepted);
      if (typeof next !== 'object' || next.type !== 'early' || next.number > number) return;
      if (next.canWait) continue;
      this.lastReceipted = next.number;
      this.reply(next.token, null, effects);
    }
  }

  /** Sends nothing for the token null, or after the end of the session. */
  reply(
    token: number | null,
    refusal: Refusal | null,
    effects: BrokerEffect[],
    details?: Pick<Reply, 'start' | 'key'>,
  ): void {
    const explained = refusal === null ? null : this.#explain(refusal);
    if (token === this.lastSubscribe) this.lastSubscribe = refusal === null ? 'accepted' : 'refused';
    if (token === null || this.onReply?.(token, refusal) === false || this.hasEnded) return;
    const reply: Reply = { type: 'reply', session: this.id, token, refusal: explained };
    effects.push(details === undefined ? reply : { ...reply, ...details });
  }

  /** A refused SEND without a receipt may get no ERROR of its own, so the refusals of later messages repeat its cause. */
  #explain(refusal: Refusal): Refusal {
    if (refusal.code !== 'behind-refused') {
      if (this.#acceptance === 'refused' || this.continuity === 'gap')
        this.#behindRefusal ??= predecessorRefused(refusal);
      return refusal;
    }
    if (refusal.message !== predecessorRefused().message) this.#behindRefusal ??= refusal;
    return this.#behindRefusal ?? refusal;
  }
}

/** Returns a request that does not share the bytes of the session's frames. */
export function copyRequest(request: Request): Request {
  if (request.type === 'send') return { ...request, message: copyMessage(request.message) };
  if (request.type === 'settle')
    return { ...request, settlement: { ...request.settlement, tags: [...request.settlement.tags] } };
  if (request.type !== 'commit') return request;
  const sends = request.sends.map(({ destination, message }) => ({ destination, message: copyMessage(message) }));
  return { ...request, sends };
}

function isStep(request: PendingRequest | undefined): request is UnloggedStep {
  return typeof request === 'object' && request.type !== 'early';
}

function stepBytes(step: UnloggedStep): number {
  if (step.type !== 'publish') return 0;
  let bytes = 0;
  for (const { message } of step.sends) bytes += message.headerBlock.length + message.body.length;
  return bytes;
}

/**
 * Adds the positions of the messages that a transaction has stored. A duplicate takes the position of its original, so
 * that each node delivers only one of the two.
 */
export function withPositions(
  sends: readonly PendingTopicSend[],
  parts: readonly TransactionPart[],
): PendingTopicSend[] {
  return sends.map((send) => {
    if (send.part === null) return send;
    const { position = 0, original = position } = parts[send.part] ?? {};
    return { ...send, stored: original };
  });
}
