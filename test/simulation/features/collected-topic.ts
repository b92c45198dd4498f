import { History } from '../../history/history.ts';
import type { ProducerScript } from '../sim-workload.ts';
import { combineHistories, startProducer } from './feature.ts';
import type { Feature, FeatureContext } from './feature.ts';
import { FeatureConsumer } from './feature-consumer.ts';

/**
 * A topic with three subscribers that get all messages even if they are disconnected for a time, by durable
 * subscriptions or by the queues of a virtual topic. Each must get each message once, in its producer's order, whatever
 * node it returns to.
 */
export class CollectedTopic implements Feature {
  readonly histories: readonly History[] = [new History(), new History(), new History()];
  readonly #consumers: readonly FeatureConsumer[];
  #producers: readonly ProducerScript[] | null = null;
  #closed = false;

  constructor(context: FeatureContext, kind: 'durable' | 'virtual') {
    const topic = kind === 'durable' ? '/topic/kept.all' : '/topic/VirtualTopic.kept';
    const begin = (): void => {
      // Messages that were published before a subscription are not for its subscriber.
      if (this.#closed || this.#producers !== null || !this.#consumers.every(({ subscribed }) => subscribed)) return;
      const send = { destination: topic, history: combineHistories(this.histories) };
      this.#producers = ['k1', 'k2'].map((name) => startProducer(context, `${kind}${name}`, send));
    };
    this.#consumers = this.histories.map((history, i) => {
      const name = `${kind}${i + 1}`;
      const by =
        kind === 'durable' ? durable(topic, name, i) : { destination: `/queue/Consumer.${name}.VirtualTopic.kept` };
      const common = { history, isOnlyConsumer: true, transactions: true, onSubscribed: begin };
      return FeatureConsumer.start(context, name, { ...common, ...by });
    });
  }

  close(): void {
    this.#closed = true;
    for (const consumer of this.#consumers) consumer.isDraining = true;
    for (const producer of this.#producers ?? []) producer.close();
  }

  get missing(): string | null {
    if (this.#producers?.every(({ done }) => done) === false) return 'a publisher still waits for receipts';
    return this.histories.every(({ isComplete }) => isComplete) ? null : 'a durable subscriber lacks a message';
  }

  get errors(): readonly string[] {
    return [...this.#consumers, ...(this.#producers ?? [])].flatMap(({ errors }) => errors);
  }

  get seen(): Readonly<Record<string, number>> {
    return {
      'reconnects of durable subscribers': this.#consumers.reduce((sum, { reconnects }) => sum + reconnects, 0),
    };
  }
}

/**
 * Options of a durable subscription, with RabbitMQ's headers for the first subscriber and ActiveMQ's for the others.
 */
function durable(
  destination: string,
  name: string,
  i: number,
): Pick<ConstructorParameters<typeof FeatureConsumer>[2], 'destination' | 'headers' | 'connectHeaders'> {
  if (i === 0)
    return {
      destination,
      headers: [
        ['durable', 'true'],
        ['auto-delete', 'false'],
      ],
    };
  return { destination, headers: [['activemq.subscriptionName', 'kept']], connectHeaders: [['client-id', name]] };
}
