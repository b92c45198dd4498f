import { History } from '../../history/history.ts';
import type { ProducerScript } from '../sim-workload.ts';
import { combineHistories, duplicateIdHeader, startProducer } from './feature.ts';
import type { Feature, FeatureContext } from './feature.ts';
import { FeatureConsumer } from './feature-consumer.ts';

const queues = ['/queue/both.a', '/queue/both.b'] as const;

/** SENDs to two queues. Each message must arrive in both or in neither. */
export class CompositeSends implements Feature {
  readonly histories: readonly History[] = queues.map(() => new History({ isUnique: true }));
  readonly #consumers: readonly FeatureConsumer[];
  readonly #producer: ProducerScript;
  /** The ids of the messages received from each queue. */
  readonly #received = queues.map(() => new Set<string>());

  constructor(context: FeatureContext) {
    this.#consumers = queues.map((destination, i) =>
      FeatureConsumer.start(context, `both${i + 1}`, {
        destination,
        history: this.histories[i]!,
        isOnlyConsumer: true,
        transactions: true,
        check: (frame) => {
          this.#received[i]!.add(frame.header('message-id') ?? '');
          return null;
        },
      }),
    );
    const headersOf = (id: string): [readonly [string, string]] => [duplicateIdHeader(id)];
    this.#producer = startProducer(context, 'both', {
      destination: queues.join(),
      history: combineHistories(this.histories),
      headersOf,
    });
  }

  close(): void {
    for (const consumer of this.#consumers) consumer.isDraining = true;
    this.#producer.close();
  }

  get missing(): string | null {
    if (!this.#producer.done) return 'the producer for two queues still waits for receipts';
    return this.histories.every(({ isComplete }) => isComplete) ? null : 'one of two queues lacks a message';
  }

  get errors(): readonly string[] {
    const [a, b] = this.#received as [Set<string>, Set<string>];
    const unmatched = [...a, ...b].filter((id) => !a.has(id) || !b.has(id));
    const problems = unmatched.map((id) => `message ${id} arrived in only one of two queues`);
    return [...problems, ...this.#producer.errors, ...this.#consumers.flatMap(({ errors }) => errors)];
  }

  get seen(): Readonly<Record<string, number>> {
    return { 'messages in several queues': this.#received[0]!.size };
  }
}
