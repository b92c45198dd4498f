import { asNative } from '@lockstep/stomp-server/codec';
import type { Frame } from '@lockstep/stomp-server/codec';

import { writePrimitiveMap } from '../codec/primitive-map.ts';
import { restoreExactValues } from './exact-values.ts';
import { toJmsBody } from './jms-bodies.ts';
import { toJmsDestination } from './jms-destinations.ts';
import { readJmsProperties } from './jms-properties.ts';
import { MessageHeaders } from './message-headers.ts';
import { toStatisticsMap } from './statistics-maps.ts';
import type { Draft, DraftBytes } from '../codec/layouts.ts';
import type { TemporaryTranslation } from './jms-destinations.ts';
import type { WireMessageIds } from './message-ids.ts';

export interface DeliveryTranslation {
  readonly ids: WireMessageIds;
  readonly temporary: TemporaryTranslation;
}

/**
 * Translates a MESSAGE. Any STOMP client may have written its headers, so no value makes the translation fail.
 * `sequence`: the number of this delivery on its connection.
 */
export function toJmsMessage(
  frame: Frame,
  sequence: number,
  { ids, temporary }: DeliveryTranslation,
): Draft<'Message'> {
  const headers = new MessageHeaders(frame);
  restoreExactValues(headers);
  const destinationIn = (name: string): Draft<'Destination'> | null =>
    headers.has(name) ? toJmsDestination(headers.get(name)!, temporary) : null;
  const messageId = ids.toWire(headers.get('message-id')!, headers.get('jms-id'), sequence);
  const bytes = asNative(frame.body) as Buffer;
  const statistics = toStatisticsMap(headers, bytes);
  const { variant, content, isCompressed } = toJmsBody(
    statistics ?? {
      bytes,
      hasContentLength: frame.hasContentLength,
      form: headers.get('jms-body'),
      isCompressed: headers.get('jms-compressed') === 'true',
    },
  );
  return {
    kind: 'Message',
    variant,
    content,
    isCompressed,
    messageId,
    producerId: messageId.producerId ?? null,
    destination: destinationIn('destination'),
    originalDestination: destinationIn('original-destination'),
    replyTo: destinationIn('reply-to'),
    groupId: headers.get('JMSXGroupID') ?? null,
    groupSequence: numberIn(headers, 'JMSXGroupSeq'),
    correlationId: headers.get('correlation-id') ?? null,
    type: headers.get('type') ?? null,
    userId: headers.get('user-id') ?? null,
    isPersistent: headers.get('persistent') === 'true' || headers.get('jms-persistent') === 'true',
    priority: numberIn(headers, 'priority'),
    expiration: numberIn(headers, 'expires'),
    timestamp: numberIn(headers, 'timestamp'),
    redeliveryCounter: redeliveriesOf(headers),
    properties: propertiesOf(headers, statistics !== null),
  };
}

function numberIn(headers: MessageHeaders, name: string): number {
  const value = Number(headers.get(name) ?? 0);
  return Number.isFinite(value) ? Math.trunc(value) : 0;
}

/** JMSRedelivered is true if this is above 0. */
function redeliveriesOf(headers: MessageHeaders): number {
  return isMarkedOnly(headers) ? 1 : countedDeliveriesOf(headers);
}

/**
 * A dead letter has the count with which it has died, by which the client would give it up at once. So it has none, as
 * in ActiveMQ.
 */
function countedDeliveriesOf(headers: MessageHeaders): number {
  return headers.has('dead-letter-reason') ? 0 : Math.max(numberIn(headers, 'delivery-count') - 1, 0);
}

/**
 * An application may have seen the message, but no delivery of it has counted: as after a fail-over, or `lockstep
 * retry`.
 */
function isMarkedOnly(headers: MessageHeaders): boolean {
  const mark = headers.has('dead-letter-reason') ? 'lockstep-dead-letter-redelivered' : 'redelivered';
  return headers.get(mark) === 'true' && countedDeliveriesOf(headers) === 0;
}

function propertiesOf(headers: MessageHeaders, isTransformed: boolean): DraftBytes | null {
  const properties = readJmsProperties(headers.properties, headers);
  if (isTransformed) properties.delete('transformation');
  const cause = headers.get('dead-letter-error') ?? headers.get('dead-letter-reason');
  if (cause !== undefined) properties.set('dlqDeliveryFailureCause', { type: 'string', value: cause });
  // With `maximumRedeliveries=0`, the client would reject such a message unseen. It spares those that have this
  // property, which ActiveMQ sets when the broker redelivers.
  if (isMarkedOnly(headers) && !properties.has('redeliveryDelay'))
    properties.set('redeliveryDelay', { type: 'long', value: 0n });
  return properties.size === 0 ? null : (data) => writePrimitiveMap(data, properties);
}
