import { Consumer, TimedHistory, judge, Producer } from '@lockstep/test/chaos';
import type { ClientContext, Verdict } from '@lockstep/test/chaos';

export const permanentQueue = '/queue/endurance-permanent';

/**
 * A queue that is never empty, and whose messages wait for minutes. Compaction must keep them while it removes all others. The two
 * clients stay connected during the whole run.
 */
export class PermanentClients {
  readonly #history = new TimedHistory();
  readonly #producer: Producer;
  readonly #consumer: Consumer;
  #sent = 0;
  readonly #count: number;

  constructor(context: Omit<ClientContext, 'history'>, count: number) {
    this.#count = count;
    const plan = { destination: permanentQueue, channel: 'permanent', first: 0 };
    const clientContext = { ...context, history: this.#history };
    this.#consumer = new Consumer(clientContext, { ...plan, name: 'permanent-consumer', isSlow: true });
    this.#producer = new Producer(clientContext, {
      ...plan,
      name: 'permanent-producer',
      paceMs: 1000,
      bodyBytes: 1000,
      isUnique: true,
    });
    this.#producer.stop();
  }

  /** Sends as many messages as were consumed. */
  refill(): void {
    const consumed = this.#history.events.filter(({ type }) => type === 'settled').length;
    const missing = this.#count + consumed - this.#sent;
    this.#producer.stop(missing);
    this.#sent += missing;
  }

  get isReady(): boolean {
    return this.#consumer.isReady && this.#producer.isDone;
  }

  /** From now on, consumes messages without a delay. */
  consumeQuickly(): void {
    this.#consumer.consumeQuickly();
  }

  judge(): Verdict {
    return judge(this.#history.events);
  }

  leave(): void {
    this.#producer.leave();
    this.#consumer.leave();
  }
}
