import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { ConnectionOptions } from 'node:tls';
import { once } from 'node:events';

import { InputBudget, silentLogger } from '@lockstep/kernel';
import type { Address, Connection, Logger, NetworkError } from '@lockstep/kernel';
import type { ClientTransport } from '@lockstep/node';
import type { Test } from 'tap';
import { WebSocket } from 'ws';
import type { ClientOptions } from 'ws';

import { ClientNetwork } from '../../src/clients/client-network.ts';
import type { ClientTls, ListenerLayers, ListenerState } from '../../src/clients/client-network.ts';
import { ClientThreads } from '../../src/clients/threads/client-threads.ts';
import { canSharePorts } from '../../src/clients/threads/machine.ts';
import { KeepAlive } from '../../src/keep-alive.ts';
import { NodeClock } from '../../src/node-clock.ts';
import { SocketSlots } from '../../src/socket-slots.ts';

/** An accepted connection, and everything that has happened on it. */
export class AcceptedConnection {
  readonly connection: Connection;
  readonly chunks: Uint8Array[] = [];
  ended = false;
  closed = false;
  error: NetworkError | null = null;
  drains = 0;
  /** Calls of `receiving`. */
  parts = 0;
  /** Called with each chunk. */
  onData: () => void = () => {};
  hasTooLong = false;
  /** Called when a message is too long. */
  onTooLong: () => void = () => this.connection.end();
  readonly #waiting = new Set<() => void>();

  constructor(connection: Connection) {
    this.connection = connection;
    connection.start({
      data: (chunk) => {
        this.onData();
        this.#note(() => this.chunks.push(chunk));
      },
      receiving: () => this.#note(() => (this.parts += 1)),
      drain: () => this.#note(() => (this.drains += 1)),
      end: () => this.#note(() => (this.ended = true)),
      tooLong: () => {
        this.onTooLong();
        this.#note(() => (this.hasTooLong = true));
      },
      close: (error) =>
        this.#note(() => {
          this.closed = true;
          this.error = error;
        }),
    });
  }

  get received(): string {
    return Buffer.concat(this.chunks).toString('latin1');
  }

  /** Resolves as soon as the condition holds. */
  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await new Promise<void>((resolve) => this.#waiting.add(resolve));
  }

  #note(what: () => void): void {
    what();
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const resolve of waiting) resolve();
  }
}

export interface ListenerOptions extends Partial<Omit<ListenerLayers, 'isSecure'>> {
  readonly hasUsers?: boolean;
  readonly tls?: ClientTls;
  readonly keepAlive?: KeepAlive;
  readonly slots?: SocketSlots;
  readonly onRefused?: (remote: Address, why: string) => void;
  /** The number of client threads; 0, the default: none. */
  readonly threads?: number;
  readonly log?: Logger;
}

/** A listener's transport, on the main thread or in client threads. */
export interface TestTransport extends ClientTransport {
  readonly threads: ClientThreads | null;
  update(state: ListenerState): void;
}

export function createTransport(t: Test, options: ListenerOptions = {}): TestTransport {
  const { proxyProtocol = false, clientCertificates = 'none', webSocket = null, handshakeMs = 30_000 } = options;
  const { tls = null, keepAlive = new KeepAlive(), onRefused = () => {}, threads: count = 0 } = options;
  const layers = { proxyProtocol, isSecure: tls !== null, clientCertificates, webSocket, handshakeMs };
  const state = { tls, hasUsers: options.hasUsers === true };
  if (count === 0) {
    const network = new ClientNetwork(layers, state, { keepAlive }, onRefused);
    return { threads: null, listen: (...args) => network.listen(...args), update: (next) => network.update(next) };
  }
  const { slots = new SocketSlots(Infinity), log = silentLogger } = options;
  const threads = new ClientThreads({
    count,
    canSharePorts: canSharePorts(),
    keepAliveMs: keepAlive.afterMs,
    slots,
    state,
    clock: new NodeClock(),
    log,
  });
  t.teardown(() => threads.stop());
  return { threads, ...threads.transport(layers, onRefused), update: (next) => threads.update(next) };
}

export type OpenListenerFunction = typeof openListener;

/** Runs a test twice: with listeners on the main thread, and with listeners in a client thread. */
export function testInBothPlaces(
  t: Test,
  name: string,
  body: (t: Test, openListener: OpenListenerFunction) => Promise<void>,
): void {
  t.test(name, (t) => body(t, openListener));
  t.test(`${name}, in a client thread`, (t) =>
    body(t, (t, options, budget) => openListener(t, { ...options, threads: 1 }, budget)),
  );
}

export interface OpenListener {
  readonly address: Address;
  readonly network: TestTransport;
  readonly budget: InputBudget;
  readonly refusals: string[];
  /** Resolves to the next accepted connection. */
  next(): Promise<AcceptedConnection>;
  /** All accepted connections. */
  readonly accepted: readonly AcceptedConnection[];
  /** Resolves to the reason of the next refusal. */
  refusal(): Promise<string>;
}

export async function openListener(
  t: Test,
  options: ListenerOptions = {},
  budget: InputBudget = new InputBudget(Infinity),
): Promise<OpenListener> {
  const accepted: AcceptedConnection[] = [];
  const refusals: string[] = [];
  const waiting: ((connection: AcceptedConnection) => void)[] = [];
  const waitingForRefusal: ((why: string) => void)[] = [];
  let acceptedRead = 0;
  let refusalsRead = 0;
  const network = createTransport(t, {
    onRefused: (_remote, why) => {
      refusals.push(why);
      const waiter = waitingForRefusal.shift();
      if (waiter !== undefined) waiter(refusals[refusalsRead++]!);
    },
    ...options,
  });
  const listener = await network.listen(
    { host: '127.0.0.1', port: 0 },
    (connection) => {
      accepted.push(new AcceptedConnection(connection));
      waiting.shift()?.(accepted[acceptedRead++]!);
    },
    budget,
  );
  t.teardown(async () => {
    await listener.close();
    for (const { connection } of accepted) connection.destroy();
  });
  return {
    address: listener.address,
    network,
    budget,
    refusals,
    accepted,
    next: () =>
      acceptedRead < accepted.length
        ? Promise.resolve(accepted[acceptedRead++]!)
        : new Promise((resolve) => waiting.push(resolve)),
    refusal: () =>
      refusalsRead < refusals.length
        ? Promise.resolve(refusals[refusalsRead++]!)
        : new Promise((resolve) => waitingForRefusal.push(resolve)),
  };
}

/** WebSocket options that accept every origin. */
export function anyOrigin(messageBytesMax = 1_000_000): ListenerLayers['webSocket'] {
  return { origins: ['*'], anonymous: true, messageBytesMax };
}

export async function tcp(t: Test, { port }: Address): Promise<Socket> {
  const socket = connect({ host: '127.0.0.1', port });
  t.teardown(() => socket.destroy());
  socket.on('error', () => {});
  await once(socket, 'connect');
  return socket;
}

/** Resolves when the handshake is over, or has failed. */
export async function tls(t: Test, { port }: Address, options: ConnectionOptions): Promise<Socket> {
  const socket = connectTls({ host: '127.0.0.1', port, checkServerIdentity: () => undefined, ...options });
  t.teardown(() => socket.destroy());
  socket.on('error', () => {});
  await new Promise((resolve) => socket.once('secureConnect', resolve).once('close', resolve));
  return socket;
}

export function webSocket(
  t: Test,
  { port }: Address,
  options: ClientOptions & { readonly secure?: boolean; readonly protocols?: string[]; readonly path?: string } = {},
): WebSocket {
  const { secure = false, protocols = [], path = '/', ...others } = options;
  const client = new WebSocket(`${secure ? 'wss' : 'ws'}://127.0.0.1:${port}${path}`, protocols, others);
  t.teardown(() => client.terminate());
  client.on('error', () => {});
  return client;
}

/** Returns everything that arrives until the socket is closed, with or without an error. */
export async function readAll(socket: Socket): Promise<string> {
  let text = '';
  socket.on('data', (chunk: Buffer) => (text += chunk.toString('latin1')));
  await new Promise((resolve) => socket.once('close', resolve));
  return text;
}
