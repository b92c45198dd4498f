import { Deliveries } from './deliveries.ts';
import { OpenTransactions } from './open-transactions.ts';
import { TemporaryDestinations } from './temporary-destinations.ts';
import { PendingBrokerRequests } from './pending-broker-request.ts';
import { fullAccess } from '../access.ts';
import { refuseQueueArguments, readQueueExpiry } from '../headers/queue-arguments.ts';
import { defaultPolicy, hasWildcard, isVirtualTopicQueue, splitComposite } from '@lockstep/core';
import type { FrameError } from './frame-error.ts';
import type { DestinationPolicy, Request } from '@lockstep/core';
import type { SessionId } from '@lockstep/kernel';
import type { Access, Admission, ConnectCredentials } from '../access.ts';
import type { DurableChange, SubscribeRequest } from '../broker-port.ts';
import type { InputBudget } from '../input-budget.ts';
import type { Frame, FrameWriter, StompVersion } from '../codec/index.ts';
import type { StompLimits } from './limits.ts';

/** Receives a session's requests and state changes. */
export interface SessionSink {
  /** The client is connected. Called before the first request; effects for the session may follow. */
  onConnected(): void;
  /**
   * The client is another logical broker. The session does not process anything after this call. Absent: links are
   * refused.
   */
  onLink?(link: string): void;
  /**
   * The session submits a request before the client is connected; effects for the session may follow. `onConnected` is
   * called later if the client is accepted.
   */
  onClientIdRequested?(): void;
  /**
   * Checks the client's credentials. Null: the result follows through `Session.completeLogin`. Absent: all clients are
   * accepted, with all permissions.
   */
  admit?(claim: ConnectCredentials): Admission | null;
  submit(request: Request): void;
  /** See `BrokerPort.appliedPosition`. Absent: no earlier connection of the client has received messages. */
  appliedPosition?(): number;
  /** See `BrokerPort.durableChange`. Absent: there are no durable subscriptions. */
  durableChange?(request: SubscribeRequest, clientId: string): DurableChange;
  /** See `BrokerPort.policyOf`. Absent: all destinations have the default policy. */
  policyOf?(destination: string): DestinationPolicy;
  /** Why producers for that destination are currently blocked; null or absent: they are not. */
  blockedReasonOf?(destination: string): string | null;
  /** The client's new token has been checked. The sink passes this on to `Session.completeRenewal`. */
  onRenewalChecked?(request: number, refusal: string | null): void;
  /** The broker has refused one of the client's requests. */
  onRefused?(code: string): void;
}

/** State shared by the frame handlers of one session. */
export class SessionContext {
  readonly id: SessionId;
  readonly limits: StompLimits;
  readonly writer: FrameWriter;
  readonly sink: SessionSink;
  /** Names the temporary destinations of this connection. */
  readonly temporaryOwner: string;
  readonly temporary: TemporaryDestinations;
  readonly deliveries: Deliveries;
  readonly transactions: OpenTransactions;
  readonly unanswered: PendingBrokerRequests = new PendingBrokerRequests();
  /** Why the current frames had to wait; null: they did not. */
  waitReason: string | null = null;
  /** The reason for which each request had to wait before it was submitted, by token. */
  #waitReasons: Map<number, string> | null = null;
  /** Set by CONNECT and unique among the connections; null if the client requested none. */
  clientId: string | null = null;
  /** Set by CONNECT. */
  access: Access = fullAccess;

  /** `broker`: id of the logical broker. */
  constructor(
    id: SessionId,
    broker: string,
    limits: StompLimits,
    budget: InputBudget,
    writer: FrameWriter,
    sink: SessionSink,
  ) {
    this.id = id;
    this.limits = limits;
    this.writer = writer;
    this.sink = sink;
    this.temporaryOwner = `${id}.${broker}`;
    this.temporary = new TemporaryDestinations(this.temporaryOwner, limits.subscriptions, (owner, command, written) => {
      sink.submit({
        type: 'registerOwner',
        session: id,
        token: this.unanswered.add(command, written, undefined, 0),
        owner,
      });
    });
    this.deliveries = new Deliveries(writer, this.temporary, () => sink.appliedPosition?.() ?? 0);
    this.transactions = new OpenTransactions(limits, budget);
  }

  /** The version for parsing the next frames. */
  get version(): StompVersion {
    return this.writer.version;
  }

  /** Returns the error if the frame declares its queue with arguments that the policy does not fulfil. */
  refuseQueueArguments(frame: Frame, destination: string): FrameError | null {
    return refuseQueueArguments(frame, destination, (part) => this.sink.policyOf?.(part) ?? defaultPolicy);
  }

  /** Passes the frame's `x-expires` on, for each single queue or durable subscription in the destination. */
  declareExpiry(frame: Frame, destination: string): void {
    const unusedMs = readQueueExpiry(frame);
    if (unusedMs === null) return;
    for (const queue of splitComposite(destination)) {
      if (!/^\/(?:queue|dsub)\//.test(queue) || (hasWildcard(queue) && !isVirtualTopicQueue(queue))) continue;
      this.sink.submit({ type: 'expireQueue', session: this.id, queue, unusedMs, onlyIfNew: frame.command === 'SEND' });
    }
  }

  /** Records a request that sends messages. Returns its token. */
  addSendRequest(command: string, where: string, receipt: string | undefined, bytes: number): number {
    const token = this.unanswered.add(command, where, receipt, bytes, receipt === undefined);
    if (this.waitReason !== null && receipt !== undefined)
      (this.#waitReasons ??= new Map()).set(token, this.waitReason);
    return token;
  }

  /**
   * The `throttled` header for the request's RECEIPT: why its sender was or is blocked; null if it is not. Call it only
   * once per request.
   */
  takeThrottledHeader(token: number, destination: string): string | null {
    const waited = this.#waitReasons?.get(token);
    if (waited !== undefined) this.#waitReasons?.delete(token);
    const reason = waited ?? this.sink.blockedReasonOf?.(destination) ?? null;
    return reason === null ? null : `${this.temporary.toClientName(destination)} ${reason}`;
  }

  /** Writes the receipt immediately, for frames that affect only this session. */
  writeReceipt(frame: Frame): null {
    const receipt = frame.header('receipt');
    if (receipt !== undefined) this.writer.receipt(receipt);
    return null;
  }

  /**
   * Writes the receipt after those of earlier requests, for frames that need no request but may repeat one that is not
   * durable yet.
   */
  writeReceiptInOrder(frame: Frame): null {
    const receipt = frame.header('receipt');
    if (receipt === undefined) return null;
    if (this.unanswered.attachReceipt(receipt)) this.hurry();
    else this.writer.receipt(receipt);
    return null;
  }

  /** The client waits for the answers to its requests now. Has the broker complete the requests that it may delay. */
  hurry(): void {
    if (this.unanswered.canWait) this.sink.submit({ type: 'hurry', session: this.id });
  }
}
