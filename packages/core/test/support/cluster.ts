import { defaultBrokerOptions } from '../../src/index.ts';
import type { BrokerOptions, Effect, Request } from '../../src/index.ts';
import { ClusterNode } from './cluster-node.ts';
import type { MessageObserver } from './cluster-node.ts';
import { readStoredDeliveries, TestLog } from './test-bench.ts';
import { require } from './violation.ts';

interface ClusterObserver extends MessageObserver {
  /** Gets the effects of each `turn`. */
  readonly onEffects?: (effects: readonly Effect[]) => void;
  /** Called when `applyNext` has applied the command to all replicas. */
  readonly onApplied?: (position: number, command: Uint8Array) => void;
}

interface ClusterSetup extends ClusterObserver {
  /** Default: n0, n1 and n2. */
  readonly names?: readonly string[];
  /** By default, both clocks show `nowMs`, all nodes serve clients, and records are read from the log. */
  readonly options?: Partial<BrokerOptions>;
  /** The first position of the log. */
  readonly firstPosition?: number;
  readonly startMs?: number;
}

/**
 * When the master may dispatch in a round of `exchange`. `afterNodes`: only when it has the messages of all nodes, so
 * that it dispatches nothing to a consumer that has left.
 */
type Dispatching = 'always' | 'afterNodes' | 'never';

/**
 * Brokers in one process, over one log in memory, without Raft and disks. Nothing happens unless the test asks for it.
 *
 * The methods of this class move all nodes together: there is one master, and all replicas apply each command at once.
 * A test with nodes that lag, or with several masters, takes the single steps of `ClusterNode` and `Channel` instead.
 */
export class Cluster {
  readonly log: TestLog;
  readonly options: BrokerOptions;
  readonly observer: ClusterObserver;
  readonly nodes: readonly ClusterNode[];
  /** A replica without sessions and without a channel. */
  readonly watcher: ClusterNode;
  nowMs: number;
  #master: ClusterNode;

  /** The cluster has no master yet. */
  constructor(setup: ClusterSetup) {
    const { names = ['n0', 'n1', 'n2'], options, firstPosition, startMs = 1_000_000, ...observer } = setup;
    this.log = new TestLog(firstPosition);
    this.observer = observer;
    this.nowMs = startMs;
    this.options = {
      ...defaultBrokerOptions,
      wallMs: () => this.nowMs,
      monotonicMs: () => this.nowMs,
      servingNodes: () => names,
      records: { payload: (position) => this.log.record(position) ?? null, read: () => {} },
      ...options,
    };
    this.nodes = names.map((name) => new ClusterNode(name, this));
    this.watcher = new ClusterNode('watcher', this);
    this.#master = this.nodes[0]!;
  }

  /** Returns a cluster at rest, whose first node is the master. */
  static started(setup: ClusterSetup): Cluster {
    const cluster = new Cluster(setup);
    cluster.lead(0);
    cluster.rest();
    return cluster;
  }

  /** The node that `lead` has chosen last. */
  get master(): ClusterNode {
    return this.#master;
  }

  get replicas(): readonly ClusterNode[] {
    return [...this.nodes, this.watcher];
  }

  /** The node that is `distance` places after the master, in a circle. */
  nodeAfterMaster(distance: number): ClusterNode {
    return this.nodes[(this.nodes.indexOf(this.#master) + distance) % this.nodes.length]!;
  }

  /** Starts a mastership on the node at that distance from the last master, and attaches all nodes to it. */
  lead(distance: number): void {
    this.#master = this.nodeAfterMaster(distance);
    this.#master.lead();
    for (const node of this.nodes) node.attach(this.#master);
  }

  /** Ends the mastership, and calls `lead`. Of the commands in flight, the first `kept` are committed and the others are lost. */
  changeMaster(distance: number, kept: number): void {
    this.#master.resign();
    for (const node of this.nodes) node.detach();
    for (let i = 0; i < kept; i++) this.applyNext();
    this.log.truncate(this.#master.applied);
    this.lead(distance);
  }

  /** Makes a request at the node with that index. */
  handle(index: number, request: Request): void {
    const { broker, effects } = this.nodes[index]!;
    broker.edge.handle(request, effects);
  }

  /** Lets the nodes exchange messages until there are none. */
  exchange(dispatching: Dispatching): void {
    const master = this.#master;
    for (let rounds = 0, sent = 1; sent > 0; rounds++) {
      require(rounds <= 1000, 'a turn does not end');
      sent = 0;
      for (const node of this.nodes) {
        sent += node.flush(dispatching === 'always');
        node.channel?.carryUp();
      }
      master.broker.flush(master.effects, dispatching !== 'never');
      sent += master.sendToNodes();
      for (const node of this.nodes) node.channel?.carryDown();
    }
  }

  /** Takes the effects of all nodes, with the content of stored messages. */
  takeEffects(): Effect[] {
    const recordAt = (position: number): Uint8Array => this.log.record(position)!;
    return this.nodes.flatMap(({ broker, effects }) => readStoredDeliveries(broker, effects.splice(0), recordAt));
  }

  /** Lets the nodes exchange messages, and passes their effects to `onEffects`. */
  turn(): void {
    this.exchange('always');
    const effects = this.takeEffects();
    this.observer.onEffects?.(effects);
  }

  /** Applies the next command to all replicas. False: there is none. */
  applyNext(): boolean {
    const command = this.log.commands[this.#master.applied];
    if (command === undefined) return false;
    for (const replica of this.replicas) replica.apply(1);
    this.observer.onApplied?.(command.position, command.bytes);
    return true;
  }

  /** Runs turns and applies commands until nothing is left to do. */
  rest(): void {
    do this.turn();
    while (this.applyNext());
    this.turn();
  }

  /** Lets time pass. Whenever work is due, calls `moment`, and then does the work. */
  pass(ms: number, moment?: () => void): void {
    for (let leftMs = ms, isLast = false; !isLast;) {
      const dueInMs = Math.min(...this.nodes.map(({ broker }) => broker.nextTimerMs));
      isLast = dueInMs > 0 && dueInMs > leftMs;
      const stepMs = isLast ? leftMs : Math.max(dueInMs, 1);
      this.nowMs += stepMs;
      leftMs -= stepMs;
      moment?.();
      this.rest();
    }
  }

  /** Throws unless all replicas have the same state. */
  compareDigests(): void {
    const digests = new Set(this.replicas.map(({ broker }) => broker.replica.digest()));
    require(digests.size === 1, `the replicas differ: ${[...digests].join()}`);
  }
}
