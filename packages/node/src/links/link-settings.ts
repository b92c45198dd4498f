import type { Exchange } from '@lockstep/kernel';

export const linkPeers = ['lockstep', 'activemq', 'stomp'] as const;
export type LinkPeer = (typeof linkPeers)[number];

/** An entry of a link's `include` that names an exchange of the other broker. */
export interface LinkedExchange {
  /** As the other broker knows it: `/exchange/NAME/KEY`. */
  readonly address: string;
  readonly exchange: Exchange;
  /** Its topics here: a name or a pattern. */
  readonly pattern: string;
}

/** A link to another logical broker, as the configuration has it. */
export interface LinkSettings {
  readonly name: string;
  readonly peer: LinkPeer;
  readonly uri: string;
  /** Messages also come from the other broker. */
  readonly duplex: boolean;
  /** Patterns of destinations; empty: everything. */
  readonly include: readonly string[];
  /** The exchanges whose patterns are in `include`. Absent: none. */
  readonly exchanges?: readonly LinkedExchange[];
  readonly exclude: readonly string[];
  /** Queues whose messages take the link although the other broker has announced no consumer. */
  readonly statics: readonly string[];
  /** Queues of the other broker whose messages come here unasked. */
  readonly drains: readonly string[];
  /** The most links that a message may cross on its way to a consumer. */
  readonly networkTtl: number;
  /** The link gets only the messages for which local consumers have no capacity. */
  readonly preferLocal: boolean;
  readonly login: string | null;
  readonly passcode: string | null;
  /** What CONNECT names as `host`; null: that of the address. */
  readonly host: string | null;
  /** The virtual host that the link serves here; absent: the default one. The patterns above have no mark of a host. */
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
