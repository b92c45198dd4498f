import { encodePrimitiveMap } from '../codec/primitive-map.ts';
import { parsePrimitive } from './property-values.ts';
import type { PrimitiveMap } from '../codec/primitive-map.ts';
import type { StoredBody } from './jms-bodies.ts';
import type { MessageHeaders } from './message-headers.ts';

/** No reply of the broker is longer. */
const xmlBytesMax = 16 * 1024;
const entryPattern = /\s*<entry>\s*<string>([^<]+)<\/string>\s*<(string|long|int|double)>([^<]*)<\/\2>\s*<\/entry>/gy;

/**
 * The broker answers a request for statistics with a map in XML, because it does not know who will consume the reply.
 * Returns that map as the body of a `MapMessage`; null: the message is not such a reply.
 */
export function toStatisticsMap(headers: MessageHeaders, body: Buffer): StoredBody | null {
  const isReply = headers.get('type') === 'Advisory' && headers.get('transformation') === 'jms-map-xml';
  // A message of a JMS client keeps its kind.
  if (!isReply || headers.has('jms-id') || body.length > xmlBytesMax) return null;
  const [whole, entries = ''] = /^<map(?:\/>|>(.*)\n<\/map>)$/s.exec(body.toString()) ?? [];
  const map: PrimitiveMap = new Map();
  let read = 0;
  for (const [entry, key = '', type, text = ''] of entries.matchAll(entryPattern)) {
    map.set(key, parsePrimitive(type, text.replaceAll('&lt;', '<').replaceAll('&gt;', '>').replaceAll('&amp;', '&')));
    read += entry.length;
  }
  if (whole === undefined || read < entries.length) return null;
  return { bytes: encodePrimitiveMap(map), hasContentLength: true, form: 'map' };
}
