import { exchangeKey } from '@lockstep/config';
import { intersectPatterns, parseSelector, Selector } from '@lockstep/core';
import {
  allTopics,
  bareName,
  builtInExchanges,
  isExchangePattern,
  topicExchange,
  toPatternLevels,
  escapeWildcards,
  exchangeAddress,
  reservedTopicPrefixes,
  topicNamed,
} from '@lockstep/kernel';
import type { ExchangeEntry } from '@lockstep/kernel';
import { collectTopics, freeName } from '../converted-broker.ts';
import type { ConvertedBroker } from '../converted-broker.ts';
import { covers, isPattern } from '../patterns.ts';
import type { Verdict } from '../report.ts';
import { fieldsOf, isSubscriberQueue, textOf, toQueue } from './definitions.ts';
import type { Definition, Definitions } from './definitions.ts';

/** Limits the bindings that `#routes` follows, because bindings between exchanges can form a huge number of paths. */
const routesMax = 10_000;

/** An exchange of RabbitMQ. In Lockstep, it becomes the topics that begin with `prefix`. */
export interface ConvertedExchange {
  readonly name: string;
  readonly type: string;
  /** A message's topic is this prefix followed by the routing key, such as `/topic/chat.` and `room1`. */
  readonly prefix: string;
  /** Whether clients cannot publish to it. */
  readonly isInternal: boolean;
}

/**
 * A chain of bindings from an exchange to a queue, with the conditions that a message must meet to pass all of them.
 */
interface Route {
  readonly queue: string;
  /** The routing keys, as a pattern that begins with `/topic/`. */
  readonly keys: string;
  readonly selectors: readonly string[];
}

const ANY_KEY = allTopics;
/** Stands for the empty routing key, which is not a level. */
const EMPTY_KEY = topicNamed(' ');

/** Returns the topic of a routing key that has no wildcards. */
function literalKey(key: string): string {
  return key === '' ? EMPTY_KEY : topicNamed(escapeWildcards(key));
}

/**
 * Returns the entry of `exchanges` that lets clients keep using `/exchange/NAME/KEY`; null if the exchange cannot have
 * an entry.
 */
function toEntry({ name, type, prefix, isInternal }: ConvertedExchange): ExchangeEntry | null {
  if (name === topicExchange || isInternal || isExchangePattern(name)) return null;
  const topic = prefix.slice(0, -1);
  const entry = { name, type, ...(topic !== topicNamed(name) && { topic }) };
  return exchangeKey.safeParse(entry).success ? (entry as ExchangeEntry) : null;
}

/** A selector allows quotes only around a name that needs them. */
function toIdentifier(header: string): string {
  const quoted = `"${header.replaceAll('"', '""')}"`;
  return parseSelector(`${quoted} IS NULL`) instanceof Selector ? quoted : header;
}

function toSelector(binding: Definition): string | null {
  const all = Object.entries(fieldsOf(binding.fields['arguments']));
  const mode = textOf(fieldsOf(binding.fields['arguments'])['x-match']);
  const tests = all
    .filter(([name]) => name !== 'x-match' && (mode.endsWith('-with-x') || !name.startsWith('x-')))
    .map(([name, value]) => {
      return `${toIdentifier(name)} ${value === null ? 'IS NOT NULL' : `= '${textOf(value).replaceAll("'", "''")}'`}`;
    });
  if (mode.startsWith('any')) return tests.join(' OR ') || 'FALSE';
  return tests.join(' AND ') || null;
}

/** The exchanges and bindings of a virtual host. */
export class Exchanges {
  readonly #exchanges = new Map<string, ConvertedExchange>();
  readonly #bindings = new Map<string, Definition[]>();
  readonly #definitions: Definitions;
  readonly #autoDeleted: ReadonlySet<string>;

  constructor(definitions: Definitions) {
    this.#definitions = definitions;
    this.#autoDeleted = new Set(
      definitions.queues.filter(({ fields }) => fields['auto_delete'] === true).map(({ name }) => name),
    );
    for (const binding of definitions.bindings) this.#bindings.getOrInsert(binding.text('source'), []).push(binding);
    for (const [name, type] of builtInExchanges) {
      this.#exchanges.set(name, {
        name,
        type,
        prefix: topicNamed(name === topicExchange ? '' : `${name}.`),
        isInternal: false,
      });
    }
    // One exchange must not get the messages of another exchange. So no exchange's prefix may be the beginning of
    // another prefix, or of a routing key that is bound to amq.topic.
    const bound = (this.#bindings.get(topicExchange) ?? []).map((binding) =>
      topicNamed(`${binding.text('routing_key').split('.')[0]}.`),
    );
    const taken = [...reservedTopicPrefixes, ...bound];
    const isTaken = (name: string): boolean =>
      taken.some((one) => one.startsWith(topicNamed(`${name}.`)) || topicNamed(`${name}.`).startsWith(one));
    for (const { name, fields } of definitions.exchanges.toSorted((a, b) => a.name.length - b.name.length)) {
      if (name === '' || this.#exchanges.has(name)) continue;
      const plain = name.replace(/[\s,*>#\p{Cc}]|^\.|\.(?=\.|$)/gu, '_');
      const prefix = topicNamed(`${isTaken(plain) ? freeName(plain.replaceAll('.', '-'), isTaken) : plain}.`);
      taken.push(prefix);
      const type = textOf(
        fields['type'] === 'x-delayed-message' ? fieldsOf(fields['arguments'])['x-delayed-type'] : fields['type'],
      );
      this.#exchanges.set(name, { name, type: type || 'direct', prefix, isInternal: fields['internal'] === true });
    }
  }

  get all(): readonly ConvertedExchange[] {
    return [...this.#exchanges.values()];
  }

  /** Returns the exchange whose topics include this topic or pattern. */
  ofTopic(pattern: string): ConvertedExchange {
    const exchange = this.all.find(({ name, prefix }) => name !== topicExchange && covers(`${prefix}>`, pattern));
    return exchange ?? this.#exchanges.get(topicExchange)!;
  }

  /**
   * Finds the queues that get the dead letters of the queue `from`, whose dead letter exchange is `exchange`. `from` is
   * `*` if the queue is not known by name.
   *
   * `key` is the dead letter routing key. If it is null, a dead letter keeps its original key, which is the name of
   * `from` or a key of one of the bindings of `from`. `getAll` tells whether every dead letter reaches at least one of
   * the queues.
   */
  queuesFor(
    exchange: string,
    key: string | null,
    from: string,
  ): { readonly queues: readonly string[]; readonly getAll: boolean } {
    if (exchange === '' || exchange === 'amq.default') return { queues: [key ?? from], getAll: true };
    const boundKeys = this.#definitions.bindings
      .filter((binding) => binding.text('destination') === from)
      .flatMap((one) => this.#keysOf(one) ?? []);
    const keys = key !== null ? [literalKey(key)] : from === '*' ? [ANY_KEY] : [literalKey(from), ...boundKeys];
    const routes = (this.#bindings.get(exchange) ?? []).flatMap((binding) => this.#routes(binding, [exchange]));
    const fitting = routes.filter((route) => keys.some((one) => intersectPatterns(one, route.keys) !== null));
    const getAll = keys.every((one) =>
      fitting.some((route) => route.selectors.length === 0 && covers(route.keys, one)),
    );
    return { queues: [...new Set(fitting.map(({ queue }) => queue))], getAll };
  }

  /**
   * Lists the exchanges, lets the queues collect the topics of their bindings, and reports the exchanges and bindings.
   */
  convert(broker: ConvertedBroker): void {
    broker.exchanges = this.all.flatMap((exchange) => toEntry(exchange) ?? []);
    for (const definition of this.#definitions.exchanges) definition.report(...this.#describe(definition));
    for (const binding of this.#definitions.bindings) {
      const target = binding.text('destination');
      const remedy = `Only the queues that are bound to ${target} get these messages. Let its subscribers also subscribe to ${binding.text('source')}.`;
      const remarks: Verdict[] = binding.text('destination_type') === 'exchange' ? [['todo', remedy]] : [];
      binding.report(...this.#convertBinding(binding, broker), ...remarks);
    }
  }

  #describe({ name, fields }: Definition): readonly Verdict[] {
    const exchange = this.#exchanges.get(name);
    if (exchange === undefined || builtInExchanges.has(name)) return [['unneeded', 'It is built in.']];
    const change = `Producers send to ${exchange.prefix}KEY in place of ${exchangeAddress(name, 'KEY')}, and without a key to ${exchange.prefix.slice(0, -1)}.`;
    const verdicts: Verdict[] = [
      exchange.isInternal
        ? ['todo', 'Its bindings count for the exchanges that lead to it. Clients cannot subscribe to it.']
        : toEntry(exchange) === null
          ? [
              'todo',
              `\`exchanges\` cannot have this name or type, so it becomes the topics ${exchange.prefix}>. ${change}`,
            ]
          : [
              'converted',
              `An entry of \`exchanges\`: clients go on using ${exchangeAddress(name, 'KEY')}, which is the topic ${exchange.prefix}KEY.`,
            ],
    ];
    if (fields['type'] === 'x-delayed-message')
      verdicts.push(['todo', 'Producers delay a message with `AMQ_SCHEDULED_DELAY` in place of `x-delay`.']);
    if ('alternate-exchange' in fieldsOf(fields['arguments']))
      verdicts.push(['todo', 'There is no alternate exchange: a message that no queue collects is dropped.']);
    return verdicts;
  }

  #convertBinding(binding: Definition, broker: ConvertedBroker): readonly Verdict[] {
    const source = this.#exchanges.get(binding.text('source'));
    if (binding.text('source') === '') return [['unneeded', 'Producers send to a queue by its name.']];
    if (source === undefined)
      return [['todo', 'Its exchange is not in the definitions. Give the queue `topics` in `destinations`.']];
    if (this.#keysOf(binding) === null) {
      const cause =
        source.type === 'topic' || source.type === 'direct'
          ? 'A pattern has no empty levels or commas, and `#` only at its end'
          : `Lockstep has no exchange of the type ${source.type}`;
      return [['todo', `${cause}. Give the queue \`topics\` below ${source.prefix}> in \`destinations\`.`]];
    }
    if (source.isInternal) return [['converted', 'It counts for the exchanges that lead to this one.']];
    const verdicts = this.#routes(binding, [source.name]).map(({ queue: name, keys, selectors }): Verdict => {
      if (isSubscriberQueue(name))
        return ['unneeded', 'It belongs to a subscriber, who subscribes to the topic again.'];
      const queue = toQueue(name);
      if (queue === null) return ['todo', `Lockstep allows no queue with the name ${name}.`];
      const topic = keys === EMPTY_KEY ? source.prefix.slice(0, -1) : source.prefix + bareName(keys);
      if (this.#autoDeleted.has(name)) {
        return [
          'todo',
          `In RabbitMQ, this binding ends with the consumers of ${queue}, but an entry in \`topics\` would stay. Let these consumers subscribe to ${topic} with \`x-queue-name\`.`,
        ];
      }
      const others = this.all.filter(
        (one) =>
          source.name === topicExchange &&
          one !== source &&
          this.#bindings.has(one.name) &&
          intersectPatterns(`${one.prefix}>`, topic) !== null,
      );
      if (others.length > 0) {
        return [
          'todo',
          `${topic} also matches the topics of ${others.map((one) => one.name).join(', ')}. Give ${queue} narrower \`topics\` in \`destinations\`, or give it ${topic} if its consumers may also read the messages of those exchanges.`,
        ];
      }
      return collectTopics(
        broker,
        queue,
        topic,
        selectors.length > 1 ? selectors.map((one) => `(${one})`).join(' AND ') : selectors[0],
      );
    });
    return verdicts.length > 0 ? verdicts : [['unneeded', 'It leads to no queue.']];
  }

  /** Returns the keys that pass a binding; null if no pattern describes them. */
  #keysOf(binding: Definition): string | null {
    const type = this.#exchanges.get(binding.text('source'))?.type;
    const key = binding.text('routing_key');
    if (type === 'fanout' || type === 'headers') return ANY_KEY;
    if (type !== 'direct' && type !== 'topic') return null;
    const pattern = type === 'direct' || key === '' ? literalKey(key) : topicNamed(toPatternLevels(key));
    return isPattern(pattern) ? pattern : null;
  }

  /**
   * Follows a binding to the queues that it leads to, also through further exchanges. `passed`: the exchanges before
   * this binding. A message passes each exchange only once.
   */
  #routes(binding: Definition, passed: readonly string[], budget = { left: routesMax }): readonly Route[] {
    const [keys, target] = [this.#keysOf(binding), binding.text('destination')];
    if (keys === null || budget.left-- < 0 || passed.length > 100) return [];
    const selector = this.#exchanges.get(binding.text('source'))?.type === 'headers' ? toSelector(binding) : null;
    const selectors = selector === null ? [] : [selector];
    if (binding.text('destination_type') !== 'exchange') return [{ queue: target, keys, selectors }];
    if (passed.includes(target)) return [];
    const further = (this.#bindings.get(target) ?? []).flatMap((next) =>
      this.#routes(next, [...passed, target], budget),
    );
    return further.flatMap((route) => {
      const both = intersectPatterns(keys, route.keys);
      return both === null ? [] : [{ queue: route.queue, keys: both, selectors: [...selectors, ...route.selectors] }];
    });
  }
}
