import type { LinkedExchange } from '@lockstep/kernel';

/** The kinds of the other broker. `stomp` is RabbitMQ or any other STOMP broker. */
export const linkPeers = ['lockstep', 'activemq', 'stomp'] as const;
export type LinkPeer = (typeof linkPeers)[number];

/** A link to another logical broker, as the configuration has it. */
export interface LinkSettings {
  readonly name: string;
  /** The product of the other broker. */
  readonly peer: LinkPeer;
  readonly uri: string;
  /** Messages also come from the other broker. */
  readonly duplex: boolean;
  /** Patterns of the destinations that may use the link; empty: everything. */
  readonly include: readonly string[];
  /** The RabbitMQ exchanges that the link serves. `include` has their patterns too. Absent: none. */
  readonly exchanges?: readonly LinkedExchange[];
  /** Patterns of the destinations that may not use the link, even if `include` has them. */
  readonly exclude: readonly string[];
  /** Queues whose messages take the link although the other broker has announced no consumer. */
  readonly statics: readonly string[];
  /** Queues of another product whose messages all come here, even without consumers here. None of them goes back. */
  readonly drains: readonly string[];
  /** The most links that a message may cross on its way to a consumer. */
  readonly networkTtl: number;
  /** The link gets only the messages for which local consumers have no capacity. */
  readonly preferLocal: boolean;
  readonly login: string | null;
  readonly passcode: string | null;
  /** The `host` header of CONNECT, which selects a virtual host at the other broker; null: the server's name. */
  readonly host: string | null;
  /**
   * The *virtual host*, a separate space of names, that the link serves here; absent: the default one. The names and
   * patterns above are as that host's clients write them, without the `@host` that the broker adds internally.
   */
  readonly localHost?: string;
  /** Absolute paths. */
  readonly tls: { readonly ca: string | null; readonly cert: string | null; readonly key: string | null };
  /** The most messages that the other broker has not confirmed. */
  readonly inFlightMax: number;
  /** How long a message waits before it returns to a broker that it has passed. */
  readonly replayDelayMs: number;
  /** For this field and the next, Infinity means that there is no limit. */
  readonly bytesPerSecondMax: number;
  readonly messageBytesMax: number;
}
