import type { ForwardedMessage } from './forwarded-message.ts';
import type { TransferRefusal, RefusedNumber } from './received-series.ts';
import type { RemoteInterest } from './remote-interests.ts';
import type { LinkedBroker, SeriesId } from './series-id.ts';

/**
 * An entry that a link proposes to its broker's log. `M`: the type of a message in flight.
 *
 * A link numbers its messages, and these numbers form a *series*. A message with a number is *bound* to the link. The
 * sender logs `openSeries`, and the receiver `beginReceived`. For each message, the receiver then logs `takeOver`, and
 * the sender logs the answer with `settleSeries`. An entry that is repeated or outdated has no effect.
 */
export type LinkCommand<M = ForwardedMessage> =
  /** Sender: the link gets a series for that receiver. */
  | { readonly type: 'openSeries'; readonly link: string; readonly peer: LinkedBroker }
  /** Sender: deletes the messages up to `upTo`, and returns the refused ones to their queues. */
  | {
      readonly type: 'settleSeries';
      readonly series: SeriesId;
      readonly upTo: number;
      readonly refused: readonly RefusedNumber[];
    }
  /** Sender: like `settleSeries`, but the messages above `received` return too, and the series is gone. */
  | {
      readonly type: 'endSeries';
      readonly series: SeriesId;
      readonly received: number;
      readonly refused: readonly RefusedNumber[];
      /**
       * True if the receiver may have delivered numbers above `received`, for example because a repair or a restore has
       * made it forget them. The messages that return to their queues are then marked as redelivered.
       */
      readonly isDoubtful?: boolean;
    }
  /** Sender: the link is down, so its bound topic messages may take another link as well. */
  | { readonly type: 'reroute'; readonly series: SeriesId }
  /** Receiver: this series replaces the earlier ones of its link. */
  | { readonly type: 'beginReceived'; readonly series: SeriesId }
  /** Receiver: it accepts no further number of the series. */
  | { readonly type: 'endReceived'; readonly series: SeriesId }
  /** Receiver: stores the message, or records its `refusal`. */
  | {
      readonly type: 'takeOver';
      readonly series: SeriesId;
      readonly number: number;
      /** The sender has processed the receiver's answers up to this number. */
      readonly settled: number;
      readonly refusal: TransferRefusal | null;
      /**
       * After a refusal, the receiver also refuses the later messages of that destination, to keep their order. This
       * field, which is not written to the log, tells the receiver when to accept them again:
       *
       * - True: the sender starts again with the oldest refused message, so the receiver stops refusing.
       * - False: the transfer is not such a retry.
       * - Undefined: the message comes from another product, which marks no retries.
       */
      readonly isRetry?: boolean | undefined;
      readonly message: M;
    };

/** A message that has arrived in another broker's series, with this broker's decision about it. */
export type ReceivedTransfer = Extract<LinkCommand, { type: 'takeOver' }>;

/** Starts an *interest*, the logged demand of another broker for a topic, or ends it (`interest` null). */
export interface InterestChange {
  readonly destination: string;
  readonly broker: string;
  readonly interest: RemoteInterest | null;
}

/** A queue's message to bind. `position`: that of its entry in the log, which is the message's id. */
export interface QueueBinding {
  readonly queue: string;
  readonly position: number;
  /**
   * The destination or pattern whose *credit* the message uses: the number of messages that the receiver allows the
   * link to send. Null: the message needs no credit.
   */
  readonly creditKey: string | null;
}

/** A topic's message to bind for these brokers. */
export interface TopicBinding {
  readonly position: number;
  readonly to: readonly string[];
}

/**
 * A gap of which `broker` has not been told yet: it has missed topic messages of the virtual host `host`. `sinceMs` is
 * the timestamp of the first missed message.
 */
export interface UntoldGap {
  readonly broker: string;
  readonly host: string;
  readonly sinceMs: number;
}
