import { hasInnerMultiLevelWildcard, hasWildcard, joinComposite } from '@lockstep/core';
import {
  bareName,
  bareNameBytesMax,
  hasHostMark,
  hasPrefix,
  isAdvisoryTopic,
  isChosenName,
  isDurableQueue,
  isForwardQueue,
  isNamedTopic,
  isOwnTemporary,
  isReadableLength,
  isTemporary,
  kindOf,
  mentionsExchange,
  optionsOf,
  quoteForError,
  readableNameBytesMax,
  readName,
  splitNames,
  withoutOptions,
} from '@lockstep/kernel';
import type { DestinationKind } from '@lockstep/kernel';
import { unknownExchange } from './exchange-destinations.ts';
import { unresolvedTemporaryNames } from './temporary-destinations.ts';
import { FrameError, unsupportedFeature } from '../frame-error.ts';
import type { HeaderSource } from '../../headers/header-rule.ts';
import type { ExchangeDestination, ExchangeDestinations } from './exchange-destinations.ts';
import type { TemporaryNames } from './temporary-destinations.ts';

/** The names that depend on the session. */
export interface SessionNames {
  readonly temporary: TemporaryNames;
  readonly exchanges: ExchangeDestinations;
  /** Absent: chosen names stay as they are. */
  readonly named?: Pick<TemporaryNames, 'resolve'>;
}

const FORMS =
  'Destinations are /queue/NAME, /topic/NAME, /temp-queue/NAME and /temp-topic/NAME; a bare NAME is /queue/NAME.';
const WILDCARDS =
  '* matches one level. > (or #, as in RabbitMQ) matches any number of levels, also none, at the end or anywhere in the name of a topic.';

/** The kinds that clients can name. The others are the broker's own. */
const CLIENT_KINDS: ReadonlySet<DestinationKind> = new Set([
  'queue',
  'topic',
  'temp-queue',
  'temp-topic',
  'named-temp-queue',
  'named-temp-topic',
  'remote-temp-queue',
  'remote-temp-topic',
  'dsub',
]);

/**
 * Resolves a destination written by a client to its canonical name (`/queue/N`, `/topic/N`, or the name of a temporary
 * destination), or returns the reason to refuse it.
 */
export function resolveDestination(
  command: 'SEND' | 'SUBSCRIBE',
  written: string,
  names: SessionNames,
  unprefixed: 'queue' | 'topic' = 'queue',
): string | FrameError {
  const { temporary, exchanges } = names;
  // The caller splits composite destinations where they are allowed.
  if (written.includes(','))
    return unsupportedFeature(command, `a composite destination (${quoteForError(written)})`, FORMS);
  const address = withoutOptions(written);
  const ofExchange = exchanges.resolve(command, address);
  if (ofExchange instanceof FrameError) return ofExchange;
  const canonical = ofExchange?.topic ?? readName(written, { unprefixed, isPattern: command === 'SUBSCRIBE' });
  const kind = kindOf(canonical);
  if (kind === null || !CLIENT_KINDS.has(kind) || hasHostMark(canonical)) {
    const message = `${command}: no such kind of destination: ${quoteForError(written)}`;
    return unknownExchange(command, address) ?? new FrameError({ code: 'invalid-destination', message, hint: FORMS });
  }
  const refusal =
    checkName(command, written, bareName(canonical)) ??
    checkLength(command, written, canonical) ??
    checkWildcards(command, written, canonical) ??
    checkMeaning(command, canonical) ??
    (command === 'SUBSCRIBE' ? temporary.refuseSubscribe(canonical) : null);
  if (refusal !== null) return refusal;
  if (isChosenName(canonical)) return names.named?.resolve(command, canonical) ?? canonical;
  return isOwnTemporary(canonical) ? temporary.resolve(command, canonical) : canonical;
}

/** Validates the chosen name of a temporary destination, and returns it without options and blanks. */
export function readChosenName(written: string, { exchanges }: SessionNames): string | FrameError {
  return resolveDestination('SEND', written, { temporary: unresolvedTemporaryNames, exchanges });
}

/** True for the exact name of one forward queue. Clients can only browse it. */
export function namesForwardQueue(written: string): boolean {
  return isForwardQueue(written) && !hasHostMark(written) && /^[\w.:@-]{1,255}$/.test(bareName(written));
}

function checkName(command: string, written: string, name: string): FrameError | null {
  if (name === '')
    return new FrameError({
      code: 'invalid-destination',
      message: `${command}: destination without a name: ${quoteForError(written)}`,
      hint: FORMS,
    });
  // oxlint-disable-next-line no-control-regex -- the expression must match control characters
  if (/[\u0000-\u001f\u007f]/.test(name)) {
    return new FrameError({
      code: 'invalid-destination',
      message: `${command}: control character in destination ${quoteForError(written)}`,
      hint: FORMS,
    });
  }
  return null;
}

function checkLength(command: string, written: string, canonical: string): FrameError | null {
  const isSend = command === 'SEND';
  if (isSend ? Buffer.byteLength(bareName(canonical)) <= bareNameBytesMax : isReadableLength(canonical)) return null;
  const bytesMax = isSend ? bareNameBytesMax : readableNameBytesMax;
  return new FrameError({
    code: 'invalid-destination',
    message: `${command}: destination longer than ${bytesMax} bytes: ${quoteForError(written)}`,
  });
}

function checkWildcards(command: string, written: string, canonical: string): FrameError | null {
  if (command === 'SEND') {
    if (!/(?:^|\.)[*>#](?:\.|$)/.test(bareName(canonical))) return null;
    return new FrameError({
      code: 'invalid-destination',
      message: `SEND: a wildcard in a destination: ${quoteForError(written)}`,
      hint: 'SEND needs an exact name.',
    });
  }
  if (hasInnerMultiLevelWildcard(canonical) && !isNamedTopic(canonical)) {
    return new FrameError({
      code: 'invalid-destination',
      message: `${command}: a multi-level wildcard must be the last level: ${quoteForError(written)}`,
      hint: WILDCARDS,
    });
  }
  if (hasWildcard(canonical) && (isOwnTemporary(canonical) || isChosenName(canonical) || isTemporary(canonical))) {
    return new FrameError({
      code: 'invalid-destination',
      message: `SUBSCRIBE: a wildcard in a temporary destination: ${quoteForError(written)}`,
    });
  }
  if (!hasWildcard(canonical) || !isDurableQueue(canonical)) return null;
  return new FrameError({
    code: 'invalid-destination',
    message: `SUBSCRIBE: a wildcard in the queue of a durable subscription: ${quoteForError(written)}`,
  });
}

/** Refuses names with a special meaning to which clients can't send. */
function checkMeaning(command: string, canonical: string): FrameError | null {
  if (command === 'SEND' && isDurableQueue(canonical)) {
    const hint = 'It receives messages only through its topic: send to the topic.';
    return new FrameError({
      code: 'invalid-destination',
      message: `SEND: to the queue of a durable subscription: ${quoteForError(canonical)}`,
      hint,
    });
  }
  if (command === 'SEND' && isAdvisoryTopic(canonical)) {
    const hint = 'Only the broker sends advisories. Clients can subscribe to them.';
    return new FrameError({
      code: 'invalid-destination',
      message: `SEND: to an advisory topic: ${quoteForError(canonical)}`,
      hint,
    });
  }
  return null;
}

const NO_EXCHANGES: readonly ExchangeDestination[] = [];

/** The limit for the destinations in one list. Each of them costs almost as much as a frame of its own. */
const partsMax = 100;

/**
 * Resolves a comma-separated list of destinations to their canonical names, without duplicates and with at least one
 * element, or returns the reason to refuse it. Later names without a prefix have the type of the first: `/topic/A,B`.
 * `unprefixed`: the type of a first name without a prefix.
 */
export function resolveDestinations(
  command: 'SEND' | 'SUBSCRIBE',
  written: string,
  names: SessionNames,
  unprefixed: 'queue' | 'topic' = 'queue',
): readonly string[] | FrameError {
  if (!written.includes(',')) {
    const resolved = resolveDestination(command, written, names, unprefixed);
    return resolved instanceof FrameError ? resolved : [resolved];
  }
  const texts = written.split(',');
  if (texts.length > partsMax) {
    return new FrameError({
      code: 'invalid-destination',
      message: `${command}: more than ${partsMax} destinations in one: ${quoteForError(written)}`,
    });
  }
  if (texts.some((text) => !hasPrefix(text.trim())) && findExchanges(command, written, names).length > 0) {
    // The comma may be meant as a part of the routing key, as in `/exchange/logs/a,b`. Read as a list, `b` would become
    // a topic outside the exchange.
    const hint = 'A comma separates destinations. In a list with an exchange, each of them needs its prefix.';
    return new FrameError({
      code: 'invalid-destination',
      message: `${command}: a comma in the key of an exchange: ${quoteForError(written)}`,
      hint,
    });
  }
  const parts = new Set<string>();
  for (const part of splitNames(written, { exchanges: names.exchanges.declared, unprefixed })) {
    const resolved = resolveDestination(command, part, names);
    if (resolved instanceof FrameError) return resolved;
    parts.add(resolved);
  }
  return [...parts];
}

/** Returns the parts of a destination that use the name of a declared exchange. */
export function findExchanges(
  command: 'SEND' | 'SUBSCRIBE',
  written: string,
  { exchanges }: SessionNames,
): readonly ExchangeDestination[] {
  if (!mentionsExchange(written)) return NO_EXCHANGES;
  return written.split(',').flatMap((part) => {
    const found = exchanges.resolve(command, withoutOptions(part));
    return found === null || found instanceof FrameError ? [] : [found];
  });
}

/** The single name under which the broker knows the destination or destinations of a SEND. */
export function toSendDestination(parts: readonly string[]): string {
  return parts.length === 1 ? parts[0]! : joinComposite(parts);
}

/**
 * False if a SUBSCRIBE would read a part of the queue's name as an option or a wildcard, and so would be refused or
 * reach another queue.
 */
export function isSubscribableName(queue: string): boolean {
  return withoutOptions(queue) === queue && !/(?:^|\.)#\./.test(bareName(queue));
}

/**
 * The frame with the `consumer.` options of its destinations as additional headers. ActiveMQ uses the same names with
 * the prefix `activemq.`. The frame's own headers take precedence. Other options concern ActiveMQ's clients only.
 */
export function withConsumerOptions(frame: HeaderSource, written: string): HeaderSource {
  if (!written.includes('?')) return frame;
  const options = new Map<string, string>();
  for (const part of written.split(',')) {
    for (const [name, value] of new URLSearchParams(optionsOf(part))) {
      if (name.startsWith('consumer.')) options.set(`activemq.${name.slice('consumer.'.length)}`, value);
    }
  }
  return { command: frame.command, header: (name) => frame.header(name) ?? options.get(name) };
}
