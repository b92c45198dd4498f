import { defaultPolicyOf } from '@lockstep/core';
import { plainName, silentLogger } from '@lockstep/kernel';
import type { Address, Logger, NodeId } from '@lockstep/kernel';
import { BrokerNode } from '@lockstep/node';
import type { BrokerNodeOptions, NodeRole } from '@lockstep/node';
import { finishSetAside, OutdatedDataError } from '@lockstep/raft-log';
import { SimWorld } from '@lockstep/testkit';
import type { SimHost, SimProcess } from '@lockstep/testkit';

import { featurePolicies } from '../features/policies.ts';
import { hostAccess } from '../features/virtual-hosts.ts';
import { InvariantViolation } from '../invariants.ts';
import { drawScenario } from '../scenario.ts';
import type { Scenario } from '../scenario.ts';
import { nodeOptions } from '../sim-cluster.ts';

/** A machine of one of the sites. */
export interface SiteNode {
  readonly id: NodeId;
  readonly host: SimHost;
  readonly witness: boolean;
  /** The members in its configuration file. */
  readonly configured: readonly NodeId[];
  process: SimProcess | null;
  node: BrokerNode | null;
}

export interface SitesOptions {
  readonly seed: number | string;
  /** The numbers of machines at the first and at the second site. */
  readonly sizes: readonly [number, number];
  /** The third machine of each site is a witness. */
  readonly hasWitnesses?: boolean;
  readonly latencyMs: number;
  readonly acceptsLinks?: boolean;
  /** Replaces the drawn sizes of files and appends. */
  readonly logSizes?: Partial<Scenario['sizes']>;
  readonly log?: ((node: string, nowMs: () => number) => Logger) | undefined;
}

const checkEveryMs = 30;
const waitMsMax = 120_000;

/** The policies of the destinations that need one, in every virtual host. */
const policies: Readonly<Record<string, object>> = {
  '/topic/last': { retain: 1 },
  '/topic/history': { retainFor: 86_400_000_000 },
  '/queue/newest': { maxMessages: 1, whenFull: 'drop-oldest' },
  '/queue/three': { maxMessages: 3, whenFull: 'drop-oldest' },
  '/queue/rejected1': { maxDeliveries: 1 },
  '/queue/rejected2': { maxDeliveries: 1 },
};
export const destinations: NonNullable<BrokerNodeOptions['destinations']> = {
  ...featurePolicies([]),
  retainedTopics: [],
  limitsQueues: true,
  policyOf: (name) => ({ ...defaultPolicyOf(name), ...policies[plainName(name)] }),
};

export function roleOf({ node }: SiteNode): NodeRole | null {
  return node?.status().role ?? null;
}

/** A logical broker on simulated machines at two sites, and its operator. */
export class TwoSites {
  readonly world: SimWorld;
  /** The site that serves, and the other one. */
  active: readonly SiteNode[];
  standby: readonly SiteNode[];
  /** Called every few simulated milliseconds. The function throws if a rule is broken. */
  check: () => void = () => {};
  /** A node that stops with such an error exits, as a process would. All other errors end the run. */
  isExpected: (error: Error) => boolean = () => false;
  /** The policies in the files of the nodes that start from now on. */
  destinations: typeof destinations = destinations;
  /** The error with which each node has exited since its last start. */
  readonly exits: Map<SiteNode, Error> = new Map();
  readonly #options: SitesOptions;
  readonly #scenario: Scenario;
  #failure: Error | null = null;
  /**
   * How long a node waits before it founds a cluster, as in the program. It is 0 until the first site has been founded,
   * because that founding needs no wait.
   */
  #foundingWaitMs = 0;

  constructor(options: SitesOptions) {
    const { seed, sizes, hasWitnesses = false, latencyMs } = options;
    this.#options = options;
    this.world = new SimWorld(seed);
    const drawn = drawScenario(this.world.simulation.random.fork('scenario'), 3);
    this.#scenario = {
      ...drawn,
      sizes: { ...drawn.sizes, ...options.logSizes },
      load: { ...drawn.load, features: [] },
    };
    const first = ['a', 'b', 'c'].slice(0, sizes[0]) as NodeId[];
    const second = ['d', 'e', 'f'].slice(0, sizes[1]) as NodeId[];
    const machine = (id: NodeId, at: number): SiteNode => {
      const configured = [...new Set([...first, id])];
      return {
        id,
        host: this.world.host(id),
        witness: hasWitnesses && at === 2,
        configured,
        process: null,
        node: null,
      };
    };
    this.active = first.map(machine);
    this.standby = second.map(machine);
    // The reported time of a takeover is compared with that of the clients.
    const { clock: reference } = this.world.host('clients');
    for (const { host } of this.all) host.clock.jump(reference.wallMs() - host.clock.wallMs());
    for (const [from, to] of this.#linesBetweenSites()) {
      Object.assign(this.world.wires.link(from, to), { latencyMinMs: latencyMs, latencyMaxMs: latencyMs * 1.1 });
    }
  }

  get all(): readonly SiteNode[] {
    return [...this.active, ...this.standby];
  }

  get addresses(): readonly Address[] {
    return this.all.map(({ id }) => ({ host: id, port: 61613 }));
  }

  /** The master of the active site. */
  get master(): BrokerNode | null {
    return this.active.find((one) => roleOf(one) === 'master')?.node ?? null;
  }

  /** Starts the first site, and adds the second. */
  async open(): Promise<void> {
    for (const one of this.active) this.start(one);
    await this.until('feature level 6', () => (this.master?.log.level ?? 0) >= 6);
    this.#foundingWaitMs = 1000;
    await this.addStandby();
  }

  start(one: SiteNode): void {
    if (one.process !== null) return;
    const process = one.host.start();
    one.process = process;
    this.exits.delete(one);
    const fail = (error: Error): void => {
      if (one.process !== process) return;
      const isOutdated = error instanceof OutdatedDataError;
      if (!isOutdated && !this.isExpected(error)) return void (this.#failure ??= error);
      this.log(one.id, error.message);
      this.exits.set(one, error);
      this.world.simulation.schedule(0, 'exit', null, () => {
        if (one.process !== process) return;
        this.kill(one);
        // The error advises another start.
        if (isOutdated) this.start(one);
      });
    };
    this.#run(one, process, fail).catch(fail);
  }

  /** `isPowerFailure`: unsynced writes may be lost, and the connections are not reset. */
  kill(one: SiteNode, isPowerFailure = false): void {
    if (one.process === null) return;
    if (isPowerFailure) one.host.crash({ silent: true });
    else one.host.kill(one.process);
    one.process = one.node = null;
  }

  log(name: string, text: string): void {
    this.#options.log?.(name, () => this.world.simulation.nowMs).info(text);
  }

  cutLine(): void {
    for (const [from, to] of this.#linesBetweenSites()) this.world.wires.cutOneWay(from, to);
  }

  exchangeSites(): void {
    [this.active, this.standby] = [this.standby, this.active];
  }

  async addStandby(machines: readonly SiteNode[] = this.standby): Promise<void> {
    for (const one of machines) this.start(one);
    for (const { id, witness } of machines) {
      while (this.master?.log.isMember(id) !== true) {
        await this.pass(100);
        await this.until('a master', () => this.master !== null);
        const address = { host: id, port: 61619 };
        await this.settle(
          'the addition',
          this.master!.changeMembers({ type: 'add', id, address, witness, standby: true }),
        );
      }
    }
    await this.until('the standby members to catch up', () =>
      machines.every((one) => one.node?.log.raft?.status.standing === 'voter' && roleOf(one) === 'standby'),
    );
  }

  /** Runs the simulation until the promise is resolved; null: `isAbandoned` has become true before. */
  async settle<Value>(
    what: string,
    promise: Promise<Value>,
    isAbandoned = (): boolean => false,
  ): Promise<Value | null> {
    const values: Value[] = [];
    void promise.then((value) => values.push(value));
    await this.until(what, () => values.length > 0 || isAbandoned(), 2 * waitMsMax);
    return values[0] ?? null;
  }

  async pass(ms: number): Promise<void> {
    const endMs = this.world.simulation.nowMs + ms;
    await this.until('the time to pass', () => this.world.simulation.nowMs >= endMs, Infinity);
  }

  async until(what: string, isReached: () => boolean, boundMs: number = waitMsMax): Promise<void> {
    const { simulation } = this.world;
    const endMs = simulation.nowMs + boundMs;
    let nextMs = 0;
    simulation.schedule(0, 'check', null, () => {});
    await simulation.runSteps(() => {
      if (this.#failure !== null) throw this.#failure;
      if (simulation.nowMs < nextMs) return false;
      nextMs = simulation.nowMs + checkEveryMs;
      // Without events, as while all nodes are down, the simulation would end before the condition holds.
      simulation.schedule(checkEveryMs, 'check', null, () => {});
      this.check();
      if (isReached()) return true;
      if (simulation.nowMs <= endMs) return false;
      const roles = this.all.map((one) => `${one.id}: ${roleOf(one) ?? 'down'}`);
      throw new InvariantViolation('liveness', `waiting for ${what}; ${roles.join(', ')}`);
    });
  }

  async #run(one: SiteNode, process: SimProcess, fail: (error: Error) => void): Promise<void> {
    const log = this.#options.log?.(one.id, () => this.world.simulation.nowMs) ?? silentLogger;
    const options = nodeOptions(one.id, one.configured, process, process.disk, log, false, this.#scenario);
    const cluster = { ...options.cluster, witness: one.witness, secret: Uint8Array.of(1) };
    Object.assign(options, { logSettings: { ...options.logSettings, foundingWaitMs: this.#foundingWaitMs } });
    await finishSetAside(process.disk, log);
    const node = await BrokerNode.start({
      ...options,
      cluster,
      destinations: this.destinations,
      access: { ...hostAccess, virtualHosts: new Map([['shop', { maxConnections: 0, maxBytes: 0 }]]) },
      ...(this.#options.acceptsLinks === true && { links: { settings: [] } }),
      checksInvariants: true,
      alarms: { finders: [] },
    });
    if (one.process !== process) return;
    one.node = node;
    node.onFailure(fail);
  }

  #linesBetweenSites(): readonly (readonly [string, string])[] {
    return this.active.flatMap(({ id: one }) =>
      this.standby.flatMap(({ id: other }) => [[one, other] as const, [other, one] as const]),
    );
  }
}
