// How RabbitMQ and ActiveMQ write the names of destinations.
import { bareName, destinationName, isNamedDestination, kindOf, prefixOf, topicNamed } from './destination-name.ts';
import type { DestinationKind } from './destination-name.ts';
import { escapeWildcards } from './exchange-names.ts';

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
  return key.replace(/(?:%[\dA-F]{2})+/g, (escaped) => {
    try {
      return decodeURIComponent(escaped);
    } catch {
      // The bytes are not UTF-8.
      return escaped;
    }
  });
}

/** RabbitMQ's address of a named queue or topic. A slash ends a name there, and `%2F` stands for one within it. */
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

/** Converts `/queue/N` into the form of ActiveMQ's selectors, `queue://N`. Kinds that it lacks stay as they are. */
export function toActiveMqName(name: string): string {
  const kind = kindOf(name);
  const scheme = kind === null ? undefined : activeMqSchemes[kind];
  return scheme === undefined ? name : scheme + bareName(name);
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
