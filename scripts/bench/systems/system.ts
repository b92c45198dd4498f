import type { Stoppable } from '../../harness/brokers.ts';
import type { Measured, MeasuredNode } from '../../harness/processes.ts';
import type { Dialect } from '../scenario.ts';

export interface WebSockets {
  readonly port: number;
  readonly tlsPort: number;
  /** The authority that clients trust, as PEM. */
  readonly ca: string;
}

/** A running broker of any product, on loopback. */
export interface System extends Measured, Stoppable {
  readonly name: string;
  readonly dialect: Dialect;
  /** Finds a node that is not the master, if the broker has one and tells it. */
  readonly slave?: () => Promise<MeasuredNode | undefined>;
  /** Finds the master, if the broker has one and reports it. */
  readonly master?: () => Promise<MeasuredNode>;
  /** The listeners for browsers at its first node, if it has any. */
  readonly webSockets?: WebSockets | undefined;
}

/** A broker that can be started. */
export interface SystemPlan {
  readonly name: string;
  readonly nodes: number;
  readonly start: () => Promise<System>;
}
