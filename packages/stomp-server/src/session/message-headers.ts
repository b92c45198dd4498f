import { FrameParser, FrameWriter } from '../codec/index.ts';
import { writeMessageFrame } from './message-frame.ts';
import type { Message } from '@lockstep/core';
import type { SessionId } from '@lockstep/kernel';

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
  // The broker's headers come first: the second one is the subscription's id, and the first of two lengths applies.
  headers.splice(1, 1);
  const length = headers.find(([name]) => name === 'content-length');
  if (length !== undefined) length[1] = String(message.body.length);
  return headers;
}
