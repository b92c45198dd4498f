import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { Authority, patientSettings, ProcessCluster, until } from '@lockstep/test/harness';
import type { ProcessNode } from '@lockstep/test/harness';

import { operatorLogin } from '../growth/things.ts';
import { Bystander } from './bystander.ts';
import { drain } from './loads.ts';
import type { Load } from './loads.ts';
import { PeakMeter, Stage } from './stage.ts';
import type { Transport } from './stage.ts';

export interface Trial {
  readonly mebibytes: number;
  readonly transport: Transport;
  readonly nodes: number;
  /** They run at the same time, each at the next node. */
  readonly loads: readonly Load[];
  /** The gate's form: it allows for a busy machine, waits for no alarm to end, and restarts no node. */
  readonly isShort?: boolean;
  /** `lockstep.js` of another build. */
  readonly build?: string | undefined;
}

export interface TrialResult {
  /** Peaks of anonymous resident memory: under the loads, and after `kill -9` until the queues are drained. */
  readonly peakBytes: number;
  readonly restartPeakBytes: number;
  /** The longest wait of a bystander for a receipt. */
  readonly bystanderMs: number;
  readonly notes: readonly string[];
  readonly faults: readonly string[];
}

/** The parts of a node's configuration that several loads can have. */
interface Settings {
  readonly destinations?: readonly object[];
  readonly permissions?: readonly object[];
}

const receiptMsMax = 10_000;
/** The alarm `memory-low` lasts a minute longer than its cause. */
const recoveryMsMax = 90_000;
/** A node checks its alarms every two seconds, so a refusal can come before its alarm. */
const alarmMsMax = 5000;
/** These alarms say that stored state has filled the broker. */
const fullStoreCodes = ['heap-full', 'index-filling', 'index-full', 'store-full'];

function configOf({ mebibytes, nodes, loads, isShort }: Trial, node: ProcessNode, tls: object | null): string {
  const [stomp, ws] = tls === null ? ['stomp', 'ws'] : ['stomps', 'wss'];
  const all = loads.map(({ settings = {} }): Settings => settings);
  const destinations = all.flatMap((one) => one.destinations ?? []);
  const permissions = all.flatMap((one) => one.permissions ?? []);
  const ofBystanders = { match: '/queue/bystander.>', read: ['*'], write: ['*'] };
  return JSON.stringify({
    ...(Object.assign({}, ...all) as Settings),
    ...(destinations.length > 0 && { destinations }),
    ...(permissions.length > 0 && { permissions: [ofBystanders, ...permissions] }),
    ...(tls !== null && { tls }),
    listeners: [
      { [stomp]: `127.0.0.1:${node.stompPort}`, anonymous: true },
      { [ws]: `127.0.0.1:${node.wsPort}`, anonymous: true },
    ],
    admin: `127.0.0.1:${node.adminPort}`,
    ...(nodes > 1 && { cluster: patientSettings.cluster }),
    limits: { ...patientSettings.limits, sendWait: isShort === true ? '2m' : '15s', processBytes: `${mebibytes}MiB` },
  });
}

async function listAlarms(nodes: readonly ProcessNode[]): Promise<readonly string[]> {
  const headers = { authorization: `Basic ${btoa(operatorLogin)}` };
  const answers = nodes.map(async ({ adminPort }) => {
    const url = `http://127.0.0.1:${adminPort}/api/v1/alarms`;
    const anonymous = await fetch(url);
    const response = anonymous.ok ? anonymous : await fetch(url, { headers });
    return (await response.json()) as readonly { code: string }[];
  });
  return (await Promise.all(answers)).flat().map(({ code }) => code);
}

/** The nodes of a trial, and its steps. */
class TrialRun {
  readonly notes: string[] = [];
  readonly faults: string[] = [];
  bystanderMs = 0;
  readonly #trial: Trial;
  readonly #cluster: ProcessCluster;
  readonly #ca: string | undefined;
  readonly #stages: Stage[] = [];
  #isStoreFull = false;

  constructor(trial: Trial, cluster: ProcessCluster, ca: string | undefined) {
    this.#trial = trial;
    this.#cluster = cluster;
    this.#ca = ca;
  }

  get #hasNodeEnded(): boolean {
    return this.#cluster.nodes.some(({ process }) => process === null);
  }

  /** False: a node has ended. */
  async startNodes(directory: string, tls: object | null): Promise<boolean> {
    const cluster = this.#cluster;
    for (const node of cluster.nodes) {
      const file = join(directory, `${node.id}.yaml`);
      await writeFile(file, configOf(this.#trial, node, tls));
      cluster.revive(node, ['--config', file], true);
    }
    const isReady = async (): Promise<boolean> => {
      const answers = cluster.nodes.map(async (node) => (await cluster.ask(node, '/readyz').catch(() => null))?.ok);
      return (await Promise.all(answers)).every(Boolean);
    };
    await until('the nodes', async () => this.#hasNodeEnded || (await isReady()));
    return !this.#hasNodeEnded;
  }

  /** Runs the loads beside a bystander at each node. */
  async runLoads(): Promise<void> {
    const { loads, isShort } = this.#trial;
    const bystanders = await this.#startBystanders('during');
    const outcomes = await Promise.all(loads.map((load, i) => load.run(this.#stageAt(i))));
    this.notes.push(...outcomes.map(({ note }) => note));
    if (loads.length === 1 && outcomes[0]!.isFault === true) this.faults.push('healthy clients were not served');
    const faults = await this.#finishBystanders(bystanders, 'the bystander');
    if (this.#hasNodeEnded) return void this.faults.push('a node has ended');
    if (this.bystanderMs > receiptMsMax && isShort !== true) faults.push('the bystander has waited too long');
    const endMs = performance.now() + (faults.length > 0 ? alarmMsMax : 0);
    let alarms: readonly string[] = [];
    await until('the alarms', async () => {
      alarms = await listAlarms(this.#cluster.nodes);
      this.#isStoreFull = alarms.some((code) => fullStoreCodes.includes(code));
      return this.#isStoreFull || performance.now() >= endMs;
    });
    if (alarms.includes('memory-low')) this.notes.push('memory-low');
    if (this.#isStoreFull) this.notes.push('stored state has filled the broker', ...faults);
    else this.faults.push(...faults);
  }

  /** The loads leave. The alarm must end, and new clients must be served. */
  async checkRecovery(): Promise<void> {
    if (this.#hasNodeEnded || this.#isStoreFull) return;
    this.dropClients();
    const endMs = performance.now() + recoveryMsMax;
    const isAlarmed = async (): Promise<boolean> => (await listAlarms(this.#cluster.nodes)).includes('memory-low');
    if (this.#trial.isShort !== true) {
      await until('the end of the alarm', async () => performance.now() > endMs || !(await isAlarmed()), Infinity);
      if (await isAlarmed()) this.faults.push('the alarm has not ended');
    }
    this.faults.push(...(await this.#finishBystanders(await this.#startBystanders('after'), 'a new client')));
  }

  /** After a restart, a worker must get all confirmed messages. */
  async drainQueues(): Promise<void> {
    const stored = this.#stages.reduce((sum, stage) => sum + stage.stored, 0);
    const drained = this.#hasNodeEnded ? -1 : await drain(this.#stageAt(0), stored);
    if (this.#hasNodeEnded) this.faults.push('a node has ended after its restart');
    else if (drained < stored) this.faults.push(`a worker has got ${drained} of ${stored} messages`);
  }

  dropClients(): void {
    for (const stage of this.#stages) stage.dropClients();
  }

  #stageAt(i: number): Stage {
    const { nodes } = this.#cluster;
    const stage = new Stage(nodes[i % nodes.length]!, this.#trial.transport, this.#ca);
    this.#stages.push(stage);
    return stage;
  }

  #startBystanders(name: string): Promise<readonly (Bystander | null)[]> {
    const { nodes } = this.#cluster;
    return Promise.all(nodes.map((_, i) => Bystander.start(this.#stageAt(i), `/queue/bystander.${name}.${i}`)));
  }

  /** Returns their faults. */
  async #finishBystanders(bystanders: readonly (Bystander | null)[], who: string): Promise<string[]> {
    const refused = { longestMs: 0, failure: 'was refused' };
    const results = await Promise.all(bystanders.map(async (one) => (await one?.finish()) ?? refused));
    this.bystanderMs = Math.max(this.bystanderMs, ...results.map(({ longestMs }) => longestMs));
    return results.flatMap(({ failure }) => (failure === null ? [] : [`${who} ${failure}`]));
  }
}

/**
 * Runs the loads on nodes with that budget and half of it as their heap, and checks the law of progress. Then it kills
 * the nodes, and drains their queues.
 */
export async function runTrial(trial: Trial): Promise<TrialResult> {
  const { mebibytes, transport, nodes, build } = trial;
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-memory-'));
  const authority = transport === 'tls' || transport === 'wss' ? await Authority.create('memory') : null;
  const files = await authority?.certify(directory, 'node');
  const tls = files === undefined ? null : { cert: files.cert, key: files.key };
  const launch = { nodeOptions: [`--max-old-space-size=${mebibytes / 2}`], ...(build !== undefined && { build }) };
  const cluster = await ProcessCluster.prepare({ nodes, launch, hasDefaultElection: true });
  const meter = new PeakMeter(cluster.nodes);
  const run = new TrialRun(trial, cluster, authority?.cert);
  try {
    if (!(await run.startNodes(directory, tls)))
      throw new Error(`a node has not started: ${cluster.log(cluster.nodes[0]!)}`);
    await run.runLoads();
    await run.checkRecovery();
    const peakBytes = meter.take();
    await Promise.all(cluster.nodes.map((node) => cluster.kill(node)));
    run.dropClients();
    meter.take();
    if (trial.isShort !== true) {
      await run.startNodes(directory, tls);
      await run.drainQueues();
    }
    const restartPeakBytes = meter.take();
    const { bystanderMs, notes, faults } = run;
    if (Math.max(peakBytes, restartPeakBytes) > mebibytes * 2 ** 20) faults.push('over the budget');
    return { peakBytes, restartPeakBytes, bystanderMs, notes, faults };
  } finally {
    meter.stop();
    run.dropClients();
    await cluster.stop();
    await rm(directory, { recursive: true, force: true });
  }
}
