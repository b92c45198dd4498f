/** Plays the steps of a run on simulated brokers, for the checks of the laws. */
import type { Logger } from '@lockstep/kernel';
import type { BrokerNode } from '@lockstep/node';
import { SimWorld } from '@lockstep/testkit';
import type { SimProcess } from '@lockstep/testkit';

import { InvariantViolation } from '../invariants.ts';
import { violationOf } from '../run-seed.ts';
import { makeSteady } from '../steady/steady-scenario.ts';
import { askAdminPort, urlOf } from './admin-port.ts';
import { checksOf } from './checks.ts';
import { LawBroker } from './law-broker.ts';
import { markOf, shapeOf } from './law-check.ts';
import type { Backstage } from './backstage.ts';
import type { Actor, Finding, LawCheck, Message, Scene, SentFrame } from './law-check.ts';
import { stompPort } from './law-node.ts';
import { LawPeer } from './law-peer.ts';
import { consumerName, OrdinaryActors } from './ordinary-clients.ts';
import { fillPlaceholders } from './placeholders.ts';
import { firstSettings, nodeNames, operator, ordinaryUser, passcode } from './run.ts';
import type { BrokerName, Client, FrameStep, Headers, RequestStep, Run, Settings, Step } from './run.ts';

/** Long enough for a commit, and for a message to cross the link. */
const stepMs = 30;
const startWaitMs = 30_000;
const endWaitMs = 30_000;

export interface PlayOptions {
  /**
   * For a replay. `steps` are skipped, and only their time passes. `endMs` is the time at which the first play has
   * ended the last step. The checks watch that step for longer and more often, because its events can shift in time.
   */
  readonly without?: { readonly steps: ReadonlySet<number>; readonly endMs: number };
  /** Gets each frame, request and answer as a line. */
  readonly trace?: (line: string) => void;
  readonly log?: (node: string, nowMs: () => number) => Logger;
}

/** Plays a run, one step after the other, and shows the checks what happens. */
export class Stage implements Scene {
  readonly run: Run;
  readonly world: SimWorld;
  readonly brokers: readonly BrokerName[];
  readonly peers: LawPeer[] = [];
  readonly findings: (Finding & { readonly step: number })[] = [];
  /** How often each kind of frame and answer has occurred. */
  readonly seen: Record<string, number> = {};
  readonly stepEndsMs: number[] = [];
  step = -1;
  readonly #options: PlayOptions;
  readonly #brokers = new Map<BrokerName, LawBroker>();
  readonly #checks: readonly LawCheck[];
  readonly #process: SimProcess;
  readonly #ordinary: OrdinaryActors | null;

  constructor(run: Run, options: PlayOptions = {}) {
    this.run = run;
    this.#options = options;
    this.world = new SimWorld(`laws ${run.seed}`);
    this.brokers = Object.keys(run.settings) as BrokerName[];
    // Without variations, the removal of a step leaves the timing of the others as it is.
    makeSteady(this.world, ['clients', ...this.brokers.flatMap((broker) => nodeNames(run, broker))]);
    this.#process = this.world.host('clients').start();
    this.#ordinary = run.ordinary ? new OrdinaryActors(run.ordinary, (...who) => this.#connect(...who)) : null;
    const backstage: Backstage = {
      world: this.world,
      broker: (name) => this.#brokers.get(name)!,
      connect: (name, client) => this.#connect(name, client),
      pass: (ms) => this.#pass(ms),
      untilReady: () => this.#untilReady(),
      trace: (line) => options.trace?.(line),
      count: (event) => this.#count(event),
    };
    this.#checks = checksOf(run).map((create) => create(this, backstage));
  }

  get nowMs(): number {
    return this.world.simulation.nowMs;
  }

  settingsSince(name: BrokerName, step: number): readonly Settings[] {
    const broker = this.#brokers.get(name)!;
    broker.noteSettings(this.step);
    return broker.settingsSince(step);
  }

  queues(broker: BrokerName): LawBroker['queues'] {
    return this.#brokers.get(broker)!.queues;
  }

  broker(name: BrokerName): LawBroker {
    return this.#brokers.get(name)!;
  }

  nodes(broker: BrokerName): readonly BrokerNode[] {
    return this.#brokers.get(broker)!.nodes;
  }

  report(finding: Finding): void {
    this.findings.push({ ...finding, step: this.step });
  }

  sent(peer: LawPeer, frame: SentFrame): void {
    this.#traceFrame(`${peer.client} >`, frame);
    for (const check of this.#checks) check.sent?.(peer, frame);
  }

  received(peer: LawPeer, frame: Message): void {
    this.#count(frame.command);
    if (frame.command === 'MESSAGE' || frame.command === 'ERROR') this.#traceFrame(`  ${peer.client} <`, frame);
    for (const check of this.#checks) check.received?.(peer, frame);
    this.#ordinary?.received(peer, frame);
  }

  async play(): Promise<this> {
    try {
      await this.#start();
      for (const [index, step] of this.run.steps.entries()) {
        this.step = index;
        const actor = await this.#perform(step);
        const endMs = index === this.run.steps.length - 1 ? this.#options.without?.endMs : undefined;
        if (endMs === undefined) await this.#endStep(step, actor, stepMs);
        else {
          const ms = Math.max(2, (endMs - this.nowMs) / 100);
          // The replay can also be slower than the first play, and be past `endMs` already.
          const watchEndMs = Math.max(endMs + 3 * stepMs, this.nowMs + stepMs);
          while (this.nowMs < watchEndMs) await this.#endStep(step, actor, ms);
        }
        this.stepEndsMs.push(this.nowMs);
      }
      if (this.#options.without === undefined) await this.#finish();
    } catch (error) {
      const { invariant, detail } = violationOf(error)!;
      this.report({ rule: invariant, shape: shapeOf(detail.split('\n')[0]!), detail });
    }
    return this;
  }

  async #start(): Promise<void> {
    const { log } = this.#options;
    const logOf = log ? (node: string): Logger => log(node, () => this.nowMs) : null;
    for (const name of this.brokers) this.#brokers.set(name, new LawBroker(this.world, this.run, name, logOf));
    await this.#untilReady();
    // The broker that opens the link comes last, so that its first attempt succeeds.
    const linksOf = (name: BrokerName): number => this.run.settings[name]?.links?.length ?? 0;
    const withSettings = this.run.isOpen === true ? [] : this.brokers;
    for (const name of withSettings.toSorted((one, other) => linksOf(one) - linksOf(other))) {
      const body = { document: firstSettings(this.run, name) };
      const request = { user: operator, route: 'POST /api/v1/settings', parameters: {}, query: {}, body };
      const { status, answer } = await askAdminPort(this.world.simulation, this.#brokers.get(name)!.member(0), request);
      if (status !== 200) throw new InvariantViolation('the drawn settings are valid', answer);
    }
    await this.#endStep({ kind: 'wait', ms: 0 }, null, this.brokers.length * 100);
  }

  async #finish(): Promise<void> {
    for (const check of this.#checks) await check.act?.();
    const endMs = this.nowMs + endWaitMs;
    this.step = this.run.steps.length;
    while (this.#checks.some((check) => check.isWaiting?.()) && this.nowMs < endMs) {
      // The host may have room for only one connection.
      for (const peer of this.peers) if (peer.client !== consumerName) peer.close();
      await this.#pass(stepMs);
      await this.#ordinary?.consume(this.step);
      await this.#endStep({ kind: 'consume' }, null, Math.max(100, endWaitMs - (endMs - this.nowMs)));
    }
    for (const check of this.#checks) check.runEnded?.();
  }

  async #endStep(step: Step, actor: Actor | null, ms: number): Promise<void> {
    await this.#pass(ms);
    for (const broker of this.#brokers.values()) {
      broker.noteSettings(this.step);
      broker.noteQueues();
    }
    for (const check of this.#checks) check.stepEnded?.(step, actor);
  }

  /** Returns the user who acts. */
  async #perform(step: Step): Promise<Actor | null> {
    const client = step.kind === 'frame' ? this.run.clients[step.client] : undefined;
    const broker = 'broker' in step ? step.broker : client?.broker;
    if (broker !== undefined && !this.#brokers.has(broker)) return null;
    const isLeftOut = this.#options.without?.steps.has(this.step) === true;
    this.#count(`step: ${step.kind}`);
    switch (step.kind) {
      case 'frame':
        if (client === undefined) return null;
        return isLeftOut ? (this.#openPeer(step.client) ?? this.#actorOf(client)) : this.#sendFrame(step, client);
      case 'request':
        return isLeftOut ? this.#actorOf({ ...step, headers: step.query }) : this.#request(step);
      case 'drop':
      case 'leave':
        for (const peer of this.peers) {
          const name = step.kind === 'drop' ? step.client : consumerName;
          if (!peer.isOpen || (name === null ? peer.user === ordinaryUser : peer.client !== name)) continue;
          this.#options.trace?.(`${peer.client} closes its connection`);
          peer.close();
        }
        return null;
      case 'wait':
        this.#options.trace?.(`wait ${step.ms} ms`);
        return this.#pass(step.ms).then(() => null);
      case 'kill':
      case 'crash':
        this.#options.trace?.(
          `${step.kind} and restart ${this.#brokers.get(step.broker)!.member(step.node).file.node}`,
        );
        this.#brokers.get(step.broker)!.restart(step.node, step.kind);
        return this.#untilReady().then(() => null);
      case 'streams':
      case 'change':
        for (const check of this.#checks) await check.play?.(step, isLeftOut);
        return null;
      case 'produce':
      case 'consume':
        await this.#ordinary?.[step.kind](this.step);
        return null;
    }
  }

  async #sendFrame(step: FrameStep, client: Client): Promise<Actor> {
    const peer = await this.#connect(step.client, client);
    if (peer === null) return this.#actorOf(client);
    const headers = { ...this.#fill(step.headers, peer, peer.received), receipt: String(this.step) };
    const body = step.command === 'SEND' ? markOf(this.step) + '.'.repeat(step.padding ?? 0) : '';
    peer.send(step.command, headers, body);
    return peer;
  }

  async #request(step: RequestStep): Promise<Actor> {
    const actor = this.#actorOf({ ...step, headers: step.query });
    const [parameters, query] = [this.#fill(step.parameters, actor, []), this.#fill(step.query, actor, [])];
    const headers = this.#fill((step.body?.['headers'] ?? {}) as Headers, actor, []);
    const message = /^POST .*\/messages$/.test(step.route) && { body: { headers, body: markOf(this.step) } };
    const request = { ...step, parameters, query, ...message };
    const member = this.#brokers.get(step.broker)!.member(step.node);
    const line = [step.route.split(' ')[0], urlOf(request), JSON.stringify(request.body)].join(' ');
    this.#options.trace?.(`${step.user} at ${member.file.node} > ${line}`);
    const outcome = await askAdminPort(this.world.simulation, member, request);
    this.#options.trace?.(
      `  ${step.user} < ${outcome.status} ${JSON.stringify(outcome.answer.slice(0, 200)).slice(1, -1)}`,
    );
    this.#count(`status ${outcome.status}`);
    for (const check of this.#checks) check.answered?.({ ...request, ...actor, ...outcome });
    return actor;
  }

  #fill(headers: Headers, { user, broker }: Actor, ofConnection: readonly Message[]): Headers {
    const ofUser = (): Message[] => this.peers.flatMap((peer) => (peer.user === user ? peer.received : []));
    return fillPlaceholders(headers, {
      ofConnection,
      ofUser,
      mark: markOf(this.step),
      queues: this.queues(broker).after,
    });
  }

  #actorOf({ user, broker, headers: { host } }: Client): Actor {
    const { virtualHosts = [] } = this.settingsSince(broker, this.step).at(-1)!;
    return { user, broker, host: virtualHosts.some(({ name }) => name === host) ? host! : '/' };
  }

  #openPeer(client: string): LawPeer | undefined {
    return this.peers.findLast((peer) => peer.client === client && peer.isOpen);
  }

  /** Null: the client is refused. */
  async #connect(name: string, client: Client): Promise<LawPeer | null> {
    const open = this.#openPeer(name);
    if (open !== undefined || !this.#brokers.has(client.broker)) return open ?? null;
    const { simulation } = this.world;
    const address = { host: this.#brokers.get(client.broker)!.member(client.node).file.node, port: stompPort };
    const connection = await simulation.run(() => this.#process.network.connect(address, 1000));
    const peer = new LawPeer(name, this.#actorOf(client), connection, this);
    this.peers.push(peer);
    this.#options.trace?.(`${name} connects to ${address.host}`);
    peer.send('CONNECT', { 'accept-version': '1.2', login: client.user, passcode, ...client.headers });
    await simulation.runUntil(() => peer.received.length > 0 || !peer.isOpen, startWaitMs);
    return peer.isOpen ? peer : null;
  }

  async #untilReady(): Promise<void> {
    const endMs = this.nowMs + startWaitMs;
    do {
      if (this.nowMs > endMs) throw new InvariantViolation('liveness', 'the nodes do not get ready');
      await this.#pass(50);
    } while (![...this.#brokers.values()].every(({ isReady }) => isReady));
  }

  async #pass(ms: number): Promise<void> {
    await this.world.simulation.runUntil(this.nowMs + ms);
    for (const { failure } of this.#brokers.values()) if (failure !== null) throw failure as Error;
  }

  #count(event: string): void {
    this.seen[event] = (this.seen[event] ?? 0) + 1;
  }

  #traceFrame(who: string, { command, headers, body }: Message): void {
    const { trace } = this.#options;
    if (trace === undefined) return;
    const shown = Object.entries(headers).filter(([name]) => !/^(?:receipt(?:-id)?|timestamp|content-.*)$/.test(name));
    const text = body.length > 200 ? `${body.slice(0, 40)} (${body.length} bytes)` : body;
    trace([who, command, ...shown.map((header) => header.join(':')), text && JSON.stringify(text)].join(' '));
  }
}
