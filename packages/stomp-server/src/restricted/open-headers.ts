// The headers that are open to restricted users (ADR 0049). A header that is not listed here is closed.
import { isOwnTemporary, quoteForError } from '@lockstep/kernel';

import type { Frame } from '../codec/index.ts';
import { brokerFrames } from '../headers/frame-headers.ts';
import { findAsking, headerMatrices } from '../headers/header-matrix.ts';
import type { HeaderRow } from '../headers/header-use.ts';
import { FrameError } from '../session/frame-error.ts';
import { withConsumerOptions } from '../session/names/destination.ts';
import { NOT_STORED_NAMES } from '../session/send/attributes.ts';

/** The open headers of each frame. A header with aliases is listed by its first name. */
const openHeaders: Readonly<Record<keyof typeof headerMatrices, readonly string[]>> = {
  SEND: [
    ...['transaction', 'reply-to', 'user-id', 'timestamp', 'correlation-id', 'persistent', 'priority'],
    ...['expires', 'ttl', 'expiration', 'duplicate-id', 'lockstep-copy-of'],
  ],
  SUBSCRIBE: [
    ...[
      'ack',
      'lockstep-auto-ack',
      'prefetch-count',
      'consumer-window-size',
      'selector',
      'lockstep-typed-selector',
      'browser',
      'transformation',
    ],
    ...['activemq.noLocal', 'activemq.retroactive', 'activemq.maximumPendingMessageLimit'],
    ...['ack-timeout', 'max-deliveries', 'redelivery-delay', 'redelivery-backoff', 'lockstep-worker', 'lockstep-pull'],
    ...['x-stream-offset', 'x-stream-origin', 'x-stream-filter', 'x-stream-match-unfiltered'],
  ],
  UNSUBSCRIBE: ['drain', 'lockstep-last-seen'],
  ACK: ['transaction'],
  NACK: ['transaction', 'action', 'delay', 'requeue', 'error'],
};

const closedRows: ReadonlyMap<string, readonly HeaderRow<never>[]> = new Map(
  Object.entries(headerMatrices).map(([command, { rows }]) => {
    const open = openHeaders[command as keyof typeof openHeaders];
    return [command, rows.filter(({ rule }) => !open.includes(rule.names[0]!))];
  }),
);

/**
 * Headers that receivers trust to come from the broker, but that a MESSAGE would carry as the sender wrote them. A
 * restricted user must not send them.
 */
const trustedHeaders: readonly string[] = [
  ...brokerFrames
    .flatMap(([frame, headers]) => (frame === 'MESSAGE' ? headers.map(([name]) => name) : []))
    .filter((name) => !NOT_STORED_NAMES.includes(name) && !openHeaders.SEND.includes(name))
    // `lockstep-message-key` is never stored, and a consumer may copy it when it sends a received message on.
    .filter((name) => name !== 'lockstep-message-key'),
  ...['JMSXUserID', '_AMQ_VALIDATED_USER', 'JMSReplyTo', 'original-user-id'],
];

/** A JMS consumer gets the header `jms.NAME` as the property NAME. */
const forgeableHeaders: readonly string[] = trustedHeaders.flatMap((name) => [name, `jms.${name}`]);

export const restrictedHint =
  'A restricted user sends plain messages, subscribes without leaving anything behind, and makes requests with /temp-queue/NAME as reply-to. See `restricted` in the settings.';

/** Returns the error for a header that the broker would obey, and that is closed to restricted users; otherwise null. */
export function refuseClosedHeaders(frame: Frame): FrameError | null {
  const { command } = frame;
  const refuse = (header: string): FrameError =>
    new FrameError({
      code: 'forbidden',
      message: `${command}: ${header} is closed to restricted users`,
      hint: restrictedHint,
    });
  const source = command === 'SUBSCRIBE' ? withConsumerOptions(frame, frame.header('destination') ?? '') : frame;
  for (const row of closedRows.get(command) ?? []) {
    const header = findAsking(source, row);
    if (header !== null) return refuse(header);
  }
  if (command !== 'SEND') return null;
  const forged = forgeableHeaders.find((name) => frame.findOtherValue(name, () => false) !== undefined);
  if (forged !== undefined) return refuse(`the header ${forged}`);
  // A JMS consumer would deserialise such a body, and allocate whatever its lengths claim.
  if (frame.findOtherValue('jms-body', (form) => form === 'text' || form === 'none') !== undefined)
    return refuse('a JMS message with an object, a map or a stream');
  // A frame may have only one `reply-to`, which must be a temporary destination of the sender. The broker translates
  // only the first such header, but some receivers' libraries take the last.
  let count = 0;
  const replyTo = frame.findOtherValue(
    'reply-to',
    (value) => value === '' || (++count === 1 && value === frame.header('reply-to') && isOwnTemporary(value.trim())),
  );
  return replyTo === undefined ? null : refuse(`reply-to:${quoteForError(replyTo)}`);
}
