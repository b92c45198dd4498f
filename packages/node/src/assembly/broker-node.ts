import type { MembersAnswer, NodeRole, NodeStatus } from '@lockstep/api';
import type { AdvisoryEvent, BlockedProducers, Broker, QueueStatus } from '@lockstep/core';
import { assert, InputScheduler } from '@lockstep/kernel';
import type { Address, NodeId } from '@lockstep/kernel';
import type { MemberChangeResult, ReplicatedLog, TakeoverRequest, TakeoverResult } from '@lockstep/raft-log';
import { SessionIds } from '@lockstep/stomp-server';

import { keepCatchingUp } from '../admin/catch-up.ts';
import { withConnectionAlarms } from '../alarms/connection-alarms.ts';
import { ClientServer } from '../clients/client-server.ts';
import { createDestinationCatalog } from '../clients/destination-catalog.ts';
import type { Explanation } from '../explain/types.ts';
import { HostLimits } from '../limits/host-limits.ts';
import { nodeLimits } from '../limits/node-limits.ts';
import type { NodeLimits } from '../limits/node-limits.ts';
import { membershipChange, refuseMove, withRemovalAdvice } from '../members/member-request.ts';
import type { MembersChange } from '../members/member-request.ts';
import { readMemberUsers } from '../members/member-users.ts';
import { BrokerRunner } from '../runner/broker-runner.ts';
import type { SpoolFiles } from '../runner/spool-files.ts';
import { AppliedSettings } from '../settings/applied-settings.ts';
import { membersAnswer, nodeStatus, readiness } from '../status/node-status.ts';
import type { Readiness } from '../status/status-types.ts';
import { withDetails } from '../watch/node-details.ts';
import { TopicDrops } from '../watch/topic-drops.ts';
import { createNodeBroker, memoryOptionsOf } from './create-node-broker.ts';
import type { NodeBrokerPorts } from './create-node-broker.ts';
import { createSpool } from './create-spool.ts';
import { LogEvents } from './log-events.ts';
import type { BrokerNodeOptions } from './node-options.ts';
import { createNodeServices } from './node-services.ts';
import type { NodeServices } from './node-services.ts';
import { openNodeLog } from './open-node-log.ts';
import { RoleTracker } from './role-tracker.ts';
import type { BoundListener, RunningNode } from './running-node.ts';

/** Upper bounds for the steps of a clean stop. */
const answersWaitMs = 5000;
const returnsWaitMs = 1000;

/**
 * One node of a logical broker. This class creates the parts, starts and stops them in order, and answers questions
 * about the node. Messages pass the parts without it:
 *
 *   `ClientServer`  <->  `BrokerRunner`  --- proposals --->  `ReplicatedLog`  <->  other members
 *   (sessions)           (runs the `Broker`)  <-- `LogEvents` --'
 *
 * The log needs the broker as its state machine, and the broker needs the log for its proposals. So the constructor
 * creates the parts without a log, and gives them functions that return it later. `start` opens the log, and then
 * creates the `NodeServices`, such as links, alarms and the operators' commands.
 */
export class BrokerNode implements RunningNode {
  readonly appliedSettings: AppliedSettings;
  readonly publishAdvisory = (event: AdvisoryEvent): void => this.#runner.publishAdvisory(event);
  readonly #options: BrokerNodeOptions;
  readonly #limits: NodeLimits;
  readonly #broker: Broker;
  readonly #runner: BrokerRunner;
  readonly #topicDrops: TopicDrops;
  readonly #spool: SpoolFiles;
  readonly #hostLimits: HostLimits;
  readonly #clients: ClientServer;
  readonly #role: RoleTracker;
  /**
   * Null until the log is open. Code that needs the log is called from outside the node or by the log itself, and
   * therefore only after the log has opened.
   */
  #log: ReplicatedLog | null = null;
  /** Null until the log is open. */
  #services: NodeServices | null = null;
  #stopping = false;

  private constructor(options: BrokerNodeOptions) {
    const { clock, node, access } = options;
    this.#options = options;
    this.#limits = nodeLimits(options.limits);
    const sessionIds = new SessionIds(node, options.random);
    const run = options.random.bytes(16).toHex();
    const turns = new InputScheduler(clock);
    this.#topicDrops = new TopicDrops(clock, options.log, (name) => this.#broker.replica.generationOf(name));

    const parts = { limits: this.#limits, openedLog: () => this.#log, runner: () => this.#runner };
    this.#spool = createSpool(options, parts);
    const ports: NodeBrokerPorts = {
      ...parts,
      run,
      log: () => this.log,
      spool: this.#spool,
      settings: () => this.appliedSettings,
      voterDisks: () => this.#services?.voterDisks ?? null,
      onTopicDrop: this.#topicDrops.count,
      onNodeStart: () => this.#clients.openWire.handleNodeStart(),
    };
    this.#broker = createNodeBroker(options, ports);
    this.appliedSettings = new AppliedSettings(options, this.#broker, run, () => this.#log?.level ?? 0);
    this.#runner = new BrokerRunner({
      node,
      run,
      clock,
      turns,
      logger: options.log,
      broker: this.#broker,
      windowBytes: this.#limits.windowBytes,
      channelLimits: this.#limits.channel,
      ...memoryOptionsOf(options, ports, this.#broker),
      leaseMs: options.cluster.leaseMs,
      masterWaitMs: options.cluster.masterWaitMs,
      log: ports.log,
      onServing: (isServing) => this.#clients.handleServing(isServing),
      reportLostChannel: (master) => void this.#services?.requests.lostChannel.ask(master, node),
      avoidBlocking: () => options.disk.avoidBlocking?.(),
      checksInvariants: options.checksInvariants ?? false,
    });

    access?.useCatalog(createDestinationCatalog(this.#broker.replica, (name) => this.#broker.edge.policyOf(name)));
    this.#hostLimits = new HostLimits({
      access,
      usageOf: (name) => this.#broker.replica.usageOf(name),
    });
    this.#clients = new ClientServer(options, {
      hostLimits: this.#hostLimits,
      runner: this.#runner,
      run,
      runs: () => this.#broker.replica.runs,
      turns,
      sessionIds,
      otherListeners: () => this.#listenersOfOtherMembers(),
      statistics: () => this.services.statistics,
      management: () => this.services.management,
      master: {
        hasQueue: (queue) => this.services.queueAdmin.existsAtMaster(queue),
        appliedPosition: async () => (await this.services.requests.appliedPosition.ask()).reply ?? null,
        catchUp: (isNeeded) =>
          keepCatchingUp({ clock, broker: this.#broker, requests: this.services.requests }, isNeeded),
      },
      requests: () => this.#services?.requests ?? null,
      onLink: (link) => this.#services?.linkListener.accept(link),
    });
    this.#role = new RoleTracker({ clock, runner: this.#runner, clients: this.#clients, openedLog: ports.openedLog });
  }

  /**
   * Resolves when the data on disk has been recovered. A master may still have to be elected, and the listeners of a
   * node with other members wait for it.
   */
  static async start(options: BrokerNodeOptions): Promise<BrokerNode> {
    const node = new BrokerNode(options);
    try {
      await node.#clients.open();
      if (options.limits.topicSpoolBytes !== undefined) await node.#spool.clear();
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
    if (!isAlone) return node;
    const failure = await node.#clients.openAsOnlyMember();
    if (failure === null) return node;
    await node.stop();
    throw failure;
  }

  /** Opens the log, and starts everything that needs it. */
  async #openLog(): Promise<void> {
    const options = this.#options;
    const knownUsers = options.access === undefined ? [] : await readMemberUsers(options.disk);
    const parts = { limits: this.#limits, broker: this.#broker, runner: this.#runner };
    const events = new LogEvents({ ...parts, appliedSettings: this.appliedSettings, role: this.#role });
    const machine = events.createStateMachine();
    this.#log = await openNodeLog(options, { ...parts, machine, listeners: this.listeners });

    this.#services = createNodeServices({
      options,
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
      master: () => this.#role.leadership?.leader ?? null,
      serve: (connection, access) => this.#clients.serveOperator(connection, access),
      transferMastership: (to) => this.#transferMastership(to),
    });
    this.#services.requests.closeReplaced.serve((key) => this.#clients.jmsReconnects.closeHere(key));
    this.appliedSettings.begin(this.log.status);
    if (options.alarms !== undefined) {
      this.#services.alarms.start();
      this.#services.history.start();
    }
    events.watch(this.#log, this.#services);
  }

  async stop(): Promise<void> {
    if (this.#stopping) return;
    this.#stopping = true;
    const startMs = this.#options.clock.monotonicMs();

    // The node takes no new work.
    this.#services?.stop();
    await this.#clients.close();
    this.#runner.stopReading();

    // Another member takes over while this one still runs, so that the cluster need not wait for an election.
    const isLeader = this.#role.leadership?.role === 'leader';
    if (isLeader && this.#countMembersOfServingSite() > 1) await this.#transferMastership(null);

    // The current master answers the clients' outstanding requests and returns their unacknowledged messages to the
    // queues.
    await this.#runner.waitUntilAnswered(answersWaitMs);
    await this.#clients.finishConnections(startMs);
    await this.#runner.closeSessions(returnsWaitMs);

    // The parts close, and those that propose entries do so before the log.
    this.#services?.nodeLinks.end('this node is stopping');
    this.#runner.close();
    await this.#services?.history.closed();
    await this.#spool.settled();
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

  #countMembersOfServingSite(): number {
    return this.log.status.members.filter(({ part }) => part !== 'standby').length;
  }

  /** Standby members come last, because they serve clients only after a takeover. */
  #listenersOfOtherMembers(): ReturnType<ReplicatedLog['aboutMember']>[] {
    const others = this.log.status.members.filter(({ id }) => id !== this.#options.node);
    const serving = others.filter(({ part }) => part !== 'standby');
    const standby = others.filter(({ part }) => part === 'standby');
    return [...serving, ...standby].map(({ id }) => this.log.aboutMember(id));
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
      leadership: this.#role.leadership,
      connections: this.#clients.connections.open,
      producers: this.producers,
      droppedReplies: this.#broker.replica.droppedReplies,
      failover: this.#clients.failover(),
      waiting: this.#role.findMasterWait(this.log),
      disk: usage && { ...usage, storeBytes: this.#broker.replica.storeBytes, softLimitBytes, hardLimitBytes },
      leaders: this.log.leaders.terms,
    });
  }

  get isBehind(): boolean {
    return this.log.isBehind;
  }

  logStatus(): ReturnType<RunningNode['logStatus']> {
    return this.log.status;
  }

  async explain(
    subject: string,
    isVisible?: (queue: string) => boolean,
    inQueue?: string,
  ): Promise<Explanation | null> {
    return this.services.explainer.explain(subject, isVisible, inQueue);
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
    const { status, replica, expiredMessages } = this.#broker;
    const { connections, budget } = this.#clients;
    return {
      counts,
      times,
      amounts: status.messageTotals,
      stateBytes: replica.state.costs.memoryBytes,
      duplicateWindowMs: status.duplicateWindowMs,
      expired: expiredMessages,
      refused: { connections: connections.refused, halfSent: budget.refused },
    };
  }

  async members(): Promise<MembersAnswer> {
    const { overview, nodeDetails, alarms } = this.services;
    const [view, versions, details, raised] = await Promise.all([
      this.log.members.view(),
      overview.versions(),
      nodeDetails(),
      alarms.list(),
    ]);
    const answer = membersAnswer(view, versions, this.status());
    return withConnectionAlarms(withDetails(answer, details), raised.items);
  }

  async changeMembers(change: MembersChange): Promise<MemberChangeResult> {
    const { cluster } = this.#options;
    const authenticatesMembers = cluster.secret !== null || Boolean(cluster.tls);
    const request = membershipChange(change, this.log.status, authenticatesMembers);
    const isRefused = 'why' in request;
    if (isRefused) return request;
    const obstacle = request.addresses === undefined ? null : refuseMove(change.id, await this.log.members.view());
    if (obstacle !== null) return obstacle;
    return withRemovalAdvice(await this.log.members.change(request), change, this.log.status.members);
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
    const inCluster = readiness(this.log.status, this.#role.leadership, {
      ...this.#options,
      knowsSettings: this.appliedSettings.isKnown,
      waiting: this.#role.findMasterWait(this.log),
    });
    if (!inCluster.ready) return inCluster;
    const { whyClosed } = this.#clients;
    if (whyClosed !== null) return { ready: false, reason: whyClosed };
    return inCluster;
  }

  onFailure(listener: (error: Error) => void): void {
    this.log.onFailure(listener);
    void this.#clients.startFailure.then(listener);
  }

  onRoleChange(listener: (role: NodeRole, master: NodeId | null) => void): void {
    this.#role.onChange(listener);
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
}
