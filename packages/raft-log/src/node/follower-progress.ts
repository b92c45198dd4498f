import { assert } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import type { Entry, PeerProgress, Standing } from './types.ts';

/** An append without a reply. */
interface InFlightAppend {
  readonly last: number;
  readonly bytes: number;
  readonly sentAt: number;
}

/**
 * What a leader knows about one follower. `probe`: the last matching entry is unknown, so the leader sends one append
 * at a time and waits for the reply. `replicate`: appends follow each other without waiting, within a window.
 * `snapshot`: the log no longer has the entries, so the follower receives a snapshot.
 */
export class FollowerProgress {
  readonly id: NodeId;
  state: PeerProgress['state'] = 'probe';
  standing: Standing = 'voter';
  /** See `Configuration.standby`. */
  isStandby = false;
  /** The log on the follower's disk matches the leader's up to here. */
  matchIndex = 0;
  /** Next entry to send; an estimate while probing. */
  nextIndex: number;
  /** When the follower last replied, in ticks; null: not in this leadership. */
  heardAt: number | null = null;
  /** The follower has replied on its current connection, so the data about its disk belongs to the running process. */
  isKnown = false;
  /** When the latest round with a reply began; null: there is none. */
  confirmedAt: number | null = null;
  /** The latest round with a reply. */
  ackedRound = 0;
  /** The latest commit index that was sent. */
  commitSent = 0;
  /** When the outstanding probe was sent; null: the next one may be sent. */
  probedAt: number | null = null;
  /**
   * A probe had no reply. Further probes carry no entries, so that a slow follower does not receive the same ones
   * repeatedly.
   */
  probeWithoutEntries = false;
  /** The heartbeat round in progress when the follower was first heard to abstain. */
  abstainingSince: number | null = null;
  admitIndex: number | null = null;
  /** First index of the read in progress. */
  readingFrom: number | null = null;
  /** Entries from the journal that wait to be sent. Useless unless they begin at `nextIndex`. */
  loadedEntries: readonly Entry[] = [];
  /** Entries and record bytes sent in this turn. */
  turnEntries = 0;
  turnBytes = 0;
  /** More entries are due, and wait for the next turn. */
  isHeldBack = false;
  /** The driver is sending a snapshot and has not reported the end. */
  isSendingSnapshot = false;
  /** For a witness: when it was sent the shape of a snapshot, which it has not acknowledged yet. */
  shapeSentAt: number | null = null;
  /** The follower needs a snapshot of the state, which this leader, a witness, does not have. */
  needsState = false;
  /** The entry that removes the follower from the configuration, and when it was appended. */
  removedAt: { readonly index: number; readonly since: number } | null = null;
  /**
   * A learner catches up in rounds, each of which brings it the entries that the leader had when the round began. True:
   * the last round took less than an election timeout, and so has the current one so far.
   */
  caughtUp = false;
  /**
   * The current round of catching up (thesis §4.2.1), which is not a round of heartbeats. `target`: the last index when
   * it began.
   */
  #round: { readonly target: number; readonly since: number };
  #inFlight: InFlightAppend[] = [];
  #inFlightBytes = 0;

  constructor(id: NodeId, nextIndex: number, now: number) {
    this.id = id;
    this.nextIndex = nextIndex;
    this.#round = { target: nextIndex - 1, since: now };
  }

  becomeProbe(nextIndex: number): void {
    assert(nextIndex > this.matchIndex, 'a probe begins after the entries that match');
    this.state = 'probe';
    this.nextIndex = nextIndex;
    this.probedAt = null;
    this.probeWithoutEntries = false;
    this.#removeInFlight(Number.POSITIVE_INFINITY);
  }

  becomeReplicate(): void {
    this.state = 'replicate';
    this.needsState = false;
    this.nextIndex = this.matchIndex + 1;
    this.probedAt = null;
    this.#removeInFlight(Number.POSITIVE_INFINITY);
  }

  becomeSnapshot(): void {
    this.state = 'snapshot';
    this.shapeSentAt = null;
    this.#removeInFlight(Number.POSITIVE_INFINITY);
  }

  /** Drops everything known about the follower, whose disk may have been replaced. */
  reset(nextIndex: number): void {
    this.matchIndex = 0;
    this.commitSent = 0;
    this.abstainingSince = null;
    this.admitIndex = null;
    this.caughtUp = false;
    this.isKnown = false;
    this.needsState = false;
    this.becomeProbe(nextIndex);
  }

  /**
   * Ends the round if the follower has reached its target, and begins the next one. A learner has caught up if a round
   * took less than an election timeout (thesis §4.2.1).
   */
  checkCaughtUp(lastIndex: number, now: number, electionTicks: number): void {
    const took = now - this.#round.since;
    const receivedAll = this.matchIndex >= this.#round.target;
    this.caughtUp = (receivedAll || this.caughtUp) && took < electionTicks;
    if (receivedAll) this.#round = { target: lastIndex, since: now };
  }

  beginTurn(): void {
    this.turnEntries = 0;
    this.turnBytes = 0;
    this.isHeldBack = false;
  }

  noteSent(last: number, bytes: number, now: number): void {
    assert(this.state === 'replicate' && last >= this.nextIndex, 'appends in flight follow each other');
    this.#inFlight.push({ last, bytes, sentAt: now });
    this.#inFlightBytes += bytes;
    this.nextIndex = last + 1;
  }

  /** Returns whether the match index has risen. */
  noteAcknowledged(matchIndex: number): boolean {
    this.#removeInFlight(matchIndex);
    if (matchIndex <= this.matchIndex) return false;
    this.matchIndex = matchIndex;
    if (this.nextIndex <= matchIndex) this.nextIndex = matchIndex + 1;
    return true;
  }

  isWindowOpen(appendsMax: number, bytesMax: number): boolean {
    return this.#inFlight.length < appendsMax && this.#inFlightBytes < bytesMax;
  }

  /** When the oldest append without a reply was sent. */
  get oldestFlightAt(): number | null {
    return this.#inFlight[0]?.sentAt ?? null;
  }

  /** `lastIndex`: the end of the leader's log. */
  checkInvariants(lastIndex: number, appendsMax: number): void {
    assert(this.matchIndex < this.nextIndex && this.nextIndex <= lastIndex + 1, 'match < next ≤ last + 1');
    assert(this.#inFlight.length <= (this.state === 'replicate' ? appendsMax : 0), 'appends in flight fit the window');
    let previous = this.matchIndex;
    let bytes = 0;
    for (const append of this.#inFlight) {
      assert(append.last > previous && append.last < this.nextIndex, 'appends in flight lie between match and next');
      previous = append.last;
      bytes += append.bytes;
    }
    assert(bytes === this.#inFlightBytes, 'the bytes in flight are counted');
  }

  #removeInFlight(last: number): void {
    while (this.#inFlight.length > 0 && this.#inFlight[0]!.last <= last)
      this.#inFlightBytes -= this.#inFlight.shift()!.bytes;
  }
}
