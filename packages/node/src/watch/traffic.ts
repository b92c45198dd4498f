import type { Broker, Effect, Request } from '@lockstep/core';
import type { Clock, NodeId, SessionId } from '@lockstep/kernel';

import { DurationCounts } from './duration-counts.ts';

/** Messages since the process started. */
export interface TrafficCounts {
  /** Messages sent by clients of the node. */
  readonly received: number;
  /** Messages delivered to them. Redeliveries count again. */
  readonly delivered: number;
}

/** Durations since the process started. */
export interface TrafficTimes {
  /**
   * From reading a SEND to writing its receipt, or to the time at which it would have been written if the client had
   * requested one.
   */
  readonly receipt: DurationCounts;
  /** From the master accepting a message to writing it to a client, by the broker's time. Redeliveries count again. */
  readonly endToEnd: DurationCounts;
  /** While this node is the master: from appending entries to the log until the member has them on its disk. */
  readonly replication: ReadonlyMap<NodeId, DurationCounts>;
}

/** A SEND whose reply is measured on behalf of all SENDs that were read in the same turn. */
export interface WatchedSend {
  readonly token: number;
  readonly readAtMs: number;
  /** Number of SENDs that this one represents, itself included. */
  count: number;
}

/** A session with its measured SENDs in the order in which they were read. */
export interface WatchedSession {
  readonly watched: WatchedSend[];
}

/**
 * Counts the messages of this node's clients and measures their latency. SENDs that are read in one turn of the event
 * loop also reach the disks together, so only the first one is measured and counts for all. This needs two clock reads
 * per turn instead of one for each of 100,000 messages per second.
 */
export class Traffic {
  readonly #clock: Clock;
  readonly #brokerTime: Broker['time'];
  readonly #receipt = new DurationCounts();
  readonly #endToEnd = new DurationCounts();
  readonly #replication = new Map<NodeId, DurationCounts>();
  #received = 0;
  #delivered = 0;
  /** The broker's time in this turn; null until it is needed. */
  #timeMs: number | null = null;
  /** The measured SEND of this turn. */
  #sample: WatchedSend | null = null;
  readonly #repliedSamples: WatchedSend[] = [];

  constructor(clock: Clock, brokerTime: Broker['time']) {
    this.#clock = clock;
    this.#brokerTime = brokerTime;
  }

  get counts(): TrafficCounts {
    return { received: this.#received, delivered: this.#delivered };
  }

  get times(): TrafficTimes {
    return { receipt: this.#receipt, endToEnd: this.#endToEnd, replication: this.#replication };
  }

  countRequest(request: Request, sessions: ReadonlyMap<SessionId, WatchedSession>): void {
    if (request.type === 'commit') this.#received += request.sends.length;
    if (request.type !== 'send') return;
    this.#received++;
    if (this.#sample !== null) this.#sample.count++;
    else {
      this.#sample = { token: request.token, readAtMs: this.#clock.monotonicMs(), count: 1 };
      sessions.get(request.session)?.watched.push(this.#sample);
    }
  }

  countEffect({ watched }: WatchedSession, effect: Effect): void {
    if (effect.type === 'deliver') {
      this.#delivered++;
      this.#timeMs ??= this.#brokerTime.now();
      this.#endToEnd.add(this.#timeMs - effect.message.timestampMs);
    } else if (effect.type === 'reply' && watched.length > 0 && effect.token >= watched[0]!.token) {
      // The reply to a topic message may overtake earlier ones.
      let at = 0;
      while (at < watched.length && watched[at]!.token !== effect.token) at++;
      if (at === watched.length) return;
      const [send] = watched.splice(at, 1);
      if (effect.refusal === null) this.#repliedSamples.push(send!);
    }
  }

  countReplication(member: NodeId, tookMs: number): void {
    let counts = this.#replication.get(member);
    if (counts === undefined) this.#replication.set(member, (counts = new DurationCounts()));
    counts.add(tookMs);
  }

  /** Called at the end of a turn, when all output has been written. */
  endTurn(): void {
    this.#timeMs = null;
    this.#sample = null;
    if (this.#repliedSamples.length === 0) return;
    const nowMs = this.#clock.monotonicMs();
    for (const { readAtMs, count } of this.#repliedSamples) this.#receipt.add(nowMs - readAtMs, count);
    this.#repliedSamples.length = 0;
  }
}
