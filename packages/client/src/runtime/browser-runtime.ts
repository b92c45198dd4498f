import { encodeUtf8 } from '@lockstep/stomp-server/codec';

import { checkConnectOptions } from '../check-arguments.ts';
import { parseBrokerUri } from '../connection/broker-uri.ts';
import { StompClientError } from '../connection/client-error.ts';
import { describeEndpoint, STOMP_SUBPROTOCOLS } from '../connection/streams.ts';
import { BrowserClock } from './browser-clock.ts';
import type { ConnectOptions } from '../api/connecting.ts';
import type { BrokerAddress } from '../connection/broker-uri.ts';
import type { Dial } from '../connection/client-connection.ts';
import type { BrokerEndpoint, ClientStream, StreamHandlers } from '../connection/streams.ts';
import type { ClientRuntime } from '../connection-options.ts';

/** The part of a browser's WebSocket that is used. This package is compiled with the types of Node.js. */
interface PageSocket {
  binaryType: string;
  readonly readyState: number;
  readonly bufferedAmount: number;
  onopen: (() => void) | null;
  onmessage: ((event: { readonly data: string | ArrayBuffer }) => void) | null;
  onclose: ((event: { readonly code: number; readonly reason: string }) => void) | null;
  send(data: string | Uint8Array): void;
  close(code?: number): void;
}

declare const WebSocket: new (url: string, protocols: readonly string[]) => PageSocket;

const openState = 1;
/** RFC 6455, §7.4.1. */
const normalClosure = 1000;
const congestedBytes = 1024 * 1024;
/** A WebSocket has no event for an empty buffer. */
const drainPollMs = 10;
const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** @throws StompClientError if a browser cannot connect like this */
export function runtimeForPage(uri: string, options: ConnectOptions): ClientRuntime {
  checkConnectOptions(options);
  if (options.tls !== undefined) {
    throw new StompClientError('misuse', 'connect: leave out tls, because a browser manages certificates itself');
  }
  const other = parseBrokerUri(uri).brokers.find(({ transport }) => !transport.startsWith('ws'));
  if (other !== undefined) {
    const advice = 'Write ws:// or wss://, with the WebSocket port of the broker.';
    throw new StompClientError('bad-uri', `a browser cannot connect to ${other.transport}://`, undefined, advice);
  }
  return new BrowserRuntime();
}

/** The clock, chance and WebSockets of a page or a Web Worker, for one client. */
class BrowserRuntime implements ClientRuntime {
  readonly clock: BrowserClock = new BrowserClock();
  readonly dial: Dial = (broker, timeoutMs) => this.#open(broker, timeoutMs);
  /** `connect` has refused addresses with TCP. */
  readonly network: ClientRuntime['network'] = { connect: () => Promise.reject(new Error('a browser has no TCP')) };
  readonly #streams = new Set<PageStream>();

  wallMs(): number {
    return Date.now();
  }

  randomBelow(bound: number): number {
    return Math.floor(Math.random() * bound);
  }

  createId(): string {
    return [...crypto.getRandomValues(new Uint32Array(2))].map((part) => part.toString(16).padStart(8, '0')).join('');
  }

  async close(): Promise<void> {
    for (const stream of this.#streams) stream.destroy();
    this.clock.close();
  }

  #open({ transport, address, path }: BrokerAddress, timeoutMs: number): Promise<ClientStream> {
    return new Promise((resolve, reject) => {
      const socket = createSocket(`${transport}://${describeEndpoint(address)}${path}`);
      const stream = new PageStream(socket, address, this.clock, (error) => {
        this.#streams.delete(stream);
        timer.cancel();
        reject(error ?? new Error(`no answer within ${timeoutMs} ms`));
      });
      const timer = this.clock.setTimer(timeoutMs, () => stream.destroy());
      this.#streams.add(stream);
      socket.onopen = () => {
        timer.cancel();
        resolve(stream);
      };
    });
  }
}

function createSocket(url: string): PageSocket {
  try {
    return new WebSocket(url, STOMP_SUBPROTOCOLS);
  } catch (error) {
    const message = `the browser refuses the address: ${(error as Error).message}`;
    throw new StompClientError('bad-uri', message, error, 'A page from https: needs wss://.');
  }
}

/** A browser's WebSocket as a stream. A message of valid UTF-8 is sent as text, and any other as binary. */
class PageStream implements ClientStream {
  readonly remote: BrokerEndpoint;
  readonly local: BrokerEndpoint = { host: '', port: 0 };
  readonly #socket: PageSocket;
  readonly #clock: BrowserClock;
  readonly #onClosed: (error: Error | null) => void;
  #handlers: StreamHandlers | null = null;
  #isPolling = false;

  constructor(
    socket: PageSocket,
    remote: BrokerEndpoint,
    clock: BrowserClock,
    onClosed: (error: Error | null) => void,
  ) {
    this.remote = remote;
    this.#socket = socket;
    this.#clock = clock;
    this.#onClosed = onClosed;
    socket.binaryType = 'arraybuffer';
    socket.onclose = ({ code, reason }) =>
      this.#finish(new Error(`the WebSocket has closed with ${code} ${reason}`.trim()));
  }

  get bufferedBytes(): number {
    return this.#socket.bufferedAmount;
  }

  start(handlers: StreamHandlers): void {
    this.#handlers = handlers;
    this.#socket.onmessage = ({ data }) => {
      handlers.data(typeof data === 'string' ? encodeUtf8(data) : new Uint8Array(data));
      this.#clock.runDueTimers();
    };
  }

  write(chunk: Uint8Array): boolean {
    return this.writeMessage([chunk]);
  }

  writeMessage(chunks: readonly Uint8Array[]): boolean {
    if (this.#socket.readyState !== openState) return true;
    this.#socket.send(toMessage(chunks));
    if (this.bufferedBytes < congestedBytes) return true;
    if (!this.#isPolling) this.#pollDrain();
    return false;
  }

  cork(): void {}

  uncork(): void {}

  /** A browser cannot stop reading. Only the prefetch of a subscription limits its messages. */
  pause(): void {}

  resume(): void {}

  end(): void {
    this.#socket.close(normalClosure);
  }

  /** Reports the close at once. The WebSocket's own event `close` would wait for a broker that may never answer. */
  destroy(): void {
    this.end();
    this.#finish(null);
  }

  #finish(error: Error | null): void {
    const socket = this.#socket;
    if (socket.onclose === null) return;
    socket.onopen = socket.onmessage = socket.onclose = null;
    this.#onClosed(error);
    this.#clock.atTurnEnd(() => this.#handlers?.close(error));
  }

  #pollDrain(): void {
    this.#isPolling = true;
    this.#clock.setTimer(drainPollMs, () => {
      this.#isPolling = false;
      if (this.#socket.readyState !== openState) return;
      if (this.bufferedBytes < congestedBytes) this.#handlers?.drain();
      else this.#pollDrain();
    });
  }
}

function toMessage(chunks: readonly Uint8Array[]): string | Uint8Array {
  const bytes = new Uint8Array(chunks.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, at);
    at += chunk.length;
  }
  try {
    return strictUtf8.decode(bytes);
  } catch {
    return bytes;
  }
}
