import type { BrokerEffect, BrokerOptions, MessageAttributes, Request, SubscriptionOptions } from '../../src/index.ts';
import { Cluster } from './cluster.ts';
import type { ClusterNode } from './cluster-node.ts';
import { bodyOf, newMessage } from './test-bench.ts';
import type { TestLog } from './test-bench.ts';

export const names = ['a', 'b', 'c'] as const;
type Name = (typeof names)[number];
export const topic = '/topic/t';
const plain: SubscriptionOptions = { browser: false, noLocal: false, retroactive: false, durableName: null };

/**
 * Scripted clients on a cluster of three nodes, which may lag or have different masters. Each node has a subscriber of
 * the topic, whose session has the node's name.
 */
export class TopicBench {
  readonly log: TestLog;
  readonly nodes: Record<Name, ClusterNode>;
  /** The types of the messages that masters have sent. */
  readonly sentTypes: Set<string> = new Set();
  hasMajority = true;
  readonly #cluster: Cluster;
  readonly #answers = new Map<number, string>();
  readonly #received = new Map<string, string[]>();
  readonly #ids = new Map<string, Set<string | number>>();
  #token = 0;

  constructor(options: Partial<BrokerOptions> = {}) {
    this.#cluster = new Cluster({
      names,
      options,
      startMs: 1000,
      onMasterMessage: (_master, _to, { type }) => this.sentTypes.add(type),
    });
    const [a, b, c] = this.#cluster.nodes;
    this.nodes = { a: a!, b: b!, c: c! };
    this.log = this.#cluster.log;
    this.lead('a', names);
    for (const name of names) this.subscribe(name, name);
  }

  lead(master: Name, followers: readonly Name[]): void {
    this.nodes[master].lead();
    for (const name of followers) this.attach(name, master);
  }

  attach(name: Name, master: Name): void {
    Object.assign(this.nodes[name], { isReachable: true, appliesLog: true });
    this.nodes[name].attach(this.nodes[master]);
    this.run();
  }

  /** The node hears nothing and applies nothing. The master does not know it. */
  silence(name: Name): void {
    Object.assign(this.nodes[name], { isReachable: false, appliesLog: false });
  }

  /** The node skips the entries that node a has applied. */
  catchUpBySnapshot(name: Name): void {
    const { broker, applied } = this.nodes.a;
    this.nodes[name].restore(broker.replica.snapshot(), applied);
    this.nodes[name].appliesLog = true;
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
    this.#cluster.nowMs += ms;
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
    while (this.#apply());
  }

  /** Runs one turn of each node. Its messages arrive before the next node's turn. True: a message was sent. */
  exchange(): boolean {
    let sent = 0;
    for (const node of this.#cluster.nodes) {
      sent += node.flush(this.hasMajority);
      for (const effect of node.effects.splice(0)) this.#record(effect);
      node.channel?.carryUp();
      sent += node.sendToNodes();
      for (const channel of node.served.values()) channel.carryDown();
    }
    return sent > 0;
  }

  /** True: a command was applied. */
  #apply(): boolean {
    let applied = 0;
    for (const node of this.#cluster.nodes) applied += node.apply();
    return applied > 0;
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
