import type { ExplanationView, MasterWait, ReasonView, TopicDropView } from '@lockstep/api';
import type { Replica } from '@lockstep/core';
import type { NodeId } from '@lockstep/kernel';

/**
 * Why messages move or do not, for programs. `docs/reference/reason-codes.md` explains each code. New codes may be
 * added; none changes its meaning.
 */
export const reasonCodes = [
  'no-master',
  'master-silent',
  'node-waits',
  'node-behind',
  'queue-waits',
  'paused',
  'delayed',
  'failing',
  'scheduled',
  'no-consumer',
  'far-consumers',
  'far-consumers-lost',
  'link-refused',
  'link-down',
  'windows-full',
  'outpaced',
  'runs-alone',
  'exclusive',
  'group-held',
  'group-order',
  'delivery-limit',
  'not-selected',
  'all-held',
  'consumer-joining',
  'node-away',
  'unreadable',
  'settling',
  'prepared',
  'held',
  'bound',
  'left',
  'dead-letter',
  'dead-letters',
  'died',
  'destroyed',
  'lost-connections',
  'unknown-message',
  'not-stored',
  'unknown-destination',
  'empty',
  'no-subscriber',
  'collects',
  'stream',
  'reader-behind',
  'stored',
  'subscriber-behind',
  'missed',
  'slow-socket',
  'output-full',
  'queue-full',
  'store-full',
  'index-full',
  'heap-full',
  'streams-full',
  'forwards-full',
  'host-full',
  'disk-full',
  'disk-filling',
  'producers-held',
  'moving',
] as const;

export type ReasonCode = (typeof reasonCodes)[number];

/**
 * One reason. `text` tells operators the problem and the remedy. All other fields are data that belong to the code:
 * times in milliseconds, sizes in bytes.
 */
export interface Reason extends ReasonView {
  readonly code: ReasonCode;
}

/** The response to `GET /api/v1/explain`. */
export interface Explanation extends ExplanationView {
  /** At least one. */
  readonly reasons: readonly Reason[];
}

/** A subscription of a node's client, reported to the master. */
export interface NodeSubscription {
  readonly session: string;
  /** Address of the client, `host:port`. */
  readonly client: string | null;
  /** Absent if the client has none. */
  readonly user?: string;
  readonly clientId?: string;
  /** Absent: STOMP. */
  readonly protocol?: string;
  /** The node's number of the consumer; null for a topic subscription. */
  readonly consumer: number | null;
  /** Present for the reader of a stream. */
  readonly offset?: number;
  readonly unsettled: number;
  readonly waitingMessages: number;
  readonly waitingBytes: number;
  /** Messages that were dropped because too many waited. */
  readonly droppedMessages: number;
  /** Bytes that were written for the client and that it has not received. */
  readonly unsentBytes: number;
  /** How long the client's next message has waited for the node's `OutputPool`. Absent: none waits. */
  readonly outputWaitMs?: number;
}

/** A node's knowledge of its own clients. */
export interface NodeClientsView {
  readonly node: NodeId;
  /** Null while the node is attached to a master. */
  readonly waiting: MasterWait | null;
  /** Why the node does not read from its producers; null if it does. */
  readonly heldUpBy: string | null;
  readonly clients: number;
  /** The last index that the node has applied. */
  readonly applied: number;
  /** Whether deliveries to its clients or their requests wait until the node applies more entries. */
  readonly waitsForApply: boolean;
  /** Whether entries wait to be applied and none has been applied for too long. The node then accepts no clients. */
  readonly standsStill: boolean;
  /** Number of subscriptions of its clients. `subscriptions` lists those with the largest backlog. */
  readonly total: number;
  readonly subscriptions: readonly NodeSubscription[];
  /** Messages of the topic that the node has dropped. */
  readonly drops: readonly TopicDropView[];
  /** Some of its clients whose SENDs to the destination wait; absent: none. */
  readonly producers?: readonly WaitingProducer[];
  /** Its clients that have sent the most messages to the destination; absent: none. */
  readonly senders?: readonly DestinationSender[];
}

export type WaitingProducer = Pick<NodeSubscription, 'session' | 'client' | 'user' | 'clientId' | 'protocol'>;

export interface DestinationSender extends WaitingProducer {
  readonly messages: number;
  /** It stands for the ended connections of one user and machine, of which `session` was the first. */
  readonly isEnded?: true;
}

/** The subscriptions of some nodes. */
export interface SubscriptionsInput {
  readonly nodes: readonly Pick<NodeClientsView, 'node' | 'subscriptions'>[];
}

/** What a node knows about the links by which a message has left (`Replica.transfersOf`). */
export type Departures = ReturnType<Replica['transfersOf']>;

/** A message in one of its queues. The copies that a topic or a composite destination makes have the same id. */
export interface MessageCopy {
  readonly position: number;
  readonly queue: string;
}
