import { quoteForError } from '@lockstep/kernel';
import type { StompLimits } from '@lockstep/stomp-server';

import { MalformedData } from '../codec/data-reader.ts';
import { decodePrimitiveMap } from '../codec/primitive-map.ts';
import { JmsRefusal, unsupportedJmsFeature } from '../jms-refusal.ts';
import { refuseOversizedHeaders } from '../stomp-headers.ts';
import { appendExactValues, isHeaderText } from './exact-values.ts';
import { toStoredBody } from './jms-bodies.ts';
import { isJmsTemporary, isJmsTopic, splitJmsDestination, toStompDestination } from './jms-destinations.ts';
import { appendProperties } from './jms-properties.ts';
import { jmsIdOf } from './message-ids.ts';
import type { Structure } from '../codec/layouts.ts';
import type { PrimitiveMap } from '../codec/primitive-map.ts';
import type { StompHeaders } from '../stomp-headers.ts';
import type { StoredBody } from './jms-bodies.ts';
import type { TemporaryTranslation } from './jms-destinations.ts';

/** A SEND without its `receipt`, `transaction` and `content-length`. */
export interface TranslatedSend {
  readonly headers: StompHeaders;
  readonly body: StoredBody;
}

export interface SendTranslation {
  readonly limits: StompLimits;
  readonly temporary: TemporaryTranslation;
  /** The client repeats its unanswered sends after a fail-over. */
  readonly isFaultTolerant: boolean;
}

const defaultJmsPriority = 4;
const duplicateIdBytesMax = 255;

/** Translates a JMS message into a SEND that is within the limits of a frame. */
export function toStompMessage(message: Structure<'Message'>, context: SendTranslation): TranslatedSend | JmsRefusal {
  if (message.variant === 'blob') return unsupportedJmsFeature('blob');
  if (message.destination === null) return new JmsRefusal('invalid-destination', 'The message has no destination.');
  try {
    const properties = decodeProperties(message.properties, context.limits);
    if (properties instanceof JmsRefusal) return properties;
    const headers = translateFields(message, message.destination, repeats(properties), context);
    if (properties !== null) appendProperties(headers, properties);
    const body = toStoredBody(message, context.limits.bodyBytes);
    if (body instanceof JmsRefusal) return body;
    if (body.form !== undefined) headers.push(['jms-body', body.form]);
    if (body.isCompressed === true) headers.push(['jms-compressed', 'true']);
    appendExactValues(headers);
    return refuseOversizedHeaders(headers, context.limits) ?? { headers, body };
  } catch (error) {
    if (!(error instanceof MalformedData)) throw error;
    return new JmsRefusal('invalid-frame', `The message is malformed: ${error.message}.`);
  }
}

function translateFields(
  message: Structure<'Message'>,
  destination: Structure<'Destination'>,
  isRepeated: boolean,
  { temporary, isFaultTolerant }: SendTranslation,
): StompHeaders {
  const { isPersistent, priority, expiration, replyTo } = message;
  const parts = splitJmsDestination(destination);
  const headers: StompHeaders = [
    ['destination', toStompDestination(parts, temporary)],
    ['persistent', String(isPersistent)],
  ];
  const add = (name: string, value: string | null): void => {
    if (value !== null) headers.push([name, value]);
  };
  const jmsId = jmsIdOf(message.messageId);
  // Each run of a schedule is a new message, with an id and a time from the broker.
  if (!isRepeated) {
    add('timestamp', String(message.timestamp));
    add('jms-id', jmsId);
  }
  // A transaction is never committed twice, and a non-persistent message with this header would wait for the disks.
  const mayBeRepeated = isFaultTolerant && isPersistent && message.transactionId === null;
  if (mayBeRepeated && Buffer.byteLength(jmsId ?? '') <= duplicateIdBytesMax) add('duplicate-id', jmsId);
  // The header `persistent` of a MESSAGE says whether the message is on disk, and most topic messages are not.
  if (isPersistent && parts.some(isJmsTopic)) add('jms-persistent', 'true');
  // A transaction that a late reply could fail would get the same request again and again.
  if (parts.some(isJmsTemporary)) add('lockstep-temporary', message.transactionId === null ? 'check' : 'optional');
  if (priority !== defaultJmsPriority) add('priority', String(priority));
  if (expiration > 0) add('expires', String(Math.min(expiration, Number.MAX_SAFE_INTEGER)));
  if (replyTo !== null) add('reply-to', toStompDestination(splitJmsDestination(replyTo), temporary));
  add('correlation-id', message.correlationId);
  add('type', message.type);
  add('JMSXGroupID', message.groupId);
  if (message.groupSequence !== 0) add('JMSXGroupSeq', String(message.groupSequence));
  // Only `user-id` is vouched for by the broker. This one is the sender's word.
  add('JMSXUserID', message.userId);
  return headers;
}

/** @throws MalformedData */
function decodeProperties(encoded: Buffer | null, limits: StompLimits): PrimitiveMap | JmsRefusal | null {
  if (encoded === null) return null;
  // Checked before the properties are decoded. A header is at least half as long as its encoded property.
  if (encoded.length > 2 * limits.headerBytes)
    return new JmsRefusal('too-large', `The properties may take ${limits.headerBytes} bytes (limits.headerBytes).`);
  const properties = decodePrimitiveMap(encoded);
  for (const name of properties.keys()) {
    if (!isHeaderText(name))
      return new JmsRefusal(
        'invalid-frame',
        `The name of the property ${quoteForError(name)} has a control character.`,
      );
  }
  return properties;
}

/** Whether the properties ask for more than one delivery. */
function repeats(properties: PrimitiveMap | null): boolean {
  if (properties === null) return false;
  return properties.has('AMQ_SCHEDULED_CRON') || Number(properties.get('AMQ_SCHEDULED_REPEAT')?.value ?? 0) !== 0;
}
