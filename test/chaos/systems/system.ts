import type { Verdict } from '../../history/verdict.ts';
import type { History, QueueRole } from '../../history/history.ts';

/** Where clients find a node. */
export interface Place {
  readonly node: string;
  readonly port: number;
  /** Only with the feature `auto`. */
  readonly webSocketPort?: number;
  /** Only with the feature `auto`. Returns a function that tells whether the node's present process has crashed. */
  readonly watchProcess?: () => () => boolean;
}

/** What differs between brokers in the frames of clients. Headers end with a line end each. */
export interface Dialect {
  /** Of CONNECT. */
  readonly connect: string;
  /** The authority that clients trust, as PEM and as a file. Absent: they use no TLS. */
  readonly tls?: { readonly ca: string; readonly caFile: string };
  /** Of SEND and SUBSCRIBE: what makes a queue as safe as the broker can. */
  readonly queue: string;
  /** Of SUBSCRIBE. */
  readonly prefetch: (count: number) => string;
  /** Features that the broker has, so that its clients use them. */
  readonly has: ReadonlySet<Feature>;
  /** An ERROR that tells clients to connect again, and is no fault. */
  readonly isExpectedError: (message: string) => boolean;
}

/**
 * `transactions`: they are atomic, whatever fails. `topics`: plain subscribers miss nothing, or get an ERROR. `auto`:
 * its places have what consumers with `ack:auto` need. `positions`: a `message-id` is a position in one log.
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

/** A process that can be struck. */
export interface SystemNode {
  readonly id: string;
  readonly isUp: () => boolean;
  /** Resolves when the process is gone. */
  readonly kill: (signal: 'SIGKILL' | 'SIGTERM') => Promise<void>;
  readonly start: () => Promise<void>;
  /** It must be up. */
  readonly signal: (signal: 'SIGSTOP' | 'SIGCONT') => void;
  /** The end of its log. */
  readonly lastWords: () => string;
}

/** A broker's counts of the messages that enter and leave its queues. */
export interface Counts {
  /** False while a node runs a version that counts nothing. */
  readonly haveBegun: () => Promise<boolean>;
  /** Adds every node's counts of these queues to the history. No messages may be on their way. */
  readonly record: (roles: readonly QueueRole[], history: History) => Promise<void>;
}

/** A broker of several nodes or a network of brokers, whatever its make. */
export interface System {
  readonly places: readonly Place[];
  /** Behind a link, if there is one: what is sent here is consumed there. */
  readonly linked: readonly Place[] | null;
  readonly dialect: Dialect;
  /** Rules that are not checked, since the broker does not promise to keep them or lacks the feature. */
  readonly exemptRules: ReadonlySet<keyof Verdict>;
  readonly nodes: readonly SystemNode[];
  /** Null: none, or unknown. */
  readonly master: () => Promise<string | null>;
  /**
   * Nodes that were away for so long that the messages of their clients went to others, since the last call. The clients
   * may have stayed connected to them.
   */
  readonly expiredLeases: () => readonly string[];
  /** Resolves when all nodes are up and serve. */
  readonly settled: () => Promise<void>;
  /** Describes the messages that it still holds, at least those of these destinations. Null: it does not tell. */
  readonly leftovers: ((destinations: readonly string[]) => Promise<readonly string[]>) | null;
  /** Describes its alarms that must end with their causes. Empty if it does not tell. */
  readonly alarms: () => Promise<readonly string[]>;
  /** Null: it has none. */
  readonly counts: Counts | null;
  /** Logs and data of its brokers. The first one gets the history of a run that fails. */
  readonly directories: readonly string[];
  /** Removes its data, unless `keep`. */
  readonly stop: (keep: boolean) => Promise<void>;
}
