import type { LogPosition, TurnBudget } from '@lockstep/kernel';
import type { LinkPort } from '../links/link-port.ts';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import type { BrokerOptions } from '../model/options.ts';
import type { DispatchDetails } from '../model/status.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import type { MasterMessage, NodeMessage } from '../stream/messages.ts';
import type { StreamRules } from '../stream/stream-rules.ts';
import type { Dispatcher } from './dispatch/dispatcher.ts';
import type { EdgeConnection } from './edge-connection.ts';
import type { MasterLinkPort } from './master-link-port.ts';
import type { Timekeeping } from './timekeeping.ts';
import { createMastershipParts } from './mastership-parts.ts';
import type { MastershipParts, MastershipPorts } from './mastership-parts.ts';
import { NodeMessageHandler } from './node-message-handler.ts';
import type { QueueAdmin } from './queue-admin.ts';
import type { ProposalAcceptance } from './stream-proposals.ts';

/**
 * The master's part of the broker for one mastership: the nodes with their proposal streams, and the dispatcher. It is
 * discarded as a whole when the mastership ends. It learns about nodes only from their messages, also about the node on
 * which it runs.
 */
export class Mastership {
  readonly #parts: MastershipParts;
  readonly #handler: NodeMessageHandler;
  /** Entries from before this mastership have lower positions. */
  readonly #firstPosition: number;
  /** Nodes with messages that wait until the log accepts more proposals or has applied more. */
  readonly #waiting = new Set<EdgeConnection>();
  #links: MasterLinkPort | null = null;

  constructor(
    state: ReplicatedState,
    options: BrokerOptions,
    names: DestinationNames,
    rules: StreamRules,
    ports: MastershipPorts,
  ) {
    this.#firstPosition = state.applied + 1;
    this.#parts = createMastershipParts(state, options, names, rules, ports);
    this.#handler = new NodeMessageHandler(this.#parts);
    this.#proposeStart();
  }

  /** Ends the mastership: stops listening to the state and removes the messages that only the master had. */
  close(): void {
    this.#links?.close();
    this.#parts.memory.close();
    this.#parts.dispatcher.close();
    this.#parts.overflow.close();
  }

  get dispatcher(): Dispatcher {
    return this.#parts.dispatcher;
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

  get timekeeping(): Timekeeping {
    return this.#parts.timekeeping;
  }

  /** Nodes that have not attached to this master, and may hold messages or have subscribers to other brokers' topics. */
  get awaited(): readonly string[] {
    return this.#parts.attachments.awaited;
  }

  /** Another master has started, so this mastership is over, even if its node has not been notified. */
  isOver(): boolean {
    const { mastershipStart } = this.#parts.state;
    return mastershipStart.position >= this.#firstPosition && !this.#parts.starts.includes(mastershipStart);
  }

  /** Handles a message from a node. False: this or an earlier message was invalid, and the node must attach again. */
  handleMessage(node: string, message: NodeMessage): boolean {
    const connection = this.#parts.connectionOf(node);
    if (connection.isBroken) return false;
    if (connection.waiting.size > 0) connection.queueMessage(message);
    else this.#processOrQueue(connection, message);
    return !connection.isBroken;
  }

  handleDetached(node: string): void {
    const connection = this.#parts.connections.get(node);
    if (connection === undefined) return;
    this.#parts.advisories.handleDetached(connection);
    this.#parts.topicBacklogs.consumers.dropRequests(connection);
    connection.disconnect();
    this.#waiting.delete(connection);
  }

  /** Expires the node's lease. `gone`: the node's process has ended. */
  expireLease(node: string, gone: boolean): void {
    const connection = this.#parts.connections.get(node);
    if (connection !== undefined && (connection.attachedNode !== null || connection.waiting.size > 0)) return;
    this.#parts.leaseExpiry.request(node, gone);
    if (this.#parts.starts.startPosition !== null) this.#parts.leaseExpiry.propose();
  }

  /**
   * Sets how many bytes the unconfirmed SENDs of each node may have, and the reason for this limit. Attached nodes are
   * told of changes.
   */
  setWindow(bytes: number, reason: string): void {
    this.#parts.sendLimits.setWindow(bytes, reason);
  }

  /** See `Master.updateCollectors`. */
  updateCollectors(): void {
    this.#parts.topicBacklogs.collectors.invalidate();
  }

  /** Updates the limits after a command has been applied. */
  applied(command: Uint8Array): void {
    this.#parts.limits.recordApplied(command);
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

  /** The budgets of this turn of the event loop, one for each kind of work. */
  get turnBudgets(): readonly TurnBudget[] {
    return [
      this.#parts.dispatcher.turnBudget,
      this.#parts.topicBacklogs.router.turnBudget,
      this.#parts.attachments.turnBudget,
    ];
  }

  /**
   * Ends a turn: proposes what had to wait and, if `dispatch`, delivers messages. `dispatch` requires a recent answer
   * from a majority.
   */
  flush(dispatch: boolean): void {
    if (this.#parts.starts.startPosition === null && !this.#proposeStart()) return;
    this.#parts.leaseExpiry.propose();
    this.#parts.attachments.flush();
    this.#parts.copier.flush();
    for (const connection of [...this.#waiting]) this.#processWaiting(connection);
    this.#parts.topicBacklogs.flush(dispatch);
    this.#parts.clientIds.grantFree();
    this.#parts.marks.flush();
    this.#parts.timekeeping.runPeriodic();
    this.#parts.overflow.flush();
    this.#parts.sendLimits.updateMemory(this.#parts.memory.bytes);
    if (!dispatch) return;
    this.#parts.dispatcher.recordTime(this.#parts.now());
    this.#parts.timekeeping.beforeDispatch();
    this.#links?.beforeDispatch();
    this.#parts.dispatcher.dispatch();
    this.#links?.afterDispatch();
    this.#parts.timekeeping.afterDispatch();
  }

  /** See `Master.recordsRead`. */
  recordsRead(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.#parts.dispatcher.inspection.receiveRecords(positions, records);
    this.#parts.timekeeping.recordsRead(positions, records);
    this.#parts.copier.recordsRead(positions, records);
    this.#links?.recordsRead(positions, records);
  }

  /** Describes the dispatch state of the queue. `depth`: its number of messages. */
  describeQueue(queue: string, depth: number): DispatchDetails {
    const awaited = this.#parts.attachments.findAwaitedFor(queue);
    return { ...this.#parts.dispatcher.describeQueue(queue, depth), awaited, sinceMs: this.#parts.timekeeping.beganMs };
  }

  /** Returns the messages to each node since the last call. Nodes without messages are left out. */
  takeMessages(): Map<string, MasterMessage[]> {
    const result = new Map<string, MasterMessage[]>();
    for (const connection of this.#parts.connections.values()) {
      const messages = connection.takeMessages(this.#parts.state.applied);
      if (messages.length > 0) result.set(connection.node, messages);
    }
    return result;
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
    }
  }

  #disconnect(connection: EdgeConnection): void {
    this.handleDetached(connection.node);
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
