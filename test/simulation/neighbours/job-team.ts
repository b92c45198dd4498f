import type { StompClient } from '@lockstep/client';
import { JobClient } from '@lockstep/client/testing';
import { SimWorld } from '@lockstep/testkit';

import { LawBroker } from '../laws/law-broker.ts';
import { stompPort } from '../laws/law-node.ts';
import { nodeNames } from '../laws/run.ts';
import type { Run } from '../laws/run.ts';
import { makeSteady } from '../steady/steady-scenario.ts';
import { hub } from './team.ts';

/** A broker of one node, and programs that use Lockstep's own client, in simulated time. */
export class JobTeam {
  readonly world: SimWorld = new SimWorld('jobs');
  readonly broker: LawBroker;
  readonly #node = nodeNames({ nodes: 1 }, hub)[0]!;
  #lastId = 0;

  constructor(file: Run['file'] = {}) {
    makeSteady(this.world, [this.#node]);
    const run = { seed: 0, nodes: 1, isOpen: true, file, settings: { paris: {} }, clients: {}, steps: [] };
    this.broker = new LawBroker(this.world, run, hub, null);
  }

  get nowMs(): number {
    return this.world.simulation.nowMs;
  }

  /** Runs the simulation until the scenario has ended. The other methods are for use within a scenario. */
  play(scenario: () => Promise<void>): Promise<void> {
    return this.world.simulation.run(async () => {
      while (!this.broker.isReady) await this.pass(100);
      await this.pass(1000);
      await scenario();
    });
  }

  /** Starts a program on a machine of its own. */
  connect({
    name = `program${++this.#lastId}`,
    latencyMs = 1,
    aheadMs = 0,
  }: ProgramOptions = {}): Promise<StompClient> {
    const { world } = this;
    makeSteady(world, [this.#node, name]);
    const line = world.wires.link(this.#node, name);
    line.latencyMinMs = line.latencyMaxMs = latencyMs;
    const { network, clock, random } = world.host(name).start();
    const runtime = {
      network,
      clock,
      randomBelow: (bound: number) => random.below(bound),
      wallMs: () => clock.wallMs() + aheadMs,
      createId: () => `id${++this.#lastId}`,
      close: async () => {},
    };
    return new JobClient(`failover:(tcp://${this.#node}:${stompPort})`, { host: '/' }, runtime).openFirst();
  }

  pass(ms: number): Promise<void> {
    return new Promise((resolve) => void this.world.simulation.schedule(ms, 'team', null, resolve));
  }

  /** Resolves to the milliseconds that the work takes from now on. */
  async measure(work: Promise<unknown>): Promise<number> {
    const startMs = this.nowMs;
    await work;
    return this.nowMs - startMs;
  }
}

interface ProgramOptions {
  /** The name of its machine. */
  readonly name?: string;
  /** The time that data needs from the broker to the program. */
  readonly latencyMs?: number;
  /** The error of its clock. */
  readonly aheadMs?: number;
}
