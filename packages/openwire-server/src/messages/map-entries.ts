import { inflateSync } from 'node:zlib';

import { MalformedData } from '../codec/data-reader.ts';
import { decodePrimitiveMap } from '../codec/primitive-map.ts';
import { formatPrimitive } from './property-values.ts';

/** An entry of a JMS map message, for display. */
export interface MapMessageEntry {
  readonly name: string;
  /** The Java type, such as `int`. */
  readonly type: string;
  /** As Java prints it. Bytes, and nested maps and lists, are in Base64. */
  readonly value: string;
}

/**
 * Reads the body of a stored map message. Null: the headers describe no map, the body has more than `bytesMax` bytes
 * before or after it is inflated, or it is malformed, since any STOMP client can set these headers.
 */
export function readMapEntries(
  headers: Readonly<Record<string, string>>,
  body: Uint8Array,
  bytesMax: number,
): readonly MapMessageEntry[] | null {
  if (headers['jms-body'] !== 'map' || body.length > bytesMax) return null;
  if (body.length === 0) return [];
  const bytes = headers['jms-compressed'] === 'true' ? inflateOrNull(body, bytesMax) : Buffer.from(body);
  if (bytes === null) return null;
  try {
    const entries = [...decodePrimitiveMap(bytes)];
    return entries.map(([name, primitive]) => ({ name, type: primitive.type, value: formatPrimitive(primitive) }));
  } catch (error) {
    if (error instanceof MalformedData) return null;
    throw error;
  }
}

function inflateOrNull(compressed: Uint8Array, bytesMax: number): Buffer | null {
  try {
    return inflateSync(compressed, { maxOutputLength: bytesMax });
  } catch {
    return null;
  }
}
