// The commands of a JMS client, for tests.
import { DataWriter } from '../src/codec/data-writer.ts';
import { encodeJavaText } from '../src/codec/java-text.ts';
import { decodeStructure, encodeStructure } from '../src/codec/structures.ts';
import type { AnyDraft, Draft, Structure } from '../src/codec/layouts.ts';

export const clientConnectionId = 'ID:host-40123-1700000000000-1:1';
export const ordersQueue: Draft<'Destination'> = { kind: 'Destination', variant: 'queue', name: 'orders' };
export const firstProducer: Draft<'ProducerId'> = {
  kind: 'ProducerId',
  connectionId: clientConnectionId,
  sessionId: 1,
  value: 1,
};
export const firstConsumer: Draft<'ConsumerId'> = {
  kind: 'ConsumerId',
  connectionId: clientConnectionId,
  sessionId: 1,
  value: 1,
};

/** The frames with their lengths. */
export function wireBytesOf(...commands: readonly AnyDraft[]): Buffer {
  const data = new DataWriter();
  for (const command of commands) encodeStructure(data, command);
  return data.take();
}

/** The message as its receiver decodes it. */
export function overTheWire(message: Draft<'Message'>): Structure<'Message'> {
  return decodeStructure(wireBytesOf(message).subarray(4)) as Structure<'Message'>;
}

/** The body of a text message. */
export function javaContentOf(text: string): Buffer {
  const data = new DataWriter();
  const bytes = encodeJavaText(text);
  data.int(bytes.length);
  data.bytes(bytes);
  return data.take();
}

export function jmsMessage(fields: Partial<Draft<'Message'>> = {}): Draft<'Message'> {
  return {
    kind: 'Message',
    variant: 'text',
    producerId: firstProducer,
    messageId: { kind: 'MessageId', producerId: firstProducer, producerSequence: 7 },
    destination: ordersQueue,
    isPersistent: true,
    priority: 4,
    content: javaContentOf('hello'),
    ...fields,
  };
}
