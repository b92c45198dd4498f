import { findSessionRefusal } from '../session/subscribe/subscribe-plan.ts';
import type { Clock, Connection } from '@lockstep/kernel';
import type { Session } from '../session/session.ts';
import type { OutputQueue } from './output-queue.ts';
import type { ClientLog, FlowOptions } from './stomp-connection-options.ts';

/**
 * The assumed speed of the slowest reader. A client that reads this fast gets all its output without sending anything,
 * up to `FlowOptions.readingMsMax`.
 */
const readBytesPerMs = 1;
/** The client's machine takes this much output even if the client does not read. */
const receiveWindowBytes = 64 * 1024;
/** The buffers of the two sockets together, with the defaults of Linux. */
const socketBuffersBytes = 10 * 1024 * 1024;

interface WatchedClient {
  readonly connection: Connection;
  readonly output: OutputQueue;
  readonly session: Session;
  readonly clock: Clock;
  readonly flow: FlowOptions;
  readonly log: ClientLog;
  readonly expectsHeartBeats: () => boolean;
}

/**
 * Tells whether a client may still be reading what was in transit when its subscription or session ended. The node sees
 * a slow reader's progress only after megabytes, because the sockets have large buffers. So each sign of life, which is
 * any input and any progress of the output, gives the client the time in which the slowest reader would read all of its
 * output.
 */
export class ReadingWatch {
  /** The connection counts the chunks of input here. */
  inputs = 0;
  readonly #client: WatchedClient;
  /** Grows with each sign of life. */
  #signs = 0;
  #lastSignMs = 0;

  constructor(client: WatchedClient) {
    this.#client = client;
  }

  /** Starts the client's time for reading anew. */
  restart(): void {
    this.#signs = this.inputs + this.#client.connection.sentBytes;
    this.#lastSignMs = this.#client.clock.monotonicMs();
  }

  /**
   * Must be called at intervals. Signs of life count only if the client has got messages that no queue keeps, and its
   * user still has the permission to read them.
   */
  mayBeReading(): boolean {
    const { connection, output, session, clock, flow, expectsHeartBeats } = this.#client;
    const { context } = session;
    if (output.isClosed) return false;
    const isAtStake = context.deliveries.unrepeatable > 0 && findSessionRefusal(context, context.access) === null;
    if (isAtStake && this.inputs + connection.sentBytes > this.#signs) this.restart();
    // A client can promise heart-beats at any interval, so a promise alone must not keep the connection for ever.
    const neededMs = isAtStake && expectsHeartBeats() ? Infinity : output.totalBytes / readBytesPerMs;
    return clock.monotonicMs() - this.#lastSignMs < Math.min(neededMs, flow.readingMsMax);
  }

  /** An upper estimate of the messages that the client has not read yet, and that no queue keeps. */
  get messagesAtStake(): number {
    const { output, session } = this.#client;
    const share = Math.min(1, (socketBuffersBytes + output.unsentBytes) / output.totalBytes);
    return Math.ceil(share * session.context.deliveries.unrepeatable);
  }

  /**
   * Called when the node gives up waiting for the client to read. The messages that the operating system has not
   * accepted are about to return to their queues.
   */
  logReturn(): void {
    const { session, log } = this.#client;
    const messages = session.subscribing.unsentMessages;
    log('warn', 'gave up waiting for a slow consumer, whose messages may come twice: let it use ack:client', {
      messages,
    });
  }

  /** The connection is about to be closed, although the client has not closed it. */
  logClose(): void {
    const { output, log } = this.#client;
    const messages = this.messagesAtStake;
    if (messages === 0 || output.isClosed || output.totalBytes <= receiveWindowBytes) return;
    log('warn', 'gave up waiting for a slow consumer, which may lose messages: let it use ack:client', { messages });
  }
}
