import type { OversizedMessages, QueueDetails, ReachedQuota, SeriesId } from '@lockstep/core';
import type {
  LinkDetails,
  LinkObstacle,
  LinkRefusal,
  LostDemand,
  RemoteBacklog,
  RemoteCapacity,
} from '@lockstep/federation';
import type { DiskState } from '@lockstep/raft-log';

import type { QueueTrend } from '../history/broker-history.ts';
import type { NodeClientsView, NodeSubscription } from './types.ts';

/** All data from which reasons are derived, gathered at one time. */
export interface ExplainInput {
  /** This node's wall clock, ms since the epoch. */
  readonly nowMs: number;
  /** The last index that the master has applied. */
  readonly applied: number;
  /** The views of this node and of all nodes that answered. */
  readonly nodes: readonly NodeClientsView[];
  /** Milliseconds until a silent node's lease expires; null if the node is not silent. */
  readonly leaseLeftMs: (node: string) => number | null;
  readonly intake: IntakeUsage;
  /** On the master: links with other brokers, and the demand for a queue's messages there. */
  readonly links: KnownLinks;
  /** The links by which the message in question has left. */
  readonly left: DepartedMessage;
}

/** A queue with its trend. The rates in `QueueDetails` cover only a few seconds. */
export interface QueueWithTrend extends QueueDetails, QueueTrend {}

/** Links by which a message has gone to other brokers. */
export interface DepartedMessage {
  readonly transfers: readonly Departure[];
  /** Whether there may have been other links that this broker no longer remembers. */
  readonly mayHaveForgotten: boolean;
}

export interface Departure {
  readonly link: string;
  readonly broker: string;
  /** The message's id at that broker; null if the broker can't be asked or no longer knows it. */
  readonly id: string | null;
}

export interface KnownLinks {
  /** The virtual host that a link serves. Absent: the default one. */
  hostOf?(link: string): string;
  readonly details: readonly LinkDetails[];
  readonly obstacles?: readonly LinkObstacle[];
  readonly refusals?: readonly LinkRefusal[];
  readonly oversized?: readonly OversizedMessages[];
  readonly awayBacklogs?: readonly RemoteBacklog[];
  remoteDemand(queue: string): readonly RemoteCapacity[];
  lostDemand(queue: string): readonly LostDemand[];
}

export interface AskableLinks extends KnownLinks {
  /**
   * Returns the id of a message at the broker that received it; null if that broker can't be asked or does not know it.
   */
  locate(link: string, series: SeriesId, number: number): Promise<number | null>;
}

/** Storage that messages use, and its limits. */
export interface IntakeUsage {
  readonly storeBytes: number;
  readonly storeBytesMax: number;
  readonly indexBytes: number;
  readonly indexBytesMax: number;
  readonly disk: DiskState;
  /** Asks the master's admission: the bounds that would refuse a message of this size, or have just refused other messages. */
  readonly quotasFor: (destination: string, size: number) => readonly ReachedQuota[];
}

/** Returns what the node reports about its consumer; undefined if it has not answered or does not know the consumer. */
export function findSubscription(input: ExplainInput, node: string, consumer: number): NodeSubscription | undefined {
  return input.nodes.find((view) => view.node === node)?.subscriptions.find((view) => view.consumer === consumer);
}
