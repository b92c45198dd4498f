import { policyDestinationOf } from '@lockstep/core';
import { isNamedTopic } from '@lockstep/kernel';
import { formatByteCount, formatQuantity } from '@lockstep/node';
import type { DestinationPolicies, DestinationRule } from '@lockstep/node';
import { z } from 'zod';

import { destinationKey } from '../destination-schema.ts';

/** An entry of `destinations`. */
interface PolicyEntry {
  /** The first entry has the number 1. */
  readonly number: number;
  readonly match: string;
}

/** The policy that applies to a destination, key by key. */
export interface PolicyInForce {
  readonly entry: PolicyEntry | null;
  readonly keys: readonly {
    readonly key: string;
    readonly value: string | number | boolean | readonly string[];
    readonly text: string;
    readonly entry: PolicyEntry | null;
  }[];
}

const entrySchema = z.object({
  number: z.int().meta({ description: 'Place in `destinations`, from 1' }),
  match: z.string(),
});

export const policySchema: z.ZodType<PolicyInForce> = z
  .object({
    entry: entrySchema.nullable().meta({ description: 'The first entry that matches; null: none does' }),
    keys: z.array(
      z.object({
        key: z.string().meta({ example: 'maxMessages' }),
        value: z
          .union([z.string(), z.number(), z.boolean(), z.array(z.string())])
          .meta({ description: 'Times in milliseconds, sizes in bytes' }),
        text: z.string().meta({ description: 'The value for people' }),
        entry: entrySchema.nullable().meta({ description: 'The entry that sets the value; null: it is the default' }),
      }),
    ),
  })
  .meta({ id: 'Policy', description: 'The policy in force on this node' });

type Key = Exclude<keyof DestinationRule, 'host' | 'match' | 'topics' | 'selector'>;

export const defaultRule = destinationKey.parse({ match: '>' }) as unknown as Required<DestinationRule>;
export const policyKeys = Object.keys(defaultRule).filter((key) => key !== 'match') as readonly Key[];
const topicKeys: ReadonlySet<Key> = new Set(['slowSubscriber', 'sharedSubscriptions'] as const);
const streamKeys: ReadonlySet<Key> = new Set(['retain', 'retainFor', 'retainBytes'] as const);
const queueKeys: ReadonlySet<Key> = new Set([
  'deleteIdleQueues',
  'collectVirtualTopic',
  'subscribeByName',
  'stream',
] as const);
const timeKeys: ReadonlySet<Key> = new Set([
  'ackTimeout',
  'alarmAfter',
  'redeliveryDelay',
  'redeliveryDelayMax',
  'timeToLive',
  'deleteIdle',
  'retainFor',
] as const);
const timeUnits = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1000],
  ['ms', 1],
] as const;

function formatValue(key: Key, value: string | number | boolean): string {
  if (typeof value !== 'number') return String(value);
  if (value === 0 && (key === 'deleteIdle' || key === 'alarmAfter')) return 'never';
  if (value === 0) return key === 'redeliveryDelay' || streamKeys.has(key) ? 'none' : 'no limit';
  if (!timeKeys.has(key)) return key === 'maxBytes' || key === 'retainBytes' ? formatByteCount(value) : String(value);
  const [unit, ms] = timeUnits.find(([, length]) => value % length === 0)!;
  return `${value / ms}${unit}`;
}

const byteUnits = [
  ['GiB', 1024 ** 3],
  ['MiB', 1024 ** 2],
  ['KiB', 1024],
] as const;

/** Formats a value without rounding, so that different values have different texts. */
export function formatWithUnit(key: Key, value: string | number | boolean): string {
  if (typeof value !== 'number' || value === 0) return formatValue(key, value);
  if (key === 'maxMessages' || key === 'retain') return formatQuantity(value, 'message');
  if (key === 'maxDeliveries') return formatQuantity(value, 'delivery', 'deliveries');
  if (key !== 'maxBytes' && key !== 'retainBytes') return formatValue(key, value);
  const unit = byteUnits.find(([, bytes]) => value % bytes === 0);
  return unit === undefined ? formatQuantity(value, 'byte') : `${value / unit[1]} ${unit[0]}`;
}

/** Describes the policy of a destination. A durable subscription has that of the `topic` to which it is bound. */
export function describePolicy(policies: DestinationPolicies, name: string, topic: string | null): PolicyInForce {
  const destination = policyDestinationOf(name, topic);
  const { rules } = policies;
  const entryOf = (rule: DestinationRule): PolicyEntry => ({ number: rules.indexOf(rule) + 1, match: rule.match });
  const rule = policies.ruleOf(destination);
  const entry = rule === undefined ? null : entryOf(rule);
  const keys = policyKeys
    .filter((key) => key !== 'glob' && !(isNamedTopic(destination) ? queueKeys : topicKeys).has(key))
    .filter((key) => !streamKeys.has(key) || isNamedTopic(destination) || (rule?.[key] ?? 0) !== 0)
    .map((key) => {
      const value = rule?.[key] ?? defaultRule[key];
      return { key, value, text: formatValue(key, value), entry: value === defaultRule[key] ? null : entry };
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
