import type { Broker } from '@lockstep/core';
import type { Network } from '@lockstep/kernel';
import type { RaftNode } from '@lockstep/raft-log';
import { branchHeaders } from '@lockstep/stomp-server';
import type { Frame } from '@lockstep/stomp-server/codec';
import type { SimProcess } from '@lockstep/testkit';

import { InvariantViolation } from '../invariants.ts';
import { isAboutHeartBeats } from '../sim-client.ts';
import { CommandWatch } from './command-watch.ts';
import { ExpiryWatch } from './expiry-watch.ts';
import { watchedNetwork } from './watched-network.ts';
import type { ConnectionObserver } from './watched-network.ts';

/** The node at the other end of a client's connection. */
export interface WatchedNode {
  readonly name: string;
  readonly process: SimProcess;
  /** The last applied position; 0 before the node has a log. */
  readonly applied: () => number;
  /** The simulated time. */
  readonly nowMs: () => number;
}

/**
 * A node may close a connection without data after nearly twice the heart-beat interval that the client has announced.
 */
const silenceMs = 3500;
/** A node may close connections within this time after a log event that explains it. */
const excuseMs = 1000;

interface Subscription {
  readonly ack: string;
  /** The queue from which the subscription consumes; null if it gets all messages of a topic. */
  readonly queue: string | null;
  /**
   * The subscription has an `ack-timeout`. The master measures it from the dispatch, long before the delivery if links
   * are slow.
   */
  readonly hasAckTimeout: boolean;
  /** Delivered messages that the client has not settled, and that no other client may get. */
  readonly unsettled: Set<Delivery>;
}

interface Delivery {
  readonly connection: ObservedConnection;
  readonly subscription: Subscription;
  readonly message: string;
  /** The node's last applied position at the delivery. */
  readonly applied: number;
  /** Its header `ack`. */
  readonly ack: string | undefined;
  /** The client has acknowledged the message. No other client may get it until it is removed from the queue. */
  acknowledged: boolean;
  /** The transaction that has its ACK, and whether the client has sent the COMMIT. The broker may refuse that. */
  transaction?: string | undefined;
  isCommitted?: boolean;
}

/**
 * Checks what nodes send to clients and receive from them, at the time at which it happens:
 * - A message that a client holds or has acknowledged goes to no other client while the connection exists, unless a
 *   lease has expired, or another connection has rolled back the branch that has acknowledged it.
 * - A delivered message is committed, applied by the node, and comes from a proposal that took effect.
 * - A running node does not close a client's connection without a reason.
 */
export class SessionWatch {
  readonly expiry: ExpiryWatch;
  readonly commands: CommandWatch = new CommandWatch((position) => this.expiry.committed(position));
  readonly #onViolation: (violation: InvariantViolation) => void;
  readonly #deliveries = new Map<string, Delivery>();
  /** The unsettled deliveries of each message group. */
  readonly #groups = new Map<string, readonly Delivery[]>();
  /** The deliveries that each branch has acknowledged, by xid. */
  readonly #branches = new Map<string, readonly Delivery[]>();
  /** The time of the last log event that allowed a node to close connections. */
  readonly #excusedAt = new Map<string, number>();
  /** How often each state occurred. */
  readonly seen: Record<string, number> = {
    'sessions kept during a fail-over': 0,
    'transactions kept open during a fail-over': 0,
    'messages given to another client after an expired lease': 0,
    'messages given to another client after an ack-timeout': 0,
    'acknowledgements after an expired lease': 0,
    'attachments after a change of master': 0,
    'attachments with settlements in flight': 0,
    'cold starts of masters': 0,
    'clients disconnected for missed heart-beats': 0,
    'masters that waited for the attachment of a node': 0,
  };

  constructor(report: (violation: InvariantViolation) => void, nowMs: () => number) {
    this.#onViolation = report;
    this.expiry = new ExpiryWatch(nowMs, () => this.seen['cold starts of masters'] ?? 0);
  }

  /** Observes the client connections of a node's network. */
  network(node: WatchedNode, network: Network, port: number): Network {
    return watchedNetwork(network, port, () => new ObservedConnection(this, node));
  }

  /** Counts the attachments of a node that has just started. */
  attachments(broker: Broker): void {
    const { edge } = broker;
    const { seen, commands } = this;
    let attachedUnder = 0;
    // A node learns the broker's time from the answer to its attachment. A master can fail before it answers.
    let knowsTime = false;
    const handleMasterMessage = edge.handleMasterMessage.bind(edge);
    edge.handleMasterMessage = (message, effects) => {
      knowsTime ||= message.type === 'attached';
      handleMasterMessage(message, effects);
    };
    if (broker.isMaster) seen['cold starts of masters']!++;
    const takeMessages = edge.takeMessages.bind(edge);
    edge.takeMessages = () => {
      const messages = takeMessages();
      if (!messages.some(({ type }) => type === 'attach')) return messages;
      if (!knowsTime && broker.isMaster) seen['cold starts of masters']!++;
      if (attachedUnder > 0 && attachedUnder < commands.masterships) seen['attachments after a change of master']!++;
      if (messages.some(({ type }) => type === 'settle')) seen['attachments with settlements in flight']!++;
      if ((broker.master?.awaitedNodes.length ?? 0) > 0) seen['masters that waited for the attachment of a node']!++;
      attachedUnder = commands.masterships;
      return messages;
    };
  }

  /**
   * Checks that a lease has not expired early. Later checks could not detect that, because they allow the node's
   * messages to go to other clients after any expiry.
   */
  leaseExpired(silentMs: number, leaseMs: number): void {
    if (silentMs < leaseMs)
      this.report('a silent node keeps its lease', `the lease expired after ${silentMs} of ${leaseMs} ms`);
  }

  log(raft: RaftNode): RaftNode {
    return this.commands.watch(raft);
  }

  /** A node's log contains this event. */
  logged(node: WatchedNode, event: string): void {
    const excuses = [
      'snapshots installed',
      'clients disconnected without a master',
      'clients disconnected by a node without progress',
      'clients disconnected by a removed node',
      'transactions whose topic message was refused',
    ];
    if (!excuses.includes(event)) return;
    this.#excusedAt.set(node.name, node.nowMs());
  }

  /** All counts, with those from the committed commands. */
  get counts(): Readonly<Record<string, number>> {
    const { leaseExpiries, refusals, repeats } = this.commands;
    return {
      ...this.seen,
      'expired leases': leaseExpiries,
      'proposals refused': refusals,
      'proposals committed twice, and applied once': repeats,
    };
  }

  isExcused(node: WatchedNode): boolean {
    return node.nowMs() - (this.#excusedAt.get(node.name) ?? -Infinity) < excuseMs;
  }

  report(invariant: string, detail: string): void {
    this.#onViolation(new InvariantViolation(invariant, detail));
  }

  /** A node delivers a message to a client. */
  delivered(delivery: Delivery): void {
    const { message } = delivery;
    const other = this.#deliveries.get(message);
    if (other !== undefined && other.connection !== delivery.connection && this.#isExclusive(other)) {
      const [at, to] = [other.connection.node.name, delivery.connection.node.name];
      if (other.acknowledged)
        this.report(
          'an acknowledged message goes to no other client',
          `${message}, acknowledged at ${at}, is delivered to a client at ${to}`,
        );
      else
        this.report(
          'two clients hold the same message only after an expired lease',
          `${message}, unacknowledged at ${at}, is delivered to a client at ${to}`,
        );
    }
    this.#deliveries.set(message, delivery);
  }

  /** The client has returned the message, or its connection has ended. */
  released(delivery: Delivery): void {
    if (this.#deliveries.get(delivery.message) === delivery) this.#deliveries.delete(delivery.message);
  }

  /** Is called for each part of a joined branch. */
  branchPrepared(xid: string, deliveries: readonly Delivery[]): void {
    this.#branches.set(xid, [...(this.#branches.get(xid) ?? []), ...deliveries]);
  }

  /** Only the connection that has prepared the branch keeps its messages. */
  branchRolledBack(xid: string, by: ObservedConnection): void {
    for (const delivery of this.#branches.get(xid) ?? []) if (delivery.connection !== by) this.released(delivery);
  }

  /**
   * A node delivers a message of a group to a client, which must be the only one with unsettled messages of the group.
   */
  deliveredInGroup(group: string, delivery: Delivery): void {
    const others = (this.#groups.get(group) ?? []).filter(
      (one) => one.subscription.unsettled.has(one) && !one.acknowledged && !one.isCommitted && this.#isExclusive(one),
    );
    const other = others.find(({ subscription }) => subscription !== delivery.subscription);
    if (other !== undefined)
      this.report(
        'no two consumers have unsettled messages of one group',
        `${delivery.message} of ${group} is delivered to a client at ${delivery.connection.node.name}, while one at ${other.connection.node.name} holds ${other.message}`,
      );
    this.#groups.set(group, [...others, delivery]);
  }

  #isExclusive({ connection, applied, subscription }: Delivery): boolean {
    if (connection.node.process.state === 'dead' || connection.isClosed) return false;
    if (subscription.hasAckTimeout) {
      this.seen['messages given to another client after an ack-timeout']!++;
      return false;
    }
    if (this.commands.leaseExpiredAt(connection.node.name) <= applied) return true;
    this.seen['messages given to another client after an expired lease']!++;
    return false;
  }
}

/** The node's side of one client connection. */
class ObservedConnection implements ConnectionObserver {
  readonly node: WatchedNode;
  readonly #watch: SessionWatch;
  readonly #subscriptions = new Map<string, Subscription>();
  readonly #byAck = new Map<string, Delivery>();
  #clientId = '_';
  /** The start of the mastership in which each open transaction began. */
  readonly #transactions = new Map<string, number>();
  #state: 'new' | 'connected' | 'leaving' | 'over' = 'new';
  #isPaused = false;
  #receivedAtMs: number;
  /** The interval of heart-beats that the client has promised; 0: none. */
  #promisedMs = 0;
  /** The start of the last mastership in which the client received something. */
  #lastMastership = 0;

  constructor(watch: SessionWatch, node: WatchedNode) {
    this.#watch = watch;
    this.node = node;
    this.#receivedAtMs = node.nowMs();
  }

  get isClosed(): boolean {
    return this.#state === 'over';
  }

  bytesReceived(): void {
    this.#receivedAtMs = this.node.nowMs();
  }

  readingPaused(paused: boolean): void {
    if (paused !== this.#isPaused) this.#receivedAtMs = this.node.nowMs();
    this.#isPaused = paused;
  }

  frameReceived(frame: Frame): void {
    const { command } = frame;
    const transaction = frame.header('transaction');
    if (command === 'CONNECT') {
      this.#clientId = frame.header('client-id') ?? '_';
      this.#promisedMs = Number.parseInt(frame.header('heart-beat') ?? '0');
    }
    if (command === 'COMMIT') this.#noteBranchStep(frame);
    // These frames neither begin a subscription nor settle a message.
    if (frame.header('lockstep-pull') !== undefined && this.#subscriptions.has(frame.header('id') ?? '')) return;
    if (frame.header('action') === 'keep') return;
    if (command === 'SUBSCRIBE') this.#subscriptions.set(frame.header('id') ?? '', this.#subscriptionOf(frame));
    else if (command === 'UNSUBSCRIBE')
      for (const delivery of this.#subscriptions.get(frame.header('id') ?? '')?.unsettled ?? [])
        this.#release(delivery);
    else if (command === 'ACK' || command === 'NACK')
      this.#settled(frame.header('id') ?? '', command === 'ACK', transaction);
    else if (command === 'BEGIN') this.#transactions.set(transaction ?? '', this.#watch.commands.openedAt);
    else if (command === 'COMMIT') this.#countTransaction(transaction ?? '');
    else if (command === 'DISCONNECT') this.#state = 'leaving';
    // The frame can wait at the node for a master. It then also returns the messages that the node writes meanwhile.
    if (frame.header('lockstep-last-seen') !== undefined) this.#subscriptions.delete(frame.header('id') ?? '');
  }

  frameSent(frame: Frame): void {
    if (frame.command === 'CONNECTED') {
      this.#state = 'connected';
      this.#lastMastership = this.#watch.commands.openedAt;
    }
    // An ERROR ends the connection. Other checks read its text.
    if (frame.command === 'ERROR') this.#state = 'leaving';
    if (isAboutHeartBeats(frame)) this.#checkSilence();
    const isNotice = frame.header('lockstep-pull') !== undefined || frame.header(branchHeaders.xid) !== undefined;
    if (frame.command === 'MESSAGE' && !isNotice) this.#checkDelivery(frame);
    if (frame.command === 'MESSAGE' || frame.command === 'RECEIPT') this.#countFailOver();
  }

  closedByNode(): void {
    if (this.#state !== 'connected' || this.node.process.state === 'dead') return;
    const silentMs = this.#silentMs;
    if (silentMs >= silenceMs || this.#watch.isExcused(this.node)) return;
    this.#watch.report(
      'a running node closes no connection without a reason',
      `${this.node.name} closed the connection of a client that sent data ${Math.round(silentMs)} ms ago`,
    );
  }

  connectionClosed(): void {
    this.#state = 'over';
    for (const { unsettled } of this.#subscriptions.values())
      for (const delivery of unsettled) this.#watch.released(delivery);
    this.#subscriptions.clear();
    this.#byAck.clear();
  }

  /** A client is not silent while the node does not read. */
  get #silentMs(): number {
    return this.#isPaused ? 0 : this.node.nowMs() - this.#receivedAtMs;
  }

  #checkSilence(): void {
    this.#watch.seen['clients disconnected for missed heart-beats']!++;
    // The node's clock may be 0.1 % fast.
    if (this.#promisedMs > 0 && this.#silentMs * 1.002 >= 2 * this.#promisedMs) return;
    this.#watch.report(
      'a node misses heart-beats only after twice the promised interval without data',
      `${this.node.name} has waited ${Math.round(this.#silentMs)} ms for a client that has promised ${this.#promisedMs} ms`,
    );
  }

  #subscriptionOf(frame: Frame): Subscription {
    const destination = frame.header('destination') ?? '';
    const name = frame.header('activemq.subscriptionName') ?? (frame.header('durable') === 'true' ? destination : null);
    const durableQueue = name === null ? null : `${this.#clientId} ${name}`;
    return {
      ack: frame.header('ack') ?? 'auto',
      queue: destination.startsWith('/queue/') ? destination : durableQueue,
      hasAckTimeout: frame.header('ack-timeout') !== undefined,
      unsettled: new Set(),
    };
  }

  #checkDelivery(frame: Frame): void {
    const id = frame.header('message-id') ?? '';
    const position = Number(id);
    const subscription = this.#subscriptions.get(frame.header('subscription') ?? '');
    if (!Number.isSafeInteger(position) || subscription === undefined) return;
    const { commands } = this.#watch;
    const applied = this.node.applied();
    // The master forwards the body of a topic message, so its node need not have applied it.
    if ((position > applied && subscription.queue !== null) || position > commands.committed)
      this.#watch.report(
        'a delivered message is committed, and applied by its node',
        `${this.node.name} delivers message ${position}, and has applied ${applied} of ${commands.committed} entries`,
      );
    if (commands.isVoid(position))
      this.#watch.report(
        'a proposal takes effect once, in order, and in its own epoch',
        `${this.node.name} delivers message ${position}, whose proposal has no effect`,
      );
    const lateMs = this.#watch.expiry.lateMs(frame);
    if (lateMs > 0)
      this.#watch.report(
        'no expired message is delivered',
        `${this.node.name} delivers message ${id} ${lateMs} ms late`,
      );
    // Every reader of a stream gets the message.
    if (subscription.queue === null || frame.header('x-stream-offset') !== undefined) return;
    const delivery: Delivery = {
      connection: this,
      subscription,
      message: `${subscription.queue} ${id}`,
      applied,
      ack: frame.header('ack'),
      acknowledged: subscription.ack === 'auto',
    };
    this.#watch.delivered(delivery);
    subscription.unsettled.add(delivery);
    const group = frame.header('JMSXGroupID');
    if (group !== undefined) this.#watch.deliveredInGroup(`${subscription.queue} ${group}`, delivery);
    if (delivery.ack !== undefined) this.#byAck.set(delivery.ack, delivery);
  }

  #settled(ack: string, isAck: boolean, transaction: string | undefined): void {
    const delivery = this.#byAck.get(ack);
    if (delivery === undefined) return;
    this.#byAck.delete(ack);
    if (isAck && transaction === undefined) delivery.acknowledged = true;
    delivery.transaction = transaction;
    if (isAck && this.#watch.commands.leaseExpiredAt(this.node.name) > delivery.applied)
      this.#watch.seen['acknowledgements after an expired lease']!++;
    if (isAck) return;
    const { subscription } = delivery;
    // A NACK is cumulative in the mode `client`, like an ACK (STOMP 1.2, SUBSCRIBE).
    const delivered = subscription.ack === 'client' ? [...subscription.unsettled] : [delivery];
    for (const one of delivered) this.#release(one);
  }

  #release(delivery: Delivery): void {
    delivery.subscription.unsettled.delete(delivery);
    this.#watch.released(delivery);
  }

  #noteBranchStep(frame: Frame): void {
    const [step, xid = ''] = [frame.header(branchHeaders.step), frame.header(branchHeaders.xid)];
    // A joined connection only follows the rollback of another.
    if (step === 'rollBack' && frame.header('follows') === undefined) this.#watch.branchRolledBack(xid, this);
    if (step !== 'prepare' && step !== 'preparePart') return;
    const all = [...this.#subscriptions.values()].flatMap(({ unsettled }) => [...unsettled]);
    const acknowledged = all.filter(({ transaction }) => transaction === frame.header('transaction'));
    this.#watch.branchPrepared(xid, acknowledged);
    // The client acknowledges them again after its own rollback.
    for (const delivery of acknowledged) this.#byAck.set(delivery.ack!, delivery);
  }

  #countTransaction(transaction: string): void {
    for (const { unsettled } of this.#subscriptions.values())
      for (const delivery of unsettled) delivery.isCommitted ||= delivery.transaction === transaction;
    const startedAt = this.#transactions.get(transaction);
    this.#transactions.delete(transaction);
    if (startedAt !== undefined && startedAt < this.#watch.commands.openedAt)
      this.#watch.seen['transactions kept open during a fail-over']!++;
  }

  #countFailOver(): void {
    const { openedAt } = this.#watch.commands;
    if (this.#lastMastership < openedAt && this.node.applied() >= openedAt)
      this.#watch.seen['sessions kept during a fail-over']!++;
    this.#lastMastership = Math.max(this.#lastMastership, openedAt);
  }
}
