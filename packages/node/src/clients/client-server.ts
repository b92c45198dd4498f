import { BlockedProducers } from '@lockstep/core';
import type { AccessControl, ManagementSource, StatisticsSource } from '@lockstep/core';
import { InputBudget, memorySteps } from '@lockstep/kernel';
import type { Connection, InputScheduler, Random, SessionId, Timer } from '@lockstep/kernel';
import { OpenWireConnection } from '@lockstep/openwire-server';
import type { ReplicatedLogStatus } from '@lockstep/raft-log';
import {
  ConnectionCount,
  defaultFlowOptions,
  GroupedTimers,
  RestrictedUsers,
  StompConnection,
} from '@lockstep/stomp-server';
import type { IncomingLink, MasterQuestions, SessionIds } from '@lockstep/stomp-server';

import { ClientListeners, formatAddresses } from './client-listeners.ts';
import { advertisedAddress, failoverUri, listenerUris, speaksStomp } from './failover-uri.ts';
import { JmsReconnects } from './jms-reconnects.ts';
import { OpenWireClients } from './openwire-clients.ts';
import type { OpenWireParts } from './openwire-clients.ts';
import { ProtocolDetector } from './protocol-detector.ts';
import { listenerProtocols } from '../assembly/node-options.ts';
import { unfitFor } from '../status/node-status.ts';
import type { ListenerGroup } from './failover-uri.ts';
import type { JmsReconnectsParts } from './jms-reconnects.ts';
import type { OpenListeners } from './client-listeners.ts';
import type { BrokerRunner } from '../runner/broker-runner.ts';
import type { BrokerNodeOptions, ListenerKind, ListenerOptions } from '../assembly/node-options.ts';
import type { BoundListener } from '../assembly/running-node.ts';
import type { HostLimits } from '../limits/host-limits.ts';

/**
 * How long a stop waits for a consumer that has unread output and sends nothing. After the process has exited, the
 * operating system still delivers the output that it has accepted.
 */
const quietReadersWaitMs = 5000;
/**
 * How long a stop waits for a consumer that sends heart-beats or frames. After the process has exited, the consumer's
 * next bytes would make the operating system reset the connection, and discard the unread output.
 */
const sendingReadersWaitMs = 25_000;
const readersCheckMs = 1000;

/** How long a connection above the limit stays open before it is closed. */
const excessWaitMs = 1500;

/**
 * A client that connects while memory is short must subscribe or send within this time. Otherwise it is closed, because
 * the node then admits only a few connections, and workers need them to drain the queues.
 */
const spareIdleMs = 5000;

/** What a connection takes outside the heap and its buffers: in libuv, in OpenSSL, or in a client thread. */
const transportBytes: Readonly<Record<ListenerKind, number>> = {
  stomp: 2048,
  ws: 8192,
  stomps: 65_536,
  wss: 73_728,
  openwire: 2048,
  openwires: 65_536,
};

export interface ClientServerParts extends Pick<OpenWireParts, 'run' | 'runs'> {
  readonly runner: BrokerRunner;
  readonly turns: InputScheduler;
  readonly hostLimits: HostLimits;
  readonly sessionIds: SessionIds;
  /** The `listenerUris` of the other members; null for those that have not been heard. */
  readonly otherListeners: () => readonly (string | null)[];
  readonly statistics: () => StatisticsSource;
  readonly management: () => ManagementSource;
  readonly master: MasterQuestions;
  readonly requests: JmsReconnectsParts['requests'];
  /** Another broker has connected as a link. */
  readonly onLink: (link: IncomingLink) => void;
}

const plainListener: ListenerGroup = { kind: 'stomp' };

/** Serves this node's clients: the listeners, and a `StompConnection` for each client. */
export class ClientServer {
  readonly connections: ConnectionCount;
  readonly budget: InputBudget;
  /** Clients whose frames are held back. */
  readonly producers: BlockedProducers;
  readonly jmsReconnects: JmsReconnects;
  readonly openWire: OpenWireClients;
  readonly #options: BrokerNodeOptions;
  readonly #parts: ClientServerParts;
  readonly #listeners: ClientListeners;
  readonly #heartBeatTimers: GroupedTimers;
  readonly #secrets: Random;
  readonly #restrictedUsers: RestrictedUsers;
  readonly #detector: ProtocolDetector;
  readonly #accessControls = new Map<ListenerOptions, AccessControl>();
  /** The failover URIs of this turn, in which many clients may connect. */
  readonly #failovers = new Map<ListenerGroup, string>();
  readonly #open = new Set<StompConnection>();
  /** Set while `finishConnections` waits. */
  #onClosed: ((connection: StompConnection) => void) | null = null;
  #reportedUnfitReason: string | null = null;
  /** Whether the node's role lets it serve clients. */
  #takesClients = true;
  /**
   * False while `portsWithoutMaster: closed` keeps the ports closed for lack of a master. That option is for client
   * libraries that crash if a CONNECT gets no answer.
   */
  #hasMaster: boolean;
  #outageTimer: Timer | null = null;
  #isClosed = false;
  /** Until its listeners open for the first time, the node is starting. Null afterwards. */
  #failStart: ((error: Error) => void) | null = null;
  /**
   * Resolves if another program has taken a port between the node's check of the port and the opening of its listener.
   */
  readonly startFailure: Promise<Error> = new Promise((resolve) => (this.#failStart = resolve));

  constructor(options: BrokerNodeOptions, parts: ClientServerParts) {
    this.#options = options;
    this.#parts = parts;
    this.#hasMaster = !this.#closesPorts;
    const { network, clock, log, listeners, limits, access } = options;
    const { memory } = parts.runner;
    this.connections = new ConnectionCount(limits.connections, () => memory.refusesConnections());
    this.budget = new InputBudget(limits.halfSentBytes);
    this.producers = new BlockedProducers(clock, log);
    this.#heartBeatTimers = new GroupedTimers(clock);
    this.#restrictedUsers = new RestrictedUsers(clock, log);
    this.jmsReconnects = new JmsReconnects({ runner: parts.runner, requests: parts.requests, log });
    this.openWire = new OpenWireClients(options, {
      reconnects: this.jmsReconnects,
      run: parts.run,
      runs: parts.runs,
      takesClients: () => this.#takesClients && !this.#isClosed,
      budget: this.budget,
      heartBeatTimers: this.#heartBeatTimers,
      listeners: () => this.listeners,
    });
    this.#detector = new ProtocolDetector(clock, limits.connectMs);
    this.#secrets = options.random.fork('temporary destinations');
    this.#listeners = new ClientListeners({
      network,
      clock,
      listeners,
      excessWaitMs,
      count: this.connections,
      budget: this.budget,
      onBindFailed: (error) =>
        this.#failStart === null
          ? log.error(`clients can't connect to this node: ${error.message}`)
          : this.#failStart(error),
      accept: (connection, release, by) => this.#accept(connection, release, by),
    });
    if (access === undefined) return;
    for (const listener of listeners) {
      const { anonymous = false, kind } = listener;
      this.#accessControls.set(listener, access.forListener({ anonymous, listener: kind }));
    }
    access.onChange(() => parts.runner.accessChanged());
  }

  /**
   * Checks that all addresses can be bound, and opens the listeners that need not wait for a master.
   * @throws NetworkError (as rejection) if an address can't be bound.
   */
  open(): Promise<void> {
    return this.#listeners.open(this.#wantedListeners);
  }

  /** Opens the listeners of a node that is about to elect itself, so that they are open when it has started. */
  async openAsOnlyMember(): Promise<Error | null> {
    if (!this.#closesPorts) return null;
    this.#hasMaster = true;
    return Promise.race([this.startFailure, this.#updateListeners().then(() => null)]);
  }

  /** Why a client cannot connect although the node has a master; null: all listeners are open. */
  get whyClosed(): string | null {
    const { areAllOpen, obstacle } = this.#listeners;
    if (areAllOpen) return null;
    return `the ports for clients are closed: ${obstacle ?? 'this node has not caught up with the master yet'}`;
  }

  /** The node has begun or ceased to be able to serve clients. */
  handleServing(isServing: boolean): void {
    if (!this.#closesPorts || this.#isClosed) return;
    const { clock, cluster, log } = this.#options;
    const setHasMaster = (hasMaster: boolean): void => {
      if (!hasMaster && this.#hasMaster && this.#takesClients)
        log.warn('this node refuses new clients until it follows a master again');
      this.#hasMaster = hasMaster;
      void this.#updateListeners();
    };
    this.#outageTimer?.cancel();
    if (isServing || this.#parts.runner.isStalled) return setHasMaster(isServing);
    // The node has lost its master, and closes its connections after `masterWaitMs`. Their clients then reconnect at
    // once, and must find the ports closed, so the ports close after half that time.
    this.#outageTimer = clock.setTimer(cluster.masterWaitMs / 2, () => setHasMaster(false));
  }

  get #closesPorts(): boolean {
    return this.#options.cluster.portsWithoutMaster === 'closed';
  }

  get #wantedListeners(): OpenListeners {
    if (!this.#takesClients) return 'none';
    return this.#hasMaster ? 'all' : 'unnamed';
  }

  async #updateListeners(): Promise<void> {
    await this.#listeners.allow(this.#wantedListeners);
    if (!this.#takesClients || this.#listeners.areAllOpen) this.#failStart = null;
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#outageTimer?.cancel();
    this.#detector.closeSilent();
    return this.#listeners.close();
  }

  /**
   * Ends all sessions in order, and resolves when the clients that could lose messages have closed their connections.
   * Closes those that take too long since `stopStartMs`.
   */
  async finishConnections(stopStartMs: number): Promise<void> {
    const { turns } = this.#parts;
    const { clock, log } = this.#options;
    for (const connection of this.#open) turns.runClose(() => connection.finish());
    await new Promise<void>((resolve) => turns.runClose(resolve));
    const reading = new Set([...this.#open].filter((connection) => connection.hasUnrepeatableOutput));
    for (let afterMs = quietReadersWaitMs; reading.size > 0; afterMs += readersCheckMs) {
      await this.#untilClosed(reading, Math.max(0, stopStartMs + afterMs - clock.monotonicMs()));
      const sending = [...reading].filter((connection) => connection.keepsSending);
      const awaited = new Set(afterMs < sendingReadersWaitMs ? sending : []);
      if (sending.length > awaited.size) {
        const messages = sending.reduce((sum, { messagesAtStake }) => sum + messagesAtStake, 0);
        const fields = { connections: sending.length, firstClient: sending[0]!.client, messages };
        log.warn(
          'the stop cannot wait longer for slow consumers, which may lose messages: let them use ack:client',
          fields,
        );
      }
      for (const connection of reading) {
        if (awaited.has(connection)) continue;
        reading.delete(connection);
        turns.runClose(() => connection.destroy());
      }
    }
  }

  /** Removes connections from the set as they close. Resolves when it is empty, or after `boundMs`. */
  #untilClosed(connections: Set<StompConnection>, boundMs: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#options.clock.setTimer(boundMs, resolve);
      this.#onClosed = (connection) => {
        if (!connections.delete(connection) || connections.size > 0) return;
        timer.cancel();
        resolve();
      };
    });
  }

  get listeners(): readonly BoundListener[] {
    const { listeners, hostName } = this.#options;
    return listeners.map(({ kind, listen, advertise, network, detectOpenWire }, i) => {
      const bound = this.#listeners.addresses[i] ?? listen;
      const advertised = advertisedAddress(bound, advertise, hostName);
      return { kind, bound, advertised, ...(network && { network }), ...(detectOpenWire && { detectOpenWire }) };
    });
  }

  /** The failover URI for clients of that listener; by default of the first one for STOMP. */
  failover(listener: ListenerGroup = this.#options.listeners.find(speaksStomp) ?? plainListener): string {
    return failoverUri(listener, listenerUris(this.listeners), this.#parts.otherListeners());
  }

  #failoverOfTurn(listener: ListenerGroup): string {
    if (this.#failovers.size === 0) this.#options.clock.atTurnEnd(() => this.#failovers.clear());
    return this.#failovers.getOrInsertComputed(listener, () => this.failover(listener));
  }

  /**
   * Opens or closes the listeners. A witness has no state from which to serve clients, and a removed node has no
   * master. A slave serves clients unless the configuration forbids it. `isLeaving`: the caller ends the sessions.
   */
  update(status: ReplicatedLogStatus | null, isLeading: boolean, isLeaving = false): void {
    const { slaveClients, log } = this.#options;
    const unfit = unfitFor(status);
    if (unfit !== null && unfit !== this.#reportedUnfitReason)
      log.info(`this node is ${unfit} and serves no clients on ${formatAddresses(this.#listeners.addresses)}`);
    const isPromoted = unfit === null && this.#reportedUnfitReason !== null;
    this.#reportedUnfitReason = unfit;
    // This node has just become the master, or ceased to be a standby member. Its listeners open at once: as in a
    // fail-over, a CONNECT can wait until the node has attached.
    if (!this.#hasMaster && (isLeading || isPromoted)) {
      this.#hasMaster = true;
      this.handleServing(false);
    }
    this.#takesClients = unfit === null && (slaveClients === 'serve' || isLeading);
    void this.#updateListeners();
    if (!this.#takesClients) this.#detector.closeSilent();
    if (!this.#takesClients && !isLeaving) this.#parts.runner.sessions.closeAll();
  }

  #accept(connection: Connection, release: () => void, by: ListenerOptions): void {
    const { runner, hostLimits } = this.#parts;
    const control = this.#accessControls.get(by);
    const guarded = control && hostLimits.guard(control);
    runner.memory.addTransportBytes(transportBytes[by.kind]);
    const onClosed = (): void => {
      runner.memory.addTransportBytes(-transportBytes[by.kind]);
      guarded?.release();
      release();
    };
    if (by.detectOpenWire !== true) return this.#serve(connection, onClosed, by, guarded);
    const forJms: ListenerGroup = { kind: listenerProtocols[by.kind].hasTls ? 'openwires' : 'openwire' };
    const serve = (detected: Connection, isOpenWire: boolean): void =>
      this.#serve(detected, onClosed, isOpenWire ? forJms : by, guarded);
    this.#detector.detect(connection, serve, onClosed);
  }

  /** Serves a connection within the process, on which the admin API sends an operator's message. */
  serveOperator(connection: Connection, access: AccessControl): void {
    this.#serve(connection, () => {}, null, access);
  }

  /**
   * `listener`: the listener whose failover URI the client gets; null for an operator. `access`: absent if the client
   * may do everything.
   */
  #serve(connection: Connection, onClosed: () => void, listener: ListenerGroup | null, access?: AccessControl): void {
    if (listener === null || speaksStomp(listener))
      return void this.#startSession(connection, onClosed, listener, access);
    const start = (translated: Connection, onEnded: () => void, guarded: AccessControl): StompConnection =>
      this.#startSession(translated, onEnded, listener, guarded);
    this.openWire.serve(connection, onClosed, start, access);
  }

  #startSession(
    connection: Connection,
    onClosed: () => void,
    listener: ListenerGroup | null,
    access?: AccessControl,
  ): StompConnection {
    const group = listener ?? plainListener;
    const { kind } = group;
    const { broker, limits, clock, log, version } = this.#options;
    const { runner, turns, sessionIds, statistics, management, master, onLink } = this.#parts;
    const session = sessionIds.next();
    const isStomp = speaksStomp(group);
    const served: StompConnection = new StompConnection(connection, runner, {
      session,
      secrets: this.#secrets,
      isOperator: listener === null,
      usesTls: listenerProtocols[kind].hasTls,
      translatedFrom: isStomp ? undefined : listenerProtocols[kind].protocol,
      countReleased: connection instanceof OpenWireConnection ? () => connection.countReleased() : undefined,
      self: { broker, server: `lockstep/${version}`, failover: () => this.#failoverOfTurn(group) },
      limits: isStomp ? limits : this.openWire.limits,
      budget: this.budget,
      exchanges: this.#options.exchangeNames,
      statistics,
      management,
      master,
      restrictedUsers: this.#restrictedUsers,
      heartBeatTimers: this.#heartBeatTimers,
      flow: defaultFlowOptions,
      producers: this.producers,
      turns,
      clock,
      log,
      ...(access === undefined ? {} : { access }),
      onLink,
      onFirstInput: this.openWire.reportAtStompPort,
      onClosed: () => {
        this.#open.delete(served);
        this.#onClosed?.(served);
        onClosed();
      },
    });
    this.#open.add(served);
    if (listener !== null && runner.memory.refusesConnections())
      clock.setTimer(spareIdleMs, () => this.#closeIfIdle(session, served));
    return served;
  }

  /**
   * Closes a connection that was accepted while memory was short, if it has no subscription. A client that has sent
   * messages may stay until the memory reaches the step `refusing`.
   */
  #closeIfIdle(session: SessionId, { subscriptionCount, client }: StompConnection): void {
    const { memory, sessions } = this.#parts.runner;
    if (!memory.refusesConnections() || subscriptionCount > 0) return;
    const hasSent = (sessions.outboxes.get(session)?.traffic.destinations.length ?? 0) > 0;
    if (hasSent && memory.share < memorySteps.refusing) return;
    if (sessions.close(session))
      this.#options.log.warn('short of memory: closed a new connection that is not a worker', { session, client });
  }
}
