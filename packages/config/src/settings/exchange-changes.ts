import { isDeepStrictEqual } from 'node:util';

import { splitComposite } from '@lockstep/core';
import {
  builtInExchanges,
  escapeControls,
  ExchangeNames,
  exchangesByHost,
  hostOf,
  isDurableQueue,
  plainName,
  runInTurns,
} from '@lockstep/kernel';
import type { Clock, ExchangeEntry, Steps } from '@lockstep/kernel';
import { formatList, formatQuantity, queuePages } from '@lockstep/node';
import type { RunningNode } from '@lockstep/node';

type Entries = readonly ExchangeEntry[];

/** An open or a durable subscription. */
interface Subscriber {
  /** Its destination, or the queue of a durable one. */
  readonly name: string;
  readonly topics: string;
}

const namedMax = 5;
const warningsMax = 20;

/** Clients can use these exchanges without an entry. */
const unlisted: Entries = ['amq.direct', 'amq.fanout'].map((name) => ({ name, type: builtInExchanges.get(name)! }));

/**
 * Returns a warning for each exchange that changes while it has subscriptions. An existing subscription keeps the
 * topics that the exchange had when the client subscribed.
 */
export async function describeExchangeChanges(
  { services }: Pick<RunningNode, 'services'>,
  clock: Clock,
  before: Entries,
  after: Entries,
): Promise<readonly string[]> {
  if (isDeepStrictEqual(before, after)) return [];
  const { items } = await services.clients.all('subscriptions');
  const subscribers = items.map(({ destination }) => ({ name: destination, topics: destination }));
  const durables: Subscriber[] = [];
  for await (const page of queuePages(services.queueAdmin))
    for (const { name, topic } of page)
      if (topic !== null && isDurableQueue(name)) durables.push({ name, topics: topic });
  const find = (among: readonly Subscriber[]) => runInTurns(clock, findAffected(among, before, after));
  const warnings = [
    ...[...(await find(subscribers))].map(
      ([exchange, names]) =>
        `${describe(exchange, 'open subscription', names)}. The change applies when their clients subscribe again`,
    ),
    ...[...(await find(durables))].map(
      ([exchange, names]) =>
        `${describe(exchange, 'durable subscription', names)}. If their topics change, their clients get new ones: let them consume the stored messages first`,
    ),
  ];
  const more = warnings.length - warningsMax;
  return more > 0
    ? [...warnings.slice(0, warningsMax), `and ${more} more about exchanges with subscriptions`]
    : warnings;
}

function describe(exchange: string, noun: string, names: readonly string[]): string {
  const distinct = [...new Set(names)];
  const more = distinct.length > namedMax ? [`${distinct.length - namedMax} more`] : [];
  const list = formatList([...distinct.slice(0, namedMax), ...more]);
  return escapeControls(`the exchange ${exchange} changes, and has ${formatQuantity(names.length, noun)}: ${list}`);
}

/** Returns the names of the subscribers of each exchange whose entry changes. */
function* findAffected(
  subscribers: readonly Subscriber[],
  before: Entries,
  after: Entries,
): Steps<ReadonlyMap<string, readonly string[]>> {
  const [oldByHost, freshByHost, builtIn] = [
    exchangesByHost(before),
    exchangesByHost(after),
    new ExchangeNames(unlisted),
  ];
  const affected = new Map<string, string[]>();
  for (const subscriber of subscribers) {
    const host = hostOf(subscriber.topics);
    const [old, fresh] = [oldByHost.of(host), freshByHost.of(host)];
    for (const topic of splitComposite(plainName(subscriber.topics))) {
      const name = (old.ofTopic(topic) ?? builtIn.ofTopic(topic))?.name;
      if (name === undefined || isDeepStrictEqual(old.find(name), fresh.find(name))) continue;
      if (affected.get(name)?.push(subscriber.name) === undefined) affected.set(name, [subscriber.name]);
      break;
    }
    yield 10;
  }
  return affected;
}
