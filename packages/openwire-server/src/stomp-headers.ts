import { escapeText } from '@lockstep/stomp-server/codec';
import type { StompLimits } from '@lockstep/stomp-server';

import { JmsRefusal } from './jms-refusal.ts';

/** The headers of a frame that the translation writes, in order and unescaped. */
export type StompHeaders = [name: string, value: string][];

/**
 * Room for the command line, and for the headers that are added last: `receipt`, `content-length` and `transaction`.
 */
const reserved = { bytes: 128, headers: 3 } as const;
/** UTF-8 takes at most this for a UTF-16 unit, and an escape less. */
const bytesPerUnitMax = 3;

/**
 * Refuses headers that exceed the limits of a frame. The session's parser would close the connection for them, and a
 * client with `failover:` would then repeat its command for ever.
 */
export function refuseOversizedHeaders(headers: StompHeaders, limits: StompLimits): JmsRefusal | null {
  const refuse = (what: string): JmsRefusal =>
    new JmsRefusal('too-large', `The properties, names and selector of a command may take ${what}.`);
  if (headers.length + reserved.headers > limits.headers) return refuse(`${limits.headers} headers (limits.headers)`);
  const bytesMax = limits.headerBytes - reserved.bytes;
  let units = 0;
  for (const header of headers) units += header[0].length + header[1].length + 2;
  if (units * bytesPerUnitMax <= bytesMax) return null;
  let bytes = 0;
  for (const [name, value] of headers) bytes += Buffer.byteLength(escapeText(name + value, '1.1', false)) + 2;
  return bytes <= bytesMax ? null : refuse(`${limits.headerBytes} bytes (limits.headerBytes)`);
}
