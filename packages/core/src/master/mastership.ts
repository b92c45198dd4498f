import { TurnList } from '@lockstep/kernel';
import type { LogPosition, TurnBudget } from '@lockstep/kernel';

import type { LinkPort } from '../links/link-port.ts';
import { linkCommand } from '../model/commands/links.ts';
import type { DispatchDetails } from '../model/status.ts';
import type { MasterMessage, NodeMessage } from '../protocol/messages.ts';
import type { Dispatcher } from './dispatch/dispatcher.ts';
import type { MastershipGap } from '../time/broker-time.ts';
import { EdgeConnections } from './nodes/edge-connection.ts';
import type { EdgeConnection } from './nodes/edge-connection.ts';
import { createMasterContext } from './master-context.ts';
import type { MasterContext } from './master-context.ts';
import type { CommandLog } from './proposer.ts';
import { IdleBindingExpiry } from './declarations/idle-binding-expiry.ts';
import { IdleQueues } from './declarations/idle-queues.ts';
import { MasterLinkPort } from './links/master-link-port.ts';
import { NodeMessageHandler } from './nodes/node-message-handler.ts';
import { Proposer } from './proposer.ts';
import { QueueAdmin } from './queues/queue-admin.ts';
import { QueueOverflow } from './queues/queue-overflow.ts';
import type { RecordCopier } from './messages/record-copier.ts';
import { CostAdmission } from './limits/admission.ts';
import { StreamTrimmer } from './streams/stream-trimmer.ts';
import { Timekeeping } from './time/timekeeping.ts';
import type { ProposalAcceptance } from './nodes/sequence-proposals.ts';
import { AliasForwarder } from './queues/alias-forwarder.ts';
import { AccountStart } from './queues/account-start.ts';
import { SupersededMessages } from './queues/superseded-messages.ts';

/** What a mastership gets from its broker. */
export interface MastershipOptions extends Pick<MasterContext, 'state' | 'options' | 'names' | 'timers' | 'expired'> {
  readonly log: CommandLog;
  /** The time between the previous mastership and this one. */
  readonly gap: MastershipGap;
}

const noMessages: ReadonlyMap<string, readonly MasterMessage[]> = new Map();

/**
 * The master's part of the broker for one mastership: the nodes with their proposal sequences, and the dispatcher. The
 * object is discarded as a whole when the mastership ends. It learns about nodes only from their messages. That holds
 * even for the node on which it runs.
 */
export class Mastership {
  readonly proposer: Proposer;
  readonly admission: Pick<CostAdmission, 'heapRatio' | 'fullnessOf' | 'quotaFor' | 'reachedQuotas' | 'diskRefusal'>;
  readonly dispatcher: Dispatcher;
  readonly timekeeping: Timekeeping;
  readonly idle: Pick<IdleBindingExpiry, 'deletionTimeMs' | 'passes'>;
  readonly idleQueues: IdleQueues;
  /** The budgets of this turn of the event loop, one for each kind of work. */
  readonly turnBudgets: readonly TurnBudget[];
  readonly #context: MasterContext;
  readonly #queueAdmin: QueueAdmin;
  readonly #copier: RecordCopier;
  readonly #overflow: QueueOverflow;
  readonly #superseded: SupersededMessages;
  readonly #trimmer: StreamTrimmer;
  readonly #aliases: AliasForwarder;
  readonly #handler: NodeMessageHandler;
  /**
   * The start entries up to this position are known to come from earlier masterships or from this one. A later start
   * entry that this mastership has not written means that another master has taken over.
   */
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
  #links: MasterLinkPort | null = null;
  /** The position of the first entry after the proposals of the last `LinkPort` that was closed; 0: none was closed. */
  #linksRestartPosition = 0;

  constructor({ state, options, names, timers, log, gap, expired }: MastershipOptions) {
    const isDeclaring = (key: string): boolean => changes.proposedFor(key) === 'declaration';
    const limits = new CostAdmission(state, options, names, () => this.dispatcher, isDeclaring);
    const proposer = new Proposer(log, state.applied, limits.reservations);
    this.admission = limits;
    const turns = new TurnList<boolean>(options.checksInvariants);
    const connections = new EdgeConnections();
    const ports = { state, options, names, timers, proposer, limits, connections, turns, now: options.wallMs };
    const context = createMasterContext(ports, expired);
    const { dispatcher, router, attachments, leaseExpiry, collectors, changes, registrations } = context;
    const timekeeping = new Timekeeping(context, gap);
    this.proposer = proposer;
    this.dispatcher = dispatcher;
    this.timekeeping = timekeeping;
    this.turnBudgets = [dispatcher.turnBudget, router.turnBudget, attachments.turnBudget];
    this.#context = context;
    this.#handler = new NodeMessageHandler(context, timekeeping);
    this.#queueAdmin = new QueueAdmin(context);
    this.#aliases = new AliasForwarder(
      context,
      this.#queueAdmin,
      (queue) => this.#links?.dispatch.isWanted(queue) === true,
    );
    this.#copier = context.copier;
    this.#overflow = new QueueOverflow(context);
    this.#superseded = new SupersededMessages(context);
    this.#trimmer = new StreamTrimmer(context);
    this.#checkedPosition = state.applied;
    const { receiver, declared, consumers, clientIds } = this.#handler;
    const idle = new IdleBindingExpiry(context, timekeeping, this.#queueAdmin);
    this.idle = idle;
    this.idleQueues = new IdleQueues(context, this.#queueAdmin);
    dispatcher.onUnsubscribed = (queue) => {
      idle.noteUse(queue);
      this.idleQueues.noteUse(queue);
      this.#aliases.noteChange(queue);
    };
    turns.setOrder(
      [
        [new AccountStart(context), leaseExpiry, attachments, this.#copier, this.#waitingNodes],
        [collectors, context.streams, receiver, this.#trimmer, changes, declared, consumers],
        [idle.passes, this.idleQueues.passes, clientIds, registrations, context.ranges, this.#superseded],
        [timekeeping, timekeeping.expiry.passes, timekeeping.schedules, this.#aliases],
      ].flat(),
    );
    state.onRareChange = () => turns.addAll();
    this.#proposeStart();
  }

  /** Ends the mastership: stops listening to the state. */
  close(): void {
    this.#context.state.onRareChange = null;
    this.#context.state.messages.changes.closeAll();
    this.#links?.close();
    this.#context.dispatcher.close();
    this.#overflow.close();
    this.#superseded.close();
    this.#trimmer.close();
    this.#context.collectors.close();
    this.#aliases.close();
  }

  /** Administration of queues; null: the log does not accept commands yet. */
  get queueAdmin(): QueueAdmin | null {
    return this.#context.starts.startPosition === null ? null : this.#queueAdmin;
  }

  /**
   * The port for links to other brokers, created on first use, and again after it was closed. Null: the commands of
   * earlier masters and ports are not all applied yet.
   */
  get links(): LinkPort | null {
    const { starts, state } = this.#context;
    if (this.#links?.isClosed === true) {
      // An empty entry gives the new port a position. The new port's announcements of demand are stamped with that
      // position, so other brokers see them as later than those of the closed port.
      const position = this.proposer.propose([linkCommand({ type: 'interests', changes: [] })]);
      if (position === null) return null;
      this.#linksRestartPosition = position;
      this.#links = null;
    }
    const startPosition = this.#linksRestartPosition || starts.startPosition;
    if (startPosition === null || state.applied < startPosition) return null;
    return (this.#links ??= new MasterLinkPort(this.#context, startPosition, () => this.timekeeping.steadyMs));
  }

  /** Nodes that have not attached to this master, and may hold messages or have subscribers to other brokers' topics. */
  get awaitedNodes(): readonly string[] {
    return this.#context.attachments.awaited.names;
  }

  /**
   * Call it when all `awaitedNodes` are silent. Queues then deliver the messages that these nodes cannot hold, and links
   * begin (ADR 0058). Another turn must follow.
   */
  beginEarlyDeliveries(): void {
    this.#context.attachments.beginEarlyDeliveries();
  }

  /**
   * Handles a node's message. False: this or an earlier message was invalid. The caller must close the node's channel
   * (`handleNodeDetached`); the node may attach again.
   */
  handleNodeMessage(node: string, message: NodeMessage): boolean {
    const connection = this.#context.connections.of(node);
    if (connection.isBroken) return false;
    // An answer skips the line, because the node's waiting messages may be waiting for this very answer.
    const isAnswer = message.type === 'confirmed' || message.type === 'refusalsConfirmed';
    if (connection.waiting.size > 0 && !isAnswer) connection.queueMessage(message);
    else this.#processOrQueue(connection, message);
    return !connection.isBroken;
  }

  /**
   * If a run of topic messages begins at the index `from`, stores as many of them as possible together. Returns the index
   * of the next message for `handleNodeMessage`.
   */
  storeTopicRun(node: string, messages: readonly NodeMessage[], from: number): number {
    const isTopicAt = (at: number): boolean => at >= 0 && at < messages.length && messages[at]!.type === 'publish';
    if (!isTopicAt(from) || !isTopicAt(from + 1) || isTopicAt(from - 1)) return from;
    const { attachedNode, waiting } = this.#context.connections.of(node);
    if (attachedNode === null || waiting.size > 0 || this.#copier.holdsBackMessages) return from;
    for (let at = from; ;) {
      const count = this.#handler.receiver.storeTogether(attachedNode, messages, at);
      if (count === 0) return at;
      at += count;
    }
  }

  /**
   * The node's channel is closed. The node's clients keep their messages until the node attaches again or `expireLease`
   * has taken effect.
   */
  handleNodeDetached(node: string): void {
    const connection = this.#context.connections.get(node);
    if (connection === undefined) return;
    this.#context.advisories.handleDetached(connection);
    this.#handler.consumers.dropRequests(connection);
    connection.disconnect();
    this.#waiting.delete(connection);
  }

  /**
   * Expires the lease of a node that has been away long enough, so that its messages go to other consumers. `gone`: the
   * node's process has ended, and its clients' temporary queues end too. Has no effect while the node is attached.
   */
  expireLease(node: string, gone: boolean): void {
    const connection = this.#context.connections.get(node);
    if (connection !== undefined && (connection.attachedNode !== null || connection.waiting.size > 0)) return;
    this.#context.leaseExpiry.request(node, gone);
    if (this.#context.starts.startPosition !== null) this.#context.leaseExpiry.flush();
  }

  /**
   * Sets how many bytes the unconfirmed SENDs of each node may have, and the reason for this limit. Attached nodes are
   * told of changes.
   */
  setWindow(bytes: number, reason: string): void {
    this.#handler.sendLimits.setWindow(bytes, reason);
  }

  /** The policies or `BrokerOptions.collectors` have changed. Another turn must follow. */
  updateCollectors(): void {
    this.#overflow.checkAll();
    this.#context.collectors.invalidate();
    this.idle.passes.examineAll();
    this.idleQueues.checkAll();
    this.#context.streams.invalidate();
    this.#trimmer.examineAll();
    this.#aliases.examineAll();
    this.dispatcher.handlePolicyChange();
    this.#links?.handlePolicyChange();
  }

  /** False: another master has started, so this mastership is over, even if its node has not been notified. */
  handleApplied(): boolean {
    const { state, starts, limits } = this.#context;
    if (state.mastershipStart.position > this.#checkedPosition) {
      if (!starts.includes(state.mastershipStart)) return false;
      this.#checkedPosition = state.mastershipStart.position;
    }
    limits.reservations.noteApplied(state.applied);
    return true;
  }

  /** Handles registrations that the log has applied for the node whose proposal sequence has this epoch. */
  handleRegistered(epoch: number, queues: readonly string[]): void {
    const attachedNode = this.#context.attachments.findNode(epoch);
    if (attachedNode === undefined) return;
    for (const queue of queues) this.#context.attachments.handleRegistered(attachedNode, queue);
  }

  /**
   * Handles the applied lease expiry of the node whose proposal sequence has this epoch. The messages that its clients
   * held may go to other consumers.
   */
  handleLeaseExpiry(epoch: number): void {
    this.#context.leaseExpiry.handleApplied(epoch);
    const attachedNode = this.#context.attachments.handleLeaseExpiry(epoch);
    if (attachedNode !== undefined) this.#handler.receiver.removeNode(attachedNode);
    const connection = attachedNode === undefined ? undefined : this.#context.connections.get(attachedNode.node);
    if (attachedNode === undefined || connection?.lastAttachedNode !== attachedNode) return;
    this.#context.advisories.handleDetached(connection);
    this.#context.topicDispatcher.forgetFormerTopics(connection);
    connection.lastAttachedNode = null;
  }

  /**
   * Ends a turn: runs the parts that have work and, if `mayDispatch`, delivers messages. `mayDispatch` is true if a
   * majority of the nodes has answered this master recently.
   */
  flush(mayDispatch: boolean): void {
    const { starts, turns, dispatcher, ranges, now } = this.#context;
    if (starts.startPosition === null && !this.#proposeStart()) return;
    turns.run(mayDispatch);
    if (!mayDispatch) return;
    this.#links?.beforeDispatch();
    if (dispatcher.hasWork) {
      dispatcher.noteTime(now());
      dispatcher.dispatch();
      if (ranges.hasRequests) ranges.flush();
      this.timekeeping.schedules.runDueSchedules();
    }
    this.#links?.afterDispatch();
    this.#overflow.flush();
  }

  /**
   * Passes the records requested through `BrokerOptions.records`, one for each position; null: that record can't be
   * read. Another turn must follow.
   */
  recordsRead(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.#context.dispatcher.inspection.receiveRecords(positions, records);
    this.timekeeping.recordsRead(positions, records);
    this.#copier.recordsRead(positions, records);
    this.#links?.recordsRead(positions, records);
    this.#aliases.recordsRead(positions, records);
  }

  /** Describes the dispatch state of the queue. `depth`: its number of messages. */
  describeQueue(queue: string, depth: number): DispatchDetails & { readonly expired: number } {
    const awaited = this.#context.attachments.awaited.findFor(queue);
    const expired = this.#context.expired.countFor(queue);
    const details = { ...this.dispatcher.describeQueue(queue, depth), awaited, sinceMs: this.timekeeping.beganMs };
    return {
      ...details,
      expired,
      ...(awaited.length > 0 && this.dispatcher.deliversEarly(queue) && { deliversEarly: true }),
      ...(this.#aliases.isBarred(queue) && { isBarredFromNamed: true }),
    };
  }

  /** Returns the messages to each node since the last call. Nodes without messages are left out. */
  takeMessages(): ReadonlyMap<string, readonly MasterMessage[]> {
    let result: Map<string, MasterMessage[]> | null = null;
    for (const connection of this.#context.connections.values()) {
      const messages = connection.takeMessages(this.#context.state.applied);
      if (messages.length > 0) (result ??= new Map()).set(connection.node, messages);
    }
    return result ?? noMessages;
  }

  /**
   * Processes the node's waiting messages. If one of them must wait again, the node goes behind the other waiting
   * nodes.
   */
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
      this.#context.turns.add(this.#waitingNodes);
    }
  }

  #disconnect(connection: EdgeConnection): void {
    this.handleNodeDetached(connection.node);
    connection.isBroken = true;
  }

  #process(connection: EdgeConnection, message: NodeMessage): ProposalAcceptance {
    if (this.#context.starts.startPosition === null) return 'later';
    const { type } = message;
    if (this.#copier.holdsBackMessages && (type === 'propose' || type === 'commit' || type === 'publish'))
      return 'later';
    return this.#handler.handle(connection, message);
  }

  /** Returns false if the log does not accept commands at present. */
  #proposeStart(): boolean {
    const { starts, attachments, ranges, now } = this.#context;
    if (starts.propose(now()) === null) return false;
    if (attachments.awaited.mayLackAcknowledgements) ranges.coverAllMessages();
    return true;
  }
}
