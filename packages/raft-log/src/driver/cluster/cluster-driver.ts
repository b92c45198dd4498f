import type { Address, Connection, NodeId } from '@lockstep/kernel';
import type { Configuration, Standing } from '../../node/index.ts';
import { writeStanding } from '../loop/begin-member.ts';
import { ClusterBootstrap, makeClusterId } from './cluster-bootstrap.ts';
import { DeadMembers } from './dead-members.ts';
import { DivergentPeers } from './divergent-peers.ts';
import type { ElectionLogger } from '../loop/election-logger.ts';
import type { History } from '../history.ts';
import { capLevels } from '../levels.ts';
import type { FeatureLevelRange } from '../levels.ts';
import { recoveredConfiguration } from '../membership/founding-configuration.ts';
import { MembershipDriver } from '../membership/membership-driver.ts';
import { localIdentity, openTransport } from './open-transport.ts';
import { PeerTraffic } from './peer-traffic.ts';
import type { PeerMessage } from '../peers/messages.ts';
import type { ChannelKind, LocalIdentity } from '../peers/peer-hello.ts';
import type { PeerTransport } from '../peers/peer-transport.ts';
import type { RaftLoop } from '../loop/raft-loop.ts';
import type { ReplicatedLogOptions, ReplicatedLogSettings } from '../replicated-log-options.ts';
import type { Storage } from '../storage-types.ts';

export type ChannelHandler = (connection: Connection, from: NodeId, kind: ChannelKind) => void;

export interface ClusterDriverPorts {
  readonly storage: Storage;
  readonly history: History;
  readonly electionLogger: ElectionLogger;
  /** Null until this node is a member. */
  readonly loop: () => RaftLoop | null;
  /** See `ReplicatedLog.leading`. */
  readonly leading: () => boolean;
  /** See `ReplicatedLog.transferLeadership`. */
  readonly transferLeadership: (to: NodeId | null) => Promise<boolean>;
  /**
   * Called once, when this node is a member of a founded cluster. `standing`: the initial standing of a node that has
   * just become a member; null: it already was one, and its disk holds the standing.
   */
  readonly founded: (standing: Standing | null) => void;
  readonly failed: (error: unknown) => void;
}

/**
 * Connects the parts that concern the other members: the connections to them, the membership, and how this node becomes
 * a member.
 */
export class ClusterDriver {
  readonly members: MembershipDriver;
  readonly bootstrap: ClusterBootstrap;
  readonly dead: DeadMembers;
  readonly #options: ReplicatedLogOptions;
  readonly #settings: ReplicatedLogSettings;
  readonly #ports: ClusterDriverPorts;
  readonly #incarnation: string;
  /** Identifies this process. */
  readonly run: string;
  readonly #levels: FeatureLevelRange;
  readonly #peerTraffic: PeerTraffic;
  readonly #divergent: DivergentPeers;
  #transport: PeerTransport | null = null;
  #onChannel: ChannelHandler | null = null;

  constructor(options: ReplicatedLogOptions, settings: ReplicatedLogSettings, ports: ClusterDriverPorts) {
    this.#options = options;
    this.#settings = settings;
    this.#ports = ports;
    const { storage, electionLogger, loop } = ports;
    this.#incarnation = storage.identity?.incarnation ?? makeClusterId(options.random);
    this.run = makeClusterId(options.random);
    this.#levels = capLevels(options.levelMax ?? null);
    this.members = this.#makeMembers();
    this.dead = new DeadMembers({ electionLogger, input: (input) => loop()?.input(input) });
    this.bootstrap = this.#makeBootstrap();
    this.#divergent = new DivergentPeers({
      log: options.log,
      history: ports.history,
      configuration: () => this.members.membership.configuration,
      isServing: () => loop()?.isServing ?? false,
      failed: ports.failed,
    });
    this.#peerTraffic = new PeerTraffic({
      members: this.members,
      bootstrap: this.bootstrap,
      dead: this.dead,
      divergent: this.#divergent,
      loop,
      isUp: (peer) => this.isUp(peer),
      refusedMeansDead: settings.refusedMeansDead,
    });
  }

  /** Resolves when the listener is open and dialling has begun. Rejects with NetworkError. */
  async open(): Promise<void> {
    const { identity, recovered } = this.#ports.storage;
    const { membership } = this.members;
    if (identity !== null) membership.use(recoveredConfiguration(recovered, identity, this.#options.members));
    const shown = { local: () => this.#local(), peers: membership.peers };
    this.#transport = await openTransport(this.#options, this.#settings, shown, {
      message: (message, from) => this.#peerTraffic.receive(message, from),
      reachable: (peer) => this.#peerTraffic.reachable(peer),
      connectionRefused: (peer) => this.#peerTraffic.connectionRefused(peer),
      authenticated: (hello) => this.#peerTraffic.authenticated(hello),
      identified: (hello) => this.members.identified(hello),
      duplicate: (node, text) => this.members.handleDuplicate(node, text),
      hasLeft: (node) => membership.hasLeft(node),
      removed: (by) => this.members.handleRemovalNotice(by),
      acceptsChannels: () => this.#ports.leading() && this.#onChannel !== null,
      channel: (connection, from, kind) => this.#onChannel?.(connection, from, kind),
    });
    if (membership.configuration !== null) membership.tellDifferences();
  }

  /** Address of the peer listener; null without one. */
  get address(): Address | null {
    return this.#transport?.address ?? null;
  }

  /** Whether this node is connected to that one. */
  isUp(peer: NodeId): boolean {
    return this.#transport?.isUp(peer) === true;
  }

  /** Sends a message with the next `flush`. See `PeerTransport.send`. */
  send(to: NodeId, message: PeerMessage): void {
    this.#transport?.send(to, message);
  }

  flush(): void {
    this.#transport?.flush();
  }

  /** See `ReplicatedLog.onChannel`. */
  onChannel(handler: ChannelHandler): void {
    this.#onChannel = handler;
  }

  /** See `ReplicatedLog.dialChannel`. */
  dialChannel(to: NodeId, kind?: ChannelKind): Promise<Connection> {
    return this.#transport?.dialChannel(to, kind) ?? Promise.reject(new Error('the replicated log is closed'));
  }

  /** Whether the processes of all other members have ended. */
  get areOthersDead(): boolean {
    return [...this.members.membership.peers.keys()].every((id) => this.dead.has(id));
  }

  /** Called when another configuration takes effect. */
  applyConfiguration(configuration: Configuration): void {
    this.members.membership.use(configuration);
    // A joining node learns the other members' addresses from any member.
    this.bootstrap.announce();
  }

  /** Called when a term begins in this member's history, before it sends further entries of that term. */
  announceHistory(): void {
    this.#divergent.compareAll();
    this.bootstrap.announce();
  }

  /** Reports the peers' current connection states to the new Raft loop. */
  reportPeerStates(loop: RaftLoop): void {
    this.#peerTraffic.reportPeerStates(loop);
  }

  /** Called periodically, before the Raft loop's `tick`. `ms`: see `PeerTransport.tick`. */
  tick(ms: number): void {
    this.#transport?.tick(ms);
    this.bootstrap.tick();
  }

  /** Closes the listener and all connections. */
  async close(): Promise<void> {
    await this.#transport?.close();
  }

  #local(): LocalIdentity {
    const { clusterId, state } = this.bootstrap;
    const own = { levels: this.#levels, incarnation: this.#incarnation, run: this.run };
    return localIdentity(this.#options, { clusterId, state, level: this.members.membership.level, ...own });
  }

  #makeMembers(): MembershipDriver {
    const { node, members, listen, clock, log } = this.#options;
    const { storage, loop, leading, transferLeadership } = this.#ports;
    return new MembershipDriver({ node, configured: members, listens: listen !== null }, this.#levels, {
      clock,
      log,
      raft: () => loop()?.status ?? null,
      leading,
      isUp: (peer) => this.isUp(peer),
      setPeers: (peers) => this.#transport?.setPeers(peers),
      send: (to, message) => this.#sendImmediately(to, message),
      propose: (change) => loop()?.changeMembership(change) ?? { reason: 'not-leader', leader: null },
      transfer: transferLeadership,
      confirmRead: async () => loop()?.confirmRead() ?? false,
      // The storage reports failures itself (`Storage.onFailure`).
      committed: (configuration) => void storage.updateIdentityMembers(configuration).catch(() => {}),
    });
  }

  #makeBootstrap(): ClusterBootstrap {
    const { node, broker, clock, random, log, members, witness = false } = this.#options;
    const { storage, founded, failed } = this.#ports;
    const { identity } = storage;
    const founders = identity?.members ?? members.map(({ id }) => id);
    const levelMax = this.#levels.max;
    const options = { node, broker, members: founders, identity, incarnation: this.#incarnation, witness, levelMax };
    return new ClusterBootstrap(options, {
      clock,
      random,
      log,
      writeIdentity: (next) => storage.writeIdentity(next),
      writeStanding: (standing) => writeStanding(storage, standing),
      send: (to, message) => this.#sendImmediately(to, message),
      peers: () => this.members.membership.peers.keys(),
      configuration: () => this.members.encodedConfiguration,
      history: () => this.#divergent.announcement,
      founded: (standing) => founded(identity?.state === 'founded' ? null : standing),
      failed,
    });
  }

  /** For messages outside the Raft loop's turn. */
  #sendImmediately(to: NodeId, message: PeerMessage): void {
    this.send(to, message);
    this.flush();
  }
}
