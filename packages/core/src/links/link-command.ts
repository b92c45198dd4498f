import type { ForwardedMessage } from './forwarded-message.ts';
import type { TransferRefusal, RefusedNumber } from './received-series.ts';
import type { RemoteInterest } from './remote-interests.ts';
import type { LinkedBroker, SeriesId } from './series-id.ts';

/**
 * An entry that a link proposes to its broker's log. docs/internals/federation.md defines when each takes effect. `M`:
 * the type of a message in flight.
 */
export type LinkCommand<M = ForwardedMessage> =
  | { readonly type: 'openSeries'; readonly link: string; readonly peer: LinkedBroker }
  | {
      readonly type: 'settleSeries';
      readonly series: SeriesId;
      readonly upTo: number;
      readonly refused: readonly RefusedNumber[];
    }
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
  | { readonly type: 'reroute'; readonly series: SeriesId }
  | { readonly type: 'beginReceived'; readonly series: SeriesId }
  | { readonly type: 'endReceived'; readonly series: SeriesId }
  | {
      readonly type: 'takeOver';
      readonly series: SeriesId;
      readonly number: number;
      readonly settled: number;
      readonly refusal: TransferRefusal | null;
      /**
       * The transfer is a retry, which opens its closed lane again (`ClosedLanes`). Undefined: the sender is a
       * bridge, which marks no retries. The field is not written to the log.
       */
      readonly isRetry?: boolean | undefined;
      readonly message: M;
    };

/** A message of another broker's series, together with the result of `TransferAdmission.refusalOf` for it. */
export type ReceivedTransfer = Extract<LinkCommand, { type: 'takeOver' }>;

/** A log entry that starts an interest or (`interest` null) ends it. */
export interface InterestChange {
  readonly destination: string;
  readonly broker: string;
  readonly interest: RemoteInterest | null;
}

/** A queue's message to bind. */
export interface QueueBinding {
  readonly queue: string;
  readonly position: number;
  /**
   * The destination or pattern whose credit at the remote broker the message uses; null: the message needs no credit.
   */
  readonly creditKey: string | null;
}

/** A topic's message to bind for these brokers. */
export interface TopicBinding {
  readonly position: number;
  readonly to: readonly string[];
}
