import type { PolicyEntry, PolicyInForce } from '@lockstep/api';
import { defaultPolicyValues, policyDestinationOf, policyKeyNames, policyKeys } from '@lockstep/core';
import type { MeaningOfZero, PolicyKeyName, PolicyValue } from '@lockstep/core';
import {
  defaultHost,
  hostOf,
  hostOption,
  isForwardQueue,
  isNamedTopic,
  plainName,
  quoteForShell,
} from '@lockstep/kernel';
import { faultAlarmMs, formatByteCount, formatQuantity } from '@lockstep/node';
import type { DestinationPolicies, DestinationRule } from '@lockstep/node';

/** The rule that applies if no entry matches. */
export const defaultRule: DestinationRule = { match: '>', ...defaultPolicyValues };

const zeroTexts: Readonly<Record<MeaningOfZero, string>> = {
  'no limit': 'no limit',
  never: 'never',
  'no delay': 'none',
  'no such limit': 'none',
};

const timeUnits = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1000],
  ['ms', 1],
] as const;

function isTime(name: PolicyKeyName): boolean {
  const { type } = policyKeys[name];
  return type === 'time' || type === 'period';
}

function formatValue(name: PolicyKeyName, value: PolicyValue): string {
  const key = policyKeys[name];
  if (value === undefined) return 'not set';
  if (typeof value !== 'number') return String(value);
  if (value === 0 && 'zero' in key) return zeroTexts[key.zero];
  if (key.type === 'size') return formatByteCount(value);
  if (!isTime(name)) return String(value);
  const [unit, ms] = timeUnits.find(([, length]) => value % length === 0)!;
  return `${value / ms}${unit}`;
}

const byteUnits = [
  ['GiB', 1024 ** 3],
  ['MiB', 1024 ** 2],
  ['KiB', 1024],
] as const;

const plurals = { message: 'messages', delivery: 'deliveries' } as const;

/** Formats a value without rounding, so that different values have different texts. */
export function formatWithUnit(name: PolicyKeyName, value: PolicyValue): string {
  const key = policyKeys[name];
  if (typeof value !== 'number' || value === 0) return formatValue(name, value);
  if (key.type === 'count' && key.unit !== null) return formatQuantity(value, key.unit, plurals[key.unit]);
  if (key.type !== 'size') return formatValue(name, value);
  const unit = byteUnits.find(([, bytes]) => value % bytes === 0);
  return unit === undefined ? formatQuantity(value, 'byte') : `${value / unit[1]} ${unit[0]}`;
}

/** Whether the description of a destination's policy has the key. `rule`: the entry that matches the destination. */
export function isListed(name: PolicyKeyName, destination: string, rule: DestinationRule | undefined): boolean {
  const { scope } = policyKeys[name];
  if (isForwardQueue(destination)) return scope === 'all';
  switch (scope) {
    case 'all':
    case 'queues-and-topics':
      return true;
    case 'queues':
      return !isNamedTopic(destination);
    case 'topics':
      return isNamedTopic(destination);
    case 'topics-and-streams':
      // A client can make any queue a stream, so a queue has the key whenever its entry sets it.
      return isNamedTopic(destination) || (rule?.[name] ?? 0) !== 0;
    case 'entry':
      return false;
  }
}

/** Describes the policy of a destination. A durable subscription has that of the `topic` to which it is bound. */
export function describePolicy(policies: DestinationPolicies, name: string, topic: string | null): PolicyInForce {
  const destination = policyDestinationOf(name, topic);
  const { rules } = policies;
  const entryOf = (rule: DestinationRule): PolicyEntry => ({ number: rules.indexOf(rule) + 1, match: rule.match });
  const rule = policies.ruleOf(destination);
  const entry = rule === undefined ? null : entryOf(rule);
  const keys = policyKeyNames
    .filter((key) => isListed(key, destination, rule))
    .map((key) => {
      const value = rule?.[key] ?? defaultRule[key];
      const text = formatValue(key, value);
      // Only `alarmAfter` can be undefined. The time after which faults raise an alarm is then shown as its value.
      return { key, value: value ?? faultAlarmMs, text, entry: value === defaultRule[key] ? null : entry };
    });
  const collected = policies.rulesNaming(destination).flatMap((one) => {
    const { topics = [], selector = '' } = one;
    if (topics.length === 0) return [];
    const rows = [{ key: 'topics', value: topics, text: topics.join(', '), entry: entryOf(one) }];
    return selector === ''
      ? rows
      : [...rows, { key: 'selector', value: selector, text: selector, entry: entryOf(one) }];
  });
  return { entry, keys: [...keys, ...collected] };
}

/**
 * Tells an operator how to set `alarmAfter` for one queue or topic. Entries inherit nothing, so the advice repeats the
 * values that apply now. `isInFile`: the nodes' files have the policies, and `lockstep policies` cannot change them.
 */
export function adviseAlarmAfter(
  policies: DestinationPolicies,
  destination: string,
  alarmAfter: number,
  isInFile: boolean,
): string {
  const [host, match] = [hostOf(destination), plainName(destination)];
  const rule = policies.ruleOf(destination);
  const wanted = { ...(rule ?? defaultRule), alarmAfter };
  // `lockstep policies` changes the entry that names exactly this destination, even if an earlier entry hides it.
  const own = policies.rulesNaming(destination).find((one) => (one.host ?? defaultHost) === host);
  const base = (isInFile ? undefined : own) ?? defaultRule;
  const values = policyKeyNames
    .filter((key) => policyKeys[key].scope !== 'entry' && wanted[key] !== base[key])
    .map((key) => [key, formatForInput(key, wanted[key])] as const);
  if (isInFile) {
    const entry = [...(host === defaultHost ? [] : [['host', host] as const]), ['match', match] as const, ...values];
    const pairs = entry.map(([key, text]) => `${key}: ${/^[\w./-]+$/.test(text) ? text : JSON.stringify(text)}`);
    const place = rule === undefined ? 'at the end' : `before entry ${policies.rules.indexOf(rule) + 1}`;
    if (own !== undefined && own === rule)
      return `set \`alarmAfter: ${formatForInput('alarmAfter', alarmAfter)}\` for ${match} in the file of each node, and reload it`;
    return `add \`{ ${pairs.join(', ')} }\` ${place} of \`destinations\` in the file of each node, and reload it`;
  }
  const words = [match, ...values.map((pair) => pair.join('='))].map(quoteForShell);
  const position = own === undefined || own === rule ? '' : ` --position ${policies.rules.indexOf(rule!) + 1}`;
  return `run \`lockstep policies set ${words.join(' ')}${position}${hostOption(host)}\``;
}

function formatForInput(name: PolicyKeyName, value: PolicyValue): string {
  return isTime(name) && value !== 0 ? formatValue(name, value) : String(value);
}
