import type { LinkFilterOptions } from '@lockstep/core';
import type { LinkedExchange } from '@lockstep/kernel';

import { replyQueuesOf } from './dialects/rabbit-queues.ts';

/** The part of a link's configuration that its bridge reads. The names of destinations lack the virtual host. */
export interface BridgeSettings {
  readonly name: string;
  /**
   * The kind of remote broker. `activemq`: it reports its consumers. `stomp`: it does not, whichever product it is. A
   * link to `lockstep` has no bridge.
   */
  readonly peer: 'lockstep' | 'activemq' | 'stomp';
  /** The addresses of the remote broker. */
  readonly uri: string;
  /** The virtual host there; null: that of the address. */
  readonly host: string | null;
  /** The virtual host here; absent: the default one. */
  readonly localHost?: string;
  /** Messages with demand here are fetched from the remote broker. */
  readonly duplex: boolean;
  /** Patterns of the destinations that may use the link. */
  readonly include: readonly string[];
  /** Patterns of the destinations that may not use the link, even if `include` has them. */
  readonly exclude: readonly string[];
  /** The exchanges whose patterns are in `include`. Absent: none. */
  readonly exchanges?: readonly LinkedExchange[];
  /** Queues whose messages go to the remote broker even without consumers there. */
  readonly statics: readonly string[];
  /** Remote queues whose messages all come here, even without consumers here. */
  readonly drains: readonly string[];
  /** The most messages without a confirmation. */
  readonly inFlightMax: number;
}

/**
 * The destinations that may use the link. With `peer: stomp`, it includes the static queues too, and the queues here
 * that stand for a RabbitMQ's reply queues (`replyQueuesOf`). An empty `include` would admit everything, but this
 * one is never empty, so such a link admits only what is named.
 */
export function bridgeFilterOf({ name, peer, include, exclude, statics }: BridgeSettings): LinkFilterOptions {
  return { include: peer === 'stomp' ? [...include, ...statics, replyQueuesOf(name)] : include, exclude };
}
