/** Opens outgoing sockets: for the client, for links, and between nodes. The callers explain the errors. */
import { connect as connectTcp, isIP } from 'node:net';
import type { Socket } from 'node:net';
import { connect as connectTls, TLSSocket } from 'node:tls';
import { WebSocket } from 'ws';

import type { ClientTlsOptions } from '../api/connecting.ts';
import type { BrokerAddress } from '../connection/broker-uri.ts';
import type { ResolvedHost } from '../connection/host-lookups.ts';
import { delayMsMax, describeEndpoint, STOMP_SUBPROTOCOLS } from '../connection/streams.ts';
import { nameCertificateDates } from './certificate-dates.ts';

const messageBytesMax = 512 * 1024 * 1024;

export type SocketAddress = Pick<BrokerAddress, 'transport' | 'address' | 'path'>;

export interface DialOptions<Stream> {
  readonly timeoutMs: number;
  readonly resolved: ResolvedHost;
  readonly tls: ClientTlsOptions;
  /** A TCP or TLS socket can still write after the broker has finished sending. */
  readonly allowHalfOpen: boolean;
  /** Called for each socket as soon as it exists. */
  readonly onSocket?: (socket: Socket | WebSocket) => void;
  /** Called at the moment of opening, so that the stream misses no event. */
  readonly wrapSocket: (socket: Socket) => Stream;
  readonly wrapWebSocket: (webSocket: WebSocket, socket: Socket) => Stream;
}

/** Connects to a broker over the transport of its address. Throws at once if Node.js refuses the options. */
export function dialSocket<Stream>(
  { transport, address, path }: SocketAddress,
  { timeoutMs, resolved, tls, allowHalfOpen, onSocket, wrapSocket, wrapWebSocket }: DialOptions<Stream>,
): Promise<Stream> {
  if (transport === 'tcp' || transport === 'ssl') {
    const to = { ...address, ...resolved, allowHalfOpen };
    const serverName = isIP(address.host) === 0 ? { servername: address.host } : {};
    const socket = transport === 'tcp' ? connectTcp(to) : connectTls({ ...to, ...serverName, ...trustOf(tls) });
    onSocket?.(socket);
    return whenConnected(socket, timeoutMs, wrapSocket);
  }
  const webSocket = new WebSocket(`${transport}://${describeEndpoint(address)}${path}`, [...STOMP_SUBPROTOCOLS], {
    ...resolved,
    ...trustOf(tls),
    maxPayload: messageBytesMax,
    perMessageDeflate: false,
    finishRequest: (request) => {
      // The underlying socket is reported too. A WebSocket that is ended during its handshake emits `close` before that
      // socket has closed, and the caller may want to wait for both.
      request.once('socket', (socket) => onSocket?.(socket));
      request.once('socket', nameCertificateDates).end();
    },
  });
  onSocket?.(webSocket);
  let upgraded: Socket;
  webSocket.once('upgrade', (response) => (upgraded = response.socket));
  return whenOpen(webSocket, 'open', timeoutMs, () => wrapWebSocket(webSocket, upgraded));
}

/** Resolves with the result of `wrap` when a new socket has connected, and has finished its TLS handshake if any. */
export function whenConnected<Stream>(
  socket: Socket,
  timeoutMs: number,
  wrap: (socket: Socket) => Stream,
): Promise<Stream> {
  const isTls = socket instanceof TLSSocket;
  if (isTls) nameCertificateDates(socket);
  return whenOpen(socket, isTls ? 'secureConnect' : 'connect', timeoutMs, () => wrap(socket));
}

function whenOpen<Stream>(
  socket: Socket | WebSocket,
  event: string,
  timeoutMs: number,
  wrap: () => Stream,
): Promise<Stream> {
  return new Promise((resolve, reject) => {
    const fail = (error: Error): void => {
      clearTimeout(timer);
      reject(error);
    };
    const onClose = (): void => fail(new Error('the connection has been closed'));
    const expire = (): void => {
      reject(Object.assign(new Error(`no answer within ${timeoutMs} ms`), { code: 'ETIMEDOUT' }));
      destroySocket(socket);
    };
    const timer = setTimeout(expire, Math.min(timeoutMs, delayMsMax));
    socket.on('error', fail);
    socket.once('close', onClose);
    socket.once(event, () => {
      clearTimeout(timer);
      socket.off('error', fail);
      socket.off('close', onClose);
      resolve(wrap());
    });
  });
}

export function destroySocket(socket: Socket | WebSocket): void {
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
