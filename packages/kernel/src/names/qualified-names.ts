// Artemis' fully qualified queue names: `ADDRESS::QUEUE`.
import {
  bareName,
  hasPrefix,
  isNamedDestination,
  isNamedQueue,
  prefixOf,
  queueNamed,
  topicNamed,
} from './destination-name.ts';
import { isDefaultDeadLetterQueue, isVirtualTopicQueue } from './reserved-names.ts';
import { inHostOf } from './virtual-hosts.ts';

/**
 * The broker's header for a message in `A::Q` that not all subscribers of `Q` get. It does not begin with `lockstep-`,
 * because links remove those headers.
 */
export const routeHeader = 'x-lockstep-route';

/** The bare names in a qualified name. */
export interface QualifiedName {
  /** It can be empty, or a pattern. */
  readonly address: string;
  readonly queue: string;
}

/** False if a client's destination is meant literally. Artemis' clients write no prefixes, and other clients do. */
export function mayBeQualified(written: string): boolean {
  return written.includes('::') && !written.split(',').some((part) => hasPrefix(part.trim()));
}

/**
 * Splits `/queue/A::Q` or `/topic/A::Q`. Null: the name has another form, or has a wildcard anywhere but in the last
 * level of `A`.
 */
export function splitQualifiedName(name: string): QualifiedName | null {
  if (!name.includes('::') || name.includes(',') || !isNamedDestination(name)) return null;
  const [address = '', queue = '', ...rest] = bareName(name).split('::');
  if (queue === '' || rest.length > 0 || /(?:^|\.)[*#>]\./.test(address) || /(?:^|\.)[*#>](?:\.|$)/.test(queue))
    return null;
  return { address: address.replace(/(?<=^|\.)#$/, '>'), queue };
}

/** Returns `/topic/A` for `/queue/A::Q`: the topic to which a client can bind that queue. Null: there is none. */
export function qualifiedTopicOf(queue: string): string | null {
  const address = isNamedQueue(queue) ? splitQualifiedName(queue)?.address : undefined;
  return address === undefined || address === '' ? null : inHostOf(queue, topicNamed(address));
}

/**
 * Returns `/queue/Q` for `/queue/A::Q`. Null: the name has another form, or is derived from another destination's name,
 * as for a dead letter queue or the queue of a virtual topic.
 */
export function unqualifiedQueueOf(queue: string): string | null {
  const name = isNamedQueue(queue) ? splitQualifiedName(queue) : null;
  if (name === null || isDefaultDeadLetterQueue(queue) || isVirtualTopicQueue(queue)) return null;
  return inHostOf(queue, queueNamed(name.queue));
}

/** Returns `/KIND/A` for `/KIND/A::Q`, also if `Q` is a pattern. Null: the name has no address. */
export function addressOf(name: string): string | null {
  if (!name.includes('::') || !isNamedDestination(name)) return null;
  const [address = '', queue = '', ...rest] = bareName(name).split('::');
  return address === '' || queue === '' || rest.length > 0 ? null : prefixOf(name) + address;
}

/** Returns `/KIND/A::A` for `/KIND/A`. In Artemis, both are the queue that has the name of its address. */
export function selfQualifiedName(name: string): string {
  return `${name}::${bareName(name)}`;
}

/** Returns `/KIND/A` for `/KIND/A::A`. Null: the name has another form. */
export function aliasTargetOf(name: string): string | null {
  const address = addressOf(name);
  return address !== null && name === selfQualifiedName(address) ? address : null;
}
