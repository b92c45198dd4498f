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
   * Differs from that of every other open connection. The client takes it for the id of a resource manager, so that a
   * transaction manager never joins one XA branch over two connections, which could be at two nodes.
   */
  readonly resourceId: string;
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
