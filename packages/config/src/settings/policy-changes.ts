import { allQueues, defaultHost, everyHost, inHost, isForwardQueue } from '@lockstep/kernel';
import { isDeepStrictEqual } from 'node:util';

import { hasWildcard, policyDestinationOf, policyKeyNames, policyKeys } from '@lockstep/core';
import type { QueueStatus } from '@lockstep/core';
import type { Steps } from '@lockstep/kernel';
import { DestinationPolicies } from '@lockstep/node';
import type { DestinationRule } from '@lockstep/node';

import { defaultRule, formatWithUnit } from './policy-in-force.ts';
import type { PolicyChange } from './answers.ts';
import { formatKey, formatQueues } from './effect-text.ts';

type Rule = DestinationRule | undefined;

const namedQueuesMax = 10;

interface Group extends Omit<PolicyChange, 'text'> {
  count: number;
  readonly queues: string[];
}

/** Finds the destinations whose entry of `destinations` a change replaces by another entry, or gives other values. */
export class PolicyChanges {
  /** Names of all queues whose policy changes. */
  readonly queues: Set<string> = new Set();
  readonly #before: DestinationPolicies;
  readonly #after: DestinationPolicies;
  /** By the entries before and after. */
  readonly #groups = new Map<Rule, Map<Rule, Group>>();

  constructor(before: readonly DestinationRule[], after: readonly DestinationRule[]) {
    this.#before = new DestinationPolicies(before);
    this.#after = new DestinationPolicies(after);
  }

  /**
   * Returns the changes, those with the most queues first. An edited entry is listed even if no queue matches it yet.
   */
  *find(queues: readonly Pick<QueueStatus, 'name' | 'topic'>[]): Steps<readonly PolicyChange[]> {
    const [old, fresh] = [this.#before.rules, this.#after.rules];
    const cost = 1 + old.length + fresh.length;
    const [oldTexts, freshTexts] = [old, fresh].map((rules) => new Set(rules.map((rule) => JSON.stringify(rule))));
    const edited = [
      ...fresh.filter((rule) => !oldTexts!.has(JSON.stringify(rule))),
      ...old.filter((rule) => !freshTexts!.has(JSON.stringify(rule))),
    ];
    const collectors = new Set(edited.flatMap((rule) => ((rule.topics ?? []).length > 0 ? [nameOf(rule)] : [])));
    for (const rule of edited) {
      if (!isForwardQueue(rule.match) || !hasWildcard(rule.match)) this.#groupOf(nameOf(rule));
      yield cost;
    }
    for (const { name, topic } of queues) {
      const group = this.#groupOf(policyDestinationOf(name, topic));
      if (group.keys.length > 0 || collectors.has(name)) this.queues.add(name);
      if (++group.count <= namedQueuesMax) group.queues.push(name);
      yield cost;
    }
    const groups = [...this.#groups.values()].flatMap((byEntry) => [...byEntry.values()]);
    return groups
      .filter(({ keys }) => keys.length > 0)
      .sort((one, other) => other.count - one.count)
      .map((group) => ({ ...group, text: formatQueues(group) }));
  }

  #groupOf(destination: string): Group {
    const [old, fresh] = [this.#before.ruleOf(destination), this.#after.ruleOf(destination)];
    const byEntry = this.#groups.get(old) ?? new Map<Rule, Group>();
    this.#groups.set(old, byEntry);
    const group = byEntry.get(fresh) ?? {
      oldEntry: old?.match ?? null,
      newEntry: fresh?.match ?? null,
      count: 0,
      queues: [],
      keys: compareKeys(old, fresh),
    };
    byEntry.set(fresh, group);
    return group;
  }
}

function nameOf({ host = defaultHost, match }: DestinationRule): string {
  return host === everyHost ? match : inHost(host, match === '>' && host !== defaultHost ? allQueues : match);
}

function compareKeys(oldRule: Rule, freshRule: Rule): PolicyChange['keys'] {
  const [old, fresh] = [
    { ...defaultRule, ...oldRule },
    { ...defaultRule, ...freshRule },
  ];
  const isOtherEntry = oldRule !== undefined && freshRule !== undefined && old.match !== fresh.match;
  return policyKeyNames
    .filter((key) => policyKeys[key].scope === 'all' || ![old, fresh].some(({ match }) => isForwardQueue(match)))
    .filter((key) => !isDeepStrictEqual(old[key], fresh[key]))
    .map((key) => ({
      key,
      old: formatWithUnit(key, old[key]),
      new: formatWithUnit(key, fresh[key]),
      isNotInherited: isOtherEntry && policyKeys[key].scope !== 'entry' && fresh[key] === defaultRule[key],
    }))
    .map((change) => ({ ...change, text: formatKey(change, old.match) }));
}
