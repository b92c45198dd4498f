import { setTimeout as pause } from 'node:timers/promises';

import { AckingWorker, Network, RawClient, until } from '@lockstep/test/harness';

import { lockstepDialect } from '../bench/scenario.ts';
import type { Dialect } from '../bench/scenario.ts';
import { explainMissingPeers, rabbitMq } from '../bench/systems/peers.ts';
import { startCluster, withBrokers } from '../harness/brokers.ts';
import type { Stoppable } from '../harness/brokers.ts';
import type { MeasuredNode } from '../harness/processes.ts';
import { launchOf } from '../harness/revisions.ts';
import { median } from '../harness/statistics.ts';
import { repeat } from '../harness/turns.ts';
import { measurement } from '../measurements.ts';
import { Option, print, wholeNumber } from '../shared/command-line.ts';

const loads = ['steady', 'backlog', 'durable', 'kill', 'branch', 'hub'] as const;
type Load = (typeof loads)[number];

const command = measurement(
  'worker-pauses',
  `Three nodes with default settings have one worker each, which holds 10 jobs and finishes 200 a second. The master gets SIGSTOP.
The figures are the longest time in which the other workers get no job, and the jobs that come marked as redelivered.

steady   a producer sends 400 jobs a second
backlog  the queue has 20,000 jobs
durable  a shared durable subscription has 20,000 jobs
kill     like backlog, but the master gets SIGKILL
branch   the three nodes have the steady producer, and a linked broker has the worker
hub      the three nodes have the workers, and the producer's broker reaches them through a slave`,
)
  .option('--rounds <n>', 'how often each happens', wholeNumber, 5)
  .addOption(new Option('--load <name>', 'the clients').choices([...loads, 'all'] as const).default('all' as const))
  .option('--rabbitmq', 'measure a quorum queue of RabbitMQ instead, with the loads steady and backlog', false)
  .option('--revision <revision>', 'measure this revision instead of the working tree')
  .parse();
const { rounds, load: chosen, rabbitmq, revision } = command.opts();
const missingPeers = rabbitmq ? explainMissingPeers() : null;
if (missingPeers !== null) command.error(`error: RabbitMQ is missing: ${missingPeers}`);
const launch = await launchOf(command, revision);

const backlog = 20_000;
const tickMs = 10;
/** The old master's last deliveries arrive within this time. */
const lastDeliveriesMs = 250;

/** Running brokers, and the places of the clients. */
interface Stage extends Stoppable {
  readonly master: MeasuredNode;
  readonly producer: MeasuredNode;
  /** The first worker's node comes first, because RabbitMQ makes it the leader of the queue. */
  readonly workers: readonly MeasuredNode[];
  readonly dialect: Dialect;
}

async function startLockstep(): Promise<Stage> {
  const cluster = await startCluster({ launch });
  const master = await cluster.settled();
  const slaves = cluster.nodes.filter((node) => node !== master);
  const stop = async (): Promise<void> => cluster.stop();
  return { master, producer: slaves[0]!, workers: [master, ...slaves], dialect: lockstepDialect, stop };
}

async function startRabbitMq(): Promise<Stage> {
  const { nodes, dialect, stop } = await rabbitMq(3, 'quorum').start();
  return { master: nodes[0]!, producer: nodes[1]!, workers: nodes, dialect, stop };
}

async function startNetwork(silent: 'branch' | 'hub'): Promise<Stage> {
  // The harness would lengthen the election timeout.
  const three = { nodes: 3, settings: { cluster: { electionMs: '500ms' } } };
  const network = await Network.start(
    ['hub', 'branch'].map((name) => ({ name, launch, ...(name === silent && three) })),
  );
  const master = await network.broker(silent).settled();
  const healthyOf = (name: string): MeasuredNode => network.broker(name).nodes.find((node) => node !== master)!;
  await network.relink('branch', [{ to: 'hub', uri: `tcp://127.0.0.1:${healthyOf('hub').stompPort}` }]);
  await network.linked('branch');
  const stop = async (): Promise<void> => network.stop();
  return {
    master,
    producer: healthyOf('branch'),
    workers: network.broker('hub').nodes,
    dialect: lockstepDialect,
    stop,
  };
}

async function playRound(load: Load, stage: Stage): Promise<{ readonly pauseMs: number; readonly marked: number }> {
  const { master, dialect } = stage;
  const isDurable = load === 'durable';
  const target = `destination:${isDurable ? '/topic/jobs' : '/queue/jobs'}\n${dialect.queue}`;
  const subscribe = `${target}prefetch-count:10\n${isDurable ? 'durable:true\nauto-delete:false\n' : ''}`;
  const workers: AckingWorker[] = [];
  for (const { stompPort } of stage.workers)
    workers.push(await AckingWorker.start(stompPort, subscribe, dialect.connect));
  const survivors = workers.filter((_, i) => stage.workers[i] !== master);
  const producer = await RawClient.accepted(
    stage.producer.stompPort,
    `CONNECT\naccept-version:1.2\n${dialect.connect}\n\0`,
  );
  let sent = 0;
  const send = (count: number): void => {
    for (let i = 1; i <= count; i++)
      producer.say(`SEND\n${target}persistent:true\n${i === count ? `receipt:${sent + 1}\n` : ''}\n${++sent}\0`);
  };
  const hasBacklog = load === 'backlog' || load === 'kill' || isDurable;
  if (hasBacklog) {
    send(backlog);
    await producer.receipt(`${backlog}`);
  }
  const ticks = setInterval(() => {
    if (!hasBacklog) send(4);
    for (const worker of workers) worker.allow(2);
  }, tickMs);
  await pause(2000);

  const lostAtMs = performance.now();
  process.kill(master.process!.pid!, load === 'kill' ? 'SIGKILL' : 'SIGSTOP');
  const deliveries = (): AckingWorker['deliveries'] => survivors.flatMap((worker) => worker.deliveries);
  await until('deliveries', () => deliveries().some(({ atMs }) => atMs > lostAtMs + lastDeliveriesMs));
  await pause(1000);
  const times = [lostAtMs, ...deliveries().map(({ atMs }) => atMs), performance.now()];
  const since = times.filter((atMs) => atMs >= lostAtMs).toSorted((a, b) => a - b);
  const pauseMs = since.reduce((longest, atMs, i) => Math.max(longest, atMs - (since[i - 1] ?? atMs)), 0);

  clearInterval(ticks);
  for (const worker of survivors) worker.allow(Infinity);
  await until(
    'all jobs',
    () => new Set(workers.flatMap((worker) => worker.deliveries.map(({ body }) => body))).size === sent,
  );
  // With a backlog, the lost worker holds jobs, and these may be the last ones.
  if (hasBacklog) await until('a marked job', () => deliveries().some(({ isMarked }) => isMarked));
  for (const client of [...workers, producer]) client.drop();
  return { pauseMs, marked: deliveries().filter(({ isMarked }) => isMarked).length };
}

for (const load of loads.filter((known) => chosen === 'all' || chosen === known)) {
  if (rabbitmq && load !== 'steady' && load !== 'backlog') continue;
  const isLinked = load === 'branch' || load === 'hub';
  const start = (): Promise<Stage> => (isLinked ? startNetwork(load) : rabbitmq ? startRabbitMq() : startLockstep());
  const results = await repeat(rounds, () => withBrokers(async (keep) => playRound(load, await keep(start()))));
  const pauses = results.map(({ pauseMs }) => Math.round(pauseMs));
  const marks = results.map(({ marked }) => marked);
  print(`${load}: median ${median(pauses)} ms (${pauses.join(' ')}), ${median(marks)} marked (${marks.join(' ')})`);
}
