// oxlint-disable-next-line import/no-nodejs-modules -- waits for messages to expire
import { setTimeout as pause } from 'node:timers/promises';

import { RawClient } from '../../harness/raw-client.ts';
import type { RawFrame } from '../../harness/raw-client.ts';
import { until, WaitTimeoutError } from '../../harness/until.ts';
import { passcodeOf } from './scenario.ts';
import type { Consumer, Headers, Observer, Probe, Traffic } from './scenario.ts';

/** More than any limit of a generated configuration, and than RabbitMQ's default. */
export const deliveriesMax = 25;
/** More than Lockstep's default limit of deliveries. */
export const lostConnections = 8;
/** After this time, a missing message counts as "nothing". */
export const silenceMs = 20_000;

function say(client: RawClient, command: string, headers: Headers, body = ''): void {
  const escape = (text: string): string => (command === 'CONNECT' ? text : text.replaceAll(':', '\\c'));
  const lines = Object.entries(headers).map(([name, value]) => `${name}:${escape(value)}\n`);
  client.say(`${command}\n${lines.join('')}\n${body}\0`);
}

/** Resolves with whether the broker accepts the frame. */
async function ask(client: RawClient, command: string, headers: Headers, body = ''): Promise<boolean> {
  const from = client.frames.length;
  say(client, command, command === 'CONNECT' ? headers : { ...headers, receipt: 'r' }, body);
  const find = (): RawFrame | undefined => client.frames.slice(from).find((frame) => frame.command !== 'MESSAGE');
  await until(`an answer to ${command} ${JSON.stringify(headers)}`, () => find() !== undefined || client.ended);
  return (find()?.command ?? 'ERROR') !== 'ERROR';
}

export class StompObserver implements Observer {
  readonly accepted: boolean[] = [];
  readonly deliveries: Map<string, number[]> = new Map();
  lastDeliveryMs: number = performance.now();
  readonly #port: number;
  readonly #host: string;
  readonly #clients: RawClient[] = [];

  constructor(port: number, host: string) {
    this.#port = port;
    this.#host = host;
  }

  /** The ERROR frame of the latest connection, as text. */
  get lastError(): string {
    const error = this.#clients.at(-1)?.frames.find(({ command }) => command === 'ERROR');
    return error === undefined
      ? 'no ERROR frame'
      : `${error.headers['message']} ${error.body.toString()}`.slice(0, 600);
  }

  async accepts({ user, passcode, host = this.#host, frame }: Probe): Promise<boolean> {
    const client = await this.#connect(user, passcode, { host });
    const id = frame?.command === 'SUBSCRIBE' ? { id: 'probe' } : {};
    const isAccepted =
      client !== null && (frame === undefined || (await ask(client, frame.command, { ...id, ...frame.headers })));
    client?.drop();
    return isAccepted;
  }

  async run({ user, subscribers, sends, expiryMs, consumers }: Traffic): Promise<void> {
    for (const subscriber of subscribers) await this.#consume(user, subscriber);
    let producer = await this.#logIn(user);
    for (const [index, headers] of sends.entries()) {
      this.accepted.push(await ask(producer, 'SEND', headers, String(index)));
      if (this.accepted.at(-1) === false) producer = await this.#logIn(user);
    }
    await pause(2 * expiryMs);
    for (const consumer of consumers) await this.#consume(user, consumer);
    this.lastDeliveryMs = performance.now();
  }

  async countLostDeliveries({ user, lostQueue: destination }: Traffic): Promise<number> {
    await ask(await this.#logIn(user), 'SEND', { destination, persistent: 'true' }, 'lost');
    for (let count = 0; count < lostConnections; count++) {
      const client = await this.#logIn(user);
      say(client, 'SUBSCRIBE', { id: 'lost', destination, ack: 'client-individual' });
      try {
        await until('the message', () => client.count('MESSAGE') > 0, silenceMs);
      } catch (error) {
        if (error instanceof WaitTimeoutError) return count;
        throw error;
      }
      client.drop();
    }
    return lostConnections;
  }

  close(): void {
    for (const client of this.#clients) client.drop();
  }

  async #connect(user: string | null, passcode?: string, more: Headers = {}): Promise<RawClient | null> {
    const client = await RawClient.open(this.#port);
    this.#clients.push(client);
    const login = user === null ? {} : { login: user, passcode: passcode ?? passcodeOf(user) };
    return (await ask(client, 'CONNECT', { 'accept-version': '1.2', host: this.#host, ...login, ...more }))
      ? client
      : null;
  }

  async #logIn(user: string, more: Headers = {}): Promise<RawClient> {
    const client = await this.#connect(user, undefined, more);
    if (client === null) throw new Error(`${user} cannot log in at port ${this.#port}`);
    return client;
  }

  async #consume(user: string, { place, headers, answer }: Consumer): Promise<void> {
    const client = await this.#logIn(user, 'activemq.subscriptionName' in headers ? { 'client-id': place } : {});
    const counts: number[] = [];
    this.deliveries.set(place, counts);
    let handled = 0;
    client.socket.on('data', () => {
      for (const { command, headers: got, body } of client.frames.slice(handled)) {
        handled++;
        if (command !== 'MESSAGE' || !/^\d+$/.test(body.toString())) continue;
        const index = Number(body.toString());
        counts[index] = (counts[index] ?? 0) + 1;
        this.lastDeliveryMs = performance.now();
        const isDone = answer === 'ack' || counts[index] >= deliveriesMax;
        say(client, isDone ? 'ACK' : 'NACK', { id: got['ack']!, ...(answer === 'reject' && { requeue: 'false' }) });
      }
    });
    if (!(await ask(client, 'SUBSCRIBE', { id: place, ack: 'client-individual', ...headers })))
      throw new Error(`${place} cannot subscribe at port ${this.#port}: ${client.told()}`);
  }
}
