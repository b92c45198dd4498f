import type { LogPosition } from '@lockstep/kernel';
import type { SimRandom } from '@lockstep/testkit';
import type { LiveRecords, MasterMessage, NodeMessage } from '../../src/index.ts';
import { unpackDelivery } from '../../src/model/packed-delivery.ts';
import type { Client } from './client.ts';
import { GuaranteeChecker, require } from './guarantee-checker.ts';
import { newNode } from './protocol-node.ts';
import type { Channel, Node } from './protocol-node.ts';

export const leaseMs = 10_000;
/** The time for which a master that has been replaced may continue to dispatch. */
const electionMs = 1_000;

const noRecords: LiveRecords = { retain: () => {}, release: () => {} };

/** Nodes with a broker and clients each, and one log, to which the last elected master writes. The caller chooses the events. */
export class ProtocolCluster {
  readonly checker: GuaranteeChecker;
  readonly nodes: readonly Node[];
  readonly random: SimRandom;
  committed = 0;
  leader: Node | null = null;
  nowMs = 0;
  /** The log refuses most proposals. */
  refusing = false;
  /** The store is full, so masters refuse messages. */
  full = false;
  /** False: there are no random faults. */
  faults = true;
  readonly #log: Uint8Array[] = [];
  readonly #rangeMessages: number;
  #captured: { readonly bytes: Buffer; readonly snapshot: Iterable<Uint8Array> } | null = null;

  constructor(random: SimRandom, nodes: number) {
    this.random = random;
    this.#rangeMessages = random.pick([2, 4, 16, 4096]);
    this.checker = new GuaranteeChecker(this.#log);
    this.nodes = ['a', 'b', 'c', 'd', 'e'].slice(0, nodes).map((name) => this.#fresh(name, 1));
  }

  /** Commands in the log, committed or not. */
  get logLength(): number {
    return this.#log.length;
  }

  /** Ends a turn of the node. */
  turn(node: Node): void {
    const { broker, effects } = node;
    if (!node.alive) return;
    const dispatch = node === this.leader || this.nowMs - node.replacedAtMs < electionMs;
    let rounds = 0;
    for (let quiet = false; !quiet;) {
      require(rounds++ < 100, `a turn of ${node.name} does not end`);
      this.route(node);
      broker.beginTurn();
      broker.flush(effects, dispatch);
      const sent = broker.edge.takeMessages();
      const own = node.channel?.master === node && node.channel.openAtMaster;
      if (own) for (const message of sent) this.#toMaster(node.channel!, message);
      else node.channel?.up.push(...sent);
      let received: readonly MasterMessage[] = [];
      for (const [name, messages] of broker.master?.takeMessages() ?? []) {
        for (const message of messages) this.#recordDispatch(node, name, message);
        const channel = node.served.get(name);
        if (channel?.node === node) received = messages;
        else channel?.down.push(...messages);
      }
      if (own) for (const message of received) broker.edge.handleMasterMessage(message, effects);
      quiet = !own || sent.length + received.length === 0;
    }
    this.route(node);
  }

  #recordDispatch({ dispatched }: Node, to: string, message: MasterMessage): void {
    if (message.type !== 'deliver') return;
    for (const [i, position] of message.positions.entries()) {
      this.checker.dispatched(to, position, unpackDelivery(message.counts[i]!).redelivered, dispatched.has(position));
      dispatched.add(position);
    }
  }

  /** Up to `count` messages arrive in each direction. */
  carry(channel: Channel | null, count: number): void {
    if (channel === null || channel.master === channel.node) return;
    const { up, down, node, master } = channel;
    for (const message of up.splice(0, count)) if (channel.openAtMaster) this.#toMaster(channel, message);
    if (channel.openAtMaster) this.turn(master);
    if (channel.openAtNode)
      for (const message of down.splice(0, count)) node.broker.edge.handleMasterMessage(message, node.effects);
    this.route(node);
  }

  #toMaster(channel: Channel, message: NodeMessage): void {
    const { node, master } = channel;
    master.heardMs.set(node.name, this.nowMs);
    if (message.type === 'settle' && (master.broker.master?.awaitedNodes.length ?? 0) > 0) {
      for (const { positions } of message.groups) this.checker.unsure(positions);
    }
    if (master.broker.master?.handleNodeMessage(node.name, message) === true) return;
    // A master that has applied less than the node may not understand its message.
    const behind = master.broker.replica.applied < node.broker.replica.applied;
    require(behind, `the master has dropped ${node.name} for its ${message.type}`);
    this.#closeAtMaster(channel);
  }

  attachIfNot(node: Node): void {
    if (!node.alive) return;
    if (node.channel?.openAtMaster === true) return;
    if (node.channel !== null) this.#detached(node);
    if (this.faults && this.nowMs < node.cutOffUntilMs) return;
    const masters = this.nodes.filter(({ broker, alive }) => alive && broker.isMaster);
    if (masters.length === 0) return;
    const master =
      this.leader?.alive === true && (!this.faults || this.random.chance(0.8))
        ? this.leader
        : this.random.pick(masters);
    if (!master.broker.isMaster) return;
    const old = master.served.get(node.name);
    if (old !== undefined) this.#closeAtMaster(old);
    const channel = { node, master, up: [], down: [], openAtNode: true, openAtMaster: true };
    node.channel = channel;
    master.served.set(node.name, channel);
    this.checker.attaching(node.name);
    node.broker.edge.attach(node.effects);
    this.checker.count('attachments');
  }

  #detached(node: Node): void {
    if (node.channel === null) return;
    node.channel.openAtNode = false;
    node.channel = null;
    node.broker.edge.detach(node.effects);
    this.route(node);
  }

  #closeAtMaster(channel: Channel): void {
    const { master, node } = channel;
    if (!channel.openAtMaster) return;
    channel.openAtMaster = false;
    if (master.served.get(node.name) !== channel) return;
    master.served.delete(node.name);
    master.heardMs.set(node.name, this.nowMs);
    master.broker.master?.handleNodeDetached(node.name);
  }

  /** `cutOff`: the probability that the node cannot reach any master for a while. */
  breakChannel(node: Node, cutOff: number): void {
    const { channel } = node;
    if (channel === null) return;
    const dice = this.random.below(3);
    this.checker.count('brokenChannels');
    if (this.random.chance(cutOff)) node.cutOffUntilMs = this.nowMs + this.random.below(4 * leaseMs);
    if (dice !== 0 || this.random.chance(0.5)) this.#closeAtMaster(channel);
    if (dice !== 1) this.#detached(node);
  }

  elect(node: Node): void {
    if (!node.alive || (node === this.leader && node.broker.isMaster)) return;
    const kept = this.committed + this.random.below(this.#log.length - this.committed + 1);
    if (this.leader !== null) {
      this.leader.replacedAtMs = this.nowMs;
      this.leader.phantom = this.#log.length + 1;
    }
    const replaced = this.leader;
    this.leader = null;
    this.#log.length = kept;
    this.#replicateTo(kept);
    if (replaced !== null && (!this.faults || this.random.chance(0.5))) this.resign(replaced);
    this.resign(node);
    this.apply(node, 1e9);
    this.leader = node;
    this.checker.count('elections');
    for (const { name } of this.nodes) node.heardMs.set(name, this.nowMs);
    const propose = (commands: readonly Uint8Array[]) => this.#propose(node, commands);
    node.dispatched.clear();
    this.checker.beginMastership(kept);
    node.broker.startMastership({ propose });
    node.broker.master!.setWindow(1 << 20, '');
  }

  resign(node: Node): void {
    if (!node.broker.isMaster || node === this.leader) return;
    node.broker.resign();
    for (const channel of [...node.served.values()]) {
      channel.openAtMaster = false;
      if (!this.faults || this.random.chance(0.5)) this.#detached(channel.node);
    }
    node.served.clear();
  }

  #propose(node: Node, commands: readonly Uint8Array[]): LogPosition | null {
    if (this.refusing && this.random.chance(0.7)) return null;
    if (node !== this.leader) {
      const first = node.phantom;
      node.phantom += commands.length;
      return first as LogPosition;
    }
    const first = this.#log.length + 1;
    for (const command of commands) this.#log.push(command.slice());
    return first as LogPosition;
  }

  replicate(count: number): void {
    if (this.leader !== null) this.#replicateTo(Math.min(this.#log.length, this.committed + count));
  }

  #replicateTo(committed: number): void {
    this.committed = committed;
    this.checker.commit(committed);
  }

  apply(node: Node, count: number): void {
    const { broker, effects } = node;
    if (!node.alive || broker.replica.applied >= this.committed) return;
    // A node that gets entries of another master steps down.
    if (node !== this.leader) this.resign(node);
    for (let i = 0; i < count && broker.replica.applied < this.committed; i++) {
      const position = broker.replica.applied + 1;
      broker.apply(position as LogPosition, this.#log[position - 1]!, noRecords, effects);
    }
    this.route(node);
  }

  /** Restores the node from the snapshot of another one that has applied more. */
  restoreSnapshot(node: Node): void {
    const other = this.random.pick(this.nodes);
    this.#checkCapture(other);
    if (
      !node.alive ||
      !other.alive ||
      node === this.leader ||
      other.broker.replica.applied <= node.broker.replica.applied
    )
      return;
    this.resign(node);
    this.checker.count('snapshots');
    const restore = node.broker.restore(() => {});
    for (const chunk of other.broker.replica.snapshot()) restore.write(chunk);
    restore.finish(node.effects);
    this.route(node);
  }

  /** A snapshot that is written later, as to a slow disk, must hold the state of its start. */
  #checkCapture({ broker: { replica } }: Node): void {
    const write = (snapshot: Iterable<Uint8Array>) => Buffer.concat(Array.from(snapshot, (chunk) => chunk.slice()));
    const earlier = this.#captured;
    require(earlier === null ||
      write(earlier.snapshot).equals(earlier.bytes), 'a snapshot has changed after its start');
    this.#captured = { bytes: write(replica.snapshot()), snapshot: replica.snapshot() };
  }

  crash(node: Node): void {
    if (!node.alive || this.nodes.filter(({ alive }) => alive).length < 2) return;
    this.checker.count('crashes');
    node.alive = false;
    for (const client of node.clients) if (!client.over) client.disconnected(true);
    this.checker.died(node.name);
    node.clients = [];
    node.effects.length = 0;
    if (node.channel !== null && this.random.chance(0.7)) this.#closeAtMaster(node.channel);
    node.channel = null;
    for (const channel of node.served.values()) {
      channel.openAtMaster = false;
      if (this.random.chance(0.7)) this.#detached(channel.node);
    }
    node.served.clear();
    if (this.leader === node) this.leader = null;
  }

  restart(node: Node): void {
    if (node.alive) return;
    const fresh = this.#fresh(node.name, node.run + 1);
    node.broker = fresh.broker;
    node.run = fresh.run;
    node.effects = fresh.effects;
    node.alive = true;
    this.apply(node, this.random.below(this.committed + 1));
  }

  pass(ms: number): void {
    this.nowMs += ms;
    // The time at which early deliveries begin changes their order, and no guarantee depends on it.
    this.leader?.broker.master?.beginEarlyDeliveries();
    this.expireLeases();
  }

  /** Ends the leases of detached nodes, as the host of the master does. */
  expireLeases(): void {
    const master = this.leader;
    if (master === null || !master.alive || !master.broker.isMaster) return;
    for (const node of this.nodes) {
      const channel = master.served.get(node.name);
      if (channel?.openAtMaster === true) continue;
      const silentMs = node.alive ? this.nowMs - (master.heardMs.get(node.name) ?? 0) : Infinity;
      if (silentMs < leaseMs) continue;
      if (silentMs >= leaseMs) this.checker.nodesWithExpiredLease.add(node.name);
      else this.checker.nodesWithExpiredLease.delete(node.name);
      master.broker.master?.expireLease(node.name, !node.alive);
    }
  }

  read(client: Client, count: number): void {
    for (const effect of client.waiting.splice(0, count)) client.effect(effect);
  }

  /** Passes effects to their clients, at once or after a record has been read. */
  route(node: Node): void {
    const { effects } = node;
    for (let effect = effects.shift(); effect !== undefined; effect = effects.shift()) {
      const { session } = effect;
      const client = node.clients.find(({ id }) => id === session);
      if (client === undefined || client.over) continue;
      const isRead = effect.type === 'deliverStored' && this.faults && this.random.chance(0.1);
      const isEnd = effect.type === 'abandonSession' || effect.type === 'closeSession';
      if (!isEnd && (client.waiting.length > 0 || isRead)) client.waiting.push(effect);
      else if (effect.type === 'deliverStored' && this.faults && this.random.chance(0.01))
        node.broker.edge.handleUndeliverable(effect);
      else client.effect(effect);
    }
  }

  #fresh(name: string, run: number): Node {
    return newNode(name, run, {
      wallMs: () => 1_000 + this.nowMs,
      rangeMessages: this.#rangeMessages,
      servingNodes: () => this.nodes.map((node) => node.name),
      sendsRefused: () => (this.full ? 'the store is full' : null),
    });
  }
}
