import type { LogPosition } from '@lockstep/kernel';
import type { SimRandom } from '@lockstep/testkit';
import type { MasterMessage, NodeMessage } from '../../src/index.ts';
import { unpackDelivery } from '../../src/model/packed-delivery.ts';
import { Cluster } from '../support/cluster.ts';
import type { Channel, ClusterNode } from '../support/cluster-node.ts';
import { everywhere } from '../support/test-bench.ts';
import { require } from '../support/violation.ts';
import type { Client } from './client.ts';
import { GuaranteeChecker } from './guarantee-checker.ts';

export const leaseMs = 10_000;
/** The time for which a master that has been replaced may continue to dispatch. */
const electionMs = 1_000;

/** What the events remember about a node, across its restarts. */
class NodeState {
  clients: Client[] = [];
  /** On a master: the messages that it has dispatched. */
  readonly dispatched = new Set<number>();
  /** The node cannot reach a master before this time. */
  cutOffUntilMs = 0;
  replacedAtMs = 0;
  /** The position that a replaced master expects for its next proposal. */
  phantom = 0;
}

/**
 * The events that can happen to a cluster whose nodes have clients: turns, elections, commits and faults. The caller
 * chooses an event. This class draws its details, and reports it to the checker. Only the last elected master writes to
 * the log. The pinned seeds of the deliberate bugs depend on the order of the random draws.
 */
export class ClusterEvents {
  readonly cluster: Cluster;
  readonly checker: GuaranteeChecker;
  leader: ClusterNode | null = null;
  /** The log refuses most proposals. */
  refusing = false;
  /** The store is full, so masters refuse messages. */
  full = false;
  /** False: there are no random faults. */
  faults = true;
  readonly #random: SimRandom;
  readonly #states = new Map<ClusterNode, NodeState>();
  #committed = 0;
  #captured: { readonly bytes: Buffer; readonly snapshot: Iterable<Uint8Array> } | null = null;

  constructor(random: SimRandom, nodes: number) {
    this.#random = random;
    this.cluster = new Cluster({
      names: ['a', 'b', 'c', 'd', 'e'].slice(0, nodes),
      startMs: 0,
      options: {
        ...everywhere({ maxDeliveries: 1e4 }),
        wallMs: () => 1_000 + this.cluster.nowMs,
        // No timer of a broker runs out.
        monotonicMs: () => 0,
        rangeMessages: random.pick([2, 4, 16, 4096]),
        sendsRefused: () => (this.full ? 'the store is full' : null),
      },
      onNodeMessage: (master, message) => this.#recordSettlement(master, message),
      onMasterMessage: (master, to, message) => this.#recordDispatch(master, to, message),
    });
    this.checker = new GuaranteeChecker(this.cluster.log);
  }

  clientsOf(node: ClusterNode): Client[] {
    return this.#stateOf(node).clients;
  }

  #stateOf(node: ClusterNode): NodeState {
    return this.#states.getOrInsertComputed(node, () => new NodeState());
  }

  /** Ends a turn of the node. The messages between a master and its own edge arrive within the turn. */
  turn(node: ClusterNode): void {
    if (!node.isAlive) return;
    const mayDispatch = node === this.leader || this.cluster.nowMs - this.#stateOf(node).replacedAtMs < electionMs;
    const own = node.channel?.master === node && node.channel.isOpenAtMaster ? node.channel : null;
    let rounds = 0;
    for (let quiet = false; !quiet;) {
      require(rounds++ < 100, `a turn of ${node.name} does not end`);
      this.route(node);
      const sent = node.flush(mayDispatch);
      own?.carryUp();
      node.sendToNodes();
      quiet = own === null || sent + own.down.length === 0;
      own?.carryDown();
    }
    this.route(node);
  }

  #recordSettlement({ broker }: ClusterNode, message: NodeMessage): void {
    if (message.type !== 'settle' || (broker.master?.awaitedNodes.length ?? 0) === 0) return;
    for (const { positions } of message.groups) this.checker.unsure(positions);
  }

  #recordDispatch(master: ClusterNode, to: string, message: MasterMessage): void {
    if (message.type !== 'deliver') return;
    const { dispatched } = this.#stateOf(master);
    for (const [i, position] of message.positions.entries()) {
      this.checker.dispatched(to, position, unpackDelivery(message.counts[i]!).redelivered, dispatched.has(position));
      dispatched.add(position);
    }
  }

  /** Up to `count` messages arrive in each direction. */
  carry(channel: Channel | null, count: number): void {
    if (channel === null || channel.master === channel.node) return;
    channel.carryUp(count);
    if (channel.isOpenAtMaster) this.turn(channel.master);
    channel.carryDown(count);
    this.route(channel.node);
  }

  attachIfNot(node: ClusterNode): void {
    if (!node.isAlive || node.channel?.isOpenAtMaster === true) return;
    this.#detach(node);
    if (this.faults && this.cluster.nowMs < this.#stateOf(node).cutOffUntilMs) return;
    const masters = this.cluster.nodes.filter(({ broker }) => broker.isMaster);
    if (masters.length === 0) return;
    const master =
      this.leader !== null && (!this.faults || this.#random.chance(0.8)) ? this.leader : this.#random.pick(masters);
    if (!master.broker.isMaster) return;
    master.served.get(node.name)?.closeAtMaster();
    this.checker.attaching(node.name);
    node.attach(master);
    this.checker.count('attachments');
  }

  #detach(node: ClusterNode): void {
    if (node.channel === null) return;
    node.detach();
    this.route(node);
  }

  /** `cutOff`: the probability that the node cannot reach any master for a while. */
  breakChannel(node: ClusterNode, cutOff: number): void {
    const { channel } = node;
    if (channel === null) return;
    const random = this.#random;
    const dice = random.below(3);
    this.checker.count('brokenChannels');
    if (random.chance(cutOff)) this.#stateOf(node).cutOffUntilMs = this.cluster.nowMs + random.below(4 * leaseMs);
    if (dice !== 0 || random.chance(0.5)) channel.closeAtMaster();
    if (dice !== 1) this.#detach(node);
  }

  elect(node: ClusterNode): void {
    if (!node.isAlive || (node === this.leader && node.broker.isMaster)) return;
    const { log, nodes, nowMs } = this.cluster;
    const kept = this.#committed + this.#random.below(log.commands.length - this.#committed + 1);
    const replaced = this.leader;
    if (replaced !== null) {
      this.#stateOf(replaced).replacedAtMs = nowMs;
      this.#stateOf(replaced).phantom = log.next;
    }
    this.leader = null;
    log.truncate(kept);
    this.#replicateTo(kept);
    if (replaced !== null && (!this.faults || this.#random.chance(0.5))) this.resign(replaced);
    this.resign(node);
    this.apply(node, 1e9);
    this.leader = node;
    this.checker.count('elections');
    for (const { name } of nodes) node.heardMs.set(name, nowMs);
    this.#stateOf(node).dispatched.clear();
    this.checker.beginMastership(kept);
    node.lead({ propose: (commands) => this.#propose(node, commands) }, 1 << 20);
  }

  resign(node: ClusterNode): void {
    if (!node.broker.isMaster || node === this.leader) return;
    for (const served of node.resign()) if (!this.faults || this.#random.chance(0.5)) this.#detach(served);
  }

  #propose(node: ClusterNode, commands: readonly Uint8Array[]): LogPosition | null {
    if (this.refusing && this.#random.chance(0.7)) return null;
    if (node === this.leader) return this.cluster.log.propose(commands);
    const state = this.#stateOf(node);
    const first = state.phantom;
    state.phantom += commands.length;
    return first as LogPosition;
  }

  replicate(count: number): void {
    if (this.leader !== null) this.#replicateTo(Math.min(this.cluster.log.commands.length, this.#committed + count));
  }

  #replicateTo(committed: number): void {
    this.#committed = committed;
    this.checker.commit(committed);
  }

  apply(node: ClusterNode, count: number): void {
    if (!node.isAlive || node.applied >= this.#committed) return;
    // A node that gets entries of another master steps down.
    if (node !== this.leader) this.resign(node);
    node.apply(Math.min(count, this.#committed - node.applied));
    this.route(node);
  }

  /** Restores the node from the snapshot of another one that has applied more. */
  restoreSnapshot(node: ClusterNode): void {
    const other = this.#random.pick(this.cluster.nodes);
    this.#checkCapture(other);
    if (!node.isAlive || !other.isAlive || node === this.leader || other.applied <= node.applied) return;
    this.resign(node);
    this.checker.count('snapshots');
    node.restore(other.broker.replica.snapshot(), other.applied);
    this.route(node);
  }

  /** A snapshot that is written later, as to a slow disk, must hold the state of its start. */
  #checkCapture({ broker: { replica } }: ClusterNode): void {
    const write = (snapshot: Iterable<Uint8Array>) => Buffer.concat(Array.from(snapshot, (chunk) => chunk.slice()));
    const earlier = this.#captured;
    require(earlier === null ||
      write(earlier.snapshot).equals(earlier.bytes), 'a snapshot has changed after its start');
    this.#captured = { bytes: write(replica.snapshot()), snapshot: replica.snapshot() };
  }

  crash(node: ClusterNode): void {
    if (!node.isAlive || this.cluster.nodes.filter(({ isAlive }) => isAlive).length < 2) return;
    this.checker.count('crashes');
    const state = this.#stateOf(node);
    for (const client of state.clients) if (!client.over) client.disconnected(true);
    state.clients = [];
    this.checker.died(node.name);
    if (node.channel !== null && this.#random.chance(0.7)) node.channel.closeAtMaster();
    for (const served of node.crash()) if (this.#random.chance(0.7)) this.#detach(served);
    if (this.leader === node) this.leader = null;
  }

  restart(node: ClusterNode): void {
    if (node.isAlive) return;
    node.restart();
    this.apply(node, this.#random.below(this.#committed + 1));
  }

  pass(ms: number): void {
    this.cluster.nowMs += ms;
    // The time at which early deliveries begin changes their order, and no guarantee depends on it.
    this.leader?.broker.master?.beginEarlyDeliveries();
    this.expireLeases();
  }

  /** Ends the leases of detached nodes, as the host of the master does. */
  expireLeases(): void {
    const master = this.leader;
    if (master === null || !master.broker.isMaster) return;
    for (const node of this.cluster.nodes) {
      if (master.served.has(node.name)) continue;
      const silentMs = node.isAlive ? this.cluster.nowMs - (master.heardMs.get(node.name) ?? 0) : Infinity;
      if (silentMs < leaseMs) continue;
      this.checker.nodesWithExpiredLease.add(node.name);
      master.broker.master?.expireLease(node.name, !node.isAlive);
    }
  }

  read(client: Client, count: number): void {
    for (const effect of client.waiting.splice(0, count)) client.effect(effect);
  }

  /** Passes effects to their clients, at once or after a record has been read. */
  route(node: ClusterNode): void {
    const { effects } = node;
    for (let effect = effects.shift(); effect !== undefined; effect = effects.shift()) {
      const { session } = effect;
      const client = this.clientsOf(node).find(({ id }) => id === session);
      if (client === undefined || client.over) continue;
      const isRead = effect.type === 'deliverStored' && this.faults && this.#random.chance(0.1);
      const isEnd = effect.type === 'abandonSession' || effect.type === 'closeSession';
      if (!isEnd && (client.waiting.length > 0 || isRead)) client.waiting.push(effect);
      else if (effect.type === 'deliverStored' && this.faults && this.#random.chance(0.01))
        node.broker.edge.handleUndeliverable(effect);
      else client.effect(effect);
    }
  }
}
