import type { LogPosition } from '@lockstep/kernel';
import { noConsumerAttributes } from '../../src/index.ts';
import type { Effect, Request } from '../../src/index.ts';
import { Cluster } from './cluster.ts';
import type { ClusterNode } from './cluster-node.ts';
import { decoded } from './decoded.ts';
import { LentRequest } from './lent-request.ts';
import { duplicateAgeMs, duplicateIdsMax, Model } from './model.ts';
import { everywhere, newMessage, session as sessionId } from './test-bench.ts';
import { require } from './violation.ts';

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

/** A snapshot that may not have been read yet. */
interface TakenSnapshot {
  readonly chunks: Iterable<Uint8Array>;
  readonly applied: number;
  readonly digest: string;
}

type Delivery = Extract<Effect, { type: 'deliver' }>;

/**
 * Runs steps on a cluster of three nodes with a session each. Each effect is checked by the model.
 * All replicas apply the same commands together, and no message between nodes is lost under one master.
 */
export class World {
  readonly #model = new Model(maxDeliveries);
  readonly #cluster: Cluster;
  /** The wall clock of all nodes. It advances each time that it is read. The monotonic one advances only at the end. */
  #wallMs = 1;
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
    const options = {
      ...everywhere({ maxDeliveries, deadLetterQueue: '/queue/dead' }),
      duplicateIdsMax,
      duplicateAgeMs,
      wallMs: () => ++this.#wallMs,
      servingNodes: () => [],
    };
    const onApplied = (position: number, command: Uint8Array): void => this.#checkApplied(position, command);
    this.#cluster = new Cluster({ options, firstPosition, startMs: 0, onApplied });
    this.#cluster.lead(0);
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
        for (let i = 0; i < step.count; i++) this.#cluster.applyNext();
        return this.#turn(true);
      case 'flush':
        return this.#turn(step.dispatch);
      case 'refuse':
        // Handles the earlier messages before the log begins or stops refusing.
        this.#turn(true);
        this.#cluster.log.refusing = step.refusing;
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
    this.#cluster.log.refusing = false;
    this.#settleDown();
    require(this.#model.inFlight.size === 0, `${[...this.#model.inFlight.keys()].join()} were never settled`);
    for (const [session, asked] of this.#asked)
      require(asked.size === 0, `${session} has had no reply to ${[...asked.keys()].join()}`);
    this.#restore(7);
    // Rejected dead letters become due.
    this.#wallMs += 2000;
    this.#cluster.nowMs += 2000;
    this.#changeMaster(0, 1);
    for (const session of [0, 1, 2]) this.#end({ type: 'end', session, lost: false });
    for (const queue of [0, 1, 2]) {
      this.#subscribe({ type: 'subscribe', session: 0, queue, prefetch: 1e9, bytes: 1e9, rank: 0 });
    }
    this.#settleDown();
    for (const queue of queueNames) {
      const left = this.#model.ready(queue).map(({ body }) => body);
      require(left.length === 0, `${queue} still has ${left.join()}`);
    }
    const depth = this.#cluster.nodes[0]!.broker.status.queues().reduce((sum, status) => sum + status.depth, 0);
    require(depth === [...this.#model.queues.values()].flat().length, `${depth} messages are in the queues`);
    this.#cluster.compareDigests();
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
    this.#cluster.handle(number, lent.request);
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
    if (this.#cluster.log.refusing) return;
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
    while (this.#cluster.applyNext());
    this.#marking = false;
    this.#settleDown();
  }

  #consumer(session: number, which: number) {
    const own = this.#model.consumers.filter((consumer) => consumer.session === this.#session(session));
    return own[which % Math.max(1, own.length)];
  }

  #unsubscribe({ session, which }: Extract<Step, { type: 'unsubscribe' }>): void {
    const consumer = this.#consumer(session, which);
    if (consumer === undefined || this.#cluster.log.refusing) return;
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
    if (this.#cluster.log.refusing) return;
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

  #checkApplied(position: number, command: Uint8Array): void {
    const operation = decoded(command);
    const wrong = operation === null ? null : this.#model.apply(position as LogPosition, operation);
    require(wrong === null, wrong ?? '');
    require(this.#cluster.watcher.effects.length === 0, 'a node without sessions has effects');
    const { live } = this.#model;
    for (const replica of this.#cluster.replicas) this.#checkRecords(replica, live);
  }

  /** The records must always be those of the messages in the model. */
  #checkRecords({ records: { positions } }: ClusterNode, live: readonly number[]): void {
    const missing = live.find((position) => !positions.has(position));
    require(missing === undefined, `the record of ${missing} was released`);
    require(positions.size === live.length, `${positions.size} records are kept for ${live.length} messages`);
  }

  /** Lets the nodes exchange messages until there are none, and checks the result. */
  #turn(dispatch: boolean): void {
    this.#cluster.exchange(dispatch ? 'afterNodes' : 'never');
    this.#takeEffects(dispatch);
    const idle = dispatch && !this.#cluster.log.refusing && !this.#marking ? this.#model.idleQueue() : null;
    require(idle === null, `after a turn ${idle}`);
  }

  #settleDown(): void {
    do this.#turn(true);
    while (this.#cluster.applyNext());
    this.#turn(true);
  }

  /** Checks the deliveries of all nodes in the order of their queues. */
  #takeEffects(dispatch: boolean): void {
    const deliveries: Delivery[] = [];
    for (const effect of this.#cluster.takeEffects()) {
      require(effect.type !== 'closeSession', 'a session was closed');
      if (effect.type === 'deliver') deliveries.push(effect);
      else if (effect.type === 'reply') this.#reply(effect);
    }
    require(dispatch || deliveries.length === 0, 'a message was dispatched while dispatch was not allowed');
    for (const effect of deliveries.sort((a, b) => this.#model.order(a.tag, b.tag))) {
      const wrong = this.#model.deliver(effect, this.#cluster.log.refusing);
      require(wrong === null, wrong ?? '');
    }
  }

  #reply({ session, token, refusal }: Extract<Effect, { type: 'reply' }>): void {
    const bodies = this.#asked.get(session)?.get(token);
    require(bodies !== undefined, `${session} has a reply to ${token}, which it did not ask for`);
    this.#asked.get(session)!.delete(token);
    const lacking = bodies.filter((body) => this.#model.sent.has(body) !== (refusal === null));
    require(lacking.length === 0, `${lacking.join()}: the reply to ${session} does not agree with the queues`);
    const isBehind = refusal?.code === 'behind-refused';
    require(isBehind === this.#behind.has(token), `${session} has the wrong reply to ${token}: ${refusal?.code}`);
  }

  #takeSnapshot(): TakenSnapshot {
    const { broker, applied } = this.#cluster.master;
    return { chunks: broker.replica.snapshot(), applied, digest: broker.replica.digest() };
  }

  /** Restores a new watcher from the last snapshot, in pieces of `cut` bytes. It then applies the later commands. */
  #restore(cut: number): void {
    const { chunks, applied, digest } = this.#snapshot ?? this.#takeSnapshot();
    const { watcher, master } = this.#cluster;
    this.#snapshot = null;
    watcher.restart();
    watcher.restore(inPieces(chunks, cut), applied);
    require(watcher.broker.replica.digest() === digest, 'the restored state differs from that of the snapshot');
    watcher.apply(master.applied - applied);
    this.#checkRecords(watcher, this.#model.live);
    this.#cluster.compareDigests();
  }

  /** See `Cluster.changeMaster`. Sessions keep their messages. */
  #changeMaster(kept: number, to: number): void {
    this.#cluster.log.refusing = false;
    this.#cluster.changeMaster(to, kept);
    this.#cluster.compareDigests();
    this.#turn(true);
  }
}

function* inPieces(chunks: Iterable<Uint8Array>, bytes: number): Iterable<Uint8Array> {
  for (const chunk of chunks) for (let at = 0; at < chunk.length; at += bytes) yield chunk.slice(at, at + bytes);
}
