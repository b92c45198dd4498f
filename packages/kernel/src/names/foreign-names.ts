// How RabbitMQ and ActiveMQ write the names of destinations.
import { encodeText } from '../text.ts';
import {
  bareName,
  destinationName,
  isNamedDestination,
  isNamedTopic,
  kindOf,
  prefixOf,
  queueNamed,
  topicNamed,
} from './destination-name.ts';
import type { DestinationKind } from './destination-name.ts';
import { escapeWildcards } from './exchange-names.ts';
import { inHostOf, plainName, unescapeNamePart } from './virtual-hosts.ts';

const declaredQueuePrefix = '/amq/queue/';
const replyQueuePrefix = '/reply-queue/';

const aliases: readonly { readonly prefix: string; readonly kind: DestinationKind }[] = [
  { prefix: declaredQueuePrefix, kind: 'queue' },
  { prefix: replyQueuePrefix, kind: 'queue' },
  { prefix: '/exchange/amq.topic/', kind: 'topic' },
];

/**
 * Returns the canonical name for one of RabbitMQ's addresses, and any other text unchanged. Exchanges are topics,
 * because their messages go to all subscribers: each key of `amq.direct` becomes a topic, and `amq.fanout` is one topic
 * for all keys. Spring's user destinations often have the form `/exchange/amq.direct/KEY`. For exchanges that the
 * settings list, see `ExchangeNames`.
 */
export function resolveAlias(text: string): string {
  if (isNamedDestination(text)) return text;
  for (const { prefix, kind } of aliases) {
    if (text.startsWith(prefix)) return destinationName(kind, text.slice(prefix.length));
  }
  const [, exchange, key = ''] = /^\/exchange\/(amq\.(?:direct|fanout))(?:\/(.*))?$/s.exec(text) ?? [];
  if (exchange === undefined) return text;
  return topicNamed(exchange === 'amq.fanout' || key === '' ? exchange : `${exchange}.${escapeWildcards(key)}`);
}

/**
 * Returns the routing key in the `destination` of RabbitMQ's MESSAGE, which writes `/`, `%` and each byte outside
 * printable ASCII as `%` and two hexadecimal digits.
 */
export function routingKeyOf(destination: string): string {
  const [, key = ''] = /^\/(?:exchange\/[^/]*|topic|queue)\/(.*)$/s.exec(destination) ?? [];
  return key.replace(/(?:%[\dA-F]{2})+/g, decodeEscapes);
}

/** Returns the text unchanged if its escaped bytes are not UTF-8. */
export function decodeEscapes(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/**
 * RabbitMQ's address of a named queue or topic. In RabbitMQ, a slash ends a name, so a slash within the name is written
 * `%2F`.
 */
export function toRabbitAddress(name: string): string {
  return isNamedDestination(name) ? prefixOf(name) + bareName(name).replaceAll('/', '%2F') : name;
}

/** The reverse of `toRabbitAddress`. */
export function fromRabbitAddress(address: string): string {
  return isNamedDestination(address) ? address.replaceAll('%2F', '/') : address;
}

/** The address under which RabbitMQ uses a queue as it was declared, and does not create it. */
export function declaredQueueAddress(queue: string): string {
  return declaredQueuePrefix + bareName(toRabbitAddress(queue));
}

/** True if a client's destination is a single `declaredQueueAddress`. */
export function isDeclaredQueueAddress(written: string): boolean {
  return written.startsWith(declaredQueuePrefix) && !written.includes(',');
}

/**
 * Escapes a part of a durable subscription's name. Each byte of a special character becomes `_` and two hexadecimal
 * digits, and so does a `_` before two such digits.
 */
export function escapeSubscriptionName(text: string, dotsToo: boolean): string {
  return text.replace(dotsToo ? /_(?=[0-9a-f]{2})|[^\w-]/gu : /_(?=[0-9a-f]{2})|[^\w.-]/gu, (special) =>
    Array.from(encodeText(special), (byte) => `_${byte.toString(16).padStart(2, '0')}`).join(''),
  );
}

/** Returns the client-id and the name in the bare name of a durable subscription's queue. */
export function splitDurableName(bare: string): readonly [clientId: string, name: string] {
  // A private name ends with `~` and its user.
  const [, clientId = '', name = bare] = /^([^.]*)\.([^~]*)/.exec(bare) ?? [];
  return [unescapeNamePart(clientId), unescapeNamePart(name)];
}

/**
 * `subscription` is the queue of a subscription to `topics` with `x-queue-name:NAME`. Returns `/queue/NAME`, which in
 * RabbitMQ would be the same queue. Null: the subscription is of another kind, or NAME is a qualified name, whose queue
 * has rules of its own.
 */
export function queueOfNamedSubscription(subscription: string, topics: string): string | null {
  // A private name ends with `~` and its user.
  const [, escaped = ''] = /^\/dsub\/~~?\.([^~]+)/.exec(plainName(subscription)) ?? [];
  if (escaped === '' || !topics.split(',').every(isNamedTopic)) return null;
  const end = `.${escapeSubscriptionName(bareName(plainName(topics)), false)}`;
  if (!escaped.endsWith(end)) return null;
  const name = decodeEscapes(escaped.slice(0, -end.length).replace(/_(?=[0-9a-f]{2})/g, '%'));
  return name.includes('::') ? null : inHostOf(subscription, queueNamed(name));
}

export function replyQueueAddress(name: string): string {
  return replyQueuePrefix + name;
}

/** Returns RabbitMQ's name of the queue in a `replyQueueAddress`; null: it is another address. */
export function parseReplyQueueAddress(address: string): string | null {
  return address.startsWith(replyQueuePrefix) ? address.slice(replyQueuePrefix.length) : null;
}

/** True for the forms that RabbitMQ accepts in `reply-to`, apart from its temporary queues. */
export function isRabbitReplyTo(address: string): boolean {
  return /^(?:[^/]+|\/(?:queue|topic|amq\/queue)\/[^/]+|\/exchange\/[^/]+(?:\/[^/]*)?|\/reply-queue\/.+)$/s.test(
    address,
  );
}

const activeMqSchemes: Partial<Record<DestinationKind, string>> = {
  queue: 'queue://',
  topic: 'topic://',
  'temp-queue': 'temp-queue://',
  'temp-topic': 'temp-topic://',
  'remote-temp-queue': 'temp-queue://',
  'remote-temp-topic': 'temp-topic://',
};

/**
 * Converts `/queue/N` into the form of ActiveMQ's selectors, `queue://N`. Names of kinds that ActiveMQ lacks stay
 * unchanged.
 */
export function toActiveMqName(name: string): string {
  const kind = kindOf(name);
  const scheme = kind === null ? undefined : activeMqSchemes[kind];
  return scheme === undefined ? name : scheme + bareName(name);
}

/** Whether the text of ActiveMQ's ERROR says that a temporary destination is gone. One of its forms is only the name. */
export function isDeletedTemporaryError(text: string): boolean {
  return /^temp-(?:queue|topic):\/\/\S*$|^The destination temp-\S* does not exist/.test(text);
}

/** Converts `queue://N` or `topic://N`. `kind` applies to a name without such a scheme. */
export function fromActiveMqName(text: string, kind: 'queue' | 'topic'): string {
  const [, written = kind, bare = text] = /^(queue|topic):\/\/(.*)$/s.exec(text) ?? [];
  return destinationName(written as 'queue' | 'topic', bare);
}

/** ActiveMQ's default for the start of an individual dead letter queue's bare name. */
export const activeMqDeadLetterPrefix = 'ActiveMQ.DLQ.Queue.';

/** True if the name looks like that of a dead letter queue at ActiveMQ, where the operator chooses the prefix. */
export function resemblesDeadLetterQueue(name: string): boolean {
  return /\bDLQ\b/.test(name);
}
