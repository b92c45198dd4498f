import { History } from '../../history/history.ts';
import type { ProducerScript } from '../sim-workload.ts';
import { duplicateIdHeader, startProducer } from './feature.ts';
import type { Feature, FeatureContext } from './feature.ts';
import { FeatureConsumer } from './feature-consumer.ts';
import { LateWorker } from './late-workers.ts';

/**
 * Consumers with an `ack-timeout` that never settle some of their messages. Other consumers must get these messages.
 * Two more workers acknowledge late.
 */
export class AckTimeouts implements Feature {
  readonly histories: readonly History[] = [new History({ isUnique: true })];
  readonly #consumers: readonly FeatureConsumer[];
  readonly #producer: ProducerScript;
  readonly #workers: readonly LateWorker[];
  #ignored = 0;

  constructor(context: FeatureContext) {
    const [history] = this.histories as [History];
    const destination = '/queue/overdue';
    this.#consumers = ['overdue1', 'overdue2'].map((name) => {
      const random = context.random.fork(`${name} forgets`);
      const consumer = FeatureConsumer.start(context, name, {
        destination,
        history,
        headers: [
          ['ack-timeout', '900'],
          ['prefetch-count', random.pick(['1', '5'])],
        ],
        settle: () => {
          if (consumer.isDraining || !random.chance(0.15)) return false;
          this.#ignored++;
          return true;
        },
      });
      return consumer;
    });
    const headersOf = (id: string): [readonly [string, string]] => [duplicateIdHeader(id)];
    this.#producer = startProducer(context, 'overdue', { destination, history, headersOf, messages: 80 });
    this.#workers = [new LateWorker(context, 'reconnects'), new LateWorker(context, 'is slow')];
  }

  close(): void {
    for (const consumer of this.#consumers) consumer.isDraining = true;
    this.#producer.close();
    for (const worker of this.#workers) worker.close();
  }

  get missing(): string | null {
    if (!this.#producer.done) return 'the producer for consumers with an ack-timeout still waits for receipts';
    if (!this.histories[0]!.isComplete) return 'a message that a consumer ignored has not been delivered again';
    return this.#workers.flatMap(({ missing }) => missing ?? []).join('; ') || null;
  }

  get errors(): readonly string[] {
    return [this.#producer, ...this.#consumers, ...this.#workers].flatMap(({ errors }) => errors);
  }

  get seen(): Readonly<Record<string, number>> {
    const lateAcks = this.#workers.reduce((sum, worker) => sum + worker.lateAcks, 0);
    return { 'messages without an ACK before the ack-timeout': this.#ignored, 'late cumulative ACKs': lateAcks };
  }
}
