import { hostOf } from '@lockstep/kernel';

import { DestinationPattern } from './destinations/destination-pattern.ts';

/** A policy for topics. The first one that matches a topic decides whether it retains messages. */
export interface RetentionRule {
  /** A name or pattern that covers all topics of the policy. */
  readonly topics: string;
  /** The policy's own `match`, if that may cover fewer topics, as a glob does; else empty. */
  readonly narrower: string;
  readonly retains: boolean;
}

/** Returns the text in which the log keeps the rules of each virtual host. It omits the rules that decide nothing. */
export function encodeRetention(rules: readonly RetentionRule[]): ReadonlyMap<string, string> {
  const byHost = new Map<string, RetentionRule[]>();
  for (const rule of rules.toReversed()) {
    const later = byHost.get(hostOf(rule.topics)) ?? [];
    if (!rule.retains && !later.some((other) => other.retains && overlaps(rule, other))) continue;
    later.push(rule);
    byHost.set(hostOf(rule.topics), later);
  }
  const encode = ({ topics, narrower, retains }: RetentionRule): unknown => [topics, narrower, retains];
  return new Map(Array.from(byHost, ([host, list]) => [host, JSON.stringify(list.toReversed().map(encode))]));
}

/** An empty text has no rules. */
export function decodeRetention(text: string): readonly RetentionRule[] {
  const list = JSON.parse(text || '[]') as readonly (readonly [string, string, boolean])[];
  return list.map(([topics, narrower, retains]) => ({ topics, narrower, retains }));
}

/** Returns names and patterns that cover all topics which retain messages by `before`, but not by `after`. */
export function findLostRetention(
  before: readonly RetentionRule[],
  after: readonly RetentionRule[],
): readonly string[] {
  const lost = new Set<string>();
  const byTopics = new Map(after.map((rule, index) => [rule.topics, index]));
  const exceptions = after.flatMap((rule, index) => (rule.retains ? [] : [{ rule, index }]));
  for (const [place, old] of before.entries()) {
    if (!old.retains) continue;
    const keeps = (rule: RetentionRule | undefined): boolean => rule?.retains === true && covers(rule, old);
    // Most rules are unchanged, so the rule with the same topics is tried before all rules are searched.
    const same = byTopics.get(old.topics) ?? -1;
    const keeper = keeps(after[same]) ? same : after.findIndex(keeps);
    if (keeper === -1) lost.add(old.topics);
    for (const { rule, index } of exceptions) {
      if (index > keeper || !overlaps(rule, old)) continue;
      // The exception changes nothing if an earlier rule covers it: in `before` ahead of the old rule, or in `after`
      // ahead of the exception itself.
      const earlier = [...before.slice(0, place), ...after.slice(0, index)];
      if (!earlier.some((other) => covers(other, rule))) lost.add(covers(rule, old) ? old.topics : rule.topics);
    }
  }
  return [...lost];
}

function covers(rule: RetentionRule, other: RetentionRule): boolean {
  if (rule.topics === other.topics && rule.narrower === other.narrower) return true;
  return rule.narrower === '' && patternOf(rule)?.covers(other.topics) === true;
}

function overlaps(rule: RetentionRule, other: RetentionRule): boolean {
  const [ours, theirs] = [patternOf(rule), patternOf(other)];
  if (ours === undefined || theirs === undefined) return true;
  return (
    (ours.prefix.startsWith(theirs.prefix) || theirs.prefix.startsWith(ours.prefix)) && ours.overlaps(other.topics)
  );
}

/** The master compares all rules with each other in one turn, so a comparison must be cheap. */
const patterns = new WeakMap<RetentionRule, DestinationPattern | undefined>();

function patternOf(rule: RetentionRule): DestinationPattern | undefined {
  return patterns.get(rule) ?? patterns.set(rule, DestinationPattern.parse(rule.topics)).get(rule);
}
