import { decodeText, encodeText, silentLogger } from '@lockstep/kernel';
import type { Connection } from '@lockstep/kernel';
import { FrameParser } from '@lockstep/stomp-server/codec';
import { SimWorld } from '@lockstep/testkit';
import type { SimProcess } from '@lockstep/testkit';

import { askAdminPort } from '../laws/admin-port.ts';
import { LawBroker } from '../laws/law-broker.ts';
import { stompPort } from '../laws/law-node.ts';
import { nodeNames, operator } from '../laws/run.ts';
import type { BrokerName, Entry, Run } from '../laws/run.ts';
import { makeSteady } from '../steady/steady-scenario.ts';
import { applySettings } from './site.ts';
import type { MachineFaults, Scene, Site, SiteClient } from './site.ts';

const waitMsMax = 300_000;

function startClient(connection: Connection): SiteClient {
  const parser = new FrameParser({ headerBytesMax: 65_536, headersMax: 200, bodyBytesMax: 2 ** 22 });
  const frames: SiteClient['frames'][number][] = [];
  const data = (chunk: Uint8Array): void => {
    parser.feed(chunk);
    for (let frame = parser.next(); frame !== null; frame = parser.next()) {
      parser.version = '1.2';
      const body = frame.command === 'ERROR' ? decodeText(frame.body) : '';
      frames.push({ command: frame.command, headers: { ...Object.fromEntries(frame.headers().toReversed()), body } });
    }
  };
  connection.start({ data, drain() {}, end() {}, close() {} });
  return {
    frames,
    say: (text) => void connection.write(encodeText(text)),
    stopReading: () => connection.pause(),
    drop: () => connection.destroy(),
  };
}

/** Nodes on simulated machines, with the real configuration, permissions and admin server. */
export class SimulatedSite implements Site, MachineFaults {
  readonly uri: string;
  readonly broker: LawBroker;
  /** The warnings and errors in the logs of its nodes. */
  readonly warnings: string[] = [];
  readonly #world: SimWorld;
  readonly #clients: SimProcess;

  private constructor(world: SimWorld, clients: SimProcess, run: Run, name: BrokerName) {
    this.#world = world;
    this.#clients = clients;
    const warn = (message: string): void => void this.warnings.push(message);
    this.broker = new LawBroker(world, run, name, () => ({ ...silentLogger, warn, error: warn }));
    this.uri = `tcp://${name}1:${stompPort}`;
  }

  /** Without `other` in the scene, the second site is the first one. */
  static async start(scene: Omit<Scene, 'stage'>): Promise<readonly [SimulatedSite, SimulatedSite]> {
    const world = new SimWorld(scene.name);
    const { nodes, hasSmallHeap, diskBytes = 1024 ** 4 } = scene;
    const machine = { memoryBytes: 1024 ** 3, heapBytes: (hasSmallHeap ? 2 : 1024) * 1024 ** 2, diskBytes };
    const members = Object.fromEntries(nodeNames(scene, 'paris').map((name) => [name, `${name}:61619`]));
    const cluster = { members, secret: 'shared by the members', ...(scene.file?.['cluster'] as Entry | undefined) };
    const file = { ...scene.file, ...(nodes > 1 && { cluster }) };
    const run: Run = {
      seed: 0,
      nodes,
      file,
      settings: { paris: {} },
      clients: {},
      steps: [],
      repetition: { machine, host: '/', habits: [] },
    };
    makeSteady(world, ['clients', ...nodeNames(run, 'paris'), 'rome1']);
    const clients = world.host('clients').start();
    const site = new SimulatedSite(world, clients, run, 'paris');
    const other = scene.other === undefined ? site : new SimulatedSite(world, clients, run, 'rome');
    await site.until('the nodes', () => site.broker.isReady && other.broker.isReady);
    await site.pass(2000);
    await applySettings(scene, site, other);
    await site.pass(2000);
    return [site, other];
  }

  async pass(ms: number): Promise<void> {
    const { simulation } = this.#world;
    await simulation.runUntil(simulation.nowMs + ms);
    if (this.broker.failure !== null) throw new Error('a node has ended', { cause: this.broker.failure });
  }

  async open(node: number): Promise<SiteClient> {
    let client: SiteClient | null = null;
    const address = this.broker.member(node).node!.listeners[0]!.bound;
    void this.#clients.network.connect(address, waitMsMax).then((connection) => (client = startClient(connection)));
    await this.until('a connection', () => client !== null);
    return client!;
  }

  async ask(node: number, route: string, user: string = operator, body?: Entry): Promise<unknown> {
    const request = { user, route, parameters: {}, query: {}, ...(body && { body }) };
    const { status, answer } = await askAdminPort(this.#world.simulation, this.broker.member(node), request);
    if (status !== 200) throw new Error(`${route}: ${status} ${answer}`);
    return route.includes('/metrics') ? answer : JSON.parse(answer);
  }

  async master(): Promise<number> {
    return this.broker.nodes.findIndex(({ broker }) => broker.isMaster);
  }

  async until(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    for (let waitedMs = 0; !(await isDone()); waitedMs += 10 + waitedMs / 10) {
      if (waitedMs > waitMsMax) throw new Error(`waited in vain for ${what}`);
      await this.pass(10 + waitedMs / 10);
    }
  }

  freeze(node: number): void {
    this.broker.member(node).process.pause();
  }

  async kill(node: number): Promise<void> {
    this.broker.member(node).process.host.kill();
  }

  hangDisk(node: number): void {
    this.broker.member(node).process.host.device.isHanging = true;
  }
}
