/*
 * Writes and reads the messages of a link as STOMP frames. A frame for /link has JSON for the link itself. Any other
 * frame is a *transfer*: it *carries* a client's message, with the link's own headers before the client's. For example:
 *
 *   SEND
 *   destination:/queue/jobs
 *   lockstep-series:1700 42 paris hub   the id of the *series*, the consecutive numbers of this link's messages
 *   lockstep-number:7                   the message's number, by which the receiver confirms it
 *   lockstep-settled:5                  the sender needs no more answers up to this number
 *   lockstep-account:/queue/jobs        the queue or pattern for which the receiver has allowed this message
 *   lockstep-path:nice,paris            the brokers that the message has passed
 *
 * Such a transfer is a `handOver`. Without a series it is a `pass`, which is neither stored nor confirmed.
 *
 * The other headers of the link:
 *
 * - `lockstep-retry`: after a refusal, the receiver also refuses the later messages of that destination, to keep their
 *   order. The sender sets this header when it sends the oldest refused message again, which ends these refusals.
 * - `lockstep-to`: the brokers that must get a topic's message, each with a number by which it recognizes a repetition.
 * - `lockstep-origin`: the broker that has assigned the numbers in `lockstep-to`.
 * - `lockstep-envelope`: a byte with, among other things, the version of STOMP by which the client's headers are
 *   escaped.
 * - `lockstep-attributes`: the values that the first broker has parsed from the client's headers, such as the expiry
 *   time, in hexadecimal.
 * - `lockstep-time-left`: the milliseconds until the expiry, if a broker has computed the expiry from its own clock.
 * - `lockstep-home`: the broker and queue from which a dead letter comes, if only that broker has such a queue.
 * - `lockstep-home-topic`: the topic to which that dead letter was sent, if any.
 * - `lockstep-timestamp`: when the first broker accepted the message, in milliseconds since the epoch.
 * - `lockstep-deliveries`: how many deliveries earlier brokers have counted.
 * - `lockstep-redelivered`: a consumer may have had the message, even if no delivery was counted.
 *
 * A new header of the link must begin with `lockstep-`, or the reader takes it for one of the client's.
 */
import { datedExpiryBit, decodeAttributes, encodeAttributes } from '@lockstep/core';
import type { DeadLetter, DeadLetterHome, ForwardedMessage, ForwardingTarget, SeriesId } from '@lockstep/core';
import { decodeTextStrictly, encodeText } from '@lockstep/kernel';
import {
  HeaderNameSet,
  stripHeaders,
  transcodeHeaderBlock,
  versionOf,
  withVersion,
} from '@lockstep/stomp-server/codec';
import type { Frame, FrameWriter } from '@lockstep/stomp-server/codec';

import type { LinkMessage } from '../protocol/messages.ts';
import { readControl, writeControl } from './control-messages.ts';

/** Destination of all frames that do not carry a broker message. */
const controlDestination = '/link';

/**
 * Headers that the link adds: two names, and all names with the prefix. All other headers of a frame belong to the
 * message that it carries.
 */
const linkHeaders = new HeaderNameSet(['destination', 'content-length'], ['lockstep-']);

/** The names that nearly every transfer has are encoded once. */
const names = {
  destination: encodeText('destination'),
  contentLength: encodeText('content-length'),
  series: encodeText('lockstep-series'),
  number: encodeText('lockstep-number'),
  settled: encodeText('lockstep-settled'),
  creditKey: encodeText('lockstep-account'),
  timestamp: encodeText('lockstep-timestamp'),
  envelope: encodeText('lockstep-envelope'),
  path: encodeText('lockstep-path'),
};

/** The result of a reader for a header that is present, but can't be parsed. */
const invalid = Symbol('invalid');

/** A header that mostly has the same value as in the previous transfer. Only a new value is decoded and parsed. */
class CachedHeader<Value> {
  readonly #name: string;
  readonly #parse: (text: string) => Value;
  #last: { readonly text: string; readonly value: Value } | null = null;

  constructor(name: string, parse: (text: string) => Value) {
    this.#name = name;
    this.#parse = parse;
  }

  /** Undefined: the frame lacks it. */
  read(frame: Frame): Value | undefined {
    // The second argument is the likely value, which the frame returns without decoding if it matches.
    const text = frame.header(this.#name, this.#last?.text);
    if (text === undefined) return undefined;
    if (text !== this.#last?.text) this.#last = { text, value: this.#parse(text) };
    return this.#last.value;
  }
}

/**
 * All connections share these. That is safe, because `read` compares the text each time, and nobody changes a parsed
 * value.
 */
const cached = {
  destination: new CachedHeader('destination', String),
  creditKey: new CachedHeader('lockstep-account', String),
  origin: new CachedHeader('lockstep-origin', String),
  series: new CachedHeader('lockstep-series', parseSeries),
  path: new CachedHeader('lockstep-path', (text): readonly string[] => text.split(',')),
};

const lineFeed = 0x0a;
const deadLetterLines = /^dead-letter-reason:[^\n]+\noriginal-destination:[^\n]+\n$/;

/** A link escapes every header block by the rules of this version. */
const carriedVersion = '1.2';

/** Links use frames of STOMP 1.2. The side that connected sends SEND, the other side sends MESSAGE. */
export type LinkCommandName = 'SEND' | 'MESSAGE';

/** Writes one frame. The body must not change until the writer's chunks have been sent. */
export function writeLinkMessage(
  writer: FrameWriter,
  command: LinkCommandName,
  message: LinkMessage<ForwardedMessage>,
): void {
  writer.begin(command);
  if (message.type !== 'handOver' && message.type !== 'pass') {
    writer.header(names.destination, controlDestination);
    const body = encodeText(writeControl(message));
    writer.number(names.contentLength, body.length);
    writer.end(body);
    return;
  }
  const { creditKey, message: carried } = message;
  writer.header(names.destination, carried.destination);
  writer.number(names.contentLength, carried.body.length);
  if (message.type === 'handOver') {
    writer.header(names.series, seriesText(message.series));
    writer.number(names.number, message.number);
    writer.number(names.settled, message.settled);
    if (message.isRetry === true) writer.header('lockstep-retry', 'true');
  }
  if (creditKey !== null) writer.header(names.creditKey, creditKey);
  writeCarried(writer, carried);
  writer.end(carried.body);
}

function writeCarried(writer: FrameWriter, carried: ForwardedMessage): void {
  const { timestampMs, envelope, attributes, path, origin, to, headerBlock, deliveries = 0, deadLetter } = carried;
  const { home } = carried;
  writer.number(names.timestamp, timestampMs);
  writer.number(names.envelope, withVersion(envelope, carriedVersion));
  if (path.length > 0) writer.header(names.path, path.join(','));
  if (deliveries > 0) writer.number('lockstep-deliveries', deliveries);
  if (carried.redelivered === true) writer.header('lockstep-redelivered', 'true');
  if (origin !== '') writer.header('lockstep-origin', origin);
  if (to.length > 0) writer.header('lockstep-to', to.map(([broker, number]) => `${broker} ${number}`).join(','));
  if (attributes !== null) writer.header('lockstep-attributes', encodeAttributes(attributes).toHex());
  if (carried.leftMs !== undefined) writer.number('lockstep-time-left', carried.leftMs);
  if (home) writer.header('lockstep-home', `${home.broker} ${home.queue}`);
  if (home?.topic) writer.header('lockstep-home-topic', home.topic);
  // A client cannot fake these two headers, because it can't send `dead-letter-reason`.
  if (deadLetter) {
    writer.header('dead-letter-reason', deadLetter.reason);
    writer.header('original-destination', deadLetter.originalDestination);
  }
  writer.headerBlock(transcodeHeaderBlock(headerBlock, versionOf(envelope), carriedVersion));
}

/** Whether the frame's body is JSON for the link itself. */
export function isControlFrame(frame: Frame): boolean {
  return cached.destination.read(frame) === controlDestination;
}

/**
 * Reads what `writeLinkMessage` wrote. The message's bytes are views into the frame. Returns null for any other frame.
 */
export function readLinkMessage(frame: Frame): LinkMessage<ForwardedMessage> | null {
  if (isControlFrame(frame)) {
    const text = decodeTextStrictly(frame.body);
    return text === null ? null : readControl(text);
  }
  const message = readCarried(frame);
  if (message === null) return null;
  const creditKey = cached.creditKey.read(frame) ?? null;
  const series = cached.series.read(frame);
  if (series === undefined) return { type: 'pass', creditKey, message };
  const number = frame.naturalNumber('lockstep-number');
  const settled = frame.naturalNumber('lockstep-settled');
  if (series === invalid || number === null || settled === null) return null;
  const transfer = { type: 'handOver', series, number, settled, creditKey, message } as const;
  return frame.header('lockstep-retry') === 'true' ? { ...transfer, isRetry: true } : transfer;
}

/**
 * The number of a transfer whose frame can't be read, so that the sender learns which one it was. Null: the frame has
 * no number.
 */
export function readTransferNumber(frame: Frame): number | null {
  return frame.naturalNumber('lockstep-number');
}

/**
 * Null: a required header is missing, or a value is invalid. `naturalNumber` returns null for an absent or invalid
 * header.
 */
function readCarried(frame: Frame): ForwardedMessage | null {
  const destination = cached.destination.read(frame);
  const timestampMs = frame.naturalNumber('lockstep-timestamp');
  const envelope = frame.naturalNumber('lockstep-envelope');
  const to = readAddressees(frame.header('lockstep-to'));
  const hex = frame.header('lockstep-attributes');
  const attributes = hex === undefined ? null : readAttributes(hex);
  if (destination === undefined || timestampMs === null || envelope === null || envelope > 0xff) return null;
  if (to === invalid || attributes === invalid) return null;
  const path = cached.path.read(frame) ?? [];
  const origin = cached.origin.read(frame) ?? '';
  const { headerBlock, deadLetter } = readClientHeaders(frame);
  const deliveries = frame.naturalNumber('lockstep-deliveries') ?? 0;
  const message = {
    destination,
    timestampMs,
    envelope,
    headerBlock,
    body: frame.body,
    attributes,
    path,
    origin,
    to,
    deliveries,
    redelivered: frame.header('lockstep-redelivered') === 'true',
    deadLetter,
    home: deadLetter === null ? null : readHome(frame),
  };
  const leftMs = (envelope & datedExpiryBit) === 0 ? null : frame.naturalNumber('lockstep-time-left');
  return leftMs === null ? message : { ...message, leftMs };
}

function readHome(frame: Frame): DeadLetterHome | null {
  const match = /^([^ ]+) ([^]+)$/.exec(frame.header('lockstep-home') ?? '');
  if (match === null) return null;
  return { broker: match[1]!, queue: match[2]!, topic: frame.header('lockstep-home-topic') ?? null };
}

/**
 * Separates the two header lines that describe a dead letter from the client's own lines. The client's lines may have
 * an `original-destination` of their own.
 *
 * `writeCarried` puts the two lines directly before the client's, so they come first once the link's headers are
 * removed. If they are not the first two, the message is not a dead letter.
 */
function readClientHeaders(frame: Frame): { headerBlock: Uint8Array; deadLetter: DeadLetter | null } {
  const block = stripHeaders(frame, linkHeaders);
  const reason = frame.header('dead-letter-reason');
  if (reason === undefined) return { headerBlock: block, deadLetter: null };
  // The offset after the second line.
  const end = block.indexOf(lineFeed, block.indexOf(lineFeed) + 1) + 1;
  if (!deadLetterLines.test(decodeTextStrictly(block.subarray(0, end)) ?? ''))
    return { headerBlock: block, deadLetter: null };
  const originalDestination = frame.header('original-destination')!;
  return { headerBlock: block.subarray(end), deadLetter: { reason, originalDestination } };
}

/** The series written last, with its text. Consecutive messages mostly belong to the same series. */
let lastWritten: { readonly id: SeriesId; readonly text: string } | null = null;

/**
 * Returns the value of `lockstep-series`. Every transfer has this header, so its format avoids characters that need
 * escaping, which would slow down reading the whole frame. Broker ids contain no spaces.
 */
function seriesText(id: SeriesId): string {
  if (lastWritten?.id !== id) lastWritten = { id, text: `${id.incarnation} ${id.opened} ${id.broker} ${id.link}` };
  return lastWritten.text;
}

function parseSeries(text: string): SeriesId | typeof invalid {
  const match = /^(\d{1,16}) (\d{1,16}) ([^ ]+) ([^]*)$/.exec(text);
  if (match === null) return invalid;
  return { broker: match[3]!, link: match[4]!, incarnation: Number(match[1]), opened: Number(match[2]) };
}

/** Reads `lockstep-to`, such as `lyon 7,nice 3`. Broker ids contain neither commas nor spaces. */
function readAddressees(text: string | undefined): readonly ForwardingTarget[] | typeof invalid {
  if (text === undefined) return [];
  const to: ForwardingTarget[] = [];
  for (const one of text.split(',')) {
    const match = /^([^ ]+) (\d{1,16})$/.exec(one);
    const number = Number(match?.[2]);
    if (match === null || !Number.isSafeInteger(number)) return invalid;
    to.push([match[1]!, number]);
  }
  return to;
}

function readAttributes(hex: string): ForwardedMessage['attributes'] | typeof invalid {
  const attributes = /^(?:[0-9a-f]{2})*$/.test(hex) ? decodeAttributes(Uint8Array.fromHex(hex)) : undefined;
  return attributes === undefined ? invalid : attributes;
}
