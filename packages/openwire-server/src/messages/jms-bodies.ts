/*
 * How the body of each kind of JMS message is stored.
 *
 *   kind                   body                        content-length   jms-body
 *   text                   UTF-8                       no               -
 *   bytes                  the bytes                   yes              -
 *   text with NUL          UTF-8                       yes              text
 *   text that is no        as Java has written it      yes              java-text
 *     Unicode, or null
 *   map, object, stream    as Java has written it      yes              map, object, stream
 *   no body                empty                       yes              none
 *
 * The first two rows are what STOMP clients send and receive, so text and bytes are inflated when they arrive. The
 * broker never looks into a body that is stored as Java has written it. If that is compressed, `jms-compressed` says
 * so.
 */
import { inflateSync } from 'node:zlib';

import { DataReader, MalformedData } from '../codec/data-reader.ts';
import { encodeJavaText, isCommonText, javaTextToUtf8 } from '../codec/java-text.ts';
import { JmsRefusal } from '../jms-refusal.ts';
import type { DataWriter } from '../codec/data-writer.ts';
import type { Draft, Structure } from '../codec/layouts.ts';

export interface StoredBody {
  readonly bytes: Buffer;
  readonly hasContentLength: boolean;
  /** The header `jms-body`. */
  readonly form?: string | undefined;
  readonly isCompressed?: boolean;
}

export type JmsBody = Pick<Structure<'Message'>, 'variant' | 'content' | 'isCompressed'>;

type DeliveredBody = Required<Pick<Draft<'Message'>, keyof JmsBody>>;

const lengthBytes = 4;
const noBytes = Buffer.alloc(0);
/** More than the first size of the buffer in which the client collects a body of bytes. */
const paddingBytes = 4096;

/** The kinds that are stored as Java has written them, by their `jms-body`. */
const opaqueVariants = new Map<string | undefined, JmsBody['variant']>([
  ['map', 'map'],
  ['object', 'object'],
  ['stream', 'stream'],
  ['java-text', 'text'],
]);

/** @throws MalformedData */
export function toStoredBody(message: JmsBody, bodyBytesMax: number): StoredBody | JmsRefusal {
  const stored = convert(message, bodyBytesMax);
  if (stored !== null && stored.bytes.length <= bodyBytesMax) return stored;
  return bodyTooLarge(bodyBytesMax);
}

export function bodyTooLarge(bodyBytesMax: number): JmsRefusal {
  const text = `The message is too large: a body may have ${bodyBytesMax} bytes, uncompressed (limits.bodyBytes).`;
  return new JmsRefusal('too-large', text);
}

/** Null: the inflated body would be too large. */
function convert({ variant, content, isCompressed }: JmsBody, bodyBytesMax: number): StoredBody | null {
  if (variant === 'text') {
    if (content === null) return { bytes: noBytes, hasContentLength: true, form: 'java-text' };
    const inflated = isCompressed ? inflate(content, lengthBytes + javaTextBytesMax(bodyBytesMax)) : content;
    return inflated && convertText(inflated);
  }
  if (variant === 'bytes') {
    const bytes = isCompressed && content?.length ? inflateBytes(content, bodyBytesMax) : (content ?? noBytes);
    return bytes && { bytes, hasContentLength: true };
  }
  if (variant === 'plain') return { bytes: noBytes, hasContentLength: true, form: 'none' };
  return { bytes: content ?? noBytes, hasContentLength: true, form: variant, isCompressed };
}

/** Java's variant of UTF-8 takes six bytes for a character of four. */
export function javaTextBytesMax(bodyBytesMax: number): number {
  return Math.ceil(1.5 * bodyBytesMax);
}

function convertText(content: Buffer): StoredBody {
  const asWritten = { bytes: content, hasContentLength: true, form: 'java-text' };
  const data = new DataReader(content);
  const length = data.int();
  if (length < 0) return asWritten;
  const bytes = data.bytes(length);
  if (isCommonText(bytes)) return { bytes, hasContentLength: false };
  const text = javaTextToUtf8(bytes);
  if (text === null) return asWritten;
  const hasNul = text.includes(0);
  return { bytes: text, hasContentLength: hasNul, form: hasNul ? 'text' : undefined };
}

/** The client states the length, and compresses its whole buffer, which can be twice as long. */
function inflateBytes(content: Buffer, bodyBytesMax: number): Buffer | null {
  const length = new DataReader(content).int();
  if (length > bodyBytesMax) return null;
  const inflated = inflate(content.subarray(lengthBytes), 2 * bodyBytesMax + paddingBytes);
  return inflated && new DataReader(inflated).bytes(length);
}

function inflate(compressed: Buffer, bytesMax: number): Buffer | null {
  try {
    return inflateSync(compressed, { maxOutputLength: bytesMax });
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw new MalformedData(`the compressed body is damaged: ${(error as Error).message}`);
  }
}

/** An unknown `form` is ignored, because any STOMP client can set the header. */
export function toJmsBody({ bytes, hasContentLength, form, isCompressed = false }: StoredBody): DeliveredBody {
  const opaque = opaqueVariants.get(form);
  if (opaque !== undefined) return { variant: opaque, content: bytes.length === 0 ? null : bytes, isCompressed };
  if (form === 'none' && bytes.length === 0) return { variant: 'plain', content: null, isCompressed: false };
  if (hasContentLength && form !== 'text') return { variant: 'bytes', content: bytes, isCompressed: false };
  const text = isCommonText(bytes) ? bytes : encodeJavaText(bytes.toString());
  const content = (data: DataWriter): void => {
    data.int(text.length);
    data.bytes(text);
  };
  return { variant: 'text', content, isCompressed: false };
}
