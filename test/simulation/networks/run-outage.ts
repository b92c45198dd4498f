import type { Logger } from '@lockstep/kernel';
import { SimWorld } from '@lockstep/testkit';
import type { SimProcess } from '@lockstep/testkit';

import { EventCounter } from '../event-counter.ts';
import { InvariantViolation } from '../invariants.ts';
import { stepper, violationOf } from '../run-seed.ts';
import type { SeedOptions, SeedReport } from '../run-seed.ts';
import { SimClient } from '../sim-client.ts';
import type { ClientScript } from '../sim-client.ts';
import { LinkWatch } from './link-watch.ts';
import { findStranded, reachGoal } from './network-checks.ts';
import type { NetworkChoices } from './network-scenario.ts';
import { Sender, Taker } from './outage-clients.ts';
import {
  drawOutage,
  forwardLimit,
  jobsQueue,
  jobsTopic,
  newsTopic,
  ordersQueue,
  orderTopics,
  strictQueue,
  withOutageLimits,
} from './outage-scenario.ts';
import type { OutageScenario } from './outage-scenario.ts';
import { SimBroker } from './sim-broker.ts';

/** The simulated time within which each goal must be reached. A refused topic pauses for up to a minute. */
const convergeMs = 240_000;
const jobCount = 12;
const orderedCount = 40;
const shareError = /backlogs of links take their share/;

/** A broker with its clients. */
interface Site {
  readonly broker: SimBroker;
  readonly publisher: Sender;
  readonly subscriber: Taker;
  /** This client and the next use a queue that no other broker knows. */
  readonly bystander: Sender;
  readonly localConsumer: Taker;
}

/** Messages from the branch for a small queue of its neighbour, which must arrive in the order of their sending. */
interface OrderedFlow {
  readonly sender: Sender;
  readonly taker: Taker;
}

/**
 * Checks the law of progress through a long outage of one broker. The limits and the load are such that no message may be
 * lost, so there are no excuses.
 */
export async function runOutage(
  options: Pick<SeedOptions, 'seed' | 'log'>,
  choices: NetworkChoices,
): Promise<SeedReport> {
  const { seed } = options;
  const run = new OutageRun(options, choices);
  try {
    await run.prepare();
    await run.cutOff();
    await run.recover();
    return run.report(seed, null);
  } catch (error) {
    return run.report(seed, violationOf(error));
  }
}

function checkOrder(sender: Sender, taker: Taker, broker: string): void {
  const confirmed = new Set(sender.confirmed);
  const taken = [...taker.taken].filter((id) => confirmed.has(id));
  const early = taken.find((id, i) => id !== sender.confirmed[i]);
  if (early !== undefined) throw new InvariantViolation('a backlog keeps its order', `${early} at ${broker}`);
}

class OutageRun {
  readonly #world: SimWorld;
  readonly #scenario: OutageScenario;
  readonly #events = new EventCounter();
  readonly #watch: LinkWatch;
  readonly #clients: SimProcess;
  readonly #sites: readonly Site[];
  readonly #jobs: Sender;
  readonly #ordered: readonly OrderedFlow[];
  readonly #step: ReturnType<typeof stepper>;
  /** The worker at the branch, which finishes none of its jobs. */
  readonly #quitter = new Taker('quitter', jobsQueue, true);
  readonly #quitterClient: SimClient;

  constructor({ seed, log }: Pick<SeedOptions, 'seed' | 'log'>, choices: NetworkChoices) {
    const world = (this.#world = new SimWorld(`outage ${seed}`));
    const { simulation } = world;
    const scenario = (this.#scenario = drawOutage(simulation.random.fork('scenario'), choices));
    const nodeLog = log === undefined ? null : (node: string): Logger => log(node, () => simulation.nowMs);
    const networkLog = nodeLog && ((subject: string, text: string): void => nodeLog(subject).info(text));
    this.#watch = new LinkWatch(scenario.links, this.#events, networkLog);
    this.#clients = world.host('clients').start();
    const configure = withOutageLimits.bind(null, scenario);
    const context = { world, scenario, watch: this.#watch, log: nodeLog, configure };
    this.#sites = [...scenario.brokers.keys()].map((id) => this.#startSite(new SimBroker(id, context)));
    const { clock } = this.#clients;
    this.#jobs = new Sender({ name: 'job', destination: jobsTopic, clock, paceMs: 50, batch: 4, bodyBytes: 0 });
    this.#connect(this.#broker(scenario.hub), 'jobs', this.#jobs);
    this.#quitterClient = this.#connect(this.#broker(scenario.branch), 'quitter', this.#quitter);
    this.#ordered = scenario.limit === 'queues' ? this.#startOrderedFlows() : [];
    const [first, ...others] = this.#sites.map(({ broker }) => broker);
    this.#step = stepper(first!, ...others);
  }

  /** Waits until all brokers know all subscriptions, and the branch's worker has jobs. */
  async prepare(): Promise<void> {
    await this.#reach('the network starts', () => {
      const unready = this.#sites.find(({ broker: { isLinked, master }, subscriber }) => {
        const known = master?.broker.replica.state.links.brokersFor(newsTopic).length;
        return !isLinked || !subscriber.isSubscribed || known !== this.#sites.length - 1;
      });
      return unready === undefined ? null : `${unready.broker.id} is not ready`;
    });
    if (this.#ordered.length > 0)
      await this.#reach('the branch learns of the collecting queue', () => {
        const links = this.#broker(this.#scenario.branch).master?.broker.replica.state.links;
        return orderTopics.every((topic) => links?.brokersFor(topic).length === 1) ? null : 'it does not';
      });
    this.#jobs.left = jobCount;
    await this.#reach('the jobs begin', () => (this.#jobs.isDone && this.#quitter.held > 0 ? null : 'none has'));
  }

  /** Publishes at all brokers as far as the limits allow, and checks that their local queues work. */
  async cutOff(): Promise<void> {
    const { limit } = this.#scenario;
    const isAtShare = limit === 'index' || limit === 'store';
    this.#setLine('cut');
    this.#quitterClient.stop();
    for (const { publisher } of this.#sites) publisher.left = isAtShare ? Infinity : forwardLimit / 2;
    for (const { sender } of this.#ordered) sender.left = orderedCount;
    await this.#reach('the backlogs stop growing', () =>
      this.#ordered.every(({ sender }) => sender.isDone) ? this.#findBusy('publisher') : 'the branch still sends',
    );
    for (const { bystander } of this.#sites) bystander.left = 10;
    await this.#reach('local queues work during an outage', () => this.#findBusy('bystander') ?? this.#findUnserved());
    const errors = this.#sites.flatMap(({ publisher, bystander }) => [
      ...publisher.errors.filter((error) => !(isAtShare ? shareError : /queue is full/).test(error)),
      ...bystander.errors,
    ]);
    if (errors.length > 0) throw new InvariantViolation('local queues work during an outage', errors.join('; '));
    if (isAtShare) this.#events.count('forward queues at their share');
  }

  /** Ends the outage, and checks that each confirmed message arrives once. */
  async recover(): Promise<void> {
    const { event, hub } = this.#scenario;
    if (event === 'empty') await this.#startEmptyOnce();
    const worker = new Taker('worker', jobsQueue);
    this.#connect(this.#broker(hub), 'worker', worker);
    this.#setLine('slow');
    if (event === 'kill' || event === 'break') await this.#disturb(event);

    const published = this.#sites.flatMap(({ publisher }) => publisher.confirmed);
    const findMissing = ({ taken }: Taker, wanted: readonly string[], where: string): string | null => {
      const missing = wanted.filter((id) => !taken.has(id));
      return missing.length === 0 ? null : `${where} lacks ${missing.length} messages, such as ${missing[0]}`;
    };
    await this.#reach('each confirmed message arrives after an outage', () => {
      const missing = this.#sites.map(({ broker, subscriber }) => findMissing(subscriber, published, broker.id));
      missing.push(...this.#ordered.map(({ sender, taker }) => findMissing(taker, sender.confirmed, 'a small queue')));
      return missing.find((one) => one !== null) ?? findMissing(worker, this.#jobs.confirmed, 'the worker');
    });
    const brokers = this.#sites.map(({ broker }) => broker);
    await this.#reach('no message is stranded', () => findStranded(brokers) ?? this.#findAlarmCause());
    for (const { cluster, invariants } of brokers) invariants.checkDeeply(cluster.views);
    // A job that was in transfer returns as redelivered, because the branch lacks it while it runs without its disk.
    // The branch's former disk may have the job too, and deliver it later without that mark. That is not a duplicate
    // here.
    const jobs = worker.doubled.filter((id) => event !== 'empty' || !worker.marked.has(id));
    const doubled = [...jobs, ...this.#sites.flatMap(({ subscriber }) => subscriber.doubled)];
    doubled.push(...this.#ordered.flatMap(({ taker }) => taker.doubled));
    if (doubled.length > 0) throw new InvariantViolation('a repetition is marked', doubled.join(', '));
    if (event !== 'empty' && this.#scenario.hasSingleRoutes) this.#checkOrder();
  }

  report(seed: number, violation: SeedReport['violation']): SeedReport {
    const { simulation } = this.#world;
    const { shape, limit, event } = this.#scenario;
    const described = violation && { ...violation, detail: `${violation.detail} (${shape}, ${limit}, ${event})` };
    return {
      seed,
      nodes: this.#sites.reduce((sum, { broker }) => sum + broker.cluster.nodes.length, 0),
      violation: described,
      trace: simulation.traceHash,
      simulatedMs: Math.round(simulation.nowMs),
      events: simulation.eventCount,
      receipts: this.#sites.reduce((sum, { publisher }) => sum + publisher.confirmed.length, 0),
      deliveries: this.#sites.reduce((sum, { subscriber }) => sum + subscriber.taken.size, 0),
      faults: { [`outage, then: ${event}`]: 1 },
      seen: { [`outage with limit: ${limit}`]: 1, ...Object.fromEntries(this.#events.counts) },
    };
  }

  #startSite(broker: SimBroker): Site {
    const { id, cluster } = broker;
    const { clock } = this.#clients;
    const { bodyBytes, limit } = this.#scenario;
    // Faster producers would fill a small disk with consumed messages before its compaction begins.
    const batch = limit === 'store' ? 2 : 10;
    const local = `/queue/local.${id}`;
    const clients = {
      publisher: new Sender({ name: `p${id}`, destination: newsTopic, clock, paceMs: 100, batch, bodyBytes }),
      subscriber: new Taker('subscriber', newsTopic),
      bystander: new Sender({ name: `b${id}`, destination: local, clock, paceMs: 100, batch: 2, bodyBytes }),
      localConsumer: new Taker('local', local),
    };
    for (const node of cluster.nodes) cluster.start(node);
    for (const [name, script] of Object.entries(clients)) this.#connect(broker, `${name} ${id}`, script);
    return { broker, ...clients };
  }

  #startOrderedFlows(): readonly OrderedFlow[] {
    const { branch, neighbour } = this.#scenario;
    const pace = { clock: this.#clients.clock, paceMs: 50, batch: 10, bodyBytes: 200 };
    const [orders, strict] = [ordersQueue, strictQueue].map((queue) => {
      const taker = new Taker(queue, queue);
      this.#connect(this.#broker(neighbour), queue, taker);
      return taker;
    });
    const plans = [
      { name: 'order', destination: orderTopics, taker: orders! },
      ...['a', 'b', 'c', 'd'].map((group) => ({
        name: `group${group}`,
        destination: strictQueue,
        group,
        taker: strict!,
      })),
    ];
    return plans.map(({ taker, ...plan }) => {
      const sender = new Sender({ ...plan, ...pace });
      this.#connect(this.#broker(branch), plan.name, sender);
      return { sender, taker };
    });
  }

  #connect({ cluster }: SimBroker, name: string, script: ClientScript): SimClient {
    return new SimClient(name, this.#clients, cluster.addresses, script);
  }

  #broker(id: string): SimBroker {
    return this.#sites.find(({ broker }) => broker.id === id)!.broker;
  }

  /** Changes the lines between the branch and all other brokers. */
  #setLine(state: 'cut' | 'slow'): void {
    const { wires } = this.#world;
    const { brokers, branch } = this.#scenario;
    const others = [...brokers].flatMap(([id, { nodes }]) => (id === branch ? [] : nodes));
    for (const one of brokers.get(branch)!.nodes)
      for (const other of others)
        if (state === 'cut') {
          wires.cut(one, other);
          wires.breakConnections(one, other);
        } else {
          wires.heal(one, other);
          for (const line of [wires.link(one, other), wires.link(other, one)]) line.latencyMaxMs = 40;
        }
  }

  /** The branch connects without its disk, and then gets it back. */
  async #startEmptyOnce(): Promise<void> {
    const branch = this.#broker(this.#scenario.branch);
    const restartWith = (disk?: SimProcess['host']['device']): void => {
      const node = branch.cluster.nodes[0]!;
      branch.cluster.kill(node);
      node.host.replaceDisk(disk);
      branch.startRewritten();
    };
    const own = branch.cluster.nodes[0]!.host.device.crashClone(1);
    restartWith();
    this.#setLine('slow');
    await this.#reach('all brokers report a branch without its data', () => {
      const silent = this.#sites.find(
        ({ broker }) => broker !== branch && broker.master?.services.backlogs.local[0]?.isReplaced !== true,
      );
      return silent === undefined ? null : `${silent.broker.id} does not`;
    });
    await this.#pass(1000);
    restartWith(own);
  }

  /** Kills a master, or breaks the line again, while the backlogs drain. */
  async #disturb(event: 'kill' | 'break'): Promise<void> {
    const { random } = this.#world.simulation;
    const branch = this.#broker(this.#scenario.branch);
    await this.#reach('the branch connects', () => (branch.isLinked ? null : 'it does not'));
    await this.#pass(random.between(0, 1500));
    if (event === 'break') this.#setLine('cut');
    const { cluster } = random.pick(this.#sites).broker;
    const { leader } = cluster;
    if (event === 'kill' && leader !== undefined) cluster.kill(leader);
    await this.#pass(random.between(100, 2000));
    this.#setLine('slow');
    if (leader !== undefined) cluster.start(leader);
  }

  #findBusy(role: 'publisher' | 'bystander'): string | null {
    const busy = this.#sites.find((site) => !site[role].isDone);
    return busy === undefined ? null : `the ${role} at ${busy.broker.id} still sends`;
  }

  #findUnserved(): string | null {
    const unserved = this.#sites.find(({ bystander, localConsumer: { taken } }) =>
      bystander.confirmed.some((id) => !taken.has(id)),
    );
    return unserved === undefined ? null : `the local consumer at ${unserved.broker.id} waits`;
  }

  /** Describes something that would still raise an alarm; null if there is none. */
  #findAlarmCause(): string | null {
    for (const { broker } of this.#sites) {
      const { services, broker: core } = broker.master!;
      const found = [...services.backlogs.local, ...services.links.refusals, ...core.master!.admission.reachedQuotas];
      if (found.length > 0) return `${broker.id} still reports ${JSON.stringify(found)}`;
    }
    return null;
  }

  #checkOrder(): void {
    for (const { broker, subscriber } of this.#sites)
      for (const { publisher } of this.#sites) checkOrder(publisher, subscriber, broker.id);
    for (const { sender, taker } of this.#ordered) checkOrder(sender, taker, this.#scenario.neighbour);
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
