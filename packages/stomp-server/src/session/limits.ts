/** Limits for one client, in bytes unless stated otherwise. */
export interface StompLimits {
  /** The command line and headers of one frame. */
  readonly headerBytes: number;
  /** Number of header lines of one frame. */
  readonly headers: number;
  readonly bodyBytes: number;
  /** Subscriptions of one connection. */
  readonly subscriptions: number;
  /** Open transactions of one connection. */
  readonly transactions: number;
  /** Frames in one transaction. */
  readonly transactionFrames: number;
  /** Header blocks and bodies of all open transactions of one connection. */
  readonly transactionBytes: number;
  /** The connection's transactions belong to independent users of it, so `transactionBytes` applies to each alone. */
  readonly hasIndependentTransactions?: boolean;
  /** The connection can take part in two-phase commit: see `branchHeaders`. */
  readonly servesBranches?: boolean;
  /** From accepting the connection to a complete CONNECT frame, milliseconds. */
  readonly connectMs: number;
  /** How long a frame waits while the broker does not accept requests before the client gets an ERROR, milliseconds. */
  readonly sendWaitMs: number;
  /** Frames that wait while the connection is still read for its ACKs. */
  readonly parkedBytes: number;
  /** How long a transaction may stay open without a further frame, milliseconds; 0: no limit. */
  readonly transactionAgeMs: number;
}

export const defaultStompLimits: StompLimits = {
  headerBytes: 64 * 1024,
  headers: 1000,
  bodyBytes: 16 * 1024 * 1024,
  subscriptions: 1000,
  transactions: 1000,
  transactionFrames: 50_000,
  transactionBytes: 32 * 1024 * 1024,
  connectMs: 10_000,
  sendWaitMs: 30_000,
  parkedBytes: 1024 * 1024,
  transactionAgeMs: 0,
};
