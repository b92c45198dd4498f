import { Backlog } from './backlog.ts';
import type { HeaderList } from './connection/client-connection.ts';
import type { ClientClock, ClientTimer } from './connection/streams.ts';
import type { IncomingMessage } from './incoming-message.ts';

export interface AutomaticAcksPorts {
  /** An estimate of the memory that the messages in the subscription's buffer take. */
  bufferedBytes(): number;
  /** Whether the broker would never deliver the message again, so that the program may see it before its ACK. */
  isUnstored(message: IncomingMessage): boolean;
  /** Sends an ACK for each message at once. Returns false if the connection takes no more frames. */
  acknowledge(messages: readonly IncomingMessage[]): boolean;
  /** Adds the message to the buffer. */
  accept(message: IncomingMessage): void;
}

const bufferBytesMax = 16 * 1024 * 1024;
/** An ACK is due for so many messages or bytes. Lockstep's smallest windows have 16 messages, and 64 KiB. */
const batchMessages = 16;
const batchBytes = 32 * 1024;
/** Fewer messages of a topic get their ACK after this time. */
const batchWaitMs = 1000;
/** The `message-id` of the MESSAGE that ends a browse. Its ACK would cover nothing, and ActiveMQ refuses it. */
const END_ID = '0';

const windowNames = ['prefetch-count', 'activemq.prefetchSize', 'prefetchSize', 'consumer-window-size'];

/** Whether the program has chosen the prefetch window, in a header or in an option of the destination. */
export function choosesWindow(destination: string, given: HeaderList): boolean {
  return given.some(([name]) => windowNames.includes(name)) || destination.includes('consumer.prefetchSize=');
}

/** The headers of SUBSCRIBE for `ack: 'auto'`, with those of the program. */
export function automaticAckHeaders(given: HeaderList, isWindowChosen: boolean, isLockstep: boolean): HeaderList {
  // Only Lockstep also limits the bytes of a window.
  const prefetch = isLockstep ? '4000' : '1000';
  const own: [string, string][] = [];
  if (!isWindowChosen) own.push(['prefetch-count', prefetch], ['activemq.prefetchSize', prefetch]);
  // A message in the window has not failed, even if its connection is lost, or if Lockstep 0.11 lets it time out.
  if (isLockstep) own.push(['lockstep-auto-ack', 'true'], ['max-deliveries', '0']);
  return [...own, ...given.filter(([name]) => name !== 'ack-timeout' && name !== 'max-deliveries')];
}

/**
 * Acknowledges the messages of a subscription with `ack: 'auto'`, whose broker waits for ACKs, as they enter its
 * buffer. While the buffer is full, they wait without an ACK. The prefetch window then holds back this subscription
 * alone, and the client goes on reading its socket.
 */
export class AutomaticAcks {
  /** The program's window may be smaller than a batch, so no ACK waits for further messages. */
  isWindowChosen = false;
  /** The subscription has `ack:client`, so an ACK also covers its earlier messages. */
  isCumulative = true;
  readonly #clock: ClientClock;
  readonly #ports: AutomaticAcksPorts;
  /** The messages that have not entered the buffer. */
  #waiting = new Backlog<IncomingMessage>();
  #mayHaveCopies = false;
  /** The last message that needs an ACK, and the number and size of those that this ACK covers. */
  #last: IncomingMessage | null = null;
  #count = 0;
  #bytes = 0;
  #isScheduled = false;
  #timer: ClientTimer | null = null;

  constructor(clock: ClientClock, ports: AutomaticAcksPorts) {
    this.#clock = clock;
    this.#ports = ports;
  }

  add(message: IncomingMessage): void {
    const hasRoom = this.#waiting.first === undefined && this.#ports.bufferedBytes() < bufferBytesMax;
    if (hasRoom && this.#ports.isUnstored(message)) {
      this.#cover(message);
      this.#ports.accept(message);
    } else {
      this.#waiting.push(message);
      this.#mayHaveCopies ||= message.redelivered;
    }
    this.#schedule();
  }

  /** The program has taken a message from the buffer. */
  noteTaken(): void {
    if (this.#waiting.first !== undefined && this.#ports.bufferedBytes() <= bufferBytesMax - batchBytes)
      this.#schedule();
  }

  /** The connection or the subscription has ended. The broker takes back the messages that have no ACK. */
  clear(): void {
    this.#waiting = new Backlog();
    this.#endBatch();
  }

  /** One ACK covers all that a turn of the event loop has brought. */
  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.atTurnEnd(() => {
      this.#isScheduled = false;
      this.#fillBuffer();
    });
  }

  #fillBuffer(): void {
    if (this.#mayHaveCopies) this.#dropReplaced();
    const entering: IncomingMessage[] = [];
    let room = bufferBytesMax - this.#ports.bufferedBytes();
    while (room > 0 && this.#waiting.first !== undefined) {
      const message = this.#waiting.shift()!;
      room -= message.size;
      this.#cover(message);
      entering.push(message);
    }
    const isBatchFull = this.isWindowChosen || this.#count >= batchMessages || this.#bytes >= batchBytes;
    if (entering.length > 0 || isBatchFull) {
      // Without their ACK, the messages return to their queue, so the program must not get them.
      if (this.#acknowledge(entering)) for (const message of entering) this.#ports.accept(message);
    } else if (this.#last !== null) this.#timer ??= this.#clock.setTimer(batchWaitMs, () => this.#acknowledge([]));
  }

  /** After an acknowledgement timeout, Lockstep 0.11 delivers waiting messages again. Only the last delivery counts. */
  #dropReplaced(): void {
    this.#mayHaveCopies = false;
    const latest = new Map<string, IncomingMessage>();
    for (const message of this.#waiting.all) {
      const key = `${message.id} ${message.destination}`;
      latest.delete(key);
      latest.set(key, message);
    }
    this.#waiting = new Backlog();
    for (const message of latest.values()) this.#waiting.push(message);
  }

  #cover(message: IncomingMessage): void {
    this.#last = message;
    this.#count++;
    this.#bytes += message.size;
  }

  #acknowledge(entering: readonly IncomingMessage[]): boolean {
    const last = this.#last;
    this.#endBatch();
    return last === null || last.id === END_ID || this.#ports.acknowledge(this.isCumulative ? [last] : entering);
  }

  #endBatch(): void {
    this.#timer?.cancel();
    this.#timer = this.#last = null;
    this.#count = this.#bytes = 0;
  }
}
