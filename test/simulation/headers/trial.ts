import { decodeText } from '@lockstep/kernel';
import type { Frame } from '@lockstep/stomp-server/codec';

import type { Form } from './forms.ts';
import type { Headers, ProbeBroker, ProbeClient } from './probe-broker.ts';

/** Long enough for the broker to deliver what is due. */
export const momentMs = 30;

/** The messages of one subscription. */
export class Inbox {
  readonly id: string;
  readonly messages: { readonly frame: Frame; readonly atMs: number }[] = [];

  constructor(id: string) {
    this.id = id;
  }

  /** The header `n` of each message. The broker's own messages have none. */
  get labels(): string[] {
    return this.messages.map(({ frame }) => frame.header('n') ?? decodeText(frame.body).slice(0, 1));
  }
}

/** One form of a destination with its clients, in one run of a probe. */
export class Trial {
  readonly broker: ProbeBroker;
  readonly form: Form;
  /** The name that the form's destinations contain. */
  readonly name: string;
  /** The headers that are added to the probed frame: those of the form, with or without the probed header. */
  readonly probed: Headers;
  readonly isStream: boolean;
  /** Holds the subscriptions. */
  client!: ProbeClient;
  sender!: ProbeClient;
  readonly #inboxes = new Map<string, Inbox>();

  constructor(broker: ProbeBroker, form: Form, name: string, probed: Headers, isStream: boolean) {
    this.broker = broker;
    this.form = form;
    this.name = name;
    this.probed = probed;
    this.isStream = isStream;
  }

  /** The destination at the other end of the probed frame. */
  get other(): Headers {
    return this.form.other ?? { destination: this.form.headers['destination']! };
  }

  get isBrowser(): boolean {
    return this.form.headers['browser'] !== undefined;
  }

  get #isTemporary(): boolean {
    return this.other['destination']!.startsWith('/temp-');
  }

  async start(): Promise<void> {
    if (this.form.before !== undefined) {
      const earlier = await this.broker.connect();
      await earlier.request('SUBSCRIBE', { id: 'earlier', ...this.form.before });
      await earlier.request('DISCONNECT', {});
    }
    await this.#connect();
    this.sender = this.#isTemporary ? this.client : await this.broker.connect();
  }

  /**
   * Replaces the connection of the subscriptions. For a temporary destination, which would end with the connection, it
   * only unsubscribes.
   */
  async leave(inbox: Inbox): Promise<void> {
    if (this.#isTemporary) return this.client.request('UNSUBSCRIBE', { id: inbox.id });
    await this.client.request('DISCONNECT', {});
    await this.#connect();
  }

  async subscribe(headers: Headers, id = 's'): Promise<Inbox> {
    const inbox = new Inbox(id);
    this.#inboxes.set(id, inbox);
    await this.client.request('SUBSCRIBE', { id, ...headers });
    await this.broker.pass(momentMs);
    return inbox;
  }

  /** Makes a message arrive for the subscriptions of the form. */
  async feed(label: string, headers: Headers = {}, sender: ProbeClient = this.sender): Promise<void> {
    if (!this.other['destination']!.includes('.Advisory.'))
      await sender.request('SEND', { ...this.other, n: label, run: this.name, ...headers }, label.padEnd(60));
    else await sender.request('SUBSCRIBE', { id: `advised-${label}`, destination: `/queue/${this.name}` });
    await this.broker.pass(momentMs);
  }

  /** Subscribes, and has messages arrive. A browser sees only those that are there before it. */
  async open(headers: Headers, messages: readonly Headers[]): Promise<Inbox> {
    const inbox = this.isBrowser ? null : await this.subscribe(headers);
    for (const [i, message] of messages.entries()) await this.feed(`m${i}`, message);
    return inbox ?? this.subscribe(headers);
  }

  /** Settles each message of the subscription, until no further one comes within `waitMs`. */
  async settleAll(
    inbox: Inbox,
    command: 'ACK' | 'NACK',
    headers: Headers = {},
    waitMs: number = momentMs,
  ): Promise<void> {
    for (let i = 0; i < 8; i++) {
      if (i === inbox.messages.length) await this.broker.pass(waitMs);
      const id = inbox.messages[i]?.frame.header('ack');
      if (id === undefined) return;
      await this.client.request(command, { id, ...headers });
      await this.broker.pass(momentMs);
    }
  }

  async #connect(): Promise<void> {
    this.client = await this.broker.connect({ 'client-id': this.name });
    this.client.onMessage = (frame) =>
      this.#inboxes.get(frame.header('subscription')!)?.messages.push({ frame, atMs: this.broker.nowMs });
  }
}
