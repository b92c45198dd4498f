import { defaultPriority, parseSelector, readNumber, Selector, splitDeadLetterReason } from '@lockstep/core';
import { assert, plainName, toActiveMqName, routeHeader } from '@lockstep/kernel';
import { HeaderSearch } from '../../codec/index.ts';
import { routingHeaders } from '../../headers/send-headers.ts';
import { hasOwnTimestamp, versionOf } from '../../codec/envelope.ts';
import { headerOf, jmsPropertyReader } from './jms-properties.ts';
import type { Message, PropertySource, FilterKey, MessageFilter } from '@lockstep/core';
import type { JmsValue } from './jms-properties.ts';

type Property = string | number | boolean | null;

/** A message as a consumer would receive it. */
interface Delivery {
  readonly message: Message;
  readonly redelivered: boolean;
  readonly deliveryCount: number;
}

const TIMESTAMP = new HeaderSearch('timestamp');
const JMS_ID = new HeaderSearch('jms-id');
const STORED_ROUTE = new HeaderSearch(routeHeader);
const ROUTING_TYPES = routingHeaders.routing.names.map((name) => new HeaderSearch(name));

/**
 * Properties that the broker determines. They take precedence over the sender's headers of the same name
 * (docs/reference/selector-language.md).
 */
const BROKER_PROPERTIES = new Map<string, (delivery: Delivery) => Property>([
  ['message-id', messageId],
  ['JMSMessageID', messageId],
  ['destination', ({ message }) => plainName(message.destination)],
  [
    'JMSDestination',
    ({ message }) => toActiveMqName(plainName(message.deadLetter?.originalDestination ?? message.destination)),
  ],
  ['timestamp', shownTimestamp],
  ['JMSTimestamp', ({ message }) => message.timestampMs],
  ['priority', priority],
  ['JMSPriority', priority],
  ['persistent', isPersistent],
  ['JMSDeliveryMode', (delivery) => (isPersistent(delivery) ? 'PERSISTENT' : 'NON_PERSISTENT')],
  ['expires', (delivery) => expiresAtMs(delivery) || null],
  ['JMSExpiration', expiresAtMs],
  ['redelivered', ({ redelivered }) => redelivered],
  ['JMSRedelivered', ({ redelivered }) => redelivered],
  ['delivery-count', ({ deliveryCount }) => deliveryCount],
  ['JMSXDeliveryCount', ({ deliveryCount }) => deliveryCount],
  ['JMSXGroupID', ({ message }) => message.attributes?.group || null],
  ['JMSXGroupSeq', ({ message }) => message.attributes?.groupSequence ?? 0],
  ['content-length', ({ message }) => message.body.length],
  [
    'dead-letter-reason',
    ({ message }) => message.deadLetter && splitDeadLetterReason(message.deadLetter.reason).reason,
  ],
  ['dead-letter-error', ({ message }) => splitDeadLetterReason(message.deadLetter?.reason ?? '').error ?? null],
  ['original-destination', ({ message }) => message.deadLetter && plainName(message.deadLetter.originalDestination)],
  [routeHeader, route],
]);

/** JMS properties that correspond to the sender's STOMP headers. */
const JMS_HEADERS = new Map([
  ['JMSCorrelationID', 'correlation-id'],
  ['JMSType', 'type'],
  ['JMSReplyTo', 'reply-to'],
]);

/** Whether the name refers to one of the sender's headers, whose value never changes. */
function isPlainHeader(name: string): boolean {
  return !BROKER_PROPERTIES.has(name) && !JMS_HEADERS.has(name);
}

/** The fields of JMS for which a typed selector sees the values that a JMS sender has set. */
const SENDER_FIELDS = new Map<string, (delivery: Delivery) => JmsValue>([
  ['JMSMessageID', (delivery) => headerOf(delivery.message, JMS_ID) ?? `ID:${messageId(delivery)}`],
  ['JMSTimestamp', (delivery) => readNumber(String(shownTimestamp(delivery))) ?? delivery.message.timestampMs],
]);

/** Whether a typed selector reads the name from the sender's properties, whose values never change. */
function isJmsProperty(name: string): boolean {
  return !name.startsWith('JMS') || isPlainHeader(name);
}

/** Returns the function that reads a name for a typed selector. `number` identifies the delivery. */
function typedReader(name: string): (delivery: Delivery, number: number) => JmsValue {
  if (!isJmsProperty(name)) {
    const field = new SelectorProperty(name);
    return SENDER_FIELDS.get(name) ?? ((delivery, number) => field.valueOf(delivery, number));
  }
  const read = jmsPropertyReader(name);
  let cachedNumber = 0;
  let cachedValue: JmsValue = null;
  return ({ message }, number) => {
    if (cachedNumber !== number) cachedValue = read(message);
    cachedNumber = number;
    return cachedValue;
  };
}

/** One property that a selector uses. */
class SelectorProperty {
  readonly #readBrokerProperty: ((delivery: Delivery) => Property) | null;
  readonly #search: HeaderSearch;
  readonly #isReplyTo: boolean;
  /** The number of the delivery to which `#value` belongs. */
  #cachedNumber = 0;
  #cachedValue: Property = null;

  constructor(name: string) {
    this.#readBrokerProperty = BROKER_PROPERTIES.get(name) ?? null;
    this.#search = new HeaderSearch(JMS_HEADERS.get(name) ?? name);
    this.#isReplyTo = name === 'JMSReplyTo';
  }

  valueOf(delivery: Delivery, number: number): Property {
    if (this.#readBrokerProperty !== null) return this.#readBrokerProperty(delivery);
    if (this.#cachedNumber !== number) {
      const { headerBlock, envelope } = delivery.message;
      const value = this.#search.valueIn(headerBlock, versionOf(envelope));
      this.#cachedValue = value !== null && this.#isReplyTo ? toActiveMqName(value) : value;
      this.#cachedNumber = number;
    }
    return this.#cachedValue;
  }
}

/**
 * The properties of a message for a selector. The object is created once with the names that the selector uses, and
 * then serves one delivery after another. It decodes only the headers that the selector evaluates, each at most once.
 */
export class MessageProperties implements PropertySource, Delivery {
  readonly #properties = new Map<string, SelectorProperty>();
  /** Null until a typed selector asks. */
  #typedReaders: Map<string, ReturnType<typeof typedReader>> | null = null;
  #message: Message | null = null;
  #number = 0;
  redelivered = false;
  deliveryCount = 1;

  /** `names`: the names that the selector uses. Any other name counts as absent. */
  constructor(names: readonly string[]) {
    for (const name of names) this.#properties.set(name, new SelectorProperty(name));
  }

  get message(): Message {
    return this.#message!;
  }

  /** Selects the delivery that `property` reads. Its bytes are referenced until `clear` or the next `use`. */
  use(message: Message, redelivered: boolean, deliveryCount: number): void {
    this.#message = message;
    this.redelivered = redelivered;
    this.deliveryCount = deliveryCount;
    this.#number++;
  }

  clear(): void {
    this.#message = null;
  }

  /** Returns null for all names while no message is selected. */
  property(name: string, isTyped: boolean = false): JmsValue {
    if (this.#message === null) return null;
    if (!isTyped) return this.#properties.get(name)?.valueOf(this, this.#number) ?? null;
    const readers = (this.#typedReaders ??= new Map<string, ReturnType<typeof typedReader>>());
    if (!readers.has(name)) readers.set(name, typedReader(name));
    return readers.get(name)!(this, this.#number);
  }
}

function messageId({ message }: Delivery): string {
  return message.volatileId ?? String(message.position);
}

/** The value shown in MESSAGE: the sender's own timestamp, if present. */
function shownTimestamp({ message }: Delivery): string | number | null {
  const { envelope, headerBlock, timestampMs } = message;
  return hasOwnTimestamp(envelope) ? TIMESTAMP.valueIn(headerBlock, versionOf(envelope)) : timestampMs;
}

/** How a message has entered a queue `A::Q`: `withheld`, `topic`, `multicast`, or null. */
function route({ message: { envelope, headerBlock, topic } }: Delivery): string | null {
  const valueOf = (search: HeaderSearch): string | null => search.valueIn(headerBlock, versionOf(envelope));
  if (valueOf(STORED_ROUTE) === 'withheld') return 'withheld';
  if (topic !== null) return 'topic';
  const routing = ROUTING_TYPES.map(valueOf).find(Boolean) ?? '';
  return routingHeaders.routing.type.parse(routing) === 'MULTICAST' ? 'multicast' : null;
}

function priority({ message }: Delivery): number {
  return message.attributes?.priority ?? defaultPriority;
}

function isPersistent({ message }: Delivery): boolean {
  return message.attributes?.persistence !== 'no';
}

function expiresAtMs({ message }: Delivery): number {
  return message.deadLetter === null ? (message.attributes?.expiresAtMs ?? 0) : 0;
}

/** Compiles a selector for stored messages. The selector must be valid: a SUBSCRIBE with an invalid one is refused. */
export function messageFilter(text: string): MessageFilter {
  const selector = parseSelector(text);
  assert(selector instanceof Selector, `a subscription has the invalid selector ${text}`);
  const properties = new MessageProperties(selector.names);
  const key = filterKeyOf(selector);
  return {
    ...(key === null ? {} : { key }),
    matches: (message, redelivered, deliveryCount) => {
      properties.use(message, redelivered, deliveryCount);
      const isSelected = selector.matches(properties);
      properties.clear();
      return isSelected;
    },
  };
}

function filterKeyOf({ equality }: Selector): FilterKey | null {
  if (equality?.isTyped === true) return typedKeyOf(equality.name, equality.value);
  if (equality === null || !isPlainHeader(equality.name)) return null;
  const search = new HeaderSearch(equality.name);
  return { ...equality, valueIn: ({ headerBlock, envelope }) => search.valueIn(headerBlock, versionOf(envelope)) };
}

function typedKeyOf(name: string, value: string): FilterKey | null {
  if (!isJmsProperty(name)) return null;
  const read = jmsPropertyReader(name);
  const valueIn = (message: Message): string | null => {
    const found = read(message);
    return typeof found === 'string' ? found : null;
  };
  // Keys of one name share their values, and those of an untyped selector differ. No header has a NUL in its name.
  return { name: `\0${name}`, value, valueIn };
}
