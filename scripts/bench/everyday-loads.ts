/** The work queue of `scenarios.ts`, sent through the other features that applications use every day. */
import { randomUUID } from 'node:crypto';
import type { Duplex } from 'node:stream';

import type { Frame } from '@lockstep/stomp-server/codec';

import { streamHeaders } from './frame-counter.ts';
import { open } from './load/connection.ts';
import type { Dialect } from './scenario.ts';

const clients = 4;
const openReceipts = 100;
const backlogMax = 20_000;
const body = `content-length:256\npersistent:true\n\n${'x'.repeat(256)}\0`;
const lasting = 'durable:true\nauto-delete:false\n';

/** The policy that the load `collecting` needs, as YAML. */
export const collectingPolicy = 'destinations: [{ match: /queue/collecting, topics: [/topic/collecting] }]\n';

export interface EverydayLoad {
  /** The header lines of the nth SEND. */
  readonly send: (n: number) => string;
  /** The header lines of each SUBSCRIBE of a consumer. */
  readonly subscriptions: readonly string[];
  /** The frames with which a consumer answers a MESSAGE. Default: an ACK. */
  readonly answer?: (message: Frame) => string;
  /** The MESSAGE frames that follow from one SEND. Default: 1. */
  readonly deliveries?: number;
  /** Default: 4. */
  readonly consumers?: number;
  /** RabbitMQ lacks the feature. */
  readonly needsLockstep?: boolean;
}

const ack = (message: Frame, more = ''): string => `ACK\nid:${message.header('ack')!}\n${more}\n\0`;
const topic = (name: string): string => `destination:/topic/${name}\n`;

export function everydayLoads(dialect: Dialect): Readonly<Record<string, EverydayLoad>> {
  const queue = (name: string): string => `destination:/queue/${name}\n${dialect.queue}`;
  const bound = (to: string, name = to): string => `${topic(to)}x-queue-name:${name}\n${dialect.queue || lasting}`;
  const plain = (name: string, more = ''): EverydayLoad => ({
    send: () => queue(name) + more,
    subscriptions: [queue(name)],
  });
  const inTransaction = 'transaction:t\n';
  const stream = `destination:/queue/stream\n${streamHeaders}`;
  return {
    queue: plain('queue'),
    durable: { send: () => topic('durable'), subscriptions: [bound('durable')] },
    virtual: {
      send: () => topic('VirtualTopic.v'),
      subscriptions: [queue('Consumer.a.VirtualTopic.v')],
      needsLockstep: true,
    },
    collecting: { send: () => topic('collecting'), subscriptions: [queue('collecting')], needsLockstep: true },
    'ten-queues': {
      send: () => topic('ten'),
      subscriptions: Array.from({ length: 10 }, (_, i) => bound('ten', `ten-${i}`)),
      deliveries: 10,
    },
    'many-topics': { send: (n) => topic(`many.${n % 10_000}`), subscriptions: [bound('many.*', 'many')] },
    'duplicate-id': {
      send: () => `${topic('ids')}duplicate-id:${randomUUID()}\n`,
      subscriptions: [bound('ids')],
      needsLockstep: true,
    },
    transaction: {
      send: () => queue('jobs'),
      subscriptions: [queue('jobs'), queue('results')],
      answer: (message) =>
        message.header('subscription') === '0'
          ? `BEGIN\n${inTransaction}\n\0${ack(message, inTransaction)}SEND\n${queue('results')}${inTransaction}${body}COMMIT\n${inTransaction}\n\0`
          : ack(message),
      deliveries: 2,
    },
    request: {
      ...plain('requests', 'reply-to:/temp-queue/replies\n'),
      answer: (message) => `SEND\ndestination:${message.header('reply-to')!}\n${body}${ack(message)}`,
      deliveries: 2,
    },
    stream: { send: () => stream, subscriptions: [`${stream}x-stream-offset:next\n`], consumers: 1 },
    delayed: { ...plain('delayed', 'AMQ_SCHEDULED_DELAY:100\n'), needsLockstep: true },
    retry: {
      ...plain('retry'),
      answer: (message) =>
        message.header('redelivered') === 'true' ? ack(message) : `N${ack(message, 'requeue:true\n')}`,
      deliveries: 2,
    },
  };
}

/** The connected producers and consumers of one load. */
export class EverydayClients {
  readonly #load: EverydayLoad;
  readonly #sockets: Duplex[] = [];
  /** The open receipts of each producer. */
  readonly #producers = new Map<Duplex, number>();
  #sent = 0;
  #delivered = 0;
  #endMs = 0;
  #onDrained: () => void = () => {};

  private constructor(load: EverydayLoad) {
    this.#load = load;
  }

  /** The clients of each kind take the ports in turn. */
  static async connect(ports: readonly number[], dialect: Dialect, load: EverydayLoad): Promise<EverydayClients> {
    const all = new EverydayClients(load);
    for (let i = 0; i < (load.consumers ?? clients); i++) await all.#addConsumer(ports[i % ports.length]!, dialect);
    for (let i = 0; i < clients; i++) await all.#addProducer(ports[i % ports.length]!, dialect);
    return all;
  }

  /** Sends for that long, and waits for the last delivery. Resolves with the number of SENDs. */
  async run(seconds: number): Promise<number> {
    const before = this.#sent;
    this.#endMs = performance.now() + seconds * 1000;
    await new Promise<void>((resolve) => {
      this.#onDrained = resolve;
      this.#sendMore();
    });
    return this.#sent - before;
  }

  close(): void {
    for (const socket of this.#sockets) socket.removeAllListeners().destroy();
  }

  async #open(port: number, dialect: Dialect, onFrames: (frames: readonly Frame[]) => void): Promise<Duplex> {
    const socket = await new Promise<Duplex>((onConnected) => open(port, dialect, { onConnected, onFrames }));
    this.#sockets.push(socket);
    return socket;
  }

  async #addConsumer(port: number, dialect: Dialect): Promise<void> {
    const { subscriptions, answer = ack } = this.#load;
    let onReceipt: (() => void) | null = null;
    const socket = await this.#open(port, dialect, (frames) => {
      if (frames[0]!.command === 'RECEIPT') return onReceipt?.();
      socket.write(frames.map((message) => answer(message)).join(''));
      this.#delivered += frames.length;
      this.#sendMore();
    });
    for (const [id, headers] of subscriptions.entries()) {
      socket.write(`SUBSCRIBE\nid:${id}\nack:client-individual\n${dialect.prefetch}${headers}receipt:s\n\n\0`);
      await new Promise<void>((resolve) => (onReceipt = resolve));
    }
  }

  async #addProducer(port: number, dialect: Dialect): Promise<void> {
    const socket = await this.#open(port, dialect, (frames) => {
      const receipts = frames.filter(({ command }) => command === 'RECEIPT').length;
      this.#producers.set(socket, this.#producers.get(socket)! - receipts);
      this.#delivered += frames.length - receipts;
      this.#sendMore();
    });
    this.#producers.set(socket, 0);
  }

  #sendMore(): void {
    const backlog = this.#sent * (this.#load.deliveries ?? 1) - this.#delivered;
    const hasEnded = performance.now() >= this.#endMs;
    if (hasEnded && backlog <= 0) this.#onDrained();
    if (hasEnded || backlog >= backlogMax) return;
    for (const [socket, awaited] of this.#producers) {
      let frames = '';
      for (let i = awaited; i < openReceipts; i++) frames += `SEND\n${this.#load.send(this.#sent++)}receipt:r\n${body}`;
      if (frames !== '') socket.write(frames);
      this.#producers.set(socket, openReceipts);
    }
  }
}
