import { createServer, STATUS_CODES } from 'node:http';
import type { IncomingHttpHeaders, IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { WebSocketServer } from 'ws';
import type { ServerOptions } from 'ws';
import { messageFragmentsMax } from '@lockstep/kernel';

import { longestDelayMs } from '../node-clock.ts';
import { ExplainingWebSocket } from './web-socket-connection.ts';

/** Maximum size of the request line and headers. */
const headBytesMax = 16 * 1024;
/** Maximum message size that `ws` supports. */
const messageBytesMax = 0x7fffffff;
/** In descending order, so that a client that offers several versions gets the highest. */
const SUBPROTOCOLS = ['v12.stomp', 'v11.stomp', 'v10.stomp', 'stomp'];

export interface WebSocketHandshakeOptions {
  /** Returns whether pages of this origin may connect. Only called for requests with an `Origin` header. */
  readonly takesOrigin: (origin: string) => boolean;
  /** Maximum size of a message in bytes. A larger one closes the connection with code 1009. */
  readonly messageBytesMax: number;
  readonly onOpened: (webSocket: ExplainingWebSocket, socket: Socket, headers: IncomingHttpHeaders) => void;
  /** Called after a refusal was sent to the client. Its connection ends. */
  readonly onRefused: (socket: Socket, why: string) => void;
}

/**
 * Performs the HTTP upgrade to a WebSocket: for any path, with a STOMP subprotocol or none. The caller limits its
 * duration.
 */
export class WebSocketHandshake {
  readonly #http: Server;

  constructor(options: WebSocketHandshakeOptions) {
    const settings: ServerOptions<typeof ExplainingWebSocket> & Record<'closeTimeout' | 'maxFragments', number> = {
      WebSocket: ExplainingWebSocket,
      noServer: true,
      clientTracking: false,
      perMessageDeflate: false,
      maxPayload: Math.min(options.messageBytesMax, messageBytesMax),
      maxFragments: messageFragmentsMax,
      // The answer to a Close frame can follow much unread output. The owner of the connection decides when to give up.
      closeTimeout: longestDelayMs,
      handleProtocols: (offered) => SUBPROTOCOLS.find((name) => offered.has(name)) ?? false,
    };
    const upgrade = new WebSocketServer(settings);
    upgrade.on('wsClientError', (error, socket) => {
      options.onRefused(socket as Socket, error.message);
      sendError(socket as Socket, 400, error.message);
    });
    this.#http = createServer({ maxHeaderSize: headBytesMax, keepAlive: false }, (request, response) => {
      options.onRefused(request.socket, 'it sent an HTTP request without a WebSocket upgrade');
      sendUpgradeRequired(response);
    });
    this.#http.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) => {
      const { origin } = request.headers;
      if (origin !== undefined && !options.takesOrigin(origin)) {
        options.onRefused(socket, `pages of ${origin.slice(0, 200)} are not allowed`);
        return sendError(socket, 403, 'Pages of this origin are not allowed here (listeners, origins).');
      }
      upgrade.handleUpgrade(request, socket, head, (webSocket) => options.onOpened(webSocket, socket, request.headers));
    });
    this.#http.on('clientError', (error, socket) => {
      options.onRefused(socket as Socket, `it does not use HTTP: ${error.message}`);
      socket.destroy();
    });
  }

  /** Takes ownership of the socket, before any byte was read from it. */
  handle(socket: Socket): void {
    this.#http.emit('connection', socket);
    // The code that reads a PROXY protocol header leaves the socket paused.
    if (socket.isPaused()) socket.resume();
  }
}

function sendUpgradeRequired(response: ServerResponse): void {
  response.writeHead(426, { connection: 'close, upgrade', upgrade: 'websocket', 'content-type': 'text/plain' });
  response.end('This port serves STOMP over WebSocket.\n');
}

function sendError(socket: Socket, status: number, text: string): void {
  const head = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ''}`,
    'Connection: close',
    'Content-Type: text/plain',
    `Content-Length: ${Buffer.byteLength(text)}`,
  ];
  socket.on('error', () => {});
  socket.once('finish', () => socket.destroy());
  socket.end(`${head.join('\r\n')}\r\n\r\n${text}`);
}
