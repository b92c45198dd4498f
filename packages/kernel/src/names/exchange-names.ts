// RabbitMQ's exchanges as topics: the key `KEY` of an exchange is the topic `TOPIC.KEY`.
import { bareName, isNamedTopic, topicNamed } from './destination-name.ts';
import { ByHost } from './virtual-hosts.ts';

export const exchangeTypes = ['topic', 'direct', 'fanout', 'headers'] as const;
export type ExchangeType = (typeof exchangeTypes)[number];

/** An entry of `exchanges` in the settings. */
export interface ExchangeEntry {
  /** Its virtual host; absent: the default one. */
  readonly host?: string | undefined;
  /** With a `*` at its end, it covers all names that begin with the rest. */
  readonly name: string;
  readonly type: ExchangeType;
  /** Absent: `/topic/NAME`. If the name has a `*`, each exchange is a level below this topic. */
  readonly topic?: string | undefined;
}

export interface Exchange {
  readonly name: string;
  readonly type: ExchangeType;
  /** The topic of the empty key. The topics of all other keys lie below this topic. */
  readonly topic: string;
}

/** An entry of a link's `include` that names an exchange of the other broker. */
export interface LinkedExchange {
  /** As the other broker knows it: `/exchange/NAME/KEY`. */
  readonly address: string;
  readonly exchange: Exchange;
  /** Its topics here: a name or a pattern. */
  readonly pattern: string;
}

/** The exchanges that every RabbitMQ has. */
export const builtInExchanges: ReadonlyMap<string, ExchangeType> = new Map([
  ['amq.topic', 'topic'],
  ['amq.direct', 'direct'],
  ['amq.fanout', 'fanout'],
  ['amq.headers', 'headers'],
  ['amq.match', 'headers'],
]);

/** The exchange whose keys are the topics themselves. The settings cannot list it. */
export const topicExchange = 'amq.topic';

const prefix = '/exchange/';

/** True if a destination, or one of several, may be the address of an exchange. */
export function mentionsExchange(written: string): boolean {
  return written.includes(prefix);
}

export interface ExchangeAddress {
  readonly name: string;
  /** Null: it has a slash that is not written as `%2F`, which RabbitMQ refuses. */
  readonly key: string | null;
}

/** Parses `/exchange/NAME/KEY`, in which the key is optional. Null: the text has another prefix. */
export function parseExchangeAddress(text: string): ExchangeAddress | null {
  if (!text.startsWith(prefix)) return null;
  const parts = text.slice(prefix.length).split('/');
  const [name = '', key = ''] = parts.map((part) => part.replaceAll('%2F', '/'));
  return { name, key: parts.length > 2 ? null : key };
}

/** The reverse of `parseExchangeAddress`. */
export function exchangeAddress(name: string, key: string): string {
  return prefix + (key === '' ? [name] : [name, key]).map((part) => part.replaceAll('/', '%2F')).join('/');
}

/**
 * Makes a routing key literal: a level that is a wildcard gets a `_` in front. A level that already has this form gets
 * one more `_`, so that different keys stay different: `*` becomes `_*`, and `_*` becomes `__*`.
 */
export function escapeWildcards(key: string): string {
  return key.replace(/(?<=^|\.)_*[*#>](?=\.|$)/g, '_$&');
}

/** Converts the binding key of a topic exchange, in which `*` and `#` are wildcards, into the levels of a pattern. */
export function toPatternLevels(key: string): string {
  return escapeWildcards(key).replace(/(?<=^|\.)_([*#])(?=\.|$)/g, (_level, sign) => (sign === '#' ? '>' : '*'));
}

/** Returns the topic of a message with this routing key. */
export function topicOfKey({ topic }: Exchange, key: string): string {
  return key === '' ? topic : `${topic}.${escapeWildcards(key)}`;
}

/** Returns the topic or pattern of a subscription with this binding key. */
export function patternOfKey(exchange: Exchange, key: string): string {
  const { type, topic } = exchange;
  if (type === 'fanout' || type === 'headers') return `${topic}.>`;
  return type === 'direct' || key === '' ? topicOfKey(exchange, key) : `${topic}.${toPatternLevels(key)}`;
}

/** Returns the address under which a message of the topic was sent; null: the topic is not one of this exchange. */
export function addressOfTopic({ name, topic: root }: Exchange, topic: string): string | null {
  if (!topic.startsWith(root) || (topic.length > root.length && topic[root.length] !== '.')) return null;
  return exchangeAddress(name, topic.slice(root.length + 1).replace(/(?<=^|\.)_(?=_*[*#>](?:\.|$))/g, ''));
}

/** Returns the topic and those above it, the shortest first. */
export function topicWithParents(topic: string): readonly string[] {
  const levels = bareName(topic).split('.');
  return levels.map((_level, i) => topicNamed(levels.slice(0, i + 1).join('.')));
}

export function isExchangePattern(name: string): boolean {
  return name.endsWith('*');
}

/** True if the name of an entry covers that of an exchange, or that of another entry. */
export function coversExchange(entryName: string, name: string): boolean {
  return isExchangePattern(entryName)
    ? !builtInExchanges.has(name) && name.startsWith(entryName.slice(0, -1))
    : entryName === name;
}

/** Returns the topic below which all topics of an entry lie; null: each of its exchanges has a first level of its own. */
export function rootOfEntry({ name, topic }: ExchangeEntry): string | null {
  return topic ?? (isExchangePattern(name) ? null : topicNamed(name));
}

/** Makes a name one level. Different names give different levels. */
function toLevel(name: string): string {
  return escapeWildcards(name.replace(/_(?=2e|5f)/g, '_5f').replaceAll('.', '_2e'));
}

function fromLevel(level: string): string {
  return level.replace(/^_(?=_*[*#>]$)/, '').replace(/_2e|_5f/g, (found) => (found === '_2e' ? '.' : '_'));
}

/** The exchanges that the settings declare. It never changes: other settings get another instance. */
export class ExchangeNames {
  static readonly none: ExchangeNames = new ExchangeNames([]);
  readonly entries: readonly ExchangeEntry[];
  readonly #byName = new Map<string, ExchangeEntry>();
  readonly #byRoot = new Map<string, ExchangeEntry>();
  readonly #patterns: readonly ExchangeEntry[];

  /** No entry may cover the name of a later one. */
  constructor(entries: readonly ExchangeEntry[]) {
    this.entries = entries;
    this.#patterns = entries.filter(({ name }) => isExchangePattern(name));
    for (const entry of entries) {
      const root = rootOfEntry(entry);
      if (root !== null) this.#byRoot.set(root, entry);
      if (!isExchangePattern(entry.name)) this.#byName.set(entry.name, entry);
    }
  }

  entryOf(name: string): ExchangeEntry | undefined {
    return name === ''
      ? undefined
      : (this.#byName.get(name) ?? this.#patterns.find((entry) => coversExchange(entry.name, name)));
  }

  find(name: string): Exchange | undefined {
    const entry = this.entryOf(name);
    if (entry === undefined) return undefined;
    const { type, topic } = entry;
    if (!isExchangePattern(entry.name)) return { name, type, topic: topic ?? topicNamed(name) };
    return { name, type, topic: topic === undefined ? topicNamed(toLevel(name)) : `${topic}.${toLevel(name)}` };
  }

  /** Returns the exchange to which a topic or a pattern belongs. If entries overlap, it is the one nearest the top. */
  ofTopic(topic: string): Exchange | undefined {
    if (!isNamedTopic(topic)) return undefined;
    for (const candidate of topicWithParents(topic)) {
      const lastLevel = bareName(candidate).split('.').at(-1)!;
      for (const name of [fromLevel(lastLevel), this.#byRoot.get(candidate)?.name ?? '']) {
        const exchange = this.find(name);
        if (exchange?.topic === candidate) return exchange;
      }
    }
    return undefined;
  }
}

/** The exchanges of each virtual host. Their topics are plain names. */
export function exchangesByHost(entries: readonly ExchangeEntry[]): ByHost<ExchangeEntry, ExchangeNames> {
  return new ByHost(entries, (ofHost) => new ExchangeNames(ofHost));
}
