import { defaultHost, everyHost, hostOf, inHost, isForwardQueue } from '@lockstep/kernel';
import { isDeepStrictEqual } from 'node:util';

import { policyDestinationOf, policyKeyNames, policyKeys } from '@lockstep/core';
import type { QueueStatus } from '@lockstep/core';
import type { Steps } from '@lockstep/kernel';
import { DestinationPolicies } from '@lockstep/node';
import type { DestinationRule } from '@lockstep/node';

import { defaultRule, formatWithUnit } from './policy-in-force.ts';
import type { PolicyChange, SideEffect } from './answers.ts';
import type { SettingsEntry } from './differences.ts';
import { formatKey, formatQueues } from './effect-text.ts';
import { PolicySideEffects } from './policy-side-effects.ts';
import { findProbes, idOfEntry } from './probes.ts';
import type { Probe } from './probes.ts';

type Rule = DestinationRule | undefined;

const namedQueuesMax = 10;
/** The cost of a destination in the units of `Steps`, without the search for its entries. */
const destinationCost = 10;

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
  readonly #sideEffects: PolicySideEffects;

  /** `written`: see `PolicySideEffects`. */
  constructor(
    before: readonly DestinationRule[],
    after: readonly DestinationRule[],
    written: readonly SettingsEntry[] = [],
  ) {
    this.#sideEffects = new PolicySideEffects(before, after, written);
    this.#before = new DestinationPolicies(before);
    this.#after = new DestinationPolicies(after);
  }

  /** Complete when `find` has ended. */
  get sideEffects(): readonly SideEffect[] {
    return this.#sideEffects.list();
  }

  /**
   * Returns the changes, those with the most queues first. An edited entry is listed even if no queue matches it yet.
   * `hosts`: those that exist before and after the change. Only they can have side effects.
   */
  *find(
    queues: readonly Pick<QueueStatus, 'name' | 'topic'>[],
    hosts: readonly string[] = [defaultHost],
  ): Steps<readonly PolicyChange[]> {
    const old = this.#before.rules;
    const fresh = this.#after.rules;
    const cost = destinationCost + old.length + 2 * fresh.length;
    const kept = new Set(hosts);
    const [oldTexts, freshTexts] = [old, fresh].map((rules) => new Set(rules.map((rule) => JSON.stringify(rule))));
    const edited = [
      ...fresh.filter((rule) => !oldTexts!.has(JSON.stringify(rule))),
      ...old.filter((rule) => !freshTexts!.has(JSON.stringify(rule))),
    ];
    const collectors = new Set(edited.flatMap((rule) => ((rule.topics ?? []).length > 0 ? [nameOf(rule)] : [])));
    const allHosts = new Set([...hosts, ...edited.map(({ host = defaultHost }) => host)]);
    allHosts.delete(everyHost);
    for (const probe of yield* findProbes(old, fresh, [...allHosts])) {
      this.#examine(probe, kept);
      yield cost;
    }
    for (const { name, topic } of queues) {
      const group = this.#examine({ name: policyDestinationOf(name, topic), label: name }, kept);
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

  #examine(probe: Probe, keptHosts: ReadonlySet<string>): Group {
    const old = this.#before.ruleOf(probe.name);
    const fresh = this.#after.ruleOf(probe.name);
    if (keptHosts.has(hostOf(probe.name))) this.#sideEffects.examine(probe, old, fresh);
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
  return host === everyHost ? match : inHost(host, match);
}

function compareKeys(oldRule: Rule, freshRule: Rule): PolicyChange['keys'] {
  const [old, fresh] = [
    { ...defaultRule, ...oldRule },
    { ...defaultRule, ...freshRule },
  ];
  const isOtherEntry = oldRule !== undefined && freshRule !== undefined && idOfEntry(old) !== idOfEntry(fresh);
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
