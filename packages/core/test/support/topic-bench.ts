import type { LogPosition } from '@lockstep/kernel';

import { Broker, defaultBrokerOptions } from '../../src/index.ts';
import type { BrokerEffect, BrokerOptions, MessageAttributes, Request, SubscriptionOptions } from '../../src/index.ts';
import { bodyOf, newMessage, noRecords, TestLog } from './test-bench.ts';

export const names = ['a', 'b', 'c'] as const;
type Name = (typeof names)[number];
export const topic = '/topic/t';
const plain: SubscriptionOptions = { browser: false, noLocal: false, retroactive: false, durableName: null };

interface Node {
  readonly broker: Broker;
  readonly effects: BrokerEffect[];
  /** The master to which it is attached. */
  master: Name | null;
  /** False: messages to and from the node are lost. */
  isReachable: boolean;
  /** Only messages to the node are lost. */
  isDeaf: boolean;
  appliesLog: boolean;
  applied: number;
}

/** Three nodes over one log. Each has a subscriber of the topic, whose session has the node's name. */
export class Cluster {
  readonly log: TestLog = new TestLog();
  readonly nodes: Record<Name, Node>;
  /** The types of the messages that masters have sent. */
  readonly sentTypes: Set<string> = new Set();
  nowMs = 1000;
  hasMajority = true;
  readonly #answers = new Map<number, string>();
  readonly #received = new Map<string, string[]>();
  readonly #ids = new Map<string, Set<string | number>>();
  #token = 0;

  constructor(options: Partial<BrokerOptions> = {}) {
    const now = (): number => this.nowMs;
    const shared = { ...defaultBrokerOptions, wallMs: now, monotonicMs: now, servingNodes: () => names, ...options };
    const create = (node: Name): Node => {
      const broker = new Broker({ ...shared, node, run: 'r' });
      return { broker, effects: [], master: null, isReachable: true, isDeaf: false, appliesLog: true, applied: 0 };
    };
    this.nodes = { a: create('a'), b: create('b'), c: create('c') };
    this.lead('a', names);
    for (const name of names) this.subscribe(name, name);
  }

  lead(master: Name, followers: readonly Name[]): void {
    this.nodes[master].broker.startMastership(this.log);
    this.nodes[master].broker.master!.setWindow(1 << 26, '');
    for (const name of followers) this.attach(name, master);
  }

  attach(name: Name, master: Name): void {
    const node = Object.assign(this.nodes[name], { master, isReachable: true, appliesLog: true });
    node.broker.edge.attach(node.effects);
    this.run();
  }

  /** The node hears nothing and applies nothing. The master does not know it. */
  silence(name: Name): void {
    Object.assign(this.nodes[name], { isReachable: false, appliesLog: false });
  }

  /** The node skips the entries that node a has applied. */
  catchUpBySnapshot(name: Name): void {
    const node = this.nodes[name];
    const restore = node.broker.restore(() => {});
    for (const chunk of this.nodes.a.broker.replica.snapshot()) restore.write(chunk);
    restore.finish(node.effects);
    Object.assign(node, { applied: this.nodes.a.applied, appliesLog: true });
  }

  /** Returns the request's token. */
  ask(name: Name, session: string, request: Record<string, unknown>): number {
    const token = ++this.#token;
    this.nodes[name].broker.edge.handle({ ...request, session, token } as Request, this.nodes[name].effects);
    return token;
  }

  subscribe(name: Name, session: string, options: Partial<SubscriptionOptions> = {}): void {
    const window = { prefetchMessages: 1000, prefetchBytes: 1e9, attributes: null, options: { ...plain, ...options } };
    this.ask(name, session, { type: 'subscribe', subscription: 1, destination: topic, ...window });
    this.run();
  }

  send(name: Name, body: string, attributes: Partial<MessageAttributes> | null = null, session = 'producer'): number {
    const token = this.ask(name, session, { type: 'send', destination: topic, message: newMessage(body, attributes) });
    this.run();
    return token;
  }

  /** A transaction that goes through the log, because it also sends to a queue. */
  commit(name: Name, body: string, attributes: Partial<MessageAttributes> | null = null): number {
    const sends = ['/queue/q', topic].map((destination) => ({ destination, message: newMessage(body, attributes) }));
    return this.ask(name, 'producer', { type: 'commit', sends, settlements: [] });
  }

  pass(ms: number): void {
    this.nowMs += ms;
    this.run();
  }

  /** `RECEIPT`, the code of a refusal, or undefined. */
  answerTo(token: number): string | undefined {
    return this.#answers.get(token);
  }

  /** The bodies that the session has received, and the text of its ERROR. */
  received(session: string): string {
    return this.#received.get(session)?.join(' ') ?? '';
  }

  idsOf(body: string): number {
    return this.#ids.get(body)?.size ?? 0;
  }

  run(): void {
    do while (this.exchange());
    while (this.apply());
  }

  /** True: a message was passed. */
  exchange(): boolean {
    let hasMoved = false;
    for (const name of names) {
      const { broker, effects, master, isReachable } = this.nodes[name];
      broker.beginTurn();
      broker.flush(effects, this.hasMajority);
      for (const effect of effects.splice(0)) this.#record(effect);
      for (const message of broker.edge.takeMessages()) {
        hasMoved = true;
        if (isReachable) this.nodes[master!].broker.master?.handleNodeMessage(name, message);
      }
      for (const [to, messages] of broker.master?.takeMessages() ?? []) {
        const node = this.nodes[to as Name];
        hasMoved = true;
        for (const { type } of messages) this.sentTypes.add(type);
        if (node.master !== name || !node.isReachable || node.isDeaf) continue;
        for (const message of messages) node.broker.edge.handleMasterMessage(message, node.effects);
      }
    }
    return hasMoved;
  }

  /** True: a command was applied. */
  apply(): boolean {
    let hasApplied = false;
    for (const node of Object.values(this.nodes)) {
      for (const { position, bytes } of node.appliesLog ? this.log.commands.slice(node.applied) : []) {
        node.broker.apply(position as LogPosition, bytes, noRecords, node.effects);
        node.applied++;
        hasApplied = true;
      }
    }
    return hasApplied;
  }

  #record(effect: BrokerEffect): void {
    const add = (text: string): void => {
      this.#received.set(effect.session, [...(this.#received.get(effect.session) ?? []), text]);
    };
    if (effect.type === 'reply') this.#answers.set(effect.token, effect.refusal?.code ?? 'RECEIPT');
    if (effect.type === 'closeSession') add(`ERROR: ${effect.message}`);
    if (effect.type === 'abandonSession') add(`closed: ${effect.reason}`);
    if (effect.type !== 'deliver') return;
    const body = bodyOf(effect.message);
    add(body);
    this.#ids.set(body, (this.#ids.get(body) ?? new Set()).add(effect.message.volatileId ?? effect.message.position));
  }
}
