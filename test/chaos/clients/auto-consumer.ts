import { setTimeout as pause } from 'node:timers/promises';

import { ClientSocket, until } from '../../harness/index.ts';

import type { AutoEnd } from '../../history/history.ts';
import type { Place } from '../systems/system.ts';
import type { ClientContext } from './connection.ts';
import { idOf } from './message-body.ts';

const againMs = 50;

export interface AutoConsumerPlan {
  readonly name: string;
  readonly destination: string;
  readonly channel: string;
  readonly first: number;
  readonly isWebSocket: boolean;
  /** The consumer stops reading after its first message. */
  readonly stalls: boolean;
}

/** One connection with one `ack:auto` subscription. It sends no heart-beats, and does not connect again. */
export class AutoConsumer {
  readonly #context: ClientContext;
  readonly #plan: AutoConsumerPlan;
  #socket: ClientSocket | null = null;
  #node = '';
  #hasNodeCrashed = (): boolean => false;
  #isConnected = false;
  #hasMessage = false;
  #hasReceipt = false;
  /** Null unless the consumer has died. */
  #acceptedBytesAtDeath: number | null = null;
  #isOver = false;

  constructor(context: ClientContext, plan: AutoConsumerPlan) {
    [this.#context, this.#plan] = [context, plan];
  }

  /** Resolves when the first message has come, or the connection has ended after the SUBSCRIBE. */
  async subscribe(): Promise<void> {
    const { places, history } = this.#context;
    const { name, first, destination } = this.#plan;
    for (let i = first; !(await this.#connect(places[i % places.length]!)); i++) await pause(againMs);
    history.add({ type: 'connected', consumer: name, node: this.#node });
    this.say(`SUBSCRIBE\nid:0\ndestination:${destination}\nack:auto\n\n\0`);
    await until(`a message at ${name}`, () => this.#hasMessage || this.#socket!.isClosed);
  }

  /** Says nothing to a node that has closed its socket, because the reset would discard messages. */
  say(frame: string): void {
    if (this.#socket!.isHeard) this.#socket!.say(frame);
  }

  disconnect(): void {
    this.say('DISCONNECT\nreceipt:end\n\n\0');
  }

  sendCloseFrame(): void {
    if (this.#socket!.isHeard) this.#socket!.sendCloseFrame();
  }

  stall(): void {
    this.#socket!.pause();
  }

  /** Resolves when the node has closed the connection. */
  async readToEnd(): Promise<void> {
    this.#socket!.resume();
    await this.#closed();
  }

  async die(): Promise<void> {
    if (!this.#socket!.isClosed) this.#acceptedBytesAtDeath = this.#socket!.acceptedBytesMax;
    this.#socket!.die();
    await this.#closed();
  }

  /**
   * How the connection has ended. Read it some time after the end, because the end of a process is reported later than
   * that of its sockets.
   */
  get end(): AutoEnd {
    if (this.#acceptedBytesAtDeath !== null) return { how: 'died', acceptedBytesMax: this.#acceptedBytesAtDeath };
    if (this.#hasReceipt || !this.#hasNodeCrashed()) return { how: 'in order' };
    return { how: 'node crashed', acceptedBytesMax: this.#socket!.acceptedBytesMax };
  }

  leave(): void {
    this.#isOver = true;
    this.#socket?.die();
  }

  async #closed(): Promise<void> {
    const { name } = this.#plan;
    await until(`the end of the connection of ${name}`, () => this.#socket!.isClosed);
    this.#context.history.add({ type: 'disconnected', consumer: name, node: this.#node });
  }

  /** Returns whether CONNECTED has come. */
  async #connect({ node, port, webSocketPort, watchProcess }: Place): Promise<boolean> {
    const { dialect } = this.#context;
    const { name, isWebSocket } = this.#plan;
    if (this.#isOver) throw new Error(`${name} has left`);
    const socket = await ClientSocket.open({
      port: isWebSocket ? webSocketPort! : port,
      isWebSocket,
      ca: dialect.tls?.ca,
      onFrame: (frame) => this.#hear(frame),
    }).catch(() => null);
    if (socket === null) return false;
    [this.#socket, this.#node, this.#hasNodeCrashed] = [socket, node, watchProcess!()];
    socket.say(`CONNECT\naccept-version:1.2\n${dialect.connect}\n\0`);
    await until(`CONNECTED at ${name}`, () => this.#isConnected || socket.isClosed);
    return this.#isConnected;
  }

  #hear(frame: string): void {
    const { history, dialect } = this.#context;
    const { name: consumer, channel, stalls } = this.#plan;
    const headEnd = frame.indexOf('\n\n');
    const [command, ...headers] = frame.slice(0, headEnd).split('\n');
    if (command === 'CONNECTED') this.#isConnected = true;
    else if (command === 'RECEIPT') this.#hasReceipt = true;
    else if (command === 'ERROR') {
      const reason = headers.find((line) => line.startsWith('message:')) ?? frame;
      if (!dialect.isExpectedError(reason)) history.add({ type: 'refused', consumer, reason });
    } else {
      const id = idOf(Buffer.from(frame.slice(headEnd + 2), 'latin1'));
      history.add({ type: 'delivered', id, channel, consumer, isMarked: headers.includes('redelivered:true') });
      if (stalls && !this.#hasMessage) this.stall();
      this.#hasMessage = true;
    }
  }
}
