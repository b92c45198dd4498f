import { randomBytes } from 'node:crypto';
import dns from 'node:dns';
import type { IncomingMessage } from 'node:http';
import { connect as connectTcp, isIP } from 'node:net';
import type { Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { WebSocket } from 'ws';

import type { ClientTlsOptions } from '../api.ts';
import { hasWrongDate, nameCertificateDates } from './certificate-dates.ts';
import { CLOSED_EARLY, StompClientError, WrongPortError } from '../connection/client-error.ts';
import { HostLookups } from '../connection/host-lookups.ts';
import type { ResolvedHost } from '../connection/host-lookups.ts';
import { describeEndpoint } from '../connection/streams.ts';
import type { BrokerAddress } from '../connection/broker-uri.ts';
import type { Dial } from '../connection/client-connection.ts';
import type { BrokerEndpoint, ClientClock, ClientStream, ClientTimer } from '../connection/streams.ts';
import type { ClientRuntime } from '../failover-client.ts';
import { MessageSocketStream } from './message-socket-stream.ts';
import { SocketStream } from './socket-stream.ts';

const SUBPROTOCOLS = ['v12.stomp', 'v11.stomp', 'v10.stomp'];
const MESSAGE_BYTES_MAX = 512 * 1024 * 1024;
/** Errors of the network. Any other error of a TLS connection is about certificates or the protocol. */
const NETWORK_ERROR = /^(?:ECONN|EHOST|ENET|ETIMEDOUT|EPIPE|ENOTFOUND|EAI_|EACCES|EPERM|EADDR)/;
/** OpenSSL's error for an answer that is not TLS. Its code differs between sockets and requests. */
const NO_TLS = 'wrong version number';
/** Node.js runs a timer with a longer delay at once. */
const DELAY_MS_MAX = 0x7fffffff;

/** The clock, chance and sockets of Node.js for one client. It knows its timers and sockets, so `close` leaves none. */
export class NodeRuntime implements ClientRuntime {
  readonly clock: ClientClock = {
    monotonicMs: () => performance.now(),
    setTimer: (delayMs, callback) => this.#setTimer(delayMs, callback),
    atTurnEnd: (callback) => void setImmediate(callback),
  };
  readonly network: ClientRuntime['network'] = { connect: (address, timeoutMs) => this.#openTcp(address, timeoutMs) };
  readonly dial: Dial = (broker, timeoutMs) =>
    broker.transport === 'ssl' ? this.#openTls(broker, timeoutMs) : this.#openWebSocket(broker, timeoutMs);
  readonly #tls: ClientTlsOptions;
  readonly #failsOver: boolean;
  readonly #lookups = new HostLookups(dns, this.clock);
  readonly #timers = new Set<ClientTimer>();
  readonly #sockets = new Set<Socket | WebSocket>();
  #isClosed = false;

  /** A client that `failsOver` tries the next address while a lookup is slow; any other waits for the lookup. */
  constructor(tls: ClientTlsOptions, failsOver: boolean) {
    this.#tls = tls;
    this.#failsOver = failsOver;
  }

  randomBelow(bound: number): number {
    return Math.floor(Math.random() * bound);
  }

  /** Not from `randomUUID`: tests replace that with a constant, and the broker would drop messages as duplicates. */
  createId(): string {
    return randomBytes(8).toString('hex');
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const timer of this.#timers) timer.cancel();
    const closed = [...this.#sockets].map((socket) => new Promise((resolve) => socket.once('close', resolve)));
    for (const socket of this.#sockets) destroy(socket);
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
        if (restMs > DELAY_MS_MAX) return wait(restMs - DELAY_MS_MAX);
        this.#timers.delete(timer);
        callback();
      };
      handle = setTimeout(expire, Math.min(restMs, DELAY_MS_MAX));
    };
    if (this.#isClosed) return timer;
    this.#timers.add(timer);
    wait(delayMs);
    return timer;
  }

  async #resolve({ host }: BrokerEndpoint, timeoutMs: number): Promise<ResolvedHost> {
    return this.#lookups.resolve(host, this.#failsOver ? timeoutMs : Infinity);
  }

  async #openTcp(address: BrokerEndpoint, timeoutMs: number): Promise<ClientStream> {
    const socket = connectTcp({ ...address, ...(await this.#resolve(address, timeoutMs)) });
    await this.#untilOpen(socket, 'connect', timeoutMs);
    return new SocketStream(socket);
  }

  async #openTls(broker: BrokerAddress, timeoutMs: number): Promise<ClientStream> {
    const { address } = broker;
    const resolved = await this.#resolve(address, timeoutMs);
    const serverName = isIP(address.host) === 0 ? { servername: address.host } : {};
    try {
      const socket = connectTls({ ...address, ...resolved, ...serverName, ...trustOf(this.#tls) });
      nameCertificateDates(socket);
      await this.#untilOpen(socket, 'secureConnect', timeoutMs);
      return new SocketStream(socket);
    } catch (error) {
      throw explainHandshakeError(error as Error, broker);
    }
  }

  async #openWebSocket(broker: BrokerAddress, timeoutMs: number): Promise<ClientStream> {
    const { transport, address, path } = broker;
    const webSocket = new WebSocket(`${transport}://${describeEndpoint(address)}${path}`, SUBPROTOCOLS, {
      ...(await this.#resolve(address, timeoutMs)),
      ...trustOf(this.#tls),
      maxPayload: MESSAGE_BYTES_MAX,
      perMessageDeflate: false,
      finishRequest: (request) => {
        // A WebSocket that is ended during its handshake reports that before its socket has closed.
        request.once('socket', (socket) => this.#track(socket));
        request.once('socket', nameCertificateDates).end();
      },
    });
    const upgraded = new Promise<IncomingMessage>((resolve) => webSocket.once('upgrade', resolve));
    try {
      await this.#untilOpen(webSocket, 'open', timeoutMs);
    } catch (error) {
      throw explainHandshakeError(error as Error, broker);
    }
    return new MessageSocketStream(webSocket, (await upgraded).socket);
  }

  #track(socket: Socket | WebSocket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
  }

  #untilOpen(socket: Socket | WebSocket, event: string, timeoutMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const fail = (error: Error): void => {
        reject(error);
        destroy(socket);
      };
      const timer = this.#setTimer(timeoutMs, () => fail(new Error(`no answer within ${timeoutMs} ms`)));
      this.#track(socket);
      socket.on('error', reject);
      socket.once('close', () => {
        timer.cancel();
        reject(new Error('the connection has been closed'));
      });
      socket.once(event, () => {
        timer.cancel();
        resolve();
      });
      if (this.#isClosed) fail(new Error('the client has been closed'));
    });
  }
}

function destroy(socket: Socket | WebSocket): void {
  if (socket instanceof WebSocket) socket.terminate();
  else socket.destroy();
}

interface Trust {
  readonly minVersion: 'TLSv1.2';
  readonly ca?: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
}

function trustOf({ ca, cert, key }: ClientTlsOptions): Trust {
  return {
    minVersion: 'TLSv1.2',
    ...(ca === undefined ? {} : { ca: Buffer.from(ca) }),
    ...(cert === undefined ? {} : { cert: Buffer.from(cert) }),
    ...(key === undefined ? {} : { key: Buffer.from(key) }),
  };
}

/** Explains why the handshake for TLS or WebSocket has failed. */
function explainHandshakeError(error: Error, { address, transport, path }: BrokerAddress): Error {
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
