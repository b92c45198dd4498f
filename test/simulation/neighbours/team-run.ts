import type { Logger } from '@lockstep/kernel';
import type { Explanation } from '@lockstep/node';
import { SimWorld } from '@lockstep/testkit';
import type { SimLink } from '@lockstep/testkit';

import { InvariantViolation } from '../invariants.ts';
import { LawBroker } from '../laws/law-broker.ts';
import { stompPort } from '../laws/law-node.ts';
import { linkUser, nodeNames, userEntry } from '../laws/run.ts';
import type { SeedOptions } from '../run-seed.ts';
import { makeSteady } from '../steady/steady-scenario.ts';
import { RunningProgram } from './running-program.ts';
import type { ProgramPorts } from './running-program.ts';
import { nameRoute, programsOf, routesOf } from './team.ts';
import type { Flow, Program, Route, Team, TeamBroker } from './team.ts';

/** The time in which a supervisor starts a killed program again. */
const restartMs = 500;
const waitMsMax = 120_000;

/** One run of a team on simulated machines, whose brokers have the real configuration. A fault acts through it. */
export class TeamRun implements ProgramPorts {
  readonly world: SimWorld;
  /** Returns the time that the program needs for a message of the route. A fault can replace it. */
  startWork: ProgramPorts['startWork'] = (_program, { flow }) => flow.workMs;
  readonly #team: Team;
  readonly #brokers: ReadonlyMap<string, LawBroker>;
  readonly #programs = new Map<Program, RunningProgram>();
  /** The numbers of the messages that have got a RECEIPT, by flow, and of those that were handled, by route. */
  readonly #confirmed: ReadonlyMap<Flow, Set<number>>;
  readonly #done: ReadonlyMap<string, Set<number>>;
  /** The number of the last message that the team's first flow has sent. */
  #lastOfFirstFlow = -1;
  /** By route and number, the requests that workers have replied to, each with `#lastOfFirstFlow` at that time. */
  readonly #replied: ReadonlyMap<string, Map<number, number>>;
  #isSending = true;

  constructor(team: Team, { seed, log }: SeedOptions) {
    const world = new SimWorld(`neighbours ${seed}`);
    this.world = world;
    this.#team = team;
    this.#confirmed = new Map(team.flows.map((flow) => [flow, new Set()]));
    this.#done = new Map(routesOf(team).map((route) => [nameRoute(route), new Set()]));
    this.#replied = new Map(routesOf(team).map((route) => [nameRoute(route), new Map()]));
    const nodes = team.brokers.flatMap(({ name }) => this.#nodesOf(name));
    makeSteady(world, [...nodes, ...programsOf(team).map(({ name }) => name)]);
    const nodeLog = log === undefined ? null : (node: string): Logger => log(node, () => world.simulation.nowMs);
    this.#brokers = new Map(team.brokers.map((broker) => [broker.name, this.#startBroker(broker, nodeLog)]));
  }

  #startBroker({ name, linksTo, policies }: TeamBroker, log: ((node: string) => Logger) | null): LawBroker {
    const links = linksTo.map((other) => {
      const addresses = this.#nodesOf(other).map((node) => `tcp://${node}:${stompPort}`);
      const login = { login: linkUser, passcode: { secret: 'link' } };
      return { name: `${name}-${other}`, uri: `failover:(${addresses.join(',')})`, duplex: true, ...login };
    });
    const file = { users: [userEntry(linkUser)], destinations: policies, links };
    const run = {
      seed: 0,
      nodes: this.#team.hubNodes,
      isOpen: true,
      file,
      settings: { paris: {} },
      clients: {},
      steps: [],
    };
    return new LawBroker(this.world, run, name, log);
  }

  #nodesOf(broker: string): readonly string[] {
    return nodeNames({ nodes: this.#team.hubNodes }, broker);
  }

  /** Resolves when the links are open, the programs have subscribed, and all flows have begun. */
  async start(): Promise<void> {
    await this.#until('the brokers start', () => [...this.#brokers.values()].every(({ isReady }) => isReady));
    for (const program of programsOf(this.#team)) this.#startProgram(program);
    const countOpen = ({ nodes }: LawBroker): number =>
      nodes.find(({ broker }) => broker.isMaster)?.services.links.details.filter(({ state }) => state === 'open')
        .length ?? 0;
    const linkEnds = 2 * this.#team.brokers.flatMap(({ linksTo }) => linksTo).length;
    await this.#until(
      'the links open',
      () => [...this.#brokers.values()].map(countOpen).reduce((a, b) => a + b) === linkEnds,
    );
    await this.#until('the programs connect', () => [...this.#programs.values()].every((one) => one.isConnected));
    // The subscriptions become known in the network.
    await this.pass(1000);
    for (const [i, flow] of this.#team.flows.entries()) this.after(i * 37, () => this.#sendFrom(flow, 0));
    await this.pass(2000);
  }

  #startProgram(program: Program): void {
    const nodes = this.#nodesOf(program.broker).map((host) => ({ host, port: stompPort }));
    const process = this.world.host(program.name).start();
    this.#programs.set(program, new RunningProgram(program, this.#team.flows, process, nodes, this));
  }

  #sendFrom(flow: Flow, number: number): void {
    if (!this.#isSending) return;
    const sender = this.#programs.get(flow.sender)!;
    if (flow === this.#team.flows[0]) this.#lastOfFirstFlow = number;
    if (sender.process.state === 'running') sender.send(flow, number);
    if (flow.intervalMs !== Infinity) this.after(flow.intervalMs, () => this.#sendFrom(flow, number + 1));
  }

  stopSending(): void {
    this.#isSending = false;
  }

  noteConfirmed(flow: Flow, number: number): void {
    this.#confirmed.get(flow)!.add(number);
  }

  noteDone(route: Route, number: number): void {
    this.#done.get(nameRoute(route))!.add(number);
  }

  noteReplied(route: Route, number: number): void {
    const replied = this.#replied.get(nameRoute(route))!;
    if (!replied.has(number)) replied.set(number, this.#lastOfFirstFlow);
  }

  /** Returns to how many different requests of the route the workers have replied so far. */
  countReplied(route: Route): number {
    return this.#replied.get(nameRoute(route))!.size;
  }

  /** Whether a reply is missing, although the team's first route has handled a message that was sent after it. */
  hasOvertakenReply(route: Route): boolean {
    const done = this.#done.get(nameRoute(route))!;
    const lastHandled = Math.max(...this.#done.get(nameRoute(routesOf(this.#team)[0]!))!);
    const replies = [...this.#replied.get(nameRoute(route))!];
    return replies.some(([number, sentAfter]) => !done.has(number) && lastHandled > sentAfter);
  }

  get receipts(): number {
    return [...this.#confirmed.values()].reduce((sum, { size }) => sum + size, 0);
  }

  /** Returns how many different messages of the route have been handled so far. */
  countDone(route: Route): number {
    return this.#done.get(nameRoute(route))!.size;
  }

  /** Returns the numbers of the route's confirmed messages that have not been handled. */
  findMissing(route: Route): readonly number[] {
    const done = this.#done.get(nameRoute(route))!;
    return [...this.#confirmed.get(route.flow)!].filter((number) => !done.has(number));
  }

  async pass(ms: number): Promise<void> {
    const { simulation } = this.world;
    await simulation.runUntil(simulation.nowMs + ms);
    for (const { failure } of this.#brokers.values()) if (failure !== null) throw failure as Error;
  }

  async #until(what: string, isDone: () => boolean): Promise<void> {
    for (let waitedMs = 0; !isDone(); waitedMs += 100) {
      if (waitedMs > waitMsMax) throw new InvariantViolation(what, `not within ${waitMsMax} ms`);
      await this.pass(100);
    }
  }

  after(ms: number, act: () => void): void {
    this.world.simulation.schedule(ms, 'team', null, act);
  }

  async explain(broker: string, subject: string): Promise<Explanation> {
    const { node } = this.#brokers.get(broker)!.members.find(({ process }) => process.state === 'running')!;
    return (await this.world.simulation.run(() => node!.services.explainer.explain(subject)))!;
  }

  /** Ends the program like SIGKILL, and starts it again. */
  kill(program: Program): void {
    const { process } = this.#programs.get(program)!;
    if (process.state === 'dead') return;
    process.host.kill(process);
    this.after(restartMs, () => this.#startProgram(program));
  }

  /** Ends the broker's master, or a slave, like SIGKILL. It starts again after `awayMs`. */
  killNode(broker: string, role: 'master' | 'slave', awayMs: number): void {
    const nodes = this.#brokers.get(broker)!;
    const index = nodes.members.findIndex(({ node }) => node!.broker.isMaster === (role === 'master'));
    nodes.member(index).process.host.kill();
    this.after(awayMs, () => nodes.startAgain(index));
  }

  /** Returns both directions of the lines between a broker and all other brokers. */
  linesOfBroker(broker: string): readonly SimLink[] {
    const others = this.#team.brokers.filter(({ name }) => name !== broker).flatMap(({ name }) => this.#nodesOf(name));
    return this.#nodesOf(broker).flatMap((node) => this.#linesBetween(node, others));
  }

  /** Returns both directions of the lines between a program and its broker. */
  linesOfProgram({ name, broker }: Program): readonly SimLink[] {
    return this.#linesBetween(name, this.#nodesOf(broker));
  }

  #linesBetween(host: string, others: readonly string[]): readonly SimLink[] {
    const { wires } = this.world;
    return others.flatMap((other) => [wires.link(host, other), wires.link(other, host)]);
  }
}
