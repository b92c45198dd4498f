import { advisoryPrefix, hasInnerMultiLevelWildcard, hasWildcard } from '@lockstep/core';
import { withoutOptions } from './destination-options.ts';
import { quoteForError, unsupportedFeature } from './frame-error.ts';
import { isOwnTemporary } from './temporary-destinations.ts';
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
