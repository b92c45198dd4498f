import type { BrokerNodeOptions } from '@lockstep/node';
import type { ClientCommand, Frame } from '@lockstep/stomp-server/codec';
import { SimWorld } from '@lockstep/testkit';
import type { SimProcess } from '@lockstep/testkit';

import { Invariants } from '../invariants.ts';
import { stepper } from '../run-seed.ts';
import type { Scenario } from '../scenario.ts';
import { bodyText, SimClient } from '../sim-client.ts';
import { SimCluster } from '../sim-cluster.ts';
import type { SimNode } from '../sim-cluster.ts';
import { makeSteady } from '../steady/steady-scenario.ts';

const nodes = ['n1', 'n2', 'n3'];
const large = 1024 * 1024;
export const scenario: Scenario = {
  nodes,
  spares: [],
  old: [],
  witnesses: [],
  readsMs: null,
  faultsMs: 0,
  logStart: 0,
  sizes: {
    segmentBytes: large,
    snapshotBytes: large,
    appendBytesMax: large,
    inflightAppendsMax: 64,
    tailBytesMax: large,
    scrubPauseMs: 600_000,
  },
  patience: { leaseMs: 1000, masterWaitMs: 20_000 },
  load: {
    producers: 0,
    consumers: 0,
    messages: 0,
    paceMs: 0,
    fills: [],
    automatic: false,
    sessions: false,
    features: [],
  },
};

/** A client of one node, which keeps the frames that it receives. */
export class ScriptedClient {
  readonly frames: Frame[] = [];
  connections = 0;
  readonly #client: SimClient;

  constructor(
    process: SimProcess,
    cluster: SimCluster,
    { name }: SimNode,
    connectHeaders: readonly (readonly [string, string])[] = [],
  ) {
    const addresses = cluster.addresses.filter(({ host }) => host === name);
    this.#client = new SimClient(name, process, addresses, {
      connectHeaders,
      connected: () => {
        this.connections++;
      },
      frame: (_client, frame) => void this.frames.push(frame),
      disconnected() {},
    });
  }

  get messages(): readonly Frame[] {
    return this.frames.filter(({ command }) => command === 'MESSAGE');
  }

  get bodies(): readonly string[] {
    return this.messages.map(bodyText);
  }

  /** The text of the first ERROR. */
  get error(): string | undefined {
    return this.frames.find(({ command }) => command === 'ERROR')?.header('message');
  }

  send(command: ClientCommand, headers: Readonly<Record<string, string>>, body?: string): void {
    this.#client.send(command, Object.entries(headers), body);
  }

  receipt(id: string): Frame | undefined {
    return this.frames.find((frame) => frame.command === 'RECEIPT' && frame.header('receipt-id') === id);
  }

  hasReceipt(id: string): boolean {
    return this.receipt(id) !== undefined;
  }

  /** Closes the connection without DISCONNECT, and does not connect again. */
  stop(): void {
    this.#client.stop();
  }
}

/** Three simulated nodes without load and variations, for a fixed sequence of events. All invariants are checked. */
export class ScriptedCluster {
  readonly world: SimWorld;
  readonly cluster: SimCluster;
  /** The process of all clients. */
  readonly clients: SimProcess;
  readonly #step: ReturnType<typeof stepper>;
  #receipts = 0;

  private constructor(
    options: (options: BrokerNodeOptions) => BrokerNodeOptions,
    seed: number | string,
    witnesses: readonly string[],
  ) {
    this.world = new SimWorld(seed);
    this.cluster = new SimCluster(this.world, { ...scenario, witnesses }, { options }, null);
    this.clients = this.world.host('clients').start();
    this.#step = stepper({ cluster: this.cluster, invariants: new Invariants() });
    makeSteady(this.world, [...nodes, 'clients']);
    for (const node of this.cluster.nodes)
      this.world.simulation.schedule(0, 'start', null, () => this.cluster.start(node));
  }

  /** `options` changes the options of each node. */
  static async start(
    options = (plain: BrokerNodeOptions): BrokerNodeOptions => plain,
    seed: number | string = 'scripted',
    witnesses: readonly string[] = [],
  ): Promise<ScriptedCluster> {
    const started = new ScriptedCluster(options, seed, witnesses);
    await started.until('a master', () => started.cluster.leader !== undefined);
    await started.pass(1000);
    return started;
  }

  /** The master, followed by the slaves. */
  get nodes(): readonly [SimNode, SimNode, SimNode] {
    const { leader, nodes: all } = this.cluster;
    return [leader, ...all.filter((node) => node !== leader)] as [SimNode, SimNode, SimNode];
  }

  async until(what: string, isReached: () => boolean): Promise<void> {
    await this.#step(() => (isReached() ? null : `waiting for ${what}`), 20_000);
  }

  async pass(ms: number): Promise<void> {
    const { simulation } = this.world;
    let hasPassed = false;
    simulation.schedule(ms, 'pass', null, () => (hasPassed = true));
    await this.#step(() => (hasPassed ? null : 'the time has not passed'), Infinity);
  }

  async connect(node: SimNode): Promise<ScriptedClient> {
    const client = new ScriptedClient(this.clients, this.cluster, node);
    await this.until('CONNECTED', () => client.connections > 0);
    return client;
  }

  /** Sends a frame and waits for its RECEIPT. */
  async request(
    client: ScriptedClient,
    ...[command, headers, body]: Parameters<ScriptedClient['send']>
  ): Promise<void> {
    const receipt = `r${++this.#receipts}`;
    client.send(command, { ...headers, receipt }, body);
    await this.until(`the RECEIPT of ${command}`, () => client.hasReceipt(receipt));
  }

  /** Returns a new client of the node that consumes from the queue with `ack:client-individual`. */
  async subscribe(node: SimNode, destination: string): Promise<ScriptedClient> {
    const client = await this.connect(node);
    await this.request(client, 'SUBSCRIBE', { id: '0', destination, ack: 'client-individual' });
    return client;
  }
}
