import { randomBytes } from 'node:crypto';
import dns from 'node:dns';
import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';

import type { ClientTlsOptions } from '../api/connecting.ts';
import { CLOSED_EARLY, StompClientError, WrongPortError } from '../connection/client-error.ts';
import { HostLookups } from '../connection/host-lookups.ts';
import { delayMsMax, describeEndpoint } from '../connection/streams.ts';
import type { Dial } from '../connection/client-connection.ts';
import type { ClientClock, ClientStream, ClientTimer } from '../connection/streams.ts';
import type { ClientRuntime } from '../connection-options.ts';
import { hasWrongDate } from './certificate-dates.ts';
import { destroySocket, dialSocket } from './dial.ts';
import type { SocketAddress } from './dial.ts';
import { MessageSocketStream } from './message-socket-stream.ts';
import { SocketStream } from './socket-stream.ts';

/** Errors of the network. Any other error of a TLS connection is about certificates or the protocol. */
const NETWORK_ERROR = /^(?:ECONN|EHOST|ENET|ETIMEDOUT|EPIPE|ENOTFOUND|EAI_|EACCES|EPERM|EADDR)/;
/** OpenSSL's error for an answer that is not TLS. Its code differs between sockets and requests. */
const NO_TLS = 'wrong version number';
const idBytes = 8;
/** Each job of `submit` needs an id, and a call of `randomBytes` costs about the same for one id as for many. */
const idsAtOnce = 64;

/** The clock, chance and sockets of Node.js for one client. It knows its timers and sockets, so `close` leaves none. */
export class NodeRuntime implements ClientRuntime {
  readonly clock: ClientClock = {
    monotonicMs: () => performance.now(),
    setTimer: (delayMs, callback) => this.#setTimer(delayMs, callback),
    atTurnEnd: (callback) => void setImmediate(callback),
  };
  readonly network: ClientRuntime['network'] = {
    connect: (address, timeoutMs) => this.#open({ transport: 'tcp', address, path: '/' }, timeoutMs),
  };
  readonly dial: Dial = (broker, timeoutMs) => this.#open(broker, timeoutMs);
  /** Browsers have no such limit, because there can be very many of them, and they slow down failing sockets anyway. */
  readonly unreachableDelayMs = 2000;
  readonly #tls: ClientTlsOptions;
  readonly #failsOver: boolean;
  readonly #lookups = new HostLookups(dns, this.clock);
  readonly #timers = new Set<ClientTimer>();
  readonly #sockets = new Set<Socket | WebSocket>();
  #random: Buffer = Buffer.alloc(0);
  #usedRandomBytes = 0;
  #isClosed = false;

  /** A client that `failsOver` tries the next address while a lookup is slow; any other waits for the lookup. */
  constructor(tls: ClientTlsOptions, failsOver: boolean) {
    this.#tls = tls;
    this.#failsOver = failsOver;
  }

  wallMs(): number {
    return Date.now();
  }

  randomBelow(bound: number): number {
    return Math.floor(Math.random() * bound);
  }

  /** Not from `randomUUID`: tests replace that with a constant, and the broker would drop messages as duplicates. */
  createId(): string {
    if (this.#usedRandomBytes === this.#random.length) {
      this.#random = randomBytes(idsAtOnce * idBytes);
      this.#usedRandomBytes = 0;
    }
    const start = this.#usedRandomBytes;
    this.#usedRandomBytes += idBytes;
    return this.#random.toString('hex', start, start + idBytes);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const timer of this.#timers) timer.cancel();
    const closed = [...this.#sockets].map((socket) => new Promise((resolve) => socket.once('close', resolve)));
    for (const socket of this.#sockets) destroySocket(socket);
    await Promise.all(closed);
  }

  #setTimer(delayMs: number, callback: () => void): ClientTimer {
    let handle: NodeJS.Timeout | undefined;
    const timer = {
      cancel: () => {
        clearTimeout(handle);
        this.#timers.delete(timer);
      },
    };
    const wait = (restMs: number): void => {
      const expire = (): void => {
        if (restMs > delayMsMax) return wait(restMs - delayMsMax);
        this.#timers.delete(timer);
        callback();
      };
      handle = setTimeout(expire, Math.min(restMs, delayMsMax));
    };
    if (this.#isClosed) return timer;
    this.#timers.add(timer);
    wait(delayMs);
    return timer;
  }

  async #open(broker: SocketAddress, timeoutMs: number): Promise<ClientStream> {
    const resolved = await this.#lookups.resolve(broker.address.host, this.#failsOver ? timeoutMs : Infinity);
    if (this.#isClosed) throw new Error('the client has been closed');
    try {
      return await dialSocket<ClientStream>(broker, {
        timeoutMs,
        resolved,
        tls: this.#tls,
        allowHalfOpen: false,
        onSocket: (socket) => this.#track(socket),
        wrapSocket: (socket) => new SocketStream(socket, (error) => error),
        wrapWebSocket: (webSocket, socket) => new MessageSocketStream(webSocket, socket),
      });
    } catch (error) {
      throw broker.transport === 'tcp' ? error : explainHandshakeError(error as Error, broker);
    }
  }

  #track(socket: Socket | WebSocket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
  }
}

/** Explains why the handshake for TLS or WebSocket has failed. */
function explainHandshakeError(error: Error, { address, transport, path }: SocketAddress): Error {
  const { code = '', message } = error as NodeJS.ErrnoException;
  const where = describeEndpoint(address);
  if (code === 'ECONNRESET') return new WrongPortError('unreachable', `${where} ${CLOSED_EARLY}`, error);
  if (code.startsWith('HPE_') || message.startsWith('Unexpected server response')) {
    return new WrongPortError('unreachable', `${where} has no WebSocket at ${path}: ${message}`, error);
  }
  if (message.includes(NO_TLS)) return new WrongPortError('untrusted', `${where} does not use TLS`, error);
  if (transport === 'ws' || code === '' || NETWORK_ERROR.test(code)) return error;
  const advice = hasWrongDate(error) ? 'Renew the certificate, or correct the clock of this machine.' : undefined;
  return new StompClientError('untrusted', `${where} is not trusted: ${message}`, error, advice);
}
