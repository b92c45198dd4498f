import { DestinationIndex, DestinationPattern, hasWildcard, LinkFilter, parsePolicyPattern } from '@lockstep/core';
import {
  aliasTargetOf,
  allVirtualTopics,
  bareName,
  consumerPrefix,
  defaultHost,
  everyHost,
  exchangesByHost,
  isConsumerQueue,
  isForwardQueue,
  isNamedQueue,
  parseExchangeAddress,
  queueNamed,
  topicNamed,
  virtualTopicOf,
  virtualTopicPrefix,
  virtualTopicQueueName,
} from '@lockstep/kernel';
import { hasLogins, isRabbitMqHash, isRuleOfBroker, USER_PLACEHOLDER } from '@lockstep/security';
import { isSubscribableName } from '@lockstep/stomp-server';

import { formatProblem, placeFindings } from './config-error.ts';
import type { ConfigPath, Finding } from './config-error.ts';
import { explainUnmatched } from './entry-names.ts';
import { wronglyEncoded } from './odd-characters.ts';
import type { LinkValues } from './link-schema.ts';
import type { ConfigValues } from './schema.ts';
import { getIn } from './sources.ts';
import type { MergedSources } from './sources.ts';
import { findUnusedKeys } from './unused-policy-keys.ts';
import type { YamlFile } from './yaml-file.ts';
import { forEachHost } from './host-schema.ts';

/** Returns warnings about valid settings that are probably mistakes, one line each. */
export function findWarnings(file: YamlFile | null, values: ConfigValues, merged: MergedSources): readonly string[] {
  const listsFanout = values.exchanges?.some(({ name }) => name === 'amq.fanout') === true;
  const exchanges = exchangesByHost(values.exchanges ?? []);
  const warnings: Finding[] = listPatterns(values).flatMap(({ path, pattern, host = defaultHost, link }) => {
    const isGlob = path[0] === 'destinations' && values.destinations?.[Number(path[1])]?.glob === true;
    const isOfLink = path[0] === 'links' && path[2] === 'include' && values.links?.[Number(path[1])]?.peer === 'stomp';
    if (isOfLink && parseExchangeAddress(pattern) !== null) return [];
    const allowed =
      (listsFanout ? explainFanout(pattern) : null) ??
      explainUnmatched(pattern, String(path[0]), exchanges.of(host)) ??
      (isGlob ? null : explainLiteralWildcards(pattern, path[0] === 'destinations' && path[2] === 'match')) ??
      (link === undefined ? null : explainDrain(link, pattern));
    return allowed === null ? [] : [{ path, given: `'${pattern}'`, allowed }];
  });
  for (const key of ['permissions', 'destinations'] as const) {
    for (const { index, match, reason } of findCoveredEntries(values[key] ?? [])) {
      // The first entry for the whole broker names the broker's administrators, so it has an effect even if an earlier
      // entry matches all its destinations.
      if (key === 'permissions' && index === values.permissions!.findIndex(isRuleOfBroker)) continue;
      // An entry that only sets `topics` has an effect even if an earlier entry covers it, because that key counts in
      // every matching entry.
      const written = Object.keys(getIn(merged.values, [key, index]) ?? {});
      if (written.includes('topics') && written.every((one) => /^(?:host|match|topics|selector)$/.test(one))) continue;
      const path = [key, index, 'match'];
      warnings.push({ path, given: `'${match}'`, allowed: reason });
    }
  }
  warnings.push(...findPlainPlaceholders(values), ...findUnusedIdleTimes(values));
  warnings.push(...findUnreachableQueues(values), ...findLoneAliasStreams(values), ...findUnusedKeys(values, merged));
  const weakHashes = describeRabbitMqHashes(values.users ?? []);
  if (weakHashes !== null) warnings.push({ path: ['users'], given: '', allowed: weakHashes });
  for (const { path } of wronglyEncoded(file?.scalars ?? [])) {
    const allowed = 'contains characters that are not UTF-8 and cannot be read: save the file as UTF-8';
    warnings.push({ path, given: '', allowed });
  }
  for (const key of (['ldap', 'oidc'] as const).filter((one) => values[one] !== undefined)) {
    const allowed = 'without `permissions`, each of its users can do everything, also administer the broker';
    if (values.permissions === undefined) warnings.push({ path: [key], given: '', allowed });
  }
  if (values.virtualHosts !== undefined && values.permissions === undefined && hasLogins(values)) {
    const allowed = 'without `permissions`, each user administers the broker, and can give itself access to every host';
    warnings.push({ path: ['virtualHosts'], given: '', allowed });
  }
  if (values.restricted !== undefined && !hasLogins(values) && file?.name !== '/dev/null') {
    const allowed = 'has no effect while the broker has no users: add `users`, `ldap` or `oidc`';
    warnings.push({ path: ['restricted'], given: '', allowed });
  }
  const problems = placeFindings(warnings, (path) => merged.origin(path));
  // `/dev/null` is the usual way to name no file.
  if (file !== null && Object.keys(file.values).length === 0 && file.name !== '/dev/null') {
    const allowed = 'the file has no settings: the node uses the defaults, without users';
    problems.push({ where: file.name, key: '', given: null, allowed });
  }
  return problems.map(formatProblem);
}

/** Finds entries in which `deleteIdle` and `deleteIdleQueues` have no effect without each other. */
function findUnusedIdleTimes({ destinations = [] }: ConfigValues): Finding[] {
  const virtualQueues = DestinationPattern.parse(virtualTopicQueueName('*', allVirtualTopics))!;
  return destinations.flatMap(({ match, glob, deleteIdle, deleteIdleQueues, stream }, index) => {
    // `findUnusedKeys` names these.
    if (stream && isNamedQueue(match)) return [];
    const isPlain = isNamedQueue(match) && (glob === true ? !isConsumerQueue(match) : !virtualQueues.overlaps(match));
    if (deleteIdleQueues ? deleteIdle > 0 : deleteIdle === 0 || !isPlain) return [];
    const path = ['destinations', index, deleteIdleQueues ? 'deleteIdleQueues' : 'deleteIdle'];
    const allowed = deleteIdleQueues
      ? 'has no effect without a time: set `deleteIdle`'
      : 'has no effect on plain queues: add `deleteIdleQueues: true` to delete them with their messages';
    return [{ path, given: '', allowed }];
  });
}

function findUnreachableQueues({ destinations = [] }: ConfigValues): Finding[] {
  return destinations.flatMap(({ deadLetterQueue }, index) => {
    if (isSubscribableName(deadLetterQueue)) return [];
    const path = ['destinations', index, 'deadLetterQueue'];
    const allowed = 'no client can subscribe to this name: remove its options or its level #';
    return [{ path, given: `'${deadLetterQueue}'`, allowed }];
  });
}

/**
 * Finds entries that make `A::A` a stream, but not `A`. `A::A` is Artemis' qualified name for the queue `A`. Such an
 * entry is not an error, because clients may use only the qualified name.
 */
function findLoneAliasStreams({ destinations = [] }: ConfigValues): Finding[] {
  return forEachHost(destinations, (ofHost, placeOf, host) =>
    ofHost.flatMap(({ host: own = defaultHost, match, stream }, index) => {
      const queue = stream === true && own === host ? aliasTargetOf(match) : null;
      if (queue === null) return [];
      if (ofHost.find((one) => parsePolicyPattern(one.match, one.glob === true)?.covers(queue))?.stream) return [];
      const path = ['destinations', placeOf(index), 'match'];
      const allowed = `the consumers of an ordinary queue ${queue} get nothing from this stream: set \`stream: true\` for both names, or for neither`;
      return [{ path, given: `'${match}'`, allowed }];
    }),
  );
}

/** How other keys and other products write the name of the user. */
const namePlaceholder = /\$?\{(?:user(?:_?name)?|name|login|sub|dn|0)\}|%[su]\b/i;

/** Finds placeholders for the user in places where the broker does not replace them. */
function findPlainPlaceholders({ permissions = [], ldap }: ConfigValues): Finding[] {
  const check = (path: ConfigPath, text: string, remedy: string): Finding[] => {
    const found = namePlaceholder.exec(text)?.[0];
    if (found === undefined) return [];
    return [{ path, given: '', allowed: `${found} is plain text: ${remedy}` }];
  };
  const inMatch = `a pattern can name the user only as ${USER_PLACEHOLDER}, which must be a whole level`;
  const inFilter = 'remove this condition, because the node itself compares the login with `userAttribute`';
  return [
    ...permissions.flatMap(({ match }, i) =>
      check(['permissions', i, 'match'], match.replaceAll(USER_PLACEHOLDER, ''), inMatch),
    ),
    ...check(['ldap', 'userFilter'], ldap?.userFilter ?? '', inFilter),
  ];
}

/** An entry of `permissions` or `destinations` that never applies. */
interface CoveredEntry {
  readonly index: number;
  readonly match: string;
  /** Names the earlier entry and the remedy. */
  readonly reason: string;
}

/**
 * Finds the entries that never apply, because an earlier entry matches all of their destinations. An entry for all
 * hosts is also reported if a wider entry of one host hides it in that host. It is not reported if the host's entry has
 * the same pattern, because that entry is meant to replace it.
 */
export function findCoveredEntries(entries: readonly PatternEntry[]): readonly CoveredEntry[] {
  const found = forEachHost(entries, (ofHost, placeOf, host) =>
    findCoveredInHost(ofHost).flatMap(({ index, wider }) => {
      const { host: own = defaultHost, match } = ofHost[index]!;
      if (own !== host && wider === match) return [];
      const place = own === host ? '' : host === defaultHost ? ' in the default host' : ` in host ${host}`;
      const remedy = wider === match ? 'merge the two entries' : 'put this entry before it';
      const reason = `never applies${place}, because only the first matching entry counts and '${wider}' comes first: ${remedy}`;
      return [{ index: placeOf(index), match, reason, host }];
    }),
  );
  const hiddenEverywhere = new Set(found.flatMap(({ index, host }) => (host === everyHost ? [index] : [])));
  return found.filter(({ index, host }) => host === everyHost || !hiddenEverywhere.has(index));
}

interface PatternEntry {
  readonly host?: string | undefined;
  readonly match: string;
  readonly glob?: boolean;
}

function findCoveredInHost(entries: readonly PatternEntry[]): readonly { index: number; wider: string }[] {
  const earlier = new DestinationIndex<string>();
  const covered: { index: number; wider: string }[] = [];
  const globs: string[] = [];
  let hasCatchAll = false;
  for (const [index, { match: written, glob = false }] of entries.entries()) {
    // No pattern matches a forward queue, so no earlier entry can cover it.
    if (isForwardQueue(written)) continue;
    // The narrowest pattern of whole levels that includes the glob.
    const match = glob ? written.replace(/^(\/[^/]*\/(?:[^*?]*\.)?)[^.]*[*?].*/s, '$1>') : written;
    // The index treats the wildcards in `match` as ordinary levels, so it also finds entries that do not cover `match`.
    const wider = hasCatchAll
      ? '>'
      : ([...earlier.find(match)].find((one) => DestinationPattern.parse(one)?.covers(match)) ??
        globs.find((one) => !hasWildcard(match) && parsePolicyPattern(one, true)?.covers(match)));
    if (wider !== undefined) covered.push({ index, wider });
    else if (glob) globs.push(written);
    else if (match === '>') hasCatchAll = true;
    else earlier.add(match, match);
  }
  return covered;
}

/** Returns a warning that names the users whose hash comes from RabbitMQ, or null. */
export function describeRabbitMqHashes(
  users: readonly { readonly name: string; readonly password?: string | null | undefined }[],
): string | null {
  const names = users.filter(({ password }) => isRabbitMqHash(password)).map(({ name }) => name);
  if (names.length === 0) return null;
  return `RabbitMQ's password hashes are weaker than scrypt: set the password again for ${names.join(', ')}`;
}

interface PlacedPattern {
  readonly path: ConfigPath;
  readonly pattern: string;
  readonly host?: string | undefined;
  /** The link that drains the queues of this pattern. */
  readonly link?: LinkValues;
}

/** Returns the patterns of all permissions, policies and links. */
export function listPatterns({ permissions, destinations, links }: ConfigValues): readonly PlacedPattern[] {
  const matches = (key: string, entries: readonly PatternEntry[] | undefined): PlacedPattern[] =>
    (entries ?? []).map(({ match, host }, i) => ({ path: [key, i, 'match'], pattern: match, host }));
  const ofLinks = (links ?? []).flatMap((link, i) =>
    (['include', 'exclude', 'static', 'drain'] as const).flatMap((key) =>
      link[key].map((pattern, j) => ({
        path: ['links', i, key, j],
        pattern,
        host: link.localHost,
        ...(key === 'drain' && { link }),
      })),
    ),
  );
  const collected = (destinations ?? []).flatMap(({ topics = [] }, i) =>
    topics.map((pattern, j) => ({ path: ['destinations', i, 'topics', j], pattern })),
  );
  return [...matches('permissions', permissions), ...matches('destinations', destinations), ...collected, ...ofLinks];
}

/** Returns a warning about wildcards that match only themselves, or null. */
function explainLiteralWildcards(pattern: string, isOfPolicy: boolean): string | null {
  const levels = bareName(pattern).split('.');
  if (!levels.some((level) => level.length > 1 && /[*>]/.test(level))) return null;
  const remedy = isOfPolicy ? ', or if the entry has `glob: true`' : '';
  return `matches only a destination with exactly this name: * and > are wildcards only if they are a whole level, as in /queue/orders.* or /queue/orders.>${remedy}`;
}

/**
 * Warns of the pattern `/topic/amq.fanout`. The caller asks only if `exchanges` lists amq.fanout. While the exchange is
 * not listed, all its messages go to that one topic. Once it is listed, a message with a key goes to
 * `/topic/amq.fanout.KEY`, which a pattern from before the change does not match.
 */
function explainFanout(pattern: string): string | null {
  if (pattern !== topicNamed('amq.fanout')) return null;
  return `matches only messages without a key, because \`exchanges\` lists amq.fanout: write ${pattern}.>`;
}

/** Returns a warning if the messages of ActiveMQ's virtual topics would arrive more than once, or null. */
function explainDrain({ peer, include, exclude }: LinkValues, queue: string): string | null {
  if (peer !== 'activemq') return null;
  if (queue.startsWith(queueNamed(consumerPrefix('*')))) {
    return 'ActiveMQ creates a queue with exactly this name, which gets a copy of each message: list each queue, or use /queue/>';
  }
  const anyConsumerQueue = virtualTopicQueueName('A', topicNamed(`${virtualTopicPrefix}A`));
  const drainsAll = DestinationPattern.parse(queue)?.covers(anyConsumerQueue) === true;
  const topic = virtualTopicOf(queue) ?? (drainsAll ? allVirtualTopics : null);
  if (topic === null || !new LinkFilter({ include, exclude }).passes(topic)) return null;
  return `messages of virtual topics arrive twice, from their queues and over the topic: add ${topic} to \`exclude\``;
}
