import { setTimeout as pause } from 'node:timers/promises';

import { until } from '@lockstep/test/harness';
import type { ProcessNode } from '@lockstep/test/harness';

import { memory } from '../bench/processes.ts';
import { LoadClient } from '../growth/load-client.ts';
import { askProbe, cpuMsOf, measureIdle } from '../growth/probe.ts';
import { median } from '../shared/statistics.ts';
import { broadcastTopic } from './branch.ts';
import type { Star } from './star.ts';

export const messagesPerSecond = 2000;
const batchesPerSecond = 100;
const warmUpSeconds = 3;
const loadSeconds = 5;
const broadcasts = 30;
const broadcastEveryMs = 100;
/** After the messages of a branch flow again, the rest of its announcement has this long to arrive. */
const announcingMs = 1000;
/** The CPU time of a node that counts as idle, in per cent of a core. */
const calmPercentMax = 25;

/** The figures of a branch are null if the branches are simulated. Memory is in MB, and times are in milliseconds. */
export interface StarFigures {
  readonly masterMemory: number;
  readonly masterResident: number;
  readonly slaveMemory: number;
  readonly branchMemory: number | null;
  /** CPU time from the first subscription until the hub knows all, for each branch. */
  readonly masterLearningMs: number;
  readonly branchLearningMs: number | null;
  /** CPU time of the master for a notification, in µs. */
  readonly notificationMicros: number;
  /** From the SEND of a broadcast until the last branch has it. */
  readonly broadcastMs: number;
  /** CPU time of the master for a branch that breaks and connects again. */
  readonly reconnectMs: number;
  /** From SIGKILL of the master until the first branch has a message that was sent then, and until all have. */
  readonly firstFlowsMs: number;
  readonly allFlowMs: number;
  /** CPU time of the new master's longest turn. */
  readonly longestTurnMs: number;
}

/** Times are medians of `runs`. */
export async function measureStar(star: Star, runs: number): Promise<StarFigures> {
  const master = await star.hub.settled();
  const learning = await measureLearning(star, master);
  await untilCalm(star);
  const notificationMicros = await measureNotifications(star, master);
  const broadcastMs = await measureBroadcasts(star, master);
  const reconnectMs = await measureReconnects(star, master, runs);
  const failOvers = await measureFailOvers(star, runs);
  // Measuring the memory collects all garbage, which can take longer than the election timeout. So it comes last.
  return { ...learning, notificationMicros, broadcastMs, reconnectMs, ...failOvers, ...(await measureMemory(star)) };
}

function realNodesOf({ branches }: Star): readonly ProcessNode[] {
  return branches.flatMap(({ node }) => node ?? []);
}

/** Returns the CPU time of each node during the work, in milliseconds. */
async function cpuDuring(nodes: readonly ProcessNode[], work: () => Promise<unknown>): Promise<readonly number[]> {
  const before = nodes.map((node) => cpuMsOf(node, 'all'));
  await work();
  return nodes.map((node, i) => cpuMsOf(node, 'all') - before[i]!);
}

/** Waits until the hub's nodes have applied their logs, written their snapshots and collected their garbage. */
async function untilCalm({ hub }: Star): Promise<void> {
  await hub.connected();
  await until('the hub to be idle', async () => Math.max(...(await measureIdle(hub.nodes, 1))) < calmPercentMax);
}

async function measureLearning(
  star: Star,
  master: ProcessNode,
): Promise<Pick<StarFigures, 'masterLearningMs' | 'branchLearningMs'>> {
  const [masterMs, ...branchMs] = await cpuDuring([master, ...realNodesOf(star)], async () => {
    for (const branch of star.branches) await branch.subscribe();
    await star.reach(master, star.branches);
  });
  return {
    masterLearningMs: masterMs! / star.branches.length,
    branchLearningMs: branchMs.length === 0 ? null : median(branchMs),
  };
}

async function measureNotifications(star: Star, master: ProcessNode): Promise<number> {
  const service = new LoadClient(master.stompPort);
  const perBatch = messagesPerSecond / batchesPerSecond;
  const notify = async (seconds: number): Promise<void> => {
    const label = star.newLabel();
    const count = seconds * messagesPerSecond;
    for (let from = 0; from < count; from += perBatch)
      await Promise.all([
        star.publish(service, star.someTopics(from, perBatch), label),
        pause(1000 / batchesPerSecond),
      ]);
    await star.arrivals(label, count);
  };
  await notify(warmUpSeconds);
  const [cpuMs] = await cpuDuring([master], async () => notify(loadSeconds));
  await service.disconnect();
  return (cpuMs! * 1000) / (loadSeconds * messagesPerSecond);
}

async function measureBroadcasts(star: Star, master: ProcessNode): Promise<number> {
  const service = new LoadClient(master.stompPort);
  const delays: number[] = [];
  while (delays.length < broadcasts) {
    await pause(broadcastEveryMs);
    const sentMs = performance.now();
    const arrivals = await star.arrivals(await star.publish(service, [broadcastTopic]), star.branches.length);
    delays.push(arrivals.at(-1)! - sentMs);
  }
  await service.disconnect();
  return median(delays);
}

async function measureReconnects(star: Star, master: ProcessNode, runs: number): Promise<number> {
  const times: number[] = [];
  for (let run = 0; run < runs; run++) {
    const branch = star.branches[run % star.branches.length]!;
    const [cpuMs] = await cpuDuring([master], async () => {
      await branch.reconnect();
      await star.reach(master, [branch]);
      await pause(announcingMs);
    });
    times.push(cpuMs!);
  }
  return median(times);
}

type FailOverFigures = Pick<StarFigures, 'firstFlowsMs' | 'allFlowMs' | 'longestTurnMs'>;

async function measureFailOvers(star: Star, runs: number): Promise<FailOverFigures> {
  const all: FailOverFigures[] = [];
  while (all.length < runs) all.push(await measureFailOver(star));
  const medianOf = (figure: keyof FailOverFigures): number => median(all.map((one) => one[figure]));
  return {
    firstFlowsMs: medianOf('firstFlowsMs'),
    allFlowMs: medianOf('allFlowMs'),
    longestTurnMs: medianOf('longestTurnMs'),
  };
}

/** Each branch gets one message, which is sent only once. The measurement fails if one of them is lost. */
async function measureFailOver(star: Star): Promise<FailOverFigures> {
  const { hub, branches } = star;
  await untilCalm(star);
  const former = await hub.connected();
  const survivors = hub.nodes.filter((node) => node !== former);
  const service = new LoadClient(survivors[0]!.stompPort);
  const topics = branches.map((branch) => star.lastTopicOf(branch));
  await star.arrivals(await star.publish(service, topics), branches.length);
  await Promise.all(survivors.map(async (node) => askProbe(node, 'turns')));

  const killedMs = performance.now();
  await hub.kill(former);
  const arrivals = await star.arrivals(await star.publish(service, topics), branches.length);
  await pause(announcingMs);
  const { cpuMs } = await askProbe(await hub.settled(), 'turns');
  await service.disconnect();
  hub.revive(former);
  return { firstFlowsMs: arrivals[0]! - killedMs, allFlowMs: arrivals.at(-1)! - killedMs, longestTurnMs: cpuMs };
}

async function measureMemory(
  star: Star,
): Promise<Pick<StarFigures, 'masterMemory' | 'masterResident' | 'slaveMemory' | 'branchMemory'>> {
  const master = await star.hub.connected();
  const slave = star.hub.nodes.find((node) => node !== master)!;
  const megabytesOf = async (node: ProcessNode): Promise<number> => (await askProbe(node, 'memory')) / 1e6;
  const [branch] = realNodesOf(star);
  return {
    masterResident: (await memory({ nodes: [master] })).most[0]!,
    branchMemory: branch === undefined ? null : await megabytesOf(branch),
    slaveMemory: await megabytesOf(slave),
    masterMemory: await megabytesOf(master),
  };
}
