import { isDurableQueue } from '@lockstep/kernel';
import type { ClientCommand, Frame } from '@lockstep/stomp-server/codec';
import type { SimProcess, SimRandom } from '@lockstep/testkit';

import { bodyText, SimClient } from '../sim-client.ts';
import { startLinked } from './drill.ts';
import { Ledger } from './ledger.ts';
import type { Channel, Delivery, Fact, SentMessage, Subscription } from './ledger.ts';
import type { SiteNode, TwoSites } from './two-sites.ts';

type Headers = Readonly<Record<string, string>>;

const declaration = { 'x-queue-type': 'stream' };
const news = '/topic/news';
const twice = { AMQ_SCHEDULED_DELAY: '10', AMQ_SCHEDULED_PERIOD: '1500', AMQ_SCHEDULED_REPEAT: '1' };

/** The consumers of `consumed` and `rejected` run all the time. The others come at the end. */
const channels = {
  kept: { destination: '/queue/kept', kind: 'queue' },
  consumed: { destination: '/queue/consumed', kind: 'queue' },
  rejected: { destination: '/queue/rejected1,/queue/rejected2', kind: 'queue', copies: 2 },
  stream: { destination: '/queue/stream', kind: 'stream', headers: declaration },
  delayed: { destination: '/queue/stream', kind: 'stream', headers: { ...declaration, AMQ_SCHEDULED_DELAY: '300' } },
  repeated: { destination: '/queue/repeated', kind: 'queue', copies: 2, headers: twice },
  newest: { destination: '/queue/newest', kind: 'last value' },
  history: { destination: '/topic/history', kind: 'stream' },
  last: { destination: '/topic/last', kind: 'last value' },
  news: { destination: news, kind: 'subscriptions' },
  laterNews: { destination: news, kind: 'subscriptions', headers: { AMQ_SCHEDULED_DELAY: '400' } },
} as const satisfies Record<string, Channel>;

/** The consumer of the queue runs at the linked broker. The topic's messages wait in a stream there. */
const linkedChannels = {
  queue: { destination: '/queue/linked', kind: 'linked' },
  topic: { destination: '/topic/linked', kind: 'linked', headers: { persistent: 'true' } },
} as const satisfies Record<string, Channel>;
const linkedBroker = [{ host: 'far', port: 61613 }];

/** The producer tries another node after this time without a RECEIPT. */
const patienceMs = 600;

/** Clients that know both sites. Each seed uses some of the channels, and tells the ledger what they see. */
export class SiteClients {
  readonly ledger: Ledger = new Ledger();
  isSending = true;
  readonly hasLink: boolean;
  readonly #sites: TwoSites;
  readonly #random: SimRandom;
  readonly #process: SimProcess;
  readonly #host: string;
  readonly #channels: readonly Channel[];
  /** Without duplicate ids, the producer sends nothing again. */
  readonly #hasDuplicateIds: boolean;
  readonly #transactionChance: number;
  /** Messages and transactions without a RECEIPT, by the number of their first message. */
  readonly #unconfirmed = new Map<number, readonly SentMessage[]>();
  /** For each era, the highest commit index so far. */
  readonly #commitIndexes: number[] = [];
  #producerEra: number | null = null;
  #waitsSinceMs = 0;

  constructor(sites: TwoSites, random: SimRandom, hasLink = false) {
    this.hasLink = hasLink;
    this.#sites = sites;
    this.#random = random;
    this.#process = sites.world.host('clients').start();
    this.#host = hasLink ? 'sim' : random.pick(['sim', 'sim', 'shop']);
    const all: readonly Channel[] = Object.values(channels);
    const own = new Set(Array.from({ length: 1 + random.below(4) }, () => random.pick(all)));
    this.#channels = [...own, ...(hasLink ? Object.values(linkedChannels) : [])];
    this.#hasDuplicateIds = random.chance(0.5);
    this.#transactionChance = random.pick([0, 0.3, 1]);
  }

  get isAnswered(): boolean {
    return this.#unconfirmed.size === 0;
  }

  /** Whether the clients have created schedules, whose messages enter queues at times of their own. */
  get hasJobs(): boolean {
    return this.#channels.some(({ headers = {} }) => 'AMQ_SCHEDULED_DELAY' in headers);
  }

  get #hasSubscriptions(): boolean {
    return this.#channels.some(({ kind }) => kind === 'subscriptions');
  }

  /** The highest commit index of the present era. Read it before a site is lost, whose nodes know it best. */
  get commitIndex(): number {
    const { era } = this.ledger;
    const known = this.#sites.active.map(({ node }) => node?.log.raft?.commitIndex ?? 0);
    return (this.#commitIndexes[era] = Math.max(this.#commitIndexes[era] ?? 0, ...known));
  }

  async start(): Promise<void> {
    // A delayed message needs its stream to exist.
    if (this.#uses(channels.delayed))
      await this.#request('SUBSCRIBE', { destination: channels.stream.destination, ...declaration });
    if (this.#hasSubscriptions) for (let i = 0; i < 2; i++) await this.#subscribe();
    if (this.#uses(channels.consumed)) this.#consume(channels.consumed.destination);
    if (this.#uses(channels.rejected)) this.#reject();
    if (this.hasLink) await this.#link();
    this.#produce();
  }

  /** Ends when all standby members know what the linked broker wants. */
  async #link(): Promise<void> {
    const sites = this.#sites;
    const { queue, topic } = linkedChannels;
    await startLinked({ sites }, 'far', [queue.destination, topic.destination]);
    const durable = { destination: topic.destination, 'activemq.subscriptionName': 'demand' };
    const subscribe = (client: SimClient): void => client.send('SUBSCRIBE', Object.entries({ id: '0', ...durable }));
    this.#connect('demand', subscribe, () => {}, undefined, linkedBroker);
    this.#consume(queue.destination, {}, '', linkedBroker);
    const knowsTopic = ({ node, witness }: SiteNode): boolean =>
      witness ||
      [...node!.broker.replica.state.links.interests.all()].some(
        ({ destination }) => destination === topic.destination,
      );
    await sites.until('the demand of the linked broker', () => sites.all.every(knowsTopic));
    const last = this.commitIndex;
    await sites.until('the disks to have it', () =>
      sites.all.every(({ node }) => node!.log.raft!.persistedIndex >= last),
    );
  }

  /** Sometimes begins, repeats, changes or ends a durable subscription, or moves the dead letters. Needs a site that serves. */
  async act(): Promise<void> {
    const { subscriptions } = this.ledger;
    const open = subscriptions.filter(({ created, ended }) => ended === null && created.state === 'kept');
    const undone = subscriptions.findLast(({ created, ended }) => ended === null && created.state === 'saved');
    if (undone !== undefined && this.#random.chance(0.5)) return this.#subscribeAgain(undone);
    if (this.#hasSubscriptions && this.#random.chance(0.7)) {
      if (open.length === 0 || this.#random.chance(0.5)) return this.#watch(await this.#subscribe());
      if (this.#random.chance(0.5)) return this.#watch(await this.#subscribe(this.#random.pick(open)));
      const subscription = Object.assign(this.#random.pick(open), { ended: 'asked' as Fact | 'asked' });
      const { name } = subscription;
      subscription.ended = await this.#request('UNSUBSCRIBE', { 'activemq.subscriptionName': name }, name);
    }
    if (!this.#uses(channels.rejected) || this.#random.chance(0.5)) return;
    const mark = this.#host === 'shop' ? '@shop' : '';
    const move = { type: 'move', queue: `/queue${mark}/ActiveMQ.DLQ`, to: `/queue${mark}/moved` } as const;
    void this.#sites.master?.services.queueAdmin.carryOut({ ...move, selector: null, count: null });
  }

  /** The consumers of the subscriptions that a disaster has undone come back. */
  async returnToSubscriptions(): Promise<void> {
    for (const one of this.ledger.subscriptions) if (one.created.wasUndone) await this.#subscribeAgain(one);
  }

  /** Reads everything that the broker has, and compares it with the ledger. */
  async finish(): Promise<void> {
    const sites = this.#sites;
    const { ledger } = this;
    this.isSending = false;
    await sites.until('all receipts', () => this.isAnswered && sites.master !== null);
    const existing = sites.master!.broker.replica.boundQueues().filter(isDurableQueue);
    const later = this.#uses(channels.rejected) ? ['/queue/moved'] : [];
    for (const channel of [channels.repeated, channels.newest])
      if (this.#uses(channel)) later.push(channel.destination);
    for (const queue of [channels.kept.destination, '/queue/ActiveMQ.DLQ', ...later]) this.#consume(queue);
    for (const { name, headers } of ledger.subscriptions) this.#consume(news, headers, name);
    const count = (areStreams: boolean): number => {
      const { replica } = sites.master!.broker;
      const messages = [...replica.messages()].filter((one) => replica.isStream(one.destination) === areStreams);
      return messages.length + replica.pendingCopies;
    };
    await sites.until('empty queues', () => sites.master !== null && count(false) === 0);
    await sites.pass(60);
    const { deliveries } = ledger.counts;
    const streams = this.#channels.filter((one) => one.kind === 'stream' || one === channels.last);
    for (const [destination, { headers }] of new Map(streams.map((one) => [one.destination, one])))
      this.#consume(destination, { 'x-stream-offset': 'first', ...(headers && declaration) });
    // A stream may still be trimmed to its limits.
    await sites.until('the streams to be read', () => ledger.counts.deliveries >= deliveries + count(true));
    if (this.hasLink) {
      this.#consume(linkedChannels.topic.destination, { 'x-stream-offset': 'first' }, '', linkedBroker);
      // The check names the messages that do not come.
      const untilMs = sites.world.simulation.nowMs + 40_000;
      await sites.until('the linked broker', () => ledger.hasAllLinked || sites.world.simulation.nowMs > untilMs);
    }
    ledger.check(existing);
  }

  #uses(channel: Channel): boolean {
    return this.#channels.includes(channel);
  }

  #confirm(era: number, low: number): Fact {
    const high = era === this.ledger.era ? this.commitIndex : this.#commitIndexes[era]!;
    return this.ledger.confirm({ era, low, high, atMs: this.#process.clock.wallMs() });
  }

  /** `frame` gets the era in which the connection was made. */
  #connect(
    clientId: string | null,
    connected: (client: SimClient) => void,
    frame: (client: SimClient, frame: Frame, era: number) => void,
    disconnected = (): void => {},
    addresses = this.#sites.addresses,
  ): SimClient {
    let era = 0;
    const script = {
      connectHeaders: clientId === null ? [] : [['client-id', clientId] as const],
      connected: (client: SimClient) => {
        era = this.ledger.era;
        connected(client);
      },
      frame: (client: SimClient, received: Frame) => frame(client, received, era),
      disconnected,
    };
    return new SimClient(clientId ?? 'client', this.#process, addresses, script, this.#host);
  }

  /** Repeats a frame until it has a RECEIPT. */
  async #request(command: ClientCommand, headers: Headers, clientId: string | null = null): Promise<Fact> {
    const low = this.commitIndex;
    const facts: Fact[] = [];
    const client = this.#connect(
      clientId,
      (open) => open.send(command, Object.entries({ id: '0', ack: 'client', receipt: 'r', ...headers })),
      (_client, frame, era) => {
        if (frame.command === 'RECEIPT') facts.push(this.#confirm(era, low));
      },
    );
    await this.#sites.until(`the RECEIPT of ${command}`, () => facts.length > 0);
    client.stop();
    return facts[0]!;
  }

  async #subscribe(changed: Subscription | null = null): Promise<Subscription> {
    const { subscriptions, messages } = this.ledger;
    const i = changed === null ? subscriptions.length : subscriptions.indexOf(changed);
    const name = `s${i}x`;
    const unique = `other${this.ledger.counts.receipts}`;
    const changes = [{ selector: `${unique} IS NULL` }, { destination: `${news},/topic/${unique}` }];
    const headers = {
      destination: news,
      'activemq.subscriptionName': name,
      ...(changed && this.#random.pick(changes)),
    };
    const created = await this.#request('SUBSCRIBE', headers, name);
    const overlapping = changed?.overlapping ?? new Set();
    subscriptions[i] = { name, headers, created, after: messages.length, ended: null, seen: new Map(), overlapping };
    return subscriptions[i];
  }

  /** Subscribes again, as a consumer does that has failed over to a site without its subscription. */
  async #subscribeAgain({ name, headers, overlapping }: Subscription): Promise<void> {
    const open = [...this.#unconfirmed.values()].flat();
    await this.#request('SUBSCRIBE', headers, name);
    for (const { number, isResent } of open) if (isResent) overlapping.add(number);
  }

  /** Receives the messages of a subscription for a while, and acknowledges none. */
  async #watch({ name, headers, created, seen }: Subscription): Promise<void> {
    const client = this.#connect(
      name,
      (open) => open.send('SUBSCRIBE', Object.entries({ id: '0', ack: 'client', ...headers })),
      (_client, frame, era) => {
        if (frame.command !== 'MESSAGE') return;
        const { number, low } = this.ledger.messages[Number(bodyText(frame).split(' ')[0])]!;
        seen.set(number, this.#confirm(era, Math.min(low, created.low)));
      },
    );
    await this.#sites.pass(300);
    client.stop();
  }

  #produce(): void {
    const { clock } = this.#process;
    const [paceMs, windowMax] = [this.#random.pick([40, 80]), this.#random.pick([4, 30])];
    const producer = this.#connect(
      null,
      (client) => {
        this.#producerEra = this.ledger.era;
        this.#waitsSinceMs = clock.monotonicMs();
        for (const messages of this.#unconfirmed.values()) {
          for (const message of messages) message.isResent = true;
          this.#send(client, messages);
        }
      },
      (_client, frame, era) => {
        const number = Number(frame.header('receipt-id'));
        const messages = frame.command === 'RECEIPT' ? this.#unconfirmed.get(number) : undefined;
        if (messages === undefined) return;
        this.#unconfirmed.delete(number);
        this.#waitsSinceMs = clock.monotonicMs();
        const fact = this.#confirm(era, messages[0]!.low);
        for (const message of messages) message.confirmed = fact;
      },
      () => {
        this.#producerEra = null;
        if (!this.#hasDuplicateIds) this.#unconfirmed.clear();
      },
    );
    const sendNext = (): void => {
      // A producer that waits for RECEIPTs has more and more to send.
      clock.setTimer(this.#unconfirmed.size > 2 ? paceMs / 4 : paceMs, sendNext);
      if (this.#producerEra === null) return;
      if (this.isAnswered) this.#waitsSinceMs = clock.monotonicMs();
      else if (clock.monotonicMs() - this.#waitsSinceMs > patienceMs) return producer.drop();
      if (!this.isSending || this.#unconfirmed.size >= windowMax) return;
      const length = this.#random.chance(this.#transactionChance) ? 2 + this.#random.below(2) : 1;
      const low = this.commitIndex;
      const messages = Array.from({ length }, () => this.ledger.send(this.#random.pick(this.#channels), low));
      this.#unconfirmed.set(messages[0]!.number, messages);
      this.#send(producer, messages);
    };
    sendNext();
  }

  /** Several messages are a transaction. */
  #send(client: SimClient, messages: readonly SentMessage[]): void {
    const receipt = `${messages[0]!.number}`;
    const transaction = { transaction: receipt };
    if (messages.length > 1) client.send('BEGIN', Object.entries(transaction));
    for (const { number, channel } of messages) {
      const headers = {
        destination: channel.destination,
        ...channel.headers,
        ...(this.#hasDuplicateIds && { 'duplicate-id': `m${number}` }),
        ...(messages.length > 1 ? transaction : { receipt }),
      };
      client.send('SEND', Object.entries(headers), `${number} ${'x'.repeat(200)}`);
    }
    if (messages.length > 1) client.send('COMMIT', Object.entries({ ...transaction, receipt }));
  }

  #consume(destination: string, headers: Headers = {}, subscription = '', addresses = this.#sites.addresses): void {
    const deliveries: (readonly [Delivery, low: number])[] = [];
    this.#connect(
      subscription || null,
      (client) =>
        client.send('SUBSCRIBE', Object.entries({ id: '0', destination, ack: 'client-individual', ...headers })),
      (client, frame, era) => {
        if (frame.command === 'RECEIPT' && addresses !== linkedBroker) {
          const [delivery, low] = deliveries[Number(frame.header('receipt-id'))]!;
          delivery.acknowledged = this.#confirm(era, low);
        }
        if (frame.command !== 'MESSAGE') return;
        const delivery = {
          number: Number(bodyText(frame).split(' ')[0]),
          subscription,
          destination,
          id: frame.header('message-id')!,
          era,
          isMarked: frame.header('redelivered') === 'true',
          acknowledged: null,
        };
        this.ledger.deliver(delivery);
        client.send('ACK', Object.entries({ id: frame.header('ack')!, receipt: `${deliveries.length}` }));
        deliveries.push([delivery, this.commitIndex]);
      },
      undefined,
      addresses,
    );
  }

  /** Makes dead letters of both messages of each SEND, so that the second one needs a copy of the record. */
  #reject(): void {
    this.#connect(
      null,
      (client) => {
        for (const destination of channels.rejected.destination.split(','))
          client.send('SUBSCRIBE', Object.entries({ id: destination, destination, ack: 'client-individual' }));
      },
      (client, frame) => {
        if (frame.command === 'MESSAGE') client.send('NACK', [['id', frame.header('ack')!]]);
      },
    );
  }
}
