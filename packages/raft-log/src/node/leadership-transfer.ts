import type { NodeId } from '@lockstep/kernel';
import type { Member } from './member.ts';
import type { Peers } from './peers.ts';
import type { FollowerProgress } from './follower-progress.ts';

interface TransferState {
  readonly to: FollowerProgress;
  /** The caller has named this successor, so no other member may replace it. */
  readonly isRequired: boolean;
  readonly since: number;
  isTold: boolean;
  /** Earlier successors that have died. */
  readonly died: Set<NodeId>;
}

/**
 * Transfers leadership to another member (thesis §3.10): the leader refuses proposals, brings the successor up to date
 * and tells it to campaign. The attempt ends after an election timeout. If the successor dies, the next best member
 * replaces it, unless the caller has named the successor.
 *
 * A successor that has been told may campaign at any later time, and the others vote for it although they hear this
 * leader. Their replies to heartbeats then do not prove that this member still leads, so it never serves in this term
 * again.
 */
export class LeadershipTransfer {
  readonly #member: Member;
  readonly #peers: Readonly<Peers>;
  #transfer: TransferState | null = null;

  constructor(member: Member, peers: Readonly<Peers>) {
    this.#member = member;
    this.#peers = peers;
  }

  get isInProgress(): boolean {
    return this.#transfer !== null;
  }

  /**
   * Begins a transfer to that member; null: to the one with the most complete log. Does nothing if no such member could
   * lead, or a transfer is in progress.
   */
  start(wanted: NodeId | null): void {
    if (this.#transfer !== null) return;
    const to = this.#best((peer) => wanted === null || peer.id === wanted);
    const since = this.#member.now;
    if (to === null) return;
    this.#transfer = { to, isRequired: wanted !== null, since, isTold: false, died: new Set() };
    // The successor needs the whole log.
    this.#member.log.expedite();
  }

  /** Ends an attempt that takes too long. Returns true if it has ended one whose successor may still campaign. */
  expire(): boolean {
    const { now, options } = this.#member;
    const transfer = this.#transfer;
    if (transfer === null || now - transfer.since < options.electionTicks) return false;
    this.#transfer = null;
    return transfer.isTold;
  }

  peerDown(id: NodeId): void {
    const transfer = this.#transfer;
    if (transfer?.to.id !== id) return;
    transfer.died.add(id);
    const next = transfer.isRequired ? null : this.#best((peer) => !transfer.died.has(peer.id));
    this.#transfer = next === null ? null : { ...transfer, to: next, isTold: false };
  }

  /** Tells the successor to campaign as soon as it has the whole log; once. */
  advance(): void {
    const { id: from, term, log, outbox } = this.#member;
    const transfer = this.#transfer;
    if (transfer === null || transfer.isTold || transfer.to.matchIndex < log.lastIndex) return;
    transfer.isTold = true;
    outbox.sendNow({ type: 'timeoutNow', from, to: transfer.to.id, term });
  }

  /** The member with the most complete log among those that match and could lead. */
  #best(matches: (peer: FollowerProgress) => boolean): FollowerProgress | null {
    let best: FollowerProgress | null = null;
    for (const peer of this.#peers.all) {
      if (!matches(peer) || !this.#couldLead(peer)) continue;
      if (best === null || peer.matchIndex > best.matchIndex) best = peer;
    }
    return best;
  }

  /** Excludes learners, witnesses, and members that are about to leave. */
  #couldLead(peer: FollowerProgress): boolean {
    const { dead, configuration } = this.#member;
    const { voters, witnesses } = configuration.configuration;
    const isEligible = voters.includes(peer.id) && !witnesses.includes(peer.id);
    return isEligible && peer.standing === 'voter' && this.#peers.isAlive(peer) && !dead.has(peer.id);
  }
}
