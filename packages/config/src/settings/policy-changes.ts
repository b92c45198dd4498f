import type { PolicyChange, SideEffect } from '@lockstep/api';
import { defaultHost, everyHost, hostOf, inHost, isForwardQueue } from '@lockstep/kernel';
import { isDeepStrictEqual } from 'node:util';

import { policyDestinationOf, policyKeyNames, policyKeys } from '@lockstep/core';
import type { QueueStatus } from '@lockstep/core';
import type { Steps } from '@lockstep/kernel';
import { DestinationPolicies } from '@lockstep/node';
import type { DestinationRule } from '@lockstep/node';

import { defaultRule, formatWithUnit } from './policy-in-force.ts';
import type { SettingsEntry } from './differences.ts';
import { formatKey, formatQueues } from './effect-text.ts';
import { PolicySideEffects } from './policy-side-effects.ts';
import { findProbes, idOfEntry } from './probes.ts';
import type { Probe } from './probes.ts';

/** An entry of `destinations`; undefined: no entry matches, so the defaults apply. */
type Rule = DestinationRule | undefined;

/** A change lists this many of its queues by name, and counts the others. */
const namedQueuesMax = 10;
/** The work for one destination, without the search for its entries. `find` yields it, so that its caller can pause. */
const destinationCost = 10;

/** The destinations that have the same entry before the change, and the same entry after it. */
interface Group extends Omit<PolicyChange, 'text'> {
  count: number;
  readonly queues: string[];
}

/**
 * Previews a change of the setting `destinations`: which queues get another policy, and in which keys. One entry of the
 * setting applies to each destination, so the class looks up that entry before and after the change, and compares them.
 *
 * For example, `/queue/>` has `maxDeliveries: 3`, and the change adds an entry for `/queue/orders.>` without that key.
 * The queues orders.eu and orders.us then form one group, which goes from the first entry to the second. Its
 * `maxDeliveries` returns to the default, because an entry inherits nothing from a wider one (`isNotInherited`).
 *
 * An object serves one call of `find`.
 */
export class PolicyChanges {
  /** Names of all queues whose policy changes. Complete when `find` has ended. */
  readonly queues: Set<string> = new Set();
  readonly #before: DestinationPolicies;
  readonly #after: DestinationPolicies;
  /** By the entry before, then the entry after. A group whose `keys` are empty is not affected. */
  readonly #groups = new Map<Rule, Map<Rule, Group>>();
  readonly #sideEffects: PolicySideEffects;

  /** `written`: the entries of `after` as the operator has written them; empty if they come from the node's file. */
  constructor(
    before: readonly DestinationRule[],
    after: readonly DestinationRule[],
    written: readonly SettingsEntry[] = [],
  ) {
    this.#sideEffects = new PolicySideEffects(before, after, written);
    this.#before = new DestinationPolicies(before);
    this.#after = new DestinationPolicies(after);
  }

  /** What the operator probably did not intend, such as the lost key above. Complete when `find` has ended. */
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
    const edited = [...entriesMissingIn(old, fresh), ...entriesMissingIn(fresh, old)];
    // The queues of edited entries with `topics`. They count as changed, since they may now collect other topics.
    const collectors = new Set(edited.filter(({ topics }) => (topics ?? []).length > 0).map(nameOf));
    const allHosts = new Set([...hosts, ...edited.map(({ host = defaultHost }) => host)]);
    allHosts.delete(everyHost);

    // Most destinations do not exist yet. A probe is a made-up name that stands for those which an edited entry matches.
    for (const probe of yield* findProbes(old, fresh, [...allHosts])) {
      this.#examine(probe, kept);
      yield cost;
    }
    // Only the existing queues are counted and named.
    for (const { name, topic } of queues) {
      const group = this.#examine({ name: policyDestinationOf(name, topic), label: name }, kept);
      if (group.keys.length > 0 || collectors.has(name)) this.queues.add(name);
      group.count++;
      if (group.count <= namedQueuesMax) group.queues.push(name);
      yield cost;
    }

    const groups = [...this.#groups.values()].flatMap((byEntry) => [...byEntry.values()]);
    return groups
      .filter(({ keys }) => keys.length > 0)
      .sort((one, other) => other.count - one.count)
      .map((group) => ({ ...group, text: formatQueues(group) }));
  }

  /** Notes the side effects on the destination, and returns its group, which it creates if necessary. */
  #examine(probe: Probe, keptHosts: ReadonlySet<string>): Group {
    const old = this.#before.ruleOf(probe.name);
    const fresh = this.#after.ruleOf(probe.name);
    if (keptHosts.has(hostOf(probe.name))) this.#sideEffects.examine(probe, old, fresh);
    const byEntry = this.#groups.getOrInsertComputed(old, () => new Map());
    return byEntry.getOrInsertComputed(fresh, () => ({
      oldEntry: old?.match ?? null,
      newEntry: fresh?.match ?? null,
      count: 0,
      queues: [],
      keys: compareKeys(old, fresh),
    }));
  }
}

/** Returns the entries of `entries` that `others` does not have with the same keys and values. */
function entriesMissingIn(others: readonly DestinationRule[], entries: readonly DestinationRule[]): DestinationRule[] {
  const texts = new Set(others.map((rule) => JSON.stringify(rule)));
  return entries.filter((rule) => !texts.has(JSON.stringify(rule)));
}

function nameOf({ host = defaultHost, match }: DestinationRule): string {
  return host === everyHost ? match : inHost(host, match);
}

/** Returns the keys whose values differ between the two entries, with the defaults filled in. */
function compareKeys(oldRule: Rule, freshRule: Rule): PolicyChange['keys'] {
  const [old, fresh] = [
    { ...defaultRule, ...oldRule },
    { ...defaultRule, ...freshRule },
  ];
  const isOtherEntry = oldRule !== undefined && freshRule !== undefined && idOfEntry(old) !== idOfEntry(fresh);
  // Only the keys with the scope `all` apply to forward queues.
  const isOfForwardQueue = isForwardQueue(old.match) || isForwardQueue(fresh.match);
  return policyKeyNames
    .filter((key) => policyKeys[key].scope === 'all' || !isOfForwardQueue)
    .filter((key) => !isDeepStrictEqual(old[key], fresh[key]))
    .map((key) => ({
      key,
      old: formatWithUnit(key, old[key]),
      new: formatWithUnit(key, fresh[key]),
      isNotInherited: isOtherEntry && policyKeys[key].scope !== 'entry' && fresh[key] === defaultRule[key],
    }))
    .map((change) => ({ ...change, text: formatKey(change, old.match) }));
}
