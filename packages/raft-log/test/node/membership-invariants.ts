import type { NodeId } from '@lockstep/kernel';
import { isJoint } from '../../src/node/index.ts';
import type { Configuration, Entry, RaftBatch } from '../../src/node/index.ts';
import type { SimMember } from './sim-member.ts';
import { Violation } from './violation.ts';

/** The period of a leader, with the end of its log at the start and after each tick. */
interface LeaderPeriod {
  readonly term: number;
  readonly lastIndexAt: number[];
  /** The last member that was told to campaign, and the tick. */
  lastTarget: { readonly to: NodeId; readonly tick: number } | null;
}

/** Checks configurations, learners, witnesses and leadership transfers, as far as one batch shows them. */
export class MembershipInvariants {
  /** Members lose their disks in this run, so the disks do not show which entries they had. */
  readonly #wiping: boolean;
  readonly #leaderPeriods = new Map<NodeId, LeaderPeriod>();
  #jointConfigurations = 0;
  #promotions = 0;
  #transfers = 0;
  #continuedTransfers = 0;
  #releases = 0;

  constructor(wiping: boolean) {
    this.#wiping = wiping;
  }

  /** Counts rare events, because a run without them would prove nothing. */
  get seen(): Readonly<Record<string, number>> {
    return {
      'joint configurations': this.#jointConfigurations,
      promotions: this.#promotions,
      'leadership transfers': this.#transfers,
      'continued leadership transfers': this.#continuedTransfers,
      releases: this.#releases,
    };
  }

  check(member: SimMember, batch: RaftBatch, members: readonly SimMember[], lastCommitted: number): void {
    this.#checkWitness(member);
    for (const message of batch.sendNow)
      if (message.type === 'timeoutNow')
        this.#checkTransfer(
          member,
          members.find(({ id }) => id === message.to)!,
        );
    this.#notePeriod(member);
    for (const entry of batch.persist?.entries ?? [])
      if (entry.term === member.node.term && entry.configuration !== undefined && this.#leaderPeriods.has(member.id))
        this.#checkStep(member, entry, members, lastCommitted);
  }

  ticked(member: SimMember): void {
    this.#leaderPeriods.get(member.id)?.lastIndexAt.push(member.node.lastIndex);
  }

  /** A witness may drop the entries that every voter with a state machine has, according to its configuration. */
  checkRelease(witness: SimMember, index: number, members: readonly SimMember[]): void {
    this.#releases += 1;
    if (this.#wiping) return;
    const { voters, witnesses } = witness.node.configurationAt(index).configuration;
    const stillNeeded = members.flatMap(({ node }) => [
      ...node.configuration.voters,
      ...node.configuration.votersOutgoing,
    ]);
    for (const { id, disk, diskLastIndex } of members) {
      if (!voters.includes(id) || witnesses.includes(id) || !stillNeeded.includes(id)) continue;
      if (Math.max(disk.snapshotIndex, diskLastIndex) < index)
        throw new Violation(
          'a witness keeps the entries that a member with a state machine lacks',
          `witness ${witness.id} drops ${index}, which ${id} lacks`,
        );
    }
  }

  #checkWitness({ id, node }: SimMember): void {
    if (!node.configuration.witnesses.includes(id)) return;
    if (node.role === 'leader' || node.isServing)
      throw new Violation('a witness never serves as leader', `witness ${id} serves as leader`);
  }

  #checkTransfer(from: SimMember, to: SimMember): void {
    this.#transfers += 1;
    this.#noteTarget(from, to.id);
    const { voters, witnesses } = from.node.configuration;
    if (!voters.includes(to.id) || witnesses.includes(to.id))
      throw new Violation(
        'leadership is transferred only to a member that can lead',
        `${from.id} transfers leadership to ${to.id}, which can't lead`,
      );
    if (!this.#wiping && to.diskLastIndex < from.node.lastIndex)
      throw new Violation(
        'leadership is transferred only to a member with all entries',
        `${from.id} transfers leadership to ${to.id}, which lacks entries`,
      );
  }

  /** Another member is told to campaign before the previous one has timed out only if that one is dead. */
  #noteTarget(from: SimMember, to: NodeId): void {
    const period = this.#leaderPeriods.get(from.id);
    if (period === undefined || period.term !== from.node.term) return;
    const tick = period.lastIndexAt.length;
    if (period.lastTarget !== null && period.lastTarget.to !== to && tick - period.lastTarget.tick < from.electionTicks)
      this.#continuedTransfers += 1;
    period.lastTarget = { to, tick };
  }

  #notePeriod({ id, node }: SimMember): void {
    const leads = node.status.peers.length > 0 || node.role === 'leader';
    const known = this.#leaderPeriods.get(id);
    if (!leads) this.#leaderPeriods.delete(id);
    else if (known?.term !== node.term) {
      this.#leaderPeriods.set(id, { term: node.term, lastIndexAt: [node.lastIndex - 1], lastTarget: null });
    }
  }

  /**
   * There is one change at a time, each is a step of thesis §4.3, and no member gets a vote before it has caught up.
   */
  #checkStep(leader: SimMember, entry: Entry, members: readonly SimMember[], lastCommitted: number): void {
    const uncommitted = leader.queued.entries.filter((e) => e.configuration !== undefined && e.index > lastCommitted);
    if (uncommitted.length > 1)
      throw new Violation(
        'there is only one configuration change at a time',
        `${leader.id} has ${uncommitted.length} uncommitted configurations at ${entry.index}`,
      );
    const next = entry.configuration!;
    const before = leader.node.configurationAt(entry.index - 1).configuration;
    if (!isStep(before, next))
      throw new Violation(
        'each configuration is a permitted step from the previous one',
        `${leader.id} goes from ${textOf(before)} to ${textOf(next)}`,
      );
    if (!isJoint(next)) return;
    this.#jointConfigurations += 1;
    for (const id of next.voters) if (!before.voters.includes(id)) this.#checkPromotion(leader, id, members);
  }

  #checkPromotion(leader: SimMember, id: NodeId, members: readonly SimMember[]): void {
    this.#promotions += 1;
    if (this.#wiping) return;
    const { lastIndexAt } = this.#leaderPeriods.get(leader.id)!;
    // A round, and the one in progress, each last less than an election timeout in ticks of this leader.
    const due = lastIndexAt[Math.max(0, lastIndexAt.length - 1 - 2 * leader.electionTicks)]!;
    const held = members.find((m) => m.id === id)!.diskLastIndex;
    if (held < due)
      throw new Violation(
        'a member gets a vote only after it has caught up',
        `${id} gets a vote with its log at ${held}, long after the leader's was at ${due}`,
      );
  }
}

function isStep(before: Configuration, next: Configuration): boolean {
  if (isJoint(before)) return !isJoint(next) && same(next.voters, before.voters);
  return isJoint(next) ? same(next.votersOutgoing, before.voters) : same(next.voters, before.voters);
}

function same(one: readonly NodeId[], other: readonly NodeId[]): boolean {
  return one.length === other.length && one.every((id) => other.includes(id));
}

function textOf({ voters, votersOutgoing, learners }: Configuration): string {
  return `{${voters.join('')}<${votersOutgoing.join('')}+${learners.join('')}}`;
}
