import type { NodeId, Random } from '@lockstep/kernel';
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
import type { DivergentPeers } from './divergent-peers.ts';

interface PeerView {
  readonly state: MemberState;
  readonly clusterId: string | null;
  readonly incarnation: string;
  readonly witness: boolean;
  /** The feature level in use, and the highest one that the peer supports. */
  readonly level: number;
  readonly levelMax: number;
  /** Its cluster stems from a restore. */
  readonly isRestored: boolean;
}

const repeatMs = 500;
/**
 * A node with data keeps an empty node from founding a cluster (`hold`), and goes on doing so for this long after it
 * has fallen silent. Even a refused node dials again within 2 s, so a node that is silent for this long has stopped.
 */
const holdMs = 10_000;
const logAgainMs = 30_000;

/**
 * Makes a node with an empty disk a member of a cluster. An empty journal gives no vote, because the node may have
 * acknowledged entries before it lost its disk. A cluster is therefore founded only when all members have reported that
 * they are empty and have stored `founding`; an empty node that hears the leader of a cluster joins it as `abstaining`.
 * A node that is still `founding` when another is `founded` has kept its disk since it stored `founding`, and has never
 * voted or acknowledged entries: it becomes a voter.
 *
 * The member with the lowest id founds the cluster. If it loses its disk midway, it adopts the cluster id that the
 * others have stored.
 */
export class ClusterBootstrap {
  /** Changes whenever a node starts with an empty disk. */
  readonly incarnation: string;
  readonly #context: DriverContext;
  readonly #divergent: DivergentPeers;
  readonly #onFounded: (standing: Standing | null) => void;
  /** The members that found the cluster together, if it does not exist yet. */
  readonly #founders: readonly NodeId[];
  readonly #others: readonly NodeId[];
  readonly #founder: NodeId;
  #identity: Identity | null;
  readonly #views: Map<NodeId, PeerView> = new Map();
  readonly #prepared: Set<NodeId> = new Set();
  /** A write is in progress: the next step waits until it is durable. */
  #isWriting = false;
  #repeatedAtMs = 0;
  readonly #foundsFromMs: number;
  #loggedAtMs = Number.NEGATIVE_INFINITY;
  #isDone = false;
  /**
   * Set if a takeover has replaced this node's site. The node then founds no cluster, and does not return to its former
   * cluster.
   */
  rejoin: RejoinFile | null = null;
  /**
   * The nodes with data that count this empty node as a member. Each keeps this node from founding a cluster until the
   * given time.
   */
  readonly #heldUntilMs: Map<NodeId, number> = new Map();

  /**
   * `onFounded` is called once, when this node is a member of a founded cluster: with its initial standing, or with null
   * if it already was one and its disk holds the standing.
   */
  constructor(context: DriverContext, divergent: DivergentPeers, onFounded: (standing: Standing | null) => void) {
    const { node, members, random } = context.options;
    this.#context = context;
    this.#divergent = divergent;
    this.#onFounded = onFounded;
    this.#identity = context.storage.identity;
    this.incarnation = this.#identity?.incarnation ?? makeClusterId(random);
    this.#founders = this.#identity?.members ?? members.map(({ id }) => id);
    this.#others = this.#founders.filter((id) => id !== node);
    this.#founder = this.#founders.reduce((lowest, id) => (id < lowest ? id : lowest), this.#founders[0] ?? node);
    this.#repeatedAtMs = context.clock.monotonicMs();
    this.#foundsFromMs = this.#repeatedAtMs + (context.options.listen === null ? 0 : context.settings.foundingWaitMs);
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
    return this.#others.filter((id) => {
      const view = this.#views.get(id);
      return view === undefined || (view.state === 'founded' && !this.#context.isReachable(id));
    });
  }

  /** See `ReplicatedLogStatus.holder`. */
  get holder(): NodeId | null {
    const [first = null] = this.#heldUntilMs.keys();
    return this.rejoin === null ? first : null;
  }

  /** `node` has data and counts this empty node as a member, so this node founds no cluster. */
  hold(node: NodeId, endsWithSilence: boolean): void {
    this.#heldUntilMs.set(node, endsWithSilence ? this.#context.clock.monotonicMs() + holdMs : Infinity);
  }

  release(node: NodeId): void {
    this.#heldUntilMs.delete(node);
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
    clock.atTurnEnd(() => void (this.state === 'founded' || members.rejoin(rejoin)));
    writeStandbyFile(options.disk, 'rejoin', this.rejoin).catch(this.#context.fail);
  }

  /** Called with the hello of each peer that connects. */
  handleHello({ node, state, clusterId, incarnation, witness, level, levels, condition }: PeerHello): void {
    const before = this.#views.get(node);
    // The member has returned with an empty disk, so its preparation is lost.
    if (before !== undefined && before.incarnation !== incarnation) this.#prepared.delete(node);
    const isRestored = condition?.restore === 'open';
    this.#views.set(node, { state, clusterId, incarnation, witness, level, levelMax: levels.max, isRestored });
    this.takeNextStep();
  }

  /**
   * Called when a leader treats this node as a member. An empty node joins a cluster only on such a sign of a leader.
   * In a cluster without a leader, the node could neither catch up nor vote. And if that cluster were lost for good,
   * the node would have stored the cluster's id, which would keep it from founding or joining another cluster.
   */
  followLeader(leader: NodeId): void {
    const view = this.#views.get(leader);
    if (this.#isWriting || this.#isDone || this.state === 'founded' || view?.state !== 'founded') return;
    if (view.clusterId === null || view.clusterId === this.rejoin?.formerClusterId) return;
    void this.#joinCluster(view.clusterId, view.level);
  }

  /**
   * Called with the feature level of each configuration that a peer announces. The level in the peer's hello may be
   * outdated, because the peer may have sent the hello before it had a configuration.
   */
  noteLevel(peer: NodeId, level: number): void {
    const view = this.#views.get(peer);
    if (view !== undefined) this.#views.set(peer, { ...view, level });
  }

  /**
   * Called when messages can reach that peer. The peer knows this node's state only from the start of the handshake, so
   * this node announces its current state.
   */
  reachable(peer: NodeId): void {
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
        void this.#prepare(from, message.clusterId, message.witnesses);
        return;
      case 'prepared':
        if (message.clusterId === this.clusterId) this.#prepared.add(from);
        this.takeNextStep();
    }
  }

  /** Called periodically: repeats the requests and logs the missing members. */
  tick(): void {
    if (this.#isDone) return;
    const now = this.#context.clock.monotonicMs();
    if (now - this.#repeatedAtMs < repeatMs) return;
    this.#repeatedAtMs = now;
    this.#releaseSilentHolders(now);
    this.announce();
    this.takeNextStep();
    this.#logMissingMembers();
  }

  /** Takes the next step towards membership, if it is possible now. */
  takeNextStep(): void {
    if (this.#isWriting || this.#isDone) return;
    if (this.state === 'founded') {
      this.#finish(null);
      return;
    }
    const founded = [...this.#views.values()].find(
      ({ state, clusterId }) => state === 'founded' && clusterId === this.clusterId,
    );
    if (founded !== undefined && founded.clusterId !== null) {
      void this.#joinCluster(founded.clusterId, founded.level);
    } else if (
      this.#mayFound &&
      this.#founder === this.#context.options.node &&
      this.missingMembers.length === 0 &&
      this.#context.clock.monotonicMs() >= this.#foundsFromMs
    ) {
      this.#foundCluster();
    }
  }

  get #mayFound(): boolean {
    const isAnyFounded = this.#others.some((id) => this.#views.get(id)?.state === 'founded');
    return this.rejoin === null && this.holder === null && !isAnyFounded;
  }

  #releaseSilentHolders(nowMs: number): void {
    for (const [node, untilMs] of this.#heldUntilMs) {
      const isConnected = this.#context.transport!.silenceOf(node) !== null;
      if (isConnected) this.#heldUntilMs.set(node, Math.max(untilMs, nowMs + holdMs));
      else if (nowMs >= untilMs) this.release(node);
    }
  }

  /**
   * Called when this node becomes a member. While it was empty, it accepted connections with the members of any
   * cluster. This method ends the connections with members of other clusters, so that a new handshake judges these
   * nodes again.
   */
  #disconnectOtherClusters(): void {
    for (const [node, { state, clusterId }] of this.#views) {
      if (state !== 'founded' || clusterId === this.clusterId) continue;
      this.#divergent.forget(node);
      this.#context.transport!.disconnect(node);
    }
  }

  #handleAnnouncement(peer: NodeId, state: MemberState, clusterId: string | null): void {
    const before = this.#views.get(peer);
    if (before !== undefined) this.#views.set(peer, { ...before, state, clusterId });
    this.takeNextStep();
  }

  #foundCluster(): void {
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
    const waiting = this.#others.filter((id) => !this.#prepared.has(id));
    const { clusterId, witnesses = [] } = this.#identity;
    if (waiting.length === 0) void this.#writeState('founded', clusterId, witnesses, 'voter');
    for (const id of waiting) this.#context.sendNow(id, { type: 'prepare', clusterId, witnesses });
  }

  get #witnesses(): readonly NodeId[] {
    const { node, witness = false } = this.#context.options;
    const others = this.#others.filter((id) => this.#views.get(id)?.witness === true);
    return witness ? [node, ...others] : others;
  }

  /** Why these members can't found a cluster, even when the missing ones connect. */
  get #foundingObstacle(): string | null {
    const witnesses = this.#witnesses;
    if (witnesses.length === 0) return null;
    if (witnesses.length * 2 >= this.#others.length + 1) {
      return `of ${this.#others.length + 1} members ${witnesses.join(', ')} would be witnesses: they must be fewer than half`;
    }
    const old = this.#others.find((id) => (this.#views.get(id)?.levelMax ?? 0) < configurationLevel);
    const lowest = this.#context.levels.max < configurationLevel ? this.#context.options.node : old;
    return lowest === undefined ? null : `node ${lowest} runs a program that does not support witnesses`;
  }

  #findClusterIdOfPeers(): string | null {
    const founding = [...this.#views.values()].filter(({ state }) => state === 'founding');
    const ids = founding.map((view) => view.clusterId).filter((id) => id !== null);
    return ids.sort()[0] ?? null;
  }

  async #joinCluster(clusterId: string, level: number): Promise<void> {
    const prepared = this.#identity?.clusterId === clusterId;
    // If the cluster's log holds configurations, they define the members; until this node has received one, it knows no
    // members.
    const founded = prepared || level < configurationLevel;
    const standing = prepared ? 'voter' : 'abstaining';
    const { node, witness = false } = this.#context.options;
    const witnesses = prepared ? (this.#identity?.witnesses ?? []) : witness ? [node] : [];
    await this.#writeState('founded', clusterId, witnesses, standing, founded ? undefined : []);
  }

  async #prepare(from: NodeId, clusterId: string, witnesses: readonly NodeId[]): Promise<void> {
    if (from !== this.#founder || this.#isWriting || this.rejoin !== null) return;
    if (this.state === 'founded') {
      this.#announceTo(from);
      return;
    }
    if (!this.#mayFound) return;
    if (this.clusterId !== clusterId) await this.#writeState('founding', clusterId, witnesses, null);
    if (this.clusterId === clusterId) this.#context.sendNow(from, { type: 'prepared', clusterId });
  }

  /** Stores `standing` before the identity state that makes it effective. */
  async #writeState(
    state: 'founding' | 'founded',
    clusterId: string,
    witnesses: readonly NodeId[],
    standing: Standing | null,
    members: readonly NodeId[] = this.#founders,
  ): Promise<void> {
    const {
      storage,
      options: { node, broker },
    } = this.#context;
    const { incarnation } = this;
    const isRestored = [...this.#views.values()].some((view) => view.clusterId === clusterId && view.isRestored);
    const base = {
      broker,
      node,
      clusterId,
      incarnation,
      members,
      state,
      ...(isRestored && { restore: 'open' as const }),
    };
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

  #logMissingMembers(): void {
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
    if (missing.length === 0 && this.#context.clock.monotonicMs() < this.#foundsFromMs) return;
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

/** Returns a random id: 128 bits in hexadecimal. */
export function makeClusterId(random: Random): string {
  return [...random.bytes(16)].map((byte) => byte.toString(16).padStart(2, '0')).join('');
}
