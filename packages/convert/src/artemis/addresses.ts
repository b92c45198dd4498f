import { hasWildcard } from '@lockstep/core';
import {
  bareName,
  isNamedDestination,
  isNamedQueue,
  queueNamed,
  splitQualifiedName,
  topicNamed,
} from '@lockstep/kernel';

import type { Bean } from '../activemq/beans.ts';
import { collectTopics } from '../converted-broker.ts';
import type { ConvertedBroker } from '../converted-broker.ts';
import { covers, isPattern } from '../patterns.ts';
import type { Verdict } from '../report.ts';

/** A `security-setting` or an `address-setting`. */
export interface MatchedSetting {
  readonly bean: Bean;
  readonly match: string;
  /** Empty if Lockstep's patterns cannot express the match. */
  readonly patterns: readonly string[];
}

interface DeclaredQueue {
  /** `/queue/NAME`, and `/queue/ADDRESS::NAME` if the address has another name or is a topic. */
  readonly names: readonly string[];
  readonly address: string;
  readonly isAnycast: boolean;
  readonly bean: Bean;
}

/**
 * Returns the destinations for an address of Artemis. An address is both a queue and a topic, unless its name begins
 * with a prefix such as `/queue/`, which Artemis treats as part of the name.
 */
function destinationsOf(address: string): readonly string[] {
  if (isNamedDestination(address)) return [address];
  return address.includes('::') ? [queueNamed(address)] : [queueNamed(address), topicNamed(address)];
}

function queueOf(name: string): string {
  return isNamedQueue(name) ? name : queueNamed(name);
}

/** Artemis' order: names, then matches with `*`, then those with `#`, the longest first. */
function compareMatches({ match: one }: MatchedSetting, { match: other }: MatchedSetting): number {
  const rank = (match: string): number => (match.includes('#') ? 2 : match.includes('*') ? 1 : 0);
  if (rank(one) !== rank(other) || rank(one) === 2) return rank(one) - rank(other) || other.length - one.length;
  const [ours, theirs] = [one.split('.'), other.split('.')];
  const at = ours.findIndex((level, i) => (level === '*') !== (theirs[i] === '*'));
  return at === -1 ? other.length - one.length : ours[at] === '*' ? 1 : -1;
}

/** The addresses and queues that `broker.xml` declares, and the destinations that its matches stand for. */
export class Addresses {
  readonly #queues: readonly DeclaredQueue[];
  readonly #addressByQueue = new Map<string, string>();
  readonly #hasOwnWildcards: boolean;

  constructor(core: Bean) {
    this.#queues = core.find('queue').flatMap((bean) => {
      const [name, address] = [bean.get('name'), bean.get('address') ?? bean.parent?.parent?.get('name')];
      if (name === undefined || address === undefined) return [];
      const isAnycast = (bean.get('routing-type')?.toLowerCase() ?? bean.parent?.name) !== 'multicast';
      const qualified = isAnycast && name === address ? [] : [queueNamed(`${address}::${name}`)];
      const names = [queueOf(name), ...qualified].filter((one) => isPattern(one) && !hasWildcard(one));
      return [{ names, address, isAnycast, bean }];
    });
    for (const { names, address } of this.#queues) for (const name of names) this.#addressByQueue.set(name, address);
    const usual = { delimiter: '.', 'any-words': '#', 'single-word': '*' };
    this.#hasOwnWildcards = core
      .find('wildcard-addresses')
      .some((bean) => Object.entries(usual).some(([key, sign]) => (bean.get(key) ?? sign) !== sign));
  }

  get queues(): readonly string[] {
    return [...this.#addressByQueue.keys()];
  }

  /** The queues whose messages a link can fetch by their plain names. */
  get fetchable(): readonly string[] {
    return this.#queues.flatMap(({ names, isAnycast }) => (isAnycast && names.length === 1 ? names : []));
  }

  isDeclared(queue: string): boolean {
    return this.#addressByQueue.has(queue);
  }

  /** Returns the queue that gets the messages of an address. */
  queueAt(address: string): string {
    return this.#queues.find((queue) => queue.address === address)?.names.at(-1) ?? queueOf(address);
  }

  /** Returns the elements of that name, the most specific first. */
  settings(core: Bean, name: string): readonly MatchedSetting[] {
    const settings = core.find(name).map((bean) => {
      const match = bean.get('match') ?? '';
      // `a#` means the same as `a.#`.
      const levels = match.replace(/\.?#$/, '.>').replace(/^\./, '');
      const isPlain = !/[#>]|[^.]\*|\*[^.]|\$\{/.test(match.replace(/#$/, ''));
      const fits = isPlain && (!this.#hasOwnWildcards || match === '#');
      return { bean, match, patterns: fits ? destinationsOf(levels).filter(isPattern) : [] };
    });
    // Of two equal matches, the later one applies.
    return settings.toReversed().toSorted(compareMatches);
  }

  /** Returns the settings that apply to a destination. A declared queue has the settings of its address. */
  matching(settings: readonly MatchedSetting[], pattern: string): readonly MatchedSetting[] {
    const address = this.#addressByQueue.get(pattern) ?? splitQualifiedName(pattern)?.address;
    const qualified = address === undefined ? [] : [pattern, queueNamed(`${address}::${bareName(pattern)}`)];
    const subject = address === undefined ? pattern : destinationsOf(address)[0]!;
    const applying = settings.filter(({ patterns }) => patterns.some((one) => covers(one, subject)));
    const own = settings.filter(({ match }) => match.includes('::') && qualified.includes(queueNamed(match)));
    return [...own, ...applying];
  }

  /** Lets the queues of multicast addresses collect their topics, and reports all queues. */
  convert(broker: ConvertedBroker): void {
    for (const queue of this.#queues)
      queue.bean.report(convertQueue(queue, broker), 'name', 'address', 'durable', 'routing-type');
  }
}

function convertQueue({ names, address, isAnycast, bean }: DeclaredQueue, broker: ConvertedBroker): Verdict {
  const queue = names.at(-1);
  if (queue === undefined) return ['todo', 'A name has no commas, empty levels or wildcards. Use another one.'];
  if (isAnycast && names.length === 1) return ['converted', `The link fetches ${queue}.`];
  const left = 'The link does not fetch this queue: consume its messages at Artemis.';
  if (isAnycast)
    return [
      'todo',
      `A SEND to ${address} goes to ${queueOf(address)}, not to ${queue}. Let producers and consumers use the same name. ${left}`,
    ];
  const [filter] = bean.find('filter');
  const [outcome, text] = collectTopics(
    broker,
    queue,
    destinationsOf(address.replace(/#$/, '>')).at(-1)!,
    filter?.get('string'),
  );
  filter?.report([outcome, text]);
  return ['todo', `${text} Consumers need \`read\` for the topic, too. ${left}`];
}
