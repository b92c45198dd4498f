import { Broker, defaultBrokerOptions, fullAccess } from '@lockstep/core';
import type { Access, BrokerOptions, Effect, SessionEndpoint } from '@lockstep/core';
import type { LogPosition, LogFields, NodeId, SessionId } from '@lockstep/kernel';
import { defaultHost, InputScheduler, silentLogger } from '@lockstep/kernel';
import type { CommittedCommand, PayloadRead, ProposeRefusal } from '@lockstep/raft-log';
import { SimMemory, SimWorld } from '@lockstep/testkit';

import { BrokerRunner } from '../src/runner/broker-runner.ts';
import { outputPoolOptions } from '../src/memory/output-pool.ts';
import type { OutputPoolOptions } from '../src/memory/output-pool.ts';

/** A session's connection that lists its effects and calls. */
export class Endpoint implements SessionEndpoint {
  readonly effects: Effect[] = [];
  flushes = 0;
  resumes = 0;
  abandoned = 0;
  accessChanges = 0;
  /** Whether the client has stopped reading. */
  stalled = false;
  isDropped = false;
  unsentBytes = 0;
  unacknowledged = 0;
  isReceiving = true;
  readonly client = '127.0.0.1:5000';
  readonly protocol = { transport: 'tcp', tls: false, protocol: 'stomp', stompVersion: '1.2' } as const;
  readonly user = null;
  readonly clientId = null;
  readonly host: string = defaultHost;
  readonly groups: readonly string[] = [];
  readonly access: Access = fullAccess;
  subscriptionCount = 0;
  hasConsumedQueue = false;
  settlementCount = 0;
  inputBytes = 0;
  /** Called with each effect. */
  onEffect: (effect: Effect) => void = () => {};
  readonly #numberOf: (position: number) => number;

  constructor(numberOf: (position: number) => number) {
    this.#numberOf = numberOf;
  }

  get outputBytes(): number {
    return this.unsentBytes;
  }

  handleEffect(effect: Effect): void {
    this.effects.push(effect);
    if (this.stalled && effect.type === 'deliver') this.unsentBytes += effect.message.body.length;
    this.onEffect(effect);
  }
  flush(): void {
    this.flushes++;
  }
  resume(): void {
    this.resumes++;
  }
  mayRead(): boolean {
    return true;
  }
  findAccessRefusal(): null {
    return null;
  }
  recheckAccess(): void {
    this.accessChanges++;
  }
  dropUnread(): void {
    this.isDropped = true;
    this.unsentBytes = 0;
  }
  abandon(): void {
    this.abandoned++;
  }

  /** `r1` for the reply to 1, `d2` for a delivery of message 2. */
  get seen(): string[] {
    return this.effects.map((effect) => {
      if (effect.type === 'reply') return `r${effect.token}`;
      return effect.type === 'deliver' ? `d${this.#numberOf(effect.tag)}` : effect.type;
    });
  }
}

/** A read of records that has not returned yet. */
export interface PendingRead {
  readonly messages: readonly number[];
  /** Returns the records, except for the messages in `instead`. */
  answer(instead?: Readonly<Record<number, 'gone' | 'lost'>>): void;
}

/** A runner whose log commits and reads only when the test says so. Messages are numbered from 2 in the order of their commits. */
export class RunnerBench {
  readonly world: SimWorld = new SimWorld(1);
  /** Its limit is 100 MiB. */
  readonly gauge: SimMemory = new SimMemory();
  cacheReleases: number = 0;
  isStateFull: boolean = false;
  readonly runner: BrokerRunner;
  readonly broker: Broker;
  readonly proposed: CommittedCommand[] = [];
  leading: boolean = true;
  persistedIndex: number = Infinity;
  refusing: boolean = false;
  /** Calls of `Disk.avoidBlocking`. */
  blockingHints: number = 0;
  isMember: (node: NodeId) => boolean = () => true;
  otherStateHolders: readonly NodeId[] = [];
  /** Whether a message is in memory. */
  inMemory: (message: number) => boolean = () => true;
  readonly reads: PendingRead[] = [];
  readonly errors: { readonly message: string; readonly fields: LogFields | undefined }[] = [];
  readonly warnings: string[] = [];
  readonly live: Set<number> = new Set();
  readonly #records = new Map<number, Uint8Array>();
  /** Positions of messages, by their number minus two. */
  readonly #messages: number[] = [];
  #position = 0;

  private constructor(
    windowBytes = 1000,
    deliveries: Partial<OutputPoolOptions> = {},
    options: Partial<BrokerOptions> = {},
  ) {
    const { clock } = this.world.host('node').start();
    const memoryShare = (): number => this.runner.memory.share;
    this.broker = new Broker({ ...defaultBrokerOptions, node: 'a', run: 'r', memoryShare, ...options });
    this.runner = new BrokerRunner({
      reportLostChannel() {},
      avoidBlocking: () => {
        this.blockingHints++;
      },
      node: 'a' as NodeId,
      run: 'r',
      clock,
      broker: this.broker,
      log: () => ({
        propose: (commands) => this.#propose(commands),
        leading: this.leading,
        raft: { persistedIndex: this.persistedIndex, isInContact: true },
        progress: { isPending: false, steps: 0 },
        isWitness: false,
        payload: (position) => (this.inMemory(this.numberOf(position)) ? this.record(position) : null),
        readPayloads: (positions) => this.readPayloads(positions),
        dialChannel: () => Promise.reject(new Error('there is no other node')),
        dead: new Set(),
        otherStateHolders: this.otherStateHolders,
        isSilent: () => false,
        voterClocks: { current: { timesMs: [], neededCount: 0 }, refresh: async () => {} },
        isMember: (node) => this.isMember(node),
        notifyCommits() {},
      }),
      logger: {
        ...silentLogger,
        error: (message, fields) => this.errors.push({ message, fields }),
        warn: (message) => this.warnings.push(message),
      },
      windowBytes,
      channelLimits: { frameBytesMax: 1e6, unsentBytesMax: 1e6 },
      leaseMs: 10_000,
      masterWaitMs: 30_000,
      turns: new InputScheduler(clock),
      output: { ...outputPoolOptions(Infinity), ...deliveries },
      memory: {
        limit: { heapBytes: 100 * 2 ** 20, totalBytes: 100 * 2 ** 20 },
        gauge: this.gauge,
        countNodes: () => 1,
        isStateFull: () => this.isStateFull,
        releaseCaches: () => {
          this.cacheReleases++;
        },
      },
    });
  }

  /** Starts a node that is the master and attached to itself. */
  static async start(
    windowBytes?: number,
    deliveries?: Partial<OutputPoolOptions>,
    options?: Partial<BrokerOptions>,
  ): Promise<RunnerBench> {
    const bench = new RunnerBench(windowBytes, deliveries, options);
    await bench.lead();
    return bench;
  }

  async lead(): Promise<void> {
    this.runner.leadershipChanged({ leading: true, leader: 'a' as NodeId });
    await this.commitAll();
  }

  /** Makes another node the master. */
  async follow(): Promise<void> {
    this.runner.leadershipChanged({ leading: false, leader: 'b' as NodeId });
    await this.turn();
  }

  /** Commits until there are no more proposals. */
  async commitAll(): Promise<void> {
    await this.turn();
    while (this.proposed.length > 0) await this.commit();
  }

  #propose(commands: readonly Uint8Array[]): LogPosition | ProposeRefusal {
    if (this.refusing) return { reason: 'no-quorum' };
    const first = this.#position + 1;
    for (const command of commands) {
      const payload = command.slice();
      this.#records.set(++this.#position, payload);
      this.proposed.push({ position: this.#position as LogPosition, payload });
    }
    return first as LogPosition;
  }

  /** Adds commands of an earlier master to the log. Returns the position of the first one. */
  log(...commands: readonly (readonly number[])[]): number {
    return this.#propose(commands.map((bytes) => Uint8Array.from(bytes))) as number;
  }

  record(position: number): Uint8Array {
    if (!this.live.has(position)) throw new Error(`the record of ${position} is not retained`);
    return this.#records.get(position)!;
  }

  readPayloads(positions: readonly LogPosition[]): Promise<readonly PayloadRead[]> {
    const messages = positions.map((position) => this.numberOf(position));
    return new Promise((resolve) => {
      this.reads.push({
        messages,
        answer: (instead = {}) => {
          resolve(positions.map((position, i) => instead[messages[i]!] ?? this.#records.get(position)!));
        },
      });
    });
  }

  /** Returns the number of the message at a position. */
  numberOf(position: number): number {
    return this.#messages.indexOf(position) + 2;
  }

  async turn(): Promise<void> {
    await this.world.simulation.runUntil(this.world.simulation.nowMs + 1);
  }

  async pass(ms: number): Promise<void> {
    await this.world.simulation.runUntil(this.world.simulation.nowMs + ms);
  }

  /** Waits until the runner has checked its state again. */
  async soon(): Promise<void> {
    await this.world.simulation.runUntil(this.world.simulation.nowMs + 50);
  }

  /** Commits everything that is proposed by the end of this turn. */
  async commit(): Promise<void> {
    await this.turn();
    for (let rest = this.proposed.splice(0); rest.length > 0; await this.turn()) rest = rest.slice(this.apply(rest));
  }

  /** Returns the number of applied commands. */
  apply(commands: readonly CommittedCommand[]): number {
    return this.runner.apply(commands, {
      retain: (position) => {
        this.live.add(position);
        this.#messages.push(position);
      },
      release: (position) => this.live.delete(position),
    });
  }

  /** Answers the oldest pending read. */
  async answer(instead: Readonly<Record<number, 'gone' | 'lost'>> = {}): Promise<void> {
    this.reads.shift()!.answer(instead);
    await this.turn();
  }

  attach(name: string): Endpoint {
    const endpoint = new Endpoint((position) => this.numberOf(position));
    this.runner.attach(name as SessionId, endpoint);
    return endpoint;
  }

  send(name: string, token: number, bytes = 10, destination = '/queue/q'): void {
    const message = { envelope: 2, headerBlock: new Uint8Array(0), body: new Uint8Array(bytes), attributes: null };
    this.runner.submit({ type: 'send', session: name as SessionId, token, destination, message });
  }

  subscribe(name: string, token: number, prefetchMessages = 1000, destination = '/queue/q', subscription = 1): void {
    const windows = { prefetchMessages, prefetchBytes: 1e9, attributes: null, options: null };
    this.runner.submit({ type: 'subscribe', session: name as SessionId, token, subscription, destination, ...windows });
  }

  ack(name: string, token: number, messages: readonly number[], subscription = 1): void {
    const tags = messages.map((message) => this.#messages[message - 2]!);
    const settlement = { subscription, outcome: 'ack' as const, tags };
    this.runner.submit({ type: 'settle', session: name as SessionId, token, settlement });
  }
}
