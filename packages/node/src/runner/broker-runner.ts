import type { MasterWait } from '@lockstep/api';
import { branchPartsLevel } from '@lockstep/core';
import type {
  AdvisoryEvent,
  Broker,
  BrokerEffect,
  BrokerPort,
  DestinationPolicy,
  DestinationSendStatus,
  Request,
  SessionEndpoint,
} from '@lockstep/core';
import { TurnList, WakeTimer } from '@lockstep/kernel';
import type { InputScheduler, LogPosition, NodeId, SessionId, TurnTask } from '@lockstep/kernel';
import type { CommittedCommand, LeadershipState, LivePositionSource, PayloadRead } from '@lockstep/raft-log';

import { ClientSessions } from '../clients/client-sessions.ts';
import { EffectDelivery } from './effect-delivery.ts';
import { MasterService } from '../master/master-service.ts';
import { MasterConnection } from '../master/master-connection.ts';
import { MemoryPressure } from '../memory/memory-pressure.ts';
import type { MemoryOptions } from '../memory/memory-pressure.ts';
import type { OutputPoolOptions } from '../memory/output-pool.ts';
import { StallDetector } from './stall-detector.ts';
import { noDestination, PausedReaders } from './paused-readers.ts';
import type { RunnerOptions } from './runner-options.ts';
import { Traffic } from '../watch/traffic.ts';

/**
 * The changes that applied commands may make in one turn (`Replica.changeCount`); a single command may exceed this
 * number. About 3 ms of CPU time, and several times as much in a process that has just started.
 */
const changesPerTurn = 2500;

/**
 * There is no event for a majority that responds again or a slow disk that has caught up. While something waits for one
 * of these conditions, turns run at this interval.
 */
const recheckMs = 20;

export interface BrokerRunnerOptions extends RunnerOptions {
  /**
   * Distributes the turns of the event loop among the node's clients. Work that concerns all sessions takes several
   * turns.
   */
  readonly turns: Pick<InputScheduler, 'runClose'>;
  readonly output: OutputPoolOptions;
  readonly memory: MemoryOptions;
  /** The node has begun or ceased to be able to serve clients: a master has accepted it, and it is not stalled. */
  readonly onServing?: (isServing: boolean) => void;
  /** See `BrokerOptions.checksInvariants`. */
  readonly checksInvariants?: boolean;
}

/**
 * Connects the node's sessions, its broker, the master and the replicated log, in turns of the event loop. Requests,
 * applied commands and messages from the master produce effects. At the end of the turn:
 * - the broker proposes commands and, on the master, dispatches messages;
 * - the nodes' messages to each other are passed on;
 * - each session receives its effects, with message bodies read from the log;
 * - each session and each channel with output writes once.
 */
export class BrokerRunner implements BrokerPort {
  readonly sessions: ClientSessions;
  readonly traffic: Traffic;
  readonly masterService: MasterService;
  readonly memory: MemoryPressure;
  isStarting = true;
  /** The size of all commands that this process has applied. */
  appliedBytes = 0;
  readonly #options: BrokerRunnerOptions;
  readonly #broker: Broker;
  readonly #delivery: EffectDelivery;
  readonly #masterConnection: MasterConnection;
  readonly #stallDetector: StallDetector;
  #effects: BrokerEffect[] = [];
  #spareEffects: BrokerEffect[] = [];
  #isStopping = false;
  #isServing = false;
  /** A master has accepted this node, which has not applied enough of the log since then to serve clients. */
  #isCatchingUp = false;
  #isTurnRequested = false;
  #isNextTurnRequested = false;
  readonly #wakeTimer: WakeTimer;
  readonly #pausedReaders = new PausedReaders({
    isAccepting: () => this.isAccepting,
    isFull: (destination) =>
      destination === noDestination ? this.checkMemory() !== null : this.sendStatusOf(destination)?.isFull === true,
  });
  /** The callers of `#waitUntil`: their callbacks, by their conditions. */
  readonly #conditions = new Map<() => boolean, () => void>();
  readonly #waiters = {
    hasWork: false,
    flush: (): void => {
      for (const [isMet, end] of this.#conditions) if (isMet()) end();
      this.#waiters.hasWork = this.#conditions.size > 0;
    },
  };
  /** The parts with work for the end of a turn. */
  readonly #turnEnd: TurnList;

  constructor(options: BrokerRunnerOptions) {
    this.#options = options;
    const { clock, broker, logger } = options;
    this.#broker = broker;
    this.#turnEnd = new TurnList(options.checksInvariants ?? false);
    this.#turnEnd.setOrder([this.#pausedReaders, this.#waiters]);
    this.traffic = new Traffic(clock, broker.time);
    const { wake } = this;
    this.#wakeTimer = new WakeTimer(clock, wake);
    this.sessions = new ClientSessions({
      clock,
      traffic: this.traffic,
      turns: options.turns,
      endSession: (session) => {
        broker.edge.handle({ type: 'endSession', session, how: 'clean' }, this.#effects);
        wake();
      },
      onRemoved: (outbox) => this.#delivery.removeSession(outbox),
      publishAdvisory: (event) => this.publishAdvisory(event),
    });
    this.masterService = new MasterService(options, wake);
    this.#masterConnection = new MasterConnection(options, {
      onConnected: () => this.#handleMasterConnected(),
      onOutageTimeout: () => this.#disconnectClients('no master'),
      onDisconnected: () => this.#handleMasterLost(),
      onCheck: () => this.#checkLog(),
      onMessage: (message) => {
        broker.edge.handleMasterMessage(message, this.#effects);
        if (message.type === 'attached') this.#handleAcceptance();
        wake();
      },
    });
    this.#delivery = new EffectDelivery(
      { ...options, sessions: this.sessions, traffic: this.traffic, wake },
      options.output,
    );
    this.memory = new MemoryPressure({
      ...options.memory,
      clock,
      logger,
      broker,
      outboxes: this.sessions.outboxes,
      pool: this.#delivery.pool,
      wake: (effects) => {
        for (const effect of effects) this.#effects.push(effect);
        this.#delivery.activateBlocked();
        wake();
      },
    });
    this.#stallDetector = new StallDetector({
      clock,
      waitMs: options.masterWaitMs,
      // A witness has no state, so its attachment never completes.
      isWaiting: () => broker.edge.waitsForApply && !options.log().isWitness,
      appliedIndex: () => broker.replica.applied,
      onStalled: () => this.#disconnectClients('this node is behind the master and makes no progress'),
    });
  }

  attach(session: SessionId, endpoint: SessionEndpoint): void {
    this.sessions.add(session, endpoint);
  }

  /** The client has received part of its output, so more messages may fit. */
  notifyOutputDrained(session: SessionId): void {
    this.#delivery.handleOutputSent(session);
  }

  submit(request: Request): void {
    this.traffic.countRequest(request, this.sessions.outboxes);
    this.#broker.edge.handle(request, this.#effects);
    if (request.type === 'endSession') this.sessions.remove(request.session);
    this.wake();
  }

  releaseCopies(session: SessionId, subscription: number, tags: readonly number[]): boolean {
    return this.#broker.edge.releaseCopies(session, subscription, tags);
  }

  get isAccepting(): boolean {
    return !this.#isStopping && !this.isStalled && this.#broker.edge.isAccepting;
  }

  get blockedReason(): string {
    if (this.#isStopping) return 'this node is stopping';
    return this.isStalled ? 'this node is behind the master, and gets no further' : this.#broker.edge.blockedReason;
  }

  /**
   * This node is connected to the master but has made no progress for too long. Its clients should connect to another
   * node.
   */
  get isStalled(): boolean {
    return this.#stallDetector.isStalled;
  }

  callWhenAccepting(endpoint: SessionEndpoint): void {
    this.#pausedReaders.waitForAccepting(endpoint);
    this.wakeFor(this.#pausedReaders);
  }

  checkMemory(): string | null {
    this.memory.update();
    return this.memory.waitReason;
  }

  callWhenMemoryFree(endpoint: SessionEndpoint): void {
    this.callWhenNotFull(endpoint, noDestination);
  }

  get appliedPosition(): number {
    const { offsets, applied } = this.#broker.replica;
    return offsets.offsetOf(applied);
  }

  policyOf(destination: string): DestinationPolicy {
    return this.#broker.edge.policyOf(destination);
  }

  get hasQueueLimits(): boolean {
    return this.#broker.edge.hasQueueLimits;
  }

  sendStatusOf(destination: string): DestinationSendStatus | null {
    return this.#broker.edge.sendStatusOf(destination);
  }

  readonly durableChange: BrokerPort['durableChange'] = (...args) => this.#broker.edge.durableChange(...args);

  readonly isStream = (queue: string): boolean => this.#broker.edge.isStream(queue);

  readonly scheduleDigestOf: BrokerPort['scheduleDigestOf'] = (destination, name) =>
    this.#broker.replica.scheduleDigestOf(destination, name);
  readonly separateDurablesOf: BrokerPort['separateDurablesOf'] = (queue) =>
    this.#broker.replica.separateDurablesOf(queue);
  readonly findTemporary: BrokerPort['findTemporary'] = (destination, login) =>
    this.#broker.replica.findTemporary(destination, login);

  get isAtMaster(): boolean {
    return this.#masterConnection.isHere && this.#broker.edge.isAccepted;
  }

  get branches(): BrokerPort['branches'] {
    return this.#broker.replica.branches;
  }

  get recordsBranchParts(): boolean {
    return this.#options.log().level >= branchPartsLevel;
  }

  needsLiteralName(destination: string): boolean {
    return this.#broker.edge.needsLiteralName(destination);
  }

  callWhenNotFull(endpoint: SessionEndpoint, destination: string): void {
    this.#pausedReaders.waitForQueue(endpoint, destination);
    this.#turnEnd.add(this.#pausedReaders);
  }

  /** How long this node has been without a connection to a master; null while it has one. */
  get masterOutage(): Omit<MasterWait, 'clients'> | null {
    return this.#masterConnection.outage;
  }

  /** See `MasterConnection.unreachedMaster`. */
  get unreachedMaster(): NodeId | null {
    return this.#masterConnection.unreachedMaster;
  }

  /**
   * On the master: sets how many bytes of one node's SENDs may be in flight, and the reason for a reduced limit. An
   * empty reason means the normal limit.
   */
  limitWindow(bytes: number, reason: string): void {
    this.masterService.limitWindow(bytes, reason);
    const event = reason === '' ? 'stopped' : 'started';
    this.publishAdvisory({ kind: 'FULL', destination: null, details: { event, usageName: 'disk', reason } });
  }

  /**
   * Applies committed commands in order and returns how many. The resulting effects reach this node's sessions at the
   * end of the turn.
   */
  apply(commands: readonly CommittedCommand[], records: LivePositionSource): number {
    const changesLimit = this.#broker.replica.changeCount + changesPerTurn;
    let applied = 0;
    while (applied < commands.length && this.#broker.replica.changeCount < changesLimit) {
      const { position, payload } = commands[applied++]!;
      this.appliedBytes += payload.length;
      this.#broker.apply(position, payload, records, this.#effects);
    }
    this.#stallDetector.notifyProgress();
    this.wake();
    return applied;
  }

  /** Passes on records that the broker requested with `BrokerOptions.records`. */
  recordsRead(positions: readonly LogPosition[], read: readonly PayloadRead[]): void {
    this.#broker.master?.recordsRead(
      positions,
      read.map((record) => (typeof record === 'string' ? null : record)),
    );
    this.wake();
  }

  /** The replicated state has been replaced by a snapshot. */
  restored(effects: readonly BrokerEffect[]): void {
    for (const effect of effects) this.#effects.push(effect);
    this.#stallDetector.notifyProgress();
    this.wake();
  }

  leadershipChanged(leadership: Pick<LeadershipState, 'leading' | 'leader'>): void {
    if (!leadership.leading) this.masterService.resign();
    else if (!this.#broker.isMaster) this.masterService.lead();
    this.#masterConnection.leadershipChanged(leadership);
    this.#turnEnd.addAll();
    this.wake();
  }

  /** Stops reading from clients, and delivering from queues. Requests that have already been read are still answered. */
  stopReading(): void {
    this.#isStopping = true;
    this.#delivery.stop();
  }

  /** Resolves when all requests of clients have been answered, or after `boundMs`. */
  waitUntilAnswered(boundMs: number): Promise<void> {
    return this.#waitUntil(() => this.#broker.edge.outstanding === 0, boundMs);
  }

  /** Resolves when this node has applied what its sessions have requested so far, or after `boundMs`. */
  waitUntilApplied(boundMs: number): Promise<void> {
    let isApplied: (() => boolean) | null = null;
    // The settlements of this turn are proposed only at its end.
    return this.#waitUntil(() => (isApplied ??= this.#broker.edge.watchProposals())(), boundMs);
  }

  /** Tests the condition at the end of each turn. */
  #waitUntil(isMet: () => boolean, boundMs: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        this.#conditions.delete(isMet);
        resolve();
      };
      const timer = this.#options.clock.setTimer(boundMs, end);
      this.#conditions.set(isMet, end);
      this.wakeFor(this.#waiters);
    });
  }

  /**
   * Closes all sessions. Resolves when their unacknowledged messages are back in the queues, or `boundMs` after the
   * last session is closed.
   */
  async closeSessions(boundMs: number): Promise<void> {
    this.sessions.closeAll();
    await new Promise<void>((resolve) => this.#options.turns.runClose(resolve));
    await this.waitUntilAnswered(boundMs);
  }

  /** Closes all sessions and the connection to the master. */
  close(): void {
    for (const session of [...this.sessions.outboxes.keys()]) this.sessions.close(session);
    this.#masterConnection.close();
    this.masterService.resign();
    this.#wakeTimer.cancel();
    this.memory.close();
    this.#delivery.stop();
    this.#stallDetector.reset();
  }

  #handleMasterConnected(): void {
    this.#stallDetector.reset();
    this.#broker.edge.attach(this.#effects);
    this.wake();
  }

  /**
   * A master that does not hear this node through the log sends it no entries, and drops each of its channels before the
   * first periodic check. So each acceptance counts as a check too.
   */
  #handleAcceptance(): void {
    this.#isCatchingUp = !this.#broker.edge.isAccepted;
    this.#checkLog();
  }

  #checkLog(): void {
    const { isPending, steps } = this.#options.log().progress;
    const wasStalled = this.isStalled;
    this.#stallDetector.checkLog({ isPending: isPending || this.#isCatchingUp, steps });
    if (wasStalled && !this.isStalled) this.wake();
  }

  #handleMasterLost(): void {
    this.#broker.edge.detach(this.#effects);
    this.#stallDetector.reset();
    this.masterService.handleNodeDetached(this.#options.node);
    this.wake();
  }

  /** The permissions of users have changed. Each session is told in this turn or in one of the next. */
  accessChanged(): void {
    const { outboxes } = this.sessions;
    this.#broker.edge.noteAccessChange();
    for (const { session, endpoint } of outboxes.values()) {
      this.#options.turns.runClose(() => {
        if (outboxes.has(session)) endpoint.recheckAccess();
        this.#broker.edge.recheckAccess(session);
        this.wake();
      });
    }
  }

  #disconnectClients(reason: string): void {
    this.#reportServing();
    const { masterWaitMs, logger } = this.#options;
    const clients = this.sessions.outboxes.size;
    if (clients === 0) return;
    logger.warn(`${reason} for ${masterWaitMs} ms: closed the client connections`, { clients });
    this.#broker.edge.closeTopicSubscribers(reason, this.#effects);
    this.#runTurn();
    this.sessions.closeAll();
  }

  #reportServing(): void {
    const { isAccepted } = this.#broker.edge;
    if (isAccepted) this.#isCatchingUp = false;
    const isServing = isAccepted && !this.isStalled;
    if (isServing === this.#isServing) return;
    this.#isServing = isServing;
    this.#options.onServing?.(isServing);
  }

  /** Publishes an advisory to its subscribers. */
  publishAdvisory(event: AdvisoryEvent): void {
    this.#broker.edge.publishAdvisory(event);
    this.wake();
  }

  /** Requests a turn because there is new input for the broker. */
  readonly wake = (): void => {
    if (this.#isTurnRequested) return;
    this.#isTurnRequested = true;
    this.#options.clock.atTurnEnd(this.#endTurn);
  };

  readonly #endTurn = (): void => {
    this.#isTurnRequested = false;
    this.#runTurn();
  };

  /** Continues in the next turn of the event loop, so that input that has arrived meanwhile is processed first. */
  #requestNextTurn(): void {
    if (this.#isNextTurnRequested) return;
    this.#isNextTurnRequested = true;
    this.#options.clock.atNextTurn(() => {
      this.#isNextTurnRequested = false;
      this.#broker.beginTurn();
      this.wake();
    });
  }

  /** Requests a turn, at whose end the part does its work. */
  wakeFor(part: TurnTask): void {
    this.#turnEnd.add(part);
    this.wake();
  }

  /** Names the node's links, which do their work after the broker's. */
  setLinks(links: TurnTask): void {
    this.#turnEnd.setOrder([links, this.#pausedReaders, this.#waiters]);
  }

  #runTurn(): void {
    // An entry of another master has been applied, so this node is no longer the master, even if Raft has not reported
    // it yet.
    if (this.masterService.isDeposed) this.leadershipChanged({ leading: false, leader: null });
    this.memory.update();
    const broker = this.#broker;
    const { master } = broker;
    const leading = master !== null && this.#options.log().leading;
    const needsRecheck = master !== null && this.masterService.updateWindow(master, leading);
    // A session may make new requests when it receives effects, for example to settle what it has written. Repeat until
    // there are no more effects.
    do {
      do broker.flush(this.#effects, leading, this.#sendToMaster);
      while (this.#sendToNodes());
      const effects = this.#effects;
      this.#effects = this.#spareEffects;
      broker.edge.holdsBack = this.#masterConnection.mayHaveLostLease();
      this.#delivery.deliver(effects);
      if (broker.edge.hasHeldBack) this.#masterConnection.renewLease();
      effects.length = 0;
      this.#spareEffects = effects;
    } while (this.#effects.length > 0);
    this.#delivery.flush();
    this.traffic.endTurn();
    if (master === null) this.#masterConnection.flush();
    else this.masterService.flush();
    this.#turnEnd.run();
    this.#stallDetector.startChecks();
    this.#reportServing();
    if (broker.needsTurn) this.#requestNextTurn();
    this.#wakeTimer.schedule(needsRecheck ? Math.min(recheckMs, broker.nextTimerMs) : broker.nextTimerMs);
  }

  /** Passes on the master's messages. Returns true if this node has answered them, so that the master has new work. */
  #sendToNodes(): boolean {
    const { edge, master } = this.#broker;
    if (master === null) return false;
    let hasReceived = false;
    for (const [to, messages] of master.takeMessages()) {
      if (to !== this.#options.node) this.masterService.send(to, messages);
      else if (this.#masterConnection.isHere) {
        hasReceived = true;
        for (const message of messages) edge.handleMasterMessage(message, this.#effects);
      }
    }
    if (hasReceived) edge.flush(this.#effects);
    return hasReceived && this.#sendToMaster();
  }

  /** Returns true if there were messages for the master. */
  readonly #sendToMaster = (): boolean => {
    const messages = this.#broker.edge.takeMessages();
    if (messages.length === 0) return false;
    if (!this.#masterConnection.isHere) this.#masterConnection.send(messages);
    else if (!this.masterService.handleNodeMessages(this.#options.node, messages)) this.#masterConnection.reset();
    return true;
  };
}
