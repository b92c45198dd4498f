import type { Broker, MasterMessage, NodeMessage, Proposer } from '@lockstep/core';
import { alignedDelay } from '@lockstep/kernel';
import type { Clock, Connection, LogPosition, Logger, NodeId, Timer } from '@lockstep/kernel';
import type { ProposeRefusal } from '@lockstep/raft-log';

import { ActiveNodes } from './active-nodes.ts';
import type { ChannelLimits } from './channel/channel.ts';
import { NodeChannels } from './channel/node-channels.ts';
import { NodeLeases } from './node-leases.ts';
import { InFlightProposals } from './in-flight-proposals.ts';

/** The replicated log's interface for the master. */
export interface MasterLog {
  propose(commands: readonly Uint8Array[], canWait: boolean): LogPosition | ProposeRefusal;
  /** Whether this node leads and has heard a majority recently. */
  isLeading(): boolean;
  /** The index up to which this node's own disk holds the log. */
  persistedIndex(): number;
  /** See `ReplicatedLog.dead`. */
  isDead(node: NodeId): boolean;
  isMember(node: NodeId): boolean;
  /** See `ReplicatedLog.isSilent`. */
  isSilent(node: NodeId): boolean;
  /** See `ReplicatedLog.notifyCommits`. */
  notifyCommits(nodes: ReadonlySet<NodeId>): void;
}

/**
 * Interval of the check for nodes that are silent although their channels are open, because a process is suspended or a
 * cable is cut. It is a multiple of the heartbeats' interval, so that the checks do not wake an idle process.
 */
const checkIntervalMs = 200;

export interface MasterServiceOptions {
  readonly node: NodeId;
  readonly clock: Clock;
  readonly broker: Broker;
  readonly log: MasterLog;
  readonly logger: Logger;
  readonly limits: ChannelLimits;
  /**
   * How many bytes of one node's SENDs may be in flight. When all nodes together have this much in flight, none may
   * send more.
   */
  readonly windowBytes: number;
  readonly leaseMs: number;
  /** A node without a master disconnects its clients after this time. */
  readonly masterWaitMs: number;
  /** There is new input: call `beginTurn` and the other steps at the end of this turn. */
  readonly wake: () => void;
}

/** The master's service for the other nodes: their channels, their limits for SENDs in flight, and their leases. */
export class MasterService implements Proposer {
  readonly #options: MasterServiceOptions;
  readonly #channels: NodeChannels;
  readonly #leases: NodeLeases;
  readonly #inFlight = new InFlightProposals();
  readonly #activeNodes: ActiveNodes;
  #windowBytes: number;
  /** Why the limit is reduced; empty if it is not. */
  #windowReason = '';
  #isLeading = false;
  #areSendsPaused = false;
  #checkTimer: Timer | null = null;
  /** Nodes that were silent at the last check. */
  #silentNodes: readonly NodeId[] = [];
  /** Nodes with clients that were no longer members at the last check. */
  #removedNodes: readonly NodeId[] = [];
  /** The limit and reason last passed to the broker. The reason belongs to it because 0 has several reasons. */
  #sentWindow = '';

  constructor(options: MasterServiceOptions) {
    this.#options = options;
    this.#windowBytes = options.windowBytes;
    const { clock, broker, leaseMs, masterWaitMs, logger, limits } = options;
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
        broker.master.expireLease(node, gone);
        options.wake();
      },
    });
    this.#activeNodes = new ActiveNodes((nodes) => options.log.notifyCommits(nodes));
    this.#channels = new NodeChannels({
      clock,
      logger,
      limits,
      onMessage: (node, message) => {
        this.#activeNodes.add(node);
        return this.handleNodeMessage(node, message);
      },
      onChange: (node, isOpen) => this.#handleChannelChange(node, isOpen),
    });
  }

  /**
   * Called when this node becomes the leader. Messages that clients of other nodes may hold are not delivered until
   * those nodes attach or their leases expire.
   */
  lead(): void {
    const { broker } = this.#options;
    this.#isLeading = true;
    this.#sentWindow = '';
    broker.master.startMastership(this);
    for (const node of broker.master.awaitedNodes) this.#startLease(node);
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
    this.#inFlight.clear();
    this.#activeNodes.clear();
    broker.master.resign();
  }

  /** The broker has learnt from the log that another node leads, before Raft reported it. */
  get isDeposed(): boolean {
    return this.#isLeading && !this.#options.broker.master.isActive;
  }

  /** Accepts a channel that `from` has opened. Closes it if this node is not the master. */
  accept(connection: Connection, from: NodeId): void {
    const { broker, log } = this.#options;
    if (broker.master.isActive && log.isMember(from)) this.#channels.accept(connection, from);
    else connection.destroy();
  }

  /** Processes a message of a node. Returns false if it does not fit the earlier ones. */
  handleNodeMessage(node: string, message: NodeMessage): boolean {
    if (!this.#options.broker.master.handleNodeMessage(node, message)) return false;
    if (message.type === 'attach') this.#leases.clearLease(node);
    this.#options.wake();
    return true;
  }

  /** The connection to the node is lost. */
  handleNodeDetached(node: string): void {
    const { broker } = this.#options;
    if (!broker.master.isActive) return;
    broker.master.handleNodeDetached(node);
    this.#startLease(node);
    this.#options.wake();
  }

  /** See `NodeLeases.remainingMs`. */
  leaseLeftMs(node: string): number | null {
    return this.#leases.remainingMs(node);
  }

  handleNodeDeath(node: NodeId): void {
    if (this.#options.broker.master.isActive && !this.#channels.nodes.has(node)) this.#leases.endLease(node);
  }

  send(node: string, messages: readonly MasterMessage[]): void {
    this.#activeNodes.recordSent(node as NodeId, messages);
    this.#channels.send(node as NodeId, messages);
  }

  flush(): void {
    this.#channels.flush();
  }

  /**
   * While this is set, no node may send more, because mastership is being transferred. Requests in flight are completed
   * in any case.
   */
  pauseSends(isPaused: boolean): void {
    this.#areSendsPaused = isPaused;
    this.#options.wake();
  }

  /** See `MasterServiceOptions.windowBytes`. */
  limitWindow(bytes: number, reason: string): void {
    this.#windowBytes = bytes;
    this.#windowReason = reason;
    this.#options.wake();
  }

  propose(commands: readonly Uint8Array[], canWait = false): LogPosition | null {
    const result = this.#options.log.propose(commands, canWait);
    if (typeof result !== 'number') return null;
    let bytes = 0;
    for (const command of commands) bytes += command.byteLength;
    this.#inFlight.add(result + commands.length - 1, bytes);
    return result;
  }

  /**
   * Tells the nodes how much they may have in flight if that has changed. Returns true if the value must be checked
   * again even without new events.
   */
  updateWindow(leading: boolean): boolean {
    const { broker, log } = this.#options;
    this.#inFlight.removeUpTo(Math.min(broker.replica.applied, log.persistedIndex()));
    const blockedReason = this.#blockedReason(leading);
    const bytes = blockedReason === '' ? this.#windowBytes : 0;
    const reason = blockedReason === '' ? this.#windowReason : blockedReason;
    const window = `${bytes} ${reason}`;
    if (window !== this.#sentWindow) {
      this.#sentWindow = window;
      broker.master.setWindow(bytes, reason);
    }
    return !leading || bytes === 0;
  }

  #blockedReason(leading: boolean): string {
    if (this.#areSendsPaused) return 'mastership is being handed over';
    if (!leading) return 'no majority of the members has been heard';
    return this.#inFlight.bytes < this.#windowBytes ? '' : 'what was sent before waits for the disk';
  }

  /**
   * Drops the channel of a node that is silent at two checks in a row. If the node returns, it notices the closed
   * channel and attaches again.
   */
  #checkNodes(): void {
    const { log } = this.#options;
    this.#activeNodes.expire();
    const silent = [...this.#channels.nodes].filter((node) => log.isSilent(node));
    for (const node of silent)
      if (this.#silentNodes.includes(node)) this.#channels.drop(node, 'the node does not respond');
    this.#silentNodes = silent;
    this.#checkRemovedNodes();
    this.#scheduleCheck();
  }

  /**
   * A removed node disconnects its clients and reports that if it can. At the second check the master releases whatever
   * those clients still hold.
   */
  #checkRemovedNodes(): void {
    const { broker, log } = this.#options;
    const removed = (broker.replica.nodesWithClients as readonly NodeId[]).filter((node) => !log.isMember(node));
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

  #handleChannelChange(node: NodeId, isOpen: boolean): void {
    if (!isOpen) this.handleNodeDetached(node);
  }

  #startLease(node: string): void {
    this.#leases.startLease(node);
    if (this.#options.log.isDead(node as NodeId)) this.#leases.endLease(node);
  }
}
