import type { LinkFilterOptions, LinkInput, LinkMessage } from '../../src/index.ts';
import type { Mail } from './commands.ts';
import type { World } from './world.ts';

export interface LinkPlan {
  readonly name: string;
  /** The broker that connects. */
  readonly from: string;
  readonly to: string;
  readonly duplex: boolean;
  readonly filter: LinkFilterOptions;
  readonly inFlightMax: number;
  readonly rerouteAfterMs: number;
}

/** A broker, as the network sees it. */
export interface LinkEnd {
  readonly name: string;
  readonly master: {
    hear(link: string, connection: Connection, input: LinkInput<Mail>): void;
    command(link: string, type: 'pause' | 'resume'): void;
    unreachable(link: string): void;
  } | null;
}

/** A connection between two masters, which delivers messages in order until it ends. */
export class Connection {
  readonly link: string;
  readonly #network: Network;
  readonly #ends: readonly [LinkEnd, LinkEnd];
  readonly #open = new Set<LinkEnd>();
  /** By receiver, the time at which its latest message arrives. */
  readonly #arrivesMs = new Map<LinkEnd, number>();
  #isCut = false;

  constructor(network: Network, link: string, ends: readonly [LinkEnd, LinkEnd]) {
    this.#network = network;
    this.link = link;
    this.#ends = ends;
    for (const end of ends) this.#open.add(end);
    for (const end of ends) this.#deliver(end, { type: 'connected' }, 0);
  }

  send(from: LinkEnd, message: LinkMessage<Mail>): void {
    if (!this.#open.has(from)) return;
    const to = this.#other(from);
    if (message.type === 'handOver') this.#network.passed(message.message, from, to);
    this.#deliver(to, { type: 'received', message }, this.#network.world.random.between(0.2, 5));
  }

  /** Closes the connection from this side. The other side is notified after all earlier messages. */
  close(from: LinkEnd): void {
    if (!this.#open.delete(from)) return;
    this.#deliver(this.#other(from), { type: 'disconnected', reason: 'closed by the far side', refused: null }, 1);
  }

  /** Resets the connection from this side. Some of the messages on their way are lost. */
  break(from: LinkEnd): void {
    if (!this.#open.delete(from)) return;
    this.#network.world.after(this.#network.world.random.between(0, 6), () =>
      this.#tell(this.#other(from), { type: 'disconnected', reason: 'connection reset', refused: null }),
    );
  }

  /** Drops all further messages. Each side detects this by itself. */
  cut(): void {
    if (this.#isCut) return;
    this.#isCut = true;
    for (const end of this.#ends) {
      this.#network.world.after(this.#network.world.random.between(1, 1500), () =>
        this.#tell(end, { type: 'disconnected', reason: 'silent for too long', refused: null }),
      );
    }
  }

  #other(end: LinkEnd): LinkEnd {
    return end === this.#ends[0] ? this.#ends[1] : this.#ends[0];
  }

  #deliver(to: LinkEnd, input: LinkInput<Mail>, delayMs: number): void {
    const { world } = this.#network;
    const atMs = Math.max(world.nowMs + delayMs, this.#arrivesMs.get(to) ?? 0);
    this.#arrivesMs.set(to, atMs);
    world.after(atMs - world.nowMs, () => {
      if (!this.#isCut) this.#tell(to, input);
    });
  }

  #tell(to: LinkEnd, input: LinkInput<Mail>): void {
    if (!this.#open.has(to)) return;
    if (input.type === 'disconnected') this.#open.delete(to);
    to.master?.hear(this.link, this, input);
  }
}

/** Brokers, the links between them, and the faults of these links. */
export class Network<Broker extends LinkEnd = LinkEnd> {
  readonly world: World;
  readonly plans: readonly LinkPlan[];
  readonly queues: readonly string[];
  readonly topics: readonly string[];
  readonly brokers: Map<string, Broker> = new Map();
  readonly networkTtl: number;
  readonly preferLocal: boolean;
  readonly passed: (mail: Mail, from: LinkEnd, to: LinkEnd) => void;
  /** Faults are enabled. */
  isFaulty = false;
  readonly #down = new Set<string>();
  readonly #connections = new Map<string, Connection>();

  constructor(
    world: World,
    plans: readonly LinkPlan[],
    destinations: {
      readonly queues: readonly string[];
      readonly topics: readonly string[];
      readonly networkTtl: number;
      readonly preferLocal: boolean;
    },
    passed: (mail: Mail, from: LinkEnd, to: LinkEnd) => void,
  ) {
    this.world = world;
    this.plans = plans;
    this.queues = destinations.queues;
    this.topics = destinations.topics;
    this.networkTtl = destinations.networkTtl;
    this.preferLocal = destinations.preferLocal;
    this.passed = passed;
  }

  linksOf(broker: string): readonly LinkPlan[] {
    return this.plans.filter(({ from, to }) => from === broker || to === broker);
  }

  connect(link: string, from: LinkEnd): void {
    const plan = this.plans.find(({ name }) => name === link)!;
    const to = this.brokers.get(plan.to)!;
    const { master } = from;
    this.world.after(this.world.random.between(1, 10), () => {
      if (from.master !== master) return;
      if (this.#down.has(link) || to.master === null) master?.unreachable(link);
      else this.#connections.set(link, new Connection(this, link, [from, to]));
    });
  }

  /** Pauses the link at the side that connects, and resumes it later. */
  pause(link: string, forMs: number): void {
    const broker = this.brokers.get(this.plans.find(({ name }) => name === link)!.from)!;
    const { master } = broker;
    master?.command(link, 'pause');
    this.world.after(forMs, () => {
      if (broker.master === master) master?.command(link, 'resume');
    });
  }

  /** Interrupts the link for the given time. */
  cut(link: string, forMs: number): void {
    if (this.#down.has(link)) return;
    this.#down.add(link);
    this.#connections.get(link)?.cut();
    this.world.after(forMs, () => this.#down.delete(link));
  }
}
