import type { BrokerNode, BrokerNodeOptions } from '@lockstep/node';
import type { BrokerId, Logger } from '@lockstep/kernel';
import type { SimWorld } from '@lockstep/testkit';

import { DamageBudget } from '../faults/damage-budget.ts';
import { Invariants } from '../invariants.ts';
import type { Scenario } from '../scenario.ts';
import { SimCluster } from '../sim-cluster.ts';
import type { LinkWatch } from './link-watch.ts';
import type { LinkPlan, NetworkScenario } from './network-scenario.ts';

type LinkSettings = NonNullable<BrokerNodeOptions['links']>['settings'][number];

/** Links have a listener of their own, so that the checks of client sessions do not apply to them. */
export const linkPort = 61_614;

/** What the brokers of a network share. */
export interface NetworkContext {
  readonly world: SimWorld;
  readonly scenario: NetworkScenario;
  readonly watch: LinkWatch;
  readonly log: ((node: string) => Logger) | null;
  /** Changes the options of each node. */
  readonly configure?: (options: BrokerNodeOptions) => BrokerNodeOptions;
}

const pauseCheckMs = 50;

/** A logical broker of a network: a simulated cluster with links, and the checks of that cluster. */
export class SimBroker {
  readonly id: string;
  cluster: SimCluster;
  invariants: Invariants = new Invariants();
  budget: DamageBudget;
  /** The number of faults that affect its nodes now. */
  faults = 0;
  /** An operator works on its data directory. */
  isOffline = false;
  /** Called after every step of the run. */
  readonly watchers: Set<() => void> = new Set();
  readonly #context: NetworkContext;
  readonly #scenario: Scenario;
  /** By link: whether the operator wants it to be paused. */
  readonly #wantedPauses = new Map<string, boolean>();

  constructor(id: string, context: NetworkContext) {
    this.id = id;
    this.#context = context;
    this.#scenario = context.scenario.brokers.get(id)!;
    this.cluster = this.#createCluster();
    this.budget = new DamageBudget(this.cluster);
  }

  /** The running node that is the master; null if there is none. */
  get master(): BrokerNode | null {
    const { leader } = this.cluster;
    return leader?.process?.state === 'running' && leader.node?.broker.isMaster === true ? leader.node : null;
  }

  /** Whether the master has a connection for each link from and to this broker. */
  get isLinked(): boolean {
    const open = this.master?.services.links.details.filter(({ state }) => state === 'open') ?? [];
    return open.length === this.#context.scenario.links.filter(({ from, to }) => [from, to].includes(this.id)).length;
  }

  /** Starts the stopped nodes after their log was rewritten. The checks of the cluster forget the old log. */
  startRewritten(): void {
    this.cluster = this.#createCluster();
    this.invariants = new Invariants();
    this.budget = new DamageBudget(this.cluster);
    for (const node of this.cluster.nodes) this.cluster.start(node);
  }

  /** The operator repeats the command whenever the state differs: a master can fail, and a restore undoes commands. */
  setLinkPaused(link: string, isPaused: boolean): void {
    const isFirst = this.#wantedPauses.size === 0;
    this.#wantedPauses.set(link, isPaused);
    if (isFirst) this.#keepPauses();
  }

  #keepPauses(): void {
    const { master } = this;
    for (const [link, isPaused] of this.#wantedPauses)
      if (master !== null && master.broker.replica.state.links.paused.has(link) !== isPaused)
        void master.services.links.execute({ type: isPaused ? 'pause' : 'resume', link });
    this.#context.world.simulation.schedule(pauseCheckMs, 'pauses of links', null, () => this.#keepPauses());
  }

  #createCluster(): SimCluster {
    const { world, scenario, watch, log, configure = (same) => same } = this.#context;
    const settings = scenario.links.filter(({ from }) => from === this.id).map((link) => settingsOf(link, scenario));
    const { announcedRoutesMax } = scenario;
    const options = (plain: BrokerNodeOptions): BrokerNodeOptions => ({
      ...configure({ ...plain, broker: this.id as BrokerId }),
      network: watch.network(this.id, plain.network, linkPort),
      listeners: [...plain.listeners, { kind: 'stomp', listen: { host: plain.node, port: linkPort }, advertise: null }],
      links: { settings, ...(announcedRoutesMax !== undefined && { announcedRoutesMax }) },
    });
    const cluster = new SimCluster(world, this.#scenario, { options }, log);
    cluster.watchers.add(() => {
      for (const watcher of this.watchers) watcher();
    });
    return cluster;
  }
}

export function settingsOf(link: LinkPlan, { brokers }: Pick<NetworkScenario, 'brokers'>): LinkSettings {
  const addresses = brokers.get(link.to)!.nodes.map((node) => `tcp://${node}:${linkPort}`);
  return {
    name: link.name,
    peer: 'lockstep',
    uri: `failover:(${addresses.join(',')})`,
    duplex: link.duplex,
    include: link.include,
    exclude: link.exclude ?? [],
    statics: [],
    drains: [],
    networkTtl: 8,
    preferLocal: link.preferLocal,
    login: null,
    passcode: null,
    host: link.host ?? null,
    ...(link.host !== undefined && { localHost: link.host }),
    tls: { ca: null, cert: null, key: null },
    inFlightMax: link.inFlightMax,
    replayDelayMs: 100,
    bytesPerSecondMax: link.bytesPerSecondMax ?? Infinity,
    messageBytesMax: Infinity,
  };
}
