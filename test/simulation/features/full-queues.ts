import type { Frame } from '@lockstep/stomp-server/codec';

import { History } from '../../history/history.ts';
import type { SimClient } from '../sim-client.ts';
import { idOf } from '../sim-workload.ts';
import type { ProducerScript } from '../sim-workload.ts';
import { combineHistories, duplicateIdHeader, startProducer } from './feature.ts';
import type { Feature, FeatureContext } from './feature.ts';
import { FeatureConsumer } from './feature-consumer.ts';

const sourceQueue = '/queue/wide';
const fullQueue = '/queue/narrow';

/**
 * Consumers that forward all messages to a queue that is usually full. Their SENDs wait in the broker while their ACKs
 * are processed. Each message must arrive in the second queue exactly once.
 */
export class FullQueues implements Feature {
  readonly histories: readonly History[] = [
    new History({ isUnique: true }),
    new History({ isUnique: true, isUnordered: true }),
  ];
  readonly #producer: ProducerScript;
  readonly #consumers: readonly FeatureConsumer[];
  readonly #waiting = new Map<string, readonly [string, string]>();
  #throttled = 0;
  #frames = 0;

  constructor(context: FeatureContext) {
    const [sourceHistory, fullQueueHistory] = this.histories as [History, History];
    const workers = ['worker1', 'worker2'].map((name) =>
      FeatureConsumer.start(context, name, {
        destination: sourceQueue,
        history: sourceHistory,
        settle: (client, frame) => this.#forward(client, frame),
        onReceipt: (client, frame) => this.#forwarded(client, frame),
      }),
    );
    const holdMs = [20, 100, 250];
    const sink = FeatureConsumer.start(context, 'sink', {
      destination: fullQueue,
      history: fullQueueHistory,
      isOnlyConsumer: true,
      holdMs,
      headers: [['prefetch-count', '1']],
    });
    this.#consumers = [...workers, sink];
    const headersOf = (id: string): [readonly [string, string]] => [duplicateIdHeader(id)];
    this.#producer = startProducer(context, 'wide', {
      destination: sourceQueue,
      history: combineHistories(this.histories),
      headersOf,
      messages: 100,
    });
  }

  #forward(client: SimClient, frame: Frame): boolean {
    const id = idOf(frame);
    const receipt = `passed${++this.#frames}`;
    this.#waiting.set(receipt, ['id', frame.header('ack') ?? '']);
    client.send('SEND', [['destination', fullQueue], duplicateIdHeader(id), ['receipt', receipt]], id);
    return true;
  }

  #forwarded(client: SimClient, frame: Frame): void {
    if (frame.header('throttled') !== undefined) this.#throttled++;
    const receipt = frame.header('receipt-id') ?? '';
    const ack = this.#waiting.get(receipt);
    this.#waiting.delete(receipt);
    if (ack !== undefined) client.send('ACK', [ack]);
  }

  close(): void {
    for (const consumer of this.#consumers) consumer.isDraining = true;
    this.#producer.close();
  }

  get missing(): string | null {
    if (!this.#producer.done) return 'the producer for forwarding consumers still waits for receipts';
    return this.histories.every(({ isComplete }) => isComplete) ? null : 'a message has not passed the full queue';
  }

  get errors(): readonly string[] {
    return [...this.#producer.errors, ...this.#consumers.flatMap(({ errors }) => errors)];
  }

  get seen(): Readonly<Record<string, number>> {
    return { 'SENDs to a full queue': this.#throttled };
  }
}
