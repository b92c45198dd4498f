import { BrokerNode } from '@lockstep/node';
import type { BrokerNodeOptions } from '@lockstep/node';
import { DiskError, silentLogger } from '@lockstep/kernel';
import type { Address, BrokerId, Disk, Logger, NodeId } from '@lockstep/kernel';
import { isJoint, LogDamageError, membersOf, supportedLevels } from '@lockstep/raft-log';
import type { Configuration } from '@lockstep/raft-log';
import type { EventOwner, SimHost, SimProcess, SimWorld } from '@lockstep/testkit';

import type { NodeView } from './invariants.ts';
import { startLogAt } from './log-start.ts';
import { CrashStates } from './crash-states.ts';
import { MessageChecker } from './message-checker.ts';
import type { FeatureName } from './features/names.ts';
import { featurePolicies } from './features/policies.ts';
import type { Scenario } from './scenario.ts';
import { SessionWatch } from './sessions/session-watch.ts';
import type { WatchedNode } from './sessions/session-watch.ts';
import { EventCounter } from './event-counter.ts';
import { MessageReordering } from './message-reordering.ts';
import { hostAccess } from './features/virtual-hosts.ts';

const peerPort = 61619;
const stompPort = 61613;

/** The address of a member for other members, as membership changes need it. */
export const peerAddressOf = (name: string): string => `${name}:${peerPort}`;

/** A deliberate bug that the simulation must detect. */
export interface ClusterMutation {
  /** The features that show the bug. Default: selected by the seed. */
  readonly features?: readonly FeatureName[];
  /** fsync returns without having synced anything. */
  readonly lieAboutSync?: boolean;
  /** Wraps the node's disk. */
  readonly disk?: (disk: Disk) => Disk;
  readonly options?: (options: BrokerNodeOptions) => BrokerNodeOptions;
  /** Allows only these faults, for a bug that needs a certain sequence of events. */
  readonly faults?: readonly string[];
}

/** A simulated machine, and the node that runs on it. */
export class SimNode {
  readonly name: string;
  readonly host: SimHost;
  /** The node is a witness whenever it is a member. */
  readonly witness: boolean;
  process: SimProcess | null = null;
  node: BrokerNode | null = null;
  #view: NodeView | null = null;
  /** The state of the current process. */
  crashStates: CrashStates | null = null;
  /** Number of disk replacements so far. */
  disk = 0;
  /** The position at which its log will start; 0 for a new cluster. */
  logStart = 0;
  /** The highest feature level that its program knows; null for the current program. */
  levelMax: number | null = null;
  /** Its disk has a fault. The fault restarts the node when it ends. */
  diskFails = false;
  /** `SimDevice.failures` at the start of its process. */
  failuresBefore = 0;
  /** The newest configuration in its log was joint when it last changed, committed or not. */
  isJoint = false;
  /** Reads may fail or return wrong data, so the node may find its disk damaged. */
  hasReadFaults = false;
  constructor(name: string, host: SimHost, witness: boolean) {
    this.name = name;
    this.host = host;
    this.witness = witness;
  }

  /** The node as the invariants see it; null while it does not run or is not yet a member. */
  get view(): NodeView | null {
    const { node } = this;
    const raft = node?.log.raft ?? null;
    if (node === null || raft === null || this.process?.state !== 'running') return null;
    if (this.#view?.raft !== raft) {
      const { name, disk, witness } = this;
      this.#view = { name, disk, witness, raft, applied: () => node.applied, digest: () => node.digest() };
    }
    return this.#view;
  }
}

/** Whether the node knows a joint configuration, or the entry that ends one is not committed yet. */
export function isExchanging({ node }: SimNode): boolean {
  const raft = node?.log.raft ?? null;
  if (raft === null) return false;
  const { configuration, configurationCommitted } = raft.status;
  if (isJoint(configuration.configuration)) return true;
  return !configurationCommitted && isJoint(raft.configurationAt(configuration.index - 1).configuration);
}

/** A logical broker on simulated machines. The nodes are those of production, with other ports. */
export class SimCluster {
  readonly nodes: readonly SimNode[];
  readonly #world: SimWorld;
  readonly #mutation: ClusterMutation;
  readonly #scenario: Scenario;
  readonly #founders: readonly NodeId[];
  /** The members of the configuration that a node has begun to use last. */
  #lastMembers: readonly NodeId[] = [];
  readonly #log: ((name: string) => Logger) | null;
  readonly #messageChecker = new MessageChecker({
    onViolation: (violation) => (this.failure ??= violation),
    onConfiguration: (name, configuration) => {
      const member = this.nodes.find((one) => one.name === name);
      if (member === undefined) return;
      this.#lastMembers = membersOf(configuration);
      member.isJoint = isJoint(configuration);
      if (!member.isJoint) return;
      this.events.count('membership: joint configurations used');
      this.onJoint(member);
    },
    onLeadershipTransfer: (from, to, term) => this.onLeadershipTransfer(from, to, term),
    onReadConfirmed: () => this.events.count('reads confirmed'),
  });
  readonly events: EventCounter = new EventCounter();
  readonly sessions: SessionWatch = new SessionWatch(
    (violation) => (this.failure ??= violation),
    () => this.#world.simulation.nowMs,
  );
  readonly reordering: MessageReordering = new MessageReordering(this);
  /** Called when a node uses a joint configuration. */
  onJoint: (member: SimNode) => void = () => {};
  /** Called when the leader of that term asks another member to campaign. */
  onLeadershipTransfer: (from: string, to: string, term: number) => void = () => {};
  /** Called when a node begins to receive a snapshot. */
  onSnapshotOffered: (member: SimNode) => void = () => {};
  /** Called when a node's damaged disk was replaced by an empty one. */
  onDiskReplaced: (member: SimNode) => void = () => {};
  /** Called when a paused node resumes, before it receives anything. */
  onResumed: (member: SimNode) => void = () => {};
  /** Called after every step of the run. */
  readonly watchers: Set<() => void> = new Set();
  /** Clients are sending and consuming. */
  underLoad: boolean;
  /** Number of pauses of processes so far. */
  pauses = 0;
  /** An error that ended a node or a check, and that no simulated fault may cause. */
  failure: Error | null = null;

  constructor(world: SimWorld, scenario: Scenario, mutation: ClusterMutation, log: ((name: string) => Logger) | null) {
    this.#world = world;
    this.#mutation = mutation;
    this.#scenario = scenario;
    this.#founders = scenario.nodes as readonly NodeId[];
    this.#log = log;
    this.underLoad = true;
    this.nodes = [...scenario.nodes, ...scenario.spares].map(
      (name) => new SimNode(name, world.host(name), scenario.witnesses.includes(name)),
    );
    for (const node of this.nodes) {
      if (scenario.old.includes(node.name)) node.levelMax = supportedLevels.min;
      if (scenario.nodes.includes(node.name)) node.logStart = scenario.logStart ?? 0;
    }
  }

  get addresses(): readonly Address[] {
    return this.nodes.map(({ name }) => ({ host: name, port: stompPort }));
  }

  /** The highest commit index of all members so far. */
  get committed(): number {
    return this.#messageChecker.committed;
  }

  get views(): NodeView[] {
    const views: NodeView[] = [];
    for (const { view } of this.nodes) if (view !== null) views.push(view);
    return views;
  }

  /**
   * Returns the view of the member with this process; null if it is not a member's process, or the member has no view.
   */
  viewOf(process: EventOwner): NodeView | null {
    return this.nodes.find((member) => member.process === process)?.view ?? null;
  }

  /** Starts the member unless it is running. */
  start(member: SimNode): void {
    if (member.process !== null) return;
    member.host.device.lieAboutSync = this.#mutation.lieAboutSync ?? false;
    const process = member.host.start();
    if (member.levelMax !== null && process.random.fork('upgrade').chance(0.3)) {
      member.levelMax = null;
      this.events.count('programs upgraded at a restart');
    }
    member.process = process;
    member.failuresBefore = member.host.device.failures;
    void this.#run(member, process);
  }

  /** The node that leads in the newest term, according to the nodes themselves. */
  get leader(): SimNode | undefined {
    const leading = this.nodes.filter(({ node }) => node?.log.raft?.role === 'leader');
    return leading.toSorted((a, b) => (b.node?.log.raft?.term ?? 0) - (a.node?.log.raft?.term ?? 0))[0];
  }

  /** Restarts all nodes that run an older program with the current one. */
  upgradeAll(): void {
    for (const member of this.nodes) {
      if (member.levelMax === null) continue;
      member.levelMax = null;
      if (member.process === null) continue;
      this.events.count('programs upgraded at the end');
      this.kill(member);
      this.start(member);
    }
  }

  /** The leader's configuration; null if there is no leader. */
  get configuration(): Configuration | null {
    return this.leader?.node?.log.raft?.configuration ?? null;
  }

  /** The members in the leader's configuration, or the founders if there is no leader. */
  get members(): readonly NodeId[] {
    const { configuration } = this;
    return configuration === null ? this.#founders : membersOf(configuration);
  }

  /**
   * The members in the node's configuration file: the founders, and for machines that are added later, the current
   * members.
   */
  #configured(member: SimNode): readonly NodeId[] {
    if (this.#scenario.spares.length === 0) return this.#founders;
    const listed = [...new Set([...this.members, member.name as NodeId])];
    // The manual has the operator list another node once the broker has grown. Otherwise a founder that has lost its
    // disk would create a new broker.
    const isLoneFounder = listed.length === 1 && member.disk > 0;
    return isLoneFounder ? [...new Set([...listed, ...this.#lastMembers])] : listed;
  }

  /** Ends the process like SIGKILL. */
  kill(member: SimNode): void {
    if (member.process === null) return;
    member.host.kill(member.process);
    this.#stopped(member);
  }

  /** Simulates a power failure, which may lose unsynced writes. */
  crash(member: SimNode, silent: boolean): void {
    if (member.host.device.hasUnsyncedChanges) this.events.count('crashes of machines with unsynced writes');
    member.host.crash({ silent });
    this.#stopped(member);
  }

  /** Replaces the disk of a stopped member by an empty one. */
  wipe(member: SimNode): void {
    member.host.replaceDisk();
    member.disk++;
    member.isJoint = false;
    this.#messageChecker.diskReplaced(member.name);
  }

  #stopped(member: SimNode): void {
    if (isExchanging(member)) {
      this.events.count('membership: crashes during a joint configuration');
      if (member === this.leader) this.events.count('membership: crashes of leaders during a joint configuration');
    }
    member.crashStates?.crashed();
    member.crashStates = null;
    member.process = null;
    member.node = null;
  }

  async #run(member: SimNode, process: SimProcess): Promise<void> {
    const crashStates = new CrashStates(this.events);
    member.crashStates = crashStates;
    member.host.device.onOperation = (operation, path) => crashStates.diskOperation(operation, path);
    const disk = this.#mutation.disk?.(process.disk) ?? process.disk;
    const watched = this.#watched(member, process);
    const log = this.events.countLog(this.#log?.(member.name) ?? silentLogger, (event, fields) => {
      if (event === 'snapshots offered') this.onSnapshotOffered(member);
      crashStates.logged(event, this.underLoad);
      this.sessions.logged(watched, event);
      if (event === 'leases of silent nodes ended')
        this.sessions.leaseExpired(Number(fields?.['silentMs']), shared.cluster.leaseMs);
    });
    const shared = nodeOptions(
      member.name,
      this.#configured(member),
      process,
      disk,
      log,
      this.nodes.length === 1,
      this.#scenario,
    );
    const { witness, levelMax } = member;
    const plain: BrokerNodeOptions = { ...shared, cluster: { ...shared.cluster, witness }, levelMax };
    const mutated = this.#mutation.options?.(plain) ?? plain;
    const options: BrokerNodeOptions = {
      checksInvariants: true,
      ...mutated,
      network: this.sessions.network(watched, mutated.network, stompPort),
      observeRaft: (raft) => {
        const node = this.#messageChecker.watch(member.name, raft, () => member.host.device);
        this.sessions.log(this.reordering.watch(member, node));
      },
    };
    try {
      if (member.logStart > 0) await this.#startLog(member, options);
      const node = await BrokerNode.start(options);
      if (member.process !== process) return;
      member.node = node;
      // The settings of these runs have no effect. But a master waits until they are in force, so this follower accepts
      // them all.
      node.appliedSettings.follow({
        putInForce: () => {},
        check: () => ({ node: options.node, problems: [], localKeys: [], hasLocalLogins: false, prevailingUsers: [] }),
        propose: () => null,
      });
      this.sessions.attachments(node.broker);
      node.onFailure((error) => this.#failed(member, process, error));
    } catch (error) {
      this.#failed(member, process, error as Error);
    }
  }

  async #startLog(member: SimNode, { disk, clock, broker, node }: BrokerNodeOptions): Promise<void> {
    const members = this.#founders;
    const witnesses = this.#scenario.witnesses as readonly NodeId[];
    await startLogAt(member.logStart, { disk, clock, broker, node, members, witnesses });
    member.logStart = 0;
  }

  #watched(member: SimNode, process: SimProcess): WatchedNode {
    const { simulation } = this.#world;
    const applied = (): number => (member.process === process ? (member.node?.applied ?? 0) : 0);
    return { name: member.name, process, applied, nowMs: () => simulation.nowMs };
  }

  #failed(member: SimNode, process: SimProcess, error: Error): void {
    if (member.process !== process || process.state === 'dead') return;
    const damaged = member.host.device.rottenBytes > 0 || member.hasReadFaults;
    if (error.name === 'CorruptionError' && damaged && this.nodes.length > 1) {
      this.events.count('damaged disks replaced');
      this.kill(member);
      this.wipe(member);
      this.onDiskReplaced(member);
      this.#startSoon(member);
      return;
    }
    if (error instanceof LogDamageError && damaged && this.nodes.length > 1) {
      this.events.count('nodes stopped by damage in their log');
      this.kill(member);
      this.#startSoon(member);
      return;
    }
    if (!(error instanceof DiskError) || member.host.device.failures === member.failuresBefore) {
      this.failure ??= error;
      return;
    }
    // The program exits in this case.
    this.events.count('nodes stopped by a disk failure');
    this.kill(member);
    // An operation that failed during the fault may end the node only after the fault.
    if (!member.diskFails) this.#startSoon(member);
  }

  #startSoon(member: SimNode): void {
    this.#world.simulation.schedule(100, 'start', null, () => this.start(member));
  }

  /** The simulated machines and networks. */
  get world(): SimWorld {
    return this.#world;
  }
}

export function nodeOptions(
  name: string,
  members: readonly NodeId[],
  process: SimProcess,
  disk: Disk,
  log: Logger,
  alone: boolean,
  { sizes: { segmentBytes, snapshotBytes, rangeMessages, ...logSettings }, patience, load: { features } }: Scenario,
): BrokerNodeOptions {
  return {
    broker: 'sim' as BrokerId,
    node: name as NodeId,
    version: '0.0.0-simulated',
    hostName: name,
    clock: process.clock,
    random: process.random,
    disk,
    network: process.network,
    log,
    listeners: [{ kind: 'stomp', listen: { host: name, port: stompPort }, advertise: null }],
    cluster: {
      members: members.map((id) => ({ id, address: { host: id, port: peerPort } })),
      listen: alone ? null : { host: name, port: peerPort },
      secret: null,
      refusedMeansDead: true,
      electionMs: 500,
      heartbeatMs: 100,
      ...patience,
    },
    slaveClients: 'serve',
    destinations: featurePolicies(features),
    ...(features.includes('virtual hosts') && { access: hostAccess }),
    // Clocks jump by a day, and after a cold start, the master's clock counts.
    duplicates: { idsMax: 100_000, ageMs: 1e10 },
    journal: {
      fsync: 'always',
      segmentBytes,
      snapshotBytes,
      softLimitBytes: null,
      hardLimitBytes: null,
      cacheBytes: 1024 * 1024,
    },
    logSettings,
    rangeMessages,
    limits: {
      headerBytes: 64 * 1024,
      headers: 100,
      bodyBytes: 1024 * 1024,
      halfSentBytes: 64 * 1024 * 1024,
      indexBytes: 64 * 1024 * 1024,
      connections: 1000,
      subscriptions: 100,
      transactions: 100,
      transactionFrames: 1000,
      transactionBytes: 4 * 1024 * 1024,
      connectMs: 10_000,
      sendWaitMs: 30_000,
      parkedBytes: 1024 * 1024,
      transactionAgeMs: 0,
      servesBranches: true,
      topicBacklogBytes: 1024 * 1024,
    },
  };
}
