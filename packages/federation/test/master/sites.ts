import {
  Broker,
  defaultBrokerOptions,
  defaultPolicy,
  DestinationPattern,
  lostCommand,
  noAttributes,
  noConsumerAttributes,
  passAll,
  toDelivery,
} from '@lockstep/core';
import type {
  BrokerEffect,
  BrokerOptions,
  Collector,
  CommandLog,
  ConsumerAttributes,
  DestinationPolicy,
  Effect,
  ForwardedMessage,
  LiveRecords,
  MessageAttributes,
  MessageFilter,
  QueueDeclaration,
  Request,
} from '@lockstep/core';
import { isNamedTopic, virtualTopicOf } from '@lockstep/kernel';
import type { LogPosition, Random, SessionId } from '@lockstep/kernel';
import { messageFilter } from '@lockstep/stomp-server';
import { markWithheld } from '@lockstep/stomp-server/codec';

import type { BrokerLink, ConnectionPort } from '../../src/broker-links.ts';
import { MasterLinks } from '../../src/master-links.ts';
import type { LinkInput } from '../../src/protocol/link-types.ts';
import type { LinkMessage } from '../../src/protocol/messages.ts';

type Delivery = Extract<Effect, { type: 'deliver' }>;

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const random: Random = {
  fraction: () => 0.5,
  below: () => 0,
  bytes: (length) => new Uint8Array(length),
  fork: () => random,
};

const renewals = { pace: (_host: string, renew: () => boolean): boolean => renew() };

export const plainLink: BrokerLink = {
  name: '',
  connects: true,
  sends: true,
  takes: true,
  filter: passAll,
  inFlightMax: 100,
  preferLocal: true,
  bytesPerSecondMax: Infinity,
  messageBytesMax: Infinity,
  statics: [],
  rerouteAfterMs: 5000,
  announceEveryMs: 0,
  // A small limit, so that announcements are divided into parts in all tests.
  announcedRoutesMax: 2,
  refusalPause: { ms: 50, msMax: 2000 },
  reconnect: { ms: 20, msMax: 2000 },
};

/** The kind of a command about links, which is its third byte. */
const beginForwardQueues = 115;

class Log implements CommandLog {
  isRefusing = false;
  /** It refuses the entry that begins the forward queues, so the state is like that of version 0.5.0. */
  isOld = false;
  readonly commands: Uint8Array[] = [];

  propose(commands: readonly Uint8Array[]): LogPosition | null {
    if (this.isRefusing || (this.isOld && commands[0]![2] === beginForwardQueues)) return null;
    for (const command of commands) this.commands.push(command.slice());
    return (this.commands.length - commands.length + 1) as LogPosition;
  }
}

/** A real broker that is its own master, with its log, clients and links. */
export class Site implements ConnectionPort {
  /** A changed name takes effect with the next mastership. */
  name: string;
  readonly net: Net;
  readonly options: BrokerOptions;
  readonly log: Log = new Log();
  readonly records: Set<number> = new Set();
  readonly plans: BrokerLink[] = [];
  readonly filters: Map<string, MessageFilter> = new Map();
  retainedTopics: readonly string[] = [];
  /**
   * The topics and patterns of topics that its clients may read; null: all. They may not read the queues of any other
   * virtual topic.
   */
  readableTopics: readonly string[] | null = null;
  /** What its connections report as waiting for the network. */
  unsentBytes = 0;
  /** Differences from the default policy, by destination. */
  readonly policies: Map<string, Partial<DestinationPolicy>> = new Map();
  /** The messages delivered to its sessions, as `session body`. */
  given: string[] = [];
  /** The indexes in `given` of the messages that were marked as redelivered. */
  readonly redelivered: Set<number> = new Set();
  /** The indexes in `given` of the messages that followed a gap. */
  readonly gaps: Set<number> = new Set();
  /** The tags of the messages in `given`. */
  readonly tags: number[] = [];
  /** The latest delivery. */
  last: Delivery | null = null;
  /** The missed topic messages that it has counted, as `topic cause subscriber`. */
  readonly drops: string[] = [];
  /** A change takes effect with the next mastership. */
  demandBytesMax: number = Infinity;
  /** A change takes effect with the next mastership. */
  networkTtl = 8;
  /** A change takes effect with the next mastership. */
  holdMs = 600_000;
  collectors: readonly Collector[] = [];
  broker: Broker;
  links: MasterLinks | null = null;
  applied = 0;
  /** While true, the site applies no log entries, so that a master can fail before they take effect. */
  isStopped = false;
  /** Why its log accepts no messages; null if it accepts them. */
  full: string | null = null;
  isWitnessFull = false;
  #token = 0;

  constructor(name: string, net: Net) {
    this.name = name;
    this.net = net;
    const now = (): number => (net.nowMs += net.msPerReading);
    const payload = (position: LogPosition): Uint8Array | null => this.log.commands[position - 1] ?? null;
    const records = { payload, read: () => {} };
    const filterOf = (text: string): MessageFilter =>
      this.filters.get(text.replaceAll(/[()]/gu, '')) ?? messageFilter(text);
    const clock = { wallMs: now, monotonicMs: now };
    const sendsRefused = (): string | null => this.full;
    const policyOf = (destination: string): DestinationPolicy => ({
      ...defaultPolicy,
      ...this.policies.get(destination),
    });
    const limits = {
      policyOf,
      retainedTopics: () => this.retainedTopics,
      collectors: () => this.collectors,
      mayRead: (_: SessionId, name: string) => this.#mayRead(virtualTopicOf(name) ?? name),
      grantedPrefixes: () => (this.readableTopics ?? []).map((one) => DestinationPattern.parse(one)!.prefix),
      hasQueueLimits: () => this.policies.size > 0,
      sendsRefused,
      isWitnessFull: () => this.isWitnessFull,
      onTopicDrop: (...drop: readonly unknown[]) => void this.drops.push(drop.join(' ')),
    };
    this.options = { ...defaultBrokerOptions, run: `r-${name}`, ...clock, records, filterOf, ...limits };
    this.broker = new Broker(this.options);
    this.lead();
  }

  /** The number of topic messages that it keeps for other brokers. */
  get forwardCount(): number {
    return [...this.broker.replica.linkRecovery.topicMessages()].length;
  }

  lead(): void {
    this.broker.startMastership(this.log);
    this.broker.master!.setWindow(1 << 26, '');
    this.broker.edge.attach([]);
  }

  /** Begins a new mastership. With `lost`, the log entries that are not applied yet are lost. */
  changeMaster(lost: boolean): void {
    this.links?.close();
    this.links = null;
    this.net.breakAll(this);
    if (!lost) this.apply();
    this.broker.resign();
    this.broker.edge.detach([]);
    this.log.commands.length = this.applied;
    this.lead();
  }

  /** Replaces the master by another replica, which is restored from a snapshot. */
  replace(): void {
    const other = new Broker({ ...this.options, run: `r-${this.name}-${this.applied}` });
    const restore = other.restore((position) => this.records.add(position));
    for (const chunk of this.broker.replica.snapshot()) restore.write(chunk);
    restore.finish([]);
    if (other.replica.digest() !== this.broker.replica.digest()) throw new Error('the replicas differ');
    this.links?.close();
    this.links = null;
    this.net.breakAll(this);
    this.log.commands.length = this.applied;
    this.broker = other;
    this.lead();
  }

  /** Starts the broker on an old copy of its disk, whose log has that many entries. */
  startOldCopy(entries: number): void {
    this.broker = new Broker(this.options);
    this.log.commands.length = entries;
    this.applied = 0;
    this.changeMaster(false);
  }

  /**
   * Does what `lockstep repair` does to a log with these damaged entries and records, and starts the broker again.
   * `records` null: the repair is interrupted before its snapshot.
   */
  repair(damaged: readonly number[], records: readonly number[] | null): void {
    const other = new Broker(this.options);
    other.replica.linkRecovery.broker = this.name;
    const live: LiveRecords = { retain: (position) => this.records.add(position), release: () => {} };
    for (const position of damaged) this.log.commands[position - 1] = lostCommand;
    for (const [i, command] of this.log.commands.entries()) {
      const isIncomplete = other.replica.lacksParts(command, i >= damaged[0]!);
      other.apply((i + 1) as LogPosition, isIncomplete ? lostCommand : command, live, []);
    }
    this.applied = this.log.commands.length;
    this.broker = other;
    if (records === null) return this.changeMaster(false);
    other.replica.linkRecovery.finish(this.net.nowMs, { isEndLost: false, records: new Set(records) });
    this.records.clear();
    this.replace();
  }

  ask(request: Record<string, unknown>): void {
    const effects: BrokerEffect[] = [];
    this.broker.edge.handle({ token: ++this.#token, ...request } as unknown as Request, effects);
    this.#realise(effects);
  }

  publish(destination: string, body: string, attributes: Partial<MessageAttributes> | null = null): void {
    const whole = attributes === null ? null : { ...noAttributes, ...attributes };
    const bytes = { headerBlock: encoder.encode(`n:${body}\n`), body: encoder.encode(body) };
    const message = { envelope: 0, ...bytes, attributes: whole };
    this.ask({ type: 'send', session: 'p' as SessionId, destination, message });
  }

  subscribe(
    session: string,
    destination: string,
    prefetchMessages: number = 1000,
    attributes: Partial<ConsumerAttributes> | null = null,
    declares: QueueDeclaration | null = null,
  ): void {
    const whole = attributes === null ? null : { ...noConsumerAttributes, ...attributes };
    const options = { browser: false, noLocal: false, retroactive: false, durableName: null, declares };
    const window = { prefetchMessages, prefetchBytes: 1 << 24 };
    this.ask({
      type: 'subscribe',
      session: session as SessionId,
      subscription: 1,
      destination,
      ...window,
      attributes: whole,
      options: declares === null ? null : options,
    });
  }

  subscribeDurably(session: string, destination: string, durableName: string): void {
    const options = { browser: false, noLocal: false, retroactive: false, durableName };
    const window = { prefetchMessages: 1000, prefetchBytes: 1 << 24 };
    this.ask({ type: 'subscribe', session, subscription: 1, destination, ...window, attributes: null, options });
  }

  end(session: string): void {
    this.ask({ type: 'endSession', session: session as SessionId, how: 'clean' });
  }

  /** Applies up to `count` log entries. Returns false if there are none. */
  apply(count: number = Infinity): boolean {
    const effects: BrokerEffect[] = [];
    const before = this.applied;
    const live: LiveRecords = {
      retain: (position) => this.records.add(position),
      release: (position) => this.records.delete(position),
    };
    while (this.applied < this.log.commands.length && this.applied < before + count) {
      const command = this.log.commands[this.applied++]!;
      this.broker.apply(this.applied as LogPosition, command, live, effects);
    }
    this.#realise(effects);
    return this.applied > before;
  }

  /** Runs one turn of its event loop. Returns false if it was idle. */
  turn(): boolean {
    const effects: BrokerEffect[] = [];
    let isQuiet = true;
    this.broker.beginTurn();
    this.broker.flush(effects, true);
    for (const message of this.broker.edge.takeMessages()) {
      isQuiet = false;
      if (!this.broker.master!.handleNodeMessage('local', message))
        throw new Error(`the master drops the node for its ${message.type}`);
    }
    for (const message of this.broker.master!.takeMessages().get('local') ?? []) {
      isQuiet = false;
      this.broker.edge.handleMasterMessage(message, effects);
    }
    this.#realise(effects);
    const port = this.broker.master!.links;
    if (port !== null && this.links === null) {
      const { networkTtl } = this;
      const options = { broker: this.name, random, renewals, networkTtl, replayDelay: { ms: 100, msMax: 5000 } };
      this.links = MasterLinks.open(
        port,
        { ...options, holdMs: this.holdMs, demandBytesMax: this.demandBytesMax, markWithheld },
        this,
      );
      for (const plan of this.plans) this.links?.add(plan);
    }
    this.links?.processTurn();
    if (this.links?.isOutdated === true) {
      this.links.close();
      this.links = null;
      this.net.breakAll(this);
    }
    return !isQuiet || effects.length > 0 || this.links?.nextTurnInMs === 0;
  }

  connect(link: string): void {
    this.net.connect(link, this);
  }

  send(link: string, message: LinkMessage<ForwardedMessage>): void {
    this.net.say(link, this, message);
  }

  countUnsentBytes(): number {
    return this.unsentBytes;
  }

  close(link: string): void {
    this.net.break(link, this);
  }

  #mayRead(name: string): boolean {
    return (
      !isNamedTopic(name) || (this.readableTopics?.some((one) => DestinationPattern.parse(one)!.covers(name)) ?? true)
    );
  }

  #realise(effects: readonly BrokerEffect[]): void {
    for (const effect of effects) {
      if (effect.type === 'deliver') this.#give(effect);
      if (effect.type !== 'deliverStored') continue;
      const record = this.log.commands[effect.position - 1]!;
      if (!this.records.has(effect.position)) throw new Error(`the record of ${effect.position} was let go of`);
      if (!this.broker.edge.confirmDelivery(effect, record)) continue;
      this.#give(toDelivery(effect, record));
    }
  }

  /** Delivers a message, which the client acknowledges at once unless the client's name begins with `hoarder`. */
  #give(delivery: Delivery): void {
    const { session, subscription, tag, message } = delivery;
    if (delivery.redelivered) this.redelivered.add(this.given.length);
    if (delivery.isGap === true) this.gaps.add(this.given.length);
    this.given.push(`${session} ${decoder.decode(message.body)}`);
    this.tags.push(tag);
    this.last = delivery;
    if (session.startsWith('hoarder')) return;
    this.ask({ type: 'settle', session, settlement: { subscription, outcome: 'ack', tags: [tag] } });
  }
}

/** Real brokers, whose links are function calls. */
export class Net {
  nowMs = 1_000_000;
  /** The time that passes whenever a broker reads its clock. A real clock also moves within a turn. */
  msPerReading = 0;
  readonly sites: Map<string, Site> = new Map();
  /** Replaces the messages that a site sends, to simulate a broker that misbehaves. */
  tamper: (
    from: Site,
    message: LinkMessage<ForwardedMessage>,
    link: string,
  ) => readonly LinkMessage<ForwardedMessage>[] = (_, message) => [message];
  /** Links that can't connect. */
  readonly down: Set<string> = new Set();
  /** The two sites of each link. */
  readonly #ends = new Map<string, readonly [Site, Site]>();
  readonly #open = new Set<string>();
  /** Delay and speed of links, the same in each direction. Others take no time. */
  readonly lines: Map<string, { readonly delayMs: number; readonly bytesPerSecond: number }> = new Map();
  /** When each direction of a line has sent everything. */
  readonly #freeMs = new Map<string, number>();
  #wires: { link: string; to: Site; input: LinkInput<ForwardedMessage>; dueMs?: number }[] = [];

  constructor(...names: readonly string[]) {
    for (const name of names) this.sites.set(name, new Site(name, this));
  }

  at(name: string): Site {
    return this.sites.get(name)!;
  }

  link(from: string, to: string, options: Partial<BrokerLink> = {}): void {
    const { name = `${from}-${to}` } = options;
    this.#ends.set(name, [this.at(from), this.at(to)]);
    this.at(from).plans.push({ ...plainLink, ...options, name });
    this.at(to).plans.push({ ...plainLink, ...options, name, connects: false });
  }

  connect(link: string, from: Site): void {
    const other = this.#other(link, from);
    const hasNoMaster = other.isStopped && other.links === null;
    if (this.down.has(link) || hasNoMaster) {
      this.#wires.push({ link, to: from, input: { type: 'disconnected', reason: 'down', refused: null } });
      return;
    }
    this.#open.add(link);
    for (const to of [from, other]) this.#wires.push({ link, to, input: { type: 'connected' } });
  }

  say(link: string, from: Site, message: LinkMessage<ForwardedMessage>): void {
    if (!this.#open.has(link)) return;
    const to = this.#other(link, from);
    for (const said of this.tamper(from, message, link)) {
      const { delayMs, bytesPerSecond } = this.lines.get(link) ?? { delayMs: 0, bytesPerSecond: Infinity };
      const bytes = 'message' in said ? said.message.body.length + said.message.headerBlock.length : 100;
      const sentMs = Math.max(this.nowMs, this.#freeMs.get(link + to.name) ?? 0) + (bytes * 1000) / bytesPerSecond;
      this.#freeMs.set(link + to.name, sentMs);
      this.#wires.push({ link, to, input: { type: 'received', message: said }, dueMs: sentMs + delayMs });
    }
  }

  /** Ends the connection, and notifies the other side, or both sides if `from` is null. */
  break(link: string, from: Site | null): void {
    if (!this.#open.delete(link)) return;
    this.#wires = this.#wires.filter((wire) => wire.link !== link);
    for (const to of this.#ends.get(link)!)
      if (to !== from) this.#wires.push({ link, to, input: { type: 'disconnected', reason: 'cut', refused: null } });
  }

  breakAll(site: Site): void {
    for (const [link, ends] of this.#ends) if (ends.includes(site)) this.break(link, site);
  }

  /** Runs one step of every site. Returns false if nothing is left to do at this time. */
  step(): boolean {
    let isBusy = false;
    for (const site of this.sites.values()) {
      if (!site.isStopped && site.apply()) isBusy = true;
      if (site.turn()) isBusy = true;
    }
    const isDue = ({ dueMs = 0 }: { dueMs?: number }): boolean => dueMs <= this.nowMs;
    const wires = this.#wires.filter(isDue);
    this.#wires = this.#wires.filter((wire) => !isDue(wire));
    for (const { link, to, input } of wires) to.links?.notify(link, input);
    return isBusy || wires.length > 0 || this.#wires.some(isDue);
  }

  /** Runs all sites for the given simulated time. */
  run(ms: number = 200): void {
    for (const until = this.nowMs + ms; this.nowMs < until; this.nowMs += 10) {
      let steps = 0;
      while (this.step()) if (++steps > 10_000) throw new Error('the network does not fall silent');
    }
  }

  #other(link: string, one: Site): Site {
    return this.#ends.get(link)!.find((site) => site !== one)!;
  }
}
