import { readFile, rm } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';

import type { ProcessCluster, ProcessNode } from '@lockstep/test/harness';

import { nowMs } from '../bench/plan.ts';
import { fill } from '../bench/queue-load.ts';
import { SteadyLoad } from '../bench/steady-load.ts';
import { measurement } from '../measurements.ts';
import { withCluster } from '../shared/clusters.ts';
import { print, wholeNumber } from '../shared/command-line.ts';
import { cpuSecondsOf } from '../shared/cpu-time.ts';

const { megabytes, bytes, seconds, open, json } = measurement(
  'catch-up',
  'Three nodes on this machine hold live messages, while producers and a consumer keep the master busy.',
)
  .option('--megabytes <n>', 'live messages in all', wholeNumber, 2000)
  .option('--bytes <n>', 'size of a message', wholeNumber, 1024)
  .option('--seconds <n>', 'how long the load is measured before and after', wholeNumber, 10)
  .option('--open <n>', 'open receipts of all producers', wholeNumber, 100)
  .option('--json', 'print one line of JSON', false)
  .parse()
  .opts();
const producers = 4;

/** Resolves when the node has the whole state and takes part again. */
async function joined(cluster: ProcessCluster, node: ProcessNode, master: ProcessNode): Promise<void> {
  for (;;) {
    const [nodeStatus, asSeen] = await Promise.all([cluster.status(node), cluster.status(master)]);
    const member = asSeen?.members.find(({ id }) => id === node.id);
    // Under load, the node is always a little behind.
    if (
      nodeStatus?.role === 'slave' &&
      member !== undefined &&
      member.lagEntries !== null &&
      member.lagEntries < 10_000
    )
      return;
    await pause(100);
  }
}

function pidOf(node: ProcessNode): number {
  return node.process?.pid ?? 0;
}

/** What the node logs about the records that it fetched. */
async function fetched(node: ProcessNode): Promise<string> {
  const log = await readFile(`${node.data}.log`, 'utf8');
  return /fetched \d+ live records: [^"]*/.exec(log.slice(log.lastIndexOf('joins cluster')))?.[0] ?? 'nothing';
}

/** Cores that each process used. */
type Cores = Readonly<Record<string, number>>;

interface Phase {
  readonly rate: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly cores: Cores;
}

/** The load's figures until `until` resolves, and the CPU time of each process meanwhile. */
async function phase(
  load: SteadyLoad,
  processes: Readonly<Record<string, number>>,
  until: Promise<unknown>,
): Promise<Phase> {
  const spent = async (): Promise<number[]> => Promise.all(Object.values(processes).map(cpuSecondsOf));
  const [fromMs, before] = [nowMs(), await spent()];
  const figures = await load.figuresWhile(until);
  const seconds = (nowMs() - fromMs) / 1000;
  const after = await spent();
  const cores = Object.keys(processes).map((name, i) => [
    name,
    Math.round((100 * (after[i]! - before[i]!)) / seconds) / 100,
  ]);
  return { ...figures, cores: Object.fromEntries(cores) as Cores };
}

async function run(cluster: ProcessCluster): Promise<Record<string, unknown>> {
  const master = await cluster.settled();
  const messages = Math.floor((megabytes * 1e6) / bytes);
  await fill(cluster, { destination: '/queue/held', bodyBytes: bytes }, messages);
  const [victim, other] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
  await cluster.kill(victim);
  await rm(victim.data, { recursive: true });
  const window = Math.max(1, Math.round(open / producers));
  const load = new SteadyLoad({
    port: master.stompPort,
    destination: '/queue/load',
    bodyBytes: 256,
    producers,
    window,
  });
  await pause(3000);
  const processes = { load: process.pid, master: pidOf(master), other: pidOf(other) };
  const before = await phase(load, processes, pause(seconds * 1000));
  const beganMs = nowMs();
  cluster.revive(victim);
  const all = { ...processes, empty: pidOf(victim) };
  const during = await phase(load, all, joined(cluster, victim, master));
  const tookMs = nowMs() - beganMs;
  const after = await phase(load, all, pause(seconds * 1000));
  load.stop();
  return {
    megabytes,
    messages,
    bodyBytes: bytes,
    seconds: Math.round(tookMs / 100) / 10,
    megabytesPerSecond: Math.round((megabytes * 1000) / tookMs),
    records: await fetched(victim),
    before,
    during,
    after,
    share: Math.round((100 * during.rate) / before.rate) / 100,
    shareOfAfter: Math.round((100 * during.rate) / after.rate) / 100,
  };
}

const figures = await withCluster({ isPatient: true }, run);
print(JSON.stringify(figures, null, json ? 0 : 2));
