import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { AddressInfo, Server, Socket } from 'node:net';
import type { Duplex } from 'node:stream';

/** Makes the streams through which the bytes of one connection pass, by the side that has sent them. */
type Filters = () => Readonly<Record<'near' | 'far', Duplex>>;

/** Proxies between one logical broker and the nodes of another. While the line is cut, all connections are reset, new ones included. */
export class LinkProxy {
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #sides = new WeakMap<Socket, 'near' | 'far'>();
  #isCut = false;
  #isAbandoned = false;

  /** `ports`: the ports on which the other broker's nodes listen. */
  static async open(ports: readonly number[], filters?: Filters): Promise<LinkProxy> {
    const line = new LinkProxy();
    for (const port of ports) {
      const server = createServer({ noDelay: true }, (near) => line.#carry(near, port, filters?.()));
      server.listen(0, '127.0.0.1');
      await once(server, 'listening');
      line.#servers.push(server);
    }
    return line;
  }

  /** The ports of the proxies, one for each node. */
  get ports(): readonly number[] {
    return this.#servers.map((server) => (server.address() as AddressInfo).port);
  }

  /** Resets new connections, and leaves the present ones. */
  refuse(): void {
    this.#isCut = true;
  }

  cut(): void {
    this.refuse();
    // Resetting a socket that is already ending fails, and the process can then never exit.
    for (const socket of this.#sockets) {
      if (socket.writable) socket.resetAndDestroy();
      else socket.destroy();
    }
  }

  /**
   * Drops all bytes that one side sends on the present connections. `near` is the side that has opened the connection.
   */
  mute(side: 'near' | 'far'): void {
    for (const socket of this.#sockets) if (this.#sides.get(socket) === side) socket.unpipe().resume();
  }

  /** Like `cut`, but only the side that has opened the connections notices. The other side's sockets stay open. */
  abandon(): void {
    this.refuse();
    this.#isAbandoned = true;
    for (const socket of this.#sockets) {
      if (this.#sides.get(socket) === 'near') socket.resetAndDestroy();
      else socket.unpipe().resume();
    }
  }

  heal(): void {
    this.#isCut = false;
  }

  async close(): Promise<void> {
    this.cut();
    await Promise.all(this.#servers.map(async (server) => new Promise((resolve) => server.close(resolve))));
  }

  #carry(near: Socket, port: number, filters?: ReturnType<Filters>): void {
    if (this.#isCut) {
      near.resetAndDestroy();
      return;
    }
    const far = connect({ host: '127.0.0.1', port, noDelay: true });
    this.#sides.set(near, 'near').set(far, 'far');
    for (const [socket, other] of [
      [near, far],
      [far, near],
    ] as const) {
      this.#sockets.add(socket);
      socket.on('error', () => undefined);
      socket.on('close', () => {
        this.#sockets.delete(socket);
        if (!this.#isAbandoned) other.destroy();
      });
      const filter = filters?.[this.#sides.get(socket)!];
      (filter === undefined ? socket : socket.pipe(filter)).pipe(other);
    }
  }
}
