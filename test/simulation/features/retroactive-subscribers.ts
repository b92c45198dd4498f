import { History } from '../../history/history.ts';
import type { ClientScript, SimClient } from '../sim-client.ts';
import { idOf } from '../sim-workload.ts';
import type { ProducerScript } from '../sim-workload.ts';
import { startClient, startProducer } from './feature.ts';
import type { Feature, FeatureContext } from './feature.ts';
import { retained } from './policies.ts';

const destination = '/topic/retained.news';

/** Subscribes with `activemq.retroactive:true` after the last message was sent. */
class RetroactiveSubscriber implements ClientScript {
  received: number[] = [];
  /** The ids of the messages that came after as many as the topic retains. */
  further: string[] = [];

  connected(client: SimClient): void {
    this.received = [];
    this.further = [];
    client.send('SUBSCRIBE', [
      ['id', '0'],
      ['destination', destination],
      ['activemq.retroactive', 'true'],
    ]);
  }

  frame(_client: SimClient, frame: Parameters<ClientScript['frame']>[1]): void {
    if (frame.command !== 'MESSAGE') return;
    if (this.received.length >= retained) this.further.push(idOf(frame));
    this.received.push(Number(frame.header('message-id')));
  }

  disconnected(): void {}
}

/** A topic with retained messages. New subscribers must get the same last messages in the same order at each node. */
export class RetroactiveSubscribers implements Feature {
  readonly histories: readonly History[] = [];
  readonly #context: FeatureContext;
  readonly #producer: ProducerScript;
  #subscribers: readonly RetroactiveSubscriber[] = [];

  constructor(context: FeatureContext) {
    this.#context = context;
    this.#producer = startProducer(context, 'news', { destination, history: new History() });
  }

  close(): void {
    this.#producer.close();
  }

  get missing(): string | null {
    if (!this.#producer.done) return 'a publisher still waits for receipts';
    if (this.#subscribers.length === 0)
      this.#subscribers = ['late1', 'late2', 'late3'].map((name) =>
        startClient(this.#context, name, new RetroactiveSubscriber()),
      );
    const expected = Math.min(retained, this.#producer.sent);
    const incomplete = this.#subscribers.find(({ received }) => received.length < expected);
    return incomplete === undefined
      ? null
      : `a late subscriber has ${incomplete.received.length} of ${expected} retained messages`;
  }

  get errors(): readonly string[] {
    const received = this.#subscribers.map((one) => one.received.join(' '));
    // A node that was cut off may still store a SEND that got no receipt. A subscriber that has subscribed before that
    // gets one message more.
    const all = [...new Set(this.#subscribers.flatMap((one) => one.received))].toSorted((a, b) => a - b);
    const differ = this.#subscribers.some(
      (one, at) => received[at] !== all.slice(all.length - one.received.length).join(' '),
    );
    const surplus = this.#subscribers.flatMap((one) => one.further).find((id) => !this.#producer.repeated.has(id));
    return [
      ...this.#producer.errors,
      ...(surplus === undefined ? [] : [`a late subscriber got ${surplus} after ${retained} retained messages`]),
      ...(differ ? [`late subscribers got different messages: ${received.join(', or ')}`] : []),
    ];
  }

  get seen(): Readonly<Record<string, number>> {
    return { 'late retroactive subscribers': this.#subscribers.length };
  }
}
