import type { SimRandom } from '@lockstep/testkit';

import type { Entry } from '../laws/run.ts';
import { hub, otherBranches, faultyBranch } from './team.ts';
import type { Flow, Program, Receiver, Team, TeamBroker } from './team.ts';

export type TopicRecipe = 'subscriber' | 'durable subscription' | 'collecting queue' | 'virtual topic';
export const storingRecipes: readonly TopicRecipe[] = ['durable subscription', 'collecting queue', 'virtual topic'];

const flowNames = ['orders', 'alerts', 'mails', 'stock', 'invoices', 'reviews', 'visits', 'returns'];
/** Few programs at each broker, so that flows often share a connection. */
const roles = ['shop', 'office', 'depot'];

/** Draws a team from the recipes of the manual. A fault first adds the flow that it hits. */
export class TeamBuilder {
  readonly random: SimRandom;
  readonly #brokers: readonly TeamBroker[];
  readonly #hubNodes: number;
  readonly #programs = new Map<string, Program>();
  readonly #flows: Flow[] = [];
  #receivers = 0;

  constructor(random: SimRandom, needs: 'network' | 'cluster' | null) {
    this.random = random;
    this.#hubNodes = needs === 'cluster' || random.chance(0.1) ? 3 : 1;
    const branchCount = random.pick(needs === 'network' ? [2, 2, 3] : [0, 0, 1, 2]);
    const hasDetour = random.chance(0.2);
    const branches = [faultyBranch, ...otherBranches].slice(0, branchCount).map((name) => {
      const linksTo = name === 'nice' && hasDetour ? [hub, faultyBranch] : [hub];
      return { name, linksTo, policies: [] };
    });
    this.#brokers = [{ name: hub, linksTo: [], policies: [] }, ...branches];
  }

  get brokerNames(): readonly string[] {
    return this.#brokers.map(({ name }) => name);
  }

  /** Adds the neighbours, and returns the team. */
  finish(): Team {
    for (let count = 2 + this.random.below(2); count > 0; count--) this.#addNeighbour();
    return { hubNodes: this.#hubNodes, brokers: this.#brokers, flows: this.#flows };
  }

  #addNeighbour(): void {
    const { random } = this;
    const recipe = random.pick(['jobs', 'jobs', 'requests', 'topic', 'topic', 'topic', 'stream']);
    if (recipe === 'jobs') this.addJobs(this.workers({ count: 1 + random.below(2) }));
    else if (recipe === 'requests') this.addJobs(this.workers({ count: 1 }), { wantsReplies: true });
    else if (recipe === 'topic') this.addTopic(this.brokerNames.filter(() => random.chance(0.7)));
    else this.#addStream();
  }

  addPolicy(broker: string, policy: Entry & { readonly match: string }): void {
    const { policies } = this.#brokers.find(({ name }) => name === broker)!;
    const index = policies.findIndex(({ match }) => match === policy.match);
    if (index < 0) policies.push(policy);
    else policies[index] = { ...policies[index], ...policy };
  }

  anyBroker(): string {
    return this.random.pick(this.brokerNames);
  }

  /** Returns the program with that role at the broker. Other flows can use it too, unless the role is a special one. */
  program(broker: string, role: string = this.random.pick(roles)): Program {
    const name = `${role}-${broker}`;
    const program = this.#programs.get(name) ?? { name, broker, continuesAfterRefusal: this.random.chance(0.5) };
    this.#programs.set(name, program);
    return program;
  }

  /** Returns the consumers of a new queue: workers like `work` of Lockstep's client, or those of another library. */
  workers({ count, broker, isLockstep = this.random.chance(0.6), isPattern = false }: WorkerChoices): Receiver {
    const { random } = this;
    const name = `workers${++this.#receivers}`;
    const first = random.below(roles.length);
    const programs = Array.from({ length: count }, (_, i) =>
      this.program(broker ?? this.anyBroker(), roles[(first + i) % roles.length]),
    );
    const concurrency = isLockstep ? random.pick([4, 10]) : 1;
    const ofLockstep = {
      'lockstep-worker': 'true',
      'prefetch-count': String(concurrency),
      'max-deliveries': random.pick(['2', '3', '6', '6']),
      'redelivery-delay': '1000',
      'redelivery-backoff': '2',
    };
    const headers = isLockstep ? ofLockstep : { 'prefetch-count': random.pick(['1', '3']) };
    const destination = `/queue/${name}${isPattern ? '.*' : ''}`;
    return { name, destination, isDurable: true, collectedAt: null, programs, concurrency, headers };
  }

  /** Adds jobs for those workers. If they subscribe to a pattern, each flow has its own queue. */
  addJobs(workers: Receiver, choices: Partial<Flow> = {}): Flow {
    const name = this.#nextFlowName();
    const destination = workers.destination.replace('*', name);
    return this.#addFlow({ name, destination, workMs: this.random.pick([5, 50]), receivers: [workers], ...choices });
  }

  /**
   * Adds a topic with a receiver at each of those brokers or programs, or at any broker if there are none. `first` is the
   * recipe of the first receiver.
   */
  addTopic(places: readonly (string | Program)[], choices: Partial<Flow> = {}, first?: TopicRecipe): Flow {
    const name = this.#nextFlowName();
    const topic = `VirtualTopic.${name}`;
    const receivers = (places.length > 0 ? places : [this.anyBroker()]).map((place, i) => {
      const recipe = (i === 0 ? first : undefined) ?? this.random.pick<TopicRecipe>(['subscriber', ...storingRecipes]);
      return this.#topicReceiver(topic, typeof place === 'string' ? this.program(place) : place, recipe);
    });
    return this.#addFlow({ name, destination: `/topic/${topic}`, receivers, ...choices });
  }

  #topicReceiver(topic: string, program: Program, recipe: TopicRecipe): Receiver {
    const name = `${recipe.split(' ')[0]}${++this.#receivers}`;
    const { broker } = program;
    const headers = { 'prefetch-count': '10' };
    const common = { name, isDurable: true, collectedAt: broker, programs: [program], concurrency: 1, headers };
    const destination = `/topic/${topic}`;
    if (recipe === 'subscriber') return { ...common, destination, isDurable: false, collectedAt: null };
    if (recipe === 'durable subscription') {
      const durable = { ...headers, 'activemq.subscriptionName': name };
      return { ...common, destination, headers: durable };
    }
    const queue = recipe === 'virtual topic' ? `/queue/Consumer.${name}.${topic}` : `/queue/${name}`;
    if (recipe === 'collecting queue') this.addPolicy(broker, { match: queue, topics: [destination] });
    return { ...common, destination: queue };
  }

  #addStream(): void {
    const [name, broker] = [this.#nextFlowName(), this.anyBroker()];
    const destination = `/queue/${name}`;
    this.addPolicy(broker, { match: destination, stream: true });
    const reader = {
      name: `reader${++this.#receivers}`,
      destination,
      collectedAt: null,
      isDurable: false,
      programs: [this.program(broker)],
      concurrency: 1,
      headers: { 'prefetch-count': '10' },
    };
    this.#addFlow({ name, destination, sender: this.program(broker), receivers: [reader] });
  }

  #nextFlowName(): string {
    return flowNames[this.#flows.length]!;
  }

  #addFlow(given: Partial<Flow> & Pick<Flow, 'name' | 'destination' | 'receivers'>): Flow {
    const sender = this.program(this.anyBroker());
    const flow = {
      sender,
      intervalMs: 1000,
      bytes: this.random.pick([50, 300]),
      workMs: 0,
      groups: 0,
      wantsReplies: false,
      ...given,
    };
    this.#flows.push(flow);
    return flow;
  }
}

interface WorkerChoices {
  /** The number of programs, up to three. */
  readonly count: number;
  /** Default: any, for each program. */
  readonly broker?: string;
  readonly isLockstep?: boolean;
  readonly isPattern?: boolean;
}
