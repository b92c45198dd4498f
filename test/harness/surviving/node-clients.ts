/** Options of the clients at one node. */
export interface NodeClientsOptions {
  readonly node: string;
  readonly port: number;
  /** The authority for TLS, which only stompit's clients can use. */
  readonly ca?: string | undefined;
  /** Queues are called `/queue/<name>-<mode>`. */
  readonly name: string;
  /** Time between two SENDs of one producer, milliseconds. */
  readonly paceMs: number;
}

/** Acknowledgement modes, each with a queue of its own. `tx`: SENDs and ACKs in transactions. */
export const modes = ['individual', 'client', 'auto', 'tx'] as const;

export const queueOf = (name: string, mode: (typeof modes)[number]): string => `/queue/${name}-${mode}`;

/**
 * All clients at one node, of one library: for each acknowledgement mode a producer with receipts and a consumer, and a transactor, which
 * sends and acknowledges in transactions. None of them reconnects.
 */
export interface NodeClients {
  /** Resolves when all clients are connected and subscribed. */
  readonly ready: Promise<void>;
  /** Resolves when the transactor has an open transaction with SENDs and ACKs, which it commits after `release`. */
  hold(): Promise<void>;
  release(): void;
  /** Sends no new messages, and resolves when all earlier ones have their receipts. */
  stop(): Promise<void>;
  /** Acknowledges the remaining messages, and disconnects with a receipt. */
  finish(): Promise<void>;
  /** Ends the connections at once. */
  drop(): void;
}
