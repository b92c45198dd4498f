import { destinationKey } from '@lockstep/config';
import { BrokerNode, DestinationPolicies } from '@lockstep/node';
import { decodeText, encodeText, silentLogger } from '@lockstep/kernel';
import type { Connection, NodeId } from '@lockstep/kernel';
import { SimWorld } from '@lockstep/testkit';
import type { SimProcess } from '@lockstep/testkit';

import { writePast } from '../harness/age/aged-disk.ts';
import { defaultAge, playPast } from '../harness/age/past.ts';
import { nodeOptions, peerAddressOf } from '../simulation/sim-cluster.ts';
import { drawSteadyScenario, makeSteady } from '../simulation/steady/steady-scenario.ts';
import { workDone } from './work-counter.ts';

const mebibyte = 1024 * 1024;
/** The simulated time within which every wait must end. */
const waitMs = 120_000;

export const connectFrame = 'CONNECT\naccept-version:1.2\nhost:sim\n\n\0';

/** A client that counts the frames that it receives. */
export class TurnClient {
  readonly connection: Connection;
  /** CONNECTED and RECEIPT frames. */
  answers = 0;
  /** The `ack` headers of its messages, or empty texts. */
  readonly messages: string[] = [];
  #rest = '';

  constructor(connection: Connection) {
    this.connection = connection;
    connection.start({ data: (chunk) => this.#read(chunk), drain() {}, end() {}, close() {} });
  }

  write(frames: string): void {
    this.connection.write(encodeText(frames));
  }

  #read(chunk: Uint8Array): void {
    const frames = (this.#rest + decodeText(chunk)).split('\0');
    this.#rest = frames.pop()!;
    for (const frame of frames) {
      if (/^\n*ERROR/.test(frame)) throw new Error(frame);
      if (/^\n*MESSAGE/.test(frame)) this.messages.push(/\nack:(.*)/.exec(frame)?.[1] ?? '');
      else this.answers++;
    }
  }
}

/** The work of all nodes during an event. */
export interface Work {
  readonly longestTurn: number;
  readonly total: number;
}

/** Nodes on simulated machines without variations: what clients send together arrives in one turn. */
export class TurnStage {
  readonly world: SimWorld = new SimWorld('turns');
  readonly nodes: BrokerNode[] = [];
  readonly clients: SimProcess = this.world.host('clients').start();
  #work = { longestTurn: 0, total: 0 };

  /** `policies`: entries of `destinations`. With them, the nodes also check for alarms and keep a history. */
  static async start(nodes: number, policies: readonly object[] = []): Promise<TurnStage> {
    const stage = new TurnStage();
    const { world } = stage;
    const names = ['n1', 'n2', 'n3'].slice(0, nodes) as NodeId[];
    const { cluster } = drawSteadyScenario(0, world.simulation.random.fork('scenario'));
    const sizes = {
      ...cluster.sizes,
      segmentBytes: 8 * mebibyte,
      snapshotBytes: 64 * mebibyte,
      tailBytesMax: 64 * mebibyte,
    };
    makeSteady(world, [...names, 'clients']);
    const past = defaultAge && playPast('sim', defaultAge, world.host('clients').clock.wallMs());
    const addresses = Object.fromEntries(names.map((name) => [name, peerAddressOf(name)]));
    const starts = names.map(async (name) => {
      const process = world.host(name).start();
      const { disk, clock } = process;
      if (past !== null) await writePast(past, { disk, clock, broker: 'sim', node: name, addresses });
      const options = nodeOptions(name, names, process, process.disk, silentLogger, nodes === 1, { ...cluster, sizes });
      const limits = { ...options.limits, connections: 20_000, subscriptions: 20_000 };
      const destinations = new DestinationPolicies(policies.map((entry) => destinationKey.parse(entry)));
      const journal = { ...options.journal, cacheBytes: 64 * mebibyte };
      const monitoring = policies.length > 0 && { alarms: { finders: [], lookups: () => [] } };
      return BrokerNode.start({ ...options, limits, journal, destinations, ...monitoring });
    });
    stage.nodes.push(...(await stage.finish(Promise.all(starts))));
    await stage.until('a master', () => stage.nodes.every((node) => node.readiness().ready));
    await stage.pass(1000);
    return stage;
  }

  get master(): BrokerNode {
    return this.nodes.find(({ log }) => log.leading)!;
  }

  get slave(): BrokerNode {
    return this.nodes.find(({ log }) => !log.leading)!;
  }

  /** Runs the simulation until the condition holds, and records the work of the nodes' turns. */
  async until(what: string, isDone: () => boolean): Promise<void> {
    const { simulation } = this.world;
    let before = workDone();
    const isReached = await simulation.runUntil(() => {
      const turn = simulation.stepOwner === this.clients ? 0 : workDone() - before;
      this.#work = { longestTurn: Math.max(this.#work.longestTurn, turn), total: this.#work.total + turn };
      const result = isDone();
      before = workDone();
      return result;
    }, waitMs);
    if (!isReached) throw new Error(`waited in vain for ${what}`);
  }

  async finish<Result>(work: Promise<Result>): Promise<Result> {
    let isDone = false;
    const settle = (): boolean => (isDone = true);
    work.then(settle, settle);
    await this.until('a result', () => isDone);
    return work;
  }

  /** Calls the node in a turn of its own. */
  async ask<Result>(question: () => Promise<Result>): Promise<Result> {
    return this.finish(this.world.simulation.sleep(0).then(question));
  }

  async pass(ms: number): Promise<void> {
    await this.finish(this.world.simulation.sleep(ms));
  }

  async measure(event: () => Promise<unknown>): Promise<Work> {
    this.#work = { longestTurn: 0, total: 0 };
    await event();
    return this.#work;
  }

  /** Opens connections that have sent nothing yet. */
  async open(node: BrokerNode, count: number): Promise<TurnClient[]> {
    return (await this.dial(node, count)).map((connection) => new TurnClient(connection));
  }

  /** Like `open`, but the caller starts the connections. */
  async dial(node: BrokerNode, count: number): Promise<Connection[]> {
    const { bound } = node.listeners[0]!;
    const connect = async (): Promise<Connection> => this.clients.network.connect(bound, waitMs);
    return this.finish(Promise.all(Array.from({ length: count }, connect)));
  }

  async connect(node: BrokerNode): Promise<TurnClient> {
    const clients = await this.open(node, 1);
    await this.request(clients, () => connectFrame);
    return clients[0]!;
  }

  /** All clients send their frames at once, and wait for one answer each. */
  async request(clients: readonly TurnClient[], framesOf: (number: number) => string): Promise<void> {
    const before = clients.map(({ answers }) => answers);
    for (const [i, client] of clients.entries()) client.write(framesOf(i));
    let answered = 0;
    await this.until('answers', () => {
      while (answered < clients.length && clients[answered]!.answers > before[answered]!) answered++;
      return answered === clients.length;
    });
  }

  /** Sends messages with these header lines to the master, and waits until all nodes have them. */
  async fill(count: number, headersOf: (number: number) => string): Promise<void> {
    const frames = Array.from(
      { length: count },
      (_, i) => `SEND\n${headersOf(i)}\n${i === count - 1 ? 'receipt:r\n' : ''}\n\0`,
    );
    await this.request([await this.connect(this.master)], () => frames.join(''));
    await this.pass(200);
  }
}
