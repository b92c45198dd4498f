/** Rounds in which consumers with `ack:auto` end in different ways, to check which messages they lose. */
import { setTimeout as pause } from 'node:timers/promises';

import { until } from '../../harness/index.ts';
import type { SimRandom } from '../../harness/index.ts';

import { monotonicMs } from '../timed-history.ts';
import { AutoConsumer } from './auto-consumer.ts';
import type { ClientContext } from './connection.ts';
import type { Source } from './consumer.ts';
import { Producer } from './producer.ts';

/** Queues whose names begin like this hold one message, and further SENDs wait. */
export const fullQueuePrefix = '/queue/chaos-full.';

/** The number of messages that are sent while a consumer ends, and again after its end. */
const burst = 8;

/** What a consumer can do after its first message. */
interface Round {
  readonly consumer: AutoConsumer;
  /** Waits for a random time between `fromMs` and `toMs`. */
  readonly wait: (fromMs: number, toMs: number) => Promise<void>;
  /** Starts a burst of messages to the consumer's queue. */
  readonly send: () => void;
  /** Makes the consumer send more than a queue holds, so that its node reads no further frames from it. */
  readonly block: () => void;
}

interface Ending {
  /** The consumer stops reading after its first message. */
  readonly stalls: boolean;
  readonly act: (round: Round) => Promise<void>;
}

const endings = {
  disconnects: {
    stalls: false,
    act: async ({ consumer, wait, send }) => {
      await wait(0, 1500);
      send();
      await wait(0, 30);
      consumer.disconnect();
      await consumer.readToEnd();
    },
  },
  'stalls and disconnects': {
    stalls: true,
    act: async ({ consumer, wait, send }) => {
      await wait(0, 1000);
      consumer.disconnect();
      send();
      // Often longer than a node waits for a client that has disconnected.
      await wait(2500, 4500);
      await consumer.readToEnd();
    },
  },
  'sends a Close frame and closes late': {
    stalls: true,
    act: async ({ consumer, wait, send }) => {
      await wait(0, 500);
      consumer.sendCloseFrame();
      send();
      await wait(1000, 4000);
      await consumer.readToEnd();
    },
  },
  dies: {
    stalls: false,
    act: async ({ consumer, wait, send }) => {
      send();
      await wait(0, 30);
      await consumer.die();
    },
  },
  'stalls and dies': {
    stalls: true,
    act: async ({ consumer, wait, send }) => {
      send();
      await wait(1000, 3000);
      await consumer.die();
    },
  },
  'dies while its SENDs wait': {
    stalls: false,
    act: async ({ consumer, wait, block }) => {
      block();
      await wait(500, 1500);
      await consumer.die();
    },
  },
} as const satisfies Readonly<Record<string, Ending>>;

type EndingName = keyof typeof endings;

/** A series of rounds, one at a time. */
interface Lane {
  readonly name: string;
  /** The lane plays these kinds of rounds in turn. */
  readonly rounds: readonly { readonly ending: EndingName; readonly isWebSocket: boolean }[];
  /** The messages that wait for the consumer. */
  readonly backlog: number;
  /** The messages that are sent after the consumer has got its first message. They reach its socket a few at a time. */
  readonly following: number;
  readonly bodyBytes: number;
  /** The rest after a round, in multiples of the workload's pace. */
  readonly restPaces: number;
}

function roundsOf(isWebSocket: boolean, stallingOnly: boolean): Lane['rounds'] {
  return (Object.keys(endings) as EndingName[])
    .filter((ending) => isWebSocket || ending !== 'sends a Close frame and closes late')
    .filter((ending) => !stallingOnly || endings[ending].stalls)
    .map((ending) => ({ ending, isWebSocket }));
}

const lanes: readonly Lane[] = [
  { name: 'stream', rounds: roundsOf(false, false), backlog: 20, following: 0, bodyBytes: 100, restPaces: 0 },
  { name: 'web', rounds: roundsOf(true, false), backlog: 20, following: 0, bodyBytes: 100, restPaces: 0 },
  // The backlog is twice as much as a socket's buffers hold, so that the node itself keeps a part of it.
  {
    name: 'large',
    rounds: [...roundsOf(false, true), ...roundsOf(true, true)],
    backlog: 24,
    following: 88,
    bodyBytes: 64 * 1024,
    restPaces: 60,
  },
];

export interface AutoRoundsOptions {
  /** Makes the names of queues unique. */
  readonly run: string;
  /** The time between two messages of the workload's producers. */
  readonly paceMs: number;
  readonly random: SimRandom;
  /**
   * Is called with the queue of a consumer that has ended. It must consume the remaining messages, with
   * acknowledgements.
   */
  readonly collect: (source: Source) => void;
}

/**
 * Consumers with `ack:auto` that end in order, stall and die. Each has a queue of its own, so that every missing message
 * belongs to one connection.
 */
export class AutoRounds {
  readonly #context: ClientContext;
  readonly #options: AutoRoundsOptions;
  readonly #stopping = new AbortController();
  readonly #clients = new Set<Producer | AutoConsumer>();
  #runningLanes = lanes.length;
  #hasLeft = false;

  constructor(context: ClientContext, options: AutoRoundsOptions) {
    [this.#context, this.#options] = [context, options];
    for (const lane of lanes)
      void this.#runLane(lane, options.random.fork(lane.name))
        .catch((error: Error) => {
          if (!this.#hasLeft) context.history.add({ type: 'unavailable', reason: error.message });
        })
        .finally(() => this.#runningLanes--);
  }

  /** The running rounds end without further waits, and no new ones begin. */
  stop(): void {
    this.#stopping.abort();
  }

  get isDone(): boolean {
    return this.#runningLanes === 0;
  }

  leave(): void {
    this.#hasLeft = true;
    this.stop();
    for (const client of this.#clients) client.leave();
  }

  async #wait(ms: number): Promise<void> {
    await pause(ms, undefined, { signal: this.#stopping.signal }).catch(() => undefined);
  }

  async #runLane(lane: Lane, random: SimRandom): Promise<void> {
    for (let turn = random.below(lane.rounds.length); !this.#stopping.signal.aborted; turn++) {
      await this.#runRound(lane, turn, random);
      await this.#wait(lane.restPaces * this.#options.paceMs);
    }
  }

  async #runRound(
    { name, rounds, backlog, following, bodyBytes }: Lane,
    turn: number,
    random: SimRandom,
  ): Promise<void> {
    const context = this.#context;
    const { ending, isWebSocket } = rounds[turn % rounds.length]!;
    const { stalls, act } = endings[ending];
    const channel = `auto.${name}.${turn}`;
    const source = { channel, destination: `/queue/chaos-${this.#options.run}-${channel}` };
    const plan = { name: channel, first: random.below(context.places.length), ...source };
    const producer = new Producer(context, { ...plan, paceMs: 0, isUnique: true, bodyBytes });
    const first = random.below(context.places.length);
    const consumer = new AutoConsumer(context, { ...plan, first, isWebSocket, stalls });
    this.#clients.add(producer).add(consumer);
    const store = async (count: number): Promise<void> => {
      producer.stop(count);
      await until(`the receipts of ${channel}`, () => producer.isDone || this.#hasLeft);
    };
    const sources = [source];
    await store(backlog);
    await consumer.subscribe();
    await store(following);
    await act({
      consumer,
      wait: async (fromMs, toMs) => this.#wait(fromMs + random.below(toMs - fromMs)),
      send: () => producer.stop(burst),
      block: () => sources.push(this.#block(consumer, channel)),
    });
    const endMs = monotonicMs();
    await store(burst);
    const isSecure = context.dialect.tls !== undefined;
    const transport = isWebSocket ? (isSecure ? 'WSS' : 'WebSocket') : isSecure ? 'TLS' : 'TCP';
    const what = `${transport}, ${ending}`;
    context.history.add({ type: 'autoEnded', consumer: channel, channel, what, bodyBytes, end: consumer.end }, endMs);
    producer.leave();
    for (const client of [producer, consumer]) this.#clients.delete(client);
    if (!this.#hasLeft) for (const one of sources) this.#options.collect(one);
  }

  #block(consumer: AutoConsumer, round: string): Source {
    const channel = `full.${round}`;
    const destination = `${fullQueuePrefix}${this.#options.run}-${round}`;
    for (let i = 0; i < 4; i++) {
      const id = `${channel}-${i}`;
      this.#context.history.add({ type: 'sent', id, channel });
      consumer.say(`SEND\ndestination:${destination}\n\n${id}\0`);
    }
    return { channel, destination };
  }
}
