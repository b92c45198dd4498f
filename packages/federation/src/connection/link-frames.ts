import { decodeAttributes, encodeAttributes } from '@lockstep/core';
import type { DeadLetter, DeadLetterHome, ForwardingTarget, ForwardedMessage, SeriesId } from '@lockstep/core';
import { decodeTextStrictly, encodeText } from '@lockstep/kernel';
import { HeaderNameSet, stripHeaders, transcodeHeaderBlock } from '@lockstep/stomp-server/codec';
import type { Frame, FrameWriter, StompVersion } from '@lockstep/stomp-server/codec';

import type { LinkMessage } from '../link/messages.ts';
import { writeControl, readControl } from './write-control.ts';

/** Destination of all frames that do not carry a broker message. */
const controlDestination = '/link';

/** Headers that the link adds. The sender's own headers stand between them. */
const linkHeaders = new HeaderNameSet(['destination', 'content-length'], ['lockstep-']);

const lineFeed = 0x0a;
const deadLetterLines = /^dead-letter-reason:[^\n]+\noriginal-destination:[^\n]+\n$/;

/** The two lowest bits of `NewMessage.envelope` name the STOMP version by which the header block is escaped. */
const versions: readonly StompVersion[] = ['1.0', '1.1', '1.2'];
const versionMask = 3;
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
    writer.header('destination', controlDestination);
    const body = encodeText(writeControl(message));
    writer.number('content-length', body.length);
    writer.end(body);
    return;
  }
  const { creditKey, message: carried } = message;
  writer.header('destination', carried.destination);
  writer.number('content-length', carried.body.length);
  if (message.type === 'handOver') {
    writer.header('lockstep-series', seriesText(message.series));
    writer.number('lockstep-number', message.number);
    writer.number('lockstep-settled', message.settled);
  }
  if (creditKey !== null) writer.header('lockstep-account', creditKey);
  writeCarried(writer, carried);
  writer.end(carried.body);
}

function writeCarried(writer: FrameWriter, carried: ForwardedMessage): void {
  const { timestampMs, envelope, attributes, path, origin, to, headerBlock, deliveries = 0, deadLetter } = carried;
  const { home } = carried;
  writer.number('lockstep-timestamp', timestampMs);
  writer.number('lockstep-envelope', (envelope & ~versionMask) | versions.indexOf(carriedVersion));
  if (path.length > 0) writer.header('lockstep-path', path.join(','));
  if (deliveries > 0) writer.number('lockstep-deliveries', deliveries);
  if (carried.redelivered === true) writer.header('lockstep-redelivered', 'true');
  if (origin !== '') writer.header('lockstep-origin', origin);
  if (to.length > 0) writer.header('lockstep-to', to.map(([broker, number]) => `${broker} ${number}`).join(','));
  if (attributes !== null) writer.header('lockstep-attributes', toHex(encodeAttributes(attributes)));
  if (home) writer.header('lockstep-home', `${home.broker} ${home.queue}`);
  if (home?.topic) writer.header('lockstep-home-topic', home.topic);
  // With these names, versions up to 0.2.0 pass them on like a sender's headers. Clients can't send the first one.
  if (deadLetter) {
    writer.header('dead-letter-reason', deadLetter.reason);
    writer.header('original-destination', deadLetter.originalDestination);
  }
  writer.headerBlock(
    transcodeHeaderBlock(headerBlock, versions[envelope & versionMask] ?? carriedVersion, carriedVersion),
  );
}

/** Whether the frame's body is JSON for the link itself. */
export function isControlFrame(frame: Frame): boolean {
  return frame.header('destination') === controlDestination;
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
  const creditKey = frame.header('lockstep-account') ?? null;
  const seriesHeader = frame.header('lockstep-series');
  if (seriesHeader === undefined) return { type: 'pass', creditKey, message };
  const [series, number, settled] = [
    readSeriesText(seriesHeader),
    readNatural(frame, 'lockstep-number'),
    readNatural(frame, 'lockstep-settled'),
  ];
  if (series === null || number === null || settled === null) return null;
  return { type: 'handOver', series, number, settled, creditKey, message };
}

/**
 * The number of a transfer whose frame can't be read, so that the sender learns which one it was. Null: the frame has
 * no number.
 */
export function readTransferNumber(frame: Frame): number | null {
  return readNatural(frame, 'lockstep-number');
}

function readCarried(frame: Frame): ForwardedMessage | null {
  const destination = frame.header('destination');
  const [timestampMs, envelope] = [readNatural(frame, 'lockstep-timestamp'), readNatural(frame, 'lockstep-envelope')];
  const to = readAddressees(frame.header('lockstep-to'));
  const hex = frame.header('lockstep-attributes');
  const attributes = hex === undefined ? null : decodeAttributes(fromHex(hex));
  if (destination === undefined || timestampMs === null || envelope === null || envelope > 0xff) return null;
  if (to === null || attributes === undefined) return null;
  const path = frame.header('lockstep-path')?.split(',') ?? [];
  const origin = frame.header('lockstep-origin') ?? '';
  const { headerBlock, deadLetter } = readSendersHeaders(frame);
  // Older programs do not send it.
  const deliveries = readNatural(frame, 'lockstep-deliveries') ?? 0;
  return {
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
}

function readHome(frame: Frame): DeadLetterHome | null {
  const match = /^([^ ]+) ([^]+)$/.exec(frame.header('lockstep-home') ?? '');
  if (match === null) return null;
  return { broker: match[1]!, queue: match[2]!, topic: frame.header('lockstep-home-topic') ?? null };
}

/** Separates the two lines that describe a dead letter from the sender's lines, which may repeat the second name. */
function readSendersHeaders(frame: Frame): { headerBlock: Uint8Array; deadLetter: DeadLetter | null } {
  const block = stripHeaders(frame, linkHeaders);
  const reason = frame.header('dead-letter-reason');
  if (reason === undefined) return { headerBlock: block, deadLetter: null };
  const end = block.indexOf(lineFeed, block.indexOf(lineFeed) + 1) + 1;
  if (!deadLetterLines.test(decodeTextStrictly(block.subarray(0, end)) ?? ''))
    return { headerBlock: block, deadLetter: null };
  const originalDestination = frame.header('original-destination')!;
  return { headerBlock: block.subarray(end), deadLetter: { reason, originalDestination } };
}

function readNatural(frame: Frame, name: string): number | null {
  const text = frame.header(name) ?? '';
  return /^\d{1,16}$/.test(text) && Number.isSafeInteger(Number(text)) ? Number(text) : null;
}

/** The series written and read last, with its text. Consecutive messages mostly belong to the same series. */
let lastWritten: { readonly id: SeriesId; readonly text: string } | null = null;
let lastRead: { readonly id: SeriesId; readonly text: string } | null = null;

/**
 * Every transfer has this header, so the text needs no escaping, which would slow down reading the whole frame. Broker
 * ids contain no spaces.
 */
function seriesText(id: SeriesId): string {
  if (lastWritten?.id !== id) lastWritten = { id, text: `${id.incarnation} ${id.opened} ${id.broker} ${id.link}` };
  return lastWritten.text;
}

function readSeriesText(text: string): SeriesId | null {
  if (lastRead?.text === text) return lastRead.id;
  const id = parseSeries(text);
  if (id !== null) lastRead = { id, text };
  return id;
}

function parseSeries(text: string): SeriesId | null {
  const match = /^(\d{1,16}) (\d{1,16}) ([^ ]+) ([^]*)$/.exec(text);
  if (match === null) return null;
  return { broker: match[3]!, link: match[4]!, incarnation: Number(match[1]), opened: Number(match[2]) };
}

/** Broker ids contain neither commas nor spaces. */
function readAddressees(text: string | undefined): readonly ForwardingTarget[] | null {
  if (text === undefined) return [];
  const to: ForwardingTarget[] = [];
  for (const one of text.split(',')) {
    const match = /^([^ ]+) (\d{1,16})$/.exec(one);
    const number = Number(match?.[2]);
    if (match === null || !Number.isSafeInteger(number)) return null;
    to.push([match[1]!, number]);
  }
  return to;
}

function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

/** Returns a byte that no encoded attributes begin with if the text is not hexadecimal. */
function fromHex(text: string): Uint8Array {
  if (!/^(?:[0-9a-f]{2})*$/.test(text)) return Uint8Array.of(0xff);
  return Uint8Array.from(text.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}
