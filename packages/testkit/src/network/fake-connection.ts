import type { Address, Connection, ConnectionHandlers, NetworkError } from '@lockstep/kernel';

/** One end of a connection without a network: the test reads and writes its bytes. */
export class FakeConnection implements Connection {
  readonly remote: Address = { host: '127.0.0.1', port: 1 };
  readonly local: Address = { host: '127.0.0.1', port: 2 };
  bufferedBytes = 0;
  sentBytes = 0;
  readonly written: Uint8Array[] = [];
  ended = false;
  #handlers: ConnectionHandlers | null = null;

  start(handlers: ConnectionHandlers): void {
    this.#handlers = handlers;
  }

  write(chunk: Uint8Array): boolean {
    this.written.push(chunk);
    this.sentBytes += chunk.length;
    return true;
  }

  cork(): void {}
  uncork(): void {}
  pause(): void {}
  resume(): void {}

  end(): void {
    this.ended = true;
  }

  destroy(): void {
    this.ended = true;
  }

  /** Receives bytes from the other side, in pieces of `pieceBytes`. */
  receive(bytes: Uint8Array, pieceBytes: number = bytes.length): void {
    for (let at = 0; at < bytes.length; at += pieceBytes) {
      this.#handlers?.data(bytes.slice(at, at + pieceBytes));
    }
  }

  break(error: NetworkError | null = null): void {
    this.#handlers?.close(error);
  }

  /** Returns everything that was written since the last call. */
  take(): Uint8Array {
    return Buffer.concat(this.written.splice(0));
  }
}
