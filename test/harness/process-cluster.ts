import { execFileSync } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, readFileSync, rmdirSync, writeSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { NodeId } from '@lockstep/kernel';
import type { Alarm, NodeStatus } from '@lockstep/node';
import { NodeClock, NodeDisk } from '@lockstep/platform';

import { writePast } from './age/aged-disk.ts';
import { defaultAge, playPast } from './age/past.ts';
import type { Age, Past } from './age/past.ts';
import { freePorts } from './free-ports.ts';
import { failOverElection, withLongElection } from './patient-settings.ts';
import { PeerWires } from './peer-wires.ts';
import { spawnProgram } from './program-runs.ts';
import type { Launch } from './program-runs.ts';
import { adminLogin, SecuredSetup } from './secured-setup.ts';
import { until } from './until.ts';

/** A node as a process of its own. It can be killed, and revived with the same data and ports. */
export interface ProcessNode {
  readonly id: string;
  readonly stompPort: number;
  readonly wsPort: number;
  readonly adminPort: number;
  readonly peerPort: number;
  /** The address for JMS clients. Null without the option `hasOpenWire`. */
  readonly openWireUri: string | null;
  readonly data: string;
  /** Flags for this node only. */
  readonly flags: readonly string[];
  /** Used at each start, so a new value takes effect with the next one. */
  launch: Launch;
  process: ChildProcess | null;
}

export interface ProcessClusterOptions {
  readonly nodes?: number;
  /** Further flags for every `lockstep start`. */
  readonly flags?: readonly string[];
  /** How each node is started at first: the same for all, or by the node's id. */
  readonly launch?: Launch | ((id: string) => Launch);
  /** The nodes' configuration file, as YAML. */
  readonly config?: string;
  /**
   * Keeps the product's election timeout, for tests and measurements of that timeout. Otherwise a cluster of several
   * nodes gets a long timeout, unless `config` sets one, so that a busy machine causes no election.
   */
  readonly hasDefaultElection?: boolean;
  /** `NAME:PASSCODE` of the user as whom the harness calls the admin API. */
  readonly login?: string;
  /**
   * Returns further flags for each node. It is called once for each node, before the first start, with the cluster's
   * directory.
   */
  readonly flagsOf?: (id: string, directory: string) => Promise<readonly string[]>;
  /** Makes each node's data directory a file system of this size. Needs `mayMount()`. */
  readonly dataBytes?: number;
  /**
   * Puts proxies between the nodes (`wires`), which can cut their connections. The proxies accept connections for a
   * dead node, too.
   */
  readonly wired?: boolean;
  /**
   * The set-up that the manual recommends: host names, TLS on all ports, users and permissions. `nodes`: only the host names and TLS between
   * the nodes.
   */
  readonly secured?: boolean | 'nodes';
  /** The nodes also listen for OpenWire, in the secured set-up with TLS. */
  readonly hasOpenWire?: boolean;
  /** The nodes begin with the data of a broker of this age. None may be a witness, or a released version. Default: `defaultAge`. */
  readonly age?: Age | null | undefined;
}

/** This limit only turns a hang into a failure. */
const answerMsMax = 60_000;
/**
 * The time limit for a question that is repeated. It is short, because a node may be suspended while it is being asked.
 */
const attemptMs = 2000;

/**
 * The last past is kept for reuse, because playing one blocks this process for many seconds, and with it the proxies
 * and clients of its other clusters.
 */
let lastPast: { readonly key: string; readonly past: Past } | null = null;

type FourPorts = [number, number, number, number];

/** Returns whether this user can mount file systems. */
export function mayMount(): boolean {
  const place = mkdtempSync(join(tmpdir(), 'lockstep-mount-'));
  try {
    mountMemory(place, 65_536);
    unmount(place);
    return true;
  } catch {
    return false;
  } finally {
    rmdirSync(place);
  }
}

function mountMemory(directory: string, bytes: number): void {
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${bytes},mode=0700`, 'tmpfs', directory], { stdio: 'pipe' });
}

function unmount(directory: string): void {
  execFileSync('umount', [directory], { stdio: 'pipe' });
}

/** Real nodes as real processes on loopback, on a real disk. */
export class ProcessCluster {
  /** All nodes, including those that joined later. */
  readonly nodes: ProcessNode[] = [];
  readonly directory: string;
  readonly #options: ProcessClusterOptions;
  /** The first members, as `--members` takes them. */
  #founders = '';
  readonly #mounted: string[] = [];
  #wires: PeerWires | null = null;
  /** The content of the configuration file; null without one. */
  #config: string | null = null;
  /** Processes that `signal` has suspended. */
  readonly #suspended = new WeakSet<ChildProcess>();
  /** Null without the option `secured`. */
  readonly secured: SecuredSetup | null;

  private constructor(directory: string, options: ProcessClusterOptions, secured: SecuredSetup | null) {
    this.directory = directory;
    this.#options = options;
    this.secured = secured;
  }

  /** Resolves when a master serves clients, and the slaves have opened their ports. */
  static async start(options: ProcessClusterOptions = {}): Promise<ProcessCluster> {
    const cluster = await ProcessCluster.prepare(options);
    for (const node of cluster.nodes) cluster.revive(node);
    try {
      await cluster.master();
      for (const node of cluster.nodes) await until(`node ${node.id} to follow`, () => cluster.#hasFollowed(node));
    } catch (error) {
      // Keeps the logs, which may say why the start has failed.
      await cluster.stop(true);
      throw error;
    }
    return cluster;
  }

  /** Like `start`, but all nodes are down. */
  static async prepare(options: ProcessClusterOptions = {}): Promise<ProcessCluster> {
    const { nodes: count = 3, secured = false, config, dataBytes } = options;
    const directory = await mkdtemp(join(tmpdir(), 'lockstep-cluster-'));
    const setup = secured === false ? null : await SecuredSetup.create(directory, secured === true);
    const cluster = new ProcessCluster(directory, options, setup);
    if (config !== undefined || cluster.#hasLongElection) await cluster.configure(config ?? '');
    const ports = await freePorts(count * 4);
    for (let i = 0; i < count; i++) {
      const id = String.fromCodePoint('a'.codePointAt(0)! + i);
      const flags = (await options.flagsOf?.(id, directory)) ?? [];
      const { data } = await cluster.#add(id, ports.slice(i * 4, i * 4 + 4) as FourPorts, flags);
      if (dataBytes === undefined) continue;
      await mkdir(data);
      mountMemory(data, dataBytes);
      cluster.#mounted.push(data);
    }
    const wires = options.wired === true ? await PeerWires.open(cluster.nodes, setup !== null) : null;
    cluster.#wires = wires;
    cluster.#founders = cluster.nodes
      .map(({ id, peerPort }) => `${id}=${cluster.hostOf(id)}:${wires?.ports.get(id) ?? peerPort}`)
      .join(',');
    const { age = defaultAge } = options;
    if (age !== null) await cluster.#writePast(age);
    return cluster;
  }

  async #writePast(age: Age): Promise<void> {
    const { flags = [] } = this.#options;
    const broker = flags.includes('--broker') ? flags[flags.lastIndexOf('--broker') + 1]! : 'test';
    const addresses = Object.fromEntries(this.#founders.split(',').map((one) => one.split('=') as [string, string]));
    const key = JSON.stringify([broker, age]);
    if (lastPast?.key !== key) lastPast = { key, past: playPast(broker, age, Date.now()) };
    const { past } = lastPast;
    for (const { id, data } of this.nodes) {
      await mkdir(data, { recursive: true, mode: 0o700 });
      await writePast(past, {
        disk: new NodeDisk(data),
        clock: new NodeClock(),
        broker,
        node: id as NodeId,
        addresses,
      });
    }
  }

  get #hasLongElection(): boolean {
    return this.#options.nodes !== 1 && this.#options.hasDefaultElection !== true;
  }

  /** Replaces the configuration file, which nodes read when they start or reload. */
  async configure(config: string): Promise<void> {
    // Behind proxies, the other nodes notice even a killed master only by its silence.
    const electionMs = this.#options.wired === true ? failOverElection : undefined;
    this.#config = this.#hasLongElection ? withLongElection(config, electionMs) : config;
    await writeFile(join(this.directory, 'lockstep.yaml'), this.#config);
  }

  /** The proxies between the nodes, with the option `wired`. */
  get wires(): PeerWires | null {
    return this.#wires;
  }

  /** The nodes that have queues and serve clients: all but the witnesses. */
  get fullNodes(): readonly ProcessNode[] {
    return this.nodes.filter(({ flags }) => !flags.includes('--witness'));
  }

  /** The certificate that clients must trust; undefined if they use no TLS. */
  get ca(): string | undefined {
    return this.secured?.coversClients === true ? this.secured.ca : undefined;
  }

  get failoverUri(): string {
    return `failover:(${this.nodes.map((node) => this.uriOf(node)).join(',')})`;
  }

  uriOf({ id, stompPort }: ProcessNode): string {
    return this.ca === undefined ? `tcp://127.0.0.1:${stompPort}` : `ssl://${this.hostOf(id)}:${stompPort}`;
  }

  /** The host at which other nodes reach this one. */
  hostOf(id: string): string {
    return this.secured === null ? '127.0.0.1' : SecuredSetup.hostOf(id);
  }

  /** Starts a node that is not a member yet. It knows the address of one running node. */
  async join(id: string, flags: readonly string[] = []): Promise<ProcessNode> {
    const ports = (await freePorts(4)) as FourPorts;
    const known = this.nodes.find((node) => node.process !== null) ?? this.nodes[0]!;
    const members = `${id}=${this.hostOf(id)}:${ports[3]},${known.id}=${this.hostOf(known.id)}:${known.peerPort}`;
    const node = await this.#add(id, ports, ['--members', members, ...flags]);
    this.revive(node);
    return node;
  }

  async #add(
    id: string,
    [stompPort, wsPort, adminPort, peerPort]: FourPorts,
    own: readonly string[],
  ): Promise<ProcessNode> {
    const { launch = {}, hasOpenWire = false } = this.#options;
    const hasTls = this.ca !== undefined;
    const openWire = hasOpenWire && !own.includes('--witness') ? `127.0.0.1:${(await freePorts(1))[0]}` : null;
    const openWireUri = openWire === null ? null : `${hasTls ? 'ssl' : 'tcp'}://${openWire}`;
    const place = { id, stompPort, wsPort, adminPort, peerPort, openWireUri, data: join(this.directory, id) };
    const flags = [...((await this.secured?.configure(place, this.#config ?? '')) ?? []), ...own];
    if (openWire !== null && !hasTls) flags.push('--openwire', openWire);
    const node = { ...place, flags, launch: typeof launch === 'function' ? launch(id) : launch, process: null };
    this.nodes.push(node);
    return node;
  }

  /** Starts a node that is down, and appends its output to `<data>.log`. Flags in `more` override the node's. */
  revive(node: ProcessNode, more: readonly string[] = [], hasConfiguredPorts: boolean = this.ca !== undefined): void {
    if (node.process !== null) throw new Error(`node ${node.id} is running`);
    const args = ['start', '--data', node.data, '--node', node.id, '--broker', 'test'];
    if (!hasConfiguredPorts) {
      args.push('--stomp', `127.0.0.1:${node.stompPort}`, '--ws', `127.0.0.1:${node.wsPort}`);
      args.push('--admin', `127.0.0.1:${node.adminPort}`);
    }
    if (this.nodes.length > 1) args.push('--peer-listen', `127.0.0.1:${node.peerPort}`, '--members', this.#founders);
    args.push(...(this.#options.flags ?? []));
    if (this.#config !== null) args.push('--config', join(this.directory, 'lockstep.yaml'));
    const launch = this.secured?.launch(node.launch, this.#wires?.addresses.get(node.id)) ?? node.launch;
    const child = spawnProgram([...args, ...node.flags, ...more], launch);
    // The output is written synchronously, so that the file has the last lines of a process when its end is seen.
    const output = openSync(`${node.data}.log`, 'a');
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (bytes: Buffer) => writeSync(output, bytes));
    child.once('exit', () => {
      if (node.process === child) node.process = null;
    });
    child.once('close', () => closeSync(output));
    node.process = child;
  }

  /** Resolves when the process has ended. */
  async kill(node: ProcessNode, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const child = node.process;
    if (child === null) return;
    const gone = new Promise((resolve) => child.once('exit', resolve));
    child.kill(signal);
    await gone;
    node.process = null;
  }

  /** Sends a signal that does not end the process. */
  signal(node: ProcessNode, signal: 'SIGSTOP' | 'SIGCONT' | 'SIGHUP'): void {
    if (node.process === null) throw new Error(`node ${node.id} is down`);
    node.process.kill(signal);
    if (signal === 'SIGSTOP') this.#suspended.add(node.process);
    if (signal === 'SIGCONT') this.#suspended.delete(node.process);
  }

  /** Whether the node is neither down nor suspended. */
  isRunning({ process }: ProcessNode): boolean {
    return process !== null && !this.#suspended.has(process);
  }

  /** Sends a request to the node's admin port, with the harness's login. `body` is sent as JSON. Rejects like `fetch`. */
  async ask(
    { adminPort }: ProcessNode,
    path: string,
    {
      method = 'GET',
      body,
      waitMs = answerMsMax,
    }: { readonly method?: string; readonly body?: object; readonly waitMs?: number } = {},
  ): Promise<Response> {
    const { login = this.ca === undefined ? '' : adminLogin } = this.#options;
    const headers = {
      ...(login === '' ? {} : { authorization: `Basic ${btoa(login)}` }),
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
    };
    const content = body === undefined ? {} : { body: JSON.stringify(body) };
    // oxlint-disable-next-line no-restricted-properties -- a guard against hanging
    const request = { method, headers, ...content, signal: AbortSignal.timeout(waitMs) };
    const url = `//127.0.0.1:${adminPort}${path}`;
    return this.ca === undefined ? fetch(`http:${url}`, request) : this.secured!.fetch(`https:${url}`, request);
  }

  /** Null if the node does not run, or does not answer within `waitMs`. */
  async status(node: ProcessNode, waitMs: number = answerMsMax): Promise<NodeStatus | null> {
    if (!this.isRunning(node)) return null;
    try {
      const response = await this.ask(node, '/api/v1/status', { waitMs });
      return response.ok ? ((await response.json()) as NodeStatus) : null;
    } catch {
      return null;
    }
  }

  /** The alarms of all members that this node reaches. */
  async alarms(node: ProcessNode): Promise<readonly Alarm[]> {
    return (await (await this.ask(node, '/api/v1/alarms')).json()) as readonly Alarm[];
  }

  async #ready(node: ProcessNode): Promise<boolean> {
    if (node.process === null) return false;
    return (await this.ask(node, '/readyz', { waitMs: attemptMs }).catch(() => null))?.ok ?? false;
  }

  /**
   * Whether there is no reason to wait for the node: it has ended, or is ready, or will never become ready by itself (a
   * witness, for example).
   */
  async #hasFollowed(node: ProcessNode): Promise<boolean> {
    if (node.process === null) return true;
    const answer = await this.ask(node, '/readyz', { waitMs: attemptMs }).catch(() => null);
    const waiting = /starting|not a member of a cluster yet|no master is known|not attached|not caught up/;
    return answer !== null && !waiting.test(await answer.text().catch(() => 'starting'));
  }

  /** Resolves with the master as soon as one serves clients; the node `except` does not count as a master. */
  async master(except?: ProcessNode): Promise<ProcessNode> {
    return until('a master that serves clients', async () => {
      for (const node of this.nodes) {
        if (node === except) continue;
        const status = await this.status(node, attemptMs);
        if (status?.role === 'master' && (await this.#ready(node))) return node;
      }
      return null;
    });
  }

  /** Resolves when all running nodes agree on the master, and all but witnesses are ready for clients. */
  async settled(): Promise<ProcessNode> {
    return until('all nodes to agree on a master', async () => {
      const running = this.nodes.filter((node) => node.process !== null);
      const statuses = await Promise.all(running.map(async (node) => this.status(node, attemptMs)));
      const master = statuses[0]?.master;
      if (master === null || master === undefined) return null;
      if (statuses.some((status) => status === null || status.master !== master)) return null;
      const serving = running.filter((_, i) => statuses[i]?.role !== 'witness');
      if (!(await Promise.all(serving.map(async (node) => this.#ready(node)))).every(Boolean)) return null;
      return running.find((node) => node.id === master) ?? null;
    });
  }

  /** Like `settled`, but each node also reaches every other one. For a cluster whose members all run. */
  async connected(): Promise<ProcessNode> {
    return until('all nodes to reach each other', async () => {
      const master = await this.settled();
      const statuses = await Promise.all(this.nodes.map(async (node) => this.status(node, attemptMs)));
      return statuses.every((status) => status?.members.every(({ alive }) => alive !== false)) && master;
    });
  }

  /**
   * The complete lines that the node has logged so far. A line can reach the file after the test has seen the event
   * that it reports. `logged` waits for a line.
   */
  log({ data }: ProcessNode): string {
    const text = readFileSync(`${data}.log`, 'utf8');
    return text.slice(0, text.lastIndexOf('\n') + 1);
  }

  /** Waits until the node's log matches the pattern, and resolves with the match. */
  async logged(node: ProcessNode, pattern: RegExp): Promise<RegExpExecArray> {
    return until(`node ${node.id} to log ${pattern}`, () => pattern.exec(this.log(node)));
  }

  /** Sends SIGHUP, and resolves when the node has applied or refused its configuration. */
  async reload(node: ProcessNode): Promise<void> {
    const { length } = this.log(node);
    this.signal(node, 'SIGHUP');
    await until(`node ${node.id} to reload`, () => this.log(node).includes('"action":"reload"', length));
  }

  /** Ends all nodes, and removes their data unless `keep` is true. */
  async stop(keep = false): Promise<void> {
    for (const node of this.nodes) if (node.process !== null) node.process.kill('SIGCONT');
    await Promise.all(this.nodes.map(async (node) => this.kill(node)));
    await this.wires?.close();
    for (const data of this.#mounted.splice(0)) unmount(data);
    if (!keep) await rm(this.directory, { recursive: true, force: true });
  }
}
