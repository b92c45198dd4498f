import type { Logger } from '@lockstep/kernel';
import { SimWorld } from '@lockstep/testkit';

import { EventCounter } from '../event-counter.ts';
import { InvariantViolation } from '../invariants.ts';
import { checkDeliveries, fullDiskError, stepper, violationOf } from '../run-seed.ts';
import type { SeedOptions, SeedReport } from '../run-seed.ts';
import { LinkWatch } from './link-watch.ts';
import {
  checkNetworkAccounts,
  checkRepairReports,
  checkUnwanted,
  findStranded,
  findWrongDemand,
  listLosses,
  reachGoal,
} from './network-checks.ts';
import { NetworkHistory } from './network-history.ts';
import { NetworkNemesis } from './network-nemesis.ts';
import { drawNetwork } from './network-scenario.ts';
import type { NetworkChoices, NetworkScenario } from './network-scenario.ts';
import { NetworkWorkload } from './network-workload.ts';
import { runOutage } from './run-outage.ts';
import { SimBroker } from './sim-broker.ts';

export interface NetworkOptions extends Pick<SeedOptions, 'seed' | 'log'> {
  readonly choices?: NetworkChoices;
  /** Gets the history of a run that has passed. */
  readonly onPassed?: (history: NetworkHistory) => void;
}

/**
 * The simulated time within which each goal must be reached. A message may wait a minute before it returns to a broker,
 * and a subscription that has ended with its master is kept for a minute.
 */
const convergeMs = 120_000;
/** The links are idle after this time without a frame. */
const idleMs = 1500;
/** One seed of this many has a long outage in place of many short faults. */
const outageEvery = 5;
/** In one seed of this many, the backlog of such an outage meets small queues. */
const smallQueuesEvery = 20;

/** Runs a network of logical brokers with clients and faults, all selected by one seed, and checks it after every step. */
export async function runNetwork(options: NetworkOptions): Promise<SeedReport> {
  const { seed, choices = {} } = options;
  const isDrawn = Object.keys(choices).length === 0;
  if (isDrawn && seed % smallQueuesEvery === 18) return runOutage(options, { outage: { limit: 'queues' } });
  const hasOutage = isDrawn ? seed % outageEvery === 3 : choices.outage !== undefined;
  if (hasOutage) return runOutage(options, choices);
  const run = new NetworkRun(options);
  try {
    await run.load(options.choices?.faults);
    await run.check();
    options.onPassed?.(run.history);
    return run.report(options.seed, null);
  } catch (error) {
    return run.report(options.seed, violationOf(error));
  }
}

/** The clocks of a broker's nodes agree, but those of its neighbours differ. */
const clockOffsetsMs = [0, 7_200_000, -7_200_000];

class NetworkRun {
  readonly history: NetworkHistory;
  readonly #world: SimWorld;
  readonly #scenario: NetworkScenario;
  readonly #events = new EventCounter();
  readonly #watch: LinkWatch;
  readonly #brokers: readonly SimBroker[];
  readonly #nemesis: NetworkNemesis;
  readonly #workload: NetworkWorkload;
  readonly #step: ReturnType<typeof stepper>;

  constructor({ seed, log, choices = {} }: NetworkOptions) {
    const world = (this.#world = new SimWorld(`network ${seed}`));
    const { simulation } = world;
    const random = simulation.random.fork('scenario');
    const scenario = (this.#scenario = drawNetwork(random, choices));
    const events = this.#events;
    const nodeLog = log === undefined ? null : (node: string): Logger => log(node, () => simulation.nowMs);
    const networkLog = nodeLog && ((subject: string, text: string): void => nodeLog(subject).info(text));
    const watch = (this.#watch = new LinkWatch(scenario.links, events, networkLog));
    const history = (this.history = new NetworkHistory(scenario.hasSingleRoutes, events, networkLog));
    const brokers = [...scenario.brokers.keys()].map(
      (id) => new SimBroker(id, { world, scenario, watch, log: nodeLog }),
    );
    this.#brokers = brokers;
    for (const [i, { cluster }] of brokers.entries())
      for (const { host } of cluster.nodes) host.clock.jump(clockOffsetsMs[(seed + i) % clockOffsetsMs.length]!);
    for (const { cluster } of brokers)
      for (const node of cluster.nodes)
        simulation.schedule(random.between(0, 300), 'start', null, () => cluster.start(node));
    const shared = { scenario, brokers, history, events };
    this.#nemesis = new NetworkNemesis({
      ...shared,
      world,
      watch,
      random: random.fork('faults'),
      log: networkLog,
      onLostSubscription: (queue) => this.#workload.loseDurable(queue),
      onRestore: () => this.#workload.forgetSubscriptions(),
    });
    this.#workload = new NetworkWorkload({
      ...shared,
      random: random.fork('clients'),
      isFaulty: () => this.#nemesis.isFaulty,
    });
    this.#step = stepper(brokers[0]!, ...brokers.slice(1));
  }

  /** Starts the network, and runs the clients under faults. */
  async load(faults: readonly string[] | undefined): Promise<void> {
    await this.#reach('the network starts', () => this.#workload.unready);
    this.#workload.begin();
    this.#nemesis.start(faults);
    await this.#pass(this.#scenario.faultsMs);
    this.#nemesis.stop();
    this.#workload.close();
  }

  /** Lets the network finish its work, and checks the result. */
  async check(): Promise<void> {
    const [brokers, history, workload] = [this.#brokers, this.history, this.#workload];
    const findWork = (): string | null => workload.waiting ?? findStranded(brokers);
    await this.#reach('no message is stranded', findWork);
    let known = { events: 0, losses: [] as readonly string[] };
    await this.#reach('no confirmed message is lost', () => {
      if (known.events < history.events.length)
        known = { events: history.events.length, losses: listLosses(history.events) };
      return known.losses.length === 0 ? null : known.losses.join(', ');
    });
    await this.#reach('all brokers know the demand', () => findWrongDemand(brokers, workload.receivers));
    const { simulation } = this.#world;
    let last = { frames: -1, atMs: 0 };
    await this.#reach('all activity ends', () => {
      if (last.frames !== this.#watch.frames) last = { frames: this.#watch.frames, atMs: simulation.nowMs };
      return simulation.nowMs - last.atMs < idleMs ? 'the links still send frames' : findWork();
    });
    for (const { cluster, invariants } of brokers) invariants.checkDeeply(cluster.views);
    history.excuse('overtaken', this.#watch.delayed);
    // Topic messages have numbers, by which the receiver recognises them.
    history.excuse(
      'copied',
      this.#watch.released.filter((id) => !history.isOfTopic(id)),
    );
    checkDeliveries(history);
    checkRepairReports(history);
    checkNetworkAccounts(brokers, history);
    checkUnwanted(this.#scenario.links, this.#watch, workload.receivers);
    const diskWasFull = this.#nemesis.faultCounts.has('fullDisk');
    const errors = workload.errors.filter((error) => !diskWasFull || !fullDiskError.test(error));
    if (errors.length > 0) throw new InvariantViolation('no ERROR without a cause', errors.join('; '));
  }

  report(seed: number, violation: SeedReport['violation']): SeedReport {
    const { simulation } = this.#world;
    const { shape, links } = this.#scenario;
    const seen: Record<string, number> = { [`shape: ${shape}`]: 1, ...this.#workload.seen };
    if (links.some(({ exclude }) => exclude)) seen['networks with filters'] = 1;
    for (const { master } of this.#brokers)
      for (const { id } of this.#brokers)
        if ((master?.broker.status.accountOf(`/forward/${id}`)?.left.expired ?? 0) > 0) seen['forwards expired'] = 1;
    if (!links[0]!.duplex) seen['networks of one-way links'] = 1;
    for (const { counts } of [this.#events, ...this.#brokers.map(({ cluster }) => cluster.events)])
      for (const [name, count] of counts) if (count > 0) seen[name] = (seen[name] ?? 0) + count;
    return {
      seed,
      nodes: this.#brokers.reduce((sum, { cluster }) => sum + cluster.nodes.length, 0),
      violation,
      trace: simulation.traceHash,
      simulatedMs: Math.round(simulation.nowMs),
      events: simulation.eventCount,
      receipts: this.history.receipts,
      deliveries: this.history.deliveries,
      faults: Object.fromEntries(this.#nemesis.faultCounts),
      seen,
    };
  }

  #pass(forMs: number): Promise<void> {
    const { simulation } = this.#world;
    const endMs = simulation.nowMs + forMs;
    return this.#reach('time passes', () => (simulation.nowMs >= endMs ? null : 'it does not'));
  }

  #reach(invariant: string, missing: () => string | null): Promise<void> {
    return reachGoal(this.#step, this.#world, this.#watch, { invariant, missing, withinMs: convergeMs });
  }
}
