import type { RawFrame } from '../../harness/raw-client.ts';
import type { ProcessNode } from '../../harness/process-cluster.ts';
import { ReceiptClient } from '../../harness/receipt-client.ts';
import type { FrameHeaders as Headers } from '../../harness/receipt-client.ts';
import { until } from '../../harness/until.ts';

/** A client that keeps its subscriptions and its messages from one connection to the next. */
export class WayClient {
  /** All messages that it has received. */
  readonly messages: RawFrame[] = [];
  readonly #connect: Headers;
  readonly #subscriptions: Headers[] = [];
  #connection!: ReceiptClient;
  #taken = 0;

  constructor(connect: Headers) {
    this.#connect = connect;
  }

  get bodies(): string {
    return this.messages.map(({ body }) => body.toString()).join(' ');
  }

  /** The last message of its present connection. */
  get latest(): RawFrame | undefined {
    return this.#connection.raw.frames.findLast(({ command }) => command === 'MESSAGE');
  }

  get isOpen(): boolean {
    return !this.#connection.raw.socket.destroyed;
  }

  /** Connects, and subscribes to what it had before. */
  async open({ stompPort }: ProcessNode): Promise<void> {
    this.#connection = await ReceiptClient.accepted(stompPort, this.#connect);
    const { raw } = this.#connection;
    let read = 0;
    raw.socket.on('data', () => {
      this.messages.push(...raw.frames.slice(read).filter(({ command }) => command === 'MESSAGE'));
      read = raw.frames.length;
    });
    for (const headers of this.#subscriptions) await this.ask('SUBSCRIBE', headers);
  }

  async ask(command: string, headers: Headers, body: string = ''): Promise<void> {
    await this.#connection.confirm(command, headers, body);
  }

  async send(destination: string, body: string, headers: Headers = {}): Promise<void> {
    await this.ask('SEND', { destination, ...headers }, body);
  }

  async subscribe(destination: string, headers: Headers = {}): Promise<this> {
    const all = { id: this.#subscriptions.length, destination, ack: 'client-individual', ...headers };
    this.#subscriptions.push(all);
    await this.ask('SUBSCRIBE', all);
    return this;
  }

  /** Resolves with the first message that no earlier call has returned. */
  async next(): Promise<RawFrame> {
    await until(
      `message ${this.#taken + 1} of ${JSON.stringify(this.#subscriptions)}`,
      () => this.messages.length > this.#taken,
    );
    return this.messages[this.#taken++]!;
  }

  /** Resolves with all bodies once the message with the body `last` has arrived. */
  async bodiesUpTo(last: string): Promise<string> {
    while ((await this.next()).body.toString() !== last);
    return this.bodies;
  }

  async settle(command: 'ACK' | 'NACK', message: RawFrame, headers: Headers = {}): Promise<void> {
    await this.ask(command, { id: message.headers['ack']!, ...headers });
  }

  async leave(): Promise<void> {
    await this.#connection.leave();
  }

  drop(): void {
    this.#connection.raw.drop();
  }
}

/** The nodes at the two ends of a way: messages are mostly sent at the near one and consumed at the far one. */
export interface Ends {
  readonly near: ProcessNode;
  readonly far: ProcessNode;
}

/** One feature's use of one way. */
export class Way {
  /** Makes the names of its destinations unique. */
  readonly name: string;
  readonly queue: string;
  ends: Ends;
  /** Each feature calls this function once, at its most delicate point. A fail-over or a restore happens meanwhile. */
  readonly interrupt: () => Promise<void>;
  readonly #clients: WayClient[] = [];

  constructor(name: string, ends: Ends, interrupt: () => Promise<void>) {
    this.name = name;
    this.queue = `/queue/${name}`;
    this.ends = ends;
    this.interrupt = interrupt;
  }

  async connect(end: keyof Ends, headers: Headers = {}): Promise<WayClient> {
    const client = new WayClient(headers);
    await client.open(this.ends[end]);
    this.#clients.push(client);
    return client;
  }

  async consumer(end: keyof Ends, headers: Headers = {}, destination: string = this.queue): Promise<WayClient> {
    return (await this.connect(end)).subscribe(destination, headers);
  }

  /** Calls the admin API about a queue. */
  async admin(end: keyof Ends, method: string, queue: string, action: string = ''): Promise<Record<string, unknown>> {
    const path = `/api/v1/queues/${queue.slice('/queue/'.length)}${action}`;
    const response = await fetch(`http://127.0.0.1:${this.ends[end].adminPort}${path}`, { method });
    return (await response.json()) as Record<string, unknown>;
  }

  /** Makes this node both ends of the way, and connects the clients to it. */
  async moveTo(node: ProcessNode): Promise<void> {
    this.ends = { near: node, far: node };
    const open = this.#clients.filter(({ isOpen }) => isOpen);
    this.close();
    for (const client of open) await client.open(node);
  }

  close(): void {
    for (const client of this.#clients) client.drop();
  }
}
