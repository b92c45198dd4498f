import type { Frame } from '@lockstep/stomp-server/codec';
import type { SimRandom } from '@lockstep/testkit';

import { checkReaders, ReaderHistory } from '../../harness/stream-checker.ts';
import type { ClientScript, SimClient } from '../sim-client.ts';
import { idOf, ProducerScript } from '../sim-workload.ts';
import { duplicateIdHeader, numberOf, startClient } from './feature.ts';
import type { Feature, FeatureContext } from './feature.ts';
import { roomTopics, shortRoom } from './policies.ts';

const queue = '/queue/history';
const declaration = ['x-queue-type', 'stream'] as const;

function destinationOf(id: string): string {
  if (id.startsWith('event')) return queue;
  return [shortRoom, '/topic/room.a', shortRoom, '/topic/room.b'][numberOf(id) % 4]!;
}

/** Leaves now and then, and resumes at any node behind its last message. */
class Reader implements ClientScript {
  readonly history: ReaderHistory;
  readonly errors: string[] = [];
  resumptions = 0;
  /** The chance that the reader leaves after a message. */
  restlessness: number;
  readonly #destination: string;
  readonly #start: string;
  readonly #random: SimRandom;
  readonly #sent: ReadonlySet<string>;
  #isLeaving = false;

  constructor(name: string, destination: string, start: string, random: SimRandom, sent: ReadonlySet<string>) {
    this.#sent = sent;
    const isWanted = (to: string): boolean => (destination === roomTopics ? to !== queue : to === destination);
    this.history = new ReaderHistory(name, (id) => isWanted(destinationOf(id)));
    this.#destination = destination;
    this.#start = start;
    this.#random = random;
    this.restlessness = random.pick([0, 0.05, 0.3]);
  }

  connected(client: SimClient): void {
    const { next } = this.history;
    this.#isLeaving = false;
    if (next !== null) this.resumptions++;
    client.send('SUBSCRIBE', [
      ['id', '0'],
      ['destination', this.#destination],
      ['x-stream-offset', next === null ? this.#start : `offset=${next}`],
      ['ack', 'client'],
      ['prefetch-count', this.#random.pick(['1', '3', '100'])],
      ['receipt', 'subscribed'],
      ...(this.#destination === queue ? [declaration] : []),
    ]);
  }

  frame(client: SimClient, frame: Frame): void {
    const offset = Number(frame.header('x-stream-offset'));
    if (this.#isLeaving) return;
    if (this.history.start === null && this.#destination === roomTopics) this.history.earlier = new Set(this.#sent);
    if (frame.command === 'RECEIPT') this.history.start ??= offset;
    else if (frame.command === 'ERROR') this.errors.push(`${this.history.name}: ${frame.header('message')}`);
    if (frame.command !== 'MESSAGE') return;
    this.history.deliveries.push({ offset, id: idOf(frame), isGap: frame.header('gap') === 'true' });
    this.#isLeaving = this.#random.chance(this.restlessness);
    if (this.#isLeaving) client.drop(this.#random.pick([0, 0, 300, 3000]));
    else client.send('ACK', [['id', frame.header('ack')!]]);
  }

  disconnected(): void {}
}

/**
 * A stream and a pattern of topics, with messages in and outside of transactions. Each reader gets every message once and
 * in order, or `gap:true`, although it resumes at other nodes.
 */
export class Streams implements Feature {
  readonly histories: readonly [] = [];
  readonly #context: FeatureContext;
  readonly #sent = new Set<string>();
  readonly #receipted = new Set<string>();
  readonly #producers: ProducerScript[] = [];
  readonly #readers: Reader[] = [];
  /** These readers read everything after the last message was sent. */
  #lateReaders: readonly Reader[] = [];

  constructor(context: FeatureContext) {
    this.#context = context;
    this.#start();
  }

  close(): void {
    for (const producer of this.#producers) producer.close();
    for (const reader of this.#readers) reader.restlessness = 0;
  }

  get missing(): string | null {
    if (this.#producers.length === 0) return null;
    if (!this.#producers.every(({ done }) => done)) return 'a producer of a stream still waits for receipts';
    if (this.#lateReaders.length === 0) {
      this.#lateReaders = [queue, roomTopics].map((destination) =>
        this.#read(`late ${destination}`, destination, 'first'),
      );
      for (const reader of this.#lateReaders) reader.restlessness = 0;
    }
    const late = this.#lateReaders.flatMap(({ history }) => history.deliveries);
    const found = new Set(late.map(({ id }) => id));
    const lacking = [...this.#receipted].find((id) => !found.has(id) && destinationOf(id) !== shortRoom);
    if (lacking !== undefined) return `${lacking} has a RECEIPT, and is not in its stream`;
    const behind = this.#readers.find(({ history: { next, wants } }) =>
      late.some(({ offset, id }) => wants(id) && offset >= (next ?? 0)),
    );
    return behind === undefined ? null : `${behind.history.name} has not reached the end of its stream`;
  }

  get errors(): readonly string[] {
    const histories = this.#readers.map(({ history }) => history);
    return [
      ...[...this.#producers, ...this.#readers].flatMap(({ errors }) => errors),
      ...checkReaders(histories, (id) => destinationOf(id) === shortRoom),
      ...this.#lateReaders.flatMap(({ history }) => findDisorder(history)),
    ];
  }

  get seen(): Readonly<Record<string, number>> {
    const deliveries = this.#readers.flatMap(({ history }) => history.deliveries);
    return {
      'stream messages': deliveries.length,
      'stream gaps': deliveries.filter(({ isGap }) => isGap).length,
      'resumed readers': this.#readers.reduce((sum, { resumptions }) => sum + resumptions, 0),
    };
  }

  #start(): void {
    const context = this.#context;
    const { clock } = context.clients;
    for (const name of ['event1', 'event2', 'chat1', 'chat2']) {
      const random = context.random.fork(name);
      const pace = { window: random.pick([1, 4, 10]), paceMs: Math.max(40, context.paceMs), messages: 100 };
      const history = {
        sent: (id: string) => void this.#sent.add(id),
        confirmed: (id: string) => void this.#receipted.add(id),
      };
      const headersOf = (id: string) => [duplicateIdHeader(id), ...(destinationOf(id) === queue ? [declaration] : [])];
      const sending = { name, destination: queue, destinationOf, headersOf, history };
      const fills = random.pick([[0], [0, 3000]]);
      this.#producers.push(
        startClient(context, name, new ProducerScript({ ...sending, ...pace, random, clock, fills })),
      );
    }
    for (const destination of [queue, roomTopics, shortRoom, '/topic/room.a'])
      this.#read(`reader of ${destination}`, destination, context.random.pick(['first', 'next', 'last']));
  }

  #read(name: string, destination: string, start: string): Reader {
    const reader = new Reader(name, destination, start, this.#context.random.fork(name), this.#sent);
    this.#readers.push(startClient(this.#context, name, reader));
    return reader;
  }
}

/** Each producer's messages are in their stream once and in its order. */
function findDisorder({ name, deliveries }: ReaderHistory): string[] {
  const last = new Map<string, number>();
  return deliveries.flatMap(({ id }) => {
    const producer = id.slice(0, id.lastIndexOf('-'));
    const before = last.get(producer) ?? -1;
    last.set(producer, numberOf(id));
    return numberOf(id) > before ? [] : [`${name} got ${id} after number ${before}`];
  });
}
