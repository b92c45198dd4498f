import { reclaimFront } from '@lockstep/kernel';

import { JmsRefusal } from '../jms-refusal.ts';
import { toStompMessage } from '../messages/to-stomp-message.ts';
import { keyOfId } from './jms-context.ts';
import type { CommandHead, Draft, Structure } from '../codec/layouts.ts';
import type { MessageStart } from '../codec/structures.ts';
import type { SendTranslation, TranslatedSend } from '../messages/to-stomp-message.ts';
import type { JmsContext } from './jms-context.ts';
import type { JmsTemporaries } from './jms-temporaries.ts';
import type { JmsTransactions } from './jms-transactions.ts';
import type { OnAnswer } from './stomp-requests.ts';

/** The client counts this for each message in a producer's window, besides its properties and body. */
const messageOverheadBytes = 1024;
/** Only the producers with a window take memory. */
const windowedProducersMax = 10_000;

const compressionClosed = new JmsRefusal(
  'forbidden',
  'Compressed messages are closed to restricted users. Switch `useCompression` off.',
);
const noRoomToInflate = new JmsRefusal(
  'broker-full',
  'The node has no memory for the uncompressed body now (limits.halfSentBytes). Try again later.',
  true,
);

/**
 * The producers of a connection. Each SEND asks for a receipt, even if the client does not wait, so that a refusal
 * leaves the connection open and reaches the application. In a transaction it needs none, because the commit then
 * fails with the cause. The STOMP session slows a producer down by not reading.
 */
export class JmsProducers {
  readonly #context: JmsContext;
  readonly #transactions: JmsTransactions;
  readonly #translation: SendTranslation;
  /** The producers that stop when too many bytes of their asynchronous sends are unconfirmed. */
  readonly #windowed = new Map<string, Draft<'ProducerId'>>();
  #unrepeatableSends = 0;

  constructor(context: JmsContext, transactions: JmsTransactions, temporary: JmsTemporaries) {
    this.#context = context;
    this.#transactions = transactions;
    this.#translation = { limits: context.limits, isFaultTolerant: context.isFaultTolerant, temporary };
  }

  /** Whether asynchronous sends are unconfirmed. If the connection ends now, the client does not repeat them. */
  get hasUnrepeatableSends(): boolean {
    return this.#unrepeatableSends > 0;
  }

  add(info: Structure<'ProducerInfo'>): void {
    const { producerId, windowBytes } = info;
    if (producerId !== null && windowBytes > 0) {
      if (this.#windowed.size >= windowedProducersMax) {
        const text = `A connection may have ${windowedProducersMax} producers with a window. Close those that are done.`;
        return this.#context.refuse(info, new JmsRefusal('limit-reached', text));
      }
      this.#windowed.set(keyOfId(producerId), { ...producerId, connectionId: this.#context.connectionId });
    }
    this.#context.client.answer(info);
  }

  remove(id: Structure<'ProducerId'>): void {
    this.#windowed.delete(keyOfId(id));
  }

  removeSession(sessionId: number): void {
    for (const [key, id] of this.#windowed) if (id.sessionId === sessionId) this.#windowed.delete(key);
  }

  send(message: Structure<'Message'>): void {
    const { transactionId, producerId, commandId, responseRequired } = message;
    const bytes = (message.properties?.length ?? 0) + (message.content?.length ?? 0);
    const send = this.#translate(message);
    if (send instanceof JmsRefusal) return this.refuse(message, bytes, send);
    if (transactionId !== null) {
      const name = this.#transactions.join(transactionId, producerId?.sessionId ?? null);
      if (name instanceof JmsRefusal) return this.refuse(message, bytes, name);
      send.headers.push(['transaction', name]);
    }
    const confirmation = this.#confirmationOf(message, bytes);
    const needsReceipt = responseRequired || transactionId === null || confirmation !== null;
    const isUnrepeatable = !responseRequired && transactionId === null;
    const head = { commandId, responseRequired };
    const onAnswer = needsReceipt ? this.#awaitAnswer(head, confirmation, isUnrepeatable) : undefined;
    reclaimFront(send.body.bytes);
    this.#context.stomp.write('SEND', send.headers, onAnswer, send.body);
  }

  /** The frame of a compressed message is much smaller than the time and the memory that its body takes. */
  #translate(message: Structure<'Message'>): TranslatedSend | JmsRefusal {
    if (message.isCompressed && this.#context.isRestricted) return compressionClosed;
    const send = toStompMessage(message, this.#translation);
    if (send instanceof JmsRefusal || !message.isCompressed) return send;
    return this.#context.hasRoomFor(send.body.bytes.length) ? send : noRoomToInflate;
  }

  /** The result does not keep the message, whose bytes are a view of a received chunk. */
  #awaitAnswer(head: CommandHead, confirmation: Draft<'ProducerAck'> | null, isUnrepeatable: boolean): OnAnswer {
    const { client } = this.#context;
    if (isUnrepeatable) this.#unrepeatableSends++;
    return (refusal) => {
      if (isUnrepeatable) this.#unrepeatableSends--;
      if (confirmation !== null) client.send(confirmation);
      client.answer(head, refusal);
    };
  }

  /** Refuses a message that the STOMP session does not see. `bytes`: of its properties and body. */
  refuse(message: MessageStart, bytes: number, refusal: JmsRefusal): void {
    if (message.transactionId !== null) this.#transactions.fail(message.transactionId, refusal);
    const confirmation = this.#confirmationOf(message, bytes);
    if (confirmation !== null) this.#context.client.send(confirmation);
    this.#context.refuse(message, refusal);
  }

  /** The command that gives the message's part of the producer's window back; null: it takes no part. */
  #confirmationOf({ producerId: id, responseRequired }: MessageStart, bytes: number): Draft<'ProducerAck'> | null {
    if (responseRequired || id === null || this.#windowed.size === 0) return null;
    const producerId = this.#windowed.get(keyOfId(id));
    return producerId === undefined ? null : { kind: 'ProducerAck', producerId, size: messageOverheadBytes + bytes };
  }
}
