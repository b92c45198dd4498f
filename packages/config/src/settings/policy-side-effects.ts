import type { SideEffect } from '@lockstep/api';
import { parsePolicyPattern, policyKeyNames } from '@lockstep/core';
import type { PolicyKeyName } from '@lockstep/core';
import { appliesToHost, hostOf, isForwardQueue, plainName, prefixOf } from '@lockstep/kernel';
import { formatList } from '@lockstep/node';
import type { DestinationRule } from '@lockstep/node';

import type { SettingsEntry } from './differences.ts';
import { defaultRule, formatWithUnit, isListed } from './policy-in-force.ts';
import { idOfEntry } from './probes.ts';
import type { Probe } from './probes.ts';
import { formatEntry, SideEffectCases } from './side-effects.ts';
import type { SideEffectDraft } from './side-effects.ts';

type Rule = DestinationRule | undefined;

interface AddedEntry {
  readonly covers: (name: string) => boolean;
  /** The keys that the operator has written, also those with their default values. */
  readonly written: SettingsEntry;
}

/**
 * Finds the keys that destinations lose because another entry applies to them, and the destinations that a new entry
 * does not reach. The edit of a key within its entry is not a side effect.
 */
export class PolicySideEffects {
  readonly #added = new Map<DestinationRule, AddedEntry>();
  readonly #removedCollectors: readonly DestinationRule[];
  readonly #cases = new SideEffectCases();

  /** `written`: the entries of `after` as the document has them; empty if they come from the node's file. */
  constructor(
    before: readonly DestinationRule[],
    after: readonly DestinationRule[],
    written: readonly SettingsEntry[],
  ) {
    const oldIds = new Set(before.map(idOfEntry));
    const freshIds = new Set(after.map(idOfEntry));
    for (const [place, rule] of after.entries()) {
      if (oldIds.has(idOfEntry(rule))) continue;
      const pattern = parsePolicyPattern(rule.match, rule.glob === true)!;
      this.#added.set(rule, { covers: (name) => pattern.covers(name), written: written[place] ?? {} });
    }
    this.#removedCollectors = before.filter((rule) => (rule.topics ?? []).length > 0 && !freshIds.has(idOfEntry(rule)));
  }

  /** `old`, `fresh`: the entries that apply to the probe before and after the change. */
  examine({ name, label }: Probe, old: Rule, fresh: Rule): void {
    const plain = plainName(name);
    const kind = prefixOf(plain);
    if (old !== undefined) {
      const lost = this.#cases.of([old, fresh], `loses ${kind}`);
      lost.drafts ??= this.#findLost(name, old, fresh);
      lost.add(label);
    }
    // An operator who adds both entries has chosen their order.
    if (fresh === undefined || this.#added.has(fresh) || isForwardQueue(name)) return;
    const host = hostOf(name);
    for (const [added, { covers }] of this.#added) {
      if (!appliesToHost(added, host) || !covers(plain)) continue;
      const missed = this.#cases.of([added, fresh], `misses ${kind}`);
      missed.drafts ??= findMissed(name, added, fresh);
      missed.add(label);
    }
  }

  list(): readonly SideEffect[] {
    // `topics` counts in every entry, so it is lost only with its entry.
    const collectors = this.#removedCollectors.map((rule): SideEffect => {
      const text = `${rule.match} loses topics (${rule.topics!.join(', ')}) with ${formatEntry(rule)}`;
      return { kind: 'key', groups: [], keys: ['topics'], destinations: [rule.match], text };
    });
    return [...this.#cases.list(), ...collectors];
  }

  #findLost(name: string, old: DestinationRule, fresh: Rule): readonly SideEffectDraft[] {
    if (fresh !== undefined && idOfEntry(old) === idOfEntry(fresh)) return [];
    const written = fresh === undefined ? undefined : this.#added.get(fresh)?.written;
    const keys = keysThatDiffer(name, old, fresh).filter((key) => written?.[key] === undefined);
    if (keys.length === 0) return [];
    const instead = fresh === undefined ? 'the defaults apply' : `${formatEntry(fresh)} applies`;
    const remedy = written === undefined ? '' : ', and inherits nothing. Repeat the keys to keep them';
    const describe: SideEffectDraft['describe'] = (names, isPlural) =>
      `${names} ${isPlural ? 'lose' : 'loses'} ${formatValues(old, keys)}: ${instead} instead of ${formatEntry(old)}${remedy}`;
    return [{ kind: 'key', groups: [], keys, describe }];
  }
}

function findMissed(name: string, added: DestinationRule, applied: DestinationRule): readonly SideEffectDraft[] {
  const keys = keysThatDiffer(name, added, applied);
  const describe: SideEffectDraft['describe'] = (names) =>
    `the new ${formatEntry(added)} does not reach ${names}: ${formatEntry(applied)} applies first. Set ${formatValues(added, keys)} there too`;
  return keys.length === 0 ? [] : [{ kind: 'unreached', groups: [], keys, describe }];
}

/** The keys that `rule` sets for the destination, and for which `other` has another value. */
function keysThatDiffer(name: string, rule: DestinationRule, other: Rule): readonly PolicyKeyName[] {
  return policyKeyNames.filter((key) => {
    const value = rule[key] ?? defaultRule[key];
    return value !== defaultRule[key] && value !== (other?.[key] ?? defaultRule[key]) && isListed(key, name, rule);
  });
}

function formatValues(rule: DestinationRule, keys: readonly PolicyKeyName[]): string {
  return formatList(keys.map((key) => `${key} (${formatWithUnit(key, rule[key])})`));
}
