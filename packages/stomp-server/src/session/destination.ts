import {
  advisoryPrefix,
  hasInnerMultiLevelWildcard,
  hasWildcard,
  isTemporaryTopic,
  joinComposite,
} from '@lockstep/core';
import { quoteForError, unsupportedFeature } from './frame-error.ts';
import { isOwnTemporary } from './temporary-destinations.ts';
import type { HeaderSource } from '../headers/header-rule.ts';
import type { FrameError } from './frame-error.ts';
import type { TemporaryDestinations } from './temporary-destinations.ts';

/** Limit for the part of a canonical name after `/queue/` or `/topic/`, bytes. */
export const DESTINATION_BYTES_MAX = 255;

const FORMS =
  'Destinations are /queue/NAME, /topic/NAME, /temp-queue/NAME and /temp-topic/NAME; a bare NAME is /queue/NAME.';
const WILDCARDS =
  '* matches one level. > (or #, as in RabbitMQ) matches any number of levels, also none, at the end or anywhere in the name of a topic.';

/** The accepted prefixes with their canonical form. `/amq/queue/`, `/reply-queue/` and `/exchange/` come from RabbitMQ. */
const PREFIXES: readonly (readonly [written: string, canonical: string])[] = [
  ['/queue/', '/queue/'],
  ['/topic/', '/topic/'],
  ['/amq/queue/', '/queue/'],
  ['/reply-queue/', '/queue/'],
  ['/exchange/amq.topic/', '/topic/'],
  // Temporary destinations named by the client are resolved to other names later.
  ['/temp-queue/', '/temp-queue/'],
  ['/temp-topic/', '/temp-topic/'],
  ['/remote-temp-queue/', '/remote-temp-queue/'],
  ['/remote-temp-topic/', '/remote-temp-topic/'],
  ['/dsub/', '/dsub/'],
];

/**
 * Resolves a destination written by a client to its canonical name (`/queue/N`, `/topic/N`, or the name of a temporary
 * destination), or returns the reason to refuse it.
 */
export function resolveDestination(
  command: 'SEND' | 'SUBSCRIBE',
  written: string,
  temporary: TemporaryDestinations,
  unprefixed: 'queue' | 'topic' = 'queue',
): string | FrameError {
  // The caller splits composite destinations where they are allowed.
  if (written.includes(','))
    return unsupportedFeature(command, `a composite destination (${quoteForError(written)})`, FORMS);
  // Clients write `destination: /queue/a`. STOMP 1.1 and 1.2 count the blank as part of the value.
  const text = convertExchange(withoutOptions(written.trim()));
  const known = PREFIXES.find(([prefix]) => text.startsWith(prefix));
  if (known === undefined && text.startsWith('/')) {
    return { message: `${command}: no such kind of destination: ${quoteForError(written)}`, hint: FORMS };
  }
  const name = known === undefined ? text : text.slice(known[0].length);
  const canonical =
    (known?.[1] ?? `/${unprefixed}/`) + (command === 'SUBSCRIBE' ? name.replace(/(?<=^|\.)#(?=\.|$)/g, '>') : name);
  const fault =
    checkName(command, written, name) ??
    checkWildcards(command, written, canonical) ??
    checkMeaning(command, canonical) ??
    (command === 'SUBSCRIBE' ? temporary.refuseSubscribe(canonical) : null);
  return fault ?? (isOwnTemporary(canonical) ? temporary.resolve(command, canonical) : canonical);
}

/**
 * Maps RabbitMQ's exchanges to topics, because their messages go to all subscribers: each key of `amq.direct` becomes a
 * topic, and `amq.fanout` is one topic for all keys. Spring's user destinations often have the form
 * `/exchange/amq.direct/KEY`.
 */
function convertExchange(text: string): string {
  const [, exchange, key = ''] = /^\/exchange\/amq\.(direct|fanout)(?:\/(.*))?$/s.exec(text) ?? [];
  if (exchange === undefined) return text;
  if (exchange === 'fanout' || key === '') return `/topic/amq.${exchange}`;
  // A direct exchange has no wildcards. Levels that already have the escaped form get one more `_`, to stay distinct.
  return `/topic/amq.direct.${key.replace(/(?<=^|\.)_*[*#>](?=\.|$)/g, '_$&')}`;
}

function checkName(command: string, written: string, name: string): FrameError | null {
  if (name === '') return { message: `${command}: destination without a name: ${quoteForError(written)}`, hint: FORMS };
  // oxlint-disable-next-line no-control-regex -- the expression must match control characters
  if (/[\u0000-\u001f\u007f]/.test(name)) {
    return { message: `${command}: control character in destination ${quoteForError(written)}`, hint: FORMS };
  }
  if (Buffer.byteLength(name) > DESTINATION_BYTES_MAX) {
    const message = `${command}: destination longer than ${DESTINATION_BYTES_MAX} bytes: ${quoteForError(written)}`;
    return { message };
  }
  return null;
}

function checkWildcards(command: string, written: string, canonical: string): FrameError | null {
  const levels = canonical.slice(canonical.indexOf('/', 1) + 1).split('.');
  if (command === 'SEND') {
    if (!levels.includes('*') && !levels.includes('>') && !levels.includes('#')) return null;
    return {
      message: `SEND: a wildcard in a destination: ${quoteForError(written)}`,
      hint: 'SEND needs an exact name.',
    };
  }
  if (hasInnerMultiLevelWildcard(canonical) && !canonical.startsWith('/topic/')) {
    return { message: `${command}: more levels behind the rest: ${quoteForError(written)}`, hint: WILDCARDS };
  }
  if (hasWildcard(canonical) && /^\/(?:remote-)?temp-/.test(canonical)) {
    return { message: `SUBSCRIBE: a wildcard in a temporary destination: ${quoteForError(written)}` };
  }
  if (!hasWildcard(canonical) || !canonical.startsWith('/dsub/')) return null;
  return { message: `SUBSCRIBE: a wildcard in the queue of a durable subscription: ${quoteForError(written)}` };
}

/** Refuses names with a special meaning to which clients can't send. */
function checkMeaning(command: string, canonical: string): FrameError | null {
  if (command === 'SEND' && canonical.startsWith('/dsub/')) {
    const hint = 'It receives messages only through its topic: send to the topic.';
    return { message: `SEND: to the queue of a durable subscription: ${quoteForError(canonical)}`, hint };
  }
  if (command === 'SEND' && canonical.startsWith(advisoryPrefix)) {
    const hint = 'Only the broker sends advisories. Clients can subscribe to them.';
    return { message: `SEND: to an advisory topic: ${quoteForError(canonical)}`, hint };
  }
  return null;
}

export function isTopicSubscription(destination: string): boolean {
  return isNamedTopic(destination) || isTemporaryTopic(destination);
}

export function isNamedTopic(destination: string): boolean {
  return destination.startsWith('/topic/');
}

/** Each part costs almost as much as a frame of its own. */
const PARTS_MAX = 100;

/**
 * Resolves a comma-separated list of destinations to their canonical names, without duplicates and with at least one
 * element, or returns the reason to refuse it. Later names without a prefix have the type of the first: `/topic/A,B`.
 * `unprefixed`: the type of a first name without a prefix.
 */
export function resolveDestinations(
  command: 'SEND' | 'SUBSCRIBE',
  written: string,
  temporary: TemporaryDestinations,
  unprefixed: 'queue' | 'topic' = 'queue',
): readonly string[] | FrameError {
  const texts = written.split(',');
  if (texts.length === 1) {
    const resolved = resolveDestination(command, written, temporary, unprefixed);
    return typeof resolved === 'string' ? [resolved] : resolved;
  }
  if (texts.length > PARTS_MAX) {
    return { message: `${command}: more than ${PARTS_MAX} destinations in one: ${quoteForError(written)}` };
  }
  const parts = new Set<string>();
  let kind = unprefixed === 'topic' ? '/topic/' : '';
  for (const text of texts) {
    const part = text.trim();
    const resolved = resolveDestination(command, part.startsWith('/') ? part : kind + part, temporary);
    if (typeof resolved !== 'string') return resolved;
    // The canonical name of a temporary destination does not show its type, but the client's name does.
    const named = isOwnTemporary(part) ? part : resolved;
    if (kind === '') kind = named.slice(0, named.indexOf('/', 1) + 1);
    parts.add(resolved);
  }
  return [...parts];
}

/** The single name under which the broker knows the destination or destinations of a SEND. */
export function toSendDestination(parts: readonly string[]): string {
  return parts.length === 1 ? parts[0]! : joinComposite(parts);
}

/**
 * ActiveMQ's destination options after a name: `?consumer.prefetchSize=1&consumer.priority=3`. Any other `?` is part of
 * the name.
 */
const OPTIONS = /\?((?:consumer|producer|jms)\.[^=&?]+=[^&?]*(?:&(?:consumer|producer|jms)\.[^=&?]+=[^&?]*)*)$/;

/** The destination without its options. */
function withoutOptions(written: string): string {
  return written.includes('?') ? written.replace(OPTIONS, '') : written;
}

/**
 * The frame with the `consumer.` options of its destinations as additional headers. ActiveMQ uses the same names with
 * the prefix `activemq.`. The frame's own headers take precedence. Other options concern ActiveMQ's clients only.
 */
export function withConsumerOptions(frame: HeaderSource, written: string): HeaderSource {
  if (!written.includes('?')) return frame;
  const options = new Map<string, string>();
  for (const part of written.split(',')) {
    const [, query = ''] = OPTIONS.exec(part.trim()) ?? [];
    for (const [name, value] of new URLSearchParams(query)) {
      if (name.startsWith('consumer.')) options.set(`activemq.${name.slice('consumer.'.length)}`, value);
    }
  }
  return { command: frame.command, header: (name) => frame.header(name) ?? options.get(name) };
}
