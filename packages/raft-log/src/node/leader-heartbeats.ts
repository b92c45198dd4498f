import type { FollowerProgress } from './follower-progress.ts';
import type { Member } from './member.ts';
import type { Peers } from './peers.ts';

/**
 * Followers take turns with their replies only if an election timeout has this many rounds. With fewer, a follower that
 * skips a reply and is late with the next one would be considered silent.
 */
const turnsElectionRounds = 5;

/**
 * A leader's heartbeats. They go to all followers in rounds, whose replies prove leadership at the time when the round
 * began. Between two rounds, a notice informs a single follower of a commit.
 */
export class LeaderHeartbeats {
  readonly #member: Member;
  readonly #peers: Readonly<Peers>;
  #round = 0;
  /**
   * When the latest rounds began, oldest first; the last one belongs to `#round`. Rounds older than an election timeout
   * are dropped, because they no longer prove leadership.
   */
  readonly #roundsBeganAt: number[] = [];
  #ticksSinceRound = 0;

  constructor(member: Member, peers: Readonly<Peers>) {
    this.#member = member;
    this.#peers = peers;
    this.#roundsBeganAt.push(member.now);
  }

  /** Number of the latest round. */
  get round(): number {
    return this.#round;
  }

  elapse(ticks: number): void {
    this.#ticksSinceRound += ticks;
  }

  get isRoundDue(): boolean {
    return this.#ticksSinceRound >= this.#member.options.heartbeatTicks;
  }

  /**
   * Begins a round. A reply to it proves that the follower had not accepted a later leader when the round began. Unless
   * `asksAll`, the followers of a healthy cluster take turns with their replies: all get the heartbeat, but only as
   * many as a majority needs are asked to reply.
   */
  beginRound(asksAll: boolean): void {
    const { now, options } = this.#member;
    const times = this.#roundsBeganAt;
    this.#ticksSinceRound = 0;
    this.#round += 1;
    times.push(now);
    while (now - times[0]! >= options.electionTicks) times.shift();
    const all = this.#peers.all.filter((peer) => !peer.isStandby);
    const asked = asksAll || !this.#canTakeTurns ? all.length : Math.ceil(all.length / 2);
    const first = this.#round * asked;
    for (const [i, peer] of all.entries()) this.send(peer, (first + i) % all.length >= asked);
    for (const peer of this.#peers.all) if (peer.isStandby) this.send(peer);
  }

  /** Whether all followers but the standby members are alive and have the whole log. */
  get #canTakeTurns(): boolean {
    const { log, options } = this.#member;
    if (options.electionTicks < turnsElectionRounds * options.heartbeatTicks) return false;
    return this.#peers.all.every(
      (peer) =>
        peer.isStandby ||
        (peer.state === 'replicate' && peer.matchIndex === log.lastIndex && this.#peers.isAlive(peer)),
    );
  }

  /** Returns false if this leader has not begun that round. */
  noteReply(peer: FollowerProgress, round: number): boolean {
    if (round > this.#round) return false;
    peer.contact.ackedRound = Math.max(peer.contact.ackedRound, round);
    const beganAt = this.#roundsBeganAt.at(round - this.#round - 1);
    if (beganAt !== undefined) peer.contact.confirmedAt = Math.max(peer.contact.confirmedAt ?? beganAt, beganAt);
    return true;
  }

  /**
   * Sends a notice to each follower that must learn about a commit at once, and has not learned of it from an append of
   * this batch. These are the followers in `notifiedPeers`, and the members that are being removed. The first commit of
   * this term goes to all followers, because from then on the leader serves. `firstOwnIndex`: the first entry of this
   * term.
   */
  notifyCommits(firstOwnIndex: number): void {
    const { notifiedPeers } = this.#member;
    for (const peer of this.#peers.all) {
      const isConcerned = peer.commitSent < firstOwnIndex || peer.removedAt !== null;
      const isNotified = isConcerned || notifiedPeers.has(peer.id);
      if (isNotified && this.#committedFor(peer) > peer.commitSent) this.send(peer, true);
    }
  }

  /** `isNotice`: see `Heartbeat`. */
  send(peer: FollowerProgress, isNotice = false): void {
    const { id: from, term, outbox } = this.#member;
    const commitIndex = this.#committedFor(peer);
    const to = peer.id;
    const { admitIndex } = peer.abstention;
    const releasedIndex = this.#releasedFor(peer);
    peer.commitSent = Math.max(peer.commitSent, commitIndex);
    const round = this.#round;
    outbox.sendNow({ type: 'heartbeat', from, to, term, commitIndex, round, admitIndex, releasedIndex, isNotice });
  }

  #committedFor(peer: FollowerProgress): number {
    return Math.min(this.#member.commitIndex, peer.matchIndex);
  }

  /**
   * The index up to which a witness may drop its log. The witness keeps the entries that some member with a state
   * machine lacks, and those that are not committed. 0 while a configuration is not committed.
   */
  #releasedFor(peer: FollowerProgress): number {
    const { commitIndex } = this.#member;
    if (!this.#member.isWitness(peer.id) || !this.#member.isConfigurationCommitted) return 0;
    return Math.min(this.#peers.heldByAllWithState, commitIndex);
  }
}
