import { readFileSync, rmSync, writeFileSync } from 'node:fs';

import { drawCharts } from '../bench/charts/draw.ts';
import { jobRatios } from '../bench/jobs/job-ratios.ts';
import {
  explainMissingJobPeers,
  installPeerClients,
  lockstepForJobs,
  peersForJobs,
} from '../bench/jobs/job-systems.ts';
import { runJobsOn } from '../bench/jobs/run-jobs.ts';
import { ratios } from '../bench/ratios.ts';
import { machine } from '../bench/results.ts';
import type { Report, Result } from '../bench/results.ts';
import { runBrowsersOn, runOn } from '../bench/run.ts';
import { browsers, curves, flows } from '../bench/scenarios.ts';
import { lockstep, lockstepForBrowsers, setups, workingTree } from '../bench/systems/lockstep.ts';
import type { LockstepBuild, Setup } from '../bench/systems/lockstep.ts';
import { activeMq, explainMissingPeers, rabbitMq, rabbitMqForBrowsers } from '../bench/systems/peers.ts';
import { compareWithMachine, ResultPrinter } from '../bench/table.ts';
import { explainSlowSamples, readTrace } from '../bench/trace/slow-samples.ts';
import { startTrace } from '../bench/trace/start-trace.ts';
import { flushTrace } from '../bench/trace/trace-file.ts';
import { buildRevision } from '../harness/revisions.ts';
import { measurement } from '../measurements.ts';
import { list, Option, print, wholeNumber } from '../shared/command-line.ts';

const program = measurement(
  'bench',
  'Nodes are real processes on a real disk, which sync before every receipt. The load comes from processes of its own, spread over the nodes; "load cores" is what they used. All of it takes half an hour.',
)
  .option('--only <names>', 'only these scenarios, with commas between them', list, [])
  .addOption(
    new Option('--nodes <n>', 'nodes of the broker').choices(['1', '3', 'both'] as const).default('both' as const),
  )
  .option(
    '--setups <names>',
    'set-ups of three nodes, which take turns: plain; node-tls (host names and TLS between nodes); secured (also TLS for clients, users and permissions)',
    list,
    ['plain', 'secured'],
  )
  .option('--runs <n>', 'runs of each scenario, of which the median counts', wholeNumber, 3)
  .option('--seconds <n>', 'length of a run', wholeNumber, 4)
  .option(
    '--samples <n>',
    'runs at a fixed rate are made longer, until they have this many samples together',
    wholeNumber,
    10_000,
  )
  .option('--messages <n>', 'messages of the scenario backlog', wholeNumber, 300_000)
  .option(
    '--stream-messages <n>',
    'messages of the scenario streams, for at most ten times --seconds',
    wholeNumber,
    5_000_000,
  )
  .option('--connections <n>', 'connections of the scenario idle', wholeNumber, 2000)
  .option('--limit <seconds>', 'a start or a run that takes longer counts as failed', wholeNumber, 300)
  .option(
    '--peers',
    "RabbitMQ 4.2 and Debian's ActiveMQ take turns with Lockstep; in the scenario jobs, BullMQ and NATS do",
    false,
  )
  .option('--base <revision>', 'this revision of Lockstep takes turns too; in the scenario jobs, with its own client')
  .option(
    '--trace',
    'tell where the slowest hundredth of the samples spends its time; this slows the nodes down',
    false,
  )
  .option('--save <file>', 'write all results to this file')
  .option('--charts <directory>', 'draw the results')
  .option('--from <files>', 'draw results that earlier runs have saved, and measure nothing', list)
  .option('--json', 'print JSON', false);
const options = program.parse().opts();
const { only, runs, seconds, samples, messages, streamMessages, connections } = options;

if (options.from !== undefined) {
  const earlier = options.from.map((file) => JSON.parse(readFileSync(file, 'utf8')) as Report);
  draw(options.charts ?? '.', earlier);
  process.exit(0);
}

function draw(directory: string, reports: readonly Report[]): void {
  process.stderr.write(`${directory}: ${drawCharts(directory, reports).join(', ')}\n`);
}

const descriptions: ReadonlyMap<string, string> = new Map([
  ['jobs', "each system's own client: 100 open sends, and a worker that holds and acknowledges 100 jobs of 256 bytes"],
  ['idle', `${connections} connections with a subscription each and no messages`],
  ['backlog', `${messages} messages of 256 bytes that wait for consumers, and are then consumed`],
  [
    'streams',
    `a stream of up to ${streamMessages} messages of 256 bytes: written with receipts, replayed, and followed`,
  ],
  ...[...flows, ...browsers, ...curves].map(({ name, what }) => [name, what] as const),
]);
const unknown = only.filter((name) => !descriptions.has(name));
if (unknown.length > 0) {
  program.error(`error: no scenario is called ${unknown.join(', ')}; there are ${[...descriptions.keys()].join(', ')}`);
}
if (!options.setups.every((name) => name in setups))
  program.error(`error: the set-ups are ${Object.keys(setups).join(', ')}`);
const wants = (name: string): boolean => only.length === 0 || only.includes(name);
/** The scenarios that speak STOMP to every system. */
const wanted = [...descriptions.keys()].filter((name) => wants(name) && name !== 'jobs');
if (options.peers) {
  const missing =
    (wanted.length > 0 ? explainMissingPeers() : null) ?? (wants('jobs') ? explainMissingJobPeers() : null);
  if (missing !== null) program.error(`error: --peers needs programs that are not installed: ${missing}`);
}

async function buildBase(revision: string): Promise<LockstepBuild> {
  const { commit, build } = await buildRevision(program, revision);
  return { product: `Lockstep ${commit.slice(0, 8)}`, program: build };
}

const bases = options.base === undefined ? [] : [await buildBase(options.base)];
const builds = [...bases, workingTree];
const peerClients = options.peers && wants('jobs') ? installPeerClients() : null;
const trace = options.trace ? await startTrace() : null;

const results: Result[] = [];
const report: Report = { date: new Date().toISOString(), machine: machine(), runs, seconds, results };
const printer = new ResultPrinter(options.json ? () => {} : print);
if (!options.json) {
  print(report.machine);
  for (const [name, what] of descriptions) if (wants(name)) print(`${name}: ${what}`);
  print(`medians of ${runs} runs of ${seconds} s, each after a warm-up; one run for browsers and points of curves;`);
  print('CPU of all nodes together, user and system, by message delivered');
}
const onResult = (result: Result): void => {
  results.push(result);
  // After each result, so that a later failure costs none of them.
  if (options.save !== undefined) writeFileSync(options.save, `${JSON.stringify(report)}\n`);
  printer.add(result);
};
const run = {
  runs,
  seconds,
  samples,
  messages,
  streamMessages,
  connections,
  limitSeconds: options.limit,
  wants,
  onResult,
};
const isForBrowsers = (name: string): boolean => browsers.some((scenario) => scenario.name === name);
const sizes = options.nodes === 'both' ? [1, 3] : [Number(options.nodes)];
for (const nodes of wants('jobs') ? sizes : []) {
  const peers = peerClients === null ? [] : peersForJobs(nodes, peerClients);
  await runJobsOn([...builds.flatMap((build) => lockstepForJobs(build, nodes)), ...peers], run);
}
for (const nodes of wanted.every(isForBrowsers) ? [] : sizes) {
  const single = nodes === 1 ? [rabbitMq(1, 'classic'), activeMq] : [];
  const peers = options.peers ? [...single, rabbitMq(nodes, 'quorum')] : [];
  const setups = nodes === 1 ? [lockstep(1)] : options.setups.map((setup) => lockstep(nodes, setup as Setup));
  await runOn([...setups, ...bases.map((base) => lockstep(nodes, 'plain', base)), ...peers], run);
}
if (sizes.includes(1) && wanted.some(isForBrowsers))
  await runBrowsersOn([...builds.map(lockstepForBrowsers), ...(options.peers ? [rabbitMqForBrowsers] : [])], run);
if (options.json) print(JSON.stringify(report));
else for (const line of ['', ...compareWithMachine(report), ...ratios(report), ...jobRatios(results)]) print(line);
if (trace !== null) {
  flushTrace();
  process.stderr.write(`${explainSlowSamples(readTrace(trace)).join('\n')}\n`);
  process.on('exit', () => rmSync(trace, { recursive: true }));
}
if (options.charts !== undefined) draw(options.charts, [report]);
// A run that has exceeded its limit may have left timers and connections.
process.stdout.write('', () => process.exit());
