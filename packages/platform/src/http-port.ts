import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import type { IncomingMessage, RequestListener, Server, ServerResponse } from 'node:http';
import { createServer } from 'node:net';
import type { AddressInfo, Server as SocketServer, Socket } from 'node:net';

import type { Address, Clock } from '@lockstep/kernel';

import type { KeepAlive } from './keep-alive.ts';
import type { SocketSlots } from './socket-slots.ts';

/** Answers the requests that a port receives. */
export interface HttpApplication {
  readonly answer: RequestListener;
  close(): Promise<void>;
}

export interface HttpPortOptions {
  readonly createServer: (answer: RequestListener) => Server;
  readonly clock: Pick<Clock, 'setTimer'>;
  readonly keepAlive: KeepAlive;
  readonly slots: SocketSlots;
  /** Creates the application for the server, which does not listen yet. */
  readonly createApplication: (server: Server) => Promise<HttpApplication>;
}

/** An HTTP port with limits for its connections and for the time that a request's body takes. */
export class HttpPort {
  readonly #options: HttpPortOptions;
  readonly #server: Server;
  /** The servers that accept connections at the other addresses of `localhost`. */
  readonly #others: SocketServer[] = [];
  /**
   * All open sockets. `closeAllConnections` of an HTTPS server knows only the sockets that have finished their
   * handshake.
   */
  readonly #sockets = new Set<Socket>();
  #application!: HttpApplication;

  private constructor(options: HttpPortOptions) {
    this.#options = options;
    this.#server = options.createServer((request, response) => {
      limitBodyTime(request, response, options.clock);
      this.#application.answer(request, response);
    });
    this.#server.on('connection', (socket) => {
      options.keepAlive.watch(socket);
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
    });
    this.#limit(this.#server);
  }

  /** Rejects with the system's error (`EADDRINUSE`, …). */
  static async open({ host, port }: Address, options: HttpPortOptions): Promise<HttpPort> {
    const opened = new HttpPort(options);
    opened.#application = await options.createApplication(opened.#server);
    opened.#server.listen({ host, port, exclusive: true });
    await once(opened.#server, 'listening');
    if (host === 'localhost') await opened.#listenAtOtherAddresses();
    return opened;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  async close(): Promise<void> {
    const closed = [this.#server, ...this.#others].map((server) => once(server.close(), 'close'));
    await this.#application.close();
    this.#server.closeAllConnections();
    for (const socket of this.#sockets) socket.destroy();
    await Promise.all(closed);
  }

  /** Closes idle connections to free slots for new ones. */
  #limit(server: SocketServer): void {
    this.#options.slots.limit(server, () => this.#server.closeIdleConnections());
  }

  /** Clients try the addresses of `localhost` in different orders. An address that can't be opened is left out. */
  async #listenAtOtherAddresses(): Promise<void> {
    const { address: first, port } = this.#server.address() as AddressInfo;
    const addresses = await lookup('localhost', { all: true });
    for (const { address: host } of addresses.filter(({ address }) => address !== first)) {
      const server = createServer((socket) => this.#server.emit('connection', socket));
      this.#limit(server);
      try {
        server.listen({ host, port, exclusive: true });
        await once(server, 'listening');
        this.#others.push(server);
      } catch {
        server.close();
      }
    }
  }
}

const bodyCheckMs = 2000;
const bodyChecksMax = 5;
const smallBodyBytes = 64 * 1024;

/**
 * Closes the connection of a request whose body has not arrived after ten seconds. For a large body that the
 * application still waits for, the ten seconds begin again whenever bytes arrive. Clients without a login are refused
 * at once, and so cannot hold a connection by sending slowly.
 */
function limitBodyTime(request: IncomingMessage, response: ServerResponse, clock: HttpPortOptions['clock']): void {
  const { socket, headers } = request;
  const declaredBytes = Number(headers['content-length'] ?? 0);
  if (declaredBytes === 0 && headers['transfer-encoding'] === undefined) return;
  const startBytes = socket.bytesRead;
  let checkedBytes = startBytes;
  let checks = 0;
  const check = (): void => {
    if (request.complete || socket.destroyed) return;
    const isLarge = Math.max(declaredBytes, socket.bytesRead - startBytes) > smallBodyBytes;
    checks = isLarge && !response.writableEnded && socket.bytesRead > checkedBytes ? 0 : checks + 1;
    checkedBytes = socket.bytesRead;
    if (checks < bodyChecksMax) {
      timer = clock.setTimer(bodyCheckMs, check);
      return;
    }
    if (!response.headersSent) socket.write('HTTP/1.1 408 Request Timeout\r\nConnection: close\r\n\r\n');
    socket.destroy();
  };
  let timer = clock.setTimer(bodyCheckMs, check);
  request.once('close', () => timer.cancel());
}
