import type { LogPosition, TurnBudget } from '@lockstep/kernel';

import type { LocalBroker } from './links/local-broker.ts';
import type { DispatchDetails } from '../model/status.ts';
import type { MasterMessage, NodeMessage } from '../protocol/messages.ts';
import type { MastershipGap } from '../time/broker-time.ts';
import type { IdleBindingExpiry } from './declarations/idle-binding-expiry.ts';
import type { IdleQueues } from './declarations/idle-queues.ts';
import type { Dispatcher } from './dispatch/dispatcher.ts';
import { CostAdmission } from './limits/admission.ts';
import type { MasterContext } from './master-context.ts';
import { listenToState } from './master-events.ts';
import { createMasterParts, dispatchMessages } from './master-parts.ts';
import type { MasterParts } from './master-parts.ts';
import { EdgeConnections } from './nodes/edge-connection.ts';
import { Proposer } from './proposer.ts';
import type { CommandLog } from './proposer.ts';
import type { QueueAdmin } from './queues/queue-admin.ts';
import { Scheduler } from './scheduler.ts';
import type { Timekeeping } from './time/timekeeping.ts';

/** What a mastership gets from its broker. */
export interface MastershipOptions extends Pick<MasterContext, 'state' | 'options' | 'names' | 'timers' | 'expired'> {
  readonly log: CommandLog;
  /** The time between the previous mastership and this one. */
  readonly gap: MastershipGap;
}

const noMessages: ReadonlyMap<string, readonly MasterMessage[]> = new Map();

/**
 * The master's side of the broker, from one election until this node stops being the master. The object is then
 * discarded as a whole. It learns about nodes only from their messages, even about the node on which it runs.
 *
 * This class is the entrance, and leaves the work to its parts (`master-parts.ts`). In a turn of the event loop, the
 * node reports applied entries (`handleApplied`), passes in the nodes' messages (`handleNodeMessage`), ends the turn
 * (`flush`), and collects the answers and deliveries (`takeMessages`). `docs/internals/state.md` has a picture.
 *
 * The first entry that a mastership proposes is its *start entry* (`MastershipStarts`), and `flush` does nothing until
 * the log has accepted it. A mastership logs further start entries, for example when an import begins. The state keeps
 * the latest one, which shows who has been master last.
 */
export class Mastership {
  readonly proposer: Proposer;
  readonly admission: Pick<CostAdmission, 'heapRatio' | 'fullnessOf' | 'quotaFor' | 'reachedQuotas' | 'diskRefusal'>;
  readonly dispatcher: Dispatcher;
  readonly timekeeping: Timekeeping;
  readonly idleBindings: Pick<IdleBindingExpiry, 'deletionTimeMs'>;
  readonly idleQueues: Pick<IdleQueues, 'idleMs'>;
  /** The budgets of this turn of the event loop, one for each kind of work. */
  readonly turnBudgets: readonly TurnBudget[];
  readonly #parts: MasterParts;
  /**
   * The start entries up to this position are known to come from earlier masterships or from this one. A later start
   * entry that this mastership has not written means that another master has taken over.
   */
  #checkedPosition: number;

  constructor({ state, options, names, timers, log, gap, expired }: MastershipOptions) {
    const isDeclaring = (key: string): boolean => this.#parts.changes.proposedFor(key) === 'declaration';
    const limits = new CostAdmission(state, options, names, () => this.dispatcher, isDeclaring);
    const proposer = new Proposer(log, state.applied, limits.reservations);
    const scheduler = new Scheduler(timers, options.checksInvariants);
    const connections = new EdgeConnections();
    const ports = { state, options, names, timers, proposer, limits, connections, scheduler, now: options.wallMs };
    const parts = createMasterParts(ports, expired, gap);
    this.#parts = parts;
    this.proposer = proposer;
    this.admission = limits;
    this.dispatcher = parts.dispatcher;
    this.timekeeping = parts.timekeeping;
    this.idleBindings = parts.idleBindings;
    this.idleQueues = parts.idleQueues;
    this.turnBudgets = [parts.dispatcher.turnBudget, parts.router.turnBudget, scheduler.turnBudget];
    this.#checkedPosition = state.applied;
    listenToState(state, parts);
    this.#proposeStart();
  }

  /** Ends the mastership: stops listening to the state. */
  close(): void {
    const { state, events } = this.#parts;
    listenToState(state, null);
    state.messages.changes.closeAll();
    events.close();
  }

  /** Administration of queues; null: the log does not accept commands yet. */
  get queueAdmin(): QueueAdmin | null {
    return this.#parts.starts.startPosition === null ? null : this.#parts.queueAdmin;
  }

  /** This broker as its links see it: see `LocalBrokerHolder.open`. */
  get links(): LocalBroker | null {
    return this.#parts.links.open();
  }

  /**
   * Nodes that have not attached to this master, and may hold messages or have subscribers to other brokers' topics.
   */
  get awaitedNodes(): readonly string[] {
    return this.#parts.awaited.names;
  }

  /**
   * Call it when all `awaitedNodes` are silent. Queues then deliver the messages that these nodes cannot hold, and links
   * begin (ADR 0058). Another turn must follow.
   */
  beginEarlyDeliveries(): void {
    this.#parts.waitingQueues.beginEarlyDeliveries();
  }

  /**
   * Handles a node's message. False: this or an earlier message was invalid. The caller must close the node's channel
   * (`handleNodeDetached`); the node may attach again.
   */
  handleNodeMessage(node: string, message: NodeMessage): boolean {
    return this.#parts.inbox.receive(node, message);
  }

  /** A fast path before `handleNodeMessage`: see `NodeInbox.storeTopicRun`. */
  storeTopicRun(node: string, messages: readonly NodeMessage[], from: number): number {
    return this.#parts.inbox.storeTopicRun(node, messages, from);
  }

  /**
   * The node's channel is closed. The node's clients keep their messages until the node attaches again or `expireLease`
   * has taken effect.
   */
  handleNodeDetached(node: string): void {
    const connection = this.#parts.connections.get(node);
    if (connection !== undefined) this.#parts.inbox.handleDetached(connection);
  }

  /**
   * Expires the lease of a node that has been away long enough, so that its messages go to other consumers. `gone`: the
   * node's process has ended, and its clients' temporary queues end too. Has no effect while the node is attached.
   */
  expireLease(node: string, gone: boolean): void {
    const connection = this.#parts.connections.get(node);
    // A node with waiting messages has an open channel, and is about to attach.
    if (connection !== undefined && (connection.attachedNode !== null || connection.waiting.size > 0)) return;
    this.#parts.leaseExpiry.request(node, gone);
    // The expiry is proposed at once, without waiting for the end of a turn. But it must not precede the start entry:
    // until then the request waits for `flush`.
    if (this.#parts.starts.startPosition !== null) this.#parts.leaseExpiry.flush();
  }

  /**
   * Sets how many bytes the unconfirmed SENDs of each node may have, and the reason for this limit. Attached nodes are
   * told of changes.
   */
  setWindow(bytes: number, reason: string): void {
    this.#parts.sendLimits.setWindow(bytes, reason);
  }

  /** See `MasterEvents.handlePolicyChange`. Another turn must follow. */
  handlePolicyChange(): void {
    // The state reports queues that get their first message only if a policy makes streams, so its listeners are set
    // anew.
    listenToState(this.#parts.state, this.#parts);
    this.#parts.events.handlePolicyChange();
  }

  /** False: another master has started, so this mastership is over, even if its node has not been notified. */
  handleApplied(): boolean {
    const { state, starts, limits } = this.#parts;
    if (state.mastershipStart.position > this.#checkedPosition) {
      if (!starts.includes(state.mastershipStart)) return false;
      this.#checkedPosition = state.mastershipStart.position;
    }
    limits.reservations.noteApplied(state.applied);
    return true;
  }

  /** The log has applied these changes of the registrations of the node whose proposal sequence has this epoch. */
  handleRegistered(epoch: number, registrations: readonly string[]): void {
    this.#parts.attachments.handleRegistered(epoch, registrations);
  }

  /**
   * Handles the applied lease expiry of the node whose proposal sequence has this epoch. The messages that its clients
   * held may go to other consumers.
   */
  handleLeaseExpiry(epoch: number): void {
    this.#parts.leaseExpiry.handleApplied(epoch);
    const attachedNode = this.#parts.attachments.handleLeaseExpiry(epoch);
    if (attachedNode !== undefined) this.#parts.receiver.removeNode(attachedNode);
    // The node's subscriptions end too, unless a newer process of the node has attached meanwhile.
    const connection = attachedNode === undefined ? undefined : this.#parts.connections.get(attachedNode.node);
    if (attachedNode === undefined || connection?.lastAttachedNode !== attachedNode) return;
    this.#parts.advisories.handleDetached(connection);
    this.#parts.topicDispatcher.forgetFormerTopics(connection);
    connection.lastAttachedNode = null;
  }

  /**
   * Ends a turn: runs the parts that have work and, if `mayDispatch`, delivers messages. `mayDispatch` is true if a
   * majority of the nodes has answered this master recently.
   */
  flush(mayDispatch: boolean): void {
    const parts = this.#parts;
    if (parts.starts.startPosition === null && !this.#proposeStart()) return;
    parts.scheduler.flush(mayDispatch);
    if (mayDispatch) dispatchMessages(parts);
  }

  /** See `MasterEvents.handleRecords`. Another turn must follow. */
  recordsRead(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.#parts.events.handleRecords(positions, records);
  }

  /** Describes the dispatch state of the queue. `depth`: its number of messages. */
  describeQueue(queue: string, depth: number): DispatchDetails {
    const awaited = this.#parts.awaited.findFor(queue);
    const expired = this.#parts.expired.countFor(queue);
    const details = { ...this.dispatcher.describeQueue(queue, depth), awaited, sinceMs: this.timekeeping.beganMs };
    return {
      ...details,
      expired,
      ...(awaited.length > 0 && this.dispatcher.deliversEarly(queue) && { deliversEarly: true }),
      ...(this.#parts.aliases.isBarred(queue) && { isBarredFromNamed: true }),
    };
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

  /** Returns false if the log does not accept commands at present. */
  #proposeStart(): boolean {
    const { starts, awaited, ranges, now } = this.#parts;
    if (starts.propose(now()) === null) return false;
    // A power failure may have undone acknowledgements, so that delivered messages lie beyond the dispatch ranges.
    if (awaited.mayLackAcknowledgements) ranges.coverAllMessages();
    return true;
  }
}
