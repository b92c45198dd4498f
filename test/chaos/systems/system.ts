import type { Verdict } from '../../history/verdict.ts';
import type { History, QueueRole } from '../../history/history.ts';
import type { Java } from '../../jms/java.ts';

/** Where clients find a node. */
export interface Place {
  readonly node: string;
  readonly port: number;
  /** Only with the feature `auto`. */
  readonly webSocketPort?: number;
  /** Only with the feature `auto`. Returns a function that tells whether the node's present process has crashed. */
  readonly watchProcess?: () => () => boolean;
}

/** How JMS clients reach a broker. */
export interface JmsAccess {
  readonly java: Java;
  readonly uri: string;
  readonly login: readonly [user: string, password: string];
}

/** What differs between brokers in the frames of clients. Headers end with a line end each. */
export interface Dialect {
  /** The header lines of CONNECT. */
  readonly connect: string;
  /** The authority that clients trust, as PEM and as a file. Absent: they use no TLS. */
  readonly tls?: { readonly ca: string; readonly caFile: string };
  /** The header lines of SEND and SUBSCRIBE that make a queue as safe as the broker allows. */
  readonly queue: string;
  /** Returns the header lines of SUBSCRIBE that set the prefetch window. */
  readonly prefetch: (count: number) => string;
  /** Features that the broker has, so that its clients use them. */
  readonly has: ReadonlySet<Feature>;
  /** Whether an ERROR only tells the client to connect again, and so breaks no rule. */
  readonly isExpectedError: (message: string) => boolean;
}

/**
 * `transactions`: transactions are atomic, whatever fails. `topics`: plain subscribers miss nothing, or get an ERROR.
 * `auto`: each `Place` has the fields that consumers with `ack:auto` need. `positions`: a `message-id` is a position in
 * one log.
 */
export type Feature =
  | 'duplicate-id'
  | 'groups'
  | 'durable'
  | 'ttl'
  | 'transactions'
  | 'topics'
  | 'auto'
  | 'dead-letters'
  | 'streams'
  | 'positions';

/** The process of a node, as faults see it. */
export interface SystemNode {
  readonly id: string;
  readonly isUp: () => boolean;
  /** Resolves when the process is gone. */
  readonly kill: (signal: 'SIGKILL' | 'SIGTERM') => Promise<void>;
  readonly start: () => Promise<void>;
  /** The process must be running. */
  readonly signal: (signal: 'SIGSTOP' | 'SIGCONT') => void;
  /** The end of its log. */
  readonly lastWords: () => string;
}

/** A broker's counts of the messages that enter and leave its queues. */
export interface Counts {
  /** Adds every node's counts of these queues to the history. No messages may be on their way. */
  readonly record: (roles: readonly QueueRole[], history: History) => Promise<void>;
}

/** A broker of several nodes or a network of brokers, whatever its make. */
export interface System {
  readonly places: readonly Place[];
  /** The nodes of a linked broker, which consumes what is sent to this one. Null: there is no link. */
  readonly linked: readonly Place[] | null;
  readonly dialect: Dialect;
  /** Absent: the system has no JMS clients. */
  readonly jms?: JmsAccess;
  /** Rules that are not checked, since the broker does not promise to keep them or lacks the feature. */
  readonly exemptRules: ReadonlySet<keyof Verdict>;
  readonly nodes: readonly SystemNode[];
  /** Resolves with the master's id, or with null if no master answers in time. Null: the system names no master. */
  readonly master: (() => Promise<string | null>) | null;
  /**
   * Returns the nodes whose leases have expired since the last call, so that the messages of their clients went to
   * other consumers. The clients may have stayed connected to these nodes.
   */
  readonly expiredLeases: () => readonly string[];
  /** Resolves when all nodes are up and serve. */
  readonly settled: () => Promise<void>;
  /**
   * Describes the messages that the system still holds, at least those of these destinations. Null: the system does not
   * report them.
   */
  readonly leftovers: ((destinations: readonly string[]) => Promise<readonly string[]>) | null;
  /** Describes the present alarms, of those that must end with their causes. Empty if the system reports no alarms. */
  readonly alarms: () => Promise<readonly string[]>;
  /** Null: the system keeps no counts. */
  readonly counts: Counts | null;
  /**
   * The directories with the logs and data of its brokers. The history of a failed run is written to the first
   * directory.
   */
  readonly directories: readonly string[];
  /** Stops the system, and removes its data unless `keep` is true. */
  readonly stop: (keep: boolean) => Promise<void>;
}
