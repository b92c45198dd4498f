import { DestinationIndex, splitComposite } from '@lockstep/core';

import { LanePace } from './lane-pace.ts';
import type { ReconnectDelay } from './reconnect-timer.ts';

/**
 * The messages of one destination for one broker, on one link (ADR 0061). They keep their order, so after a refusal
 * they wait together. The first one that is sent again is the lane's *retry*.
 */
export interface Lane {
  /**
   * The lane's name, which is normally its one destination. The topics and patterns that feed one full queue of the
   * remote broker wait together as a *shared lane*, whose name is the list of them all.
   */
  readonly destination: string;
  /** The broker to which a topic's messages or replies are addressed; `unaddressed` for a queue. */
  readonly addressee: string;
}

/** The addressee of a queue's lane. No broker has this id. */
export const unaddressed = '';

/** A report for operators on a lane whose messages the remote broker refuses. */
export interface RefusedLane extends Pick<Lane, 'addressee'> {
  /** The destination of the refused message. */
  readonly destination: string;
  /** The topics and patterns of a shared lane; absent: the lane has one destination. */
  readonly topics?: readonly string[];
  /** When the link sends the lane's retry, or has sent it. */
  readonly retryMs: number;
}

/** The transfers of the link that have no committed answer yet. */
export interface OpenTransfers {
  /** Identifies the *series*: the consecutive numbers that the link gives to its messages. */
  readonly series: object;
  /** The transfers up to this number are *settled*: the receiver's answer for them is committed here. */
  readonly settled: number;
  /** The highest number in use, including those that the log has yet to give to messages that the link has chosen. */
  readonly last: number;
}

/** If a lane has sent nothing this long after the end of its pause, it counts as having no messages. */
const staleMs = 5000;
/** Shortest time between two searches for pauses that have ended. */
const searchEveryMs = 20;
/** The *retry budget*: how many repeated retries each addressee gets in the time of one usual pause. */
const retriesPerPause = 50;
/** Each retry that the remote broker stores adds this many retries to the budget. */
const retriesPerStoredRetry = 2;
/**
 * With more lanes than this, the retry budget does not apply, and idle lanes are forgotten sooner. A lane is forgotten
 * only after it was allowed to retry, so under the budget new topics could add lanes faster than old lanes end.
 */
const crowdedFrom = 25_000;

const noHolds: readonly Hold[] = [];

/** The smallest round after a retry. */
const resumedRoundMin = 2;

/**
 * How far a lane has recovered from its last refusal.
 *
 * - `refused`: its retry is still to come.
 * - `retrying`: its present round is the retry alone.
 * - `growing`: the retry was stored, and each round has twice as many messages as the one before.
 * - `unlimited`: it sends without rounds.
 */
type Recovery = 'refused' | 'retrying' | 'growing' | 'unlimited';

/** The state of a lane that was refused lately. */
interface Hold extends Lane {
  /** The topics and patterns of a shared lane; null: the lane has one destination. */
  readonly topics: readonly string[] | null;
  /** The destination of the message whose refusal has last stopped the lane. */
  refusedDestination: string;
  recovery: Recovery;
  /** The number of messages in the present or next `growing` round. */
  roundSize: number;
  /** How many more messages the link may choose in this round. The lane is *held* while there are none. */
  messagesLeft: number;
  /** The length of the last pause; null: the lane has had none. */
  pauseMs: number | null;
  /** When the pause ends, or has ended. */
  retryAtMs: number;
  /** The time of the last refusal. */
  refusedAtMs: number;
  /** Chooses the length of each pause from how many messages were stored since the last one. */
  readonly pace: LanePace;
  /** The refusal that has stopped the lane, until `choosePause` has handled it; null: there is none. */
  pendingRefusal: { readonly atMs: number; readonly wasRetry: boolean } | null;
}

/**
 * The lanes whose messages the remote broker has refused. Such a lane sends in rounds, and a round begins when all
 * earlier transfers are settled. The refused messages are then back in their places, so the oldest goes first.
 *
 * For example, the remote broker has refused a message for Lyon, and then gets room for six:
 *
 *   round   messages   result
 *   -       0          The lane pauses for a second.
 *   1       1          The retry is stored.
 *   2       2          Both are stored.
 *   3       4          The last one is refused. The lane pauses again (`LanePace`), and goes on with rounds of 1, 2, 4.
 *
 * A topic that feeds several full queues is in several lanes. Its messages wait while any of them is held, and count
 * towards the rounds of all.
 *
 * A topic message for several brokers is one transfer, a *common copy*. Its refusal does not show which broker lacks
 * room. It therefore stops the lanes of all these brokers, but causes no first pause: each lane retries separately.
 */
export class HeldLanes {
  readonly #pause: ReconnectDelay;
  readonly #roundMax: number | null;
  /** By addressee, then destination. No inner map is empty. */
  readonly #holds = new Map<string, Map<string, Hold>>();
  /** The shared lanes among `#holds`, by their topics and patterns. */
  readonly #shared = new DestinationIndex<Hold>();
  /** The first stage of a held lane: it has stopped, and `advance` has not seen it yet. */
  readonly #stopped = new Set<Hold>();
  /** The second stage: the lane waits for the answers to the transfers that were open when `advance` first saw it. */
  readonly #settling = new Map<Hold, OpenTransfers>();
  /** The third stage, only after a refusal: the lane waits until its `retryAtMs`. */
  readonly #pausing = new Set<Hold>();
  /** What is left of each addressee's retry budget, which is renewed at `#budgetEndMs`. Absent: all of it. */
  readonly #retryBudgets = new Map<string, number>();
  #budgetEndMs = 0;
  /** When `advance` has last searched for ended pauses and old lanes; -Infinity: never. */
  #searchedMs = -Infinity;
  /** When `advance` is due even if no transfer is settled; Infinity: no lane is held. */
  dueMs: number = Infinity;

  /**
   * `pause`: the usual first pause (`ms`), and the longest one (`msMax`). `roundMax`: once a lane's round would exceed
   * this many messages, the lane sends without rounds. Null: lanes have no rounds at all, and each refusal is treated
   * as a refused retry.
   */
  constructor(pause: ReconnectDelay, roundMax: number | null) {
    this.#pause = pause;
    this.#roundMax = roundMax;
  }

  get isEmpty(): boolean {
    return this.#holds.size === 0;
  }

  /** The number of lanes that were refused lately. */
  get size(): number {
    return [...this.#holds.values()].reduce((sum, { size }) => sum + size, 0);
  }

  /**
   * The remote broker has refused a message of the destination for these addressees. `shared`: the shared lanes that
   * the refusal names. For each addressee, the named lanes stop. If there are none, the destination's own lane stops.
   */
  noteRefusal(destination: string, addressees: readonly string[], nowMs: number, shared: readonly Lane[] = []): void {
    for (const addressee of addressees) {
      const holdOf = (lane: string): Hold =>
        this.#find(lane, addressee) ?? this.#add(lane, addressee, destination, nowMs);
      const named = shared.filter((lane) => lane.addressee === addressee).map((lane) => holdOf(lane.destination));
      // A named lane counts only if the destination is in it. Otherwise nothing would hold the refused message back.
      const holds = this.#findAll(destination, addressee).filter((hold) => named.includes(hold));
      for (const hold of holds.length > 0 ? holds : [holdOf(destination)])
        this.#refuse(hold, destination, addressees.length > 1, nowMs);
    }
  }

  #refuse(hold: Hold, destination: string, isCommonCopy: boolean, nowMs: number): void {
    hold.refusedAtMs = nowMs;
    hold.pace.noteRefused();
    // Of several messages that were in flight together, only the first refusal counts.
    if (hold.recovery === 'refused') return;
    hold.refusedDestination = destination;
    // After its retry, the lane goes on with half of the round that was refused.
    if (hold.recovery === 'growing') hold.roundSize = Math.max(resumedRoundMin, hold.roundSize >> 1);
    else if (hold.recovery === 'unlimited') hold.roundSize = resumedRoundMin;
    if (isCommonCopy) {
      // This lane's broker may not be the one that lacks room, so an earlier long pause is cut to the usual one.
      if (hold.pauseMs !== null) hold.pauseMs = Math.min(hold.pauseMs, this.#pause.ms);
      hold.retryAtMs = nowMs + (hold.pauseMs ?? 0);
    } else {
      // This time is provisional. `advance` chooses the pause when it knows how many messages were stored.
      hold.retryAtMs = nowMs + this.#pause.ms;
      hold.pendingRefusal = { atMs: nowMs, wasRetry: hold.recovery === 'retrying' || this.#roundMax === null };
    }
    hold.recovery = 'refused';
    this.#stop(hold);
  }

  /** The link has chosen a message of the destination. */
  spend(destination: string, addressee: string): void {
    for (const hold of this.#findAll(destination, addressee)) {
      hold.pace.noteSent();
      if (--hold.messagesLeft === 0) this.#stop(hold);
    }
  }

  /** Whether the link must choose no message of the destination now. `advance` reports when a lane's hold ends. */
  isHeld(destination: string, addressee: string): boolean {
    return this.#findAll(destination, addressee).some(({ messagesLeft }) => messagesLeft === 0);
  }

  /** Returns a shared lane that holds the topic now. */
  findHeldShared(topic: string, addressee: string): Lane | undefined {
    return this.#findAll(topic, addressee).find((hold) => hold.topics !== null && hold.messagesLeft === 0);
  }

  /** Like `isHeld`, for this lane alone. */
  isLaneHeld({ destination, addressee }: Lane): boolean {
    return this.#find(destination, addressee)?.messagesLeft === 0;
  }

  /** Whether the destination's next message, or the one that is being sent, is the retry of a lane. */
  isRetrying(destination: string, addressee: string): boolean {
    return this.#findAll(destination, addressee).some(({ recovery }) => recovery === 'retrying');
  }

  isPaused(destination: string, addressee: string, nowMs: number): boolean {
    return this.#findAll(destination, addressee).some(({ retryAtMs }) => retryAtMs > nowMs);
  }

  /**
   * Whether a lane of the destination was refused within the longest pause, even if messages have been stored since.
   */
  hasRefusedLately(destination: string, addressee: string): boolean {
    return this.#findAll(destination, addressee).length > 0;
  }

  /** Like `hasRefusedLately`, for any lane of that broker. */
  hasLanesOf(addressee: string): boolean {
    return this.#holds.has(addressee);
  }

  /** Begins the rounds that are due. Returns the lanes for which `isHeld` or `hasRefusedLately` has become false. */
  advance(transfers: OpenTransfers, nowMs: number): readonly Lane[] {
    const released: Lane[] = [];
    for (const hold of this.#stopped) this.#settling.set(hold, transfers);
    this.#stopped.clear();
    for (const [hold, awaited] of this.#settling) {
      // The holds are in the order in which they have stopped, so the first one that must wait ends the loop.
      if (!hasAnswers(awaited, transfers)) break;
      this.#settling.delete(hold);
      choosePause(hold);
      // The lane goes on at once if nothing of its round was refused, or if the refusal needs no pause.
      if (hold.recovery !== 'refused' || hold.pauseMs === null) released.push(this.#beginRound(hold));
      else {
        this.#pausing.add(hold);
        this.dueMs = Math.min(this.dueMs, hold.retryAtMs);
      }
    }
    if (nowMs >= Math.max(this.dueMs, this.#searchedMs + searchEveryMs)) {
      this.#searchedMs = nowMs;
      this.dueMs = Math.min(this.#endPauses(nowMs, released), this.#forgetOld(nowMs, released));
    }
    this.dueMs = Math.max(this.dueMs, this.#searchedMs + searchEveryMs);
    return released;
  }

  /**
   * Lists the lanes whose retry has not been stored yet. A lane that only a common copy has stopped is left out,
   * because that refusal may have been for another broker.
   */
  list(nowMs: number): readonly RefusedLane[] {
    return [...this.#all()]
      .filter((hold) => hasOwnRefusal(hold) && awaitsRetry(hold, nowMs))
      .map(({ refusedDestination: destination, addressee, retryAtMs: retryMs, topics }) => ({
        destination,
        addressee,
        retryMs,
        ...(topics && { topics }),
      }));
  }

  /** Lets the lane send its next round. Its last round has all its answers. */
  #beginRound(hold: Hold): Hold {
    if (hold.recovery === 'refused') {
      hold.recovery = 'retrying';
    } else if (hold.recovery === 'retrying') {
      hold.recovery = 'growing';
      this.#handleStoredRetry(hold);
    } else {
      hold.roundSize *= 2;
    }
    const size = hold.recovery === 'retrying' ? 1 : hold.roundSize;
    const hasRounds = this.#roundMax !== null && size <= this.#roundMax;
    if (!hasRounds) hold.recovery = 'unlimited';
    hold.messagesLeft = hasRounds ? size : Infinity;
    return hold;
  }

  #handleStoredRetry(hold: Hold): void {
    // A lane without a pause was stopped only by a common copy. Its own retry is stored, so another broker lacked room.
    if (hold.pauseMs === null) return this.#forget(hold);
    this.#addToBudget(hold.addressee, retriesPerStoredRetry);
    // Paused lanes may be waiting for that budget, so `advance` is due at once.
    if (this.#pausing.size > 0) this.dueMs = 0;
  }

  /**
   * Ends the pauses that are over. A full broker refuses all its topics, and the retries of thousands of lanes would
   * fill a slow line, so they are limited by the retry budget. A lane's first retry is exempt, because its refusal may
   * have had a brief cause. Returns when the next pause can end.
   */
  #endPauses(nowMs: number, released: Lane[]): number {
    if (nowMs >= this.#budgetEndMs) {
      this.#retryBudgets.clear();
      this.#budgetEndMs = nowMs + this.#pause.ms;
    }
    let nextMs = Infinity;
    for (const hold of this.#pausing) {
      // Only refused retries make a pause longer than the usual first one.
      const wasRetryRefused = hold.pauseMs! > this.#pause.ms;
      const needsBudget = wasRetryRefused && this.#pausing.size <= crowdedFrom;
      if (hold.retryAtMs > nowMs) nextMs = Math.min(nextMs, hold.retryAtMs);
      else if (needsBudget && this.#retryBudgets.get(hold.addressee) === 0)
        nextMs = Math.min(nextMs, this.#budgetEndMs);
      else {
        if (needsBudget) this.#addToBudget(hold.addressee, -1);
        this.#pausing.delete(hold);
        hold.retryAtMs = nowMs;
        released.push(this.#beginRound(hold));
      }
    }
    return nextMs;
  }

  #addToBudget(addressee: string, more: number): void {
    this.#retryBudgets.set(addressee, (this.#retryBudgets.get(addressee) ?? retriesPerPause) + more);
  }

  /**
   * Forgets the lanes that have not been refused for a long time. Returns when the next lane may be forgotten. A lane
   * that is held now is not forgotten, and is checked again after `staleMs`.
   */
  #forgetOld(nowMs: number, released: Lane[]): number {
    const keptMs = this.size > crowdedFrom ? 0 : this.#pause.msMax;
    let nextMs = Infinity;
    for (const hold of this.#all()) {
      const forgetMs = Math.max(hold.retryAtMs + staleMs, hold.refusedAtMs + keptMs);
      if (nowMs < forgetMs) nextMs = Math.min(nextMs, forgetMs);
      else if (hold.messagesLeft === 0) nextMs = Math.min(nextMs, nowMs + staleMs);
      else {
        this.#forget(hold);
        released.push(hold);
      }
    }
    return nextMs;
  }

  #stop(hold: Hold): void {
    hold.messagesLeft = 0;
    this.#settling.delete(hold);
    this.#pausing.delete(hold);
    this.#stopped.add(hold);
  }

  #find(destination: string, addressee: string): Hold | undefined {
    return this.isEmpty ? undefined : this.#holds.get(addressee)?.get(destination);
  }

  /** Returns the holds of the destination's own lane, and of the shared lanes that it is in. */
  #findAll(destination: string, addressee: string): readonly Hold[] {
    if (!this.#holds.has(addressee)) return noHolds;
    const own = this.#find(destination, addressee);
    const holds = own === undefined ? [] : [own];
    for (const hold of this.#shared.find(destination))
      if (hold.addressee === addressee && hold !== own) holds.push(hold);
    return holds;
  }

  /**
   * Adds a hold that does not limit its lane yet. The lane is shared if its name is not the refused destination itself.
   * That name is then a list of topics and patterns, which `splitComposite` takes apart.
   */
  #add(name: string, addressee: string, refusedDestination: string, nowMs: number): Hold {
    const topics = name === refusedDestination ? null : splitComposite(name);
    const hold: Hold = {
      destination: name,
      addressee,
      topics,
      refusedDestination,
      recovery: 'unlimited',
      roundSize: resumedRoundMin,
      messagesLeft: Infinity,
      pauseMs: null,
      retryAtMs: nowMs,
      refusedAtMs: nowMs,
      pace: new LanePace(this.#pause),
      pendingRefusal: null,
    };
    for (const topic of topics ?? []) this.#shared.add(topic, hold);
    this.#holds.set(addressee, (this.#holds.get(addressee) ?? new Map<string, Hold>()).set(name, hold));
    this.dueMs = Math.min(this.dueMs, nowMs + this.#pause.msMax);
    return hold;
  }

  #forget(hold: Hold): void {
    const { destination, addressee, topics } = hold;
    for (const topic of topics ?? []) this.#shared.delete(topic, hold);
    const holds = this.#holds.get(addressee)!;
    holds.delete(destination);
    if (holds.size === 0) this.#holds.delete(addressee);
    if (this.isEmpty) this.dueMs = Infinity;
  }

  *#all(): Iterable<Hold> {
    for (const holds of this.#holds.values()) yield* holds.values();
  }
}

/** Whether the transfers that were open as `awaited` are all settled, or their series has ended. */
function hasAnswers(awaited: OpenTransfers, present: OpenTransfers): boolean {
  // A chosen message that was gone before the log numbered it gets no number, so `last` can fall.
  return awaited.series !== present.series || present.settled >= Math.min(awaited.last, present.last);
}

/** Whether a message for this lane's broker alone was refused, and not only common copies. */
function hasOwnRefusal({ pauseMs, pendingRefusal }: Hold): boolean {
  return pauseMs !== null || pendingRefusal !== null;
}

/** Whether the lane's retry is still to come, or has been due for less than `staleMs`. */
function awaitsRetry({ recovery, retryAtMs }: Hold, nowMs: number): boolean {
  return recovery === 'refused' || (recovery === 'retrying' && nowMs < retryAtMs + staleMs);
}

/** Sets the pause for the refusal that has stopped the lane, if any. The pause counts from the time of that refusal. */
function choosePause(hold: Hold): void {
  if (hold.pendingRefusal === null) return;
  const { atMs, wasRetry } = hold.pendingRefusal;
  hold.pendingRefusal = null;
  hold.pauseMs = hold.pace.nextPause(hold.pauseMs, wasRetry, atMs);
  hold.retryAtMs = atMs + hold.pauseMs;
}
