import { setTimeout as pause } from 'node:timers/promises';

import { RawClient } from '@lockstep/test/harness';

import { measure } from '../bench/measure.ts';
import { cpuOfNodes } from '../bench/processes.ts';
import type { MeasuredNode } from '../bench/processes.ts';
import type { Figures } from '../bench/measure.ts';
import type { Scenario } from '../bench/scenario.ts';
import { linkActiveMq, linkLockstep, linkRabbitMq } from '../bench/systems/linked-pairs.ts';
import { workingTree } from '../bench/systems/lockstep.ts';
import { explainMissingPeers } from '../bench/systems/peers.ts';
import type { System } from '../bench/systems/system.ts';
import { WantedQueues } from '../bench/wanted-queues.ts';
import { measurement } from '../measurements.ts';
import { Option, print, wholeNumber } from '../shared/command-line.ts';
import { buildRevision } from '../shared/revisions.ts';
import { median } from '../shared/statistics.ts';

const program = measurement(
  'link-figures',
  'Throughput and latency with the consumer beyond the link take turns with those with the consumer at the publisher. Idle CPU time is that of both brokers while no messages are sent. One node each, as real processes on a real disk.',
)
  .option('--runs <n>', 'runs of each kind, of which the median counts', wholeNumber, 5)
  .option('--seconds <n>', 'length of a run', wholeNumber, 4)
  .option('--queues <n>', 'queues with consumers beyond the link', wholeNumber, 1000)
  .option('--changes <n>', 'consumers a second that leave one queue for another', wholeNumber, 100)
  .addOption(new Option('--only <part>', 'measure only this').choices(['load', 'throughput', 'idle'] as const))
  .option('--base <revision>', 'this revision of Lockstep takes turns too')
  .option('--peers', "for throughput, so do ActiveMQ's network of brokers and RabbitMQ's shovel", false)
  .option('--json', 'print JSON', false);
const { runs, seconds, queues, changes, only, base, peers, json } = program.parse().opts();
const missing = peers ? explainMissingPeers() : null;
if (missing !== null) program.error(`error: ${missing}`);

const throughput: Scenario = {
  name: 'throughput',
  what: '1 publisher with 400 open receipts, 1 consumer client-individual, 256 bytes, persistent',
  // Without a limit, a publisher faster than the consumer would take CPU time from it, and leave messages for the next run.
  backlogMax: 2000,
  producers: 1,
  consumers: 1,
  window: 400,
  rate: 0,
  bodyBytes: 256,
};
const latency: Scenario = { ...throughput, name: 'latency', what: 'the same at 1,000 msg/s', window: 5000, rate: 1000 };

/** Figures of a consumer at the publisher's broker, and of one beyond the link. */
interface Pair {
  readonly near: Figures;
  readonly far: Figures;
}

/** Returns the runs of each system. The systems take turns. */
async function pairs(scenario: Scenario, systems: readonly System[]): Promise<ReadonlyMap<string, readonly Pair[]>> {
  const all = new Map(systems.map(({ name }): [string, Pair[]] => [name, []]));
  for (const system of systems) await measurePair(scenario, system);
  for (let run = 0; run < runs; run++)
    for (const system of systems) all.get(system.name)!.push(await measurePair(scenario, system));
  return all;
}

async function measurePair(scenario: Scenario, system: System): Promise<Pair> {
  const producers = system.nodes.slice(0, 1);
  const near = await measure(system, scenario, 'near', 1, seconds, { producers, consumers: producers });
  const far = await measure(system, scenario, 'far', 1, seconds, { producers, consumers: system.nodes.slice(1) });
  return { near, far };
}

/** Compares the two figures of each pair, because other work on the machine affects both alike. */
function printLoad(scenario: Scenario, system: string, all: readonly Pair[]): void {
  const rate = (of: (pair: Pair) => Figures): string =>
    median(all.map((pair) => of(pair).messagesPerSecond)).toLocaleString('en');
  const cpu = (of: (pair: Pair) => Figures): string =>
    median(all.map((pair) => of(pair).cpuMicrosPerMessage)).toFixed(1);
  const p50 = (of: (pair: Pair) => Figures): string => median(all.map((pair) => of(pair).endToEndMs.p50)).toFixed(2);
  const share = median(all.map(({ near, far }) => far.messagesPerSecond / near.messagesPerSecond));
  const added = median(all.map(({ near, far }) => far.endToEndMs.p50 - near.endToEndMs.p50));
  const cost = median(all.map(({ near, far }) => far.cpuMicrosPerMessage / near.cpuMicrosPerMessage));
  print(`\n${system}, ${scenario.name}: ${scenario.what}`);
  for (const [where, of] of [
    ['near', (pair: Pair) => pair.near],
    ['far', (pair: Pair) => pair.far],
  ] as const)
    print(
      `  ${where.padEnd(5)} ${rate(of).padStart(7)} msg/s  ${cpu(of).padStart(6)} µs of CPU a message  end-to-end ${p50(of)} ms`,
    );
  print(
    scenario.rate === 0
      ? `  far/near: ${Math.round(share * 100)} % of the rate, ${cost.toFixed(1)} times the CPU time`
      : `  added by the link: ${added.toFixed(2)} ms`,
  );
}

/** Per cent of a core that each node uses. */
async function idleShares(nodes: readonly MeasuredNode[]): Promise<readonly number[]> {
  const before = await cpuOfNodes({ nodes });
  await pause(seconds * 2000);
  const after = await cpuOfNodes({ nodes });
  return after.map((cpu, i) => ((cpu - before[i]!) * 100) / (seconds * 2));
}

async function idle(near: MeasuredNode, far: MeasuredNode): Promise<ReadonlyMap<string, readonly number[]>> {
  const nodes = [near, far];
  const shares = new Map<string, readonly number[]>();
  shares.set('no consumers beyond the link', await idleShares(nodes));
  const consumer = await RawClient.connected(far.stompPort);
  const wanted = new WantedQueues(consumer, queues);
  const publisher = await RawClient.connected(near.stompPort);
  publisher.say(`SEND\ndestination:${wanted.name}\n\nis it known?\0`);
  await consumer.frame('MESSAGE');
  shares.set(`consumers of ${queues} queues beyond the link`, await idleShares(nodes));
  const end = wanted.change(changes);
  shares.set(`${changes} of them change their queue each second`, await idleShares(nodes));
  end();
  consumer.drop();
  publisher.drop();
  return shares;
}

const builds = [workingTree];
if (base !== undefined) {
  const { build } = await buildRevision(program, base);
  builds.push({ product: `Lockstep ${base}`, program: build });
}
const own: System[] = [];
const others: System[] = [];
try {
  for (const build of builds) own.push(await linkLockstep(build));
  const [near, far] = own[0]!.nodes;
  const figures: Record<string, unknown> = {};
  if (!json) print(`medians of ${runs} runs of ${seconds} s; CPU of both brokers`);
  if (only === undefined || only === 'idle') {
    const shares = await idle(near!, far!);
    figures['idle'] = Object.fromEntries(shares);
    if (!json) {
      print('\nidle: per cent of a core, near and far');
      for (const [what, [one, other]] of shares) print(`  ${what}: ${one?.toFixed(1)}, ${other?.toFixed(1)}`);
    }
  }
  const compare = async (scenario: Scenario, systems: readonly System[]): Promise<void> => {
    const bySystem = await pairs(scenario, systems);
    figures[scenario.name] = Object.fromEntries(bySystem);
    if (!json) for (const [system, all] of bySystem) printLoad(scenario, system, all);
  };
  if (only !== 'idle' && peers) {
    others.push(await linkActiveMq());
    others.push(await linkRabbitMq(`bench-${throughput.name}-far`));
  }
  if (only !== 'idle') await compare(throughput, [...own, ...others]);
  if (only === undefined || only === 'load') await compare(latency, own);
  if (json) print(JSON.stringify(figures));
} finally {
  await Promise.all([...own, ...others].map(({ stop }) => stop()));
}
