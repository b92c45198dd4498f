import { setTimeout as pause } from 'node:timers/promises';

import type { ProcessCluster, ProcessNode } from '@lockstep/test/harness';

import { Prober } from '../failover/prober.ts';
import { Receipts } from '../failover/receipts.ts';
import { withCluster } from '../harness/brokers.ts';
import { launchOf } from '../harness/revisions.ts';
import { quantile } from '../harness/statistics.ts';
import { measurement } from '../measurements.ts';
import { Option, print, wholeNumber } from '../shared/command-line.ts';

const modes = ['kill', 'stop', 'transfer', 'term', 'follower'] as const;
type Mode = (typeof modes)[number];

const command = measurement(
  'failover-times',
  `Three producers, one at each node, always have a SEND with an open receipt, and go to the next node when their connection ends.

kill, stop  the master gets SIGKILL or SIGSTOP: time until the RECEIPT of a SEND written after it
transfer    the master hands over and stays as a slave: longest time without any RECEIPT
term        the master gets SIGTERM, and hands over before it ends: the same
follower    a slave gets SIGKILL: longest wait of a producer at the master

"calm" is the same figure of a span in which nothing happens.`,
)
  .option('--rounds <n>', 'how often each happens', wholeNumber, 30)
  .addOption(new Option('--mode <name>', 'what happens').choices([...modes, 'all'] as const).default('all' as const))
  .option('--election <ms>', 'election timeout', wholeNumber)
  .option('--revision <revision>', 'measure this revision instead of the working tree')
  .option('--json', 'print JSON', false)
  .parse();
const { rounds, mode: chosen, election, revision, json } = command.opts();

/** How long a round watches the clients: late effects show within this time. */
const watchMs = 1500;

/** Resolves when another node is the master. */
async function handOver({ adminPort }: ProcessNode): Promise<void> {
  const headers = { 'content-type': 'application/json' };
  const url = `http://127.0.0.1:${adminPort}/api/v1/transfer`;
  const answer = await fetch(url, { method: 'POST', headers, body: '{}' });
  if (!answer.ok) throw new Error(`the master did not hand over: ${await answer.text()}`);
}

/** Makes it happen once, and returns how long clients waited, in milliseconds. */
async function round(mode: Mode, cluster: ProcessCluster, receipts: Receipts, master: ProcessNode): Promise<number> {
  receipts.begin();
  const recovery = receipts.recovery();
  switch (mode) {
    case 'kill':
      void cluster.kill(master);
      return recovery;
    case 'stop':
      cluster.signal(master, 'SIGSTOP');
      return recovery;
    case 'transfer':
    case 'term':
      if (mode === 'term') void cluster.kill(master, 'SIGTERM');
      else void handOver(master);
      await recovery;
      await pause(watchMs);
      return receipts.longestGapMs;
    case 'follower':
      void cluster.kill(cluster.nodes.find((node) => node !== master && node.process !== null)!);
      await pause(watchMs);
      return receipts.longestWaitMs;
  }
}

/** Milliseconds of each round; `calm`: the longest wait in a span in which nothing happened. */
interface Measured {
  readonly times: readonly number[];
  readonly calm: readonly number[];
}

async function measure(mode: Mode, cluster: ProcessCluster): Promise<Measured> {
  const receipts = new Receipts();
  const times: number[] = [];
  const calm: number[] = [];
  const all = cluster.nodes.map(({ stompPort }) => stompPort);
  const makeProbers = (ports: readonly number[]): Prober[] =>
    all.map(
      (_, i) => new Prober(ports, i, mode === 'follower' ? 10 * watchMs : 200, (at, sent) => receipts.take(at, sent)),
    );
  let probers = mode === 'follower' ? [] : makeProbers(all);
  for (let n = 0; n < rounds; n++) {
    const master = await cluster.settled();
    if (mode === 'follower') probers = makeProbers([master.stompPort]);
    await pause(watchMs / 5);
    if (mode !== 'kill' && mode !== 'stop') {
      receipts.begin();
      await pause(watchMs);
      calm.push(mode === 'follower' ? receipts.longestWaitMs : receipts.longestGapMs);
    }
    times.push(await round(mode, cluster, receipts, master));
    if (mode === 'follower') for (const prober of probers) prober.stop();
    for (const node of cluster.nodes) {
      if (mode === 'stop') cluster.signal(node, 'SIGCONT');
      else if (node.process === null) cluster.revive(node);
    }
  }
  for (const prober of probers) prober.stop();
  return { times, calm };
}

function summary(times: readonly number[]): Record<string, number> {
  const at = (share: number): number => Math.round(quantile(times, share));
  return { rounds: times.length, minMs: at(0), medianMs: at(0.5), p90Ms: at(0.9), p99Ms: at(0.99), maxMs: at(1) };
}

const launch = await launchOf(command, revision);

for (const mode of modes.filter((known) => chosen === 'all' || chosen === known)) {
  const config = election === undefined ? '' : `cluster: { electionMs: ${election}ms }`;
  const { times, calm } = await withCluster({ config, launch }, async (cluster) => measure(mode, cluster));
  const figures = summary(times);
  const before = calm.length === 0 ? null : summary(calm);
  if (json) print(JSON.stringify({ mode, ...figures, times, calm: before }));
  else {
    const list = Object.entries(figures).map(([name, value]) => `${name} ${value}`);
    print(`${mode}: ${list.join(', ')}\n  each: ${times.map((ms) => Math.round(ms)).join(' ')}`);
    if (before !== null) print(`  calm: ${JSON.stringify(before)}`);
  }
}
