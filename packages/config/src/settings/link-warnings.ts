import { isNamedTopic, virtualTopicOf } from '@lockstep/kernel';
import type { DestinationRule } from '@lockstep/node';

import type { NodeSettings } from '../load-config.ts';

type Compared = Pick<NodeSettings, 'destinations' | 'links' | 'security'>;

/**
 * Warns of policies whose `maxMessages` or `maxBytes` could drop topic messages from a linked broker, which sends its
 * whole backlog at once after an outage. A limit gets no warning if the broker had both links and that limit before the
 * change. `isLinked`: other brokers have opened links to this one.
 */
export function findLinkWarnings(before: Compared, after: Compared, isLinked: boolean): readonly string[] {
  const known = isLinked || expectsLinks(before) ? describeLossyLimits(before.destinations) : [];
  if (!isLinked && !expectsLinks(after)) return [];
  return describeLossyLimits(after.destinations).filter((warning) => !known.includes(warning));
}

function expectsLinks({ links, security }: Compared): boolean {
  return links.length > 0 || security.users.some(({ link }) => link === true);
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
