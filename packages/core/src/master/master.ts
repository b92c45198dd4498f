import { assert } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import type { LinkPort } from '../links/link-port.ts';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import type { BrokerOptions } from '../model/options.ts';
import type { DispatchDetails } from '../model/status.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import type { MasterMessage, NodeMessage } from '../stream/messages.ts';
import type { StreamRules } from '../stream/stream-rules.ts';
import type { BrokerTime } from '../time/broker-time.ts';
import { Timers } from '../time/timers.ts';
import type { Dispatcher } from './dispatch/dispatcher.ts';
import { ExpiredCounts } from './expired-counts.ts';
import { Mastership } from './mastership.ts';
import type { Proposer } from './proposer.ts';
import type { QueueAdmin } from './queue-admin.ts';

export interface MasterPorts {
  readonly state: () => ReplicatedState;
  readonly names: DestinationNames;
  readonly rules: StreamRules;
  readonly time: BrokerTime;
  readonly options: BrokerOptions;
}

const noMessages: ReadonlyMap<string, readonly MasterMessage[]> = new Map();

/**
 * The node's part as the master of the logical broker, while it is that: it proposes the nodes' commands to the log and
 * dispatches messages. Each mastership is a `Mastership` of its own, and between them all calls are without effect.
 */
export class Master {
  readonly #ports: MasterPorts;
  /** Timers of the current mastership. */
  readonly #timers: Timers;
  readonly #expired = new ExpiredCounts();
  #mastership: Mastership | null = null;
  #masterships = 0;

  constructor(ports: MasterPorts) {
    this.#ports = ports;
    this.#timers = new Timers(ports.options.monotonicMs);
  }

  /**
   * Starts a mastership. All commands of earlier masters must be applied. Queues whose messages another node may hold
   * are dispatched once that node has attached or its lease has expired (`awaitedNodes`).
   */
  startMastership(proposer: Proposer): void {
    assert(this.#mastership === null, 'the node is already master');
    this.#masterships++;
    const { state: currentState, options, names, rules, time } = this.#ports;
    const state = currentState();
    const gap = time.startMastership(state.mastershipStart.wallMs, state.loggedMs);
    const ports = { proposer, now: options.wallMs, timers: this.#timers, gap, expired: this.#expired };
    this.#mastership = new Mastership(state, options, names, rules, ports);
  }

  /**
   * Ends the mastership and drops its nodes, consumers and work in flight. Has no effect on a slave, and none on the
   * edge.
   */
  resign(): void {
    if (this.#mastership === null) return;
    this.#mastership.close();
    this.#mastership = null;
    this.#timers.clear();
    this.#ports.time.endMastership();
  }

  /** True if this node is the master, as far as it knows. */
  get isActive(): boolean {
    return this.#mastership !== null;
  }

  /** Number of this mastership within the process; 0: this node is not the master. */
  get mastershipNumber(): number {
    return this.#mastership === null ? 0 : this.#masterships;
  }

  /**
   * Queue administration; null on a slave, and while a new master can't write to the log yet. Work continues at the end
   * of each turn.
   */
  get queueAdmin(): QueueAdmin | null {
    return this.#mastership?.queueAdmin ?? null;
  }

  /**
   * Port for links to other logical brokers; null on a slave, and until the commands of earlier masters are applied. A
   * broker that never uses it stores nothing about links.
   */
  get links(): LinkPort | null {
    return this.#mastership?.links ?? null;
  }

  /** Null: this node is not the master. */
  get dispatcher(): Dispatcher | null {
    return this.#mastership?.dispatcher ?? null;
  }

  /** Handles the replica's notice that it has applied a command. */
  handleApplied(command: Uint8Array): void {
    if (this.#mastership === null) return;
    if (this.#mastership.isOver()) this.resign();
    else this.#mastership.applied(command);
  }

  /** See `StreamListener.marked`. */
  handleMarked(epoch: number, queues: readonly string[]): void {
    this.#mastership?.handleMarked(epoch, queues);
  }

  /** See `StreamListener.leaseExpired`. */
  handleLeaseExpiry(epoch: number): void {
    this.#mastership?.handleLeaseExpiry(epoch);
  }

  /**
   * Handles a node's message. False: the message is invalid. The caller must close the node's channel
   * (`handleNodeDetached`); the node may attach again.
   */
  handleNodeMessage(node: string, message: NodeMessage): boolean {
    return this.#mastership?.handleMessage(node, message) ?? false;
  }

  /**
   * The node's channel is closed. Its clients keep their messages until it attaches again or `expireLease` has taken
   * effect.
   */
  handleNodeDetached(node: string): void {
    this.#mastership?.handleDetached(node);
  }

  /**
   * Expires the lease of a node that has been away long enough, so that its messages go to other consumers. `gone`: the
   * node's process has ended, and its clients' temporary queues end too. Has no effect while the node is attached.
   */
  expireLease(node: string, gone: boolean): void {
    this.#mastership?.expireLease(node, gone);
  }

  /**
   * Nodes that may hold messages but have not attached to this master. Dispatch from the queues concerned waits for
   * them.
   */
  get awaitedNodes(): readonly string[] {
    return this.#mastership?.awaited ?? [];
  }

  /**
   * Sets the maximum size of each node's SENDs in flight, in bytes; 0 at first. `reason`: text for operators, if the
   * window is reduced.
   */
  setWindow(bytes: number, reason: string): void {
    this.#mastership?.setWindow(bytes, reason);
  }

  /** `BrokerOptions.collectors` has changed. Another turn must follow. */
  updateCollectors(): void {
    this.#mastership?.updateCollectors();
  }

  /** Returns the messages for each node since the last call, in order. */
  takeMessages(): ReadonlyMap<string, readonly MasterMessage[]> {
    return this.#mastership?.takeMessages() ?? noMessages;
  }

  /**
   * Passes the records requested through `BrokerOptions.records`, one for each position; null: it can't be read.
   * Another turn must follow.
   */
  recordsRead(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.#mastership?.recordsRead(positions, records);
  }

  /** Milliseconds until the next necessary `Broker.flush`; Infinity: none is necessary. */
  get nextTimerMs(): number {
    return this.#timers.nextInMs;
  }

  /** See `Broker.beginTurn`. */
  beginTurn(): void {
    for (const budget of this.#mastership?.turnBudgets ?? []) budget.renew();
  }

  /** See `Broker.needsTurn`. */
  get needsTurn(): boolean {
    return this.#mastership?.turnBudgets.some(({ isLow }) => isLow) === true;
  }

  runTimers(): void {
    this.#timers.run();
  }

  /** See `Broker.flush`. */
  flush(dispatch: boolean): void {
    this.#mastership?.flush(dispatch);
  }

  /** Expired messages that this node has removed as the master. */
  get expiredMessages(): number {
    return this.#expired.total;
  }

  /**
   * Sets the logical broker's time to this node's wall clock at once. False: refused, because this node is not the
   * master, has just become it, or has set the time a moment ago.
   */
  setTime(): boolean {
    const timekeeping = this.#mastership?.timekeeping;
    if (timekeeping === undefined || timekeeping.isSettling) return false;
    const { time } = this.#ports;
    const fromMs = time.now();
    time.setToWallClock();
    timekeeping.handleTimeSet(fromMs);
    return true;
  }

  /** Describes the dispatch from a queue with that many messages; null: this node is not the master. */
  describeQueue(name: string, queued: number): (DispatchDetails & { readonly expired: number }) | null {
    const details = this.#mastership?.describeQueue(name, queued);
    return details === undefined ? null : { ...details, expired: this.#expired.countFor(name) };
  }
}
