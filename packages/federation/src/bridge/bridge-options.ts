import type { LinkFilter } from '@lockstep/core';

import type { BridgeMemory } from './bridge-memory.ts';
import type { DurableSubscription, LocalStore } from './bridge-types.ts';
import type { Dialect } from './dialects/dialect.ts';

/** What a `Bridge` knows of its link and of the remote broker. It stays the same while the link is up. */
export interface BridgeOptions<M> {
  /** This logical broker's id. */
  readonly broker: string;
  /** The id by which this network knows the remote broker. No Lockstep broker has such an id. */
  readonly peer: string;
  /** The link's name. */
  readonly link: string;
  /** How the remote broker's product differs from others. */
  readonly dialect: Dialect;
  /**
   * The configuration says that the remote broker reports its consumers by *advisories*, which are messages on special
   * topics of an ActiveMQ. This is independent of `dialect`: a link may use an ActiveMQ without its advisories.
   */
  readonly reportsConsumers: boolean;
  /** Messages that consumers here want (their *demand*) are fetched from the remote broker. */
  readonly fetches: boolean;
  /** Queues that are drained: their messages are fetched without demand here. Names, or with ActiveMQ also patterns. */
  readonly drains: readonly string[];
  /** Destinations that are sent even if no consumer is known there: names, or the topic patterns of `exchanges`. */
  readonly listed: readonly string[];
  /** The pattern of the destinations here that stand for reply queues of the remote broker; null: it has none. */
  readonly replies: string | null;
  /** The topics and patterns in `listed` that stand for exchanges of a RabbitMQ. */
  readonly exchanges: readonly string[];
  /** The link's durable subscriptions in the log, the oldest first. */
  readonly recorded: readonly DurableSubscription[];
  /** The destinations that may use the link. */
  readonly filter: LinkFilter;
  /**
   * The greatest number of unacknowledged messages per subscription, and of messages that the link sends unconfirmed.
   */
  readonly prefetch: number;
  /** Greater than for every earlier bridge of the link, in milliseconds since the epoch. */
  readonly openedMs: number;
  /**
   * What the link remembers from its earlier bridges: the ids of the messages that this broker has `stored` or the
   * remote broker has `confirmed`, the bridge's own `sessions`, the remote broker's durable subscriptions (`durables`),
   * and the counts of `drained` messages.
   */
  readonly memory: BridgeMemory;
  /** Reads this broker's limits, and the link's messages that wait for an answer (`bound`). */
  readonly store: LocalStore;
  /** Size of header block and body. */
  readonly sizeOf: (message: M) => number;
  /** For tests: each `flush` checks that every message of the link is in one place. */
  readonly checksInvariants?: boolean;
}
