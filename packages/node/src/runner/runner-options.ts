import type { Broker, CommandLog } from '@lockstep/core';
import type { Clock, Logger, NodeId } from '@lockstep/kernel';
import type { ReplicatedLog } from '@lockstep/raft-log';

import type { ChannelLimits } from '../channel/channel.ts';

/** What sessions and master use of the `ReplicatedLog`. */
export interface RunnerLog
  extends
    CommandLog,
    Pick<
      ReplicatedLog,
      | 'leading'
      | 'level'
      | 'isMember'
      | 'isSilent'
      | 'notifyCommits'
      | 'dialChannel'
      | 'payload'
      | 'readPayloads'
      | 'progress'
      | 'isWitness'
      | 'voterClocks'
    > {
  readonly raft: { readonly persistedIndex: number; readonly isInContact: boolean } | null;
  readonly otherStateHolders: readonly NodeId[];
  readonly dead: { has(node: NodeId): boolean };
}

/** What the `BrokerRunner` and its parts share. */
export interface RunnerOptions {
  readonly node: NodeId;
  /** Identifies this process. */
  readonly run: string;
  readonly clock: Clock;
  readonly broker: Broker;
  /** Returns the replicated log, which opens later. Called only while it is open. */
  readonly log: () => RunnerLog;
  /** Log for operators. */
  readonly logger: Logger;
  readonly channelLimits: ChannelLimits;
  /**
   * How many bytes of one node's SENDs may be in flight. When all nodes together have this much in flight, none may
   * send more.
   */
  readonly windowBytes: number;
  /** How long a silent node keeps the messages that its clients hold. */
  readonly leaseMs: number;
  /** How long clients stay connected without a master, or to a node that makes no progress. */
  readonly masterWaitMs: number;
  /** Tells the master, over the connections of the log, that this node has lost its channel. */
  readonly reportLostChannel: (master: NodeId) => void;
  /** See `Disk.avoidBlocking`. */
  readonly avoidBlocking: () => void;
}
