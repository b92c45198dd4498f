/*
 * The protocol between two linked brokers. The sender gives its messages the consecutive numbers of a *series*, and
 * keeps each until the receiver has stored it. For example, Paris sends a job to a worker at Lyon:
 *
 *   both    hello
 *   Lyon    demand     It wants /queue/jobs.
 *   Lyon    grant      Paris has *credit* for 10 messages.
 *   Paris   begin      It names its series.
 *   Lyon    progress   It has the numbers up to 6.
 *   Paris   handOver   Number 7, with the job.
 *   Lyon    taken      Up to 7.
 *
 * A *transfer* is a `handOver`. Each broker runs its links on its *master*, the node that writes its replicated log.
 */
import type {
  Gap,
  LinkCommand,
  LinkFilterOptions,
  RefusedNumber,
  SeriesId,
  SeriesProgress,
  SharedRefusal,
} from '@lockstep/core';

import type { DemandAnnouncement, FormerClaims } from '../demand/demand-route.ts';

/** The first message in either direction of a connection. */
export interface LinkHello {
  readonly type: 'hello';
  /** The id of the broker that sends the hello. */
  readonly broker: string;
  /** A number that rises whenever that broker loses data. */
  readonly incarnation: number;
  /** The name that the connecting side gives the link. */
  readonly link: string;
  /** This side transfers messages to the other one. */
  readonly sends: boolean;
  /** This side accepts messages, and announces its demand. */
  readonly takes: boolean;
  /** This side runs a version before 0.9.0, and is refused. Only the reader of the wire sets it. */
  readonly isTooOld?: true;
  /**
   * This side is the bridge to another product. A bridge gets all demand in one announcement, which leaves out the
   * queues that are bound to topics. It never sets `isRetry`. This field is never on the wire.
   */
  readonly isBridge?: true;
  /** This side understands a `GapNotice`. Bridges and brokers before 0.11.0 do not. */
  readonly takesGaps?: true;
  /** This side understands a `TimeNotice`. Bridges and brokers before 0.12.0 do not. */
  readonly takesTimes?: true;
  /** This side ignores demand from more hops away, so the other side need not announce it. Absent for a bridge. */
  readonly networkTtl?: number;
  /**
   * The *claims* that the other side's exclusive consumers had when the link last broke, which rank them among those of
   * other brokers. A new master there does not know them.
   */
  readonly formerClaims?: FormerClaims;
  /** The filter of a *duplex* link, which sends both ways, from the connecting side. Absent: everything passes. */
  readonly filter?: LinkFilterOptions;
  /** The limits of a duplex link, from the connecting side. Absent: it has none. */
  readonly bytesPerSecondMax?: number;
  readonly messageBytesMax?: number;
}

/** From the sender: the subscribers at a broker may have missed messages. It has no reply. See `GapReporter`. */
export interface GapNotice extends Gap {
  readonly type: 'gap';
  readonly topics: readonly string[];
}

/** From either side, at intervals. `LinkClocks` in `node` sends and reads it, not the `Link`. */
export interface TimeNotice {
  readonly type: 'time';
  /** The time of the broker that sends the notice. */
  readonly timeMs: number;
  /** How far the other broker's time was ahead when its last notice arrived; 0: it was not. */
  readonly behindMs: number;
}

/**
 * The messages between two brokers on a link. Each arrives at most once and in order while the connection lives. `M`: a
 * broker message as it travels.
 */
export type LinkMessage<M> =
  | LinkHello
  | GapNotice
  | TimeNotice
  /** From the receiver: what consumers there and on brokers beyond it want. */
  | { readonly type: 'demand'; readonly announcement: DemandAnnouncement }
  /**
   * From the receiver: the credit for each destination or pattern, as a total since the connection began. A limit never
   * falls.
   */
  | { readonly type: 'grant'; readonly limits: readonly (readonly [creditKey: string, limit: number])[] }
  /**
   * From the receiver: nobody wants these destinations or patterns any more. Both sides forget their credit, and a
   * later grant counts from 0.
   */
  | { readonly type: 'closeCredit'; readonly creditKeys: readonly string[] }
  /**
   * From the sender: continues this series. `laterIncarnation`: the sender knows this incarnation of the receiver,
   * which is above the one in its hello.
   */
  | { readonly type: 'begin'; readonly series: SeriesId; readonly laterIncarnation?: number }
  /**
   * The reply to `begin`: the sender continues after `received`. The receiver also sends it unasked when its log has
   * not committed a transfer in time, so that the sender repeats that transfer.
   */
  | { readonly type: 'progress'; readonly progress: SeriesProgress }
  | {
      readonly type: 'handOver';
      readonly series: SeriesId;
      readonly number: number;
      /** The sender needs no more replies up to this number. */
      readonly settled: number;
      /** The destination or pattern whose credit the message uses; null: none. */
      readonly creditKey: string | null;
      /**
       * After a refusal, the receiver refuses the destination's later messages too. True: this oldest one ends that.
       */
      readonly isRetry?: boolean;
      readonly message: M;
    }
  /** A transient message of a topic: it arrives at most once, and is lost with the connection. */
  | { readonly type: 'pass'; readonly creditKey: string | null; readonly message: M }
  /** The receiver has committed every number up to this one: all messages are stored except the refused ones. */
  | {
      readonly type: 'taken';
      readonly upTo: number;
      /** The numbers whose messages stay with the sender, each with the reason. */
      readonly refused: readonly RefusedNumber[];
      /**
       * The refusals that hold all topics of a full queue together. Absent: each refusal holds only its own
       * destination.
       */
      readonly shared?: readonly SharedRefusal[];
    }
  /** From the sender: takes back the messages that the receiver has not stored. */
  | { readonly type: 'end'; readonly series: SeriesId; readonly laterIncarnation?: number }
  /**
   * The receiver has committed that it accepts no more of the series. If the sender was restored from a backup,
   * `progress` can belong to a later series.
   */
  | { readonly type: 'ended'; readonly series: SeriesId; readonly progress: SeriesProgress }
  /**
   * From the sender: asks which id the message with that number has there, for
   * operators. `MessageLocator` in `node` asks and replies, not the `Link`.
   */
  | { readonly type: 'locate'; readonly series: SeriesId; readonly number: number }
  /** The reply. `id` null: the receiver does not know the message any more. */
  | { readonly type: 'located'; readonly series: SeriesId; readonly number: number; readonly id: number | null };

/** What a link asks its caller to do, in this order. Plain data. `M`: a message as it travels between brokers. */
export type LinkAction<M> =
  | { readonly type: 'connect' }
  /** The caller neither sends nor receives anything more on this connection. */
  | { readonly type: 'close'; readonly reason: string }
  | { readonly type: 'send'; readonly message: Exclude<LinkMessage<M>, { type: 'handOver' }> }
  /**
   * Sends a `handOver`, whose message the caller reads from the log. The order of actions holds, however long the read
   * takes.
   */
  | {
      /** The message is *bound*: the log has given it `number`. The fields are those of `handOver`. */
      readonly type: 'sendBound';
      readonly series: SeriesId;
      readonly number: number;
      readonly settled: number;
      readonly creditKey: string | null;
      readonly isRetry: boolean;
    }
  /** A transient message has arrived, for consumers here and for the remote brokers that it is addressed to. */
  | { readonly type: 'passOn'; readonly message: M }
  /** The broker needs an incarnation above `known`, with which all its links start again. */
  | { readonly type: 'renewIncarnation'; readonly known: number }
  /** An entry for the log. It can be lost when the mastership ends, and then the connection ends too. */
  | { readonly type: 'propose'; readonly command: LinkCommand<M> };
