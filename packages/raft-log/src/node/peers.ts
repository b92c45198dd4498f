import type { NodeId } from '@lockstep/kernel';
import type { Configuration } from './configuration.ts';
import type { Member } from './member.ts';
import { FollowerProgress } from './follower-progress.ts';

/** A leader's view of all other members, and of what majorities of them have acknowledged. */
export class Peers {
  readonly #member: Member;
  readonly #byId: Map<NodeId, FollowerProgress> = new Map();
  /** All other members, including those that are leaving. */
  all: readonly FollowerProgress[] = [];
  /** Whether a majority has replied within the last election timeout. `expireQuorums` sets this and the next two. */
  hasQuorumWithinElectionTimeout = false;
  /** Whether a majority has replied within two heartbeats. */
  hasQuorumWithinTwoHeartbeats = false;
  /** Whether a majority has replied to a round that began within the last election timeout. */
  hasQuorumForRecentRound = false;
  /** The ticks at which the three `hasQuorum…` flags become false, unless more replies arrive. */
  #votersHeardUntil = 0;
  #heardUntil = 0;
  #confirmedUntil = 0;

  /** `voters`: the members that elected this leader, and so have just been heard. */
  constructor(member: Member, voters: ReadonlySet<NodeId>) {
    this.#member = member;
    this.sync();
    for (const peer of this.all) {
      if (!voters.has(peer.id)) continue;
      peer.contact.heardAt = member.now;
      peer.contact.confirmedAt = member.now;
    }
    this.countQuorums();
  }

  get(id: NodeId): FollowerProgress | undefined {
    return this.#byId.get(id);
  }

  /**
   * Follows a change of the configuration. A removed member counts for nothing, but still receives messages until it
   * knows that its removal is committed, or an election timeout has passed. Otherwise it would wait for a leader
   * forever.
   */
  sync(): void {
    const { id: self, members, log, now } = this.#member;
    for (const id of members) {
      const known = this.#byId.get(id);
      if (known !== undefined) known.removedAt = null;
      // Optimistic: most followers hold the whole log, and the first append reveals the others.
      else if (id !== self) this.#byId.set(id, new FollowerProgress(id, log.lastIndex + 1, now));
    }
    for (const peer of this.#byId.values())
      if (!members.includes(peer.id)) peer.removedAt ??= { index: log.lastIndex, since: now };
    this.all = [...this.#byId.values()];
    for (const peer of this.all) if (peer.removedAt === null) peer.isStandby = this.#member.standby.includes(peer.id);
    this.countQuorums();
  }

  dropRemoved(): void {
    const { now, options } = this.#member;
    for (const { id, removedAt, matchIndex, commitSent } of this.all) {
      if (removedAt === null) continue;
      const knows = matchIndex >= removedAt.index && commitSent >= removedAt.index;
      if (knows || now - removedAt.since >= options.electionTicks) this.#byId.delete(id);
    }
    if (this.#byId.size < this.all.length) this.all = [...this.#byId.values()];
  }

  isAlive(peer: FollowerProgress): boolean {
    const { now, options } = this.#member;
    return peer.contact.heardAt !== null && now - peer.contact.heardAt < options.electionTicks;
  }

  /**
   * For a witness that leads: whether each live voter with a state machine is too far behind for the log. These voters
   * need a snapshot of the state, which a witness does not have.
   */
  get allNeedState(): boolean {
    const { configuration } = this.#member.configuration;
    const candidates = this.all.filter(
      (peer) => configuration.voters.includes(peer.id) && !this.#member.isWitness(peer.id) && this.isAlive(peer),
    );
    return candidates.length > 0 && candidates.every(({ snapshot }) => snapshot.needsState);
  }

  /** Call it after each change of the configuration, or of a peer's `standing`, `heardAt` or `confirmedAt`. */
  countQuorums(): void {
    const { electionTicks, heartbeatTicks } = this.#member.options;
    this.#votersHeardUntil = this.#lastsUntil('heardAt', electionTicks, true);
    this.#heardUntil = this.#lastsUntil('heardAt', 2 * heartbeatTicks + 1, false);
    this.#confirmedUntil = this.#lastsUntil('confirmedAt', electionTicks, true);
    this.expireQuorums();
  }

  /** Call it after each change of the time. */
  expireQuorums(): void {
    const { now } = this.#member;
    this.hasQuorumWithinElectionTimeout = now < this.#votersHeardUntil;
    this.hasQuorumWithinTwoHeartbeats = now < this.#heardUntil;
    this.hasQuorumForRecentRound = now < this.#confirmedUntil;
  }

  /**
   * Returns the first tick at which no majority is left whose `event` is less than `ticks` old. This member itself
   * always counts towards the majority.
   */
  #lastsUntil(event: 'heardAt' | 'confirmedAt', ticks: number, needsVote: boolean): number {
    return this.#member.majorities.reached((id) => {
      const peer = this.#byId.get(id);
      if (peer === undefined) return id === this.#member.id ? Infinity : 0;
      const at = peer.contact[event];
      return at === null || (needsVote && peer.standing !== 'voter') ? 0 : at + ticks;
    });
  }

  /** Whether a majority has replied to that round or a later one. */
  isRoundConfirmed(round: number): boolean {
    return this.#member.majorities.agree((id) => {
      const peer = this.#byId.get(id);
      return peer === undefined
        ? id === this.#member.id
        : peer.standing === 'voter' && peer.contact.ackedRound >= round;
    });
  }

  /** Whether the member is alive, and is known not to abstain. */
  couldVote(id: NodeId): boolean {
    const peer = this.#byId.get(id);
    if (peer === undefined) return id === this.#member.id;
    return peer.contact.isCurrent && peer.standing === 'voter' && this.isAlive(peer) && !this.#member.dead.has(id);
  }

  /**
   * Whether a majority of `votersNext` is able to vote. Learners in that list count as able, because the change waits
   * until they have caught up. This must hold before the leader enters a joint configuration: if its new half has no
   * majority, the configuration can be neither committed nor reverted.
   */
  couldDecide({ votersNext, learners }: Configuration): boolean {
    const able = votersNext.filter((id) => learners.includes(id) || this.couldVote(id));
    return votersNext.length === 0 || able.length * 2 > votersNext.length;
  }

  /** The index that a majority has on disk. This member counts only what its driver has reported as persisted. */
  get heldByMajority(): number {
    return this.#member.majorities.reached(this.#heldBy);
  }

  readonly #heldBy = (id: NodeId): number => {
    if (id === this.#member.id) return this.#member.log.persistedIndex;
    const peer = this.#byId.get(id);
    return peer?.standing === 'voter' ? peer.matchIndex : 0;
  };

  /** The index that every member with a state machine has on disk, including learners and abstaining members, but not standby members. */
  get heldByAllWithState(): number {
    const member = this.#member;
    let held = member.log.persistedIndex;
    for (const id of member.members)
      if (id !== member.id && !member.isWitness(id) && !member.standby.includes(id))
        held = Math.min(held, this.#byId.get(id)?.matchIndex ?? 0);
    return held;
  }
}
