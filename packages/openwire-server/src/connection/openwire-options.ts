import type { Clock, InputBudget, Logger } from '@lockstep/kernel';
import type { OwnedBranches, StompLimits } from '@lockstep/stomp-server';

/** What the translation needs to know of the STOMP connection that it feeds, and that no frame says. */
export interface ServingConnection {
  readonly isRestricted: boolean;
  readonly branches: OwnedBranches;
  /** Its part of the budget for input. */
  readonly inputBytes: number;
  /** The byte limit of a subscription's prefetch window; Infinity: there is no such subscription. */
  windowBytesOf(subscription: string): number;
  /** The name that the connection's user has chosen for this temporary destination; null: it is not that user's. */
  ownChosenNameOf(fullName: string): string | null;
}

export interface OpenWireOptions {
  /** The id of the logical broker. */
  readonly broker: string;
  /**
   * The client takes the broker's id for that of a resource manager, and compares it in `isSameRM`. This one differs
   * from that of every other connection, also at other brokers.
   *
   * Atomikos only enlists a resource that has the same id as its connection for recovery. So the connections of one
   * user share an id from their login on. Other managers would join such connections, and gain nothing by that, while a
   * client with `failover:` keeps each joined part in its memory for good. So their first branch ends the sharing.
   */
  readonly resourceId: string;
  /** The id that the connections of the user that has logged in share; null: the feature level is too low for joins. */
  readonly sharedResourceId: () => string | null;
  /** The version of the program. */
  readonly version: string;
  readonly limits: StompLimits;
  /** The next two are shared by all connections of the node. */
  readonly budget: InputBudget;
  readonly heartBeatTimers: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  readonly clock: Clock;
  readonly log: Logger;
  /** Not called before `Connection.start`. */
  readonly serving: () => ServingConnection;
  /** Says where a client of that protocol must connect, for the log. */
  readonly adviceFor: (protocol: 'stomp' | 'websocket' | 'tls') => string;
}

/** How long a client may wait with its login. */
const loginWaitMs = 10 * 60_000;

/**
 * The limits for the STOMP session behind an OpenWire connection. The client logs in only when its application first
 * uses the connection, which can be long after `createConnection`. So `limits.connectMs` applies to the handshake
 * instead. A pool lets many JMS sessions share a connection, and one's transaction must not fail because of another's.
 */
export function limitsBehindOpenWire(limits: StompLimits): StompLimits {
  const connectMs = Math.max(limits.connectMs, loginWaitMs);
  return { ...limits, connectMs, hasIndependentTransactions: true, servesBranches: true };
}
