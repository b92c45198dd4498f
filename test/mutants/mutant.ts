import type { Complaint } from '@lockstep/raft-log/trials';

import type { NetworkChoices } from '../simulation/networks/network-scenario.ts';
import type { ClusterMutation } from '../simulation/sim-cluster.ts';

/** One change to a source file, made when the file is loaded. */
export interface SourceEdit {
  /** The end of the file's path. */
  readonly file: string;
  /** The replaced text, which must occur exactly once. */
  readonly from: string;
  readonly to: string;
}

/** A run of a smaller part than a whole broker, in which the conditions of the bug occur more often. */
interface Trial {
  /** What is tested, as it reads after "seed 3 of". */
  readonly of: string;
  readonly run: (seed: number) => Promise<Complaint | null>;
}

/** A deliberate bug. If the checks do not detect it, runs without violations prove nothing about it. */
export interface Mutant {
  readonly name: string;
  readonly mutation?: () => ClusterMutation;
  /** The run that must detect the bug. Default: a whole broker. */
  readonly trial?: Trial;
  /** The bug has an effect under constant load without faults (`simulation/steady`). */
  readonly isSteady?: boolean;
  /** The bug has an effect in networks of brokers (`simulation/networks`), most often in those with these choices. */
  readonly network?: NetworkChoices;
  /** Changes to the sources, for bugs that no subclass can have. */
  readonly edits?: readonly SourceEdit[];
}
