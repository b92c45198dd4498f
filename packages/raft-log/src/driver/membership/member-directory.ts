import type { Address, Clock, Logger, NodeId } from '@lockstep/kernel';
import { membersOf, standbyOf } from '../../node/index.ts';
import type { Configuration, RaftStatus } from '../../node/index.ts';
import { parsePeerAddress } from '../peers/peer-address.ts';
import type { MemberAddress, MemberRole } from '../replicated-log-options.ts';
import type { RejoinFile } from '../standby/takeover-notice.ts';

export interface MemberDirectoryPorts {
  readonly clock: Clock;
  readonly log: Logger;
  /** Sets the peers to which this node keeps connections. */
  readonly setPeers: (peers: ReadonlyMap<NodeId, Address>) => void;
}

export interface MemberDirectoryOptions {
  readonly node: NodeId;
  /** `cluster.members` in the operator's file. It serves to find a cluster, and supplies addresses that the log lacks. */
  readonly configured: readonly MemberAddress[];
  /** Whether other members can reach this node at its address in `configured`. */
  readonly listens: boolean;
}

export interface KnownMember {
  readonly id: NodeId;
  /** Null: unknown. */
  readonly address: Address | null;
  readonly part: MemberRole;
}

/** See the getters of `MemberDirectory`. */
interface KnownMembers {
  readonly members: readonly KnownMember[];
  readonly stateHolders: readonly NodeId[];
  readonly witnesses: readonly NodeId[];
  readonly standby: readonly NodeId[];
  readonly peers: ReadonlyMap<NodeId, Address>;
}

interface AnnouncedMember {
  readonly address: Address;
  /** The last entry that a node had committed when it announced this member. */
  readonly committedIndex: number;
}

interface FormerMember {
  readonly address: Address;
  /** When this node began to use a configuration without that member. */
  readonly sinceMs: number;
}

/** How long connections to a removed member stay open, so that it learns of its removal. */
const formerMemberMs = 5000;

/** A member's address in the log can differ from the configured one. This node tries each for this long in turn. */
const tryOthersMs = 500;
/** How long a node must have been without a leader before it puts a node on trial (`beginTrial`). */
const trialAfterMs = 5000;

/**
 * Knows the *members* of the cluster, and decides which nodes are this node's *peers*, to which it keeps connections.
 *
 * The members are those of the *configuration*: Raft's newest list in this node's log. Until the node has one, they are
 * the *configured* members, which the operator has listed. The peers are the other members, and three more kinds of
 * nodes, since this node's configuration can be older or newer than that of the others:
 *
 *   peer        is                                                 until
 *   announced   in a configuration that another member announces   a later committed configuration lacks it
 *   former      removed by this node's configuration               it has had time to learn of its removal
 *   on trial    configured, and calls while there is no leader     it has announced its configuration
 *
 * For example, c is down while the cluster {a, b, c} replaces b by d, and elects d. When c returns, a announces
 * {a, c, d}, so d becomes an announced peer, and c accepts its entries. Those make d a member, and b a former member.
 */
export class MemberDirectory {
  readonly options: MemberDirectoryOptions;
  readonly #ports: MemberDirectoryPorts;
  readonly #configured: ReadonlyMap<NodeId, Address>;
  #configuration: Configuration | null = null;
  /** Whether `#configuration` contains this node. True while it is null. */
  #isMember = true;
  /** Whether `#configuration` is known to be committed. */
  #isCommitted = false;
  /** While it is true, this node has no peers. */
  #isRemoved = false;
  /** The members of a cluster to join, or members that were added while this node was down. It can include members. */
  readonly #announced: Map<NodeId, AnnouncedMember> = new Map();
  /** Whether this node was a standby member in the last announced configuration that contained it. */
  #isAnnouncedStandby = false;
  /** None of them is in `#configuration`. This node itself can be among them. */
  readonly #formerMembers: Map<NodeId, FormerMember> = new Map();
  /** A node gets one trial in each period without a leader, so an ended trial stays here until there is a leader. */
  readonly #trials: Map<NodeId, 'open' | 'ended'> = new Map();
  /** Infinity: there is a leader. */
  #leaderlessSinceMs = Number.POSITIVE_INFINITY;
  /** Members that are now dialled at their configured address, instead of the one in the log. */
  readonly #dialledAsConfigured: Set<NodeId> = new Set();
  /** Members that have refused a connection since the last switch of addresses. All of them are configured. */
  readonly #refusedConnection: Set<NodeId> = new Set();
  #switchedAddressesAtMs = Number.NEGATIVE_INFINITY;
  /** Derived from the fields above, and cached because every write to the log reads it. `#update` renews it. */
  #known: KnownMembers;

  constructor(options: MemberDirectoryOptions, ports: MemberDirectoryPorts) {
    this.options = options;
    this.#ports = ports;
    this.#configured = new Map(options.configured.map(({ id, address }) => [id, address]));
    this.#known = this.#findKnown();
  }

  /** Null: there is no configuration with members yet. */
  get configuration(): Configuration | null {
    return this.#configuration;
  }

  /** Whether the removal of this node is committed. */
  get removed(): boolean {
    return this.#isRemoved;
  }

  /** The feature level in use. */
  get level(): number {
    return this.#configuration?.level ?? 1;
  }

  get voterCount(): number {
    return this.#configuration?.voters.length ?? this.options.configured.length;
  }

  /** The other members that are standby members. */
  get standby(): readonly NodeId[] {
    return this.#known.standby;
  }

  /**
   * Whether this node is a standby member. Until the node has caught up, its own configuration may be much older than
   * the entry that added it. The configuration that other members announce then counts too.
   */
  isStandby(hasCaughtUp: boolean): boolean {
    const own = this.#known.members.find(({ id }) => id === this.options.node);
    const isCurrent = hasCaughtUp && own !== undefined;
    return own?.part === 'standby' || (!isCurrent && this.#isAnnouncedStandby);
  }

  /** For a node that has set its data aside, and has no configuration yet. */
  rejoin({ addresses, mayVote = false }: RejoinFile): void {
    this.#isAnnouncedStandby = !mayVote;
    this.#addAnnounced(addresses, 0);
  }

  /** The other members that store live records, except standby members. */
  get stateHolders(): readonly NodeId[] {
    return this.#known.stateHolders;
  }

  /** The other members that are witnesses. They keep entries only until all members with a state have them. */
  get witnesses(): readonly NodeId[] {
    return this.#known.witnesses;
  }

  /** Sorted by id. */
  get members(): readonly KnownMember[] {
    return this.#known.members;
  }

  /** The other members whose addresses are known. */
  get peers(): ReadonlyMap<NodeId, Address> {
    return this.#known.peers;
  }

  /** The address in the log comes first, then the configured one, then an announced one. */
  addressOf(id: NodeId): Address | null {
    const configured = this.#configured.get(id);
    if (configured !== undefined && this.#dialledAsConfigured.has(id)) return configured;
    const logged = this.#configuration?.addresses[id];
    return (
      (logged === undefined ? null : parsePeerAddress(logged)) ??
      this.#configured.get(id) ??
      this.#announced.get(id)?.address ??
      null
    );
  }

  /**
   * Handles a refused connection to the member. If all members got new addresses while they were down, there is no
   * leader that could log them, and the members can find each other only by the operators' configuration.
   */
  connectionRefused(id: NodeId): void {
    if (this.#configuration !== null && this.#configured.has(id)) this.#refusedConnection.add(id);
  }

  /** Switches refused members to their other address. Call it regularly. */
  tryOtherAddresses(): void {
    const now = this.#ports.clock.monotonicMs();
    if (this.#refusedConnection.size === 0 || now - this.#switchedAddressesAtMs < tryOthersMs) return;
    this.#switchedAddressesAtMs = now;
    for (const id of this.#refusedConnection)
      if (!this.#dialledAsConfigured.delete(id)) this.#dialledAsConfigured.add(id);
    this.#refusedConnection.clear();
    this.#update();
  }

  /**
   * Whether the node is a peer only so that its open connections tell it of its removal. A new connection is refused,
   * and a node that was down during its removal learns of the removal from that refusal.
   */
  hasLeft(id: NodeId): boolean {
    return this.#isCommitted && this.#formerMembers.has(id) && !this.#announced.has(id);
  }

  /** Sets the configuration. Raft uses a new one at once, before it is committed (thesis §4.1). */
  use(configuration: Configuration): void {
    this.#isCommitted = false;
    const sinceMs = this.#ports.clock.monotonicMs();
    const before = this.#configuration === null ? [] : membersOf(this.#configuration);
    for (const id of before) {
      const address = this.addressOf(id);
      if (membersOf(configuration).includes(id)) continue;
      this.#announced.delete(id);
      if (address !== null) this.#formerMembers.set(id, { address, sinceMs });
    }
    for (const id of membersOf(configuration)) this.#formerMembers.delete(id);
    this.#configuration = configuration.voters.length === 0 ? null : configuration;
    this.#isMember = this.#configuration === null || membersOf(configuration).includes(this.options.node);
    this.#update();
  }

  /**
   * Handles a configuration announced by another member. The leader may have joined while this node was down, and this
   * node must accept its entries although its own configuration lacks the leader (thesis §4.2.2). Once this node has a
   * configuration, it ignores those that do not contain this node, and those from a removed member.
   * `committedIndex`: the sender's; left out: unknown.
   */
  noteAnnouncement(configuration: Configuration, from: NodeId, committedIndex: number = Infinity): void {
    if (this.#formerMembers.has(from) && !this.#announced.has(from)) return;
    if (this.#configuration !== null && !membersOf(configuration).includes(this.options.node)) return;
    if (membersOf(configuration).includes(this.options.node))
      this.#isAnnouncedStandby = standbyOf(configuration).includes(this.options.node);
    // While this node has no configuration, it also hears announcements of clusters that it will not join. Their commit
    // indexes say nothing about the log that this node will get, so it stores the addresses with the index 0.
    this.#addAnnounced(configuration.addresses, this.#configuration === null ? 0 : committedIndex);
  }

  /**
   * Handles a connection from a node of this cluster that `cluster.members` lists, but that this node's configuration
   * lacks. Either that node was removed, or it was added while this node was down. The other members may be gone, and
   * cannot say which. So the node becomes a peer *on trial*: only its announcement is read, and `endTrial` decides.
   */
  beginTrial(id: NodeId): void {
    const isUnknown = this.#configured.has(id) && !this.#known.peers.has(id) && !this.#trials.has(id);
    const hasLongLackedLeader = this.#ports.clock.monotonicMs() - this.#leaderlessSinceMs >= trialAfterMs;
    if (!isUnknown || !hasLongLackedLeader) return;
    this.#trials.set(id, 'open');
    this.#update();
  }

  isOnTrial(id: NodeId): boolean {
    return this.#trials.get(id) === 'open';
  }

  /**
   * `later`: the configuration of the node on trial, if that node has committed this node's configuration; otherwise null.
   * The node stays a peer if `later` contains both nodes.
   */
  endTrial(id: NodeId, later: Configuration | null): void {
    this.#trials.set(id, 'ended');
    if (later !== null && membersOf(later).includes(id)) this.noteAnnouncement(later, id, 0);
    this.#update();
  }

  #addAnnounced(addresses: Readonly<Record<string, string>>, announcedIndex: number): void {
    for (const [id, text] of Object.entries(addresses)) {
      const address = parsePeerAddress(text);
      const committedIndex = Math.max(announcedIndex, this.#announced.get(id as NodeId)?.committedIndex ?? 0);
      if (address !== null) this.#announced.set(id as NodeId, { address, committedIndex });
    }
    this.#update();
  }

  /**
   * Acts on the removal of members. A node that is still catching up skips this: it passes through old configurations,
   * and a member that one of them removes may have been added again since. If such a node is removed itself, the other
   * members tell it so.
   */
  tick(raft: RaftStatus | null): void {
    if (raft?.standing !== 'voter') return;
    if (this.#formerMembers.size > 0) this.#dropFormerMembers(raft.leader);
    if (raft.leader !== null) this.#endTrials();
    else this.#leaderlessSinceMs = Math.min(this.#leaderlessSinceMs, this.#ports.clock.monotonicMs());
    this.#isCommitted = raft.configurationCommitted;
    this.#dropOutdatedAnnouncements(raft);
    this.#checkOwnRemoval(raft);
  }

  /**
   * A member that was down may announce nodes that have been removed since. This node forgets such nodes when it has a
   * later committed configuration without them. Without a leader, all announced nodes stay: the next leader may be one
   * of them.
   */
  #dropOutdatedAnnouncements({ leader, configuration, configurationCommitted }: RaftStatus): void {
    if (leader === null || !configurationCommitted) return;
    for (const [id, { committedIndex }] of this.#announced) {
      if (committedIndex >= configuration.index || id === leader) continue;
      if (this.members.some((member) => member.id === id)) continue;
      this.#announced.delete(id);
      this.#update();
    }
  }

  #endTrials(): void {
    this.#leaderlessSinceMs = Number.POSITIVE_INFINITY;
    if (this.#trials.size === 0) return;
    this.#trials.clear();
    this.#update();
  }

  /** Call it after each change. */
  #update(): void {
    this.#known = this.#findKnown();
    this.#ports.setPeers(this.#known.peers);
  }

  #findKnown(): KnownMembers {
    const { node } = this.options;
    const members = this.#findMembers();
    const others = members.map(({ id }) => id).filter((id) => id !== node);
    const { witnesses = [] } = this.#configuration ?? {};
    const standby = members.filter(({ id, part }) => id !== node && part === 'standby').map(({ id }) => id);
    return {
      members,
      standby,
      stateHolders: others.filter((id) => !witnesses.includes(id) && !standby.includes(id)),
      witnesses: others.filter((id) => witnesses.includes(id) && !standby.includes(id)),
      peers: this.#findPeers(members),
    };
  }

  #findMembers(): readonly KnownMember[] {
    const configuration = this.#configuration;
    if (configuration === null) {
      return [...this.#configured]
        .map(([id, address]) => ({ id, address, part: 'voter' as const }))
        .sort((one, other) => (one.id < other.id ? -1 : 1));
    }
    return membersOf(configuration).map((id) => ({ id, address: this.addressOf(id), part: roleOf(configuration, id) }));
  }

  #findPeers(members: readonly KnownMember[]): ReadonlyMap<NodeId, Address> {
    const peers = new Map<NodeId, Address>();
    if (this.#isRemoved) return peers;
    for (const [id, address] of this.#configured) if (this.isOnTrial(id)) peers.set(id, address);
    for (const [id, { address }] of this.#announced) peers.set(id, address);
    for (const [id, { address }] of this.#formerMembers) peers.set(id, address);
    for (const { id, address } of members) if (address !== null) peers.set(id, address);
    peers.delete(this.options.node);
    return peers;
  }

  /**
   * Ends the connections with members that were removed `formerMemberMs` ago. The connection with a removed member that
   * leads stays open: either that member has been added again, or it is about to transfer its leadership.
   */
  #dropFormerMembers(leader: NodeId | null): void {
    const now = this.#ports.clock.monotonicMs();
    const gone = [...this.#formerMembers].filter(
      ([id, { sinceMs }]) => id !== leader && now - sinceMs >= formerMemberMs,
    );
    for (const [id] of gone) this.#formerMembers.delete(id);
    if (gone.length > 0) this.#update();
  }

  #checkOwnRemoval({ configurationCommitted, role }: RaftStatus): void {
    const { node } = this.options;
    const removed = !this.#isMember && configurationCommitted && role === 'follower' && !this.#formerMembers.has(node);
    if (removed === this.#isRemoved) return;
    this.#isRemoved = removed;
    if (removed) {
      this.#ports.log.warn(
        `node ${node} is no longer a member of the cluster, which has all of its entries; to rejoin, it must be added again and start with an empty data directory`,
      );
    } else {
      this.#ports.log.info(`node ${node} is a member of the cluster again`);
    }
    this.#update();
  }
}

function roleOf(configuration: Configuration, id: NodeId): MemberRole {
  const { voters, votersNext, votersOutgoing, learners, witnesses } = configuration;
  if (standbyOf(configuration).includes(id)) return 'standby';
  const losesVote = votersNext.length > 0 && !votersNext.includes(id) && voters.includes(id);
  if (losesVote || (!voters.includes(id) && votersOutgoing.includes(id))) return 'leaving';
  if (learners.includes(id)) return votersNext.includes(id) ? 'joining' : 'learner';
  return witnesses.includes(id) ? 'witness' : 'voter';
}
