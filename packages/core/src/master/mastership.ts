import { TurnList } from '@lockstep/kernel';
import type { LogPosition, TurnBudget } from '@lockstep/kernel';
import type { LinkPort } from '../links/link-port.ts';
import type { DispatchDetails } from '../model/status.ts';
import type { MasterMessage, NodeMessage } from '../stream/messages.ts';
import type { Dispatcher } from './dispatch/dispatcher.ts';
import type { EdgeConnection } from './edge-connection.ts';
import type { MasterLinkPort } from './master-link-port.ts';
import type { Timekeeping } from './timekeeping.ts';
import { createMastershipParts } from './mastership-parts.ts';
import type { MastershipParts, MastershipPorts } from './mastership-parts.ts';
import { NodeMessageHandler } from './node-message-handler.ts';
import type { Proposer } from './proposer.ts';
import type { QueueAdmin } from './queue-admin.ts';
import type { ProposalAcceptance } from './stream-proposals.ts';

const noMessages: ReadonlyMap<string, readonly MasterMessage[]> = new Map();

/**
 * The master's part of the broker for one mastership: the nodes with their proposal streams, and the dispatcher. It is
 * discarded as a whole when the mastership ends. It learns about nodes only from their messages, also about the node on
 * which it runs.
 */
export class Mastership {
  readonly proposer: Proposer;
  readonly dispatcher: Dispatcher;
  readonly timekeeping: Timekeeping;
  /** The budgets of this turn of the event loop, one for each kind of work. */
  readonly turnBudgets: readonly TurnBudget[];
  readonly #parts: MastershipParts;
  /** The parts are told whether the master may dispatch. */
  readonly #turns: TurnList<boolean>;
  readonly #handler: NodeMessageHandler;
  /** Starts of masterships up to this position are earlier ones or its own. */
  #checkedPosition: number;
  /** Nodes with messages that wait until the log accepts more proposals or has applied more. */
  readonly #waiting = new Set<EdgeConnection>();
  readonly #waitingNodes = {
    hasWork: false,
    flush: (): void => {
      for (const connection of [...this.#waiting]) this.#processWaiting(connection);
      this.#waitingNodes.hasWork = this.#waiting.size > 0;
    },
  };
  readonly #hasQueueLimits: () => boolean;
  #links: MasterLinkPort | null = null;

  constructor(ports: MastershipPorts) {
    const { state, options } = ports;
    this.#checkedPosition = state.applied;
    this.#hasQueueLimits = options.hasQueueLimits;
    this.#turns = new TurnList(options.checksTurnLists);
    this.#parts = createMastershipParts(ports, this.#turns);
    this.#handler = new NodeMessageHandler(this.#parts);
    const { proposer, dispatcher, timekeeping, attachments, topicBacklogs } = this.#parts;
    const { collectors, receiver, retention, changes, declared, consumers, idle, router } = topicBacklogs;
    const { leaseExpiry, copier, clientIds, marks, overflow } = this.#parts;
    this.proposer = proposer;
    this.dispatcher = dispatcher;
    this.timekeeping = timekeeping;
    this.turnBudgets = [dispatcher.turnBudget, router.turnBudget, attachments.turnBudget];
    this.#turns.setOrder(
      [
        [leaseExpiry, attachments, copier, this.#waitingNodes],
        [collectors, receiver, retention, changes, declared, consumers, idle],
        [clientIds, marks, timekeeping, timekeeping.expiry, overflow, timekeeping.schedules],
      ].flat(),
    );
    state.onRareChange = () => this.#turns.addAll();
    this.#proposeStart();
  }

  /** Ends the mastership: stops listening to the state. */
  close(): void {
    this.#parts.state.onRareChange = null;
    this.#links?.close();
    this.#parts.dispatcher.close();
    this.#parts.overflow.close();
  }

  /** Administration of queues; null: the log does not accept commands yet. */
  get queueAdmin(): QueueAdmin | null {
    return this.#parts.starts.startPosition === null ? null : this.#parts.queueAdmin;
  }

  /**
   * The port for links to other brokers, created on first use. Null: the commands of earlier masters are not all
   * applied yet.
   */
  get links(): LinkPort | null {
    const { starts, state, createLinks } = this.#parts;
    const { startPosition } = starts;
    if (startPosition === null || state.applied < startPosition) return null;
    return (this.#links ??= createLinks(startPosition));
  }

  /** Nodes that have not attached to this master, and may hold messages or have subscribers to other brokers' topics. */
  get awaitedNodes(): readonly string[] {
    return this.#parts.attachments.awaited;
  }

  /**
   * Handles a node's message. False: this or an earlier message was invalid. The caller must close the node's channel
   * (`handleNodeDetached`); the node may attach again.
   */
  handleNodeMessage(node: string, message: NodeMessage): boolean {
    const connection = this.#parts.connectionOf(node);
    if (connection.isBroken) return false;
    if (connection.waiting.size > 0) connection.queueMessage(message);
    else this.#processOrQueue(connection, message);
    return !connection.isBroken;
  }

  /**
   * The node's channel is closed. Its clients keep their messages until it attaches again or `expireLease` has taken
   * effect.
   */
  handleNodeDetached(node: string): void {
    const connection = this.#parts.connections.get(node);
    if (connection === undefined) return;
    this.#parts.advisories.handleDetached(connection);
    this.#parts.topicBacklogs.consumers.dropRequests(connection);
    connection.disconnect();
    this.#waiting.delete(connection);
  }

  /**
   * Expires the lease of a node that has been away long enough, so that its messages go to other consumers. `gone`: the
   * node's process has ended, and its clients' temporary queues end too. Has no effect while the node is attached.
   */
  expireLease(node: string, gone: boolean): void {
    const connection = this.#parts.connections.get(node);
    if (connection !== undefined && (connection.attachedNode !== null || connection.waiting.size > 0)) return;
    this.#parts.leaseExpiry.request(node, gone);
    if (this.#parts.starts.startPosition !== null) this.#parts.leaseExpiry.flush();
  }

  /**
   * Sets how many bytes the unconfirmed SENDs of each node may have, and the reason for this limit. Attached nodes are
   * told of changes.
   */
  setWindow(bytes: number, reason: string): void {
    this.#parts.sendLimits.setWindow(bytes, reason);
  }

  /** `BrokerOptions.collectors` has changed. Another turn must follow. */
  updateCollectors(): void {
    this.#parts.topicBacklogs.collectors.invalidate();
  }

  /** False: another master has started, so this mastership is over, even if its node has not been notified. */
  handleApplied(command: Uint8Array): boolean {
    const { state, starts, limits } = this.#parts;
    if (state.mastershipStart.position > this.#checkedPosition) {
      if (!starts.includes(state.mastershipStart)) return false;
      this.#checkedPosition = state.mastershipStart.position;
    }
    limits.recordApplied(command);
    return true;
  }

  /** Handles applied marks of the stream's node. */
  handleMarked(epoch: number, queues: readonly string[]): void {
    const attachedNode = this.#parts.attachments.findNode(epoch);
    if (attachedNode === undefined) return;
    for (const queue of queues) this.#parts.attachments.handleMarked(attachedNode, queue);
  }

  /** Handles the applied lease expiry of the stream's node: its messages may go to other consumers. */
  handleLeaseExpiry(epoch: number): void {
    this.#parts.leaseExpiry.handleApplied(epoch);
    const attachedNode = this.#parts.attachments.handleLeaseExpiry(epoch);
    if (attachedNode !== undefined) this.#parts.topicBacklogs.receiver.removeNode(attachedNode);
    const connection = attachedNode === undefined ? undefined : this.#parts.connections.get(attachedNode.node);
    if (attachedNode === undefined || connection?.lastAttachedNode !== attachedNode) return;
    this.#parts.advisories.handleDetached(connection);
    this.#parts.topicDispatcher.forgetFormerTopics(connection);
    connection.lastAttachedNode = null;
  }

  /**
   * Ends a turn: runs the parts that have work and, if `mayDispatch`, delivers messages. That requires a recent answer
   * from a majority.
   */
  flush(mayDispatch: boolean): void {
    const { starts, overflow, dispatcher, now } = this.#parts;
    if (starts.startPosition === null && !this.#proposeStart()) return;
    // Limits come from the configuration, which reports no changes.
    if (this.#hasQueueLimits()) this.#turns.add(overflow);
    this.#turns.run(mayDispatch);
    if (!mayDispatch) return;
    this.#links?.beforeDispatch();
    if (dispatcher.hasWork) {
      dispatcher.recordTime(now());
      dispatcher.dispatch();
      this.timekeeping.schedules.runDueJobs();
    }
    this.#links?.afterDispatch();
  }

  /**
   * Passes the records requested through `BrokerOptions.records`, one for each position; null: it can't be read.
   * Another turn must follow.
   */
  recordsRead(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.#parts.dispatcher.inspection.receiveRecords(positions, records);
    this.#parts.timekeeping.recordsRead(positions, records);
    this.#parts.copier.recordsRead(positions, records);
    this.#links?.recordsRead(positions, records);
  }

  /** Describes the dispatch state of the queue. `depth`: its number of messages. */
  describeQueue(queue: string, depth: number): DispatchDetails & { readonly expired: number } {
    const awaited = this.#parts.attachments.findAwaitedFor(queue);
    const expired = this.#parts.expired.countFor(queue);
    return { ...this.dispatcher.describeQueue(queue, depth), awaited, sinceMs: this.timekeeping.beganMs, expired };
  }

  /** Returns the messages to each node since the last call. Nodes without messages are left out. */
  takeMessages(): ReadonlyMap<string, readonly MasterMessage[]> {
    let result: Map<string, MasterMessage[]> | null = null;
    for (const connection of this.#parts.connections.values()) {
      const messages = connection.takeMessages(this.#parts.state.applied);
      if (messages.length > 0) (result ??= new Map()).set(connection.node, messages);
    }
    return result ?? noMessages;
  }

  /** Processes the node's waiting messages. If it must wait again, it goes behind the other waiting nodes. */
  #processWaiting(connection: EdgeConnection): void {
    this.#waiting.delete(connection);
    for (let message = connection.waiting.peek(); message !== undefined; message = connection.waiting.peek()) {
      const result = this.#process(connection, message);
      if (result === 'later') return void this.#waiting.add(connection);
      connection.waiting.shift();
      if (result === 'invalid') return this.#disconnect(connection);
    }
  }

  #processOrQueue(connection: EdgeConnection, message: NodeMessage): void {
    const result = this.#process(connection, message);
    if (result === 'invalid') this.#disconnect(connection);
    else if (result === 'later') {
      connection.queueMessage(message);
      this.#waiting.add(connection);
      this.#turns.add(this.#waitingNodes);
    }
  }

  #disconnect(connection: EdgeConnection): void {
    this.handleNodeDetached(connection.node);
    connection.isBroken = true;
  }

  #process(connection: EdgeConnection, message: NodeMessage): ProposalAcceptance {
    return this.#parts.starts.startPosition === null ? 'later' : this.#handler.handle(connection, message);
  }

  /** Returns false if the log does not accept commands at present. */
  #proposeStart(): boolean {
    return this.#parts.starts.propose(this.#parts.now()) !== null;
  }
}
