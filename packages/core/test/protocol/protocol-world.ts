import { SimRandom } from '@lockstep/testkit';
import type { ClusterNode } from '../support/cluster-node.ts';
import { require } from '../support/violation.ts';
import { Client } from './client.ts';
import { makeRandomRequest } from './client-chance.ts';
import type { GuaranteeChecker } from './guarantee-checker.ts';
import { ClusterEvents, leaseMs } from './cluster-events.ts';

/** A cluster with random requests and faults between nodes and masters. */
export class ProtocolWorld {
  readonly #events: ClusterEvents;
  readonly #random: SimRandom;
  /** A separate source of random numbers that decides when the store is full. Null: the store is never full. */
  readonly #fullness: SimRandom | null;
  #clientCount = 0;
  readonly #faultiness: number;
  readonly #queues: readonly string[];
  readonly #partitions: boolean;

  constructor(seed: number, nodes: number = 3) {
    this.#random = new SimRandom(`stream/${seed}`);
    this.#fullness = seed % 4 === 3 ? new SimRandom(`full/${seed}`) : null;
    this.#faultiness = this.#random.pick([0.01, 0.03, 0.1]);
    this.#queues = ['/queue/a', '/queue/b'].slice(this.#random.below(2));
    this.#partitions = this.#random.chance(0.5);
    this.#events = new ClusterEvents(this.#random, nodes);
  }

  get checker(): GuaranteeChecker {
    return this.#events.checker;
  }

  run(steps: number): void {
    for (let i = 0; i < steps; i++) this.#step();
  }

  /** Ends the faults, lets the clients settle all messages, and checks that nothing is left. */
  settle(): void {
    this.#events.faults = false;
    this.#events.refusing = false;
    this.#events.full = false;
    for (const node of this.#events.cluster.nodes) this.#events.restart(node);
    // A new master tries undeliverable messages at once.
    this.#events.elect(this.#random.pick(this.#events.cluster.nodes.filter((node) => node !== this.#events.leader)));
    this.#rest();
    for (const client of this.#clients) {
      for (const subscription of client.queues) client.settle(subscription, subscription.held, 'ack');
      require(client.pending.size <=
        client.queues.length, `${client.id} waits for ${JSON.stringify([...client.pending])}`);
      if (client.subscriptions.size > 0) client.end('clean');
    }
    this.#rest();
    const last = this.#connect(this.#events.cluster.nodes[0]!);
    require(last !== null, 'a node accepts no client, though there are no faults');
    for (const destination of this.#queues) last.subscribe(destination, 1e6);
    this.#rest();
    for (const subscription of last.queues) last.settle(subscription, subscription.held, 'ack');
    this.#rest();
    require(last.pending.size === 0, 'the last client waits for an answer');
    require(this.checker.live.size === 0, `messages ${[...this.checker.live].join()} are left`);
    for (const { name, broker } of this.#events.cluster.nodes) {
      require(broker.replica.digest() === this.checker.digest, `the state of ${name} differs`);
      require(broker.edge.outstanding === 0, `${name} has ${broker.edge.outstanding} requests outstanding`);
    }
  }

  #rest(): void {
    let progress = '';
    for (let rounds = 0; rounds < 400; rounds++) {
      this.#events.cluster.nowMs += 500;
      this.#events.replicate(1e9);
      for (const node of this.#events.cluster.nodes) {
        this.#events.apply(node, 1e9);
        this.#events.attachIfNot(node);
        this.#events.turn(node);
        this.#events.carry(node.channel, 1e9);
        for (const client of this.#events.clientsOf(node)) this.#events.read(client, 1e9);
        this.#events.route(node);
      }
      this.#events.expireLeases();
      const now = JSON.stringify([
        this.#events.cluster.log.commands.length,
        this.#events.cluster.nodes.map(({ broker, channel }) => [
          broker.replica.applied,
          broker.edge.outstanding,
          channel?.up.length,
        ]),
        this.#clients.map(({ pending, waiting }) => [pending.size, waiting.length]),
        this.checker.seen['deliveries'],
      ]);
      // The lease of a silent node may have to expire first.
      if (now === progress && rounds % 30 === 29) return;
      if (rounds % 30 === 20) progress = now;
    }
    require(false, 'the cluster does not come to rest');
  }

  get #clients(): readonly Client[] {
    return this.#events.cluster.nodes.flatMap((node) => this.#events.clientsOf(node).filter(({ over }) => !over));
  }

  #step(): void {
    const random = this.#random;
    const fullness = this.#fullness;
    if (fullness !== null) this.#events.full = fullness.chance(this.#events.full ? 0.85 : 0.03);
    const node = random.pick(this.#events.cluster.nodes);
    const clients = this.#events.clientsOf(node);
    const client = clients.length === 0 ? undefined : random.pick(clients);
    if (random.chance(this.#faultiness)) this.#fault(node);
    if (client !== undefined) this.#events.read(client, random.below(4));
    const dice = random.below(90);
    if (dice < 36) this.#ask(node, client);
    else if (dice < 50) this.#events.turn(node);
    else if (dice < 62) this.#events.carry(node.channel, 1 + random.below(6));
    else if (dice < 72) this.#events.replicate(1 + random.below(8));
    else if (dice < 84) this.#events.apply(node, 1 + random.below(8));
    else if (dice < 88) this.#events.attachIfNot(node);
    else this.#events.pass(random.below(6_000));
    this.#events.route(node);
  }

  #fault(node: ClusterNode): void {
    const random = this.#random;
    // Some seeds change the master often, others partition nodes.
    const dice = random.below(100);
    if (this.#events.leader === null && dice < 70) this.#events.elect(node);
    else if (dice < (this.#partitions ? 65 : 35)) this.#events.breakChannel(node, this.#partitions ? 0.8 : 0.3);
    else if (dice < (this.#partitions ? 70 : 58)) this.#events.elect(node);
    else if (dice < (this.#partitions ? 71 : 62)) this.#events.crash(node);
    else if (dice < 80) this.#events.restart(node);
    else if (dice < 85) this.#events.refusing = random.chance(0.3);
    else if (dice < 92) this.#events.restoreSnapshot(node);
    else if (dice < 97) this.#events.resign(node);
    else this.#events.pass(leaseMs);
  }

  #ask(node: ClusterNode, client: Client | undefined): void {
    const random = this.#random;
    if (!node.isAlive) return;
    const clients = this.#events.clientsOf(node);
    if (client === undefined || (clients.length < 4 && random.chance(0.04))) {
      this.#connect(node);
      return;
    }
    if (client.over) {
      clients.splice(clients.indexOf(client), 1);
      return;
    }
    if (client.isDone) client.end('clean');
    else makeRandomRequest(client, random, this.#queues);
  }

  #connect(node: ClusterNode): Client | null {
    if (!node.broker.edge.isAccepting) return null;
    const client = new Client(`c${++this.#clientCount}`, node.name, node.broker, this.checker, node.effects);
    this.#events.clientsOf(node).push(client);
    return client;
  }
}
