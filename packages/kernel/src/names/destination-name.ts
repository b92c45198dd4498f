// The canonical name of a destination is `/KIND/BARE`: a prefix that gives its kind, and the bare name. The prefixes
// occur in this folder only (lint: `lockstep/no-destination-literals`). The predicates allocate nothing.

import { inHostOf, plainName } from './virtual-hosts.ts';

const prefixes = {
  queue: '/queue/',
  topic: '/topic/',
  /** A temporary destination as the client that owns it writes it. Its session translates the name. */
  'temp-queue': '/temp-queue/',
  'temp-topic': '/temp-topic/',
  /** A temporary destination by the name that its owner has chosen: see `named-temporaries.ts`. */
  'named-temp-queue': '/named-temp-queue/',
  'named-temp-topic': '/named-temp-topic/',
  /** A temporary destination as all other clients, nodes and brokers know it. */
  'remote-temp-queue': '/remote-temp-queue/',
  'remote-temp-topic': '/remote-temp-topic/',
  /** The queue that stores the messages of a durable subscription. */
  dsub: '/dsub/',
  /** The queue that retains the last messages of a topic. */
  retained: '/retained/',
  /** The queue of the messages that wait for a linked broker. */
  forward: '/forward/',
  /** The queue that represents a client-id. */
  client: '/client/',
  /** The queue of the schedules. */
  scheduled: '/scheduled/',
} as const;

export type DestinationKind = keyof typeof prefixes;

const kinds = Object.keys(prefixes) as readonly DestinationKind[];

/** Limit for the bare name of a destination to which a client sends, bytes. See also `isReadableLength`. */
export const bareNameBytesMax = 255;

/** True if the name has the kind of that prefix, in any virtual host. */
function startsWithKind(name: string, prefix: string): boolean {
  if (name.startsWith(prefix)) return true;
  const end = prefix.length - 1;
  if (name[end] !== '@') return false;
  for (let i = 0; i < end; i++) if (name[i] !== prefix[i]) return false;
  return name.includes('/', end);
}

/** Null: the name has no prefix, or an unknown one. */
export function kindOf(name: string): DestinationKind | null {
  for (const kind of kinds) if (startsWithKind(name, prefixes[kind])) return kind;
  return null;
}

/** True if the text is meant as a whole name, even of an unknown kind. Other texts are bare names. */
export function hasPrefix(text: string): boolean {
  return text.startsWith('/');
}

/** Returns `/queue/` for `/queue/orders`; empty: there is no prefix. Patterns match only names with their prefix. */
export function prefixOf(name: string): string {
  return name.slice(0, prefixLength(name));
}

/** Returns `orders` for `/queue/orders`, and a name without a prefix unchanged. */
export function bareName(name: string): string {
  return name.slice(prefixLength(name));
}

/** False if the name ends with its prefix. */
export function hasBareName(name: string): boolean {
  return name.length > prefixLength(name);
}

/** True for `/KIND/BARE`, also if the kind is unknown. */
export function isWellFormedName(text: string): boolean {
  return /^\/[a-z-]+(?:@[\w-]+)?\/./s.test(text);
}

function prefixLength(name: string): number {
  return hasPrefix(name) ? name.indexOf('/', 1) + 1 : 0;
}

export function destinationName(kind: DestinationKind, bare: string): string {
  return prefixes[kind] + bare;
}

export function queueNamed(bare: string): string {
  return prefixes.queue + bare;
}

export function topicNamed(bare: string): string {
  return prefixes.topic + bare;
}

/** Makes a bare name one of that kind, and returns a text with a prefix unchanged. */
export function withDefaultKind(kind: DestinationKind, text: string): string {
  return hasPrefix(text) ? text : destinationName(kind, text);
}

export function isOfKind(kind: DestinationKind, name: string): boolean {
  return startsWithKind(name, prefixes[kind]);
}

/** True for `/queue/NAME`, and not for temporary queues or those that the broker keeps for its own purposes. */
export function isNamedQueue(name: string): boolean {
  return startsWithKind(name, prefixes.queue);
}

/** True for `/topic/NAME`, and not for temporary topics. */
export function isNamedTopic(name: string): boolean {
  return startsWithKind(name, prefixes.topic);
}

/** True for the kinds that permissions, policies and links can name. */
export function isNamedDestination(name: string): boolean {
  return isNamedQueue(name) || isNamedTopic(name);
}

/** True for named and temporary topics. */
export function isTopic(name: string): boolean {
  return isNamedTopic(name) || isTemporaryTopic(name);
}

// Temporary destinations: `/remote-temp-queue/N.OWNER`, where `N` is a number and `OWNER` identifies the subscriber.
// Anybody who knows the name can send to the destination, so `N` ends with a secret. Versions up to 0.4.0 make names
// without a secret.

/** About 100 bits. */
export const temporarySecretDigits = 30;
const temporarySecrets = new RegExp(
  String.raw`(/remote-temp-(?:queue|topic)(?:@[\w-]+)?/\d+)\d{${temporarySecretDigits}}(?=\.)`,
  'g',
);

export function isTemporaryQueue(name: string): boolean {
  return startsWithKind(name, prefixes['remote-temp-queue']);
}

export function isTemporaryTopic(name: string): boolean {
  return startsWithKind(name, prefixes['remote-temp-topic']);
}

export function isTemporary(name: string): boolean {
  return isTemporaryQueue(name) || isTemporaryTopic(name);
}

/** True if a client refers to one of its own temporary destinations. */
export function isOwnTemporary(written: string): boolean {
  return written.startsWith(prefixes['temp-queue']) || written.startsWith(prefixes['temp-topic']);
}

/** Returns the name of the owner's `n`-th temporary destination. `secret`: `temporarySecretDigits` random digits. */
export function temporaryName(kind: 'queue' | 'topic', n: number, owner: string, secret: string = ''): string {
  return destinationName(kind === 'queue' ? 'remote-temp-queue' : 'remote-temp-topic', `${n}${secret}.${owner}`);
}

/**
 * Removes the secrets from the names of temporary destinations in a text. Such a name still identifies its destination,
 * but nobody can send to it.
 */
export function withoutTemporarySecrets(text: string): string {
  return text.includes('remote-temp-') ? text.replace(temporarySecrets, '$1') : text;
}

/** Returns the owner of a temporary destination; empty: there is none. */
export function temporaryOwnerOf(name: string): string {
  const dot = name.indexOf('.', prefixLength(name));
  return dot === -1 ? '' : name.slice(dot + 1);
}

/** The broker's id follows the session's id, which ends in this form. Ids of nodes and brokers may contain dots. */
const homeBroker = /-[0-9a-f]{16}-\d+\.(.+)$/;

/** Returns the logical broker of a temporary destination's owner; empty: it is unknown, or the name is of another kind. */
export function homeBrokerOf(name: string): string {
  return isTemporary(name) ? (homeBroker.exec(name)?.[1] ?? '') : '';
}

/** Replaces each name of a temporary destination in a sentence. */
export function replaceTemporaryNames(text: string, replace: (name: string) => string): string {
  return text.replace(/\/remote-temp-(?:queue|topic)\/\d+\.[^\s:,]*/g, replace);
}

// Queues that store the messages of topics.

export function durableQueueName(subscription: string): string {
  return prefixes.dsub + subscription;
}

export function isDurableQueue(name: string): boolean {
  return startsWithKind(name, prefixes.dsub);
}

/**
 * True if the durable subscription belongs to no client, so that all its subscribers share the messages. Its name
 * starts with `_.` (RabbitMQ's, by `id`), `~.` or `~~.` (RabbitMQ's named queues), which no client-id does.
 */
export function isSharedSubscription(queue: string): boolean {
  return /^\/dsub\/(?:_|~~?)\./.test(plainName(queue));
}

/**
 * A user gets a separate durable subscription, `/dsub/NAME~USER`, if `/dsub/NAME` belongs to another user. For such a
 * queue, returns `/dsub/NAME`; for any other, null. Escaped names have no `~`.
 */
export function usualQueueOf(queue: string): string | null {
  if (!isDurableQueue(queue) || isSharedSubscription(queue) || !plainName(queue).includes('~')) return null;
  return queue.slice(0, queue.lastIndexOf('~'));
}

/** True for a shared subscription that ends with its last consumer. */
export function endsWithConsumers(queue: string): boolean {
  return plainName(queue).startsWith('/dsub/~~.');
}

/** Returns the queue that retains the last messages of the topic. */
export function retainedQueueName(topic: string): string {
  return inHostOf(topic, prefixes.retained + bareName(topic));
}

export function isRetainedQueue(name: string): boolean {
  return startsWithKind(name, prefixes.retained);
}

/** Returns the topic whose last messages the queue retains; null: it retains none. */
export function topicOfRetained(queue: string): string | null {
  return isRetainedQueue(queue) ? inHostOf(queue, topicNamed(bareName(queue))) : null;
}

/** True if the queue stores messages for a topic's subscribers, who never see its name. */
export function isTopicBacklog(name: string): boolean {
  return isDurableQueue(name) || isRetainedQueue(name);
}

/** Returns the queue in which the messages of that topic or temporary destination wait for a linked broker. */
export function forwardQueueName(destination: string, broker: string): string {
  return inHostOf(destination, prefixes.forward) + broker;
}

/** Its bare name is the id of the linked broker. */
export function isForwardQueue(name: string): boolean {
  return startsWithKind(name, prefixes.forward);
}
