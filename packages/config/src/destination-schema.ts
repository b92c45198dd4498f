import {
  defaultBrokerOptions,
  DestinationPattern,
  explainSelectorError,
  hasInnerMultiLevelWildcard,
  mapPolicyKeys,
  parseSelector,
  Selector,
} from '@lockstep/core';
import type { PolicyKey, PolicyKeyName, PolicyValue, PolicyValues } from '@lockstep/core';
import type { z } from 'zod';
import {
  bareName,
  hasHostMark,
  isAdvisoryTopic,
  isNamedQueue,
  isNamedTopic,
  topicNamed,
  withDefaultKind,
} from '@lockstep/kernel';

import {
  durationKey,
  flagKey,
  matchingKey,
  valueKey,
  choiceKey,
  textKey,
  textOrNumberKey,
  timeKey,
  parseBytes,
  listKey,
  sectionKey,
  wholeNumberKey,
} from './leaves.ts';
import { entryHostKey } from './host-schema.ts';

export const patternAllowed =
  "'>' for all destinations, or a pattern such as /queue/orders.> or /topic/*.prices; * matches one level, > all further levels";

/** A key whose value is a destination pattern. */
export function patternKey(description: string): z.ZodType<string> {
  const isPattern = (text: string): boolean => DestinationPattern.parse(text) !== undefined && !hasHostMark(text);
  return matchingKey(patternAllowed, isPattern, description);
}

/** `zero`: the meaning of 0. */
function size(zero: string, description: string): z.ZodType<number> {
  const allowed = `a size, such as 64MiB, or a number of bytes; 0 means ${zero}`;
  return valueKey(textOrNumberKey(allowed), allowed, description, parseBytes);
}

function factor(description: string): z.ZodType<number> {
  const allowed = 'a number from 1 to 100, such as 2 or 1.5';
  return valueKey(textOrNumberKey(allowed), allowed, description, (given) => {
    const value = /^\d+(\.\d+)?$/.test(String(given)) ? Number(given) : NaN;
    return value >= 1 && value <= 100 ? value : undefined;
  });
}

const queueAllowed = 'a queue: /queue/NAME, or only NAME';

function queue(description: string): z.ZodType<string> {
  return valueKey(textKey(queueAllowed), queueAllowed, description, (given) => {
    const name = withDefaultKind('queue', String(given));
    return isNamedQueue(name) && !hasHostMark(name) && /^[^/\s,*>][^\s,*>]{0,200}$/.test(bareName(name))
      ? name
      : undefined;
  });
}

/** Whether the name is valid in an entry with `topics`, as the collecting queue or as one of its topics. */
export function hasValidBareName(name: string): boolean {
  return /^[^,\p{Cc}]{1,255}$/u.test(bareName(name));
}

const topicAllowed =
  'a topic or a pattern, such as /topic/orders or /topic/orders.>, with > only at the end; advisories are not stored';

const topic = valueKey(textKey(topicAllowed), topicAllowed, '', (given) => {
  const name = String(given);
  const isTopic = isNamedTopic(name) && !hasHostMark(name) && hasValidBareName(name) && !isAdvisoryTopic(name);
  return isTopic && !hasInnerMultiLevelWildcard(name) ? name : undefined;
});

const selectorAllowed = "a selector, such as `region = 'eu'`";

const selector = textKey(selectorAllowed)
  .superRefine((given, context) => {
    const parsed = parseSelector(String(given));
    if (parsed instanceof Selector) return;
    const [problem] = explainSelectorError(String(given), parsed).split('\n');
    context.addIssue({ code: 'custom', message: `must be ${selectorAllowed} (${problem})` });
  })
  .meta({
    description: 'With `topics`: the queue collects only the messages that this selects.',
    allowed: selectorAllowed,
  });

function valueSchema(key: PolicyKey): z.ZodType<PolicyValue> {
  switch (key.type) {
    case 'flag':
      return flagKey(key.description);
    case 'choice':
      return choiceKey(key.choices, key.description);
    case 'count':
      return wholeNumberKey(key.zero, key.description);
    case 'time':
      return timeKey(key.zero, key.description);
    case 'period':
      return durationKey('1ms', key.description);
    case 'size':
      return size(key.zero, key.description);
    case 'factor':
      return factor(key.description);
    case 'queue':
      return queue(key.description);
  }
}

function policyKeySchema(key: PolicyKey): z.ZodType<PolicyValue> {
  const schema = valueSchema(key);
  return key.default === undefined ? schema.optional() : schema.prefault(key.default);
}

type PolicyShape = { readonly [Name in PolicyKeyName]: z.ZodType<PolicyValues[Name]> };

export const destinationKey = sectionKey('', {
  host: entryHostKey,
  match: patternKey('The destinations to which this entry applies.'),
  ...mapPolicyKeys<PolicyShape>(policyKeySchema),
  topics: listKey(
    topic,
    `[${topicNamed('orders.>')}]`,
    'The queue that `match` names receives each message of these topics once, also without consumers. This key applies even if an earlier entry matches the queue.',
  ).optional(),
  selector: selector.optional(),
});

export const duplicatesKey = sectionKey(
  'A SEND that repeats a `duplicate-id` for the same destination gets its RECEIPT and has no other effect. The values of the master apply.',
  {
    ids: wholeNumberKey(
      'no detection',
      'How many ids the broker remembers, for all queues of a virtual host together. The oldest are forgotten first. Default: the last 100,000, and all ids of the last minute: see docs/operate/failover.md#repeated-sends.',
    ).optional(),
    age: durationKey('1s', 'How long the broker remembers an id. The time of an outage does not count.').prefault(
      defaultBrokerOptions.duplicateAgeMs,
    ),
  },
);
