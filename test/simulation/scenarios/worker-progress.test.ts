/** The law of progress for workers with one thread, alone and beside others. */
import { defaultPolicy } from '@lockstep/core';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { SimClient } from '../sim-client.ts';
import { OneThreadWorker, resultQueue } from './one-thread-worker.ts';
import type { WorkerHabits } from './one-thread-worker.ts';
import { ScriptedCluster } from './scripted-cluster.ts';
import type { ScriptedClient } from './scripted-cluster.ts';

const timeoutMs = 1500;
const faults = ['nothing', 'a hiccup of all', 'a hiccup of one', 'a restart', 'a hiccup and a fail-over'] as const;
const acknowledgements = ['each', 'batches', 'transactions', 'cumulative transactions'] as const;
/** The jobs of each worker in the first queue, which take several timeouts, and in each other queue. */
const [backlogJobs, otherJobs] = [24, 6];
const lastJobs = 6;

interface Scenario extends WorkerHabits {
  readonly workers: number;
  readonly fault: (typeof faults)[number];
  /** The timeouts that pass during a hiccup. */
  readonly timeouts: number;
}

/** Twenty seeds in a row have each pair of a fault and a kind of acknowledgement. */
function drawScenario({ clients }: ScriptedCluster, seed: number): Scenario {
  const random = clients.random.fork(`story ${seed}`);
  const prefetch = random.pick([1, 4, 10, 1000]);
  const timeouts = [random.pick([timeoutMs, timeoutMs, 2 * timeoutMs, 0]), timeoutMs, timeoutMs];
  return {
    fault: faults[seed % faults.length]!,
    acknowledges: acknowledgements[seed % acknowledgements.length]!,
    workers: random.pick([1, 3]),
    timeouts: random.pick([1, 2, defaultPolicy.maxDeliveries - 1]),
    // A job outlasts a reconnect.
    jobMs: 250,
    keepsBuffer: random.chance(0.5),
    subscriptions: timeouts
      .slice(0, random.pick([1, 2, 3]))
      .map((ms, index) => ({ destination: `/queue/jobs${index}`, prefetch, timeoutMs: ms })),
  };
}

/** One scenario on a cluster of its own. */
class Run {
  readonly jobs: string[] = [];
  readonly workers: OneThreadWorker[] = [];
  readonly #sim: ScriptedCluster;
  readonly #scenario: Scenario;

  constructor(sim: ScriptedCluster, scenario: Scenario) {
    this.#sim = sim;
    this.#scenario = scenario;
  }

  async startWorkers(): Promise<void> {
    const { clients, cluster } = this.#sim;
    for (let number = 0; number < this.#scenario.workers; number++) {
      const worker = new OneThreadWorker(this.#scenario, clients.clock);
      new SimClient(`worker${number}`, clients, cluster.addresses, worker);
      this.workers.push(worker);
    }
    await this.#sim.pass(500);
  }

  async send(producer: ScriptedClient, destination: string, jobs: number): Promise<void> {
    for (let sent = 1; sent <= jobs; sent++) {
      const job = `job${this.jobs.length}`;
      this.jobs.push(job);
      if (sent < jobs) producer.send('SEND', { destination }, job);
      else await this.#sim.request(producer, 'SEND', { destination }, job);
    }
  }

  async causeFault(): Promise<void> {
    const { fault, timeouts } = this.#scenario;
    if (fault === 'nothing') return;
    if (fault === 'a restart') return this.#restartAll();
    const hanging = fault === 'a hiccup of one' ? this.workers.slice(0, 1) : this.workers;
    for (const worker of hanging) worker.databaseHangs = true;
    await this.#sim.pass(timeouts * timeoutMs + 100);
    if (fault === 'a hiccup and a fail-over') this.#sim.cluster.kill(this.#sim.nodes[0]);
    for (const worker of hanging) worker.databaseHangs = false;
  }

  async #restartAll(): Promise<void> {
    const { cluster, nodes } = this.#sim;
    for (const node of nodes) cluster.kill(node);
    await this.#sim.pass(100);
    for (const node of nodes) cluster.start(node);
  }

  /** Waits until the workers have had nothing to do for longer than any timeout. False: they do not come to rest. */
  async rest(): Promise<boolean> {
    for (let round = 0; round < 20; round++) {
      const before = this.runs.length;
      await this.#sim.pass(3 * timeoutMs);
      if (this.runs.length === before && this.workers.every(({ isIdle }) => isIdle)) return true;
    }
    return false;
  }

  get runs(): readonly string[] {
    return this.workers.flatMap(({ runs }) => runs);
  }

  /**
   * The most repeated jobs that the law allows. For each worker, a hiccup repeats one buffer of jobs, and one job for
   * each timeout. A lost connection repeats one buffer. If the program keeps its buffer over the reconnect, the broker
   * takes the ACKs of these jobs for those of the new deliveries. The new deliveries can then time out once, which
   * repeats a second buffer.
   */
  get repeatsMax(): number {
    const { fault, timeouts, subscriptions, keepsBuffer } = this.#scenario;
    if (fault === 'nothing') return 0;
    const windows = subscriptions.reduce((sum, { prefetch }) => sum + prefetch, 0);
    const buffer = Math.min(windows, this.jobs.length);
    const ofHiccup = fault === 'a restart' ? 0 : buffer + timeouts * subscriptions.length;
    const ofReconnect = keepsBuffer ? 2 * buffer : buffer;
    return this.workers.reduce((sum, { connections }) => sum + ofHiccup + (connections > 1 ? ofReconnect : 0), 0);
  }
}

/** Returns the violations of the law. */
async function play(sim: ScriptedCluster, scenario: Scenario): Promise<string[]> {
  const run = new Run(sim, scenario);
  const violations: string[] = [];
  await run.startWorkers();
  const producer = await sim.connect(sim.nodes[1]);
  for (const [index, { destination }] of scenario.subscriptions.entries())
    await run.send(producer, destination, scenario.workers * (index === 0 ? backlogJobs : otherJobs));
  await sim.pass(2.5 * scenario.jobMs);
  await run.causeFault();
  if (!(await run.rest())) return ['the workers repeat jobs without end'];
  const repeats = run.runs.length - run.jobs.length;
  if (repeats > run.repeatsMax) violations.push(`${repeats} repeats, and at most ${run.repeatsMax} are allowed`);

  const before = run.workers.map(({ runs }) => runs.length);
  for (let job = 0; job < lastJobs; job++) {
    await run.send(producer, scenario.subscriptions[0]!.destination, 1);
    await sim.pass(scenario.jobMs + 50);
  }
  const shares = run.workers.map(({ runs }, index) => runs.length - before[index]!);
  if (shares.some((share) => share !== lastJobs / scenario.workers))
    violations.push(`later jobs split ${shares.join()}`);
  const missed = run.jobs.filter((job) => !run.runs.includes(job));
  if (missed.length > 0) violations.push(`${missed.length} jobs never ran`);

  const results = await sim.subscribe(sim.nodes[0], resultQueue);
  const dead = await sim.subscribe(sim.nodes[0], defaultPolicy.deadLetterQueue!);
  await sim.pass(500);
  if (dead.bodies.length > 0) violations.push(`${dead.bodies.length} dead letters`);
  const hasOneResultEach = results.bodies.toSorted().join() === run.jobs.toSorted().join();
  if (scenario.acknowledges.endsWith('transactions') && !hasOneResultEach)
    violations.push(`${run.jobs.length} jobs have ${results.bodies.length} results`);
  return violations;
}

t.test('after a fault, each worker gets work, few jobs run again, and none becomes a dead letter', async (t) => {
  for (const seed of isShortRun ? [0, 1, 2, 6, 18] : Array.from({ length: 40 }).keys()) {
    const sim = await ScriptedCluster.start();
    const scenario = drawScenario(sim, seed);
    t.same(await play(sim, scenario), [], `seed ${seed}: ${JSON.stringify(scenario)}`);
  }
});
