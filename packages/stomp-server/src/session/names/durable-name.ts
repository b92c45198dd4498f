import { bareName, escapeSubscriptionName, quoteForError } from '@lockstep/kernel';

import { declaresStream } from '../../headers/stream-headers.ts';
import { FrameError, missingHeader } from '../frame-error.ts';
import type { HeaderSource } from '../../headers/header-rule.ts';
import type { DurableHeaders } from '../../headers/subscribe-headers.ts';

/** Replaces the client-id if there is none. No escaped client-id equals it. */
const NO_CLIENT = '_';
const ESCAPED_NO_CLIENT = '_5f';
/**
 * These two prefixes take the place of the client-id in a subscription with `x-queue-name`. With the second, the queue
 * is deleted with its last consumer. See kernel's `isSharedSubscription` and `queueOfNamedSubscription`.
 */
const NAMED_QUEUE = '~';
const AUTO_DELETE_QUEUE = '~~';
/** The limit for the whole name, in characters. */
const nameLengthMax = 255;

/**
 * The name of the durable subscription that a SUBSCRIBE or UNSUBSCRIBE refers to, unique in the logical broker; null if
 * it refers to none. ActiveMQ clients name the subscription, and themselves in CONNECT. RabbitMQ clients send
 * `durable:true` and `auto-delete:false`: the name then consists of the topic and `id`, or of the topic and
 * `x-queue-name`, and is shared by all clients. `topic`: undefined if unknown.
 */
export function toDurableName(
  source: HeaderSource,
  asked: DurableHeaders & { readonly isExclusiveQueue?: boolean },
  clientId: string | null,
  topic: string | undefined,
): string | null | FrameError {
  const { command } = source;
  const { subscriptionName, queueName, isDurable, isPersistent, isDeletedWhenUnused } = asked;
  if (subscriptionName !== null) {
    if (clientId !== null) return durableName(clientId, subscriptionName);
    return new FrameError({
      code: 'invalid-frame',
      message: `${command}: durable subscription ${quoteForError(subscriptionName)}, but CONNECT had no client-id`,
      hint: 'Send a client-id in CONNECT: it is part of the name of a durable subscription.',
    });
  }
  // As in RabbitMQ, `durable:true` alone makes an UNSUBSCRIBE delete the subscription. A SUBSCRIBE also needs
  // `auto-delete:false`.
  const isDurableRequested =
    (isDurable || isPersistent) && (command === 'UNSUBSCRIBE' || isDeletedWhenUnused === false);
  if (topic === undefined) return null;
  if (queueName !== null && (isDurableRequested || command === 'SUBSCRIBE')) {
    // Without `durable`, an exclusive queue must not outlive its connection.
    const isKept =
      isDurableRequested ||
      declaresStream(source) ||
      (isDeletedWhenUnused === false && asked.isExclusiveQueue !== true);
    const kind = isKept ? NAMED_QUEUE : AUTO_DELETE_QUEUE;
    return joinName(kind, `${queueName}.${bareName(topic)}`);
  }
  if (!isDurableRequested) return null;
  const id = source.header('id');
  if (id === undefined) return missingHeader(command, 'id', '1.2');
  return durableName(clientId, `${id}.${bareName(topic)}`);
}

/** The name of a user's subscription if another user has the usual name for other topics. Escaped names have no `~`. */
export function privateDurableName(name: string, user: string): string {
  return `${name}~${escapeSubscriptionName(user, true).slice(0, nameLengthMax)}`;
}

/** Unique for each pair. Reads `CLIENT.NAME` if no character needs escaping. */
function durableName(clientId: string | null, name: string): string | FrameError {
  const client =
    clientId === null ? NO_CLIENT : clientId === NO_CLIENT ? ESCAPED_NO_CLIENT : escapeSubscriptionName(clientId, true);
  return joinName(client, name);
}

/** `owner`: already escaped. */
function joinName(owner: string, name: string): string | FrameError {
  const whole = `${owner}.${escapeSubscriptionName(name, false)}`;
  if (whole.length <= nameLengthMax) return whole;
  return new FrameError({
    code: 'invalid-frame',
    message: `The name of a durable subscription is too long, with its client-id: ${quoteForError(name)}`,
  });
}
