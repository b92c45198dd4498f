import { persistentAttributes } from '@lockstep/core';
import { matchesAscii } from '../codec/bytes.ts';
import { HeaderNameSet } from '../codec/index.ts';
import { queueArguments } from '../headers/queue-arguments.ts';
import { sendHeaders } from '../headers/send-headers.ts';
import { readSendAttributes } from './attributes.ts';
import type { MessageAttributes } from '@lockstep/core';
import type { Frame } from '../codec/index.ts';
import type { FrameError } from './frame-error.ts';

/**
 * Headers of a SEND that concern only the frame, or that the broker sets in MESSAGE. They are not stored with the
 * message.
 */
const NOT_STORED_NAMES = (
  'destination receipt transaction content-length persistent message-id subscription ack redelivered ' +
  'delivery-count dead-letter-reason'
).split(' ');

export const NOT_STORED: HeaderNameSet = new HeaderNameSet(NOT_STORED_NAMES, ['lockstep-']);

/**
 * MESSAGE contains these as interpreted by the broker. They apply to one SEND only, not to one that a client derives
 * from the MESSAGE.
 */
const ATTRIBUTE_NAMES = [
  'priority',
  'expires',
  'AMQ_SCHEDULED_DELAY',
  'AMQ_SCHEDULED_PERIOD',
  'AMQ_SCHEDULED_REPEAT',
  'AMQ_SCHEDULED_CRON',
];

export const NOT_STORED_WITH_ATTRIBUTES: HeaderNameSet = new HeaderNameSet(
  [...NOT_STORED_NAMES, ...ATTRIBUTE_NAMES],
  ['lockstep-'],
);

/** Headers of another broker's MESSAGE that are not stored, because this broker sets timestamp and expiry itself. */
export const NOT_RELAYED: HeaderNameSet = new HeaderNameSet(
  [...NOT_STORED_NAMES, ...ATTRIBUTE_NAMES, 'timestamp', 'original-destination', 'ttl', 'expiration'],
  ['lockstep-'],
);

/** Many clients send this header with each SEND. It needs no further parsing. */
const PERSISTENT = 'persistent:true';

const requestingNames = new HeaderNameSet([
  ...Object.values(sendHeaders).flatMap(({ names }) => names),
  ...queueArguments.map(({ name }) => name),
]);

/**
 * The attributes that a SEND requests, or the reason to refuse it. Needs only one pass over the bytes if there are
 * none. `declare` is called if the frame may have queue arguments.
 */
export function readSendHeaders(
  frame: Frame,
  declare: (frame: Frame) => FrameError | null,
): MessageAttributes | null | FrameError {
  const { bytes, base, lines, hasBackslash } = frame.head;
  let hasRequests = hasBackslash;
  let isPersistent = false;
  for (let i = 0; i < lines.length && !hasRequests; i += 3) {
    const start = base + lines[i]!;
    if (lines[i + 2]! - lines[i]! === PERSISTENT.length && matchesAscii(bytes, start, PERSISTENT)) isPersistent = true;
    else hasRequests = requestingNames.hasBytes(bytes, start, base + lines[i + 1]!);
  }
  if (!hasRequests) return isPersistent ? persistentAttributes : null;
  return declare(frame) ?? readSendAttributes(frame);
}
