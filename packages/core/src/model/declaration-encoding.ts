// The log, snapshots and the frames of nodes hold every declaration in the form of a binding: a key and three texts.
// Only this file knows how the kinds map to that form. A new kind needs a feature level, because earlier versions
// would read it as the binding of a queue.

import { chosenNameOf, inHostOf } from '@lockstep/kernel';
import type { Declaration } from './declarations.ts';

/** The texts of an encoded declaration. They have these meanings only for a binding. */
export interface DeclarationTexts {
  readonly topic: string;
  readonly selector: string;
  readonly notFrom: string;
}

export interface EncodedDeclaration extends DeclarationTexts {
  /** Identifies the declaration. It is the queue's name if the declaration defines the queue. */
  readonly key: string;
}

// Keys with these prefixes are not names of queues.
const ownerPrefix = '/owner/';
const collectorPrefix = '/collector/';
const expiryPrefix = '/expiry/';
const streamPrefix = '/stream/';
const temporaryPrefix = '/temporary/';
const auxiliaryPrefixes = [ownerPrefix, collectorPrefix, expiryPrefix, streamPrefix, temporaryPrefix];

// These names take the place of the topic. No client can send to them.
const exclusive = '/exclusive/';
const exclusiveAutoDelete = '/exclusive-auto-delete/';
const autoDelete = '/auto-delete/';

/**
 * Is appended to the topic of a stream with `hasTopicLimits`. Version 0.4.0 stores a stream's topic without using it,
 * so the mark does no harm there. No topic has a line feed.
 */
const topicLimitsMark = '\nlimited';

export function encodeDeclaration(declaration: Declaration): EncodedDeclaration {
  const { queue } = declaration;
  switch (declaration.kind) {
    case 'binding':
      return { key: queue, topic: declaration.topic, selector: declaration.selector, notFrom: declaration.notFrom };
    case 'exclusive': {
      const topic = declaration.isAutoDelete ? exclusiveAutoDelete : exclusive;
      return { key: queue, topic, selector: '', notFrom: declaration.owner };
    }
    case 'auto-delete':
      return { key: queue, topic: autoDelete, selector: '', notFrom: '' };
    case 'collector': {
      // No queue or topic has a line feed in its name.
      const { topic, selector, timeToLiveMs } = declaration;
      const notFrom = String(timeToLiveMs ?? '');
      return { key: `${collectorPrefix}${queue}\n${topic}\n${selector}`, topic, selector, notFrom };
    }
    case 'expiry':
      return { key: expiryKey(queue), topic: expiryPrefix, selector: '', notFrom: String(declaration.unusedMs) };
    case 'stream': {
      const notFrom = `${declaration.ageMs} ${declaration.bytesMax} ${declaration.isByPolicy}`;
      const selector = declaration.topic + (declaration.hasTopicLimits ? topicLimitsMark : '');
      return { key: streamKey(queue), topic: streamPrefix, selector, notFrom };
    }
    case 'durable-owner': {
      const login = toWellFormed(declaration.login);
      const selector = declaration.groups === undefined ? '' : JSON.stringify(declaration.groups);
      return { key: ownerPrefix + encodeURIComponent(login) + queue, topic: queue, selector, notFrom: login };
    }
    case 'temporary': {
      const login = toWellFormed(declaration.login);
      const key = temporaryKey(login, inHostOf(queue, chosenNameOf(queue) ?? ''));
      return { key, topic: temporaryPrefix, selector: queue, notFrom: `${declaration.owner}\n${login}` };
    }
  }
}

/** Never fails, and loses nothing: texts that no other kind produces are a binding. */
export function decodeDeclaration(key: string, texts: DeclarationTexts): Declaration {
  const { topic, selector, notFrom } = texts;
  const other = decodeOtherKind(key, texts);
  if (other !== null && isSameEncoding(encodeDeclaration(other), { key, topic, selector, notFrom })) return other;
  return { kind: 'binding', queue: key, topic, selector, notFrom };
}

function decodeOtherKind(key: string, { topic, selector, notFrom }: DeclarationTexts): Declaration | null {
  if (key.startsWith(ownerPrefix)) {
    const groups = decodeGroups(selector);
    return { kind: 'durable-owner', queue: topic, login: notFrom, ...(groups && { groups }) };
  }
  if (key.startsWith(temporaryPrefix)) {
    const end = notFrom.indexOf('\n');
    return { kind: 'temporary', queue: selector, owner: notFrom.slice(0, end), login: notFrom.slice(end + 1) };
  }
  if (key.startsWith(collectorPrefix)) {
    const queue = key.slice(collectorPrefix.length, key.indexOf('\n'));
    const timeToLiveMs = Number(notFrom);
    return { kind: 'collector', queue, topic, selector, ...(timeToLiveMs > 0 && { timeToLiveMs }) };
  }
  if (key.startsWith(expiryPrefix))
    return { kind: 'expiry', queue: key.slice(expiryPrefix.length), unusedMs: Number(notFrom) };
  if (key.startsWith(streamPrefix)) {
    const [ageMs, bytesMax, isByPolicy] = notFrom.split(' ');
    const limits = { ageMs: Number(ageMs), bytesMax: Number(bytesMax) };
    return {
      kind: 'stream',
      queue: key.slice(streamPrefix.length),
      ...limits,
      isByPolicy: isByPolicy === 'true',
      topic: selector.replace(topicLimitsMark, ''),
      ...(selector.endsWith(topicLimitsMark) && { hasTopicLimits: true }),
    };
  }
  if (topic === exclusive || topic === exclusiveAutoDelete)
    return { kind: 'exclusive', queue: key, owner: notFrom, isAutoDelete: topic === exclusiveAutoDelete };
  return topic === autoDelete ? { kind: 'auto-delete', queue: key } : null;
}

/** Null: the text is not a list of groups. */
function decodeGroups(text: string): readonly string[] | null {
  if (text === '') return null;
  try {
    const groups: unknown = JSON.parse(text);
    return Array.isArray(groups) && groups.every((group) => typeof group === 'string') ? groups : null;
  } catch {
    return null;
  }
}

export function isSameDeclaration(one: Declaration, other: Declaration): boolean {
  // The full name in a claim counts only if the destination is new.
  if (one.kind === 'temporary' && other.kind === 'temporary')
    return one.owner === other.owner && declarationKey(one) === declarationKey(other);
  return isSameEncoding(encodeDeclaration(one), encodeDeclaration(other));
}

function isSameEncoding(one: EncodedDeclaration, other: EncodedDeclaration): boolean {
  return (
    one.key === other.key &&
    one.topic === other.topic &&
    one.selector === other.selector &&
    one.notFrom === other.notFrom
  );
}

export function declarationKey(declaration: Declaration): string {
  return encodeDeclaration(declaration).key;
}

export function expiryKey(queue: string): string {
  return expiryPrefix + queue;
}

export function streamKey(queue: string): string {
  return streamPrefix + queue;
}

/** JSON can hold half a surrogate pair, for which `encodeURIComponent` throws. UTF-8 stores it as U+FFFD too. */
function toWellFormed(login: string): string {
  return login.replace(/\p{Surrogate}/gu, '\ufffd');
}

/** `chosen`: the chosen name, in its virtual host. The login is part of the key, so no user can take another's names. */
export function temporaryKey(login: string, chosen: string): string {
  return temporaryPrefix + encodeURIComponent(toWellFormed(login)) + chosen;
}

/** True for the key of a declaration that does not define its queue. Such a key is not a destination. */
export function isAuxiliaryKey(name: string): boolean {
  return auxiliaryPrefixes.some((prefix) => name.startsWith(prefix));
}

/**
 * Returns the name that `ReplicatedLinkState.endedTopics` gets when the declaration is removed. Every kind of
 * declaration has such a name, because snapshots contain the list. Links ignore the names that are not topics.
 */
export function endedTopicOf(declaration: Declaration): string {
  return encodeDeclaration(declaration).topic;
}
