import { DestinationPattern, virtualTopicOf } from '@lockstep/core';
import { LinkFilter } from '@lockstep/federation';

import { formatProblem } from './config-error.ts';
import type { ConfigProblem } from './config-error.ts';
import { wronglyEncoded } from './odd-characters.ts';
import type { LinkValues } from './link-schema.ts';
import type { ConfigValues } from './schema.ts';
import type { MergedSources } from './sources.ts';
import type { ConfigPath, YamlFile } from './yaml-file.ts';

/** Returns warnings about valid settings that are probably mistakes, one line each. */
export function findWarnings(file: YamlFile | null, values: ConfigValues, merged: MergedSources): readonly string[] {
  const warnings: ConfigProblem[] = patterns(values).flatMap(({ path, pattern, link }) => {
    const allowed = explainPattern(pattern) ?? (link === undefined ? null : explainDrain(link, pattern));
    return allowed === null
      ? []
      : [{ where: merged.origin(path), key: path.join('.'), given: `'${pattern}'`, allowed }];
  });
  for (const { path } of wronglyEncoded(file?.scalars ?? [])) {
    const allowed = 'contains characters that are not UTF-8 and cannot be read: save the file as UTF-8';
    warnings.push({ where: merged.origin(path), key: path.join('.'), given: null, allowed });
  }
  for (const key of (['ldap', 'oidc'] as const).filter((one) => values[one] !== undefined)) {
    const allowed = 'without `permissions`, each of its users can do everything, also administer the broker';
    if (values.permissions === undefined) warnings.push({ where: merged.origin([key]), key, given: null, allowed });
  }
  // `/dev/null` is the usual way to name no file.
  if (file !== null && Object.keys(file.values).length === 0 && file.name !== '/dev/null') {
    const allowed = 'the file has no settings: the node uses the defaults, without users';
    warnings.push({ where: file.name, key: '', given: null, allowed });
  }
  return warnings.map(formatProblem);
}

interface PlacedPattern {
  readonly path: ConfigPath;
  readonly pattern: string;
  /** The link that drains the queues of this pattern. */
  readonly link?: LinkValues;
}

function patterns({ permissions, destinations, links }: ConfigValues): readonly PlacedPattern[] {
  const matches = (key: string, entries: readonly { readonly match: string }[] | undefined): PlacedPattern[] =>
    (entries ?? []).map(({ match }, i) => ({ path: [key, i, 'match'], pattern: match }));
  const ofLinks = (links ?? []).flatMap((link, i) =>
    (['include', 'exclude', 'static', 'drain'] as const).flatMap((key) =>
      link[key].map((pattern, j) => ({ path: ['links', i, key, j], pattern, ...(key === 'drain' ? { link } : {}) })),
    ),
  );
  return [...matches('permissions', permissions), ...matches('destinations', destinations), ...ofLinks];
}

/** Returns a warning about wildcards that match nothing or only themselves, or null. */
function explainPattern(pattern: string): string | null {
  const levels = pattern.replace(/^\/[a-z-]+\//, '').split('.');
  if (levels.includes('#')) return 'matches nothing: use > where RabbitMQ uses #, for example /queue/orders.>';
  if (!levels.some((level) => level.length > 1 && /[*>]/.test(level))) return null;
  return 'matches only a destination with exactly this name: * and > are wildcards only if they are a whole level, as in /queue/orders.* or /queue/orders.>';
}

/** Returns a warning if the messages of ActiveMQ's virtual topics would arrive more than once, or null. */
function explainDrain({ peer, include, exclude }: LinkValues, queue: string): string | null {
  if (peer !== 'activemq') return null;
  if (queue.startsWith('/queue/Consumer.*.')) {
    return 'ActiveMQ creates a queue with exactly this name, which gets a copy of each message: list each queue, or use /queue/>';
  }
  const drainsAll = DestinationPattern.parse(queue)?.covers('/queue/Consumer.A.VirtualTopic.A') === true;
  const topic = virtualTopicOf(queue) ?? (drainsAll ? '/topic/VirtualTopic.>' : null);
  if (topic === null || !new LinkFilter({ include, exclude }).passes(topic)) return null;
  return `messages of virtual topics arrive twice, from their queues and over the topic: add ${topic} to \`exclude\``;
}
