import type { NodeId } from '@lockstep/kernel';
import type { Standing } from '../../node/types.ts';
import type { DriverContext } from '../context.ts';
import { configurationLevel } from '../levels.ts';
import { encodeConfiguration } from '../membership/configuration-codec.ts';
import type { PeerHello, MemberState } from '../peers/peer-hello.ts';
import type { MemberMessage } from '../peers/messages.ts';
import { writeStandbyFile } from '../standby/standby-files.ts';
import { skippedEntries } from '../standby/takeover-notice.ts';
import type { RejoinFile } from '../standby/takeover-notice.ts';
import type { Identity } from '../storage-types.ts';
import { makeClusterId } from './cluster-id.ts';
import type { DivergentPeers } from './divergent-peers.ts';
import { FoundingHolds } from './founding-holds.ts';

/** What a peer has last said about itself, in its hello or in an announcement. */
interface PeerReport {
  readonly state: MemberState;
  readonly clusterId: string | null;
  readonly incarnation: string;
  readonly witness: boolean;
  /** The feature level in use. */
  readonly level: number;
  /** Its cluster stems from a restore. */
  readonly isRestored: boolean;
}

const repeatMs = 500;
const logAgainMs = 30_000;

/**
 * Makes a node with an empty disk a member of a cluster: the node *founds* a new cluster with the others, or *joins* an
 * existing one. The difficulty is that an empty node cannot tell whether it is new, or has lost its disk after it has
 * voted and acknowledged entries. In the second case its vote could elect a leader that lacks committed entries.
 *
 * So a cluster is founded only when all its members are empty, in two phases. The member with the lowest id, the
 * *founder*, leads them. For example, with the members a, b and c:
 *
 *   step                                                        a          b and c
 *   All have connected, and none belongs to a cluster.          blank      blank
 *   a stores a new cluster id, and sends `prepare`.             founding   blank
 *   b and c store that id, and answer `prepared`.               founding   founding
 *   a has all answers. It becomes a voter, and announces it.    founded    founding
 *   b and c hear of a founded member, and become voters.        founded    founded
 *
 * A node that is still `founding` when another is `founded` has kept its disk since it stored `founding`, and has never
 * voted or acknowledged entries, so it may vote. A `blank` node that hears the leader of a cluster has no such proof: it
 * joins as `abstaining`, without a vote until it has caught up. If the founder loses its disk midway, it adopts the
 * cluster id that the others have stored.
 */
export class ClusterBootstrap {
  /** A random id of this node's disk. It changes whenever the node starts with an empty one. */
  readonly incarnation: string;
  readonly holds: FoundingHolds;
  /**
   * Set if a takeover has replaced this node's site. The node then founds no cluster, and does not return to its former
   * cluster.
   */
  rejoin: RejoinFile | null = null;
  readonly #context: DriverContext;
  readonly #divergent: DivergentPeers;
  readonly #onFounded: (standing: Standing | null) => void;
  /** The members that found the cluster together, if it does not exist yet. */
  readonly #foundingMembers: readonly NodeId[];
  readonly #otherFoundingMembers: readonly NodeId[];
  readonly #founder: NodeId;
  /** It changes only when the new value is on disk, so a peer never hears of a state that a crash could undo. */
  #identity: Identity | null;
  /** A report stays when its peer disconnects. */
  readonly #reports: Map<NodeId, PeerReport> = new Map();
  /** On the founder: the founding members that have stored its cluster id on their present disk. */
  readonly #prepared: Set<NodeId> = new Set();
  /** A write is in progress: the next step waits until it is durable. */
  #isWriting = false;
  /** `onFounded` has been called, or a write has failed. No step follows, but the node still announces its state. */
  #isDone = false;
  /** The founder founds no cluster before this time, so that a node with data can call first. */
  readonly #mayFoundFromMs: number;
  #repeatedAtMs = 0;
  #loggedAtMs = Number.NEGATIVE_INFINITY;

  /**
   * `onFounded` is called once, when this node is a member of a founded cluster: with its initial standing, or with null
   * if it already was one and its disk holds the standing.
   */
  constructor(context: DriverContext, divergent: DivergentPeers, onFounded: (standing: Standing | null) => void) {
    const { node, members, random } = context.options;
    this.#context = context;
    this.holds = new FoundingHolds(context);
    this.#divergent = divergent;
    this.#onFounded = onFounded;
    this.#identity = context.storage.identity;
    this.incarnation = this.#identity?.incarnation ?? makeClusterId(random);
    this.#foundingMembers = this.#identity?.members ?? members.map(({ id }) => id);
    this.#otherFoundingMembers = this.#foundingMembers.filter((id) => id !== node);
    this.#founder = this.#foundingMembers.reduce(
      (lowest, id) => (id < lowest ? id : lowest),
      this.#foundingMembers[0] ?? node,
    );
    this.#repeatedAtMs = context.clock.monotonicMs();
    this.#mayFoundFromMs = this.#repeatedAtMs + (context.options.listen === null ? 0 : context.settings.foundingWaitMs);
  }

  get state(): MemberState {
    return this.#identity?.state ?? 'blank';
  }

  get clusterId(): string | null {
    // A takeover changes the id of a member's cluster.
    return (this.state === 'founded' ? this.#context.storage.identity : this.#identity)?.clusterId ?? null;
  }

  /** Founding members that have not connected yet, or that were members of a cluster and are unreachable now. */
  get missingMembers(): readonly NodeId[] {
    return this.#otherFoundingMembers.filter((id) => {
      const report = this.#reports.get(id);
      return report === undefined || (report.state === 'founded' && !this.#context.isReachable(id));
    });
  }

  /** The node whose data keeps this one from founding a cluster: see `FoundingHolds`. */
  get holder(): NodeId | null {
    return this.rejoin === null ? this.holds.firstHolder : null;
  }

  /**
   * A takeover has replaced this node's site. The node waits to be added to the new cluster, as after `members rejoin`.
   */
  awaitAddition(rejoin: RejoinFile): void {
    const { members, options, clock } = this.#context;
    if (this.rejoin !== null) return;
    this.rejoin = rejoin;
    this.#loggedAtMs = Number.NEGATIVE_INFINITY;
    // The caller is in the middle of a handshake, during which the peers must not change.
    clock.atTurnEnd(() => {
      if (this.state !== 'founded') members.rejoin(rejoin);
    });
    writeStandbyFile(options.disk, 'rejoin', this.rejoin).catch(this.#context.fail);
  }

  /** Called with the hello of each peer that connects. */
  handleHello({ node, state, clusterId, incarnation, witness, level, condition }: PeerHello): void {
    const before = this.#reports.get(node);
    // The member has returned with an empty disk, so its preparation is lost.
    if (before !== undefined && before.incarnation !== incarnation) this.#prepared.delete(node);
    const isRestored = condition?.restore === 'open';
    this.#reports.set(node, { state, clusterId, incarnation, witness, level, isRestored });
    this.takeNextStep();
  }

  /**
   * Called when a leader treats this node as a member. An empty node joins a cluster only on such a sign of a leader.
   * In a cluster without a leader, the node could neither catch up nor vote. And if that cluster were lost for good,
   * the node would have stored the cluster's id, which would keep it from founding or joining another cluster.
   */
  followLeader(leader: NodeId): void {
    const report = this.#reports.get(leader);
    if (this.#isWriting || this.#isDone || this.state === 'founded' || report?.state !== 'founded') return;
    if (report.clusterId === null || report.clusterId === this.rejoin?.formerClusterId) return;
    void this.#joinCluster(report.clusterId, report.level);
  }

  /**
   * Called with the feature level of each configuration that a peer announces. The level in the peer's hello may be
   * outdated, because the peer may have sent the hello before it had a configuration.
   */
  noteLevel(peer: NodeId, level: number): void {
    const report = this.#reports.get(peer);
    if (report !== undefined) this.#reports.set(peer, { ...report, level });
  }

  /**
   * Called when messages can reach that peer. The peer knows this node's state only from the start of the handshake, so
   * this node announces its current state.
   */
  handleReachable(peer: NodeId): void {
    this.#announceTo(peer);
  }

  receive(message: MemberMessage, from: NodeId): void {
    switch (message.type) {
      case 'announce':
        this.#handleAnnouncement(from, message.state, message.clusterId);
        // A node that is not a member yet announces itself also to ask for this node's state, so it gets an answer.
        if (message.state !== 'founded' && this.state === 'founded') this.#announceTo(from);
        return;
      case 'prepare':
        void this.#handlePrepare(from, message.clusterId, message.witnesses);
        return;
      case 'prepared':
        if (message.clusterId === this.clusterId) this.#prepared.add(from);
        this.takeNextStep();
    }
  }

  /** Called periodically: repeats the requests, and logs what this node waits for. */
  tick(): void {
    if (this.#isDone) return;
    const now = this.#context.clock.monotonicMs();
    if (now - this.#repeatedAtMs < repeatMs) return;
    this.#repeatedAtMs = now;
    this.holds.releaseSilentHolders(now);
    this.announce();
    this.takeNextStep();
    this.#logReasonToWait();
  }

  /** Takes the next step towards membership, if it is possible now. */
  takeNextStep(): void {
    if (this.#isWriting || this.#isDone) return;
    if (this.state === 'founded') {
      this.#finish(null);
      return;
    }
    const founded = [...this.#reports.values()].find(
      ({ state, clusterId }) => state === 'founded' && clusterId === this.clusterId,
    );
    if (founded !== undefined && founded.clusterId !== null) {
      void this.#joinCluster(founded.clusterId, founded.level);
    } else if (
      this.#mayFound &&
      this.#founder === this.#context.options.node &&
      this.missingMembers.length === 0 &&
      this.#context.clock.monotonicMs() >= this.#mayFoundFromMs
    ) {
      this.#advanceFounding();
    }
  }

  get #mayFound(): boolean {
    const isAnyFounded = this.#otherFoundingMembers.some((id) => this.#reports.get(id)?.state === 'founded');
    return this.rejoin === null && this.holder === null && !isAnyFounded;
  }

  /**
   * Called when this node becomes a member. While it was empty, it accepted connections with the members of any
   * cluster. This method ends the connections with members of other clusters, so that a new handshake judges these
   * nodes again.
   */
  #disconnectOtherClusters(): void {
    for (const [node, { state, clusterId }] of this.#reports) {
      if (state !== 'founded' || clusterId === this.clusterId) continue;
      this.#divergent.forget(node);
      this.#context.transport!.disconnect(node);
    }
  }

  #handleAnnouncement(peer: NodeId, state: MemberState, clusterId: string | null): void {
    const before = this.#reports.get(peer);
    if (before !== undefined) this.#reports.set(peer, { ...before, state, clusterId });
    this.takeNextStep();
  }

  /** On the founder: stores `founding`, then asks the others to prepare, and finally stores `founded`. */
  #advanceFounding(): void {
    const obstacle = this.#foundingObstacle;
    if (obstacle !== null) {
      this.#logAtIntervals(obstacle);
      return;
    }
    if (this.#identity === null) {
      const clusterId = this.#findClusterIdOfPeers() ?? makeClusterId(this.#context.options.random);
      void this.#writeState('founding', clusterId, this.#witnesses, null);
      return;
    }
    const waiting = this.#otherFoundingMembers.filter((id) => !this.#prepared.has(id));
    const { clusterId, witnesses = [] } = this.#identity;
    if (waiting.length === 0) void this.#writeState('founded', clusterId, witnesses, 'voter');
    for (const id of waiting) this.#context.sendNow(id, { type: 'prepare', clusterId, witnesses });
  }

  get #witnesses(): readonly NodeId[] {
    const { node, witness = false } = this.#context.options;
    const others = this.#otherFoundingMembers.filter((id) => this.#reports.get(id)?.witness === true);
    return witness ? [node, ...others] : others;
  }

  /** Why these members can't found a cluster, even when the missing ones connect. */
  get #foundingObstacle(): string | null {
    const witnesses = this.#witnesses;
    const count = this.#otherFoundingMembers.length + 1;
    if (witnesses.length * 2 < count) return null;
    return `of ${count} members ${witnesses.join(', ')} would be witnesses: they must be fewer than half`;
  }

  #findClusterIdOfPeers(): string | null {
    const founding = [...this.#reports.values()].filter(({ state }) => state === 'founding');
    const ids = founding.map((report) => report.clusterId).filter((id) => id !== null);
    return ids.sort()[0] ?? null;
  }

  /** `level`: the feature level that the cluster uses. */
  async #joinCluster(clusterId: string, level: number): Promise<void> {
    const isFoundingMember = this.#identity?.clusterId === clusterId;
    if (isFoundingMember) return this.#writeState('founded', clusterId, this.#identity?.witnesses ?? [], 'voter');
    const { node, witness = false } = this.#context.options;
    // If the cluster's log holds configurations, they define the members; until this node has received one, it knows no
    // members.
    const members = level < configurationLevel ? this.#foundingMembers : [];
    return this.#writeState('founded', clusterId, witness ? [node] : [], 'abstaining', members);
  }

  async #handlePrepare(from: NodeId, clusterId: string, witnesses: readonly NodeId[]): Promise<void> {
    if (from !== this.#founder || this.#isWriting || this.rejoin !== null) return;
    if (this.state === 'founded') {
      this.#announceTo(from);
      return;
    }
    if (!this.#mayFound) return;
    if (this.clusterId !== clusterId) await this.#writeState('founding', clusterId, witnesses, null);
    if (this.clusterId === clusterId) this.#context.sendNow(from, { type: 'prepared', clusterId });
  }

  /**
   * Stores the node's new state, announces it, and goes on. `standing` (whether the node votes) is given with `founded`.
   * It is stored first, so that a crash cannot leave a member without one.
   */
  async #writeState(
    state: 'founding' | 'founded',
    clusterId: string,
    witnesses: readonly NodeId[],
    standing: Standing | null,
    members: readonly NodeId[] = this.#foundingMembers,
  ): Promise<void> {
    const {
      storage,
      options: { node, broker },
    } = this.#context;
    const { incarnation } = this;
    const isRestored = [...this.#reports.values()].some(
      (report) => report.clusterId === clusterId && report.isRestored,
    );
    const base = {
      broker,
      node,
      clusterId,
      incarnation,
      members,
      state,
      ...(isRestored && { restore: 'open' as const }),
    };
    // The oldest format that can hold the identity, so that older versions can read it.
    const hasFirstFormat = members.length > 0 && witnesses.length === 0;
    const identity: Identity = hasFirstFormat
      ? { formatVersion: 1, ...base }
      : { formatVersion: 2, ...base, witnesses };
    this.#isWriting = true;
    try {
      if (standing !== null) {
        const hardState = { term: 0, votedFor: null, standing };
        await new Promise<void>((resolve) => storage.write({ hardState, entries: [] }, resolve));
      }
      await storage.writeIdentity(identity);
    } catch (error) {
      this.#isDone = true;
      this.#context.fail(error);
      return;
    }
    this.#isWriting = false;
    this.#identity = identity;
    this.announce();
    if (standing !== null) this.#finish(standing);
    else this.takeNextStep();
  }

  #finish(standing: Standing | null): void {
    if (this.#isDone) return;
    this.#isDone = true;
    const { log, options, storage } = this.#context;
    const [node, cluster] = [`node ${options.node}`, `cluster ${this.clusterId ?? ''}`];
    if (standing === 'voter') log.info(`${node} is a founding member of ${cluster}`);
    else if (standing !== null)
      log.info(`${node} joins ${cluster} with an empty disk: it has no vote until it has caught up`);
    else log.info(`${node} is a member of ${cluster}; its journal ends at entry ${storage.recovered.lastIndex}`);
    this.#disconnectOtherClusters();
    this.#onFounded(standing);
  }

  /**
   * Sends this node's state, configuration and history to all peers. It is also called after each change of the
   * configuration: a joining node has no log yet, and learns the addresses of the other members from these
   * announcements.
   */
  announce(): void {
    for (const id of this.#context.members.peers.keys()) this.#announceTo(id);
  }

  #announceTo(id: NodeId): void {
    const { members, storage } = this.#context;
    // A standby member that has followed a takeover keeps the configuration of the replaced cluster until it has
    // received the takeover's snapshot. It does not announce that outdated configuration.
    const isOutdated =
      storage.lastIndex < (storage.identity?.takeover?.formers.at(-1)?.position ?? -Infinity) + skippedEntries;
    const inUse = isOutdated ? null : members.configuration;
    const configuration = inUse === null ? null : encodeConfiguration(inUse);
    const history = this.#divergent.announcement;
    this.#context.sendNow(id, {
      type: 'announce',
      state: this.state,
      clusterId: this.clusterId,
      configuration,
      history,
    });
  }

  #logReasonToWait(): void {
    const { node, witness = false } = this.#context.options;
    if (this.holder !== null)
      return this.#logAtIntervals(`node ${node} founds no broker, because node ${this.holder} has the data of one`);
    if (this.rejoin?.mayVote === true)
      return this.#logAtIntervals(
        `node ${node} has set its data aside, and waits for a master that has it as a member`,
      );
    if (this.rejoin !== null)
      return this.#logAtIntervals(
        `node ${node} waits for \`lockstep members add ${node}=HOST:PORT --standby${witness ? ' --witness' : ''}\` at the site that has taken over`,
      );
    const missing = this.missingMembers;
    if (missing.length === 0 && this.#context.clock.monotonicMs() < this.#mayFoundFromMs) return;
    const text =
      missing.length > 0
        ? `node ${node} has an empty disk: waiting for ${missing.join(', ')}, to found or join the cluster`
        : `node ${node} has an empty disk: waiting for node ${this.#founder} to found the cluster`;
    this.#logAtIntervals(text);
  }

  #logAtIntervals(text: string): void {
    const now = this.#context.clock.monotonicMs();
    if (now - this.#loggedAtMs < logAgainMs) return;
    this.#loggedAtMs = now;
    this.#context.log.info(text);
  }
}
