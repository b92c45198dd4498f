// Finds the keys of `destinations` that can have no effect on what their entry matches.
import { defaultPolicyValues, hasWildcard, policyKeyNames, policyKeys } from '@lockstep/core';
import type { PolicyKeyName, PolicyValues } from '@lockstep/core';
import { isForwardQueue, isNamedQueue, isNamedTopic } from '@lockstep/kernel';

import type { Finding } from './config-error.ts';
import type { ConfigValues } from './schema.ts';
import { getIn } from './sources.ts';
import type { MergedSources } from './sources.ts';

type Entry = Partial<PolicyValues> & { readonly match: string };

const forwardKeys: readonly string[] = policyKeyNames.filter((name) => policyKeys[name].scope === 'all');

const readersRemoveNothing = 'its readers settle no messages';
const neverFull = 'it drops its oldest messages';
const neverDead = 'it has no dead letters';

/** The keys that a stream ignores, each with the remedy or the reason. */
const unusedInStreams: Partial<Record<PolicyKeyName, string>> = {
  maxMessages: 'set `retain` instead',
  maxBytes: 'set `retainBytes` instead',
  whenFull: neverFull,
  countUnacknowledged: neverFull,
  deleteIdle: 'set `retainFor` instead',
  deleteIdleQueues: 'set `retainFor` instead',
  deadLetter: neverDead,
  deadLetterQueue: neverDead,
  expired: neverDead,
  ackTimeout: readersRemoveNothing,
  strictGroupOrder: readersRemoveNothing,
  maxUnacknowledged: 'each reader has its own prefetch window',
  rateLimit: 'each reader has its own prefetch window',
  maxDeliveries: readersRemoveNothing,
  countLostConnections: readersRemoveNothing,
  redeliveryDelay: readersRemoveNothing,
  redeliveryBackoff: readersRemoveNothing,
  redeliveryDelayMax: readersRemoveNothing,
};

/** The keys whose values differ from the defaults. A default is never a mistake. */
function listSetKeys(entry: Entry): readonly PolicyKeyName[] {
  return policyKeyNames.filter((key) => entry[key] !== undefined && entry[key] !== defaultPolicyValues[key]);
}

/** Returns the keys of the entry that a stream ignores, each with the remedy or the reason. */
export function findUnusedInStream(entry: Entry): readonly (readonly [key: PolicyKeyName, hint: string])[] {
  return listSetKeys(entry).flatMap((key) => (unusedInStreams[key] === undefined ? [] : [[key, unusedInStreams[key]]]));
}

export function findUnusedKeys({ destinations = [] }: ConfigValues, merged: MergedSources): Finding[] {
  return destinations.flatMap((entry, index) => {
    const path = ['destinations', index];
    if (isForwardQueue(entry.match) && hasWildcard(entry.match)) {
      const allowed = 'matches nothing: write one entry for each broker, with its id in place of the wildcard';
      return [{ path: [...path, 'match'], given: `'${entry.match}'`, allowed }];
    }
    const written = Object.keys(getIn(merged.values, path) ?? {}).filter((key) => key !== 'host' && key !== 'match');
    return written.flatMap((key) => {
      const allowed = explainUnused(entry, key);
      return allowed === null ? [] : [{ path: [...path, key], given: '', allowed }];
    });
  });
}

/** Null: the key can have an effect. */
function explainUnused(entry: Entry, written: string): string | null {
  const { match } = entry;
  if (isForwardQueue(match))
    return forwardKeys.includes(written) ? null : `has no effect on ${match}, which has only ${forwardKeys.join(', ')}`;
  const key = listSetKeys(entry).find((one) => one === written);
  if (key === undefined) return null;
  const { scope } = policyKeys[key];
  if (scope === 'queues' && isNamedTopic(match)) return 'has no effect on topics, only on queues';
  if (scope === 'topics' && isNamedQueue(match)) return 'has no effect on queues, only on topics';
  // An entry for `>` also matches topics, on which the keys of a queue have an effect.
  const hint = entry.stream === true && isNamedQueue(match) ? unusedInStreams[key] : undefined;
  return hint === undefined ? explainIncomplete(entry, key) : `has no effect on a stream: ${hint}`;
}

/** Explains a key that only modifies another one, which the entry lacks. An entry inherits nothing from later ones. */
function explainIncomplete({ rateLimit, deadLetter }: Entry, key: PolicyKeyName): string | null {
  if (key === 'rateLimitPeriod' && rateLimit === 0) return 'has no effect without `rateLimit`';
  if (key === 'deadLetterQueue' && deadLetter !== 'shared') return `has no effect with \`deadLetter: ${deadLetter}\``;
  return null;
}
