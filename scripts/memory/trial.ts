import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { Authority, patientSettings, ProcessCluster, until, untilLevelRaised } from '@lockstep/test/harness';
import type { ProcessNode } from '@lockstep/test/harness';

import { drain } from './loads.ts';
import type { Load, Outcome } from './loads.ts';
import { PeakMeter, Stage } from './stage.ts';
import type { Transport } from './stage.ts';

export interface Trial {
  readonly mebibytes: number;
  readonly transport: Transport;
  readonly nodes: number;
  /** They run at the same time, each at the next node. */
  readonly loads: readonly Load[];
}

export interface TrialResult {
  /** Peaks of anonymous resident memory: under the loads, and after `kill -9` until the queues are drained. */
  readonly peakBytes: number;
  readonly restartPeakBytes: number;
  readonly notes: readonly string[];
  readonly faults: readonly string[];
}

/** The parts of a node's configuration that several loads can have. */
interface Settings {
  readonly destinations?: readonly object[];
}

function configOf({ mebibytes, nodes, loads }: Trial, node: ProcessNode, tls: object | null): string {
  const [stomp, ws] = tls === null ? ['stomp', 'ws'] : ['stomps', 'wss'];
  const all = loads.map(({ settings = {} }): Settings => settings);
  const destinations = all.flatMap((one) => one.destinations ?? []);
  return JSON.stringify({
    ...(Object.assign({}, ...all) as Settings),
    ...(destinations.length > 0 && { destinations }),
    ...(tls !== null && { tls }),
    listeners: [
      { [stomp]: `127.0.0.1:${node.stompPort}`, anonymous: true },
      { [ws]: `127.0.0.1:${node.wsPort}`, anonymous: true },
    ],
    admin: `127.0.0.1:${node.adminPort}`,
    ...(nodes > 1 && { cluster: patientSettings.cluster }),
    limits: { ...patientSettings.limits, sendWait: '15s', processBytes: `${mebibytes}MiB` },
  });
}

/** Runs the loads on nodes with that budget and half of it as their heap, kills the nodes, and drains their queues. */
export async function runTrial(trial: Trial): Promise<TrialResult> {
  const { mebibytes, transport, nodes, loads } = trial;
  const directory = await mkdtemp(join(tmpdir(), 'lockstep-memory-'));
  const authority = transport === 'tls' || transport === 'wss' ? await Authority.create('memory') : null;
  const files = await authority?.certify(directory, 'node');
  const tls = files === undefined ? null : { cert: files.cert, key: files.key };
  const launch = { nodeOptions: [`--max-old-space-size=${mebibytes / 2}`] };
  const cluster = await ProcessCluster.prepare({ nodes, launch, hasDefaultElection: true });
  const meter = new PeakMeter(cluster.nodes);
  const stageAt = (i: number): Stage => new Stage(cluster, cluster.nodes[i % nodes]!, transport, authority?.cert);
  const [stages, last] = [loads.map((_, i) => stageAt(i)), stageAt(0)];
  const start = async (): Promise<boolean> => {
    for (const node of cluster.nodes) {
      const file = join(directory, `${node.id}.yaml`);
      await writeFile(file, configOf(trial, node, tls));
      cluster.revive(node, ['--config', file], true);
    }
    const isReady = async (): Promise<boolean> => {
      const answers = cluster.nodes.map(async (node) => (await cluster.ask(node, '/readyz').catch(() => null))?.ok);
      return (await Promise.all(answers)).every(Boolean);
    };
    await until('the nodes', async () => last.hasEnded || (await isReady()));
    return !last.hasEnded;
  };
  const faults: string[] = [];
  try {
    if (!(await start())) throw new Error(`a node has not started: ${cluster.log(cluster.nodes[0]!)}`);
    await untilLevelRaised(cluster);
    const outcomes: readonly Outcome[] = await Promise.all(loads.map((load, i) => load.run(stages[i]!)));
    if (last.hasEnded) faults.push('a node has ended');
    if (loads.length === 1 && outcomes[0]!.isFault === true) faults.push('healthy clients were not served');
    const peakBytes = meter.take();
    await Promise.all(cluster.nodes.map((node) => cluster.kill(node)));
    for (const stage of stages) stage.dropClients();
    meter.take();
    const stored = stages.reduce((sum, stage) => sum + stage.stored, 0);
    const drained = (await start()) ? await drain(last, stored) : -1;
    if (last.hasEnded) faults.push('a node has ended after its restart');
    else if (drained < stored) faults.push(`a worker has got ${drained} of ${stored} messages`);
    const restartPeakBytes = meter.take();
    if (Math.max(peakBytes, restartPeakBytes) > mebibytes * 2 ** 20) faults.push('over the budget');
    return { peakBytes, restartPeakBytes, notes: outcomes.map(({ note }) => note), faults };
  } finally {
    meter.stop();
    for (const stage of [...stages, last]) stage.dropClients();
    await cluster.stop();
    await rm(directory, { recursive: true, force: true });
  }
}
