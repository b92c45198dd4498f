import type { Clock, NodeId } from '@lockstep/kernel';
import { membersOf } from '../../node/index.ts';
import type { RaftStatus } from '../../node/index.ts';
import type { DriverContext } from '../context.ts';
import { findRemovedEntries } from '../history.ts';
import type { History, RemovedEntries } from '../history.ts';
import { configurationLevel, explainLevelObstacle } from '../levels.ts';
import type { FeatureLevelRange } from '../levels.ts';
import type { PeerHello } from '../peers/peer-hello.ts';
import type { MemberStatus } from '../replicated-log-options.ts';
import { orderSetAside } from '../standby/set-aside.ts';
import { explainHeldLevel, isUnusedLog } from '../upgrade/old-levels.ts';
import { findLevelRaise, findOwnAddressCorrection } from './automatic-changes.ts';
import type { KnownMember } from './member-directory.ts';

/** Interval of the leader's checks of the configuration, once the highest feature level is in use. */
const checkEveryMs = 500;
/**
 * How long a second process of a member is reported. The process is refused, and connects again within this time unless
 * it has been stopped.
 */
const duplicateMs = 5000;

const witnessText =
  'it runs as a witness: start it without `--witness`, or add it with that option, after `lockstep members remove` if it is a member';

/** Whether an empty node asks to be a witness. Once a node has joined, its role no longer depends on `--witness`. */
function isNewWitness({ witness, state }: PeerHello): boolean {
  return witness && state === 'blank';
}

interface RemovalRefusal {
  readonly isBelieved: boolean;
  readonly history: History | null;
}

/** Tracks the state of the members, notices the removal of this node, and raises the feature level. */
export class MembershipDriver {
  /** See `FollowerRoom.isBehind`. */
  isOwnLogBehind: () => boolean = () => false;
  readonly #context: DriverContext;
  readonly #standbyLagMs: (member: NodeId) => number | null;
  /** Feature levels of recently connected nodes, including refused ones. */
  readonly #recentLevels: PeerLevels;
  /** The feature levels that accepted nodes have announced. */
  readonly #announcedLevels = new Map<NodeId, FeatureLevelRange>();
  /** Texts that members announce about themselves. */
  readonly #about = new Map<NodeId, string>();
  /** The nodes that hold the feature level, including former members. */
  readonly holding: Set<NodeId> = new Set();
  /** The nodes that have refused this one as removed since it last had a leader. */
  readonly #refusals = new Map<NodeId, RemovalRefusal>();
  /** Members that run as two processes. */
  readonly #duplicates = new Map<NodeId, { readonly text: string; readonly seenAtMs: number }>();
  /** The end of the leader's log when each member last said that it has paused. */
  readonly #missedIndexes = new Map<NodeId, number>();
  readonly #removalListeners: ((removed: boolean) => void)[] = [];
  #reportedRemoved = false;
  #hasWarnedOfHold = false;
  /** The entry of the newest configuration known to be committed. */
  #committedAt = 0;
  #checkAtMs = Number.NEGATIVE_INFINITY;

  constructor(context: DriverContext, standbyLagMs: (member: NodeId) => number | null = () => null) {
    this.#context = context;
    this.#standbyLagMs = standbyLagMs;
    this.#recentLevels = new PeerLevels(context.clock);
    if (context.options.holdsLevel === true) this.holding.add(context.options.node);
  }

  /** See `ReplicatedLogStatus.levelHolders`. */
  get levelHolders(): readonly NodeId[] {
    return this.#context.members.members.map(({ id }) => id).filter((id) => this.holding.has(id));
  }

  /** On the leader: the member says that it has paused. It repeats that for as long as the pause lasts. */
  notePause(member: NodeId): void {
    this.#missedIndexes.set(member, this.#context.storage.lastIndex);
  }

  /** The members' states as far as this node knows them; the leader knows most. */
  get statuses(): readonly MemberStatus[] {
    const context = this.#context;
    const raft = context.raft?.status ?? null;
    const statuses = context.members.members.map((member): MemberStatus => {
      if (member.id === context.options.node) {
        const lag = raft?.role === 'leader' ? 0 : null;
        const standing = raft?.standing ?? null;
        const own = { ...member, reachable: true, alive: true, standing, matchIndex: raft?.persistedIndex ?? 0, lag };
        return this.isOwnLogBehind() ? { ...own, isBehind: true } : own;
      }
      const obstacle = this.obstacle(member.id);
      const problem = obstacle === null ? {} : { obstacle };
      const lagMs = member.part === 'standby' ? this.#standbyLagMs(member.id) : null;
      const lag = lagMs === null ? {} : { lagMs };
      const connectionProblem = context.transport?.findProblem(member.id) ?? null;
      const progress = peerStatus(member.id, raft, context.isReachable(member.id));
      const isBehind = (progress.matchIndex ?? Infinity) < (this.#missedIndexes.get(member.id) ?? 0);
      const status = { ...member, ...progress, ...problem, ...lag, ...(connectionProblem && { connectionProblem }) };
      return isBehind && progress.alive ? { ...status, isBehind } : status;
    });
    if (this.#duplicates.size === 0) return statuses;
    return statuses.map((status) => {
      const duplicate = this.#duplicates.get(status.id)?.text;
      return duplicate === undefined ? status : { ...status, duplicate };
    });
  }

  /** Returns the reason why the node, member or not, can't take part; null: none is known. */
  obstacle(id: NodeId, isAddedAsWitness?: boolean): string | null {
    const isWitness = isAddedAsWitness ?? this.#context.members.configuration?.witnesses.includes(id) === true;
    if (!isWitness && this.#recentLevels.isNewWitness(id)) return witnessText;
    return explainLevelObstacle(this.#recentLevels.of(id), this.#context.members.level);
  }

  /**
   * See `PeerEvents.misfit`. Refuses an ordinary member that returns with an empty disk and `--witness`. It would keep no
   * messages, but the others would count it as a copy, and could elect it.
   */
  misfit(hello: PeerHello): string | null {
    const { configuration } = this.#context.members;
    const needsState = configuration !== null && membersOf(configuration).includes(hello.node);
    return needsState && isNewWitness(hello) && !configuration.witnesses.includes(hello.node) ? witnessText : null;
  }

  /**
   * Whether this node was removed: the removal is committed, or another member proves it and this node has no leader.
   */
  get removed(): boolean {
    const { raft, members } = this.#context;
    return members.removed || (raft?.leader === null && this.#believedRefusals.length > 0);
  }

  get #believedRefusals(): readonly RemovalRefusal[] {
    return [...this.#refusals.values()].filter(({ isBelieved }) => isBelieved);
  }

  /** Whether the remaining members have this node's committed entries; null: it was not removed. */
  get removedEntries(): RemovedEntries | null {
    if (!this.removed) return null;
    const { history, members, options } = this.#context;
    // If this node has received and committed the entry that removes it, its log is a part of the others' log. A
    // witness has no state to save.
    if (members.removed || options.witness === true) return { kind: 'replicated' };
    const others = this.#believedRefusals.flatMap((refusal) => refusal.history ?? []);
    return findRemovedEntries(history, others);
  }

  /** Adds a listener for changes of `removed`. */
  onRemoved(listener: (removed: boolean) => void): void {
    this.#removalListeners.push(listener);
  }

  about(member: NodeId): string | null {
    return this.#about.get(member) ?? null;
  }

  authenticated({ node, about, levels }: PeerHello): void {
    this.#about.set(node, about);
    this.#announcedLevels.set(node, levels);
  }

  /** Notes an authenticated node, whether it is accepted or refused. */
  identified(hello: PeerHello): void {
    this.#recentLevels.add(hello.node, hello.levels, isNewWitness(hello));
    if (hello.holdsLevel) this.holding.add(hello.node);
    else this.holding.delete(hello.node);
  }

  reachable(peer: NodeId): void {
    this.#refusals.delete(peer);
  }

  /** See `PeerEvents.duplicate`. */
  handleDuplicate(node: NodeId, text: string): void {
    this.#duplicates.set(node, { text, seenAtMs: this.#context.clock.monotonicMs() });
  }

  noteRefusal(by: NodeId, refusal: RemovalRefusal): void {
    // A refusal that proves the removal is not replaced by a weaker one, which the same node sends when it no longer
    // leads.
    if (refusal.isBelieved || !this.#refusals.has(by)) this.#refusals.set(by, refusal);
    const context = this.#context;
    if (this.removedEntries?.kind === 'missing' && context.storage.identity?.aside === undefined && !context.isStopped)
      orderSetAside(context).catch(context.fail);
  }

  tick(status: RaftStatus | null): void {
    const { clock, members, storage } = this.#context;
    for (const [id, { seenAtMs }] of this.#duplicates)
      if (clock.monotonicMs() - seenAtMs > duplicateMs) this.#duplicates.delete(id);
    members.tick(status);
    if (status !== null && status.leader !== null && this.#refusals.size > 0) this.#refusals.clear();
    if (status?.configurationCommitted === true && status.configuration.index > this.#committedAt) {
      this.#committedAt = status.configuration.index;
      // The identity file gets the members, so that they are known even if log and snapshot become unreadable. The
      // storage reports failures itself.
      storage.updateIdentityMembers(status.configuration).catch(() => {});
    }
    this.#reportRemoval();
    members.tryOtherAddresses();
    if (status?.role === 'leader') this.#checkConfiguration(status);
  }

  #reportRemoval(): void {
    const { removed } = this;
    if (removed === this.#reportedRemoved) return;
    this.#reportedRemoved = removed;
    for (const listener of this.#removalListeners) listener(removed);
  }

  #checkConfiguration(status: RaftStatus): void {
    const context = this.#context;
    const { members, levels } = context;
    const now = context.clock.monotonicMs();
    if (now < this.#checkAtMs || !context.leading) return;
    if (members.level >= levels.max) this.#checkAtMs = now + checkEveryMs;
    if (this.raiseLevel(status)) return;
    const correction = findOwnAddressCorrection(members, status);
    if (correction !== null) context.changeMembership(correction);
  }

  /** On the leader: takes the highest feature level into use that all members support. Returns whether it has risen. */
  raiseLevel(status: RaftStatus): boolean {
    const context = this.#context;
    const levelsOf = (id: NodeId): FeatureLevelRange | null =>
      context.isReachable(id) ? (this.#announcedLevels.get(id) ?? null) : null;
    const change = findLevelRaise(context.members, status, context.levels, levelsOf);
    if (change === null || this.#isLevelHeld()) return false;
    const index = context.changeMembership(change);
    if (typeof index !== 'number') return false;
    const supporters = change.level === context.levels.min ? 'a majority supports' : 'all members support';
    context.log.info(`${supporters} feature level ${change.level ?? 1}: it is in use from entry ${index} on`);
    return true;
  }

  #isLevelHeld(): boolean {
    const { members, levels, storage, log } = this.#context;
    const [holder] = this.levelHolders;
    // A new cluster begins at level 1, and has no earlier version to return to.
    if (holder === undefined || (members.level < configurationLevel && isUnusedLog(storage.recovered))) return false;
    if (members.level < levels.min && !this.#hasWarnedOfHold) {
      this.#hasWarnedOfHold = true;
      log.warn(`the broker has no master, because ${explainHeldLevel(`node ${holder}`, members.level)}`);
    }
    return true;
  }
}

/** Whether the member takes the log's entries, as far as the node with this status knows. */
export function followsLog({ alive, isBehind }: Pick<MemberStatus, 'alive' | 'isBehind'>): boolean {
  return alive && isBehind !== true;
}

function peerStatus(id: NodeId, raft: RaftStatus | null, reachable: boolean): Omit<MemberStatus, keyof KnownMember> {
  const progress = raft?.peers.find((peer) => peer.id === id);
  if (raft === null || progress === undefined) {
    return { reachable, alive: reachable, standing: null, matchIndex: null, lag: null };
  }
  const { standing, matchIndex } = progress;
  const alive = progress.alive && reachable;
  return { reachable, alive, standing, matchIndex, lag: Math.max(0, raft.lastIndex - matchIndex) };
}

/** Limits the memory that unknown nodes can use. */
const nodesMax = 256;
/**
 * How long an announcement counts. A running node reconnects more often than this; after a longer silence it may have
 * been upgraded or replaced.
 */
const validMs = 30_000;

/** The feature levels that nodes have recently announced, members and refused nodes alike. */
export class PeerLevels {
  readonly #clock: Clock;
  readonly #heard: Map<
    NodeId,
    { readonly levels: FeatureLevelRange; readonly isNewWitness: boolean; readonly atMs: number }
  > = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(node: NodeId, levels: FeatureLevelRange, isWitness = false): void {
    this.#heard.delete(node);
    this.#heard.set(node, { levels, isNewWitness: isWitness, atMs: this.#clock.monotonicMs() });
    for (const oldest of this.#heard.keys()) {
      if (this.#heard.size <= nodesMax) return;
      this.#heard.delete(oldest);
    }
  }

  isNewWitness(node: NodeId): boolean {
    return this.of(node) !== null && this.#heard.get(node)!.isNewWitness;
  }

  /** Null: the node has not connected recently. */
  of(node: NodeId): FeatureLevelRange | null {
    const heard = this.#heard.get(node);
    return heard === undefined || this.#clock.monotonicMs() - heard.atMs > validMs ? null : heard.levels;
  }
}
