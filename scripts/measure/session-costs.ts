import type { ProcessCluster, ProcessNode } from '@lockstep/test/harness';

import { measure } from '../bench/measure.ts';
import type { Figures, Placement } from '../bench/measure.ts';
import type { Scenario } from '../bench/scenario.ts';
import { withCluster } from '../harness/brokers.ts';
import { medianOf } from '../harness/statistics.ts';
import { formatTable } from '../harness/table.ts';
import { takeTurns } from '../harness/turns.ts';
import { measurement } from '../measurements.ts';
import { Option, print, wholeNumber } from '../shared/command-line.ts';

const { runs, seconds, rate, only, json } = measurement(
  'session-costs',
  'The same load on a broker of three nodes, with clients in different places; and a topic with 100 subscribers on the master, beside one with 300 on all nodes. All placements take turns.',
)
  .option('--runs <n>', 'runs of each placement, of which the median counts', wholeNumber, 3)
  .option('--seconds <n>', 'length of a run', wholeNumber, 5)
  .option('--rate <n>', 'messages a second to the topic', wholeNumber, 50)
  .addOption(new Option('--only <part>', 'measure only this').choices(['load', 'fan-out'] as const))
  .option('--json', 'print JSON', false)
  .parse()
  .opts();

const load: Scenario = {
  name: 'load',
  what: '4 producers with 100 open receipts each, 4 consumers client-individual, 256 bytes, one queue',
  producers: 4,
  consumers: 4,
  window: 100,
  rate: 0,
  bodyBytes: 256,
};

const fanOut = (consumers: number): Scenario => ({
  name: `fan-out-${consumers}`,
  what: `${rate} msg/s from 1 publisher on the master to ${consumers} subscribers, 256 bytes`,
  producers: 1,
  consumers,
  window: 5000,
  rate,
  bodyBytes: 256,
  topic: true,
});

interface Case {
  readonly name: string;
  readonly scenario: Scenario;
  readonly at: Placement;
}

function cases(nodes: readonly ProcessNode[], master: ProcessNode): readonly Case[] {
  const slave = nodes.find((node) => node !== master)!;
  const both = (on: readonly ProcessNode[]): Placement => ({ producers: on, consumers: on });
  const loads: readonly Case[] = [
    { name: 'all on the master', scenario: load, at: both([master]) },
    { name: 'all on one slave', scenario: load, at: both([slave]) },
    { name: 'spread over three', scenario: load, at: both(nodes) },
  ];
  const fans: readonly Case[] = [
    { name: '100 on the master', scenario: fanOut(100), at: { producers: [master], consumers: [master] } },
    { name: '300 over three', scenario: fanOut(300), at: { producers: [master], consumers: nodes } },
  ];
  return [...(only === 'fan-out' ? [] : loads), ...(only === 'load' ? [] : fans)];
}

function row(
  name: string,
  all: readonly Figures[],
  nodes: readonly ProcessNode[],
  master: ProcessNode,
): readonly string[] {
  const of = (by: (figures: Figures) => number): number => medianOf(all, by);
  const cores = nodes.map(
    (node, i) => `${node.id}${node === master ? '*' : ''} ${of((run) => run.cores[i] ?? 0).toFixed(2)}`,
  );
  return [
    name,
    of((run) => run.messagesPerSecond).toLocaleString('en'),
    of((run) => run.cpuMicrosPerMessage).toFixed(1),
    cores.join('  '),
    `${of((run) => run.receiptMs.p50).toFixed(1)} / ${of((run) => run.receiptMs.p99).toFixed(1)}`,
  ];
}

async function run(cluster: ProcessCluster): Promise<void> {
  const { nodes } = cluster;
  const master = await cluster.settled();
  const all = cases(nodes, master);
  const results = await takeTurns(all, {
    runs,
    warmUp: ({ name, scenario, at }) => measure(cluster, scenario, `warm-up-${name[0]}`, 0, 2, at),
    measure: (one, run) => measure(cluster, one.scenario, `${run}-${all.indexOf(one)}`, 1, seconds, one.at),
  });
  if ((await cluster.settled()) !== master) throw new Error('another node has become the master meanwhile');
  if (json) {
    print(JSON.stringify(Object.fromEntries(Array.from(results, ([{ name }, figures]) => [name, figures]))));
    return;
  }
  for (const { what } of new Set(all.map(({ scenario }) => scenario))) print(what);
  print(`medians of ${runs} runs of ${seconds} s; * the master; CPU time of all nodes per message delivered\n`);
  const rows = Array.from(results, ([{ name }, figures]) => row(name, figures, nodes, master));
  print(formatTable(['clients', 'msg/s', 'CPU µs/msg', 'cores of each node', 'receipt p50 / p99 ms'], rows));
}

await withCluster({}, run);
