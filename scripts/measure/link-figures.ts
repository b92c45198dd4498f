import { RawClient } from '@lockstep/test/harness';

import { measure } from '../bench/measure.ts';
import type { Figures } from '../bench/measure.ts';
import type { Scenario } from '../bench/scenario.ts';
import { linkActiveMq, linkLockstep, linkRabbitMq } from '../bench/systems/linked-pairs.ts';
import { workingTree } from '../bench/systems/lockstep.ts';
import { explainMissingPeers } from '../bench/systems/peers.ts';
import type { System } from '../bench/systems/system.ts';
import { WantedQueues } from '../bench/wanted-queues.ts';
import { withBrokers } from '../harness/brokers.ts';
import { idlePercents } from '../harness/processes.ts';
import type { MeasuredNode } from '../harness/processes.ts';
import { buildRevision } from '../harness/revisions.ts';
import { medianOf } from '../harness/statistics.ts';
import { formatTable } from '../harness/table.ts';
import { takeTurns } from '../harness/turns.ts';
import { measurement } from '../measurements.ts';
import { Option, print, wholeNumber } from '../shared/command-line.ts';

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

async function measurePair(scenario: Scenario, system: System): Promise<Pair> {
  const producers = system.nodes.slice(0, 1);
  const near = await measure(system, scenario, 'near', 1, seconds, { producers, consumers: producers });
  const far = await measure(system, scenario, 'far', 1, seconds, { producers, consumers: system.nodes.slice(1) });
  return { near, far };
}

/** Compares the two figures of each pair, because other work on the machine affects both alike. */
function printLoad(scenario: Scenario, system: string, all: readonly Pair[]): void {
  const share = medianOf(all, ({ near, far }) => far.messagesPerSecond / near.messagesPerSecond);
  const added = medianOf(all, ({ near, far }) => far.endToEndMs.p50 - near.endToEndMs.p50);
  const cost = medianOf(all, ({ near, far }) => far.cpuMicrosPerMessage / near.cpuMicrosPerMessage);
  const rows = (['near', 'far'] as const).map((where) => [
    where,
    medianOf(all, (pair) => pair[where].messagesPerSecond).toLocaleString('en'),
    medianOf(all, (pair) => pair[where].cpuMicrosPerMessage).toFixed(1),
    medianOf(all, (pair) => pair[where].endToEndMs.p50).toFixed(2),
  ]);
  print(`\n${system}, ${scenario.name}: ${scenario.what}`);
  print(formatTable(['consumer', 'msg/s', 'CPU µs/msg', 'end-to-end p50 ms'], rows));
  print(
    scenario.rate === 0
      ? `  far/near: ${Math.round(share * 100)} % of the rate, ${cost.toFixed(1)} times the CPU time`
      : `  added by the link: ${added.toFixed(2)} ms`,
  );
}

async function idle(near: MeasuredNode, far: MeasuredNode): Promise<ReadonlyMap<string, readonly number[]>> {
  const nodes = [near, far];
  const shares = new Map<string, readonly number[]>();
  shares.set('no consumers beyond the link', await idlePercents(nodes, seconds * 2));
  const consumer = await RawClient.connected(far.stompPort);
  const wanted = new WantedQueues(consumer, queues);
  const publisher = await RawClient.connected(near.stompPort);
  publisher.say(`SEND\ndestination:${wanted.name}\n\nis it known?\0`);
  await consumer.frame('MESSAGE');
  shares.set(`consumers of ${queues} queues beyond the link`, await idlePercents(nodes, seconds * 2));
  const end = wanted.change(changes);
  shares.set(`${changes} of them change their queue each second`, await idlePercents(nodes, seconds * 2));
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
await withBrokers(async (keep) => {
  const own: System[] = [];
  const others: System[] = [];
  for (const build of builds) own.push(await keep(linkLockstep(build)));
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
    const run = (system: System): Promise<Pair> => measurePair(scenario, system);
    const results = await takeTurns(systems, { runs, warmUp: run, measure: run });
    figures[scenario.name] = Object.fromEntries(Array.from(results, ([{ name }, all]) => [name, all]));
    if (!json) for (const [{ name }, all] of results) printLoad(scenario, name, all);
  };
  if (only !== 'idle' && peers) {
    others.push(await keep(linkActiveMq()));
    others.push(await keep(linkRabbitMq(`bench-${throughput.name}-far`)));
  }
  if (only !== 'idle') await compare(throughput, [...own, ...others]);
  if (only === undefined || only === 'load') await compare(latency, own);
  if (json) print(JSON.stringify(figures));
});
