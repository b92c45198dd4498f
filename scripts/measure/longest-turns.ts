import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

import { measurement } from '../measurements.ts';
import { withCluster } from '../shared/clusters.ts';
import { decimal, list, print, wholeNumber } from '../shared/command-line.ts';
import { scaleScenarios } from '../turns/scale-scenarios.ts';
import { scenarios } from '../turns/scenarios.ts';
import { sessionScenarios } from '../turns/session-scenarios.ts';
import type { Stage, TurnScenario } from '../turns/stage.ts';

const all = [...scenarios, ...sessionScenarios, ...scaleScenarios];
const program = measurement(
  'longest-turns',
  'Each scenario has nodes of its own. The figure is the CPU time of the longest turn on any node, and the lowest of all rounds, since other work on the machine only makes it longer. Elections show that a node was blocked for too long.',
)
  .option('--only <names>', 'only these scenarios, with commas between them', list, [])
  .option('--rounds <n>', 'rounds of each scenario', wholeNumber, 1)
  .option('--nodes <n>', 'nodes of the broker', wholeNumber, 3)
  .option('--scale <factor>', 'how much larger all amounts are', decimal, 1)
  .option('--election <duration>', 'election timeout', '500ms')
  .option('--profile <directory>', 'write CPU profiles of all nodes')
  .addHelpText('after', `\nScenarios:\n${all.map(({ name, what }) => `  ${name.padEnd(20)} ${what}`).join('\n')}`);
const { only, rounds, nodes, scale, election, profile } = program.parse().opts();
const unknown = only.filter((name) => !all.some((scenario) => scenario.name === name));
if (unknown.length > 0) program.error(`error: no scenario is called ${unknown.join(', ')}`);
const amount = (full: number): number => Math.round(full * scale);
const meter = fileURLToPath(new URL('../turns/turn-meter.js', import.meta.url));
const profiling = profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${profile}`];

interface Figures {
  readonly longestMs: number;
  /** The longest turns of each node, the master first. */
  readonly turns: readonly string[];
  readonly masters: number;
  readonly further: string;
}

function turnsOf(data: string): number[] {
  try {
    return readFileSync(`${data}.turns`, 'utf8').trim().split('\n').filter(Boolean).map(Number);
  } catch {
    return [];
  }
}

function configOf({ config = {} }: Pick<TurnScenario, 'config'>): object {
  const limits = { connections: 20_000, sendWait: '300s' };
  return { limits, cluster: { electionMs: election }, ...config };
}

async function measure(scenario: TurnScenario): Promise<Figures> {
  const nodeOptions = ['--import', meter, ...profiling];
  const config = JSON.stringify(configOf(scenario));
  return withCluster({ nodes, config, login: scenario.login ?? '', launch: { nodeOptions } }, async (cluster) => {
    const master = await cluster.settled();
    const stage: Stage = { cluster, master, slaves: cluster.nodes.filter((node) => node !== master), amount };
    const run = await scenario.prepare(stage);
    const before = cluster.nodes.map(({ data }) => turnsOf(data).length);
    const term = (await cluster.status(await cluster.settled(), 10_000))!.term;
    const further = (await run()) ?? '';
    const last = await cluster.settled();
    const turns = [master, ...stage.slaves].map((node) =>
      turnsOf(node.data)
        .slice(before[cluster.nodes.indexOf(node)])
        .toSorted((a, b) => b - a),
    );
    const masters = (await cluster.status(last, 10_000))!.term - term;
    if (profiling.length > 0) await Promise.all(cluster.nodes.map(async (node) => cluster.kill(node, 'SIGTERM')));
    return {
      longestMs: Math.max(...turns.flat(), 0),
      turns: turns.map((of) => of.slice(0, 3).map(Math.round).join(' ')),
      masters,
      further,
    };
  });
}

for (const scenario of all.filter(({ name }) => only.length === 0 || only.includes(name))) {
  const results: Figures[] = [];
  try {
    for (let round = 0; round < rounds; round++) results.push(await measure(scenario));
  } catch (error) {
    print(`${scenario.name.padEnd(20)} failed: ${(error as Error).message}`);
    process.exitCode = 1;
    continue;
  }
  const best = results.reduce((a, b) => (b.longestMs < a.longestMs ? b : a));
  const masters = results.reduce((sum, figures) => sum + figures.masters, 0);
  print(
    `${scenario.name.padEnd(20)} ${best.longestMs.toFixed(0).padStart(6)} ms  elections ${masters}  [${best.turns.join(' | ')}]  ${scenario.what}${best.further === '' ? '' : `: ${best.further}`}`,
  );
}
