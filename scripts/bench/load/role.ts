import type { Span } from '../plan.ts';
import type { Latencies } from './latencies.ts';

/** Producers or consumers of one process. */
export interface Role {
  go(span: Span): void;
  /** Messages of this process that consumers have received since the start. */
  delivered(messages: number): void;
  readonly latencies: Latencies;
}

export interface Host {
  /** Called when a connection is ready. */
  ready(): void;
  /** The plan's number of messages has been reached. */
  end(): void;
  /** Reports how many messages the consumers have received. */
  tellDelivered(messages: number): void;
}
