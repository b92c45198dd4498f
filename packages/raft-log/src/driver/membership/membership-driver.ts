import type { Address, Clock, Logger, NodeId } from '@lockstep/kernel';
import type { ChangeRefusal, Configuration, ConfigurationAt, MembershipChange, RaftStatus } from '../../node/index.ts';
import { explainLevelObstacle, recordsLevel } from '../levels.ts';
import type { FeatureLevelRange } from '../levels.ts';
import type { PeerHello } from '../peers/peer-hello.ts';
import type { RequestMessage } from '../peers/messages.ts';
import type { MemberStatus } from '../replicated-log-options.ts';
import { decodeConfiguration, encodeConfiguration } from './configuration-codec.ts';
import { LevelLogger } from './level-logger.ts';
import { OperatorRequests } from './operator-requests.ts';
import { PeerLevels } from './peer-levels.ts';
import { MemberDirectory } from './member-directory.ts';
import type { MemberDirectoryOptions, KnownMember } from './member-directory.ts';

export interface MembershipDriverPorts {
  readonly clock: Clock;
  readonly log: Logger;
  /** Null before this node is a member. */
  readonly raft: () => RaftStatus | null;
  /** Whether this node leads and has recently heard from a majority. */
  readonly leading: () => boolean;
  readonly isUp: (peer: NodeId) => boolean;
  readonly setPeers: (peers: ReadonlyMap<NodeId, Address>) => void;
  readonly send: (to: NodeId, message: RequestMessage) => void;
  readonly propose: (change: MembershipChange) => number | ChangeRefusal;
  readonly transfer: (to: NodeId | null) => Promise<boolean>;
  readonly confirmRead: () => Promise<boolean>;
  /**
   * Called with each committed configuration. It is stored separately, so that the members are known even if log and
   * snapshot become unreadable.
   */
  readonly committed: (configuration: ConfigurationAt) => void;
}

/** Interval of the leader's checks of the configuration, once the highest feature level is in use. */
const upgradeEveryMs = 500;
/** A refused process connects again within this time, unless it has been stopped. */
const duplicateMs = 5000;

/**
 * Connects the parts of membership with the driver: `MemberDirectory` tracks the members, and `OperatorRequests` changes them.
 */
export class MembershipDriver {
  readonly membership: MemberDirectory;
  readonly changes: OperatorRequests;
  readonly levelLogger: LevelLogger;
  readonly #node: NodeId;
  readonly #levels: FeatureLevelRange;
  readonly #ports: MembershipDriverPorts;
  /** Feature levels that other members have announced. */
  readonly #announcedLevels = new Map<NodeId, FeatureLevelRange>();
  /** Feature levels of recently connected nodes, including refused ones. */
  readonly #recentLevels: PeerLevels;
  /** Texts that members announce about themselves. */
  readonly #about = new Map<NodeId, string>();
  /** Members that have reported the removal of this node. */
  readonly #removalReportedBy: Set<NodeId> = new Set();
  /** Members that run as two processes. */
  readonly #duplicates = new Map<NodeId, { readonly text: string; readonly seenAtMs: number }>();
  readonly #removalListeners: ((removed: boolean) => void)[] = [];
  #reportedRemoved = false;
  /** The entry of the newest configuration known to be committed. */
  #committedAt = 0;
  #upgradeAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: MemberDirectoryOptions, levels: FeatureLevelRange, ports: MembershipDriverPorts) {
    this.#node = options.node;
    this.#levels = levels;
    this.#ports = ports;
    this.membership = new MemberDirectory(options, ports);
    this.#recentLevels = new PeerLevels(ports.clock);
    this.levelLogger = new LevelLogger(ports.log, levels.max, (id) => this.#announcedLevels.get(id)?.max ?? null);
    this.changes = new OperatorRequests({
      ...ports,
      node: options.node,
      level: () => this.membership.level,
      members: () => this.statuses,
      obstacle: (id) => this.#obstacle(id),
    });
  }

  get statuses(): readonly MemberStatus[] {
    const obstacle = (id: NodeId): string | null => this.#obstacle(id);
    const statuses = memberStatuses(
      this.#node,
      this.membership.members,
      this.#ports.raft(),
      this.#ports.isUp,
      obstacle,
    );
    if (this.#duplicates.size === 0) return statuses;
    return statuses.map((status) => {
      const duplicate = this.#duplicates.get(status.id)?.text;
      return duplicate === undefined ? status : { ...status, duplicate };
    });
  }

  /** Returns the reason why the node, member or not, can't take part; null: none is known. */
  #obstacle(id: NodeId): string | null {
    return explainLevelObstacle(this.#recentLevels.of(id), this.membership.level);
  }

  /**
   * Whether this node was removed: the removal is committed, or other members report it and this node has no leader.
   */
  get removed(): boolean {
    const raft = this.#ports.raft();
    return this.membership.removed || (this.#removalReportedBy.size > 0 && raft !== null && raft.leader === null);
  }

  /** Adds a listener for changes of `removed`. */
  onRemoved(listener: (removed: boolean) => void): void {
    this.#removalListeners.push(listener);
  }

  /** The configuration in use, for an announcement. */
  get encodedConfiguration(): Uint8Array | null {
    const { configuration } = this.membership;
    return configuration === null ? null : encodeConfiguration(configuration);
  }

  about(member: NodeId): string | null {
    return this.#about.get(member) ?? null;
  }

  authenticated({ node, about, levels }: PeerHello): void {
    this.#about.set(node, about);
    this.#announcedLevels.set(node, levels);
    if (levels.max >= recordsLevel) this.levelLogger.peerRecovered(node);
  }

  /** Records an authenticated node, whether it is accepted or refused. */
  identified({ node, levels }: PeerHello): void {
    this.#recentLevels.record(node, levels);
  }

  reachable(peer: NodeId): void {
    this.#removalReportedBy.delete(peer);
  }

  /** See `PeerEvents.duplicate`. */
  handleDuplicate(node: NodeId, text: string): void {
    this.#duplicates.set(node, { text, seenAtMs: this.#ports.clock.monotonicMs() });
  }

  handleRemovalNotice(by: NodeId): void {
    this.#removalReportedBy.add(by);
  }

  /** Handles the configuration that another member announces. */
  handleConfigurationHint(encoded: Uint8Array, from: NodeId): void {
    const configuration: Configuration | null = decodeConfiguration(encoded);
    if (configuration !== null) this.membership.hint(configuration, from);
  }

  tick(): void {
    this.changes.tick();
    for (const [id, { seenAtMs }] of this.#duplicates)
      if (this.#ports.clock.monotonicMs() - seenAtMs > duplicateMs) this.#duplicates.delete(id);
    const raft = this.#ports.raft();
    this.membership.tick(raft);
    if (raft !== null) this.#reportCommitted(raft);
    this.#reportRemoval();
    this.membership.tryOtherAddresses();
    this.#considerUpgrade();
  }

  #reportRemoval(): void {
    const { removed } = this;
    if (removed === this.#reportedRemoved) return;
    this.#reportedRemoved = removed;
    for (const listener of this.#removalListeners) listener(removed);
  }

  #reportCommitted({ configuration, configurationCommitted }: RaftStatus): void {
    if (!configurationCommitted || configuration.index <= this.#committedAt) return;
    this.#committedAt = configuration.index;
    this.#ports.committed(configuration);
  }

  #considerUpgrade(): void {
    const { clock, raft, leading, isUp, propose, log } = this.#ports;
    const now = clock.monotonicMs();
    const status = raft();
    if (now < this.#upgradeAtMs || status === null || !leading()) return;
    // A new cluster begins at level 1, and its first clients should find all features.
    if (this.membership.level >= this.#levels.max) this.#upgradeAtMs = now + upgradeEveryMs;
    const levelsOf = (id: NodeId): FeatureLevelRange | null =>
      isUp(id) ? (this.#announcedLevels.get(id) ?? null) : null;
    const change = this.membership.upgrade(status, this.#levels, levelsOf);
    if (change === null) {
      const correction = this.membership.correctOwnAddress(status);
      if (correction !== null) propose(correction);
      return;
    }
    const index = propose(change);
    if (typeof index !== 'number') return;
    log.info(`all members support feature level ${change.level ?? 1}: it is in use from entry ${index} on`);
  }
}

/** The members' states as far as this node knows them; the leader knows most. */
function memberStatuses(
  self: NodeId,
  members: readonly KnownMember[],
  raft: RaftStatus | null,
  isUp: (id: NodeId) => boolean,
  obstacleOf: (id: NodeId) => string | null,
): readonly MemberStatus[] {
  return members.map((member) => {
    const obstacle = obstacleOf(member.id);
    const problem = obstacle === null ? {} : { obstacle };
    if (member.id !== self) return { ...member, ...peerStatus(member.id, raft, isUp(member.id)), ...problem };
    const lag = raft?.role === 'leader' ? 0 : null;
    const standing = raft?.standing ?? null;
    return { ...member, reachable: true, alive: true, standing, matchIndex: raft?.persistedIndex ?? 0, lag };
  });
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
