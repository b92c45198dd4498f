import { assert } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import type { Entry, PeerProgress, Standing } from './types.ts';

/** An append without a reply. */
interface InFlightAppend {
  readonly last: number;
  readonly bytes: number;
  readonly sentAt: number;
}

/** The follower's replies in this leadership. */
interface Contact {
  /** When the follower last replied; null: it has not replied yet. */
  heardAt: number | null;
  /** The follower has replied since the last `reset`, so the data about its disk belongs to its running process. */
  isCurrent: boolean;
  /** The latest heartbeat round with a reply. It never falls, and never exceeds the leader's round. */
  ackedRound: number;
  /** When that round began; null: there is none. It never falls. */
  confirmedAt: number | null;
}

/** Read only in the state `probe`, and cleared whenever that state begins. */
interface Probe {
  /** When the outstanding probe was sent. No further probe is sent until this is null. */
  sentAt: number | null;
  /**
   * A probe had no reply. Further probes carry no entries, so that a slow follower does not receive the same ones
   * repeatedly.
   */
  omitsEntries: boolean;
}

interface SnapshotTransfer {
  /**
   * The driver is sending a snapshot and has not reported the end. This can outlast the state `snapshot`, and no second
   * transfer begins meanwhile.
   */
  isSending: boolean;
  /** When a witness was sent the shape of a snapshot. Read only in the state `snapshot`. */
  shapeSentAt: number | null;
  /** The follower needs a snapshot of the state, which this leader, a witness, does not have. */
  needsState: boolean;
}

/** The steps by which an abstaining follower gets its vote back. Both fields are null unless it abstains. */
interface Abstention {
  /** The heartbeat round in progress when the follower was first heard to abstain. */
  sinceRound: number | null;
  /**
   * The follower may vote again when its log reaches this index. It is set once, after a majority has confirmed a round
   * later than `sinceRound`.
   */
  admitIndex: number | null;
}

/** Entries that have left the leader's memory are read from its journal. */
interface JournalRead {
  /** First index of the read in progress; null: there is none. A follower has at most one. */
  pendingFrom: number | null;
  /** Entries that were read and wait to be sent. They are sent only if they begin at `nextIndex`. */
  entries: readonly Entry[];
}

/** What the appends of the current turn have used. No append follows once either count has reached its limit. */
interface TurnUsage {
  entries: number;
  /** Bytes of records. */
  bytes: number;
  /** More entries are due, and wait for the next turn. */
  isHeldBack: boolean;
}

/** What a leader knows about one follower. Times are in ticks. */
export class FollowerProgress {
  readonly id: NodeId;
  standing: Standing = 'voter';
  /** See `Configuration.standby`. */
  isStandby = false;
  /** The entry that removes the follower from the configuration, and when it was appended; null: it is a member. */
  removedAt: { readonly index: number; readonly since: number } | null = null;

  /**
   * Only the methods `become…` change the state.
   * - `probe`: the last matching entry is unknown, so the leader sends one append at a time and waits for the reply.
   * - `replicate`: appends follow each other without waiting, within a window.
   * - `snapshot`: the log no longer has the entries, so the follower receives a snapshot, and no appends.
   */
  state: PeerProgress['state'] = 'probe';
  /**
   * The log on the follower's disk matches the leader's up to here. It falls only to 0, when the follower may have lost
   * entries.
   */
  matchIndex = 0;
  /** Next entry to send; an estimate while probing. `matchIndex` < `nextIndex` ≤ the leader's last index + 1. */
  nextIndex: number;
  /** The latest commit index that was sent. It never exceeds the leader's commit index. */
  commitSent = 0;
  /**
   * Oldest first. It is empty unless the state is `replicate`. Each append ends after `matchIndex` and before
   * `nextIndex`.
   */
  #inFlight: InFlightAppend[] = [];
  /** The sum of the bytes in `#inFlight`. */
  #inFlightBytes = 0;

  readonly contact: Contact = { heardAt: null, isCurrent: false, ackedRound: 0, confirmedAt: null };
  readonly probe: Probe = { sentAt: null, omitsEntries: false };
  readonly snapshot: SnapshotTransfer = { isSending: false, shapeSentAt: null, needsState: false };
  readonly abstention: Abstention = { sinceRound: null, admitIndex: null };
  readonly journalRead: JournalRead = { pendingFrom: null, entries: [] };
  readonly turn: TurnUsage = { entries: 0, bytes: 0, isHeldBack: false };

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

  constructor(id: NodeId, nextIndex: number, now: number) {
    this.id = id;
    this.nextIndex = nextIndex;
    this.#round = { target: nextIndex - 1, since: now };
  }

  becomeProbe(nextIndex: number): void {
    assert(nextIndex > this.matchIndex, 'a probe begins after the entries that match');
    this.state = 'probe';
    this.nextIndex = nextIndex;
    this.probe.sentAt = null;
    this.probe.omitsEntries = false;
    this.#removeInFlight(Number.POSITIVE_INFINITY);
  }

  becomeReplicate(): void {
    this.state = 'replicate';
    this.snapshot.needsState = false;
    this.nextIndex = this.matchIndex + 1;
    this.probe.sentAt = null;
    this.#removeInFlight(Number.POSITIVE_INFINITY);
  }

  becomeSnapshot(): void {
    this.state = 'snapshot';
    this.snapshot.shapeSentAt = null;
    this.#removeInFlight(Number.POSITIVE_INFINITY);
  }

  /** Drops everything known about the follower, whose disk may have been replaced. */
  reset(nextIndex: number): void {
    this.matchIndex = 0;
    this.commitSent = 0;
    this.abstention.sinceRound = null;
    this.abstention.admitIndex = null;
    this.caughtUp = false;
    this.contact.isCurrent = false;
    this.snapshot.needsState = false;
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
    this.turn.entries = 0;
    this.turn.bytes = 0;
    this.turn.isHeldBack = false;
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
