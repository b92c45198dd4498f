import { ResumedConnection } from '@lockstep/kernel';
import type { Clock, Connection, ConnectionHandlers } from '@lockstep/kernel';

/** Tells OpenWire from STOMP at a listener with `detectOpenWire`. The clients of both protocols send first. */
export class ProtocolDetector {
  readonly #clock: Clock;
  readonly #waitMs: number;
  readonly #silent = new Set<Connection>();

  /** `waitMs`: a connection that has sent nothing for this long is closed. */
  constructor(clock: Clock, waitMs: number) {
    this.#clock = clock;
    this.#waitMs = waitMs;
  }

  /**
   * Calls one of the two functions: `serve` with a connection that begins at the first byte again, or `onClosed` if the
   * connection has closed without any input.
   */
  detect(
    connection: Connection,
    serve: (connection: Connection, isOpenWire: boolean) => void,
    onClosed: () => void,
  ): void {
    const timer = this.#clock.setTimer(this.#waitMs, () => connection.destroy());
    const endWait = (): void => {
      timer.cancel();
      this.#silent.delete(connection);
    };
    let handlers: ConnectionHandlers = {
      data: (chunk) => {
        endWait();
        const resumed = new ResumedConnection(connection, this.#clock);
        handlers = resumed.transportHandlers;
        handlers.data(chunk);
        // OpenWire begins with the length of a short frame in four bytes, and STOMP never with a NUL.
        serve(resumed, chunk[0] === 0);
      },
      drain: () => {},
      end: () => connection.destroy(),
      close: () => {
        endWait();
        onClosed();
      },
    };
    this.#silent.add(connection);
    connection.start({
      data: (chunk) => handlers.data(chunk),
      drain: () => handlers.drain(),
      sent: () => handlers.sent?.(),
      outputClosed: () => handlers.outputClosed?.(),
      end: () => handlers.end(),
      close: (error) => handlers.close(error),
    });
  }

  /** Closes the connections that have sent nothing yet. */
  closeSilent(): void {
    for (const connection of this.#silent) connection.destroy();
  }
}
