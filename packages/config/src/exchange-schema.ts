import { DestinationPattern } from '@lockstep/core';
import {
  bareName,
  bareNameBytesMax,
  builtInExchanges,
  coversExchange,
  defaultHost,
  ExchangeNames,
  exchangesByHost,
  exchangeTypes,
  hasHostMark,
  isExchangePattern,
  isNamedTopic,
  parseExchangeAddress,
  patternOfKey,
  reservedTopicPrefixes,
  rootOfEntry,
  topicExchange,
  topicWithParents,
  withDefaultKind,
} from '@lockstep/kernel';
import type { ExchangeEntry, LinkedExchange } from '@lockstep/kernel';

import { quoteValue } from './config-error.ts';
import type { Finding } from './config-error.ts';
import { choiceKey, sectionKey, textKey, textOrNumberKey, valueKey } from './leaves.ts';
import { entryHostKey, forEachHost } from './host-schema.ts';

const nameAllowed = 'a name without commas, such as chat; a * at its end stands for any text';
const topicAllowed = 'a topic without wildcards, such as /topic/chat';

function isPlainTopic(name: string): boolean {
  const bare = bareName(name);
  const hasPlainLevels = bare.split('.').every((level) => !/^[*#>]?$|[,\p{Cc}]/u.test(level));
  return isNamedTopic(name) && !hasHostMark(name) && hasPlainLevels && Buffer.byteLength(bare) <= bareNameBytesMax;
}

export const exchangeKey = sectionKey('', {
  host: entryHostKey,
  name: valueKey(
    textOrNumberKey(nameAllowed),
    nameAllowed,
    'NAME in `/exchange/NAME/KEY`. With a `*` at its end, the entry covers all exchanges that begin with the rest.',
    (given) => (/^[^,\p{Cc}]{1,255}$/u.test(String(given)) ? String(given) : undefined),
  ),
  type: choiceKey(
    exchangeTypes,
    'Which messages a subscriber gets. `topic`: those whose key matches, with `*` and `#` as wildcards. `direct`: those with the same key. `fanout` and `headers`: all.',
  ),
  topic: valueKey(
    textKey(topicAllowed),
    topicAllowed,
    'The key KEY is the topic with this name and `.KEY`. If `name` has a `*`, the name of the exchange is a level between the two. Default: `/topic/NAME`.',
    (given) => [withDefaultKind('topic', String(given))].find(isPlainTopic),
  ).optional(),
});

interface Values {
  readonly exchanges?: readonly ExchangeEntry[] | undefined;
  readonly links?:
    | readonly { readonly peer: string; readonly localHost?: string | undefined; readonly include: readonly string[] }[]
    | undefined;
}

const reservedTopics = reservedTopicPrefixes.map((prefix) => prefix.slice(0, -1));
const remedy = 'give this entry another `topic`';

/** Returns why an entry is invalid by itself, regardless of the other entries; null if it is valid. */
function explainEntry(entry: ExchangeEntry): string | null {
  const { name, type, topic } = entry;
  if (name === topicExchange) return 'is built in: its keys are the topics themselves, so remove this entry';
  const builtInType = builtInExchanges.get(name);
  if (builtInType !== undefined && type !== builtInType) return `must have \`type: ${builtInType}\`, as in RabbitMQ`;
  if (builtInType !== undefined && topic === undefined) return null;
  const root = rootOfEntry(entry);
  if (root !== null && !isPlainTopic(root)) return `is not a valid name for a topic: ${remedy}`;
  const own = new ExchangeNames([entry]);
  const reserved = reservedTopics.find((one) =>
    root === null ? own.ofTopic(one) !== undefined : topicWithParents(root)[0] === one,
  );
  return reserved === undefined ? null : `would use topics below ${reserved}, which are reserved: ${remedy}`;
}

/** No two exchanges of a host may share a topic, because the subscribers of one would get the messages of the other. */
export function checkExchanges({ exchanges = [] }: Values): Finding[] {
  return [...new Map(forEachHost(exchanges, checkExchangesOfHost).map((one) => [one.path[1], one])).values()];
}

function checkExchangesOfHost(exchanges: readonly ExchangeEntry[], placeOf: (index: number) => number): Finding[] {
  const names = new ExchangeNames(exchanges);
  const patterns: ExchangeEntry[] = [];
  const earlierNames = new Set<string>();
  const roots = new Map(exchanges.toReversed().map((entry) => [rootOfEntry(entry), entry]));
  const explainOverlap = (entry: ExchangeEntry): string | null => {
    const root = rootOfEntry(entry);
    if (root === null) return null;
    const parents = topicWithParents(root);
    const owner = names.ofTopic(parents[0]!);
    const others = [...parents.map((parent) => roots.get(parent)), owner && names.entryOf(owner.name)];
    const other = others.find((one) => one !== undefined && one !== entry);
    return other === undefined ? null : `would share the topic ${root} with ${quoteValue(other.name)}: ${remedy}`;
  };
  const explainHidden = ({ name }: ExchangeEntry): string | null => {
    if (earlierNames.has(name)) return 'is already the name of another exchange';
    const wider = patterns.find((one) => coversExchange(one.name, name));
    return wider === undefined
      ? null
      : `never applies, because ${quoteValue(wider.name)} comes first: put this entry before it`;
  };
  return exchanges.flatMap((entry, index) => {
    const allowed = explainHidden(entry) ?? explainEntry(entry) ?? explainOverlap(entry);
    earlierNames.add(entry.name);
    if (isExchangePattern(entry.name)) patterns.push(entry);
    return allowed === null
      ? []
      : [{ path: ['exchanges', placeOf(index), 'name'], given: quoteValue(entry.name), allowed }];
  });
}

/** Null: the text is not a valid address of one of these exchanges. */
export function toLinkedExchange(address: string, names: ExchangeNames): LinkedExchange | null {
  const { name = '', key = null } = parseExchangeAddress(address) ?? {};
  const exchange = names.find(name);
  if (exchange === undefined || key === null || /[,\p{Cc}]/u.test(address)) return null;
  const pattern = patternOfKey(exchange, key);
  return DestinationPattern.parse(pattern) === undefined ? null : { address, exchange, pattern };
}

/** Checks the exchanges in `include` of the links with `peer: stomp`. */
export function checkLinkedExchanges({ exchanges = [], links = [] }: Values): Finding[] {
  const byHost = exchangesByHost(exchanges);
  const explain = (address: string, include: readonly string[], names: ExchangeNames): string | null => {
    const name = parseExchangeAddress(address)?.name;
    if (name === undefined) return null;
    if (name === topicExchange) return 'must be written as /topic/KEY';
    if (names.find(name) === undefined)
      return 'needs an entry for its exchange in `exchanges`, in the same file or settings';
    const linked = toLinkedExchange(address, names);
    if (linked === null) return 'must have a key without commas and empty levels, and with %2F for a slash';
    const pattern = DestinationPattern.parse(linked.pattern)!;
    const other = include.find(
      (one) => one !== address && pattern.overlaps(toLinkedExchange(one, names)?.pattern ?? one),
    );
    return other === undefined ? null : `overlaps ${other}, so messages would arrive twice: keep one of them`;
  };
  return links.flatMap(({ peer, include, localHost = defaultHost }, index) =>
    include.flatMap((address, i) => {
      const allowed = peer === 'stomp' ? explain(address, include, byHost.of(localHost)) : null;
      return allowed === null ? [] : [{ path: ['links', index, 'include', i], given: quoteValue(address), allowed }];
    }),
  );
}
