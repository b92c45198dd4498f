import type { MasterMessage, Mastership, NodeMessage } from '@lockstep/core';
import { alignedDelay } from '@lockstep/kernel';
import type { Connection, NodeId, Timer } from '@lockstep/kernel';

import { ActiveNodes } from './active-nodes.ts';
import { ClockComparison } from './clock-comparison.ts';
import { NodeChannels } from '../channel/node-channels.ts';
import type { RunnerOptions } from '../runner/runner-options.ts';
import { NodeLeases } from './node-leases.ts';

/**
 * Interval of the check for nodes that are silent although their channels are open, because a process is suspended or a
 * cable is cut. It is a multiple of the heartbeats' interval, so that the checks do not wake an idle process.
 */
const checkIntervalMs = 200;

/** The master's service for the other nodes: their channels, their limits for SENDs in flight, and their leases. */
export class MasterService {
  /** Called periodically while this node is the master. */
  onCheck: () => void = () => {};
  readonly #options: RunnerOptions;
  readonly #wake: () => void;
  readonly #channels: NodeChannels;
  readonly #leases: NodeLeases;
  readonly #activeNodes: ActiveNodes;
  readonly #clocks: ClockComparison;
  #windowBytes: number;
  /** Why the limit is reduced; empty if it is not. */
  #windowReason = '';
  #isLeading = false;
  #areSendsPaused = false;
  #checkTimer: Timer | null = null;
  /** Nodes that were silent at the last check. */
  #silentNodes: readonly NodeId[] = [];
  /** True if the master awaited only silent nodes at the last check. */
  #wereAwaitedSilent = false;
  /** Nodes with clients that were no longer members at the last check. */
  #removedNodes: readonly NodeId[] = [];

  /** `wake` requests a turn. */
  constructor(options: RunnerOptions, wake: () => void) {
    this.#wake = wake;
    this.#options = options;
    this.#windowBytes = options.windowBytes;
    const { clock, broker, leaseMs, masterWaitMs, logger, channelLimits: limits } = options;
    this.#leases = new NodeLeases({
      clock,
      leaseMs,
      // Twice `masterWaitMs`, because the node may notice later than the master that they have lost each other.
      clientsMs: leaseMs + 2 * masterWaitMs,
      onExpired: (node, gone, silentMs) => {
        const text = gone
          ? `the clients of node ${node} are gone: their temporary queues are deleted and their unacknowledged messages are redelivered`
          : `the lease of node ${node} has expired: the unacknowledged messages of its clients are redelivered`;
        logger.info(text, { silent: node, silentMs: Math.round(silentMs) });
        broker.master?.expireLease(node, gone);
        wake();
      },
    });
    this.#clocks = new ClockComparison(options);
    this.#activeNodes = new ActiveNodes((nodes) => options.log().notifyCommits(nodes));
    this.#channels = new NodeChannels({
      clock,
      logger,
      limits,
      onMessages: (node, messages) => {
        this.#activeNodes.add(node);
        wake();
        return this.handleNodeMessages(node, messages);
      },
      onChange: (node, isOpen) => {
        if (!isOpen) this.handleNodeDetached(node);
      },
    });
  }

  /**
   * Called when this node becomes the leader. Messages that clients of other nodes may hold are not delivered until
   * those nodes attach or their leases expire.
   */
  lead(): void {
    const { broker, log } = this.#options;
    this.#isLeading = true;
    this.#wereAwaitedSilent = false;
    this.#clocks.update();
    for (const node of broker.startMastership(log()).awaitedNodes) this.#startLease(node);
    this.#scheduleCheck();
  }

  /** Has no effect if this node does not lead. */
  resign(): void {
    const { broker } = this.#options;
    if (!this.#isLeading) return;
    this.#isLeading = false;
    this.#checkTimer?.cancel();
    this.#channels.closeAll();
    this.#leases.clearAll();
    this.#activeNodes.clear();
    broker.resign();
  }

  /** The broker has learnt from the log that another node leads, before Raft reported it. */
  get isDeposed(): boolean {
    return this.#isLeading && !this.#options.broker.isMaster;
  }

  /** Accepts a channel that `from` has opened. Closes it if this node is not the master. */
  accept(connection: Connection, from: NodeId): void {
    const { broker, log } = this.#options;
    if (broker.isMaster && log().isMember(from)) this.#channels.accept(connection, from);
    else connection.destroy();
  }

  /** Like `handleNodeMessage`, for all messages of a turn. */
  handleNodeMessages(node: string, messages: readonly NodeMessage[]): boolean {
    for (let at = 0; at < messages.length; at++) {
      at = this.#options.broker.master?.storeTopicRun(node, messages, at) ?? at;
      if (at < messages.length && !this.handleNodeMessage(node, messages[at]!)) return false;
    }
    return true;
  }

  /** Processes a message of a node. A turn must follow. Returns false if it does not fit the earlier ones. */
  handleNodeMessage(node: string, message: NodeMessage): boolean {
    const { master, replica } = this.#options.broker;
    if (master === null) return false;
    // A producer of non-persistent messages gets its RECEIPTs before the log has applied the messages. A disk sync that
    // blocks the event loop would slow such a producer to the pace of the disk (ADR 0026).
    if (message.type === 'askAccepted' && master.proposer.answeredThrough > replica.applied)
      this.#options.avoidBlocking();
    if (!master.handleNodeMessage(node, message)) return false;
    if (message.type === 'attach') this.#leases.clearLease(node);
    return true;
  }

  /** The connection to the node is lost. */
  handleNodeDetached(node: string): void {
    const { broker } = this.#options;
    if (broker.master === null) return;
    broker.master.handleNodeDetached(node);
    this.#startLease(node);
    this.#wake();
  }

  /** The node reports that its channel is dead, and that it cannot open another one. Its lease begins. */
  handleLostChannel(node: NodeId): void {
    this.#channels.drop(node, 'the node has lost it, and cannot open another one');
  }

  /** See `NodeLeases.remainingMs`. */
  leaseLeftMs(node: string): number | null {
    return this.#leases.remainingMs(node);
  }

  handleNodeDeath(node: NodeId): void {
    if (this.#options.broker.isMaster && !this.#channels.nodes.has(node)) this.#leases.endLease(node);
  }

  send(node: string, messages: readonly MasterMessage[]): void {
    this.#activeNodes.noteSent(node as NodeId, messages);
    this.#channels.send(node as NodeId, messages);
  }

  flush(): void {
    this.#channels.flush();
  }

  /**
   * While `isPaused` is set, no node may send more, because mastership is being transferred. Requests in flight are
   * completed in any case.
   */
  pauseSends(isPaused: boolean): void {
    this.#areSendsPaused = isPaused;
    this.#wake();
  }

  /** See `RunnerOptions.windowBytes`. */
  limitWindow(bytes: number, reason: string): void {
    this.#windowBytes = bytes;
    this.#windowReason = reason;
    this.#wake();
  }

  /**
   * Tells the nodes how much they may have in flight if that has changed. Returns true if the value must be checked
   * again even without new events.
   */
  updateWindow(master: Mastership, leading: boolean): boolean {
    const { broker, log } = this.#options;
    // A majority can commit without this node's disk, which may hang while its memory fills.
    const done = Math.min(broker.replica.applied, log().raft?.persistedIndex ?? 0);
    const isFull = master.proposer.bytesAfter(done) >= this.#windowBytes;
    if (this.#areSendsPaused) master.setWindow(0, 'mastership is being handed over');
    else if (!leading) master.setWindow(0, 'no majority of the members has been heard');
    else if (isFull) master.setWindow(0, 'what was sent before waits for the disk');
    else master.setWindow(this.#windowBytes, this.#windowReason);
    return this.#areSendsPaused || !leading || isFull;
  }

  /**
   * Drops the channel of a node that is silent at two checks in a row. If the node returns, it notices the closed
   * channel and attaches again.
   */
  #checkNodes(): void {
    const { log } = this.#options;
    this.#activeNodes.expire();
    const silent = [...this.#channels.nodes].filter((node) => log().isSilent(node));
    for (const node of silent)
      if (this.#silentNodes.includes(node)) this.#channels.drop(node, 'the node does not respond');
    this.#silentNodes = silent;
    this.#checkAwaitedNodes();
    this.#checkRemovedNodes();
    this.#clocks.check();
    this.onCheck();
    this.#scheduleCheck();
  }

  /**
   * Begins early deliveries if all nodes that the master awaits are silent at two checks in a row. One check is not
   * enough, because a new master counts every node as silent until the node's first answer. Early deliveries change the
   * order of messages, and a node that attaches a moment later must not cause that.
   */
  #checkAwaitedNodes(): void {
    const { broker, log } = this.#options;
    const awaited = broker.master?.awaitedNodes ?? [];
    const areSilent = awaited.length > 0 && awaited.every((node) => log().isSilent(node as NodeId));
    if (areSilent && this.#wereAwaitedSilent) {
      broker.master?.beginEarlyDeliveries();
      this.#wake();
    }
    this.#wereAwaitedSilent = areSilent;
  }

  /**
   * Cleans up after nodes that were removed from the broker while they had clients. Such a node disconnects its
   * clients, and reports that if it can. If the clients are still listed at the next check, the master releases
   * whatever they hold.
   */
  #checkRemovedNodes(): void {
    const { broker, log } = this.#options;
    const removed = (broker.replica.nodesWithClients as readonly NodeId[]).filter((node) => !log().isMember(node));
    for (const node of removed) {
      if (!this.#removedNodes.includes(node)) continue;
      this.#channels.drop(node, 'the node is no longer a member');
      this.#leases.startLease(node);
      this.#leases.endLease(node);
    }
    this.#removedNodes = removed;
  }

  #scheduleCheck(): void {
    const { clock } = this.#options;
    const delayMs = alignedDelay(clock.monotonicMs(), checkIntervalMs);
    this.#checkTimer = clock.setTimer(delayMs, () => this.#checkNodes());
  }

  #startLease(node: string): void {
    this.#leases.startLease(node);
    if (this.#options.log().dead.has(node as NodeId)) this.#leases.endLease(node);
  }
}
