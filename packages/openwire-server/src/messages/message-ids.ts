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
 *
 * The client for .NET ignores the text, and shows the pair to its application. So it gets the sender's own pair even
 * with `failover:`. If it rejects that, the message comes twice more. First it is a *stand-in* that has expired, and
 * whose higher number moves the client's window of known numbers past the message. The client returns that unseen, and
 * then accepts the sender's pair.
 */
import { RecentMap } from '@lockstep/kernel';

import type { Draft, Structure } from '../codec/layouts.ts';

/** The form of `jmsIdOf`. */
const senderId = /^(ID:.+):([1-9]\d{0,14}):([1-9]\d{0,14}):([1-9]\d{0,14})$/;

/** Far beyond the 2,048 numbers that a client remembers of each producer. */
const standInDistance = 2 ** 16;
/** More than a client receives between two of its acknowledgements. */
const rejectedMax = 2 ** 16;

/** What the next delivery of a rejected message is. `unique`: it was rejected again, so it gets a pair of its own. */
type NextDelivery = 'standIn' | 'original' | 'unique';

export interface IdNeeds {
  /** The client uses `failover:`. */
  readonly isFaultTolerant: boolean;
  /** See `ClientOffer.showsIdText`. */
  readonly showsIdText: boolean;
}

/** The ids on the wire of one connection's deliveries. */
export class WireMessageIds {
  readonly #producerId: Draft<'ProducerId'>;
  readonly #needs: IdNeeds;
  /** It begins at 1, unlike the number of a delivery, because the client 5.14.0 cuts it to 32 bits. */
  #producerSequence = 1;
  /** The numbers of the first and the last delivery that have got the sender's pair. */
  #firstSequence = Infinity;
  #lastSequence = -Infinity;
  /** By `message-id`. Null until the client rejects a message. */
  #rejected: RecentMap<string, NextDelivery> | null = null;

  /** `session`: the id of the STOMP session, which differs from all others, also after a start with an empty disk. */
  constructor(session: string, needs: IdNeeds) {
    this.#needs = needs;
    this.#producerId = { kind: 'ProducerId', connectionId: `ID:${session}` };
  }

  /** `brokerSequence`: the number of this delivery on its connection. */
  toWire(messageId: string, jmsId: string | undefined, brokerSequence: number): Draft<'MessageId'> {
    const { isFaultTolerant, showsIdText } = this.#needs;
    const text = jmsId ?? `ID:${messageId}`;
    if (!showsIdText && this.#rejected?.get(messageId) !== 'unique') {
      this.#firstSequence = Math.min(this.#firstSequence, brokerSequence);
      this.#lastSequence = brokerSequence;
      // The message of a STOMP client has no pair. This one is the same in each delivery.
      const producerId = { kind: 'ProducerId', connectionId: text } as const;
      return (
        readPair(text, brokerSequence) ?? { kind: 'MessageId', text, producerId, producerSequence: 1, brokerSequence }
      );
    }
    const pair = isFaultTolerant ? null : readPair(text, brokerSequence);
    return pair ?? this.#uniqueId(text, brokerSequence);
  }

  #uniqueId(text: string, brokerSequence: number): Draft<'MessageId'> {
    const producerSequence = this.#producerSequence++;
    return { kind: 'MessageId', text, producerId: this.#producerId, producerSequence, brokerSequence };
  }

  /** The client has taken the message for a duplicate. False: it cannot have had that id before. */
  noteRejected(messageId: string): boolean {
    if (this.#needs.showsIdText) return false;
    const rejected = (this.#rejected ??= new RecentMap(rejectedMax));
    rejected.set(messageId, rejected.has(messageId) ? 'unique' : 'standIn');
    return true;
  }

  /** Returns what the client gets for this delivery. */
  orStandIn(messageId: string, message: Draft<'Message'>): Draft<'Message'> {
    if (this.#rejected?.get(messageId) !== 'standIn') return message;
    this.#rejected.set(messageId, 'original');
    const id = message.messageId!;
    return {
      ...message,
      messageId: { ...id, producerSequence: id.producerSequence! + standInDistance },
      expiration: 1,
    };
  }

  /** The id of an advisory, which the translation makes itself. */
  nextAdvisoryId(): Draft<'MessageId'> {
    return this.#uniqueId(`ID:advisory-${this.#producerSequence}`, 0);
  }

  /** Returns the number of the delivery; null: the id stems from an earlier connection of the client. */
  sequenceOf({ producerId, brokerSequence }: Structure<'MessageId'>): number | null {
    const isOwn =
      !this.#needs.isFaultTolerant ||
      producerId?.connectionId === this.#producerId.connectionId ||
      (brokerSequence >= this.#firstSequence && brokerSequence <= this.#lastSequence);
    return isOwn ? brokerSequence : null;
  }
}

/** Null: the text is not that of a sender's pair. */
function readPair(text: string, brokerSequence: number): Draft<'MessageId'> | null {
  const [, connectionId, sessionId, value, sequence] = senderId.exec(text) ?? [];
  if (connectionId === undefined) return null;
  const producerId = { kind: 'ProducerId', connectionId, sessionId: Number(sessionId), value: Number(value) } as const;
  return { kind: 'MessageId', producerId, producerSequence: Number(sequence), brokerSequence };
}

/** The JMSMessageID that the sender has seen; null: the message has none. */
export function jmsIdOf(id: Structure<'MessageId'> | null): string | null {
  if (id === null || id.text !== null || id.producerId === null) return id?.text ?? null;
  const { connectionId, sessionId, value } = id.producerId;
  return `${connectionId}:${sessionId}:${value}:${id.producerSequence}`;
}
