import type { Frame } from '@lockstep/stomp-server/codec';
import type { SimRandom } from '@lockstep/testkit';

import type { ClientScript, SimClient } from '../sim-client.ts';
import { idOf } from '../sim-workload.ts';
import { duplicateIdHeader, startClient } from './feature.ts';
import type { Feature, FeatureContext } from './feature.ts';

type Header = readonly [string, string];

const plainTopic = '/topic/plain.passing';
/** This topic has a durable subscription, so its messages are stored. */
const keptTopic = '/topic/plain.kept';
/** A transaction that also sends to this queue goes through the log. */
const queue = '/queue/beside-topics';

interface SentMessage {
  readonly id: string;
  readonly topic: string;
  readonly isRed: boolean;
  /** The publisher's connection on which it was first sent. */
  readonly connection: string;
  readonly sentAt: number;
  /** Infinity: it has no RECEIPT. */
  receiptAt: number;
  /** It was sent again with its `duplicate-id`. */
  isRepeated: boolean;
  /** Its `message-id`; empty: it has not arrived. */
  messageId: string;
}

/** All sent messages, and the order of the clients' events. */
class Ledger {
  readonly messages = new Map<string, SentMessage>();
  readonly errors: string[] = [];
  #time = 0;

  now(): number {
    return ++this.#time;
  }
}

/** Sends with and without receipts, also in transactions. Repeats messages with a `duplicate-id` until their RECEIPT. */
class Publisher implements ClientScript {
  isStopped = false;
  readonly #name: string;
  readonly #context: FeatureContext;
  readonly #ledger: Ledger;
  readonly #random: SimRandom;
  /** The share of messages that are stored. */
  readonly #storedShare: number;
  readonly #unanswered = new Map<string, { readonly message: SentMessage; readonly hasDuplicateId: boolean }>();
  #connections = 0;
  #isConnected = false;
  #sent = 0;

  constructor(name: string, context: FeatureContext, ledger: Ledger, storedShare: number) {
    this.#name = name;
    this.#context = context;
    this.#ledger = ledger;
    this.#random = context.random.fork(name);
    this.#storedShare = storedShare;
  }

  get isDone(): boolean {
    return this.#unanswered.size === 0;
  }

  connected(client: SimClient): void {
    this.#isConnected = true;
    for (const { message } of this.#unanswered.values()) {
      message.isRepeated = true;
      const headers = [duplicateIdHeader(message.id)];
      if (/[13579]$/.test(message.id)) this.#commit(client, message, headers, false);
      else this.#send(client, message, [...headers, ['receipt', message.id]]);
    }
    if (++this.#connections === 1) this.#publish(client, this.#random.pick([40, 250]));
  }

  frame(_client: SimClient, frame: Frame): void {
    if (frame.command === 'ERROR') this.#ledger.errors.push(`${this.#name}: ${frame.header('message')}`);
    const id = frame.header('receipt-id') ?? '';
    const request = frame.command === 'RECEIPT' ? this.#unanswered.get(id) : undefined;
    if (request === undefined) return;
    request.message.receiptAt = this.#ledger.now();
    this.#unanswered.delete(id);
  }

  disconnected(): void {
    this.#isConnected = false;
    for (const [id, { hasDuplicateId }] of this.#unanswered) if (!hasDuplicateId) this.#unanswered.delete(id);
  }

  #publish(client: SimClient, paceMs: number): void {
    if (this.isStopped) return;
    if (this.#isConnected) this.#sendNew(client);
    this.#context.clients.clock.setTimer(this.#random.between(0, 2 * paceMs), () => this.#publish(client, paceMs));
  }

  #sendNew(client: SimClient): void {
    const random = this.#random;
    const id = `${this.#name}-${++this.#sent}`;
    const message: SentMessage = {
      id,
      topic: random.chance(this.#storedShare) ? keptTopic : plainTopic,
      isRed: random.chance(0.5),
      connection: `${this.#name} ${this.#connections}`,
      sentAt: this.#ledger.now(),
      receiptAt: Infinity,
      isRepeated: false,
      messageId: '',
    };
    this.#ledger.messages.set(id, message);
    if (random.chance(0.3)) return this.#send(client, message, []);
    const hasDuplicateId = random.chance(this.#storedShare);
    const headers = hasDuplicateId ? [duplicateIdHeader(id)] : [];
    this.#unanswered.set(id, { message, hasDuplicateId });
    if (random.chance(0.8)) return this.#send(client, message, [...headers, ['receipt', id]]);
    this.#commit(client, message, headers, true);
  }

  #commit(client: SimClient, message: SentMessage, headers: readonly Header[], sendsToQueue: boolean): void {
    const { id } = message;
    const transaction: Header = ['transaction', id];
    client.send('BEGIN', [transaction]);
    if (sendsToQueue) client.send('SEND', [['destination', queue], transaction], id);
    this.#send(client, message, [...headers, transaction]);
    client.send('COMMIT', [transaction, ['receipt', id]]);
  }

  #send(client: SimClient, { id, topic, isRed }: SentMessage, headers: readonly Header[]): void {
    client.send('SEND', [['destination', topic], ['colour', isRed ? 'red' : 'blue'], ...headers], id);
  }
}

/**
 * A plain subscriber. A message may arrive again on its next connection, with the same `message-id`: the publisher's
 * node repeats the message to a new master, which cannot know that a subscription on another node belongs to the same
 * client.
 */
class Subscriber implements ClientScript {
  received = 0;
  /** ERRORs that say that messages may be missing. */
  told = 0;
  readonly #name: string;
  readonly #ledger: Ledger;
  readonly #headers: readonly Header[];
  readonly #wants: (message: SentMessage) => boolean;
  /** Time of the RECEIPT of SUBSCRIBE on this connection; Infinity: there is none. */
  #subscribedAt = Infinity;
  readonly #arrived = new Set<SentMessage>();
  /** When the last arrived message was sent, by connection of a publisher. */
  readonly #lastOf = new Map<string, number>();

  constructor(name: string, ledger: Ledger, headers: readonly Header[], wants: (message: SentMessage) => boolean) {
    this.#name = name;
    this.#ledger = ledger;
    this.#headers = headers;
    this.#wants = wants;
  }

  /** A message with a RECEIPT that the open subscription lacks. */
  get lacking(): string | null {
    return this.#findLacking(({ receiptAt }) => receiptAt < Infinity);
  }

  connected(client: SimClient): void {
    client.send('SUBSCRIBE', [['id', '0'], ['receipt', 'subscribed'], ...this.#headers]);
  }

  frame(_client: SimClient, frame: Frame): void {
    if (frame.command === 'RECEIPT') this.#subscribedAt = this.#ledger.now();
    else if (frame.command === 'MESSAGE') this.#check(idOf(frame), frame.header('message-id') ?? '');
    else if (frame.header('message')?.includes('may have missed messages') === true) this.told++;
    else this.#report(frame.header('message') ?? '');
  }

  /** No message may be missing before one that has arrived, whether it has a RECEIPT or not. */
  disconnected(): void {
    const lastSentAt = Math.max(0, ...this.#lastOf.values());
    const skipped = this.#findLacking(
      ({ connection, sentAt, receiptAt }) => receiptAt < lastSentAt || sentAt < (this.#lastOf.get(connection) ?? 0),
    );
    if (skipped !== null) this.#report(`${skipped} was skipped`);
    this.#subscribedAt = Infinity;
    this.#arrived.clear();
    this.#lastOf.clear();
  }

  #findLacking(isDue: (message: SentMessage) => boolean): string | null {
    for (const message of this.#ledger.messages.values()) {
      const isOwed = message.sentAt > this.#subscribedAt && this.#wants(message);
      if (isOwed && !this.#arrived.has(message) && isDue(message)) return message.id;
    }
    return null;
  }

  #check(id: string, messageId: string): void {
    this.received++;
    const message = this.#ledger.messages.get(id);
    if (message === undefined || !this.#wants(message)) return this.#report(`${id} was not sent to it`);
    const isAgain = this.#arrived.has(message);
    this.#arrived.add(message);
    // The duplicate of a message in a transaction may reach plain subscribers.
    if (message.isRepeated) return;
    if (isAgain) this.#report(`${id} arrived twice`);
    if (message.sentAt < (this.#lastOf.get(message.connection) ?? 0)) this.#report(`${id} arrived after a later one`);
    this.#lastOf.set(message.connection, message.sentAt);
    message.messageId ||= messageId;
    // Below level 3, a new master forwards a stored message without its position.
    if (message.messageId !== messageId) this.#report(`${id} arrived as ${message.messageId} and as ${messageId}`);
  }

  #report(error: string): void {
    this.#ledger.errors.push(`${this.#name}: ${error}`);
  }
}

/** Empties the queue and the durable subscription. */
const drain: ClientScript = {
  connected(client) {
    const durable: readonly Header[] = [
      ['durable', 'true'],
      ['auto-delete', 'false'],
    ];
    client.send('SUBSCRIBE', [
      ['id', 'queue'],
      ['destination', queue],
    ]);
    client.send('SUBSCRIBE', [['id', 'kept'], ['destination', keptTopic], ...durable]);
  },
  frame() {},
  disconnected() {},
};

/**
 * A topic message with a RECEIPT reaches every subscription that was open before it was sent, or that subscription
 * ends. On each connection, messages arrive once and in their publisher's order.
 */
export class PlainSubscribers implements Feature {
  readonly histories: readonly [] = [];
  readonly #ledger = new Ledger();
  readonly #publishers: readonly Publisher[];
  readonly #subscribers: readonly Subscriber[];

  constructor(context: FeatureContext) {
    const publish = (name: string, storedShare: number): Publisher =>
      startClient(context, name, new Publisher(name, context, this.#ledger, storedShare));
    const subscribe = (name: string, headers: readonly Header[], wants: (message: SentMessage) => boolean) =>
      startClient(context, name, new Subscriber(name, this.#ledger, headers, wants));
    const all: Header = ['destination', '/topic/plain.>'];
    this.#publishers = [publish('t1', 0), publish('t2', context.random.pick([0, 0.1, 0.6]))];
    this.#subscribers = [
      subscribe('by name', [['destination', plainTopic]], ({ topic }) => topic === plainTopic),
      subscribe('by wildcard', [all], () => true),
      subscribe('by selector', [all, ['selector', "colour = 'red'"]], ({ isRed }) => isRed),
    ];
    startClient(context, 'topic drain', drain);
  }

  close(): void {
    for (const publisher of this.#publishers) publisher.isStopped = true;
  }

  get missing(): string | null {
    if (!this.#publishers.every(({ isDone }) => isDone)) return 'a topic publisher still waits for receipts';
    for (const { lacking } of this.#subscribers)
      if (lacking !== null) return `${lacking} has a RECEIPT, and has not reached an open subscription`;
    return null;
  }

  get errors(): readonly string[] {
    for (const subscriber of this.#subscribers) subscriber.disconnected();
    return this.#ledger.errors;
  }

  get seen(): Readonly<Record<string, number>> {
    return {
      'topic messages': this.#subscribers.reduce((sum, { received }) => sum + received, 0),
      'topic subscribers told of missed messages': this.#subscribers.reduce((sum, { told }) => sum + told, 0),
    };
  }
}
