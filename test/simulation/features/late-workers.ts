import type { Frame } from '@lockstep/stomp-server/codec';

import type { ClientScript, SimClient } from '../sim-client.ts';
import { idOf } from '../sim-workload.ts';
import type { ProducerScript } from '../sim-workload.ts';
import { duplicateIdHeader, numberOf, startClient, startProducer } from './feature.ts';
import type { FeatureContext } from './feature.ts';

const timeoutMs = 500;

/**
 * Why a worker is late. `reconnects`: it loses its connection during a job, and sends the ACK over the next one. `is slow`:
 * a job outlasts the `ack-timeout`, and the worker may stop after its ACK.
 */
type Lateness = 'reconnects' | 'is slow';

/**
 * The only consumer of a queue, with `ack:client` and a producer of its own. It runs one job at a time, and forgets the
 * waiting ones with its connection. Every confirmed job must run.
 */
export class LateWorker implements ClientScript {
  readonly #errors: string[] = [];
  readonly #producer: ProducerScript;
  lateAcks = 0;
  readonly #context: FeatureContext;
  readonly #lateness: Lateness;
  readonly #destination: string;
  readonly #random: FeatureContext['random'];
  readonly #confirmed = new Set<string>();
  readonly #done = new Set<string>();
  #waiting: Frame[] = [];
  #isClosing = false;
  #isBusy = false;
  #isSubscribed = false;

  constructor(context: FeatureContext, lateness: Lateness) {
    const name = `late-${lateness.replace(' ', '-')}`;
    [this.#context, this.#lateness, this.#destination] = [context, lateness, `/queue/${name}`];
    this.#random = context.random.fork(`${name} works`);
    const isUrgent = (id: string): boolean => lateness === 'reconnects' && numberOf(id) % 3 === 0;
    this.#producer = startProducer(context, name, {
      destination: this.#destination,
      history: { sent() {}, confirmed: (id) => void this.#confirmed.add(id) },
      headersOf: (id) => [duplicateIdHeader(id), ['priority', isUrgent(id) ? '9' : '4']],
      messages: 40,
    });
    startClient(context, `${name}-worker`, this);
  }

  get missing(): string | null {
    if (!this.#producer.done) return `the producer for the worker that ${this.#lateness} still waits for receipts`;
    const lost = [...this.#confirmed].filter((id) => !this.#done.has(id));
    return lost.length === 0 ? null : `the worker that ${this.#lateness} has never run ${lost.join(', ')}`;
  }

  get errors(): readonly string[] {
    return [...this.#producer.errors, ...this.#errors];
  }

  /** Ends the load. The worker is no longer late. */
  close(): void {
    this.#isClosing = true;
    this.#producer.close();
  }

  connected(client: SimClient): void {
    this.#isSubscribed = true;
    client.send('SUBSCRIBE', [
      ['id', '0'],
      ['destination', this.#destination],
      ['ack', 'client'],
      ['prefetch-count', '8'],
      ['max-deliveries', '0'],
      ...(this.#lateness === 'is slow' ? [['ack-timeout', `${timeoutMs}`] as const] : []),
    ]);
  }

  frame(client: SimClient, frame: Frame): void {
    if (frame.command === 'ERROR') this.#errors.push(`the worker that ${this.#lateness}: ${frame.header('message')}`);
    if (frame.command === 'MESSAGE') this.#waiting.push(frame.copy());
    // It stops as soon as its late ACK has taken effect.
    if (frame.command === 'RECEIPT') client.drop();
    else this.#runNext(client);
  }

  disconnected(): void {
    this.#isSubscribed = false;
    this.#waiting = [];
  }

  #runNext(client: SimClient): void {
    const job = this.#isBusy ? undefined : this.#waiting.shift();
    if (job === undefined) return;
    this.#isBusy = true;
    const isLate = !this.#isClosing && this.#random.chance(0.15);
    const waiting = this.#waiting;
    if (isLate && this.#lateness === 'reconnects') client.drop();
    this.#context.clients.clock.setTimer(isLate ? this.#random.between(1, 2) * timeoutMs : 10, () => {
      this.#isBusy = false;
      this.#done.add(idOf(job));
      const stops = isLate && this.#random.chance(0.5);
      const acknowledges = this.#isSubscribed && (this.#lateness === 'reconnects' || waiting === this.#waiting);
      if (acknowledges)
        client.send('ACK', [['id', job.header('ack')!], ...(stops ? [['receipt', 'last'] as const] : [])]);
      if (acknowledges && isLate) this.lateAcks++;
      if (!stops || !acknowledges) this.#runNext(client);
    });
  }
}
