import type { Server, Socket } from 'node:net';

import { Quota } from '@lockstep/kernel';

/**
 * Limits the incoming connections of one kind, each of which uses a file descriptor, so that the rest of the process
 * keeps enough.
 */
export class SocketSlots extends Quota {
  /** Connections that a server has dropped. */
  #dropped = 0;

  override get refused(): number {
    return super.refused + this.#dropped;
  }

  /** Returns false and destroys the socket if no slot is free. Otherwise the socket occupies a slot until it closes. */
  admit(socket: Socket): boolean {
    if (!this.reserve(1)) {
      socket.destroy();
      return false;
    }
    socket.once('close', () => this.release(1));
    return true;
  }

  /**
   * Applies the limit to a server that uses all slots alone. Connections beyond it never get a socket. `full` is called
   * for each of them.
   */
  limit(server: Server, full: () => void = () => {}): void {
    server.maxConnections = this.max;
    server.on('drop', () => {
      this.#dropped++;
      full();
    });
  }
}
