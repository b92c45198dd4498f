import type { LinkView } from '@lockstep/api';
import { isNamedTopic, virtualTopicOf } from '@lockstep/kernel';
import { networkTtlOf } from '@lockstep/node';
import type { DestinationRule } from '@lockstep/node';

import type { NodeSettings } from '../load-config.ts';

type Compared = Pick<NodeSettings, 'destinations' | 'links' | 'security'>;

type PresentLink = Pick<LinkView, 'configured'>;

/** Warns of changes that harm a network of brokers. `links`: the links that the broker has now. */
export function findLinkWarnings(before: Compared, after: Compared, links: readonly PresentLink[]): readonly string[] {
  return [...findLimitWarnings(before, after, links.length > 0), ...findDistanceWarnings(before, after, links)];
}

/** Warns if the broker's `networkTTL` falls, because it also applies to the links that other brokers open. */
function findDistanceWarnings(before: Compared, after: Compared, links: readonly PresentLink[]): readonly string[] {
  const [old, ttl] = [networkTtlOf(before.links), networkTtlOf(after.links)];
  const isHub = links.some(({ configured }) => configured === 'there') || hasLinkUser(after);
  if (ttl >= old || !isHub) return [];
  const effect =
    ttl === 1
      ? 'No messages will pass through this broker from one linked broker to another'
      : `Messages from a linked broker will reach only consumers within ${ttl} links of that broker`;
  return [
    `the networkTTL of this broker falls from ${old} to ${ttl}: the highest value of its own links also applies to the links that other brokers open to it. ${effect}. To restrict a single link, use \`include\` or \`exclude\``,
  ];
}

/**
 * Warns of policies whose `maxMessages` or `maxBytes` could drop topic messages from a linked broker, which sends its
 * whole backlog at once after an outage. A limit gets no warning if the broker had both links and that limit before the
 * change. `isLinked`: other brokers have opened links to this one.
 */
function findLimitWarnings(before: Compared, after: Compared, isLinked: boolean): readonly string[] {
  const known = isLinked || expectsLinks(before) ? describeLossyLimits(before.destinations) : [];
  if (!isLinked && !expectsLinks(after)) return [];
  return describeLossyLimits(after.destinations).filter((warning) => !known.includes(warning));
}

function expectsLinks(settings: Compared): boolean {
  return settings.links.length > 0 || hasLinkUser(settings);
}

function hasLinkUser({ security }: Compared): boolean {
  return security.users.some(({ link }) => link === true);
}

function describeLossyLimits(rules: readonly DestinationRule[]): readonly string[] {
  return rules.flatMap((rule) => {
    const { match, host, maxMessages, maxBytes, whenFull } = rule;
    const queues = describeTopicQueues(rule);
    const keepsMessages = whenFull === 'reject-publish' || whenFull === 'dead-letter';
    if (queues === null || keepsMessages || (maxMessages === 0 && maxBytes === 0)) return [];
    const where = host === undefined ? match : `${match} in the virtual host ${host}`;
    const limit = maxMessages > 0 ? `maxMessages: ${maxMessages}` : `maxBytes: ${maxBytes}`;
    return [
      `the policy of ${where} limits ${queues} (${limit}). After an outage, a link brings its backlog at once, and the messages beyond the limit are dropped, even while a consumer works. With \`whenFull: reject-publish\` they wait at their broker instead, and producers here get an ERROR while the queue is full`,
    ];
  });
}

/**
 * Describes the queues that the rule is for, if they get the messages of topics; null: the rule is not for such queues
 * in particular.
 */
function describeTopicQueues({ match, topics = [] }: DestinationRule): string | null {
  if (topics.length > 0) return 'a collecting queue';
  if (virtualTopicOf(match) !== null) return 'the queues of virtual topics';
  return isNamedTopic(match) || match === '>' ? 'durable subscriptions' : null;
}
