import { formatAddress } from '@lockstep/kernel';
import type { Address, Clock, Logger, NodeId } from '@lockstep/kernel';
import { isJoint, membersOf, standbyOf } from '../../node/index.ts';
import type { Configuration, MembershipChange, RaftStatus } from '../../node/index.ts';
import { configurationLevel } from '../levels.ts';
import type { FeatureLevelRange } from '../levels.ts';
import type { MemberAddress, MemberRole } from '../replicated-log-options.ts';
import type { RejoinFile } from '../standby/takeover-notice.ts';

/** Parses the output of `formatAddress`; null when the text is not an address. */
export function parsePeerAddress(text: string): Address | null {
  const match = /^(?:\[([^\]]+)\]|([^:[\]]+)):(\d{1,5})$/.exec(text);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  return host === undefined || port < 1 || port > 65_535 ? null : { host, port };
}

export interface MemberDirectoryPorts {
  readonly clock: Clock;
  readonly log: Logger;
  /** Sets the peers to which this node keeps connections. */
  readonly setPeers: (peers: ReadonlyMap<NodeId, Address>) => void;
}

export interface MemberDirectoryOptions {
  readonly node: NodeId;
  /**
   * Members in the operator's configuration. They are used to find a cluster, and for members without an address in the
   * log.
   */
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
  readonly holders: readonly NodeId[];
  readonly witnesses: readonly NodeId[];
  readonly standby: readonly NodeId[];
  readonly peers: ReadonlyMap<NodeId, Address>;
}

interface Hint {
  readonly address: Address;
  /** The last entry that a node had committed when it announced this member. */
  readonly committedIndex: number;
}

/** How long connections to a removed member stay open, so that it learns of its removal. */
const partingMs = 5000;

/** A member's address in the log can differ from the configured one. This node tries each for this long in turn. */
const tryOthersMs = 500;
/** How long a node must have been without a leader before it puts a node on trial (`beginTrial`). */
const trialAfterMs = 5000;

/**
 * The members of the cluster, and thereby the peers of this node. They come from the configuration in use. Without one,
 * they come from the operator and from the members of the cluster that this node joins.
 */
export class MemberDirectory {
  readonly #options: MemberDirectoryOptions;
  readonly #ports: MemberDirectoryPorts;
  readonly #configured: ReadonlyMap<NodeId, Address>;
  /**
   * Addresses announced by other members: of a cluster to join, or of members that were added while this node was down.
   */
  readonly #hinted: Map<NodeId, Hint> = new Map();
  #configuration: Configuration | null = null;
  readonly #parting: Map<NodeId, { readonly address: Address; readonly sinceMs: number }> = new Map();
  /** Members that did not accept connections at their logged address, so that the operator's address is being tried. */
  readonly #asConfigured: Set<NodeId> = new Set();
  readonly #refused: Set<NodeId> = new Set();
  /** See `beginTrial`. False: the trial has ended. */
  readonly #trials: Map<NodeId, boolean> = new Map();
  #leaderlessSinceMs = Number.POSITIVE_INFINITY;
  /** Cached, because every write to the log reads it. `#update` computes it again. */
  #known: KnownMembers;
  #triedOthersAtMs = Number.NEGATIVE_INFINITY;
  #removed = false;
  #isAnnouncedStandby = false;
  /** Whether the configuration in use contains this node. */
  #isMember = true;
  /** Whether the configuration in use is known to be committed. */
  #isCommitted = false;

  constructor(options: MemberDirectoryOptions, ports: MemberDirectoryPorts) {
    this.#options = options;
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
    return this.#removed;
  }

  get level(): number {
    return this.#configuration?.level ?? 1;
  }

  get voterCount(): number {
    return this.#configuration?.voters.length ?? this.#options.configured.length;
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
    const own = this.#known.members.find(({ id }) => id === this.#options.node);
    const isCurrent = hasCaughtUp && own !== undefined;
    return own?.part === 'standby' || (!isCurrent && this.#isAnnouncedStandby);
  }

  /** For a node that has set its data aside, and has no configuration yet. */
  rejoin({ addresses, mayVote = false }: RejoinFile): void {
    this.#isAnnouncedStandby = !mayVote;
    this.#addHints(addresses, 0);
  }

  /** The other members that store live records, except standby members. */
  get holders(): readonly NodeId[] {
    return this.#known.holders;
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

  addressOf(id: NodeId): Address | null {
    const configured = this.#configured.get(id);
    if (configured !== undefined && this.#asConfigured.has(id)) return configured;
    const said = this.#configuration?.addresses[id];
    return (
      (said === undefined ? null : parsePeerAddress(said)) ??
      this.#configured.get(id) ??
      this.#hinted.get(id)?.address ??
      null
    );
  }

  /**
   * Handles a refused connection to the member. If all members got new addresses while they were down, there is no
   * leader that could log them, and the members can find each other only by the operators' configuration.
   */
  connectionRefused(id: NodeId): void {
    if (this.#configuration !== null && this.#configured.has(id)) this.#refused.add(id);
  }

  /** Switches refused members to their other address. Call it regularly. */
  tryOtherAddresses(): void {
    const now = this.#ports.clock.monotonicMs();
    if (this.#refused.size === 0 || now - this.#triedOthersAtMs < tryOthersMs) return;
    this.#triedOthersAtMs = now;
    for (const id of this.#refused) if (!this.#asConfigured.delete(id)) this.#asConfigured.add(id);
    this.#refused.clear();
    this.#update();
  }

  /**
   * Whether the node is a peer only so that its open connections tell it of its removal. A new connection is refused,
   * and a node that was down during its removal learns of the removal from that refusal.
   */
  hasLeft(id: NodeId): boolean {
    return this.#isCommitted && this.#parting.has(id) && !this.#hinted.has(id);
  }

  /** Sets the configuration in use. */
  use(configuration: Configuration): void {
    this.#isCommitted = false;
    const sinceMs = this.#ports.clock.monotonicMs();
    const before = this.#configuration === null ? [] : membersOf(this.#configuration);
    for (const id of before) {
      const address = this.addressOf(id);
      if (membersOf(configuration).includes(id)) continue;
      this.#hinted.delete(id);
      if (address !== null) this.#parting.set(id, { address, sinceMs });
    }
    for (const id of membersOf(configuration)) this.#parting.delete(id);
    this.#configuration = configuration.voters.length === 0 ? null : configuration;
    this.#isMember = this.#configuration === null || membersOf(configuration).includes(this.#options.node);
    this.#update();
  }

  /**
   * Handles a configuration announced by another member. The leader may have joined while this node was down, and this
   * node must accept its entries although its own configuration lacks the leader (thesis §4.2.2). Once this node has a
   * configuration, it ignores those that do not contain this node, and those from a removed member.
   * `committedIndex`: the sender's; left out: unknown.
   */
  hint(configuration: Configuration, from: NodeId, committedIndex: number = Infinity): void {
    if (this.#parting.has(from) && !this.#hinted.has(from)) return;
    if (this.#configuration !== null && !membersOf(configuration).includes(this.#options.node)) return;
    if (membersOf(configuration).includes(this.#options.node))
      this.#isAnnouncedStandby = standbyOf(configuration).includes(this.#options.node);
    // While this node has no configuration, it also hears announcements of clusters that it will not join. Their commit
    // indexes say nothing about the log that this node will get, so it stores the hints with the index 0.
    this.#addHints(configuration.addresses, this.#configuration === null ? 0 : committedIndex);
  }

  /**
   * Handles a connection from a node of this cluster that `cluster.members` lists, but that this node's configuration
   * lacks. Either that node was removed, or it was added while this node was down. The other members may be gone, and
   * cannot say which. So the node becomes a peer *on trial*: only its announcement is read, and `endTrial` decides.
   */
  beginTrial(id: NodeId): void {
    const isUnknown = this.#configured.has(id) && !this.#known.peers.has(id) && !this.#trials.has(id);
    const isLost = this.#ports.clock.monotonicMs() - this.#leaderlessSinceMs >= trialAfterMs;
    if (!isUnknown || !isLost) return;
    this.#trials.set(id, true);
    this.#update();
  }

  isOnTrial(id: NodeId): boolean {
    return this.#trials.get(id) === true;
  }

  /**
   * `later`: the configuration of the node on trial, if that node has committed this node's configuration; otherwise null.
   * The node stays a peer if `later` contains both nodes.
   */
  endTrial(id: NodeId, later: Configuration | null): void {
    this.#trials.set(id, false);
    if (later !== null && membersOf(later).includes(id)) this.hint(later, id, 0);
    this.#update();
  }

  #addHints(addresses: Readonly<Record<string, string>>, announcedIndex: number): void {
    for (const [id, text] of Object.entries(addresses)) {
      const address = parsePeerAddress(text);
      const committedIndex = Math.max(announcedIndex, this.#hinted.get(id as NodeId)?.committedIndex ?? 0);
      if (address !== null) this.#hinted.set(id as NodeId, { address, committedIndex });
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
    if (this.#parting.size > 0) this.#part(raft.leader);
    if (raft.leader !== null) this.#endTrials();
    else this.#leaderlessSinceMs = Math.min(this.#leaderlessSinceMs, this.#ports.clock.monotonicMs());
    this.#isCommitted = raft.configurationCommitted;
    this.#dropOutdatedHints(raft);
    this.#judgeRemoval(raft);
  }

  /**
   * A member that was down may announce nodes that have been removed since. This node drops the hints about such nodes
   * when it has a later committed configuration without them. Without a leader, all hints stay: the next leader may be
   * one of the hinted nodes.
   */
  #dropOutdatedHints({ leader, configuration, configurationCommitted }: RaftStatus): void {
    if (leader === null || !configurationCommitted) return;
    for (const [id, { committedIndex }] of this.#hinted) {
      if (committedIndex >= configuration.index || id === leader) continue;
      if (this.members.some((member) => member.id === id)) continue;
      this.#hinted.delete(id);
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
    const { node } = this.#options;
    const members = this.#findMembers();
    const others = members.map(({ id }) => id).filter((id) => id !== node);
    const { witnesses = [] } = this.#configuration ?? {};
    const standby = members.filter(({ id, part }) => id !== node && part === 'standby').map(({ id }) => id);
    return {
      members,
      standby,
      holders: others.filter((id) => !witnesses.includes(id) && !standby.includes(id)),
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
    return membersOf(configuration).map((id) => ({ id, address: this.addressOf(id), part: partOf(configuration, id) }));
  }

  #findPeers(members: readonly KnownMember[]): ReadonlyMap<NodeId, Address> {
    const peers = new Map<NodeId, Address>();
    if (this.#removed) return peers;
    for (const [id, address] of this.#configured) if (this.isOnTrial(id)) peers.set(id, address);
    for (const [id, { address }] of this.#hinted) peers.set(id, address);
    for (const [id, { address }] of this.#parting) peers.set(id, address);
    for (const { id, address } of members) if (address !== null) peers.set(id, address);
    peers.delete(this.#options.node);
    return peers;
  }

  /**
   * Ends the connections with members that were removed `partingMs` ago. The connection with a removed member that
   * leads stays open: either that member has been added again, or it is about to transfer its leadership.
   */
  #part(leader: NodeId | null): void {
    const now = this.#ports.clock.monotonicMs();
    const gone = [...this.#parting].filter(([id, { sinceMs }]) => id !== leader && now - sinceMs >= partingMs);
    for (const [id] of gone) this.#parting.delete(id);
    if (gone.length > 0) this.#update();
  }

  #judgeRemoval({ configurationCommitted, role }: RaftStatus): void {
    const { node } = this.#options;
    const removed = !this.#isMember && configurationCommitted && role === 'follower' && !this.#parting.has(node);
    if (removed === this.#removed) return;
    this.#removed = removed;
    if (removed) {
      this.#ports.log.warn(
        `node ${node} is no longer a member of the cluster, which has all of its entries; to rejoin, it must be added again and start with an empty data directory`,
      );
    } else {
      this.#ports.log.info(`node ${node} is a member of the cluster again`);
    }
    this.#update();
  }

  /**
   * Returns the leader's change to a higher feature level if all members support it; otherwise null. `levelsOf`: the
   * levels that a connected member has announced; null: it is not connected.
   */
  upgrade(
    raft: RaftStatus,
    localLevels: FeatureLevelRange,
    levelsOf: (id: NodeId) => FeatureLevelRange | null,
  ): MembershipChange | null {
    const { configuration } = raft.configuration;
    if (!raft.configurationCommitted || isJoint(configuration)) return null;
    let level = localLevels.max;
    for (const id of membersOf(configuration)) {
      if (id === this.#options.node) continue;
      const levels = levelsOf(id);
      if (levels === null) return null;
      level = Math.min(level, levels.max);
    }
    if (level <= configuration.level) return null;
    return { level, addresses: this.#missingAddresses(configuration) };
  }

  /**
   * An operator may give the only member of a cluster a new address. Nodes that join later would still look for that
   * member at the address in the log. So this returns a change that logs the configured address; null: no change is
   * due. In a cluster with other members, a logged address stays, because those members have reached this node there.
   */
  correctOwnAddress({ configuration: { configuration }, configurationCommitted }: RaftStatus): MembershipChange | null {
    const localAddress = this.#ownAddress(configuration);
    if (localAddress === null || !configurationCommitted || configuration.level < configurationLevel) return null;
    return configuration.addresses[this.#options.node] === localAddress
      ? null
      : { addresses: { [this.#options.node]: localAddress } };
  }

  /** The configured address of this node if it overrides the logged one; otherwise null. */
  #ownAddress(configuration: Configuration): string | null {
    const { node, listens } = this.#options;
    const localAddress = this.#configured.get(node);
    // The configured address applies if this node is the only member. It also applies if the log has no address for
    // this node. That happens when an operator adds a second member right after a restore, before the restored node has
    // logged its own address.
    const overrides = membersOf(configuration).join() === node || configuration.addresses[node] === undefined;
    return listens && localAddress !== undefined && overrides ? formatAddress(localAddress) : null;
  }

  #missingAddresses(configuration: Configuration): Readonly<Record<string, string>> {
    const missing: Record<string, string> = {};
    for (const id of membersOf(configuration)) {
      const address = this.addressOf(id);
      if (configuration.addresses[id] === undefined && address !== null) missing[id] = formatAddress(address);
    }
    return missing;
  }

  /** Logs differences between the operator's configuration and the members of the cluster. */
  tellDifferences(): void {
    const { node, configured } = this.#options;
    // With standby members, the configuration files at one site need not list the members of the other site. A
    // different list is then no reason for a warning.
    const hasStandby = this.members.some(({ part }) => part === 'standby');
    const members = this.members.map(({ id }) => id);
    const named = configured.map(({ id }) => id);
    const { log } = this.#ports;
    if (named.length !== members.length || !named.every((id) => members.includes(id))) {
      const alone = named.length === 1 && named[0] === node;
      // A file that lists only this node is normal too: the node has founded the cluster alone, and an operator has
      // added the other members since.
      const tell = alone || hasStandby ? log.info : log.warn;
      tell(
        `the configuration lists the members ${named.join(', ')}, but the cluster has ${members.join(', ')}: the configured list is ignored`,
      );
    }
    for (const { id, address } of configured) {
      const said = this.#configuration?.addresses[id];
      if (said === undefined || said === formatAddress(address)) continue;
      // The only member of a cluster needs no warning: no other node uses its logged address, and `correctOwnAddress`
      // replaces that address with the configured one.
      if (id === node && members.length === 1) continue;
      log.warn(
        `the configuration gives node ${id} the address ${formatAddress(address)}, but the cluster uses ${said}: the configured address is ignored`,
      );
    }
    const unknown = this.members.filter(({ id, address }) => id !== node && address === null).map(({ id }) => id);
    if (unknown.length > 0) log.warn(`no address is known for ${unknown.join(', ')}: this node can't reach them`);
  }
}

function partOf(configuration: Configuration, id: NodeId): MemberRole {
  const { voters, votersNext, votersOutgoing, learners, witnesses } = configuration;
  if (standbyOf(configuration).includes(id)) return 'standby';
  const goes = votersNext.length > 0 && !votersNext.includes(id) && voters.includes(id);
  if (goes || (!voters.includes(id) && votersOutgoing.includes(id))) return 'leaving';
  if (learners.includes(id)) return votersNext.includes(id) ? 'joining' : 'learner';
  return witnesses.includes(id) ? 'witness' : 'voter';
}
