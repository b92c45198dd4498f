import { isTopic, plainName } from '@lockstep/kernel';
import { defaultPriority, splitDeadLetterReason } from '@lockstep/core';

import { matchesBytes } from '../../codec/bytes.ts';
import { hasCountedBody, hasOwnTimestamp, versionOf } from '../../codec/envelope.ts';
import { transcodeHeaderBlock, FrameParser, FrameWriter } from '../../codec/index.ts';
import { writeCopyOf } from '../send/duplicate-id.ts';

import type { Effect, Message } from '@lockstep/core';
import type { SessionId } from '@lockstep/kernel';

import type { Subscription } from '../subscribe/subscription.ts';

// The names that every MESSAGE has are encoded once.
const MESSAGE_ID = Buffer.from('message-id');
const REVOKED_BY = Buffer.from('revoked-by');
const SUBSCRIPTION = Buffer.from('subscription');
const ACK = Buffer.from('ack');
const DESTINATION = Buffer.from('destination');
const CONTENT_LENGTH = Buffer.from('content-length');
const STREAM_OFFSET = Buffer.from('x-stream-offset');
/** If a sender sets these headers, the reader of a stream would take them for the broker's. */
const READER_LINES = [Buffer.from('x-stream-offset:'), Buffer.from('gap:')];
/** The same for the subscriber of a topic. It gets a sender's `gap` with any other value. */
const SUBSCRIBER_LINES = [Buffer.from('gap:true\n'), Buffer.from('lockstep-last-delivery:')];

type Delivery = Extract<Effect, { type: 'deliver' }>;

/** The last result of `deliveryLines`, and the values in it. */
let last = {
  redelivered: false,
  count: -1,
  timestampMs: 0,
  isPersistent: false,
  priority: 0,
  lines: new Uint8Array(0),
};

/**
 * Encodes the headers that are equal for all subscribers of a topic and for all messages of a burst. The result of the
 * previous call can therefore usually be reused. None of the headers needs escaping.
 */
function deliveryLines({ message, redelivered, deliveryCount: count }: Delivery): Uint8Array {
  const timestampMs = hasOwnTimestamp(message.envelope) ? -1 : message.timestampMs;
  const isPersistent = message.volatileId === null && message.attributes?.persistence !== 'no';
  const priority = message.attributes?.priority ?? defaultPriority;
  const isSameMessage =
    timestampMs === last.timestampMs && isPersistent === last.isPersistent && priority === last.priority;
  if (isSameMessage && redelivered === last.redelivered && count === last.count) return last.lines;
  const optional = `${timestampMs === -1 ? '' : `timestamp:${timestampMs}\n`}${isPersistent ? 'persistent:true\n' : ''}`;
  const text = `redelivered:${redelivered}\ndelivery-count:${count}\n${optional}priority:${priority}\n`;
  last = { redelivered, count, timestampMs, isPersistent, priority, lines: Buffer.from(text, 'latin1') };
  return last.lines;
}

/**
 * Writes a MESSAGE. The broker's headers come first, so that they take precedence (STOMP 1.2, Repeated Header
 * Entries), followed by the sender's unchanged headers. `destination`: the name known to the client.
 */
export function writeMessageFrame(
  writer: FrameWriter,
  delivery: Delivery,
  messageId: string,
  subscriptionId: string,
  ackId: string | null,
  destination: string = plainName(delivery.message.destination),
  isBrowser: boolean = false,
): void {
  const { message, isLast = false, ackTimeoutMs = 0 } = delivery;
  const { version } = writer;
  const { body } = message;
  writer.begin('MESSAGE');
  writer.header(MESSAGE_ID, messageId);
  writer.header(SUBSCRIPTION, subscriptionId);
  if (ackId !== null) writer.header(ACK, ackId);
  writer.header(DESTINATION, destination);
  // In 1.0 and 1.1, NMS.Stomp distinguishes bytes from text by this header.
  if (version === '1.2' || hasCountedBody(message.envelope)) writer.number(CONTENT_LENGTH, body.length);
  writer.headerBlock(deliveryLines(delivery));
  if (isLast) writer.header('lockstep-last-delivery', 'true');
  if (ackTimeoutMs > 0) writer.number('lockstep-ack-timeout', Math.ceil(ackTimeoutMs));
  if (delivery.offset !== undefined) writer.header(STREAM_OFFSET, messageId);
  if (delivery.isGap === true) writer.header('gap', 'true');
  // A dead letter no longer expires, not even after an operator has returned it to its queue.
  const hasLostExpiry = message.deadLetter !== null || (delivery.redelivered && delivery.expiresAtMs === 0);
  const expiresAtMs = hasLostExpiry ? 0 : (message.attributes?.expiresAtMs ?? 0);
  // The queue has an earlier expiry than the record after the broker's time was set back.
  if (expiresAtMs !== 0) writer.number('expires', Math.min(expiresAtMs, delivery.expiresAtMs || Infinity));
  if (message.attributes?.key !== undefined) writer.header('lockstep-message-key', message.attributes.key.name);
  const { schedulePosition = 0 } = message;
  if (schedulePosition !== 0) writer.number('scheduledJobId', schedulePosition);
  if (message.deadLetter !== null) {
    const { reason, error } = splitDeadLetterReason(message.deadLetter.reason);
    writer.header('dead-letter-reason', reason);
    if (error !== undefined) writer.header('dead-letter-error', error);
    if (message.deadLetter.isRedelivered === true) writer.header('lockstep-dead-letter-redelivered', 'true');
    writer.header('original-destination', plainName(message.deadLetter.originalDestination));
  } else if (message.topic) writer.header('original-destination', plainName(message.topic));
  const sentVersion = versionOf(message.envelope);
  if (message.attributes !== null || schedulePosition !== 0)
    writeCopyOf(writer, delivery, messageId, sentVersion, isBrowser);
  writer.headerBlock(transcodeHeaderBlock(senderLinesOf(delivery), sentVersion, version));
  writer.end(body);
}

/**
 * Writes the MESSAGE that tells a worker which deliveries it has lost. It is marked by `message-id:revoked`, because no
 * sender can choose a message id. Without a `cause`, an acknowledgement timeout has taken them.
 */
export function writeRevocation(
  writer: FrameWriter,
  subscription: Subscription,
  ackValues: readonly string[],
  cause?: 'lease',
): void {
  writer.begin('MESSAGE');
  writer.header(MESSAGE_ID, 'revoked');
  writer.header(SUBSCRIPTION, subscription.id);
  writer.header(DESTINATION, subscription.destination);
  if (cause !== undefined) writer.header(REVOKED_BY, cause);
  writer.end(Buffer.from(ackValues.join('\n')));
}

/** Returns the sender's headers without the marks that a program may have copied when it sent a received message on. */
function senderLinesOf({ message: { headerBlock, destination }, offset }: Delivery): Uint8Array {
  if (offset !== undefined) return withoutLines(headerBlock, READER_LINES);
  return headerBlock.length > 0 && isTopic(destination) ? withoutLines(headerBlock, SUBSCRIBER_LINES) : headerBlock;
}

function withoutLines(block: Uint8Array, lines: readonly Uint8Array[]): Uint8Array {
  for (let start = 0, end = 0; start < block.length; start = end) {
    end = block.indexOf(0x0a, start) + 1 || block.length;
    for (const line of lines) {
      if (!matchesBytes(block, start, line)) continue;
      block = Buffer.concat([block.subarray(0, start), block.subarray(end)]);
      end = start;
      break;
    }
  }
  return block;
}

/** Writes the RECEIPT of a SUBSCRIBE to a stream. */
export function writeStartReceipt(
  writer: FrameWriter,
  receipt: string,
  { offset, isGap, origin }: { readonly offset: number; readonly isGap: boolean; readonly origin: string },
): void {
  writer.begin('RECEIPT');
  writer.header('receipt-id', receipt);
  writer.number(STREAM_OFFSET, offset);
  if (origin !== '') writer.header('x-stream-origin', origin);
  if (isGap) writer.header('gap', 'true');
  writer.end();
}

/** Writes a MESSAGE without a body that says in its `headers` that there are no messages. */
export function writeEndOfMessages(
  writer: FrameWriter,
  { id, destination }: Pick<Subscription, 'id' | 'destination'>,
  messageId: string,
  hasAck: boolean,
  headers: Readonly<Record<string, string>>,
): void {
  writer.begin('MESSAGE');
  writer.header(MESSAGE_ID, messageId);
  writer.header(SUBSCRIPTION, id);
  if (hasAck) writer.header(ACK, messageId);
  writer.header(DESTINATION, destination);
  for (const [name, value] of Object.entries(headers)) writer.header(name, value);
  if (writer.version === '1.2') writer.number(CONTENT_LENGTH, 0);
  writer.end(new Uint8Array());
}

const version = '1.2';
const limits = { headerBytesMax: Infinity, headersMax: Infinity, bodyBytesMax: 0 };
const noBody = new Uint8Array(0);

/**
 * The decoded headers with which a client of STOMP 1.2 would receive the message, in order, without those of its
 * subscription. For display.
 */
export function messageHeaders(
  message: Message,
  redelivered: boolean,
  deliveryCount: number,
): readonly (readonly [name: string, value: string])[] {
  const { position, volatileId, destination, timestampMs, envelope, headerBlock, attributes, deadLetter } = message;
  const { queue = destination } = message;
  const head = { position, volatileId, destination, queue, timestampMs, envelope, headerBlock, attributes, deadLetter };
  const writer = new FrameWriter();
  writer.version = version;
  const delivery = { type: 'deliver', session: '' as SessionId, subscription: 0, tag: 0 } as const;
  const bodiless = { ...delivery, message: { ...head, body: noBody }, redelivered, deliveryCount };
  writeMessageFrame(writer, bodiless, volatileId ?? String(position), '', null);
  const parser = new FrameParser(limits);
  parser.version = version;
  for (const chunk of writer.take()) parser.feed(chunk);
  const headers = parser.next()?.headers() ?? [];
  // The broker's headers come first. Remove the second, which is `subscription`. The frame was written without its
  // body, so correct the first `content-length`.
  headers.splice(1, 1);
  const length = headers.find(([name]) => name === 'content-length');
  if (length !== undefined) length[1] = String(message.body.length);
  return headers;
}
