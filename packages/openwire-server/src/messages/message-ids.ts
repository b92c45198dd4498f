/*
 * A delivered message has two ids.
 *
 * - The application sees a text as JMSMessageID: the sender's id, which the header `jms-id` keeps.
 * - The client's library compares a producer and a sequence number. With `failover:`, it rejects a pair that it has had
 *   before, whether or not its application has seen the message. So each delivery gets a pair that no other has: the id
 *   of the STOMP session, and a counter (ADR 0071).
 *
 * A client without `failover:` rejects nothing. It gets the sender's own pair, so that a received message `equals` the
 * one that was sent.
 */
import type { Draft, Structure } from '../codec/layouts.ts';

/** The form of `jmsIdOf`. */
const senderId = /^(ID:.+):([1-9]\d{0,14}):([1-9]\d{0,14}):([1-9]\d{0,14})$/;

/** The ids on the wire of one connection's deliveries. */
export class WireMessageIds {
  readonly #producerId: Draft<'ProducerId'>;
  readonly #isFaultTolerant: boolean;
  /** It begins at 1, unlike the number of a delivery, because the client 5.14.0 cuts it to 32 bits. */
  #producerSequence = 1;

  /** `session`: the id of the STOMP session, which differs from all others, also after a start with an empty disk. */
  constructor(session: string, isFaultTolerant: boolean) {
    this.#isFaultTolerant = isFaultTolerant;
    this.#producerId = { kind: 'ProducerId', connectionId: `ID:${session}` };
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
    return {
      kind: 'MessageId',
      text: jmsId ?? `ID:${messageId}`,
      producerId: this.#producerId,
      producerSequence: this.#producerSequence++,
      brokerSequence,
    };
  }

  /** The id of an advisory, which the translation makes itself. */
  nextAdvisoryId(): Draft<'MessageId'> {
    return this.toWire(`advisory-${this.#producerSequence}`, undefined, 0);
  }

  /** Returns the number of the delivery; null: the id stems from an earlier connection of the client. */
  sequenceOf({ producerId, brokerSequence }: Structure<'MessageId'>): number | null {
    const isOwn = !this.#isFaultTolerant || producerId?.connectionId === this.#producerId.connectionId;
    return isOwn ? brokerSequence : null;
  }
}

/** The JMSMessageID that the sender has seen; null: the message has none. */
export function jmsIdOf(id: Structure<'MessageId'> | null): string | null {
  if (id === null || id.text !== null || id.producerId === null) return id?.text ?? null;
  const { connectionId, sessionId, value } = id.producerId;
  return `${connectionId}:${sessionId}:${value}:${id.producerSequence}`;
}
