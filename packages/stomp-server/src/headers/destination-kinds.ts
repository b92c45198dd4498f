// The kinds of destination, by which `HeaderMatrix` decides what a header does. The kind is determined after every
// translation of names. So exchanges, aliases, `A::Q` and patterns of topics have no kinds of their own: each is
// another way to write one of the kinds here.
import { hasWildcard, splitComposite } from '@lockstep/core';
import {
  durableQueueName,
  isAdvisoryTopic,
  isDurableQueue,
  isNamedTopic,
  isTemporaryQueue,
  isTemporaryTopic,
  isTopic,
  isVirtualTopicQueue,
} from '@lockstep/kernel';
import type { SubscriptionOptions } from '@lockstep/core';

/** Subscriptions that take messages out of a queue. */
export type ConsumerKind =
  | 'queue'
  | 'listedQueue'
  | 'queuePattern'
  | 'virtualTopicQueue'
  | 'multicastQueue'
  | 'collectingQueue'
  | 'temporaryQueue'
  | 'durableSubscription'
  | 'namedSubscription'
  | 'subscriptionQueue';

/** Subscriptions that get the messages of topics while they are connected. */
export type SubscriberKind = 'topic' | 'listedTopic' | 'temporaryTopic' | 'advisory';

export type ReaderKind = 'stream' | 'namedStream' | 'topicStream';

/** The kinds for SUBSCRIBE, and for the ACK, NACK and UNSUBSCRIBE of that subscription. */
export type SubscriptionKind = ConsumerKind | SubscriberKind | ReaderKind | 'browser';

/**
 * The kinds for SEND. A topic has two kinds at once: `topic` for its subscribers, and `storedTopic` for the queues that
 * store its messages.
 */
export type SendKind =
  | 'queue'
  | 'temporaryQueue'
  | 'stream'
  | 'topic'
  | 'storedTopic'
  | 'listedTopic'
  | 'temporaryTopic'
  | 'request'
  | 'scheduleCommand';

export interface KindDescription {
  /** For the reference. */
  readonly label: string;
  /** For the reference: how a frame gets this kind. Markdown. */
  readonly form: string;
  /** For errors: what follows the name of the destination. */
  readonly predicate: string;
  /**
   * True if a SEND of this kind is a command and not a message. The reference then names the kind only for headers that
   * it obeys or refuses.
   */
  readonly isCommand?: boolean;
}

const describe = (label: string, predicate: string, form: string): KindDescription => ({ label, predicate, form });
const describeCommand: typeof describe = (...texts) => ({ ...describe(...texts), isCommand: true });

export const subscriptionKinds: Readonly<Record<SubscriptionKind, KindDescription>> = {
  queue: describe('queue', 'is a queue', 'one queue, such as `/queue/NAME`, `NAME` or `A::Q`'),
  listedQueue: describe('queue in a list', 'is a queue in a list', 'a queue among several destinations'),
  queuePattern: describe('pattern of queues', 'is a pattern of queues', 'a queue with `*` or `>` in its name'),
  virtualTopicQueue: describe(
    'queue of a virtual topic',
    'is the queue of a virtual topic',
    'a queue whose name has the form `Consumer.NAME.VirtualTopic.X`',
  ),
  multicastQueue: describe('multicast queue', 'is a multicast queue', '`A::Q` with `subscription-type:MULTICAST`'),
  collectingQueue: describe(
    'collecting queue',
    'is a queue that collects topics',
    'a topic with `x-queue-name`, if that queue has `topics` and `subscribeByName` in its policy',
  ),
  temporaryQueue: describe('temporary queue', 'is a temporary queue', 'a name of the form `/temp-queue/NAME`'),
  durableSubscription: describe(
    'durable subscription',
    'is read by a durable subscription',
    'a topic with the name of a subscription, or with `durable:true` and `auto-delete:false`',
  ),
  namedSubscription: describe('named subscription', 'is read by a named subscription', 'a topic with `x-queue-name`'),
  subscriptionQueue: describe(
    'queue of a subscription',
    'is the queue of a durable subscription',
    'a name of the form `/dsub/NAME`',
  ),
  topic: describe('topic', 'is a topic', 'topics, patterns of topics, or exchanges'),
  listedTopic: describe('topic beside a queue', 'is a topic beside a queue', 'a topic in a list that also has a queue'),
  temporaryTopic: describe('temporary topic', 'is a temporary topic', 'a name of the form `/temp-topic/NAME`'),
  advisory: describe('advisory', 'is an advisory topic', 'an [advisory topic](../operate/advisories.md)'),
  stream: describe(
    'stream',
    'is a stream',
    'a queue that is a [stream](../clients/streams.md) by its policy, by this frame or by an earlier one',
  ),
  namedStream: describe('named stream', 'is read through a stream', 'a named subscription that is a stream'),
  topicStream: describe('topic as a stream', 'is read as a stream', 'a topic with `x-stream-offset`'),
  browser: describe('browser', 'is only browsed', 'queues or streams with `browser:true`'),
};

export const sendKinds: Readonly<Record<SendKind, KindDescription>> = {
  queue: describe('queue', 'is a queue', 'a queue of any name, alone or in a list'),
  temporaryQueue: subscriptionKinds.temporaryQueue,
  stream: subscriptionKinds.stream,
  topic: describe('topic', 'is a topic', 'a topic or an exchange, for the subscribers that are not durable'),
  storedTopic: describe(
    'stored topic',
    'is a topic',
    'a topic or an exchange, for the durable subscriptions and the queues that collect its messages',
  ),
  listedTopic: describe('topic in a list', 'is a topic in a list', 'a topic among several destinations'),
  temporaryTopic: subscriptionKinds.temporaryTopic,
  request: describeCommand(
    'request',
    'is a request to the broker',
    'a request for [statistics](../clients/request-reply.md#ask-for-the-size-of-a-queue), or a new token',
  ),
  scheduleCommand: describeCommand(
    'scheduler command',
    'gets a command',
    '`/topic/ActiveMQ.Scheduler.Management` with `AMQ_SCHEDULER_ACTION`',
  ),
};

/** One of a frame's destinations, under its canonical name. */
export interface Target<Kind> {
  readonly destination: string;
  readonly kind: Kind;
  /** For a stream: the queue or topic whose policy has its limits. */
  readonly stream?: string;
}

/** Tells whether a queue is a stream, by its policy or by a declaration. */
export interface StreamDirectory {
  isStream(queue: string): boolean;
}

/** What decides the kind of a subscription. */
export interface SubscriptionShape {
  /** Canonical, and without the destinations that `withQualifiedSources` adds for a name `A::Q`. */
  readonly destination: string;
  readonly options: SubscriptionOptions | null;
  /** The subscription consumes a queue in place of the topics that the client has named. */
  readonly showsTopics?: boolean;
  /** `x-queue-name` names its durable subscription. */
  readonly hasQueueName?: boolean;
}

export function subscriptionTargets(shape: SubscriptionShape, streams: StreamDirectory): Target<SubscriptionKind>[] {
  const parts = splitComposite(shape.destination);
  const hasQueue = !parts.every(isTopic);
  return parts.map((destination) => {
    const kind = isTopic(destination)
      ? topicKind(destination, hasQueue, shape, streams)
      : queueKind(destination, parts.length > 1, shape, streams);
    if (kind === 'namedStream') return { destination, kind, stream: durableQueueName(shape.options!.durableName!) };
    return kind === 'stream' || kind === 'topicStream'
      ? { destination, kind, stream: destination }
      : { destination, kind };
  });
}

/**
 * The kind that a subscription has if its queue becomes a stream while the SUBSCRIBE is on its way to the edge;
 * undefined: such a subscription never becomes a reader.
 */
export const kindsAsStream: Readonly<Partial<Record<SubscriptionKind, ReaderKind>>> = {
  queue: 'stream',
  virtualTopicQueue: 'stream',
  collectingQueue: 'stream',
  subscriptionQueue: 'stream',
  namedSubscription: 'namedStream',
};

function topicKind(
  topic: string,
  isBesideQueue: boolean,
  { options, hasQueueName }: SubscriptionShape,
  streams: StreamDirectory,
): SubscriptionKind {
  if (isTemporaryTopic(topic)) return 'temporaryTopic';
  if (isAdvisoryTopic(topic)) return 'advisory';
  if (isBesideQueue) return 'listedTopic';
  if (options === null) return 'topic';
  if (options.bindsQualified === true) return 'multicastQueue';
  const isReader = options.start !== undefined;
  if (options.durableName === null) return isReader ? 'topicStream' : 'topic';
  if (hasQueueName !== true) return 'durableSubscription';
  return isReader || streams.isStream(durableQueueName(options.durableName)) ? 'namedStream' : 'namedSubscription';
}

function queueKind(
  queue: string,
  isListed: boolean,
  { options, showsTopics }: SubscriptionShape,
  streams: StreamDirectory,
): SubscriptionKind {
  if (options?.browser === true) return 'browser';
  if (isTemporaryQueue(queue)) return 'temporaryQueue';
  if (hasWildcard(queue) && !isVirtualTopicQueue(queue)) return 'queuePattern';
  if (!isListed && streams.isStream(queue)) return 'stream';
  if (isDurableQueue(queue)) return 'subscriptionQueue';
  if (isListed) return 'listedQueue';
  // With a start offset, the queue counts as a stream here. The edge checks that later, because this node may not have
  // the stream's declaration yet.
  if (options?.start !== undefined) return 'stream';
  if (showsTopics === true) return 'collectingQueue';
  return isVirtualTopicQueue(queue) ? 'virtualTopicQueue' : 'queue';
}

/** `destination`: canonical. `declaresStream`: the frame makes its named queues streams. */
export function sendTargets(
  destination: string,
  declaresStream: boolean,
  streams: StreamDirectory,
): Target<SendKind>[] {
  const parts = splitComposite(destination);
  const targets: Target<SendKind>[] = [];
  for (const part of parts) {
    if (isNamedTopic(part)) {
      const kind = parts.length > 1 ? 'listedTopic' : 'topic';
      targets.push({ destination: part, kind }, { destination: part, kind: 'storedTopic' });
    } else if (isTemporaryTopic(part)) targets.push({ destination: part, kind: 'temporaryTopic' });
    else if (isTemporaryQueue(part)) targets.push({ destination: part, kind: 'temporaryQueue' });
    else if (declaresStream || streams.isStream(part))
      targets.push({ destination: part, kind: 'stream', stream: part });
    else targets.push({ destination: part, kind: 'queue' });
  }
  return targets;
}
