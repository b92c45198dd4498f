import type { AccessControl, DeletionEvent } from '@lockstep/core';
import type { StompLimits } from '@lockstep/stomp-server';
import type {
  Address,
  BrokerId,
  Clock,
  Connection,
  Disk,
  ExchangeNames,
  InputBudget,
  Listener,
  Logger,
  MemoryGauge,
  MutualTls,
  Network,
  NodeId,
  Random,
} from '@lockstep/kernel';
import type { Dial } from '@lockstep/client/connection';
import type { RaftNode, ReplicatedLogSettings } from '@lockstep/raft-log';

import type { AlarmCheck } from '../alarms/types.ts';
import type { DestinationCatalog } from '../clients/destination-catalog.ts';
import type { DestinationPolicies } from '../settings/destination-policies.ts';
import type { LinkSettings } from '../links/link-settings.ts';
import type { ProcessDetails } from '../status/status-types.ts';

/**
 * Everything that a node consists of. Nothing here is specific to Node.js, because simulated nodes use the same
 * options.
 */
export interface BrokerNodeOptions {
  /** For simulations: see `BrokerOptions.checksInvariants`. */
  readonly checksInvariants?: boolean;
  /** For simulations: see `BrokerOptions.rangeMessages`. */
  readonly rangeMessages?: number | undefined;
  readonly broker: BrokerId;
  readonly node: NodeId;
  /** The program's version, shown in CONNECTED and in the status. */
  readonly version: string;
  readonly clock: Clock;
  readonly random: Random;
  /** This machine's name. Clients are told this name for a listener that is bound to all addresses. */
  readonly hostName: string;
  /** The data directory. */
  readonly disk: Disk;
  readonly network: Network;
  readonly log: Logger;
  /**
   * Measures the memory of the process. Absent if the node shares its process with other code, as an embedded or
   * simulated node does. The node then estimates its memory from its messages and clients.
   */
  readonly memoryGauge?: MemoryGauge;
  readonly listeners: readonly ListenerOptions[];
  /** Authentication and authorisation; absent: any client may do anything. */
  readonly access?: NodeAccess;
  readonly cluster: ClusterOptions;
  /** Whether a slave accepts clients. With `refuse`, its listeners are closed. */
  readonly slaveClients: 'serve' | 'refuse';
  /** Absent: no destination has a policy of its own. */
  readonly destinations?: Pick<
    DestinationPolicies,
    | 'rules'
    | 'policyOf'
    | 'limitsQueues'
    | 'deletesIdleQueues'
    | 'hasStreams'
    | 'retainedTopics'
    | 'retentionRules'
    | 'isForDeadLetters'
    | 'collectors'
    | 'onReload'
  > &
    Partial<Pick<DestinationPolicies, 'hasSlowSubscriberPolicy'>>;
  /** Returns the exchanges of the settings in force. Absent: there are none. */
  readonly exchangeNames?: (host: string) => ExchangeNames;
  /** Absent: the node does not check for alarms. */
  readonly alarms?: AlarmOptions;
  /** Records what clients do as administrators. Absent: there is no audit trail. */
  readonly audit?: (event: DeletionEvent) => void;
  /** Must not reject. Absent: the node reports nothing about its process. */
  readonly describeProcess?: () => Promise<ProcessDetails>;
  /** Absent: core's defaults. */
  readonly duplicates?: DuplicateOptions;
  /** Absent: this broker opens no links, but accepts those of others. */
  readonly links?: LinkSources;
  readonly journal: JournalOptions;
  readonly limits: LimitOptions;
  /** Detailed settings of the replicated log. The defaults are right for production. */
  readonly logSettings?: Partial<ReplicatedLogSettings>;
  /** See `ReplicatedLogOptions.levelMax`. */
  readonly levelMax?: number | null;
  /** See `ReplicatedLogOptions.observeRaft`. */
  readonly observeRaft?: (node: RaftNode) => void;
}

/** What the clients of each kind of listener speak, and the scheme of its address in their URIs. */
export const listenerProtocols = {
  stomp: { protocol: 'stomp', hasTls: false, scheme: 'tcp' },
  stomps: { protocol: 'stomp', hasTls: true, scheme: 'ssl' },
  ws: { protocol: 'websocket', hasTls: false, scheme: 'ws' },
  wss: { protocol: 'websocket', hasTls: true, scheme: 'wss' },
  openwire: { protocol: 'openwire', hasTls: false, scheme: 'tcp' },
  openwires: { protocol: 'openwire', hasTls: true, scheme: 'ssl' },
} as const;

export type ListenerKind = keyof typeof listenerProtocols;

export interface ListenerOptions {
  readonly kind: ListenerKind;
  /** Absent: TCP on the node's network. */
  readonly transport?: ClientTransport;
  /** Whether clients without a login are accepted; absent: no. */
  readonly anonymous?: boolean;
  /** Whether a listener for STOMP also serves OpenWire; absent: no. */
  readonly detectOpenWire?: boolean;
  readonly listen: Address;
  /**
   * The address in CONNECTED's `failover` header. Null means the bound address, or this machine's name if that is a
   * wildcard.
   */
  readonly advertise: Address | null;
  /** The `failover` header has only the listeners of one network. Absent: the network without a name. */
  readonly network?: string | undefined;
}

/** Accepts clients that use another protocol between TCP and STOMP. */
export interface ClientTransport {
  /** Like `Network.listen`. Input that has not been passed on yet counts towards `budget`. */
  listen(address: Address, onConnection: (connection: Connection) => void, budget: InputBudget): Promise<Listener>;
}

export interface NodeAccess {
  /** Returns the access control for clients of one listener. */
  forListener(listener: {
    /** Whether clients may connect without a login although users are configured. */
    readonly anonymous: boolean;
    /** Kind of the listener, reported with refused logins. */
    readonly listener?: string;
  }): AccessControl;
  /** Passes the node's knowledge of destinations. Called before the first client connects. */
  useCatalog(catalog: DestinationCatalog): void;
  /** See `BrokerOptions.mayJoin`. Absent: there are no permissions. */
  mayJoin?(queue: string, topics: string): boolean;
  /** The virtual hosts besides the default one, by name. 0 means no limit. Absent: there are none. */
  readonly virtualHosts?: ReadonlyMap<string, { readonly maxConnections: number; readonly maxBytes: number }>;
  /**
   * The cache of logins that an external user directory has confirmed. `forgetLogins(null)` forgets those of all users.
   */
  readonly external?: { forgetLogins(user: string | null): void };
  /** Calls `listener` whenever permissions change. */
  onChange(listener: () => void): void;
  readonly hasUsers: boolean;
  /**
   * A digest that is equal on nodes with the same users and permissions; null without users. The digest must not leave
   * this node as it is: see `UserAlarms`.
   */
  readonly usersDigest: string | null;
  /** Compares this node with the other members: a node without users refuses clients while another member has users. */
  compareWith(members: OtherMembers): void;
  /** Call this when `OtherMembers.withUsers` has changed. */
  membersChanged(): void;
  /** Returns why a listener refuses all clients until an operator acts, or null. */
  refusesClients(anonymous: boolean): string | null;
}

/** Which of the other members have users. */
export interface OtherMembers {
  /** Members with users; null: no member has answered. */
  readonly withUsers: readonly string[] | null;
  /** Whether the other members have been asked. */
  readonly isKnown: boolean;
  /** Asks the other members now. Never rejects. */
  ask(): Promise<void>;
}

export interface ClusterOptions {
  /**
   * The founding members, this node included, or existing members to contact. Once the broker is founded, the log
   * determines the members.
   */
  readonly members: readonly { readonly id: NodeId; readonly address: Address }[];
  /** Where this node listens for the other members; null in a logical broker with one node. */
  readonly listen: Address | null;
  /** Shared by all members. Either this or `tls` is set unless all peers are on loopback. */
  readonly secret: Uint8Array | null;
  /** TLS between the members; null or absent: none. */
  readonly tls?: MutualTls | null;
  /** Whether this node joins as a witness: a member without a state. */
  readonly witness?: boolean;
  /** See `ReplicatedLogOptions.holdsLevel`. */
  readonly holdsFeatureLevel?: boolean;
  /**
   * If true, a member counts as dead when its connection was reset and its address refuses a new connection. If that
   * member is the master, an election then starts at once.
   */
  readonly refusedMeansDead: boolean;
  /**
   * Time without a message from the master after which a slave starts an election. The actual timeout is drawn at
   * random, between this value and twice this value.
   */
  readonly electionMs: number;
  readonly heartbeatMs: number;
  /**
   * How long a node that the master can't hear keeps the messages that its clients hold. A node whose process has ended
   * has no lease.
   */
  readonly leaseMs: number;
  /** How long clients stay connected while there is no master. */
  readonly masterWaitMs: number;
  /** `closed`: the listeners refuse clients until the first master, and in a long outage. Absent: `open`. */
  readonly portsWithoutMaster?: 'closed' | 'open';
  /** A standby member that is further behind raises an alarm. Absent: 30 s. */
  readonly standbyLagMs?: number;
}

export interface JournalOptions {
  readonly fsync: 'always' | 'interval' | 'never';
  readonly segmentBytes: number;
  /**
   * A snapshot is taken when the journal has grown since the last snapshot by at least this many bytes, and by at least
   * the size of that snapshot.
   */
  readonly snapshotBytes: number;
  /**
   * Sizes of the journal's files at which producers are slowed and at which SENDs are refused. Null: 80 % and 90 % of
   * the file system.
   */
  readonly softLimitBytes: number | null;
  readonly hardLimitBytes: number | null;
  /** Memory for messages that were read back from the disk. */
  readonly cacheBytes: number;
}

/** Limits for clients, in bytes unless stated otherwise. */
export interface LimitOptions extends StompLimits {
  /** Unfinished frames and open transactions of all connections of the node. */
  readonly halfSentBytes: number;
  /** Memory for the index of waiting messages before SENDs are refused. */
  readonly indexBytes: number;
  /** The memory of the whole process. Absent: unlimited. */
  readonly processBytes?: number;
  /**
   * The heap that is available for lasting objects, without the heap that the program itself takes. The process ends if
   * it needs more. Absent: unknown.
   */
  readonly heapBytes?: number;
  readonly connections: number;
  /** Messages that may wait in memory for a topic subscription. */
  readonly topicBacklogBytes: number;
  /** Further messages that may wait on the disk, for all topic subscriptions together. Absent: none. */
  readonly topicSpoolBytes?: number;
}

/** How many message ids are remembered to detect duplicates, and for how long. */
export interface DuplicateOptions {
  /** 0 disables duplicate detection. Null: the default number, and the hashes of all further ids of the last minute. */
  readonly idsMax: number | null;
  readonly ageMs: number;
}

/** Links of the configuration, and how to connect through protocols between TCP and STOMP. */
export interface LinkSources {
  readonly settings: readonly LinkSettings[];
  readonly dialOf?: (link: LinkSettings) => Dial;
  /** For simulations: replaces `LinkOptions.announcedRoutesMax` of all links, also of those that others open. */
  readonly announcedRoutesMax?: number;
}

export interface AlarmOptions {
  /** Checks for problems of the process, in addition to those of the node. */
  readonly finders: readonly AlarmCheck[];
  /** The check for host names whose lookups are slow or fail, which may explain a missing master. */
  readonly lookups?: AlarmCheck;
  /** Tells an operator how to set `alarmAfter`, in milliseconds, for a queue or topic. Absent: alarms give no command. */
  readonly adviseAlarmAfter?: (destination: string, alarmAfterMs: number) => string;
}
