import { storedFormats } from '@lockstep/core';
import type { AdvisoryEvent, Broker, BrokerEffect, QueueStatus } from '@lockstep/core';
import { assert } from '@lockstep/kernel';
import type { Address, LogPosition, NodeId } from '@lockstep/kernel';
import { ReplicatedLog } from '@lockstep/raft-log';
import type {
  LeadershipState,
  MemberChangeResult,
  SnapshotRestore,
  StateMachine,
  TakeoverRequest,
  TakeoverResult,
} from '@lockstep/raft-log';
import { InputScheduler, SessionIds } from '@lockstep/stomp-server';
import type { BlockedProducers } from '@lockstep/stomp-server';

import { AppliedSettings } from '../settings/applied-settings.ts';
import { ClientServer } from '../clients/client-server.ts';
import { createNodeBroker, memoryOptionsOf } from './create-node-broker.ts';
import { createNodeServices } from './node-services.ts';
import type { NodeServices } from './node-services.ts';
import type { Explanation, MasterWait } from '../explain/types.ts';
import { listenerUris } from '../clients/failover-uri.ts';
import { createDestinationDirectory } from '../clients/destination-directory.ts';
import { readMemberUsers } from '../members/member-users.ts';
import { membershipChange } from '../members/member-request.ts';
import { nodeLimits } from '../limits/node-limits.ts';
import type { NodeLimits } from '../limits/node-limits.ts';
import { nodeRole, nodeStatus, membersAnswer, ownMemberRole, readiness, siteRoleOf } from '../status/node-status.ts';
import { BrokerRunner } from '../runner/broker-runner.ts';
import type { MembersChange } from '../members/member-request.ts';
import type { BrokerNodeOptions } from './node-options.ts';
import type { BoundListener, RunningNode } from './running-node.ts';
import type { MembersAnswer, NodeRole, NodeStatus, Readiness } from '../status/status-types.ts';
import { createRecoveryMachine } from '../standby/recovery-machine.ts';
import { SiteRole } from '../standby/site-role.ts';
import { TopicDrops } from '../watch/topic-drops.ts';
import { HostLimits } from '../limits/host-limits.ts';
import { withDetails } from '../watch/node-details.ts';

/**
 * Replaces `NodeLimits.windowBytes` while disk space is short. Producers then send no faster than the slowest disk of a
 * majority writes.
 */
const windowUnderPressureBytes = 64 * 1024;
/** Upper bounds for the steps of a clean stop. */
const answersWaitMs = 5000;
const returnsWaitMs = 1000;

/** One node of a logical broker. Connects the replicated log, the broker, the sessions and the listeners. */
export class BrokerNode implements RunningNode {
  readonly #options: BrokerNodeOptions;
  readonly #limits: NodeLimits;
  readonly #broker: Broker;
  readonly #runner: BrokerRunner;
  readonly #topicDrops: TopicDrops;
  readonly #hostLimits: HostLimits;
  readonly #clients: ClientServer;
  readonly #siteRole = new SiteRole({
    monotonicMs: () => this.#options.clock.monotonicMs(),
    endSessions: async (boundMs) => {
      await this.#clients.finishConnections(this.#options.clock.monotonicMs());
      await this.#runner.closeSessions(boundMs);
    },
    follow: (leadership) => this.#runner.leadershipChanged(leadership),
  });
  readonly appliedSettings: AppliedSettings;
  readonly publishAdvisory = (event: AdvisoryEvent): void => this.#runner.publishAdvisory(event);
  readonly #roleListeners: ((role: NodeRole, master: NodeId | null) => void)[] = [];
  #reported: { readonly role: NodeRole; readonly master: NodeId | null } = { role: 'candidate', master: null };
  /**
   * Null until the log is open. Code that needs the log is called from outside the node or by the log itself, so it
   * runs later.
   */
  #log: ReplicatedLog | null = null;
  /** Null until the log is open. */
  #services: NodeServices | null = null;
  #leadership: LeadershipState | null = null;
  #stopping = false;

  private constructor(options: BrokerNodeOptions) {
    this.#options = options;
    this.#limits = nodeLimits(options.limits);
    const { clock, node, access } = options;
    const sessionIds = new SessionIds(node, options.random);
    const run = Array.from(options.random.bytes(16), (byte) => byte.toString(16).padStart(2, '0')).join('');
    const turns = new InputScheduler(clock);
    const openedLog = (): ReplicatedLog | null => this.#log;
    const log = (): ReplicatedLog => this.log;
    const runner = (): BrokerRunner => this.#runner;
    this.#topicDrops = new TopicDrops(clock, options.log, (name) => this.#broker.replica.generationOf(name));
    const ports = { run, limits: this.#limits, openedLog, log, runner, onTopicDrop: this.#topicDrops.count };
    this.#broker = createNodeBroker(options, { ...ports, settings: () => this.appliedSettings });
    this.appliedSettings = new AppliedSettings(options, this.#broker, run);
    this.#runner = new BrokerRunner({
      node,
      run,
      clock,
      turns,
      logger: options.log,
      broker: this.#broker,
      windowBytes: this.#limits.windowBytes,
      channelLimits: this.#limits.channel,
      ...memoryOptionsOf(options, ports),
      leaseMs: options.cluster.leaseMs,
      masterWaitMs: options.cluster.masterWaitMs,
      log,
      onServing: (isServing) => this.#clients.handleServing(isServing),
      avoidBlocking: () => options.disk.avoidBlocking?.(),
      checksInvariants: options.checksInvariants ?? false,
    });
    access?.useDirectory(createDestinationDirectory(this.#broker.replica, (name) => this.#broker.edge.policyOf(name)));
    this.#hostLimits = new HostLimits({
      clock: options.clock,
      access,
      usageOf: (name) => this.#broker.replica.usageOf(name),
      level: () => this.log.level,
    });
    this.#clients = new ClientServer(options, {
      hostLimits: this.#hostLimits,
      runner: this.#runner,
      turns,
      sessionIds,
      otherListeners: () => {
        const others = this.log.status.members.filter(({ id }) => id !== node);
        others.sort((one, other) => Number(one.part === 'standby') - Number(other.part === 'standby'));
        return others.map(({ id }) => this.log.aboutMember(id));
      },
      services: () => this.services,
      onLink: (link) => this.#services?.linkListener.accept(link),
    });
  }

  /**
   * Resolves when the data on disk has been recovered. A master may still have to be elected, and the listeners of a
   * node with other members wait for it.
   */
  static async start(options: BrokerNodeOptions): Promise<BrokerNode> {
    const node = new BrokerNode(options);
    try {
      await node.#clients.open();
      await node.appliedSettings.load();
      await node.#openLog();
      node.#runner.isStarting = false;
      await node.appliedSettings.readFromLog(node.log);
    } catch (error) {
      node.#runner.close();
      await node.#clients.close();
      throw error;
    }
    const isAlone = options.cluster.members.length <= 1 && node.log.status.members.length <= 1;
    const failure = isAlone ? await node.#clients.openAsOnlyMember() : null;
    if (failure === null) return node;
    await node.stop();
    throw failure;
  }

  get listeners(): readonly BoundListener[] {
    return this.#clients.listeners;
  }

  /** Clients of this node whose frames are held back. */
  get producers(): BlockedProducers {
    return this.#clients.producers;
  }

  get peerAddress(): Address | null {
    return this.log.peerAddress;
  }

  status(): NodeStatus {
    const { usage } = this.log.disk;
    const { softLimitBytes, hardLimitBytes } = this.#options.journal;
    return nodeStatus({
      options: this.#options,
      log: this.log.status,
      leadership: this.#leadership,
      connections: this.#clients.connections.open,
      producers: this.producers,
      droppedReplies: this.#broker.replica.droppedReplies,
      failover: this.#clients.failover(),
      waiting: this.#waiting,
      disk: usage && { ...usage, storeBytes: this.#broker.replica.storeBytes, softLimitBytes, hardLimitBytes },
      leaders: this.log.leaders.terms,
    });
  }

  logStatus(): ReturnType<RunningNode['logStatus']> {
    return this.log.status;
  }

  async explain(subject: string, isVisible?: (queue: string) => boolean): Promise<Explanation | null> {
    return this.services.explainer.explain(subject, isVisible);
  }

  queues(): readonly QueueStatus[] {
    return this.#broker.status.queues();
  }

  get services(): NodeServices {
    assert(this.#services !== null, 'services of the node are used before its log is open');
    return this.#services;
  }

  measurements(): ReturnType<RunningNode['measurements']> {
    const { counts, times } = this.#runner.traffic;
    const { status, replica, expiredMessages: expired } = this.#broker;
    const refused = { connections: this.#clients.connections.refused, halfSent: this.#clients.budget.refused };
    const { messageTotals: amounts, duplicateWindowMs } = status;
    return { counts, times, amounts, stateBytes: replica.state.costs.memoryBytes, duplicateWindowMs, expired, refused };
  }

  async members(): Promise<MembersAnswer> {
    const { overview, nodeDetails } = this.services;
    const [view, versions, details] = await Promise.all([this.log.members.view(), overview.versions(), nodeDetails()]);
    return withDetails(membersAnswer(view, versions, this.status()), details);
  }

  async changeMembers(change: MembersChange): Promise<MemberChangeResult> {
    const { cluster } = this.#options;
    const request = membershipChange(change, this.log.status, cluster.secret !== null || Boolean(cluster.tls));
    return 'why' in request ? request : this.log.members.change(request);
  }

  transfer(to: NodeId | null): Promise<MemberChangeResult> {
    return this.log.members.transfer(to);
  }

  takeOver(request: TakeoverRequest): Promise<TakeoverResult> {
    return this.log.takeOver(request);
  }

  readiness(): Readiness {
    if (this.#stopping) return { ready: false, reason: 'this node is stopping' };
    if (this.#runner.isStalled) return { ready: false, reason: this.#runner.blockedReason };
    const inputs = { ...this.#options, knowsSettings: this.appliedSettings.isKnown, waiting: this.#waiting };
    const [state, { whyClosed }] = [readiness(this.log.status, this.#leadership, inputs), this.#clients];
    return state.ready && whyClosed !== null ? { ready: false, reason: whyClosed } : state;
  }

  onFailure(listener: (error: Error) => void): void {
    this.log.onFailure(listener);
    void this.#clients.startFailure.then(listener);
  }

  onRoleChange(listener: (role: NodeRole, master: NodeId | null) => void): void {
    this.#roleListeners.push(listener);
  }

  /** The position of the last command applied to this replica. */
  get applied(): number {
    return this.#broker.replica.applied;
  }

  /**
   * Returns a hash of the replicated state and the position of that state. The hash is equal on all replicas. Reads the
   * whole state.
   */
  digest(): { readonly position: number; readonly digest: string } {
    return { position: this.#broker.replica.applied, digest: this.#broker.replica.digest() };
  }

  get broker(): Broker {
    return this.#broker;
  }

  get log(): ReplicatedLog {
    assert(this.#log !== null, 'the replicated log is used before it is open');
    return this.#log;
  }

  async stop(): Promise<void> {
    if (this.#stopping) return;
    this.#stopping = true;
    const startMs = this.#options.clock.monotonicMs();
    this.#services?.stop();
    await this.#clients.close();
    this.#runner.stopReading();
    if (
      this.#leadership?.role === 'leader' &&
      this.log.status.members.filter(({ part }) => part !== 'standby').length > 1
    ) {
      await this.#transferMastership(null);
    }
    // The current master answers the clients' outstanding requests and returns their unacknowledged messages to the
    // queues.
    await this.#runner.waitUntilAnswered(answersWaitMs);
    await this.#clients.finishConnections(startMs);
    await this.#runner.closeSessions(returnsWaitMs);
    this.#services?.nodeLinks.end('this node is stopping');
    this.#runner.close();
    await this.#services?.history.closed();
    await this.log.close();
    await this.appliedSettings.close();
    this.#services?.close();
  }

  /** Transfers mastership to member `to`, or to the most up-to-date member if it is null. */
  async #transferMastership(to: NodeId | null): Promise<void> {
    // Requests in flight are answered. Frames that clients send from now on stay unread until the next master accepts
    // them.
    this.#runner.masterService.pauseSends(true);
    const moved = await this.log.transferLeadership(to);
    this.#options.log.info(moved ? 'transferred mastership' : 'no other member could become master');
    if (!this.#stopping) this.#runner.masterService.pauseSends(false);
  }

  async #openLog(): Promise<void> {
    const { broker, node, cluster, journal, clock, random, disk, network, log } = this.#options;
    const knownUsers = this.#options.access === undefined ? [] : await readMemberUsers(disk);
    const ports = { clock, random, disk, network, log };
    this.#log = await ReplicatedLog.open({
      ...ports,
      broker,
      node,
      members: cluster.members,
      listen: cluster.listen,
      secret: cluster.secret,
      tls: cluster.tls ?? null,
      witness: cluster.witness ?? false,
      levelMax: this.#options.levelMax ?? null,
      about: cluster.witness === true ? '' : listenerUris(this.listeners),
      machine: this.#createStateMachine(),
      recoveryMachine: () => createRecoveryMachine(clock),
      formerClusters: () => this.#broker.replica.state.recoveries.successions.map(({ clusterId }) => clusterId),
      program: this.#options.version,
      onReplicated: (member, tookMs) => this.#runner.traffic.countReplication(member, tookMs),
      observeRaft: this.#options.observeRaft,
      checksInvariants: this.#options.checksInvariants ?? false,
      settings: {
        electionMs: cluster.electionMs,
        heartbeatMs: cluster.heartbeatMs,
        refusedMeansDead: cluster.refusedMeansDead,
        ...journal,
        ...this.#limits.log,
        ...this.#options.logSettings,
      },
    });
    this.#services = createNodeServices({
      options: this.#options,
      log: this.#log,
      broker: this.#broker,
      runner: this.#runner,
      clientLimits: this.#clients,
      hostLimits: this.#hostLimits,
      topicDrops: this.#topicDrops,
      appliedSettings: this.appliedSettings,
      knownUsers,
      status: () => this.status(),
      readiness: () => this.readiness(),
      master: () => this.#leadership?.leader ?? null,
      serve: (connection, access) => this.#clients.serveOperator(connection, access),
      transferMastership: (to) => this.#transferMastership(to),
    });
    this.appliedSettings.begin(() => this.log.status);
    if (this.#options.alarms !== undefined) {
      this.#services.alarms.start();
      this.#services.history.start();
    }
    this.#watchLog(this.#log);
    this.#siteChanged();
  }

  #watchLog(log: ReplicatedLog): void {
    log.disk.onChange(({ pressure, reason }) => {
      if (pressure === 'none') this.#runner.limitWindow(this.#limits.windowBytes, '');
      else this.#runner.limitWindow(windowUnderPressureBytes, reason ?? '');
      this.#services?.handover.update();
    });
    const { handover } = this.services;
    log.disk.onSlow((to) => void handover.leaveSlowDisk(to));
    log.onRemoved(() => this.#updateListeners());
    log.onSiteChange(() => this.#siteChanged());
    log.onChannel((connection, from, kind) => {
      if (kind === 'link') this.#services?.nodeLinks.accept(connection);
      else if (kind === 'host-link') this.#services?.nodeLinks.accept(connection, null);
      else this.#runner.masterService.accept(connection, from);
    });
    log.dead.onDeath((member) => this.#runner.masterService.handleNodeDeath(member));
  }

  #siteChanged(): void {
    const { status } = this.log;
    this.#siteRole.update(status, this.#runner.masterOutage === null || this.#clients.connections.open > 0);
    if (status.site?.standby?.hasCaughtUp === true) {
      this.appliedSettings.update(true);
      // The first site may be lost before the next regular request.
      void this.#services?.memberUsers?.ask();
    }
    this.#updateListeners();
    if (status.site !== undefined) this.#reportRole();
  }

  #createStateMachine(): StateMachine {
    return {
      formats: storedFormats,
      apply: (commands, records) => {
        const applied = this.#runner.apply(commands, records);
        this.appliedSettings.update();
        this.#services?.work.notifyProgress();
        if (this.#broker.replica.removingHosts.length > 0) this.#services?.hostRemovals.continue();
        return applied;
      },
      snapshot: () => this.#broker.replica.snapshot(),
      restore: (refersTo) => this.#restore(refersTo),
      leadershipChanged: (leadership) => this.#leadershipChanged(leadership),
    };
  }

  /** How long this node's clients have waited for a master; null while there is one. */
  get #waiting(): MasterWait | null {
    const { masterOutage } = this.#runner;
    // A standby member does not attach to the master.
    if (masterOutage === null || siteRoleOf(this.log.status) !== null) return null;
    const forMs = Math.min(masterOutage.forMs, this.#siteRole.promotedMs);
    return { clients: this.#clients.connections.open, ...masterOutage, forMs };
  }

  #leadershipChanged(leadership: LeadershipState): void {
    this.#leadership = leadership;
    this.#siteRole.leadershipChanged(leadership);
    this.#services?.work.notifyProgress();
    this.#services?.hostRemovals.continue();
    this.#services?.handover.update();
    this.#updateListeners();
    this.#reportRole();
  }

  /** Listeners hear of a new role or master, not of every step of an election. */
  #reportRole(): void {
    const leadership = this.#leadership;
    const status = this.#log?.status;
    const role =
      (status && siteRoleOf(status)) ??
      nodeRole(status?.raft ?? null, leadership, status === undefined ? null : ownMemberRole(status));
    const master = role === 'candidate' ? null : (leadership?.leader ?? null);
    if (role === this.#reported.role && master === this.#reported.master) return;
    this.#reported = { role, master };
    for (const listener of this.#roleListeners) listener(role, master);
  }

  #restore(refersTo: (position: LogPosition) => void): SnapshotRestore {
    const restore = this.#broker.restore(refersTo);
    return {
      write: (chunk) => restore.write(chunk),
      finish: () => {
        const effects: BrokerEffect[] = [];
        restore.finish(effects);
        this.appliedSettings.update();
        this.#runner.restored(effects);
      },
    };
  }

  #updateListeners(): void {
    this.#clients.update(this.#log?.status ?? null, this.#leadership?.leading === true, this.#siteRole.isLeaving);
  }
}
