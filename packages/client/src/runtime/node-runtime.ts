import { connect as connectTcp, isIP } from 'node:net';
import type { Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { WebSocket } from 'ws';

import type { ClientTlsOptions } from '../api.ts';
import { hasWrongDate, nameCertificateDates } from './certificate-dates.ts';
import { CLOSED_EARLY, StompClientError, WrongPortError } from '../connection/client-error.ts';
import { describeEndpoint } from '../connection/streams.ts';
import type { BrokerAddress } from '../connection/broker-uri.ts';
import type { BrokerEndpoint, ClientClock, ClientStream } from '../connection/streams.ts';
import type { ClientRuntime } from '../failover-client.ts';
import { MessageSocketStream } from './message-socket-stream.ts';
import { SocketStream } from './socket-stream.ts';

const SUBPROTOCOLS = ['v12.stomp', 'v11.stomp', 'v10.stomp'];
const MESSAGE_BYTES_MAX = 512 * 1024 * 1024;
/** Errors of the network. Any other error of a TLS connection is about certificates or the protocol. */
const NETWORK_ERROR = /^(?:ECONN|EHOST|ENET|ETIMEDOUT|EPIPE|ENOTFOUND|EAI_|EACCES|EPERM|EADDR)/;
/** OpenSSL's error for an answer that is not TLS. Its code differs between sockets and requests. */
const NO_TLS = 'wrong version number';

const clock: ClientClock = {
  monotonicMs: () => performance.now(),
  setTimer: (delayMs, callback) => {
    const timer = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  atTurnEnd: (callback) => void setImmediate(callback),
};

/** The clock, chance and sockets of Node.js. */
export function createNodeRuntime(tls: ClientTlsOptions): ClientRuntime {
  return {
    clock,
    randomBelow: (bound) => Math.floor(Math.random() * bound),
    // 60 random bits.
    createId: () => crypto.randomUUID().slice(0, 18),
    network: { connect: openTcp },
    dial: (broker, timeoutMs) =>
      broker.transport === 'ssl' ? openTls(broker, timeoutMs, tls) : openWebSocket(broker, timeoutMs, tls),
  };
}

function openTcp(address: BrokerEndpoint, timeoutMs: number): Promise<ClientStream> {
  return untilOpen(connectTcp({ ...address, noDelay: true }), 'connect', timeoutMs);
}

async function openTls(broker: BrokerAddress, timeoutMs: number, tls: ClientTlsOptions): Promise<ClientStream> {
  const { address } = broker;
  const serverName = isIP(address.host) === 0 ? { servername: address.host } : {};
  try {
    const socket = connectTls({ ...address, ...serverName, ...trustOf(tls) });
    socket.setNoDelay(true);
    nameCertificateDates(socket);
    return await untilOpen(socket, 'secureConnect', timeoutMs);
  } catch (error) {
    throw explainHandshakeError(error as Error, broker);
  }
}

function untilOpen(socket: Socket, event: 'connect' | 'secureConnect', timeoutMs: number): Promise<ClientStream> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      socket.destroy();
      reject(new Error(`no answer within ${timeoutMs} ms`));
    }, timeoutMs);
    const onError = (error: Error): void => {
      clearTimeout(timer);
      reject(error);
    };
    socket.once('error', onError);
    socket.once(event, () => {
      clearTimeout(timer);
      socket.off('error', onError);
      resolve(new SocketStream(socket));
    });
  });
}

function openWebSocket(broker: BrokerAddress, timeoutMs: number, tls: ClientTlsOptions): Promise<ClientStream> {
  const { transport, address, path } = broker;
  return new Promise((resolve, reject) => {
    const webSocket = new WebSocket(`${transport}://${describeEndpoint(address)}${path}`, SUBPROTOCOLS, {
      ...trustOf(tls),
      handshakeTimeout: timeoutMs,
      maxPayload: MESSAGE_BYTES_MAX,
      perMessageDeflate: false,
      finishRequest: (request) => request.once('socket', nameCertificateDates).end(),
    });
    const onError = (error: Error): void => reject(explainHandshakeError(error, broker));
    webSocket.once('error', onError);
    webSocket.once('upgrade', ({ socket }) => {
      webSocket.once('open', () => {
        webSocket.off('error', onError);
        resolve(new MessageSocketStream(webSocket, socket));
      });
    });
  });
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
