/*
 * A delivered message has two ids.
 *
 * - The application sees a text as JMSMessageID: the sender's id, which the header `jms-id` keeps.
 * - The client's library compares a producer and a sequence number. If it has seen the pair before, it takes the message
 *   for a duplicate and makes it a dead letter. So the pair is made from Lockstep's `message-id`, which is the same for
 *   each delivery of a stored message, and differs between the runs of a schedule and between forwarded copies.
 *
 * The library keeps one bit for each sequence number of a producer, and steps through the whole gap between two
 * numbers. So only the last digits of the `message-id` become the number, behind a 1 that preserves their leading
 * zeros:
 *
 *   message-id 9000001234 of the broker `shop`  ->  producer `ID:shop:90000`, sequence number 101234
 *
 * Only a client with `failover:` looks for duplicates. Any other gets the sender's own pair, so that a received message
 * `equals` the one that was sent.
 */
import type { Draft, Structure } from '../codec/layouts.ts';

const sequenceDigits = 5;
/** The form of `jmsIdOf`. */
const senderId = /^(ID:.+):([1-9]\d{0,14}):([1-9]\d{0,14}):([1-9]\d{0,14})$/;

/** Converts between the `message-id`s of one logical broker and the ids on the wire. */
export class WireMessageIds {
  readonly #prefix: string;
  readonly #isFaultTolerant: boolean;

  constructor(broker: string, isFaultTolerant: boolean) {
    this.#isFaultTolerant = isFaultTolerant;
    this.#prefix = `ID:${broker}:`;
  }

  /** `brokerSequence`: the number of this delivery on its connection. */
  toWire(messageId: string, jmsId: string | undefined, brokerSequence: number): Draft<'MessageId'> {
    const [, connectionId, sessionId, value, sequence] =
      (this.#isFaultTolerant ? null : senderId.exec(jmsId ?? '')) ?? [];
    if (connectionId !== undefined) {
      const producerId = {
        kind: 'ProducerId',
        connectionId,
        sessionId: Number(sessionId),
        value: Number(value),
      } as const;
      return { kind: 'MessageId', producerId, producerSequence: Number(sequence), brokerSequence };
    }
    let cut = messageId.length;
    while (cut > 0 && cut > messageId.length - sequenceDigits && isDigit(messageId.charCodeAt(cut - 1))) cut--;
    return {
      kind: 'MessageId',
      text: jmsId ?? `ID:${messageId}`,
      producerId: { kind: 'ProducerId', connectionId: this.#prefix + messageId.slice(0, cut) },
      producerSequence: Number(`1${messageId.slice(cut)}`),
      brokerSequence,
    };
  }

  /** Returns the `message-id`; null: the id was not made from one of this broker. */
  fromWire({ producerId, producerSequence }: Structure<'MessageId'>): string | null {
    const producer = producerId?.connectionId;
    if (producer?.startsWith(this.#prefix) !== true) return null;
    return producer.slice(this.#prefix.length) + String(producerSequence).slice(1);
  }
}

function isDigit(code: number): boolean {
  return code >= 0x30 && code <= 0x39;
}

/** The JMSMessageID that the sender has seen; null: the message has none. */
export function jmsIdOf(id: Structure<'MessageId'> | null): string | null {
  if (id === null || id.text !== null || id.producerId === null) return id?.text ?? null;
  const { connectionId, sessionId, value } = id.producerId;
  return `${connectionId}:${sessionId}:${value}:${id.producerSequence}`;
}
