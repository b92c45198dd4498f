import { collectingPolicy, EverydayClients, everydayLoads } from '../bench/everyday-loads.ts';
import { cpuSeconds } from '../bench/processes.ts';
import { lockstepDialect } from '../bench/scenario.ts';
import { lockstep, workingTree } from '../bench/systems/lockstep.ts';
import { explainMissingPeers, rabbitMq } from '../bench/systems/peers.ts';
import type { System } from '../bench/systems/system.ts';
import { measurement } from '../measurements.ts';
import { Option, print, wholeNumber } from '../shared/command-line.ts';
import { buildRevision } from '../shared/revisions.ts';
import { median } from '../shared/statistics.ts';

const names = Object.keys(everydayLoads(lockstepDialect)).filter((name) => name !== 'queue');
const command = measurement(
  'everyday',
  `4 producers have 100 open receipts each, and 4 consumers acknowledge each message of 256 bytes.
The figure is the CPU time of all nodes for one SEND and all that follows from it. The loads and the brokers take turns.
A run of the plain queue precedes each run of another load, so that a change in the machine's speed hardly affects their ratio.`,
)
  .addOption(new Option('--only <names...>', 'the loads beside the plain queue').choices(names).default(names))
  .option('--nodes <n>', 'nodes of each broker', wholeNumber, 1)
  .option('--spread', 'the clients are at all nodes, instead of at the master', false)
  .option('--runs <n>', 'runs of each load, after one to warm up', wholeNumber, 5)
  .option('--seconds <n>', 'duration of a run', wholeNumber, 1)
  .option('--base <revision>', 'also measure this revision')
  .option('--rabbitmq', 'also measure RabbitMQ, with quorum queues', false)
  .parse();
const { only, nodes, spread, runs, seconds, base, rabbitmq } = command.opts();
const missingPeers = rabbitmq ? explainMissingPeers() : null;
if (missingPeers !== null) command.error(`error: RabbitMQ is missing: ${missingPeers}`);

const builds = [workingTree];
if (base !== undefined) builds.push({ product: base, program: (await buildRevision(command, base)).build });
const plans = builds.map((build) => lockstep(nodes, 'plain', build, collectingPolicy));
if (rabbitmq) plans.push(rabbitMq(nodes, 'quorum'));

interface Trial {
  readonly name: string;
  readonly system: System;
  readonly clients: EverydayClients;
  readonly microseconds: number[];
  /** For each run, its CPU time divided by that of the plain queue just before. */
  readonly ratios: number[];
}

/** Runs the load once, and returns the microseconds of CPU time for a SEND. */
async function measureRun({ system, clients }: Trial): Promise<number> {
  const before = await cpuSeconds(system);
  const sends = await clients.run(seconds);
  return (((await cpuSeconds(system)) - before) * 1e6) / sends;
}

function formatResult({ name, system, microseconds, ratios }: Trial): string {
  const cost = `${name}, ${system.name}: ${median(microseconds).toFixed(1)} µs`;
  if (ratios.length === 0) return cost;
  const all = ratios.map((ratio) => ratio.toFixed(2)).join(' ');
  return `${cost}, ${median(ratios).toFixed(2)} times the queue (${all})`;
}

const systems: System[] = [];
const trials: Trial[] = [];
try {
  for (const plan of plans) systems.push(await plan.start());
  for (const name of new Set(['queue', ...only])) {
    for (const [i, system] of systems.entries()) {
      const load = everydayLoads(system.dialect)[name]!;
      if (load.needsLockstep === true && i >= builds.length) continue;
      const master = (await system.master?.()) ?? system.nodes[0]!;
      const others = spread ? system.nodes.filter((node) => node !== master) : [];
      const ports = [...others, master].map(({ stompPort }) => stompPort);
      trials.push({
        name,
        system,
        clients: await EverydayClients.connect(ports, system.dialect, load),
        microseconds: [],
        ratios: [],
      });
    }
  }
  for (let run = 0; run <= runs; run++) {
    for (const trial of trials.filter(({ name }) => name !== 'queue')) {
      const queue = trials.find(({ name, system }) => name === 'queue' && system === trial.system)!;
      const queueMicroseconds = await measureRun(queue);
      const microseconds = await measureRun(trial);
      if (run === 0) continue;
      queue.microseconds.push(queueMicroseconds);
      trial.microseconds.push(microseconds);
      trial.ratios.push(microseconds / queueMicroseconds);
    }
  }
  for (const trial of trials) print(formatResult(trial));
} finally {
  for (const { clients } of trials) clients.close();
  for (const system of systems) await system.stop();
}
