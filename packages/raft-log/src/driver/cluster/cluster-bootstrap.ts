import type { Clock, Logger, NodeId, Random } from '@lockstep/kernel';
import type { Standing } from '../../node/types.ts';
import { configurationLevel } from '../levels.ts';
import type { PeerHello, MemberState } from '../peers/peer-hello.ts';
import type { MemberMessage } from '../peers/messages.ts';
import type { Identity } from '../storage-types.ts';

export interface ClusterBootstrapPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Durable when it resolves. */
  readonly writeIdentity: (identity: Identity) => Promise<void>;
  /** Writes term 0, no vote and this standing; durable when it resolves. */
  readonly writeStanding: (standing: Standing) => Promise<void>;
  readonly send: (to: NodeId, message: MemberMessage) => void;
  /** All nodes that this one may be connected to; when it joins a cluster, more than its founding members. */
  readonly peers: () => Iterable<NodeId>;
  /** Called once, when this node has become a member of a founded cluster. */
  readonly founded: (standing: Standing) => void;
  /** The encoded configuration in use, for announcements; null while there is none. */
  readonly configuration: () => Uint8Array | null;
  /** See `Announce.history`. */
  readonly history: () => readonly number[];
  readonly failed: (error: unknown) => void;
}

export interface ClusterBootstrapOptions {
  readonly node: NodeId;
  readonly broker: string;
  /** The members that found the cluster together, if it does not exist yet. */
  readonly members: readonly NodeId[];
  /** Null: the data directory is empty. */
  readonly identity: Identity | null;
  readonly incarnation: string;
  /** This node becomes a witness when it founds or joins a cluster. */
  readonly witness: boolean;
  /** The highest feature level that this node supports. */
  readonly levelMax: number;
}

interface PeerView {
  readonly state: MemberState;
  readonly clusterId: string | null;
  readonly incarnation: string;
  readonly witness: boolean;
  /** The feature level in use, and the highest one that the peer supports. */
  readonly level: number;
  readonly levelMax: number;
}

const repeatMs = 500;
const logAgainMs = 30_000;

/**
 * Makes a node with an empty disk a member of a cluster. An empty journal gives no vote, because the node may have
 * acknowledged entries before it lost its disk. A cluster is therefore founded only when all members have reported that
 * they are empty and have stored `founding`; an empty node that finds a member of a founded cluster joins it as
 * `abstaining`. A node that is still `founding` when another is `founded` has kept its disk since, and has never voted
 * or acknowledged entries: it becomes a voter.
 *
 * The member with the lowest id founds the cluster. If it loses its disk midway, it adopts the cluster id that the
 * others have stored.
 */
export class ClusterBootstrap {
  readonly #ports: ClusterBootstrapPorts;
  readonly #options: ClusterBootstrapOptions;
  readonly #others: readonly NodeId[];
  readonly #founder: NodeId;
  #identity: Identity | null;
  readonly #views: Map<NodeId, PeerView> = new Map();
  readonly #prepared: Set<NodeId> = new Set();
  /** A write is in progress: the next step waits until it is durable. */
  #isWriting = false;
  #repeatedAtMs = 0;
  #loggedAtMs = Number.NEGATIVE_INFINITY;
  #isDone = false;

  constructor(options: ClusterBootstrapOptions, ports: ClusterBootstrapPorts) {
    this.#options = options;
    this.#ports = ports;
    this.#identity = options.identity;
    this.#others = options.members.filter((id) => id !== options.node);
    this.#founder = options.members.reduce(
      (lowest, id) => (id < lowest ? id : lowest),
      options.members[0] ?? options.node,
    );
    this.#repeatedAtMs = ports.clock.monotonicMs();
  }

  get state(): MemberState {
    return this.#identity?.state ?? 'blank';
  }

  get clusterId(): string | null {
    return this.#identity?.clusterId ?? null;
  }

  /** Founding members that have not connected yet. */
  get missingMembers(): readonly NodeId[] {
    return this.#others.filter((id) => !this.#views.has(id));
  }

  /** Called with the hello of each peer that connects. */
  handleHello({ node, state, clusterId, incarnation, witness, level, levels }: PeerHello): void {
    const before = this.#views.get(node);
    // The member has returned with an empty disk, so its preparation is lost.
    if (before !== undefined && before.incarnation !== incarnation) this.#prepared.delete(node);
    this.#views.set(node, { state, clusterId, incarnation, witness, level, levelMax: levels.max });
    this.takeNextStep();
  }

  /**
   * Called when messages reach that peer. Its view of this node dates from the start of the handshake and may be
   * outdated.
   */
  reachable(peer: NodeId): void {
    this.#announceTo(peer);
  }

  receive(message: MemberMessage, from: NodeId): void {
    switch (message.type) {
      case 'announce':
        this.#handleAnnouncement(from, message.state, message.clusterId);
        // An announcement of a node that is not a member yet is also a question.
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
    const now = this.#ports.clock.monotonicMs();
    if (now - this.#repeatedAtMs < repeatMs) return;
    this.#repeatedAtMs = now;
    this.announce();
    this.takeNextStep();
    this.#logMissingMembers();
  }

  /** Takes the next step towards membership, if it is possible now. */
  takeNextStep(): void {
    if (this.#isWriting || this.#isDone) return;
    if (this.state === 'founded') {
      this.#finish('voter');
      return;
    }
    const founded = [...this.#views.values()].find((view) => view.state === 'founded');
    if (founded !== undefined && founded.clusterId !== null) {
      void this.#joinCluster(founded.clusterId, founded.level);
    } else if (this.#founder === this.#options.node && this.missingMembers.length === 0) {
      this.#foundCluster();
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
      const clusterId = this.#findClusterIdOfPeers() ?? makeClusterId(this.#ports.random);
      void this.#writeState('founding', clusterId, this.#witnesses, null);
      return;
    }
    const waiting = this.#others.filter((id) => !this.#prepared.has(id));
    const { clusterId, witnesses = [] } = this.#identity;
    if (waiting.length === 0) void this.#writeState('founded', clusterId, witnesses, 'voter');
    for (const id of waiting) this.#ports.send(id, { type: 'prepare', clusterId, witnesses });
  }

  get #witnesses(): readonly NodeId[] {
    const { node, witness } = this.#options;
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
    const lowest = this.#options.levelMax < configurationLevel ? this.#options.node : old;
    return lowest === undefined ? null : `node ${lowest} runs a program that does not support witnesses`;
  }

  #findClusterIdOfPeers(): string | null {
    const ids = [...this.#views.values()].map((view) => view.clusterId).filter((id) => id !== null);
    return ids.sort()[0] ?? null;
  }

  async #joinCluster(clusterId: string, level: number): Promise<void> {
    const prepared = this.#identity?.clusterId === clusterId;
    // If the cluster's log holds configurations, they define the members; until this node has received one, it knows no
    // members.
    const founded = prepared || level < configurationLevel;
    const standing = prepared ? 'voter' : 'abstaining';
    const { node, witness } = this.#options;
    const witnesses = prepared ? (this.#identity?.witnesses ?? []) : witness ? [node] : [];
    await this.#writeState('founded', clusterId, witnesses, standing, founded ? undefined : []);
  }

  async #prepare(from: NodeId, clusterId: string, witnesses: readonly NodeId[]): Promise<void> {
    if (from !== this.#founder || this.#isWriting) return;
    if (this.state === 'founded') {
      this.#announceTo(from);
      return;
    }
    if (this.clusterId !== clusterId) await this.#writeState('founding', clusterId, witnesses, null);
    if (this.clusterId === clusterId) this.#ports.send(from, { type: 'prepared', clusterId });
  }

  /** Stores `standing` before the identity state that makes it effective. */
  async #writeState(
    state: 'founding' | 'founded',
    clusterId: string,
    witnesses: readonly NodeId[],
    standing: Standing | null,
    members: readonly NodeId[] = this.#options.members,
  ): Promise<void> {
    const { node, broker, incarnation } = this.#options;
    const base = { broker, node, clusterId, incarnation, members, state };
    const hasFirstFormat = members.length > 0 && witnesses.length === 0;
    const identity: Identity = hasFirstFormat
      ? { formatVersion: 1, ...base }
      : { formatVersion: 2, ...base, witnesses };
    this.#isWriting = true;
    try {
      if (standing !== null) await this.#ports.writeStanding(standing);
      await this.#ports.writeIdentity(identity);
    } catch (error) {
      this.#isDone = true;
      this.#ports.failed(error);
      return;
    }
    this.#isWriting = false;
    this.#identity = identity;
    this.announce();
    if (standing !== null) this.#finish(standing);
    else this.takeNextStep();
  }

  #finish(standing: Standing): void {
    if (this.#isDone) return;
    this.#isDone = true;
    this.#ports.founded(standing);
  }

  /**
   * Sends this node's state to all peers; also called when the configuration has changed, for a node that waits until
   * the leader contacts it.
   */
  announce(): void {
    for (const id of this.#ports.peers()) this.#announceTo(id);
  }

  #announceTo(id: NodeId): void {
    const [configuration, history] = [this.#ports.configuration(), this.#ports.history()];
    this.#ports.send(id, { type: 'announce', state: this.state, clusterId: this.clusterId, configuration, history });
  }

  #logMissingMembers(): void {
    const { node } = this.#options;
    const missing = this.missingMembers;
    const text =
      missing.length > 0
        ? `node ${node} has an empty disk: waiting for ${missing.join(', ')}, to found or join the cluster`
        : `node ${node} has an empty disk: waiting for node ${this.#founder} to found the cluster`;
    this.#logAtIntervals(text);
  }

  #logAtIntervals(text: string): void {
    const now = this.#ports.clock.monotonicMs();
    if (now - this.#loggedAtMs < logAgainMs) return;
    this.#loggedAtMs = now;
    this.#ports.log.info(text);
  }
}

/** Returns a random id: 128 bits in hexadecimal. */
export function makeClusterId(random: Random): string {
  return [...random.bytes(16)].map((byte) => byte.toString(16).padStart(2, '0')).join('');
}
