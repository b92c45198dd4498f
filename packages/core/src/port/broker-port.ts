import type { SessionId } from '@lockstep/kernel';

import type { Access } from '../access/access.ts';
import type { DestinationPolicy } from '../model/destination-policy.ts';
import type { Effect } from '../model/effects.ts';
import type { Request } from '../model/requests.ts';
import type { DestinationSendStatus } from '../model/status.ts';
import type { BranchReader } from '../model/branches.ts';

/** How a client is connected. */
export interface ClientProtocol {
  readonly transport: 'tcp' | 'websocket';
  readonly tls: boolean;
  /** `stomp`, or the protocol that the node translates for this client. */
  readonly protocol: string;
  /** Absent for another protocol. */
  readonly stompVersion?: string;
}

/** Receives the broker's effects for a connection. */
export interface SessionEndpoint {
  /** Called in order for each effect of the session. */
  handleEffect(effect: Effect): void;
  /** All effects of this turn have been delivered: write the resulting output. */
  flush(): void;
  /** The client's address, `host:port`, for display. */
  readonly client: string;
  /** For display. */
  readonly protocol: ClientProtocol;
  /** The login name; null for an anonymous client. */
  readonly user: string | null;
  /** The `client-id` of its CONNECT; null: none. */
  readonly clientId: string | null;
  /** The client's virtual host. */
  readonly host: string;
  /** See `Access.groups`. */
  readonly groups: readonly string[];
  /** Output that the client has not accepted yet. */
  readonly unsentBytes: number;
  /** For display: the destinations of the client's SENDs that wait. Absent: none ever do. */
  readonly waitsFor?: readonly string[];
  /** Messages that the client has got and not settled. */
  readonly unacknowledged: number;
  readonly subscriptionCount: number;
  /** Whether the client has subscribed to a queue, even if that subscription has ended. */
  readonly hasConsumedQueue: boolean;
  /** Rises with each ACK or NACK of a message that the client held. */
  readonly settlementCount: number;
  /** The memory that `unsentBytes` keep alive. */
  readonly outputBytes: number;
  /** The memory for the client's open transactions and waiting frames. */
  readonly inputBytes: number;
  /**
   * Closes the connection at once and discards its output, because the node needs the memory. No delivery counts as
   * failed: the client may only be busy.
   */
  dropUnread(): void;
  /** False once the client has said that it leaves, or its connection is closing: it gets no more messages. */
  readonly isReceiving: boolean;
  /** The broker accepts requests again. Called after `BrokerPort.callWhenAccepting`. */
  resume(): void;
  /**
   * The broker can no longer serve the session (mastership has moved, or the node stops): close without an ERROR frame.
   * The session submits no further request, not even `endSession`. The same holds after a `closeSession` effect.
   */
  abandon(): void;
  /** The user's permissions have changed, or the user's right to connect. */
  recheckAccess(): void;
  readonly access: Access;
  /** Returns the ERROR with which `recheckAccess` would end the session if it had these permissions; null: none. */
  findAccessRefusal(access: Access): string | null;
  /** Whether the session's user may read the queue. */
  mayRead(queue: string): boolean;
}

/**
 * How a SUBSCRIBE changes the durable subscription that it names. `replaced`: its selector differs, so its stored
 * messages would be deleted. `moved`: its topic differs, with the same consequence.
 */
export type DurableChange = 'new' | 'none' | 'replaced' | 'moved';

export type SubscribeRequest = Extract<Request, { type: 'subscribe' }>;

/** The part of a SUBSCRIBE that defines its durable subscription. */
export type DurableRequest = Pick<SubscribeRequest, 'destination' | 'attributes' | 'options' | 'stream'>;

/** The broker, from the point of view of this node's sessions. */
export interface BrokerPort {
  /** Routes the session's effects to `endpoint` until its `endSession` has been submitted. */
  attach(session: SessionId, endpoint: SessionEndpoint): void;
  submit(request: Request): void;
  /**
   * Settles sent topic messages with `ack:auto` at once, without a reply. False: nothing has changed, and the session
   * must submit a request for them.
   */
  releaseCopies(session: SessionId, subscription: number, tags: readonly number[]): boolean;
  /** The client has accepted output that had remained after `flush`, so more messages may be delivered. */
  notifyOutputDrained(session: SessionId): void;
  /**
   * False: stop reading from clients, because too many requests are in flight or the node has lost contact with the
   * majority.
   */
  readonly isAccepting: boolean;
  /** True until the node has recovered its data. */
  readonly isStarting: boolean;
  /** Why the broker does not accept requests, as text for the client. Undefined while it accepts them. */
  readonly blockedReason: string;
  /** Calls the endpoint's `resume` once when the broker accepts requests again. The endpoint need not be attached. */
  callWhenAccepting(endpoint: SessionEndpoint): void;
  /** Returns why producers must wait for memory; null: they need not. Call it before a run of frames. */
  checkMemory(): string | null;
  /** Calls the endpoint's `resume` once when `checkMemory` returns null again. */
  callWhenMemoryFree(endpoint: SessionEndpoint): void;
  /**
   * The offset of the last log entry that this node has applied. No message that this node has delivered has a greater
   * id.
   */
  readonly appliedPosition: number;
  /** False if no destination can make its senders wait, so that `sendStatusOf` need not be called. */
  readonly hasQueueLimits: boolean;
  /**
   * The send status of a destination; null, in most cases, if it has capacity. Valid only while the broker accepts
   * requests.
   */
  sendStatusOf(destination: string): DestinationSendStatus | null;
  /**
   * How the request would change its durable subscription, as far as this node knows. `clientId`: empty if the session
   * has none.
   */
  durableChange(request: DurableRequest, clientId: string): DurableChange;
  /** See `Replica.separateDurablesOf`. */
  separateDurablesOf(queue: string): readonly string[];
  /** Whether messages for `/topic/A::Q` must go to that topic, and not to `/queue/A::Q`. */
  needsLiteralName(destination: string): boolean;
  /** Whether the queue is a stream, by its policy or by a declaration that this node has applied. */
  isStream(queue: string): boolean;
  /** See `Replica.scheduleDigestOf`. */
  scheduleDigestOf(destination: string, name: string): string | null;
  /** See `Replica.findTemporary`. */
  findTemporary(destination: string, login: string): { readonly queue: string; readonly owner: string } | undefined;
  /** Whether this node is the master and serves, so that the request `catchUp` would bring it no new declaration. */
  readonly isAtMaster: boolean;
  /** The branches of two-phase commit, as far as this node has applied them. */
  readonly branches: BranchReader;
  /** The policy in force on this node. */
  policyOf(destination: string): DestinationPolicy;
  /** Calls the endpoint's `resume` once when the destination may have capacity again. */
  callWhenNotFull(endpoint: SessionEndpoint, destination: string): void;
}
