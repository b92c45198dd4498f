import { defaultPolicy, Replica } from '@lockstep/core';
import { DestinationPattern, splitComposite } from '@lockstep/core';
import { messageFilter } from '@lockstep/stomp-server';
import { SUM, sumOf } from './grammar.ts';
import type {
  BrokerPort,
  DestinationSendStatus,
  Effect,
  Message,
  MessageFilter,
  Request,
  SessionEndpoint,
  Settlement,
} from '@lockstep/core';
import type { LogPosition, SessionId } from '@lockstep/kernel';
import type { SimRandom } from '@lockstep/testkit';
import type { Delivered } from './grammar.ts';

type Requested<T extends Request['type']> = Extract<Request, { type: T }>;
type Answerable = Exclude<
  Request,
  {
    type:
      | 'endSession'
      | 'confirmClient'
      | 'expedite'
      | 'expireQueue'
      | 'beginIndependent'
      | 'drain'
      | 'keep'
      | 'catchUp';
  }
>;

interface Consumer {
  readonly session: SessionId;
  readonly subscription: number;
  readonly destination: string;
  readonly window: number;
  /** For a browser: the messages that it has not received yet. Otherwise null. */
  toBrowse: Message[] | null;
  readonly patterns: readonly (DestinationPattern | undefined)[];
  readonly filter: MessageFilter | null;
  /** Delivered and not settled, by tag. */
  readonly held: Map<number, Message>;
}

interface Client {
  readonly endpoint: SessionEndpoint;
  readonly pending: Answerable[];
  lastToken: number;
  lastSubscription: number;
  /** The client has temporary queues. */
  owns: boolean;
  /** The client has a unique client-id. */
  claims: boolean;
  readonly consumers: Map<number, Consumer>;
  /** Deliveries for ended subscriptions, which the session ignores. */
  readonly late: Effect[];
}

const storeMax = 30;
const SUM_LINE = new RegExp(`^${SUM}:(\\d+)$`, 'm');
const REPLY_LINE = /^reply-to:(.+)$/m;

/**
 * A broker that answers requests late and refuses some at random. It throws if a session requests something that its state does not
 * allow, whatever the client has sent.
 */
export class FuzzBroker implements BrokerPort {
  isAccepting: boolean = true;
  blockedReason: string = 'the fuzzer blocks requests';
  readonly hasQueueLimits = true;
  readonly appliedPosition = 0;
  #isFull = false;
  /** Chance by which a request is refused. */
  refusals = 0;
  /** Returns whether the client lacks permission for a destination. */
  denies: (session: SessionId, destination: string) => boolean = () => false;
  #random: SimRandom;
  readonly #clients = new Map<SessionId, Client>();
  readonly #gone = new Set<SessionId>();
  readonly #waiting = new Set<SessionEndpoint>();
  #store: Message[] = [];
  #position = 0;

  readonly isStarting = false;
  readonly releaseCopies = (): boolean => false;
  readonly checkMemory = (): null => null;
  readonly callWhenMemoryFree = (): void => {};
  readonly isStream = (): boolean => false;
  readonly scheduleDigestOf = (): null => null;
  readonly branches: Replica['branches'] = new Replica().branches;
  readonly recordsBranchParts = false;
  readonly isAtMaster = false;
  readonly separateDurablesOf = (): readonly string[] => [];
  readonly findTemporary = (): undefined => undefined;

  constructor(random: SimRandom) {
    this.#random = random;
  }

  /** The client's unacknowledged messages. */
  delivered(session: SessionId): Delivered[] {
    const list: Delivered[] = [];
    const ids = new Set<string>();
    for (const { subscription, held } of this.#clients.get(session)?.consumers.values() ?? []) {
      for (const { volatileId, position, headerBlock } of held.values()) {
        const replyTo = REPLY_LINE.exec(Buffer.from(headerBlock).toString())?.[1] ?? null;
        const id = volatileId ?? String(position);
        // This guess of the ACK's id is not always right, because the real id depends on which delivery of the message
        // came first.
        const ackId = ids.has(id) ? `${id}.${subscription}` : id;
        ids.add(id);
        list.push({ subscription, id, ackId, replyTo });
      }
    }
    return list;
  }

  has(session: SessionId): boolean {
    return this.#clients.has(session);
  }

  /** Begins a new case with its own random numbers, and without messages of earlier cases. */
  begin(random: SimRandom): void {
    this.#random = random;
    this.#store = [];
    this.#position = 0;
    this.#gone.clear();
    this.#isFull = false;
  }

  policyOf(): typeof defaultPolicy {
    return defaultPolicy;
  }

  durableChange(): 'new' | 'none' | 'replaced' {
    return this.#random.pick(['new', 'none', 'replaced']);
  }

  needsLiteralName(): boolean {
    return this.#random.pick([false, true]);
  }

  attach(session: SessionId, endpoint: SessionEndpoint): void {
    check(!this.#clients.has(session) && !this.#gone.has(session), 'a session attaches only once');
    const numbers = { lastToken: 0, lastSubscription: 0 };
    const rights = { owns: false, claims: false };
    const client = { endpoint, pending: [], ...numbers, ...rights, consumers: new Map(), late: [] };
    this.#clients.set(session, client);
  }

  submit(request: Request): void {
    const client = this.#clients.get(request.session);
    check(client !== undefined, `${request.type} comes from an attached session`);
    if (request.type === 'endSession') {
      this.#clients.delete(request.session);
      this.#gone.add(request.session);
      for (const consumer of client.consumers.values()) this.#putBack(consumer);
      return;
    }
    if (request.type === 'confirmClient' || request.type === 'expedite' || request.type === 'expireQueue') return;
    if (request.type === 'beginIndependent' || request.type === 'drain' || request.type === 'keep') return;
    if (request.type === 'catchUp') return void client.late.push({ type: 'caughtUp', session: request.session });
    check(request.token > client.lastToken, 'tokens ascend');
    client.lastToken = request.token;
    this.#note(client, request);
    client.pending.push(request);
  }

  notifyOutputDrained(): void {}

  callWhenAccepting(endpoint: SessionEndpoint): void {
    this.#waiting.add(endpoint);
  }

  sendStatusOf(): DestinationSendStatus | null {
    return this.#isFull ? { isFull: true, reason: 'the fuzzer reports a full queue' } : null;
  }

  callWhenNotFull(endpoint: SessionEndpoint): void {
    this.#waiting.add(endpoint);
  }

  /** If false, the broker accepts no requests, or its queues are full. */
  accept(accepting: boolean): void {
    this.#isFull = !accepting && this.#random.chance(0.5);
    this.isAccepting = accepting || this.#isFull;
    if (!accepting) return;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const endpoint of waiting) endpoint.resume();
  }

  /** Answers some or all requests, and delivers messages. */
  turn(all: boolean): void {
    for (const client of this.#clients.values()) {
      const effects = [...client.late.splice(0), ...this.#answer(client, all)];
      for (const consumer of client.consumers.values()) this.#serve(consumer, effects);
      const session = client.consumers.values().next().value?.session;
      if (client.claims && session !== undefined && this.#random.chance(0.1))
        effects.push({ type: 'contested', session });
      for (const effect of effects) client.endpoint.handleEffect(effect);
      if (effects.length > 0) client.endpoint.flush();
    }
  }

  /** The broker closes the session, with or without an ERROR. */
  drop(session: SessionId, silently: boolean): void {
    const client = this.#clients.get(session);
    if (client === undefined) return;
    this.#clients.delete(session);
    this.#gone.add(session);
    if (silently) return client.endpoint.abandon();
    client.endpoint.handleEffect({
      type: 'closeSession',
      session,
      code: 'slow-consumer',
      message: 'the fuzzer closes the session',
    });
    client.endpoint.flush();
  }

  #answer(client: Client, all: boolean): Effect[] {
    const count = all ? client.pending.length : this.#random.below(client.pending.length + 1);
    return client.pending.splice(0, count).map(({ session, token }) => {
      const refused = this.refusals > 0 && this.#random.chance(this.refusals);
      const refusal = refused ? ({ code: 'overloaded', message: 'refused by the fuzzer' } as const) : null;
      return { type: 'reply', session, token, refusal };
    });
  }

  #note(client: Client, request: Answerable): void {
    switch (request.type) {
      case 'send':
        check(!this.denies(request.session, request.destination), 'a SEND has write permission');
        return this.#keep(request.destination, request.message);
      case 'declareStream':
        check(!this.denies(request.session, request.destination), 'a SEND that declares a stream has write permission');
        return;
      case 'claim':
        check(request.token === 1, 'the client-id is claimed with the first request');
        client.claims = true;
        return;
      case 'registerOwner':
        check(!client.owns, 'temporary queues are registered once');
        client.owns = true;
        return;
      case 'endDurable':
        check(request.durableName !== '', 'a durable subscription has a name');
        return;
      case 'subscribe':
        return this.#subscribe(client, request);
      case 'unsubscribe': {
        const consumer = client.consumers.get(request.subscription);
        check(consumer !== undefined, 'UNSUBSCRIBE refers to an existing subscription');
        client.consumers.delete(request.subscription);
        for (const [tag, message] of consumer.held) client.late.push(toDelivery(consumer, tag, message, false));
        return this.#putBack(consumer);
      }
      case 'settle':
        return this.#settle(client, request.settlement);
      case 'commit':
        for (const settlement of request.settlements) this.#settle(client, settlement);
        for (const { destination, message } of request.sends) this.#keep(destination, message);
        return;
      case 'askKey':
      case 'claimTemporary':
      case 'deleteTemporary':
      case 'listTemporaries':
      case 'cancelDelayed':
      case 'pull':
        // This broker has no keys, delays no messages, and delivers without a pull.
        return;
    }
  }

  #subscribe(client: Client, request: Requested<'subscribe'>): void {
    const { session, subscription, destination, prefetchMessages, prefetchBytes, attributes, options } = request;
    check(subscription > client.lastSubscription, 'the numbers of subscriptions ascend');
    check(!this.denies(session, destination), 'a SUBSCRIBE has read permission');
    check(prefetchMessages > 0 && prefetchBytes > 0, 'the prefetch window is not empty');
    client.lastSubscription = subscription;
    const isTopic = destination.startsWith('/topic/');
    check(options?.browser !== true || !isTopic, 'only queues are browsed');
    check(isTopic || (options?.durableName ?? null) === null, 'only topics have durable subscriptions');
    const selector = attributes?.selector ?? '';
    client.consumers.set(subscription, {
      session,
      subscription,
      destination,
      window: Math.min(prefetchMessages, 10),
      toBrowse: options?.browser === true ? this.#store.filter((one) => one.destination === destination) : null,
      patterns: splitComposite(destination).map((part) => DestinationPattern.parse(part)),
      // The same filter as in a master.
      filter: selector === '' ? null : messageFilter(selector),
      held: new Map(),
    });
  }

  #settle(client: Client, { subscription, outcome, tags }: Settlement): void {
    const consumer = client.consumers.get(subscription);
    check(consumer !== undefined, 'a settlement refers to an existing subscription');
    const showsProgress = outcome === 'ack' && consumer.held.size > 0;
    check(tags.length > 0 || showsProgress, 'a settlement is empty only to show the progress of a busy consumer');
    for (const tag of tags) check(consumer.held.delete(tag), `message ${tag} is unacknowledged before its settlement`);
  }

  #keep(destination: string, { envelope, headerBlock, body, attributes }: Requested<'send'>['message']): void {
    const lines = Buffer.from(headerBlock).toString('latin1');
    check(lines === '' || /^([^\n:]+:[^\n]*\n)+$/.test(lines), 'a stored header block consists of complete lines');
    const sum = SUM_LINE.exec(lines)?.[1];
    check(sum === undefined || Number(sum) === sumOf(body), 'a body arrives unchanged');
    this.#position++;
    const timestampMs = 1_700_000_000_000;
    const expiresAtMs = (attributes?.ttlMs ?? 0) > 0 ? timestampMs + attributes!.ttlMs : (attributes?.expiresAtMs ?? 0);
    const message = {
      timestampMs,
      envelope,
      headerBlock: new Uint8Array(headerBlock),
      body: new Uint8Array(body),
      deadLetter: null,
      attributes: attributes === null ? null : { ...attributes, ttlMs: 0, expiresAtMs },
    };
    const parts = splitComposite(destination);
    check(new Set(parts).size === parts.length, 'the destinations of a message are unique');
    for (const part of parts) {
      check(/^\/(queue|topic|remote-temp-queue|remote-temp-topic)\/./.test(part), `${part} is a canonical destination`);
      // A message may be in several queues with the same id.
      const volatile = part.startsWith('/topic/') || attributes?.persistence === 'no';
      const position = (volatile ? 0 : this.#position) as LogPosition;
      const volatileId = volatile ? `v1-${this.#position}` : null;
      this.#store.push({ ...message, destination: part, position, volatileId });
      if (this.#store.length > storeMax) this.#store.shift();
    }
  }

  #putBack(consumer: Consumer): void {
    if (consumer.toBrowse === null) this.#store.unshift(...consumer.held.values());
    this.#store.length = Math.min(this.#store.length, storeMax);
  }

  #serve(consumer: Consumer, effects: Effect[]): void {
    if (consumer.toBrowse !== null) return this.#browse(consumer, consumer.toBrowse, effects);
    for (let i = 0; i < this.#store.length && consumer.held.size < consumer.window; i++) {
      const message = this.#store[i]!;
      const { patterns, filter } = consumer;
      if (!patterns.some((pattern) => pattern?.covers(message.destination)) || this.#random.chance(0.3)) continue;
      if (consumer.held.has(tagOf(message)) || filter?.matches(message, false, 1) === false) continue;
      this.#store.splice(i, 1);
      i--;
      this.#give(consumer, message, effects);
    }
  }

  /** Delivers copies of the stored messages within the prefetch window, and then the end of the browse. */
  #browse(consumer: Consumer, toBrowse: Message[], effects: Effect[]): void {
    while (toBrowse.length > 0 && consumer.held.size < consumer.window) {
      const message = toBrowse.shift()!;
      if (consumer.held.has(tagOf(message)) || consumer.filter?.matches(message, false, 1) === false) continue;
      this.#give(consumer, message, effects);
      if (toBrowse.length > 0) continue;
      const { session, subscription, destination } = consumer;
      effects.push({ type: 'browsed', session, subscription, destination });
    }
  }

  #give(consumer: Consumer, message: Message, effects: Effect[]): void {
    const tag = tagOf(message);
    consumer.held.set(tag, message);
    effects.push(toDelivery(consumer, tag, message, this.#random.chance(0.1)));
  }
}

function tagOf({ volatileId, position }: Message): number {
  return volatileId === null ? position : Number(volatileId.slice(3));
}

function toDelivery(consumer: Consumer, tag: number, message: Message, redelivered: boolean): Effect {
  const { session, subscription } = consumer;
  return { type: 'deliver', session, subscription, tag, message, redelivered, deliveryCount: 1 };
}

function check(condition: boolean, what: string): asserts condition {
  if (!condition) throw new Error(`the session broke a rule: ${what}`);
}
