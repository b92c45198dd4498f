import type { Measured, MeasuredNode } from '../processes.ts';
import type { Dialect } from '../scenario.ts';

/** A running broker of any product, on loopback. */
export interface System extends Measured {
  readonly name: string;
  readonly dialect: Dialect;
  /** Finds a node that is not the master, if the broker has one and tells it. */
  readonly slave?: () => Promise<MeasuredNode | undefined>;
  /** Finds the master, likewise. */
  readonly master?: () => Promise<MeasuredNode>;
  /** Stops the broker and removes its data. */
  readonly stop: () => Promise<void>;
}

/** A broker that can be started. */
export interface SystemPlan {
  readonly name: string;
  readonly nodes: number;
  readonly start: () => Promise<System>;
}
