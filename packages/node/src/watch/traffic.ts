import { TrafficTime } from '@lockstep/core';
import type { Broker, Effect, Request } from '@lockstep/core';
import { isNamedTopic } from '@lockstep/kernel';
import type { Clock, NodeId, SessionId } from '@lockstep/kernel';

import { HostMeters } from './destination-meters.ts';
import type { DestinationRate } from './destination-meters.ts';
import { DurationCounts } from './duration-counts.ts';
import type { SessionTraffic } from './session-traffic.ts';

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
  readonly traffic: SessionTraffic;
}

/** The rates of the topics to which one node's clients send, and of those whose messages they get. */
export interface TopicRates {
  readonly received: readonly DestinationRate[];
  readonly delivered: readonly DestinationRate[];
}

/** Number of topics with rates. All of them fit into one message between nodes. */
const topicsMax = 2000;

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
  readonly #topicsReceived = new HostMeters(topicsMax);
  readonly #topicsDelivered = new HostMeters(topicsMax);
  /** The time of the rates. It is updated for the first SEND and the first delivery of a turn. */
  readonly #rateTime = new TrafficTime();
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

  get topicRates(): TopicRates {
    const time = this.readRateTime();
    return { received: this.#topicsReceived.rates(time), delivered: this.#topicsDelivered.rates(time) };
  }

  /** Returns the current time, for `SessionTraffic.rates`. */
  readRateTime(): TrafficTime {
    this.#rateTime.update(this.#clock.monotonicMs());
    return this.#rateTime;
  }

  countRequest(request: Request, sessions: ReadonlyMap<SessionId, WatchedSession>): void {
    if (request.type === 'commit') {
      this.readRateTime();
      const session = sessions.get(request.session);
      for (const { destination } of request.sends) this.#countReceived(session, destination);
    }
    if (request.type !== 'send') return;
    const session = sessions.get(request.session);
    if (this.#sample !== null) this.#sample.count++;
    else {
      this.#sample = { token: request.token, readAtMs: this.#clock.monotonicMs(), count: 1 };
      this.#rateTime.update(this.#sample.readAtMs);
      session?.watched.push(this.#sample);
    }
    this.#countReceived(session, request.destination);
  }

  #countReceived(session: WatchedSession | undefined, destination: string): void {
    this.#received++;
    session?.traffic.countReceived(destination, this.#rateTime);
    if (isNamedTopic(destination)) this.#topicsReceived.count(destination, this.#rateTime);
  }

  countEffect({ watched, traffic }: WatchedSession, effect: Effect): void {
    if (effect.type === 'deliver') {
      this.#delivered++;
      if (this.#timeMs === null) this.readRateTime();
      this.#timeMs ??= this.#brokerTime.now();
      const { timestampMs, destination } = effect.message;
      this.#endToEnd.add(this.#timeMs - timestampMs);
      traffic.countDelivered(this.#rateTime);
      if (isNamedTopic(destination)) this.#topicsDelivered.count(destination, this.#rateTime);
    } else if (effect.type === 'reply' && watched.length > 0 && effect.token >= watched[0]!.token) {
      // The reply to a topic's SEND may overtake the replies to earlier SENDs, so its sample need not be the first.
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
