import type { Frame } from '@lockstep/stomp-server/codec';

import { JmsRefusal } from '../jms-refusal.ts';
import { toJmsMessage } from '../messages/to-jms-message.ts';
import { refuseOversizedHeaders } from '../stomp-headers.ts';
import { JmsConsumer } from './jms-consumer.ts';
import { keyOfId } from './jms-context.ts';
import { unknownSequence } from './older-clients.ts';
import { translateConsumerInfo } from './subscribe-request.ts';
import type { CommandHead, Structure } from '../codec/layouts.ts';
import type { DeliveryTranslation } from '../messages/to-jms-message.ts';
import type { StompHeaders } from '../stomp-headers.ts';
import type { LastReceived } from './jms-consumer.ts';
import type { JmsContext } from './jms-context.ts';
import type { JmsTemporaries } from './jms-temporaries.ts';
import type { OnAnswer } from './stomp-requests.ts';

const nothingReceived: LastReceived = { sequence: -Infinity, isOfConsumer: true };
const anyReceived: LastReceived = { sequence: Infinity, isOfConsumer: false };
/** The sequence numbers of a connection begin at the time of its login, multiplied by this. */
const sequencesPerMs = 1000;
/** Replaces the fields that could keep a received chunk alive. */
const withoutBytes = { brokerPath: null, additionalPredicate: null, networkConsumerPath: null } as const;

interface Entry {
  readonly consumer: JmsConsumer;
  /** Kept only for a consumer that was replayed without its prefetch. */
  readonly replayed: Structure<'ConsumerInfo'> | null;
  /** The commands that wait for the answer to its SUBSCRIBE. */
  readonly waiting: CommandHead[];
}

/** The consumers of a connection. */
export class JmsConsumers {
  readonly #context: JmsContext;
  readonly #temporaries: JmsTemporaries;
  readonly #translation: DeliveryTranslation;
  readonly #byKey = new Map<string, Entry>();
  readonly #bySubscription = new Map<string, JmsConsumer>();
  #lastSubscription = 0;
  #closing = 0;
  #onClosed: (() => void) | null = null;
  /**
   * A client that closes a consumer names the last delivery that its application has received, which may be one of an
   * earlier connection. The numbers of a later connection are greater, so that none of its deliveries then counts as
   * seen. If the nodes' clocks differ, an earlier number can be greater than all of this connection, and says nothing.
   */
  #lastSequence: number;

  constructor(context: JmsContext, temporaries: JmsTemporaries) {
    this.#context = context;
    this.#temporaries = temporaries;
    this.#translation = { ids: context.ids, temporary: temporaries };
    this.#lastSequence = Math.floor(context.clock.wallMs()) * sequencesPerMs;
  }

  find(id: Structure<'ConsumerId'> | null): JmsConsumer | undefined {
    return id === null ? undefined : this.#byKey.get(keyOfId(id))?.consumer;
  }

  list(): readonly JmsConsumer[] {
    return [...this.#bySubscription.values()];
  }

  /** Whether the application can receive a message without a further delivery. */
  get holdsDeliveries(): boolean {
    return this.#bySubscription.values().some(({ held }) => held.last?.isCommitting === false);
  }

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  hasSession(sessionId: number): boolean {
    return [...this.#bySubscription.values()].some(({ id }) => id.sessionId === sessionId);
  }

  get isAnyInRedeliveryDelay(): boolean {
    return [...this.#bySubscription.values()].some(({ isInRedeliveryDelay }) => isInRedeliveryDelay);
  }

  add(info: Structure<'ConsumerInfo'>): void {
    const { client, limits, restoration } = this.#context;
    const head = { commandId: info.commandId, responseRequired: info.responseRequired };
    if (info.consumerId === null)
      return this.#context.refuse(head, new JmsRefusal('invalid-frame', 'The consumer has no id.'));
    const key = keyOfId(info.consumerId);
    // If the connection broke before the answer, the client sends the command twice: as state, and as a request.
    const known = this.#byKey.get(key);
    if (known?.waiting.length === 1) return void known.waiting.push(head);
    if (known !== undefined) return client.answer(head);

    const request = translateConsumerInfo(info, this.#temporaries);
    if (request instanceof JmsRefusal) return this.#context.refuse(head, request);
    const refusal =
      refuseOversizedHeaders([['destination', request.destination], ['id', key], ...request.headers], limits) ??
      this.#refuseMore();
    if (refusal !== null) return this.#context.refuse(head, refusal);

    const consumer = new JmsConsumer(this.#context, info, request, String(++this.#lastSubscription));
    const replayed = restoration.isReplaying && info.prefetch === 0 ? { ...info, ...withoutBytes } : null;
    const entry = { consumer, replayed, waiting: [head] };
    this.#byKey.set(key, entry);
    this.#bySubscription.set(consumer.subscription, consumer);
    const onAnswer: OnAnswer = (answer) => {
      if (answer !== null) this.#remove(key, nothingReceived);
      for (const command of entry.waiting.splice(0)) client.answer(command, answer);
    };
    restoration.carryOut((handle) => consumer.subscribe(handle), onAnswer);
  }

  /** The STOMP session has this limit too, but does not count the consumers that wait for a retry. */
  #refuseMore(): JmsRefusal | null {
    const { subscriptions } = this.#context.limits;
    if (this.#byKey.size < subscriptions) return null;
    return new JmsRefusal('limit-reached', `A connection may have ${subscriptions} consumers (limits.subscriptions).`);
  }

  /**
   * While a client is still clearing up after a fail-over, it replays its consumers with a prefetch of 0, and names the
   * true prefetch later. A subscription cannot change its window, so a new one replaces it.
   */
  restorePrefetch({ consumerId, prefetch }: Structure<'ConsumerControl'>): void {
    const info = consumerId === null ? null : this.#byKey.get(keyOfId(consumerId))?.replayed;
    if (!info || prefetch <= 0) return;
    this.#remove(keyOfId(consumerId!), anyReceived);
    this.#context.restoration.asReplayed(() => this.add({ ...info, prefetch }));
  }

  /**
   * Whether a consumer is still being closed. The client does not wait for that, and its next command may depend on it:
   * it may subscribe durably again, or delete the temporary queue.
   */
  get isClosing(): boolean {
    return this.#closing > 0;
  }

  /**
   * Closes the consumer, or the consumers of the session or connection, that the command names. For several consumers,
   * the client names only the greatest of their last deliveries.
   */
  close({ objectId, lastDeliveredSequence: sequence }: Structure<'RemoveInfo'>, onClosed: () => void): void {
    const isOfConsumer = objectId?.kind === 'ConsumerId';
    const last =
      sequence === unknownSequence || sequence > this.#lastSequence ? anyReceived : { sequence, isOfConsumer };
    if (isOfConsumer) this.#remove(keyOfId(objectId), last);
    else {
      for (const [key, { consumer }] of this.#byKey)
        if (objectId?.kind !== 'SessionId' || consumer.id.sessionId === objectId.value) this.#remove(key, last);
    }
    if (this.isClosing) this.#onClosed = onClosed;
    else onClosed();
  }

  /**
   * Ends all subscriptions without knowing what the application has seen. Their messages are marked, but not counted.
   */
  abandonAll(): void {
    for (const subscription of this.#bySubscription.keys())
      this.#context.stomp.write('UNSUBSCRIBE', [['id', subscription]]);
  }

  #remove(key: string, last: LastReceived): void {
    const consumer = this.#byKey.get(key)?.consumer;
    if (consumer === undefined) return;
    this.#byKey.delete(key);
    this.#bySubscription.delete(consumer.subscription);
    consumer.whenReleased(() => this.#end(consumer, last));
  }

  #end(consumer: JmsConsumer, last: LastReceived): void {
    this.#closing++;
    consumer.close(last, () => {
      if (--this.#closing > 0) return;
      const onClosed = this.#onClosed;
      this.#onClosed = null;
      onClosed?.();
    });
  }

  deleteDurable(command: Structure<'RemoveSubscriptionInfo'>): void {
    const { stomp, client, limits } = this.#context;
    const name = command.subscriptionName ?? '';
    if (name === '') return this.#context.refuse(command, new JmsRefusal('not-found', 'The subscription has no name.'));
    const headers: StompHeaders = [
      ['id', 'none'],
      ['activemq.subscriptionName', name],
      ['lockstep-strict', 'true'],
    ];
    const refusal = refuseOversizedHeaders(headers, limits);
    if (refusal !== null) return this.#context.refuse(command, refusal);
    stomp.write('UNSUBSCRIBE', headers, (answer) => client.answer(command, answer));
  }

  /** Handles a MESSAGE. One for a consumer that has been closed is on its way back to its queue. */
  deliver(frame: Frame, subscription: string): void {
    const consumer = this.#bySubscription.get(subscription);
    if (consumer === undefined) return;
    const messageId = frame.header('message-id')!;
    // This id marks the end of a browse, and the answer to a pull that has found nothing. No sender can choose it.
    if (messageId === '0') return consumer.dispatchNothing();
    const ackId = frame.header('ack') ?? messageId;
    const deliveryCount = frame.naturalNumber('delivery-count') ?? 1;
    const isRedelivered = frame.header('redelivered') === 'true';
    if (isRedelivered && consumer.adopt(ackId, deliveryCount)) return;
    const sequence = ++this.#lastSequence;
    const original = toJmsMessage(frame, sequence, this.#translation);
    const message = isRedelivered ? this.#context.ids.orStandIn(messageId, original) : original;
    consumer.dispatch(message, {
      sequence,
      messageId,
      ackId,
      deliveryCount,
      bytes: frame.size,
      expiresAtMs: message.expiration ?? 0,
    });
  }
}
