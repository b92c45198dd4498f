import { bareName, destinationName, isTemporary, kindOf, readName } from '@lockstep/kernel';

import type { Structure } from '../codec/layouts.ts';

/** A destination as a JMS client names it. */
export interface JmsDestination {
  readonly kind: 'Destination';
  readonly variant: Structure<'Destination'>['variant'];
  readonly name: string;
}

/** The names of temporary destinations depend on what a connection has created and received. */
export interface TemporaryTranslation {
  toStomp(destination: JmsDestination): string;
  /** Null: the name is not that of a temporary destination. */
  toJms(name: string): JmsDestination | null;
}

/** In a composite destination, a part of the form `SCHEME://NAME` has a kind of its own. */
const schemes = { queue: 'queue', topic: 'topic', tempQueue: 'temp-queue', tempTopic: 'temp-topic' } as const;
const variants = Object.keys(schemes) as readonly JmsDestination['variant'][];

function schemePrefix(variant: JmsDestination['variant']): string {
  return `${schemes[variant]}://`;
}

export function jmsDestination(variant: JmsDestination['variant'], name: string): JmsDestination {
  return { kind: 'Destination', variant, name };
}

export function isJmsTopic({ variant }: JmsDestination): boolean {
  return variant === 'topic' || variant === 'tempTopic';
}

/** Also true for an ordinary queue or topic that has the full name of a temporary destination. */
export function isJmsTemporary({ variant, name }: JmsDestination): boolean {
  return variant === 'tempQueue' || variant === 'tempTopic' || isTemporary(name);
}

/** Returns the parts of a composite destination, or the destination alone. */
export function splitJmsDestination({ variant, name }: Structure<'Destination'>): JmsDestination[] {
  if (name?.includes(',') !== true) return [jmsDestination(variant, name ?? '')];
  const parts = name.split(',').map((part) => part.trim());
  return parts.flatMap((part) => {
    const own = variants.find((one) => part.startsWith(schemePrefix(one)));
    if (own !== undefined) return jmsDestination(own, part.slice(schemePrefix(own).length));
    return part === '' ? [] : jmsDestination(variant, part);
  });
}

/** Returns the value of a header `destination` or `reply-to`. Wildcards are the same in both protocols. */
export function toStompDestination(parts: readonly JmsDestination[], temporary: TemporaryTranslation): string {
  const nameOf = (part: JmsDestination): string =>
    isJmsTemporary(part) ? temporary.toStomp(part) : destinationName(isJmsTopic(part) ? 'topic' : 'queue', part.name);
  return parts.length === 1 ? nameOf(parts[0]!) : parts.map(nameOf).join(',');
}

/**
 * The reverse of `toStompDestination`. A STOMP client can write any text into `reply-to`; a text that names no topic or
 * temporary destination becomes the name of a queue. Null: the text has no name.
 */
export function toJmsDestination(written: string, temporary: TemporaryTranslation): JmsDestination | null {
  if (written.includes(','))
    return joinParts(written.split(',').flatMap((part) => toJmsDestination(part, temporary) ?? []));
  const name = readName(written);
  const kind = kindOf(name);
  if (kind !== 'queue' && kind !== 'topic') return temporary.toJms(name) ?? named('queue', name);
  return named(kind, bareName(name));
}

/**
 * The client cannot read a frame whose destination is blank, or has options that are no valid query. It would lose its
 * connection each time that it gets the message.
 */
export function readableJmsName(name: string): string | null {
  const readable = name.includes('?') ? name.slice(0, name.indexOf('?')) : name;
  return /[!-\uffff]/.test(readable) ? readable : null;
}

function named(variant: 'queue' | 'topic', name: string): JmsDestination | null {
  const readable = readableJmsName(name);
  return readable === null ? null : jmsDestination(variant, readable);
}

function joinParts(parts: readonly JmsDestination[]): JmsDestination | null {
  const [first] = parts;
  if (first === undefined) return null;
  const isPlain = (part: JmsDestination): boolean => part.variant === first.variant && !part.name.includes('://');
  return {
    ...first,
    name: parts.map((part) => (isPlain(part) ? '' : schemePrefix(part.variant)) + part.name).join(','),
  };
}
