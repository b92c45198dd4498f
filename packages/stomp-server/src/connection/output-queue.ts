import { Fifo } from '@lockstep/core';
import { assert } from '@lockstep/kernel';
import type { Connection } from '@lockstep/kernel';
import { isolateBytes } from '../codec/index.ts';
import type { FrameWriter } from '../codec/index.ts';
import type { Session } from '../session/session.ts';
import type { Subscription, WrittenMessages } from '../session/subscribe/subscription.ts';

/**
 * The *window*: the connection gets more output only while it holds fewer unsent bytes than this. Output that the
 * connection has got cannot be withdrawn.
 */
const windowBytes = 512 * 1024;
/** Messages that wait for the window are grouped up to this size. */
const segmentBytes = 128 * 1024;
/** Approximate memory for the objects of a waiting segment or WebSocket message. */
const objectBytes = 256;

/** Consecutive frames. */
interface Segment {
  /** The chunks of each frame if the transport has messages; otherwise one list with all chunks. */
  readonly messages: readonly (readonly Uint8Array[])[];
  readonly bytes: number;
  /** Not null if all frames are messages of this subscription. */
  readonly owner: Subscription | null;
  readonly written: readonly WrittenMessages[];
}

/**
 * Passes a session's frames to its connection in order, and settles each message with `ack:auto` when the operating
 * system has accepted its last byte. Output that the client is not ready for waits here, where the messages of a
 * subscription that ends can be withdrawn.
 */
export class OutputQueue {
  readonly #connection: Connection;
  readonly #writer: FrameWriter;
  readonly #session: Session;
  #waiting = new Fifo<Segment>();
  #waitingBytes = 0;
  #waitingMessages = 0;
  /** Bytes that the connection has got. */
  #passedBytes = 0;
  /** Messages with `ack:auto` that the connection has got. They are sent when `sentBytes` reaches `end`. */
  readonly #unsent = new Fifo<{ readonly end: number; readonly written: readonly WrittenMessages[] }>();
  /**
   * The subscription whose messages are the first `#ownedBytes` of the writer; null: the writer's frames have no single
   * owner.
   */
  #owner: Subscription | null = null;
  #ownedBytes = 0;
  #state: 'open' | 'ending' | 'ended' = 'open';
  #endReason: string | undefined;
  #isClosed = false;
  /** The connection's `sentBytes` at the last flush, if that flush left output unsent; otherwise -1. */
  #stuckAtBytes = -1;

  constructor(connection: Connection, writer: FrameWriter, session: Session) {
    this.#connection = connection;
    this.#writer = writer;
    this.#session = session;
  }

  /** Output that the operating system has not accepted. */
  get unsentBytes(): number {
    return this.#isClosed ? 0 : this.#connectionBytes + this.#waitingBytes + this.#writer.pendingBytes;
  }

  /** The memory that `unsentBytes` keep alive. */
  get keptBytes(): number {
    const { unsentBytes } = this;
    return unsentBytes === 0 ? 0 : unsentBytes + objectBytes * (this.#waitingMessages + this.#unsent.size);
  }

  /** All output so far, except withdrawn messages. */
  get totalBytes(): number {
    return this.#passedBytes + this.#waitingBytes;
  }

  /** Whether the client takes no more output. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Must be called before the session writes a MESSAGE of that subscription, and `endMessage` after it. */
  beginMessage(number: number): void {
    const { pendingBytes } = this.#writer;
    if (this.#owner === null && this.#waitingBytes === 0 && this.unsentBytes < windowBytes) return;
    if (this.#owner?.number === number && pendingBytes === this.#ownedBytes && pendingBytes < segmentBytes) return;
    this.#seal(true);
    this.#owner = this.#session.context.deliveries.findByNumber(number) ?? null;
  }

  endMessage(): void {
    if (this.#owner !== null) this.#ownedBytes = this.#writer.pendingBytes;
  }

  /**
   * Starts a new segment for the next frame, so that withdrawing the waiting messages does not withdraw that frame too.
   */
  separate(): void {
    if (this.#owner !== null) this.#seal();
  }

  /** Discards the waiting messages that return to their queues: of one subscription, or of all (null). */
  withdraw(subscription: Subscription | null): void {
    this.separate();
    if (this.#waitingBytes === 0) return;
    const segments = this.#waiting;
    this.#waiting = new Fifo();
    for (let segment = segments.shift(); segment !== undefined; segment = segments.shift()) {
      const { owner, bytes, written } = segment;
      if (owner?.source !== 'queues' || (subscription !== null && owner !== subscription)) this.#waiting.push(segment);
      else {
        this.#waitingBytes -= bytes;
        this.#waitingMessages -= segment.messages.length;
        for (const one of written) {
          assert(one.subscription === owner, 'a withdrawn segment holds the messages of its owner only');
          owner.unsentMessages -= one.tags.length;
          for (const tag of one.tags) owner.withdrawnTags.push(tag);
          this.#session.context.deliveries.unrepeatable -= one.tags.length;
        }
        assert(owner.unsentMessages >= 0, 'a withdrawn message was counted as unsent');
      }
    }
  }

  /** Writes as much as the window allows, and settles the messages that have been sent. */
  flush(): void {
    this.#seal();
    while (this.#waitingBytes > 0 && this.#connectionBytes < windowBytes) this.#fillWindow();
    if (this.#state === 'ending' && this.#waitingBytes === 0) {
      this.#state = 'ended';
      this.#connection.end(this.#endReason);
    }
    this.#stuckAtBytes = this.#connectionBytes > 0 ? this.#connection.sentBytes : -1;
    this.#settleSent();
  }

  /** Ends the connection after the remaining output. See `Connection.end` for `reason`. */
  end(reason?: string): void {
    this.#endReason = reason;
    if (this.#state === 'open') this.#state = 'ending';
    this.flush();
  }

  /** The client takes no more output. Settles what has been sent, and discards the rest. */
  close(): void {
    this.#isClosed = true;
    this.#waiting = new Fifo();
    this.#waitingBytes = 0;
    this.#waitingMessages = 0;
    this.flush();
    this.#session.handleOutputClosed();
  }

  get #connectionBytes(): number {
    return this.#passedBytes - this.#connection.sentBytes;
  }

  /** Moves the writer's frames into a segment. See `FrameWriter.take` for `isContinued`. */
  #seal(isContinued: boolean = false): void {
    const writer = this.#writer;
    const bytes = writer.pendingBytes;
    const owner = bytes === this.#ownedBytes ? this.#owner : null;
    this.#owner = null;
    if (bytes === 0) return;
    const messages =
      this.#connection.writeMessage === undefined ? [writer.take(isContinued)] : writer.takeMessages(isContinued);
    const written = this.#session.context.deliveries.takeWritten();
    if (this.#isClosed) return;
    // The client has read nothing since the last flush, so these frames may wait for long. They are copied, because
    // each would keep alive a slab that other connections have filled.
    if (this.#stuckAtBytes === this.#connection.sentBytes)
      for (const [i, chunks] of messages.entries()) messages[i] = chunks.map(isolateBytes);
    this.#waiting.push({ messages, bytes, owner, written });
    this.#waitingBytes += bytes;
    this.#waitingMessages += messages.length;
  }

  #fillWindow(): void {
    const connection = this.#connection;
    const first = this.#waiting.peek();
    assert(first !== undefined, 'waiting bytes belong to a segment');
    const { messages } = first;
    const isCorked = this.#waiting.size > 1 || messages.length > 1 || messages[0]!.length > 1;
    if (isCorked) connection.cork();
    do this.#pass(this.#waiting.shift()!);
    while (this.#waitingBytes > 0 && this.#connectionBytes < windowBytes);
    if (isCorked) connection.uncork();
  }

  #pass({ messages, bytes, written }: Segment): void {
    const connection = this.#connection;
    if (connection.writeMessage === undefined) for (const chunk of messages[0]!) connection.write(chunk);
    else for (const message of messages) connection.writeMessage(message);
    this.#waitingBytes -= bytes;
    this.#waitingMessages -= messages.length;
    this.#passedBytes += bytes;
    if (written.length > 0) this.#unsent.push({ end: this.#passedBytes, written });
  }

  #settleSent(): void {
    const unsent = this.#unsent;
    const { sentBytes } = this.#connection;
    if ((unsent.peek()?.end ?? Infinity) > sentBytes) return;
    // Otherwise messages would be settled while they can still be lost.
    assert(sentBytes <= this.#passedBytes, 'a connection sends no more bytes than it got');
    const { written } = unsent.shift()!;
    if ((unsent.peek()?.end ?? Infinity) > sentBytes) return this.#session.handleSent(written);
    const sent = [...written];
    while ((unsent.peek()?.end ?? Infinity) <= sentBytes) sent.push(...unsent.shift()!.written);
    this.#session.handleSent(sent);
  }
}
