import { setTimeout as pause } from 'node:timers/promises';

import { until } from '@lockstep/test/harness';
import type { ProcessNode } from '@lockstep/test/harness';

import { LoadClient } from '../harness/load-client.ts';
import { askProbe } from '../harness/probe.ts';
import { cpuDuring, idlePercents, memoryOf, microsPerMessage } from '../harness/processes.ts';
import { median, medianOf, sum } from '../harness/statistics.ts';
import { repeat } from '../harness/turns.ts';
import { broadcastTopic } from './branch.ts';
import type { Branch } from './branch.ts';
import type { Star } from './star.ts';

/** A service sends this many notifications, and then waits for their receipt. */
const notificationsAtOnce = 1000;
const notifications = { warmUp: 15_000, measured: 30_000 };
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
  /** CPU time from the first subscription of a branch until the hub knows its last one. */
  readonly masterLearningMs: number;
  readonly branchLearningMs: number | null;
  /** CPU time of the first branch while the last branch does the same. */
  readonly neighbourLearningMs: number | null;
  /** The highest rate of notifications that reach the users, and the master's CPU time for each in µs. */
  readonly notificationsPerSecond: number;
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
  await untilHubIsIdle(star);
  const notified = await measureNotifications(star, master);
  const broadcastMs = await measureBroadcasts(star, master);
  const reconnectMs = await measureReconnects(star, master, runs);
  const failOvers = await measureFailOvers(star, runs);
  // Measuring the memory collects all garbage, which can take longer than the election timeout. So it comes last.
  return { ...learning, ...notified, broadcastMs, reconnectMs, ...failOvers, ...(await measureMemory(star)) };
}

/** Waits until the hub's nodes have applied their logs, written their snapshots and collected their garbage. */
async function untilHubIsIdle({ hub }: Star): Promise<void> {
  await hub.connected();
  await until(
    'the hub to be idle',
    async () => Math.max(...(await idlePercents(hub.nodes, 1, 'threads'))) < calmPercentMax,
  );
}

/** The branches subscribe one after the other. */
async function measureLearning(
  star: Star,
  master: ProcessNode,
): Promise<Pick<StarFigures, 'masterLearningMs' | 'branchLearningMs' | 'neighbourLearningMs'>> {
  const first = star.branches[0]!.node;
  const all: (readonly number[])[] = [];
  for (const branch of star.branches) {
    const nodes = branch.node === null || first === null ? [master] : [master, branch.node, first];
    const { cpuMs } = await cpuDuring(
      nodes,
      async () => {
        await branch.subscribe();
        await star.reach(master, branch);
      },
      'threads',
    );
    all.push(cpuMs);
  }
  return {
    masterLearningMs: medianOf(all, (times) => times[0]!),
    branchLearningMs: first === null ? null : medianOf(all, (times) => times[1]!),
    neighbourLearningMs: all.at(-1)![2] ?? null,
  };
}

async function measureNotifications(
  star: Star,
  master: ProcessNode,
): Promise<Pick<StarFigures, 'notificationsPerSecond' | 'notificationMicros'>> {
  const service = new LoadClient(master.stompPort);
  const notify = async (count: number): Promise<void> => {
    const label = star.newLabel();
    for (let from = 0; from < count; from += notificationsAtOnce)
      await star.publish(service, star.someTopics(from, notificationsAtOnce), label);
    await star.arrivals(label, count);
  };
  await notify(notifications.warmUp);
  const { cpuMs, seconds } = await cpuDuring([master], () => notify(notifications.measured), 'threads');
  await service.disconnect();
  return {
    notificationsPerSecond: notifications.measured / seconds,
    notificationMicros: microsPerMessage(cpuMs, notifications.measured),
  };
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
  const reconnect = async (branch: Branch): Promise<void> => {
    await branch.reconnect();
    await star.reach(master, branch);
    await pause(announcingMs);
  };
  const all = await repeat(runs, (run) =>
    cpuDuring([master], () => reconnect(star.branches[run % star.branches.length]!), 'threads'),
  );
  return medianOf(all, ({ cpuMs }) => sum(cpuMs));
}

type FailOverFigures = Pick<StarFigures, 'firstFlowsMs' | 'allFlowMs' | 'longestTurnMs'>;

async function measureFailOvers(star: Star, runs: number): Promise<FailOverFigures> {
  const all = await repeat(runs, () => measureFailOver(star));
  return {
    firstFlowsMs: medianOf(all, (one) => one.firstFlowsMs),
    allFlowMs: medianOf(all, (one) => one.allFlowMs),
    longestTurnMs: medianOf(all, (one) => one.longestTurnMs),
  };
}

/** Each branch gets one message, which is sent only once. The measurement fails if one of them is lost. */
async function measureFailOver(star: Star): Promise<FailOverFigures> {
  const { hub, branches } = star;
  await untilHubIsIdle(star);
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
  const liveMegabytesOf = async (node: ProcessNode): Promise<number> => (await askProbe(node, 'memory')) / 1e6;
  const branch = star.branches[0]!.node;
  return {
    masterResident: memoryOf(master).peakBytes / 1e6,
    branchMemory: branch === null ? null : await liveMegabytesOf(branch),
    slaveMemory: await liveMegabytesOf(slave),
    masterMemory: await liveMegabytesOf(master),
  };
}
