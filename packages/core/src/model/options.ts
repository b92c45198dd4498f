import { encodeText } from '@lockstep/kernel';
import type { ScheduleSelection } from './due-period.ts';
import type { SessionId } from '@lockstep/kernel';
import type { Advisory } from './advisories.ts';
import type { NewMessage } from './requests.ts';
import { defaultPolicyOf } from './destination-policy.ts';
import type { DestinationPolicy } from './destination-policy.ts';
import type { Collector } from './declarations.ts';
import type { MessageFilter } from './message-filter.ts';
import { noRecordPort } from './record-port.ts';
import type { RecordPort } from './record-port.ts';
import type { LeaveReason } from './queue-account.ts';
import type { RetentionRule } from './retention-rules.ts';
import { noSpool } from './spool-port.ts';
import type { SpoolPort } from './spool-port.ts';
import type { TopicDropListener } from './topic-drops.ts';

export interface DiskRoom {
  /** The size that the node's files may reach before SENDs are refused; Infinity: unknown. */
  readonly capacityBytes: number;
  /** How much may be written until the next measurement although SENDs are refused. */
  readonly spareBytes: number;
}

const unknownDiskRoom: DiskRoom = { capacityBytes: Infinity, spareBytes: 0 };

export interface BrokerOptions {
  /** The name of this node and of its proposal sequence. */
  readonly node: string;
  /** A random id of this process, which no other process of the node shares. */
  readonly run: string;
  /** This node's wall clock, in milliseconds since the epoch; `BrokerTime` derives the broker's time from it. */
  readonly wallMs: () => number;
  /** Milliseconds since an arbitrary start; never decreases. */
  readonly monotonicMs: () => number;
  /**
   * The feature level in use (ADR 0011), for the features that the last release lacks (docs/internals/recipes.md). It
   * can rise at any time, and nodes learn of it one after the other.
   */
  readonly featureLevel: () => number;
  /** For tests: each turn checks the turn lists (see `TurnList`), the state and the dispatcher (`InvariantChecks`). */
  readonly checksInvariants: boolean;
  /** Returns the current policy of a destination. It is called for each decision. */
  readonly policyOf: (destination: string) => DestinationPolicy;
  /** The queues that collect topics by their policy. After a change, call `Mastership.handlePolicyChange`. */
  readonly collectors: () => readonly Collector[];
  /**
   * True if the session's client may read a queue that matches a pattern of its subscription. Called when the queue
   * receives messages, and after `Edge.recheckAccess`.
   */
  readonly mayRead: (session: SessionId, queue: string) => boolean;
  /** The plain names with which the permissions of the session's client begin, up to their wildcards. */
  readonly grantedPrefixes: (session: SessionId) => readonly string[];
  /**
   * True if the permissions show that each writer of the queue may write to the topics, and each reader of the topics
   * may read the queue. A subscription to the topics can then take the queue's messages.
   */
  readonly mayJoin: (queue: string, topics: string) => boolean;
  /** True if the sender has written `/amq/queue/NAME`, which also means the subscription with `x-queue-name:NAME`. */
  readonly isSentToDeclaredQueue: (message: Pick<NewMessage, 'envelope'>) => boolean;
  /** True if any queue may have a limit (`messagesMax`, `bytesMax`); otherwise limits are not checked. */
  readonly hasQueueLimits: () => boolean;
  /** Returns `maxBytes` of a virtual host; Infinity: it has no limit. */
  readonly hostBytesMax: (host: string) => number;
  /** The number of virtual hosts that have `maxBytes`. */
  readonly limitedHostCount: () => number;
  /**
   * True if any queue may have `isStream`. After a change of this option, `retainedTopics` or `retentionRules`, call
   * `Mastership.handlePolicyChange`.
   */
  readonly hasStreamPolicies: () => boolean;
  /** Names and patterns that cover all topics whose policy retains messages. */
  readonly retainedTopics: () => readonly string[];
  /** The policies that can match topics, in their order. */
  readonly retentionRules: () => readonly RetentionRule[];
  /** Returns the time of the last change of the settings, if the topic retained messages before it; otherwise null. */
  readonly retainedUntilMs: (topic: string) => number | null;
  /** False while a starting node has yet to take its policies from the broker's settings. */
  readonly arePoliciesInForce: () => boolean;
  /** True if any queue may have `deleteIdleQueues`. After a change, call `Mastership.handlePolicyChange`. */
  readonly deletesIdleQueues: () => boolean;
  /**
   * Builds the filter of a selector, which was validated before. The protocol side knows the encoding of message
   * headers.
   */
  readonly filterOf: (selector: string) => MessageFilter;
  /** The schedules that a message to `scheduleCommandTopic` deletes; null: it is an ordinary message. */
  readonly schedulesEndedBy: (message: NewMessage) => ScheduleSelection | null;
  /** The lifetime that the sender of a stored message has asked for, in milliseconds; 0: none. */
  readonly timeToLiveOf: (message: Pick<NewMessage, 'envelope' | 'headerBlock'>) => number;
  /** A queue has destroyed its first message for that reason. Not called while the node replays its log. */
  readonly onFirstDestroyed: (queue: string, reason: LeaveReason) => void;
  /** `Replica.runs` may have changed. */
  readonly onNodeStart: () => void;
  /** Builds the message for an advisory. */
  readonly advisoryOf: (advisory: Advisory) => NewMessage;
  /** Access to the records that the master needs to evaluate selectors. */
  readonly records: RecordPort;
  /**
   * Limits of the search for duplicate ids: number of sent messages, and their age. The master's values apply on every
   * replica.
   */
  readonly duplicateIdsMax: number;
  readonly duplicateAgeMs: number;
  /** Maximum memory for the hashes of the recent ids beyond `duplicateIdsMax`; 0: those ids are forgotten. */
  readonly hashedIdBytesMax: number;
  /**
   * Maximum size of live messages in the log: header blocks, bodies and about 64 bytes for each. Sends beyond it are
   * refused, settlements never are.
   */
  readonly storeBytesMax: number;
  /**
   * Maximum memory for the index of live messages, about 32 bytes for each. Sends beyond it are refused, settlements
   * never are.
   */
  readonly indexBytesMax: number;
  /**
   * Maximum memory for queues, declarations and the other objects that `Cost.heapBytes` counts: see `stateHeapShare`.
   */
  readonly heapBytesMax: number;
  /** The unsettled messages of queues at which the windows of one node's consumers freeze: see `DeliveryCap`. */
  readonly deliveriesMax: number;
  /** The `DispatchRange.messages` with which a master enables the ranges; at least 2. Simulations use small ones. */
  readonly rangeMessages: number;
  /** False: a power failure can undo committed entries of this node's log. */
  readonly syncsEveryWrite: boolean;
  /** How full this node's memory is: see `memorySteps`. */
  readonly memoryShare: () => number;
  /** Returns a new object after each measurement of the disk. */
  readonly diskRoom: () => DiskRoom;
  /**
   * Returns the reason why messages can't be stored, with the name of the exceeded limit; null: they can. Called on the
   * master for each message. `pendingBytes`: the size of that message, and of the admitted ones that are not applied
   * yet.
   */
  readonly sendsRefused: (pendingBytes: number) => string | null;
  /**
   * On the master: the log must not grow, because a witness that keeps all of it is running out of space. Unlike with
   * `sendsRefused` alone, that also bars messages that the state does not keep, or that replace others.
   */
  readonly isWitnessFull: () => boolean;
  /** The members that may serve clients: all except witnesses. */
  readonly servingNodes: () => readonly string[];
  /** Maximum memory for the backlog of a topic subscription. Beyond it, `spool` or the policy `slowSubscriber` applies. */
  readonly topicBacklogBytesMax: number;
  readonly spool: SpoolPort;
  /** A subscriber misses a message of a topic. */
  readonly onTopicDrop: TopicDropListener;
  /** Maximum size of a message's header block and body. */
  readonly messageBytesMax: number;
  /**
   * Maximum size of a command, which is one log entry. It has room for the largest message and the broker's additions.
   */
  readonly commandBytesMax: number;
  /** Maximum size of one SEND or COMMIT. A message counts once for all its queues, and once for each topic. */
  readonly requestBytesMax: number;
  /**
   * Maximum size of a session's topic messages that wait for its earlier durable requests; sends beyond it are refused.
   */
  readonly waitingBytesMax: number;
}

export const defaultBrokerOptions: BrokerOptions = {
  node: 'local',
  run: '',
  wallMs: () => 0,
  monotonicMs: () => 0,
  featureLevel: () => Infinity,
  onNodeStart: () => {},
  checksInvariants: true,
  policyOf: defaultPolicyOf,
  collectors: () => [],
  mayRead: () => true,
  grantedPrefixes: () => [],
  mayJoin: () => true,
  isSentToDeclaredQueue: () => false,
  hasQueueLimits: () => false,
  hostBytesMax: () => Infinity,
  limitedHostCount: () => 0,
  hasStreamPolicies: () => false,
  retainedTopics: () => [],
  retentionRules: () => [],
  retainedUntilMs: () => null,
  arePoliciesInForce: () => true,
  deletesIdleQueues: () => false,
  filterOf: () => ({ matches: () => true }),
  schedulesEndedBy: () => null,
  timeToLiveOf: () => 0,
  onFirstDestroyed: () => {},
  advisoryOf: (advisory) => ({
    envelope: 0,
    headerBlock: new Uint8Array(0),
    attributes: null,
    body: encodeText(JSON.stringify(advisory)),
  }),
  records: noRecordPort,
  duplicateIdsMax: 100_000,
  duplicateAgeMs: 600_000,
  hashedIdBytesMax: 0,
  storeBytesMax: 1024 * 1024 * 1024,
  indexBytesMax: 1024 * 1024 * 1024,
  heapBytesMax: Infinity,
  deliveriesMax: Infinity,
  rangeMessages: 4096,
  syncsEveryWrite: true,
  memoryShare: () => 0,
  diskRoom: () => unknownDiskRoom,
  sendsRefused: () => null,
  isWitnessFull: () => false,
  servingNodes: () => [],
  topicBacklogBytesMax: 16 * 1024 * 1024,
  spool: noSpool,
  onTopicDrop: () => {},
  messageBytesMax: 16 * 1024 * 1024,
  commandBytesMax: 32 * 1024 * 1024,
  requestBytesMax: 256 * 1024 * 1024,
  waitingBytesMax: 16 * 1024 * 1024,
};
