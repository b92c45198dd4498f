import type { Frame } from '@lockstep/stomp-server/codec';

import { History } from '../../history/history.ts';
import { idOf } from '../sim-workload.ts';
import type { ProducerScript } from '../sim-workload.ts';
import { numberOf, duplicateIdHeader, startProducer } from './feature.ts';
import type { Feature, FeatureContext } from './feature.ts';
import { FeatureConsumer } from './feature-consumer.ts';

/** Runs are shorter than the longest lifetime, although clocks jump by more. */
const lifetimesMs = [150, 600, 2500, 3_600_000] as const;

function lifetimeOf(id: string): number {
  return lifetimesMs[numberOf(id) % lifetimesMs.length]!;
}

/**
 * Messages with short lifetimes and slow consumers, so that many messages expire. `ExpiryWatch` checks that no expired
 * message is delivered. This feature checks that messages with a long lifetime arrive, whatever the nodes' clocks show.
 */
export class Expiry implements Feature {
  readonly histories: readonly History[] = [new History({ isUnique: true })];
  readonly #consumers: readonly FeatureConsumer[];
  readonly #producer: ProducerScript;
  readonly #received = new Set<string>();
  /**
   * Messages that must arrive, with the number of time jumps before each was sent. After another jump, the
   * broker's time is unknown.
   */
  readonly #expected = new Map<string, number>();
  readonly #timeJumps: () => number;

  constructor(context: FeatureContext) {
    this.#timeJumps = context.timeJumps;
    const [history] = this.histories as [History];
    const destination = '/queue/passing';
    const check = (frame: Frame): null => {
      this.#received.add(idOf(frame));
      return null;
    };
    this.#consumers = ['passing1', 'passing2'].map((name) => {
      const consumerOptions = { headers: [['prefetch-count', '1']], holdMs: [0, 100, 900], check } as const;
      return FeatureConsumer.start(context, name, { destination, history, ...consumerOptions });
    });
    const headersOf = (id: string): (readonly [string, string])[] => [
      duplicateIdHeader(id),
      ['ttl', String(lifetimeOf(id))],
    ];
    const expectations = {
      sent: (id: string) => {
        history.sent(id);
        if (lifetimeOf(id) === lifetimesMs.at(-1) && !this.#expected.has(id))
          this.#expected.set(id, context.timeJumps());
      },
      confirmed: () => {},
    };
    this.#producer = startProducer(context, 'passing', { destination, history: expectations, headersOf });
  }

  close(): void {
    for (const consumer of this.#consumers) consumer.isDraining = true;
    this.#producer.close();
  }

  get missing(): string | null {
    if (!this.#producer.done) return 'the producer of expiring messages still waits for receipts';
    for (const [id, timeJumps] of this.#expected)
      if (!this.#received.has(id) && timeJumps === this.#timeJumps())
        return `${id}, with a lifetime of an hour, has not arrived`;
    return null;
  }

  get errors(): readonly string[] {
    return [...this.#producer.errors, ...this.#consumers.flatMap(({ errors }) => errors)];
  }

  get seen(): Readonly<Record<string, number>> {
    return { 'expired messages': this.#producer.sent - this.#received.size };
  }
}
