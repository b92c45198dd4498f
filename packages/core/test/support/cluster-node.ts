import type { LogPosition } from '@lockstep/kernel';

import { Broker } from '../../src/index.ts';
import type { BrokerEffect, BrokerOptions, CommandLog, MasterMessage, NodeMessage } from '../../src/index.ts';
import { RecordSet } from './test-bench.ts';
import type { TestLog } from './test-bench.ts';
import { require } from './violation.ts';

/** Lets a test see the messages between nodes. */
export interface MessageObserver {
  /** Called before the master handles the message. */
  readonly onNodeMessage?: (master: ClusterNode, message: NodeMessage) => void;
  /** Called when the master sends the message, even if it never arrives. */
  readonly onMasterMessage?: (master: ClusterNode, to: string, message: MasterMessage) => void;
}

/** What the nodes of a `Cluster` have in common. */
interface SharedParts {
  readonly log: TestLog;
  readonly options: BrokerOptions;
  readonly observer: MessageObserver;
  readonly nowMs: number;
}

/**
 * A member of a `Cluster`: a broker, its place in the log, and its channels. Each method is one small step, so that a
 * test can choose their order.
 */
export class ClusterNode {
  readonly name: string;
  broker: Broker;
  /** The effects that the test has not taken yet. */
  effects: BrokerEffect[] = [];
  /** The records that the replica refers to. */
  records: RecordSet = new RecordSet();
  /** The number of commands that the replica has applied. */
  applied = 0;
  /** False from `crash` until `restart`. */
  isAlive = true;
  /** False: messages to and from the node are lost. */
  isReachable = true;
  /** Only messages to the node are lost. */
  isDeaf = false;
  /** False: `apply` has no effect. */
  appliesLog = true;
  /** The channel to its master; null: the node is detached. */
  channel: Channel | null = null;
  /** On a master: its open channels, by the name of the node. */
  readonly served: Map<string, Channel> = new Map();
  /** On a master: when it last heard from each node. */
  readonly heardMs: Map<string, number> = new Map();
  readonly #shared: SharedParts;
  #runs = 0;

  constructor(name: string, shared: SharedParts) {
    this.name = name;
    this.#shared = shared;
    this.broker = this.#newBroker();
  }

  #newBroker(): Broker {
    return new Broker({ ...this.#shared.options, node: this.name, run: `${this.name}${++this.#runs}` });
  }

  /** Ends the process. Its master is not told. Returns the nodes that it has served, which are not told either. */
  crash(): readonly ClusterNode[] {
    this.isAlive = false;
    this.effects.length = 0;
    this.channel = null;
    return this.resign();
  }

  /** Starts a new process, which has applied nothing yet. */
  restart(): void {
    this.broker = this.#newBroker();
    this.effects = [];
    this.records = new RecordSet();
    this.applied = 0;
    this.isAlive = true;
  }

  /** Starts a mastership. `log` can stand in front of the cluster's log, to refuse or lose proposals. */
  lead(log: CommandLog = this.#shared.log, windowBytes: number = 1 << 26): void {
    this.broker.startMastership(log).setWindow(windowBytes, '');
  }

  /** Ends the mastership, and closes its ends of the channels. Returns their nodes, which are not told. */
  resign(): readonly ClusterNode[] {
    this.broker.resign();
    const channels = [...this.served.values()];
    this.served.clear();
    return channels.map(({ node }) => node);
  }

  /** Opens a channel to the master. It replaces the node's earlier channel, whose messages are lost. */
  attach(master: ClusterNode): void {
    this.channel = new Channel(this, master, this.#shared);
    master.served.set(this.name, this.channel);
    this.broker.edge.attach(this.effects);
  }

  /** Closes the node's end of its channel. The master is not told. */
  detach(): void {
    this.channel = null;
    this.broker.edge.detach(this.effects);
  }

  /**
   * Runs a turn of the broker, and puts the messages of its edge on its channel. Returns their number. `mayDispatch`:
   * see `Broker.flush`.
   */
  flush(mayDispatch: boolean): number {
    this.broker.beginTurn();
    this.broker.flush(this.effects, mayDispatch);
    const messages = this.broker.edge.takeMessages();
    this.channel?.up.push(...messages);
    return messages.length;
  }

  /** Puts the messages of its mastership on the channels. Returns their number. */
  sendToNodes(): number {
    let count = 0;
    for (const [to, messages] of this.broker.master?.takeMessages() ?? []) {
      for (const message of messages) this.#shared.observer.onMasterMessage?.(this, to, message);
      this.served.get(to)?.down.push(...messages);
      count += messages.length;
    }
    return count;
  }

  /** Applies up to `count` further commands of the log. Returns their number. */
  apply(count: number = Infinity): number {
    const commands = this.appliesLog ? this.#shared.log.commands.slice(this.applied, this.applied + count) : [];
    for (const { position, bytes } of commands) {
      this.broker.apply(position as LogPosition, bytes, this.records, this.effects);
      this.applied++;
    }
    return commands.length;
  }

  /** Replaces the state by the snapshot of a replica that had applied that many commands. */
  restore(snapshot: Iterable<Uint8Array>, applied: number): void {
    this.records = new RecordSet();
    const restore = this.broker.restore((position) => this.records.retain(position));
    for (const chunk of snapshot) restore.write(chunk);
    restore.finish(this.effects);
    this.applied = applied;
  }
}

/**
 * The connection between a node and a master, which may be the same node. Messages stay in it until they are carried.
 * Each end can close before the other, and the messages that arrive at a closed end are lost.
 */
export class Channel {
  readonly node: ClusterNode;
  readonly master: ClusterNode;
  /** The messages on their way to the master. */
  readonly up: NodeMessage[] = [];
  /** The messages on their way to the node. */
  readonly down: MasterMessage[] = [];
  readonly #shared: SharedParts;

  constructor(node: ClusterNode, master: ClusterNode, shared: SharedParts) {
    this.node = node;
    this.master = master;
    this.#shared = shared;
  }

  get isOpenAtMaster(): boolean {
    return this.master.served.get(this.node.name) === this;
  }

  /** Up to `count` messages arrive at the master. */
  carryUp(count: number = Infinity): void {
    for (const message of this.up.splice(0, count))
      if (this.isOpenAtMaster && this.node.isReachable) this.#passToMaster(message);
  }

  /** Up to `count` messages arrive at the node. */
  carryDown(count: number = Infinity): void {
    const { node } = this;
    const messages = this.down.splice(0, count);
    if (node.channel !== this || !node.isReachable || node.isDeaf) return;
    for (const message of messages) node.broker.edge.handleMasterMessage(message, node.effects);
  }

  /** Closes the master's end. The node is not told. */
  closeAtMaster(): void {
    const { master, node } = this;
    if (!this.isOpenAtMaster) return;
    master.served.delete(node.name);
    master.heardMs.set(node.name, this.#shared.nowMs);
    master.broker.master?.handleNodeDetached(node.name);
  }

  #passToMaster(message: NodeMessage): void {
    const { master, node } = this;
    master.heardMs.set(node.name, this.#shared.nowMs);
    this.#shared.observer.onNodeMessage?.(master, message);
    if (master.broker.master?.handleNodeMessage(node.name, message) === true) return;
    // A master that has applied less than the node may not understand its message.
    require(master.applied < node.applied, `the master has dropped ${node.name} for its ${message.type}`);
    this.closeAtMaster();
  }
}
