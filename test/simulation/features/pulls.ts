import type { Frame } from '@lockstep/stomp-server/codec';

import { History } from '../../history/history.ts';
import type { ClientScript, SimClient } from '../sim-client.ts';
import { deliveryOf } from '../sim-workload.ts';
import type { ProducerScript } from '../sim-workload.ts';
import { duplicateIdHeader, startClient, startProducer } from './feature.ts';
import type { Feature, FeatureContext } from './feature.ts';
import { groupOf, MessageLedger, TransactedConsumer } from './transacted-consumer.ts';

/**
 * Consumers that pull, keep messages outside their windows, and return unseen ones. They begin when the feature level
 * has them.
 */
export class Pulls implements Feature {
  readonly histories: readonly History[];
  readonly #pulled = new MessageLedger(new History({ isUnique: true, isUnordered: true }));
  readonly #kept = new MessageLedger(new History({ isUnique: true, isUnordered: true }));
  readonly #producers: ProducerScript[] = [];
  readonly #consumers: (Puller | TransactedConsumer)[] = [];

  constructor(context: FeatureContext) {
    this.histories = [this.#pulled.history, this.#kept.history];
    const headersOf = (id: string): (readonly [string, string])[] => [
      duplicateIdHeader(id),
      ['JMSXGroupID', groupOf(id)],
    ];
    const plainHeadersOf = (id: string): (readonly [string, string])[] => [duplicateIdHeader(id)];
    this.#producers.push(
      startProducer(context, 'pulled', {
        destination: '/queue/pulled.a',
        history: this.#pulled,
        headersOf: plainHeadersOf,
      }),
      startProducer(context, 'kept', { destination: '/queue/kept', history: this.#kept, headersOf }),
    );
    this.#consumers.push(
      startClient(context, 'puller', new Puller(context, this.#pulled)),
      ...['keeper1', 'keeper2'].map((name) =>
        startClient(context, name, new TransactedConsumer(context, name, this.#kept)),
      ),
    );
  }

  close(): void {
    for (const consumer of this.#consumers) consumer.isDraining = true;
    for (const producer of this.#producers) producer.close();
  }

  get missing(): string | null {
    if (this.#producers.some(({ done }) => !done)) return 'a producer for pulling consumers still waits for receipts';
    if (!this.#pulled.history.isComplete) return 'a message has not been pulled';
    return this.#kept.history.isComplete ? null : 'a message has not reached a consumer that keeps messages';
  }

  get errors(): readonly string[] {
    return [...this.#producers, ...this.#consumers].flatMap(({ errors }) => errors);
  }

  get seen(): Readonly<Record<string, number>> {
    const sums: Record<string, number> = {};
    for (const { seen } of this.#consumers)
      for (const [name, count] of Object.entries(seen)) sums[name] = (sums[name] ?? 0) + count;
    return sums;
  }
}

interface OpenPull {
  /** The confirmed messages that had not arrived when the pull was sent. */
  readonly available: readonly string[];
}

/**
 * The only consumer of its queue. It pulls with any time limit, and replaces or cancels pulls. It must get exactly one
 * answer for each pull, and no empty one while the queue has a message for it.
 */
class Puller implements ClientScript {
  readonly errors: string[] = [];
  readonly seen = { 'empty pulls': 0, 'pulls replaced': 0, 'pulls answered by the next master': 0 };
  isDraining = false;
  readonly #context: FeatureContext;
  readonly #ledger: MessageLedger;
  readonly #random: FeatureContext['random'];
  readonly #subscribe: readonly (readonly [string, string])[];
  /** The pull whose RECEIPT has come, and whose answer has not. */
  #open: OpenPull | null = null;
  /** The pulls without a RECEIPT; null: one that cancels. */
  #sent: (OpenPull | null)[] = [];
  /** Increases whenever the next step is planned anew. */
  #step = 0;
  #mastership = 0;
  #isConnected = false;
  /** Each connection that has ended may hold one message that never arrived, and one more for each pull without a RECEIPT. */
  #lostPulls = 0;
  readonly #overlooked = new Set<string>();

  constructor(context: FeatureContext, ledger: MessageLedger) {
    [this.#context, this.#ledger, this.#random] = [context, ledger, context.random.fork('puller')];
    this.#subscribe = [
      ['id', '0'],
      ['destination', this.#random.pick(['/queue/pulled.a', '/queue/pulled.>', '/queue/pulled.a,/queue/pulled.b'])],
      ['ack', 'client-individual'],
      ['max-deliveries', '0'],
      ['selector', this.#random.pick(['', 'JMSPriority = 4'])],
    ];
  }

  connected(client: SimClient): void {
    this.#isConnected = true;
    this.#pull(client, 'none');
  }

  disconnected(): void {
    this.#lostPulls += this.#isConnected ? 1 + this.#sent.length : 0;
    this.#isConnected = false;
    this.#open = null;
    this.#sent = [];
    this.#step++;
  }

  frame(client: SimClient, frame: Frame): void {
    if (frame.command === 'ERROR') this.errors.push(`puller: ${frame.header('message')}`);
    if (frame.command === 'RECEIPT') {
      if (this.#open !== null) this.seen['pulls replaced']++;
      this.#open = this.#sent.shift() ?? null;
    }
    if (frame.command === 'MESSAGE') this.#answer(client, frame);
    if (this.#sent.length === 0) this.#plan(client);
  }

  #answer(client: SimClient, frame: Frame): void {
    const pull = this.#open;
    this.#open = null;
    if (pull === null) return void this.errors.push(`puller: message ${frame.header('message-id')} answers no pull`);
    if (this.#mastership !== this.#context.masterships()) this.seen['pulls answered by the next master']++;
    if (frame.header('lockstep-pull') !== 'empty') {
      this.#ledger.see(deliveryOf(frame, 'puller'));
      return client.send('ACK', [['id', frame.header('ack')!]]);
    }
    this.seen['empty pulls']++;
    for (const id of pull.available) if (this.#ledger.unseen.has(id)) this.#overlooked.add(id);
    if (this.#overlooked.size > this.#lostPulls)
      this.errors.push(`puller: a pull was empty while the queue had ${[...this.#overlooked].join(', ')}`);
  }

  /** Pulls after a pause. A pull that waits is replaced only sometimes, so that a lost pull is noticed. */
  #plan(client: SimClient): void {
    const [random, step] = [this.#random, ++this.#step];
    if (this.#open !== null && (this.isDraining || random.chance(0.7))) return;
    this.#context.clients.clock.setTimer(this.isDraining ? 20 : random.pick([0, 0, 5, 50, 300]), () => {
      if (step !== this.#step) return;
      if (!this.isDraining && random.chance(0.01)) client.drop();
      else this.#pull(client, this.isDraining ? '1000' : random.pick(['0', '0', '0', '30', '500', 'forever', 'none']));
    });
  }

  #pull(client: SimClient, wait: string): void {
    this.#step++;
    this.#mastership = this.#context.masterships();
    this.#sent.push(wait === 'none' ? null : { available: [...this.#ledger.unseen] });
    client.send('SUBSCRIBE', [...this.#subscribe, ['lockstep-pull', wait], ['receipt', 'pull']]);
  }
}
