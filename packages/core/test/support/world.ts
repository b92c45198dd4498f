import { LentRequest } from './lent-request.ts';
import { Broker, defaultBrokerOptions, defaultPolicy, noConsumerAttributes } from '../../src/index.ts';
import type { BrokerEffect, Effect, Request } from '../../src/index.ts';
import type { LogPosition } from '@lockstep/kernel';
import { decoded } from './decoded.ts';
import { duplicateAgeMs, duplicateIdsMax, Model } from './model.ts';
import { readStoredDeliveries, RecordSet, TestLog, newMessage, session as sessionId } from './test-bench.ts';

export type Step =
  | {
      readonly type: 'send';
      readonly session: number;
      readonly queue: number;
      readonly size: number;
      readonly priority: number | null;
      /** 0: none. */
      readonly duplicate: number;
    }
  | {
      readonly type: 'subscribe';
      readonly session: number;
      readonly queue: number;
      readonly prefetch: number;
      readonly bytes: number;
      /** The consumer's priority. */
      readonly rank: number;
    }
  | { readonly type: 'unsubscribe'; readonly session: number; readonly which: number }
  | {
      readonly type: 'settle';
      readonly session: number;
      readonly which: number;
      readonly outcome: number;
      readonly first: number;
      readonly count: number;
      readonly forged: number;
    }
  | {
      readonly type: 'commit';
      readonly session: number;
      readonly which: number;
      readonly sends: readonly number[];
      readonly first: number;
      readonly count: number;
      readonly stale: boolean;
    }
  | { readonly type: 'end'; readonly session: number; readonly lost: boolean }
  | { readonly type: 'apply'; readonly count: number }
  | { readonly type: 'flush'; readonly dispatch: boolean }
  | { readonly type: 'refuse'; readonly refusing: boolean }
  | { readonly type: 'snapshot' }
  | { readonly type: 'restore'; readonly cut: number }
  | { readonly type: 'changeMaster'; readonly kept: number; readonly to: number };

const queueNames = ['/queue/a', '/queue/b', '/queue/dead'];
const outcomes = ['ack', 'requeue', 'dead-letter', 'discard'] as const;
const maxDeliveries = 2;
/** The wall clock of all nodes. It advances each time that it is read. */
let now = 1;
/** The monotonic clock of all nodes, which advances only at the end. */
let waitedMs = 0;
const nodes = ['n0', 'n1', 'n2'];

function newBroker(node: string): Broker {
  const policy = { ...defaultPolicy, maxDeliveries, deadLetterQueue: '/queue/dead' };
  const duplicates = { duplicateIdsMax, duplicateAgeMs };
  return new Broker({
    ...defaultBrokerOptions,
    ...duplicates,
    policyOf: () => policy,
    wallMs: () => ++now,
    monotonicMs: () => waitedMs,
    node,
    run: 'r',
  });
}

/** A snapshot that may not have been read yet. */
interface TakenSnapshot {
  readonly chunks: Iterable<Uint8Array>;
  readonly applied: number;
  readonly digest: string;
}

type Delivery = Extract<Effect, { type: 'deliver' }>;

/**
 * Three nodes with a session each, one of them master, and a replica without sessions. Each effect is checked by the model.
 * All replicas apply the same commands together, and no message between nodes is lost under one master.
 */
export class World {
  readonly #model = new Model(maxDeliveries);
  readonly #log: TestLog;
  readonly #brokers = nodes.map(newBroker);
  #watcher = newBroker('watcher');
  /** The records that each replica refers to. Those of the replica without sessions (`watcher`) come last. */
  readonly #records = [...nodes, 'watcher'].map(() => new RecordSet());
  readonly #effects: BrokerEffect[][] = nodes.map(() => []);
  #master = 0;
  #applied = 0;
  #token = 0;
  #bodies = 0;
  #generation = [0, 0, 0];
  #subscription = 0;
  /** For each session, the tokens without a reply, with the bodies that were sent. */
  readonly #asked = new Map<string, Map<number, readonly string[]>>();
  /** Tokens of transactions. */
  readonly #commits = new Set<number>();
  /** Sessions with a refused transaction, and the tokens of their later messages. */
  readonly #sessionsAfterRefusal = new Set<string>();
  readonly #behind = new Set<number>();
  #snapshot: TakenSnapshot | null = null;
  /** A consumer waits until the log has marked its node for the queue. */
  #marking = false;

  /** `firstPosition`: the first position of the log. */
  constructor(firstPosition: number) {
    this.#log = new TestLog(firstPosition);
    now = 1;
    waitedMs = 0;
    this.#lead(0);
    this.#settleDown();
  }

  run(step: Step): void {
    switch (step.type) {
      case 'send':
        return this.#send(step);
      case 'subscribe':
        return this.#subscribe(step);
      case 'unsubscribe':
        return this.#unsubscribe(step);
      case 'settle':
        return this.#settle(step);
      case 'commit':
        return this.#commit(step);
      case 'end':
        return this.#end(step);
      case 'apply':
        for (let i = 0; i < step.count; i++) this.#applyNext();
        return this.#turn(true);
      case 'flush':
        return this.#turn(step.dispatch);
      case 'refuse':
        // Handles the earlier messages before the log begins or stops refusing.
        this.#turn(true);
        this.#log.refusing = step.refusing;
        return;
      case 'snapshot':
        this.#snapshot = this.#takeSnapshot();
        return;
      case 'restore':
        return this.#restore(step.cut);
      case 'changeMaster':
        return this.#changeMaster(step.kept, step.to);
    }
  }

  /** Completes all requests, and compares the messages that are left with the model. */
  finish(): void {
    this.#log.refusing = false;
    this.#settleDown();
    this.#check(this.#model.inFlight.size === 0, `${[...this.#model.inFlight.keys()].join()} were never settled`);
    for (const [session, asked] of this.#asked)
      this.#check(asked.size === 0, `${session} has had no reply to ${[...asked.keys()].join()}`);
    this.#restore(7);
    // Rejected dead letters become due.
    now += 2000;
    waitedMs += 2000;
    this.#changeMaster(0, 1);
    for (const session of [0, 1, 2]) this.#end({ type: 'end', session, lost: false });
    for (const queue of [0, 1, 2]) {
      this.#subscribe({ type: 'subscribe', session: 0, queue, prefetch: 1e9, bytes: 1e9, rank: 0 });
    }
    this.#settleDown();
    for (const queue of queueNames) {
      const left = this.#model.ready(queue).map(({ body }) => body);
      this.#check(left.length === 0, `${queue} still has ${left.join()}`);
    }
    const depth = this.#brokers[0]!.status.queues().reduce((sum, status) => sum + status.depth, 0);
    this.#check(depth === [...this.#model.queues.values()].flat().length, `${depth} messages are in the queues`);
    this.#compareDigests();
  }

  #check(condition: boolean, message: string): asserts condition {
    if (!condition) throw new Error(message);
  }

  #session(number: number): string {
    return `s${number}-${this.#generation[number]!}`;
  }

  #base(number: number): { readonly session: ReturnType<typeof sessionId>; readonly token: number } {
    return { session: sessionId(this.#session(number)), token: ++this.#token };
  }

  /** Returns a unique body with that much padding. */
  #body(size: number): string {
    return `${++this.#bodies}${'.'.repeat(size)}`;
  }

  /** Makes a request at the session's node. `bodies`: messages that must be in queues when the request is confirmed. */
  #handle(number: number, request: Request, bodies: readonly string[] = []): void {
    if ('token' in request)
      this.#asked.getOrInsertComputed(request.session, () => new Map()).set(request.token, bodies);
    const lent = new LentRequest(request);
    this.#brokers[number]!.edge.handle(lent.request, this.#effects[number]!);
    lent.overwrite();
  }

  #send({ session, queue, size, priority, duplicate }: Extract<Step, { type: 'send' }>): void {
    const body = this.#body(size);
    const destination = queueNames[queue]!;
    const base = this.#base(session);
    if (this.#sessionsAfterRefusal.has(base.session)) this.#behind.add(base.token);
    const duplicateId = duplicate === 0 ? '' : `${duplicate}`;
    const attributes = priority === null && duplicate === 0 ? null : { priority, duplicateId };
    const message = newMessage(body, attributes);
    this.#handle(session, { ...base, type: 'send', destination, message }, [body]);
  }

  /** A SUBSCRIBE waits for the session's earlier requests. They are applied first, so that the model does not have to wait. */
  #subscribe({ session, queue, prefetch, bytes, rank }: Extract<Step, { type: 'subscribe' }>): void {
    if (this.#log.refusing) return;
    this.#settleDown();
    const subscription = ++this.#subscription;
    const destination = queueNames[queue]!;
    const attributes = rank === 0 ? null : { ...noConsumerAttributes, priority: rank };
    const windows = { prefetchMessages: prefetch, prefetchBytes: bytes, attributes, options: null };
    this.#handle(session, { ...this.#base(session), type: 'subscribe', subscription, destination, ...windows });
    const consumer = { session: this.#session(session), subscription, queue: destination, rank, held: [] };
    this.#model.consumers.push({ ...consumer, messagesMax: prefetch, bytesMax: bytes, newest: new Map() });
    this.#marking = true;
    do this.#turn(true);
    while (this.#applyNext());
    this.#marking = false;
    this.#settleDown();
  }

  #consumer(session: number, which: number) {
    const own = this.#model.consumers.filter((consumer) => consumer.session === this.#session(session));
    return own[which % Math.max(1, own.length)];
  }

  #unsubscribe({ session, which }: Extract<Step, { type: 'unsubscribe' }>): void {
    const consumer = this.#consumer(session, which);
    if (consumer === undefined || this.#log.refusing) return;
    this.#settleDown();
    const { subscription } = consumer;
    this.#handle(session, { ...this.#base(session), type: 'unsubscribe', subscription });
    this.#model.leave(consumer.session, subscription, false);
  }

  #settle({ session, which, outcome, first, count, forged }: Extract<Step, { type: 'settle' }>): void {
    const consumer = this.#consumer(session, which);
    if (consumer === undefined) return;
    const tags = consumer.held.slice(first, first + count).map(({ position }) => position);
    // Tags that are unknown, repeated or invalid are ignored.
    const asked = [...tags, forged, ...tags.slice(0, 1), -forged, forged + 0.5, NaN];
    const name = outcomes[outcome]!;
    for (const tag of asked) this.#model.beginSettling(consumer.session, consumer.subscription, tag, name);
    const settlement = { subscription: consumer.subscription, outcome: name, tags: asked };
    this.#handle(session, { ...this.#base(session), type: 'settle', settlement });
  }

  #commit({ session, which, sends, first, count, stale }: Extract<Step, { type: 'commit' }>): void {
    const consumer = this.#consumer(session, which);
    const tags = consumer?.held.slice(first, first + count).map(({ position }) => position) ?? [];
    if (stale) tags.push(tags[0] ?? 1);
    const bodies = sends.map((queue) => this.#body(queue));
    const refused = consumer !== undefined && new Set(tags).size + Number(tags[0] === 1) < tags.length;
    const messages = sends.map((queue, i) => ({
      destination: queueNames[queue]!,
      message: newMessage(bodies[i]!, i % 2 === 0 ? null : { priority: 5, duplicateId: `${i}` }),
    }));
    const settlements =
      consumer === undefined ? [] : [{ subscription: consumer.subscription, outcome: 'ack' as const, tags }];
    const base = this.#base(session);
    this.#commits.add(base.token);
    this.#handle(session, { ...base, type: 'commit', sends: messages, settlements }, bodies);
    if (this.#sessionsAfterRefusal.has(base.session)) {
      this.#behind.add(base.token);
      return;
    }
    if (consumer === undefined) return;
    const held = new Set(consumer.held.map(({ position }) => position));
    if (refused || !tags.every((tag) => held.has(tag))) {
      this.#sessionsAfterRefusal.add(base.session);
      return;
    }
    for (const tag of tags) this.#model.beginSettling(consumer.session, consumer.subscription, tag, 'ack');
  }

  #end({ session, lost }: Extract<Step, { type: 'end' }>): void {
    if (this.#log.refusing) return;
    const name = this.#session(session);
    // If the session has a COMMIT in flight, the COMMIT is completed first. Otherwise the session's consumers would
    // exist until the transaction is decided, and the master could still deliver messages to them.
    const inDoubt = [...(this.#asked.get(name)?.keys() ?? [])].some((token) => this.#commits.has(token));
    if (inDoubt) this.#settleDown();
    // These effects are from before the end of the session.
    this.#takeEffects(false);
    for (const { session: of, subscription } of this.#model.consumers) {
      if (of === name) this.#model.leave(of, subscription, lost);
    }
    this.#handle(session, { type: 'endSession', session: sessionId(name), how: lost ? 'lost' : 'clean' });
    this.#asked.delete(name);
    this.#generation[session]!++;
  }

  /** Applies the next command to all replicas. */
  #applyNext(): boolean {
    const command = this.#log.commands[this.#applied];
    if (command === undefined) return false;
    this.#applied++;
    const { bytes } = command;
    const position = command.position as LogPosition;
    const operation = decoded(bytes);
    const wrong = operation === null ? null : this.#model.apply(position, operation);
    this.#check(wrong === null, wrong ?? '');
    for (const [index, broker] of this.#brokers.entries()) {
      broker.apply(position, bytes, this.#records[index]!, this.#effects[index]!);
    }
    const effects: BrokerEffect[] = [];
    this.#watcher.apply(position, bytes, this.#records.at(-1)!, effects);
    this.#check(effects.length === 0, 'a node without sessions has effects');
    const { live } = this.#model;
    for (const { positions } of this.#records) this.#checkRecords(positions, live);
    return true;
  }

  /** The records must always be those of the messages in the model. */
  #checkRecords(positions: ReadonlySet<number>, live: readonly number[]): void {
    const missing = live.find((position) => !positions.has(position));
    this.#check(missing === undefined, `the record of ${missing} was released`);
    this.#check(positions.size === live.length, `${positions.size} records are kept for ${live.length} messages`);
  }

  /** Lets the nodes exchange messages until there are none. */
  #turn(dispatch: boolean): void {
    const master = this.#brokers[this.#master]!;
    for (let quiet = false; !quiet;) {
      quiet = true;
      for (const [index, broker] of this.#brokers.entries()) {
        broker.beginTurn();
        broker.flush(this.#effects[index]!, false);
        for (const message of broker.edge.takeMessages()) {
          quiet = false;
          this.#check(
            master.master!.handleNodeMessage(nodes[index]!, message),
            `${nodes[index]} sent an invalid message`,
          );
        }
      }
      // The master gets the nodes' messages first, so that it dispatches nothing to a consumer that has left.
      master.flush(this.#effects[this.#master]!, dispatch);
      for (const [node, messages] of master.master!.takeMessages()) {
        const index = nodes.indexOf(node);
        for (const message of messages) this.#brokers[index]!.edge.handleMasterMessage(message, this.#effects[index]!);
        quiet = false;
      }
    }
    this.#takeEffects(dispatch);
    const idle = dispatch && !this.#log.refusing && !this.#marking ? this.#model.idleQueue() : null;
    this.#check(idle === null, `after a turn ${idle}`);
  }

  #settleDown(): void {
    do this.#turn(true);
    while (this.#applyNext());
    this.#turn(true);
  }

  /** Checks the deliveries of all nodes in the order of their queues. */
  #takeEffects(dispatch: boolean): void {
    const recordAt = (position: number): Uint8Array => this.#log.record(position)!;
    const deliveries: Delivery[] = [];
    for (const [index, effects] of this.#effects.entries()) {
      for (const effect of readStoredDeliveries(this.#brokers[index]!, effects, recordAt)) {
        this.#check(effect.type !== 'closeSession', 'a session was closed');
        if (effect.type === 'deliver') deliveries.push(effect);
        else if (effect.type === 'reply') this.#reply(effect);
      }
      effects.length = 0;
    }
    this.#check(dispatch || deliveries.length === 0, 'a message was dispatched while dispatch was not allowed');
    for (const effect of deliveries.sort((a, b) => this.#model.order(a.tag, b.tag))) {
      const wrong = this.#model.deliver(effect, this.#log.refusing);
      this.#check(wrong === null, wrong ?? '');
    }
  }

  #reply({ session, token, refusal }: Extract<Effect, { type: 'reply' }>): void {
    const bodies = this.#asked.get(session)?.get(token);
    this.#check(bodies !== undefined, `${session} has a reply to ${token}, which it did not ask for`);
    this.#asked.get(session)!.delete(token);
    const lacking = bodies.filter((body) => this.#model.sent.has(body) !== (refusal === null));
    this.#check(lacking.length === 0, `${lacking.join()}: the reply to ${session} does not agree with the queues`);
    const isBehind = refusal?.code === 'behind-refused';
    this.#check(isBehind === this.#behind.has(token), `${session} has the wrong reply to ${token}: ${refusal?.code}`);
  }

  #takeSnapshot(): TakenSnapshot {
    const broker = this.#brokers[this.#master]!;
    return { chunks: broker.replica.snapshot(), applied: this.#applied, digest: broker.replica.digest() };
  }

  /** Restores a new replica from the last snapshot, in pieces of `cut` bytes. It then applies the later commands. */
  #restore(cut: number): void {
    const { chunks, applied, digest } = this.#snapshot ?? this.#takeSnapshot();
    this.#snapshot = null;
    const replica = newBroker('watcher');
    const records = new RecordSet();
    const restore = replica.restore((position) => records.retain(position));
    for (const chunk of chunks) {
      for (let at = 0; at < chunk.length; at += cut) restore.write(chunk.slice(at, at + cut));
    }
    restore.finish([]);
    this.#check(replica.replica.digest() === digest, 'the restored state differs from that of the snapshot');
    for (const { position, bytes } of this.#log.commands.slice(applied, this.#applied)) {
      replica.apply(position as LogPosition, bytes, records, []);
    }
    this.#checkRecords(records.positions, this.#model.live);
    this.#watcher = replica;
    this.#records[this.#records.length - 1] = records;
    this.#compareDigests();
  }

  #compareDigests(): void {
    const digests = new Set([...this.#brokers, this.#watcher].map((replica) => replica.replica.digest()));
    this.#check(digests.size === 1, `the replicas differ: ${[...digests].join()}`);
  }

  /** Starts a new mastership. The first `kept` commands in flight are committed, and the others are lost. Sessions keep their messages. */
  #changeMaster(kept: number, to: number): void {
    this.#brokers[this.#master]!.resign();
    for (const [index, broker] of this.#brokers.entries()) broker.edge.detach(this.#effects[index]!);
    for (let i = 0; i < kept; i++) this.#applyNext();
    this.#log.truncate(this.#applied);
    this.#log.refusing = false;
    this.#lead((this.#master + to) % nodes.length);
    this.#compareDigests();
    this.#turn(true);
  }

  #lead(index: number): void {
    this.#master = index;
    const master = this.#brokers[index]!;
    master.startMastership(this.#log);
    master.master!.setWindow(1 << 26, '');
    for (const [i, broker] of this.#brokers.entries()) broker.edge.attach(this.#effects[i]!);
  }
}
