import type { Connection, NetworkError } from '@lockstep/kernel';

import type { BatchChannel } from './batch-channel.ts';
import { readAheadBytes, ToMain, ToThread } from './records.ts';

/**
 * A connection is *busy* while more than `readAheadBytes` of its input wait for the main thread. These are the limits
 * for the excess: of one connection, and of all connections of a thread together.
 */
const busyBytesMax = 1024 * 1024;
const allBusyBytesMax = 8 * 1024 * 1024;

/** What the relays of a client thread have in common. */
export interface RelayGroup {
  readonly channel: BatchChannel;
  /**
   * The input that the main thread has not consumed, summed over all connections. The first `readAheadBytes` of each
   * connection do not count.
   */
  busyBytes: number;
  /** Calls the relay's `reportOutput` at the end of the turn, when the socket has taken what it can. */
  reportLater(relay: SocketRelay): void;
  onClosed(id: number): void;
}

/**
 * A client thread's side of a connection: passes its events to the `ThreadConnection` of the main thread, and makes the
 * calls that come from there. It stops reading when the main thread falls behind.
 */
export class SocketRelay {
  readonly #id: number;
  readonly #connection: Connection;
  readonly #group: RelayGroup;
  /** Input that the main thread has not consumed. */
  #aheadBytes = 0;
  #isTooFarAhead = false;
  #isPausedByMain = false;
  /** The `sentBytes` that the main thread knows. */
  #reportedBytes = 0;
  #messageParts: Uint8Array[] = [];
  #isClosed = false;

  constructor(id: number, connection: Connection, group: RelayGroup) {
    this.#id = id;
    this.#connection = connection;
    this.#group = group;
    const { channel } = group;
    connection.start({
      data: (chunk) => {
        this.#countInput(chunk.length);
        channel.addStream(ToMain.data, id, chunk);
      },
      receiving: () => channel.add(ToMain.receiving, id),
      drain() {},
      sent: () => this.#reportSent(),
      outputClosed: () => {
        this.reportOutput();
        channel.add(ToMain.outputClosed, id);
      },
      end: () => channel.add(ToMain.end, id),
      tooLong: (unit) => channel.add(ToMain.tooLong, id, Number(unit === 'fragments')),
      close: (error) => this.#handleClose(error),
    });
  }

  get hasUnsentOutput(): boolean {
    return this.#connection.bufferedBytes > 0;
  }

  /** Handles a record from the main thread. */
  handle(type: number, value: number, content: unknown): void {
    const connection = this.#connection;
    switch (type) {
      case ToThread.write:
        connection.write(content as Uint8Array);
        return this.#group.reportLater(this);
      case ToThread.messagePart:
        return void this.#messageParts.push(content as Uint8Array);
      case ToThread.message:
        connection.writeMessage!([...this.#messageParts.splice(0), content as Uint8Array]);
        return this.#group.reportLater(this);
      case ToThread.cork:
        return connection.cork();
      case ToThread.uncork:
        connection.uncork();
        return this.#group.reportLater(this);
      case ToThread.pause:
      case ToThread.resume:
        return this.#setPaused(type === ToThread.pause, this.#isTooFarAhead);
      case ToThread.limitMessageWait:
        return connection.limitMessageWait?.(value);
      case ToThread.consumed:
        return this.#countInput(-value);
      case ToThread.isAnswering:
        return void connection.isAnswering!().then((isAnswering) => this.#tell(ToMain.answering, Number(isAnswering)));
      case ToThread.end:
        return connection.end(typeof content === 'string' ? content : undefined);
      case ToThread.destroy:
        return connection.destroy();
    }
  }

  /** Tells the main thread what the operating system has accepted. */
  reportOutput(): void {
    if (this.#connection.sentBytes > this.#reportedBytes) this.#reportSent();
  }

  #reportSent(): void {
    this.#reportedBytes = this.#connection.sentBytes;
    this.#tell(ToMain.sent, this.#reportedBytes);
  }

  #countInput(bytes: number): void {
    const group = this.#group;
    group.busyBytes -= this.#busyBytes;
    this.#aheadBytes += bytes;
    group.busyBytes += this.#busyBytes;
    const isLimited = this.#busyBytes >= busyBytesMax || group.busyBytes >= allBusyBytesMax;
    this.#setPaused(this.#isPausedByMain, this.#busyBytes > 0 && isLimited);
  }

  get #busyBytes(): number {
    return Math.max(0, this.#aheadBytes - readAheadBytes);
  }

  #setPaused(isPausedByMain: boolean, isTooFarAhead: boolean): void {
    const wasPaused = this.#isPausedByMain || this.#isTooFarAhead;
    this.#isPausedByMain = isPausedByMain;
    this.#isTooFarAhead = isTooFarAhead;
    if (wasPaused === (isPausedByMain || isTooFarAhead)) return;
    if (wasPaused) this.#connection.resume();
    else this.#connection.pause();
  }

  #handleClose(error: NetworkError | null): void {
    this.reportOutput();
    this.#isClosed = true;
    this.#group.busyBytes -= this.#busyBytes;
    this.#group.onClosed(this.#id);
    const data = error === null ? null : { code: error.code, message: error.message };
    this.#group.channel.addObject(ToMain.close, this.#id, data);
  }

  #tell(type: number, value: number): void {
    if (!this.#isClosed) this.#group.channel.add(type, this.#id, value);
  }
}
