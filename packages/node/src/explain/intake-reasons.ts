import { slavesLimit, witnessLimit } from '@lockstep/core';
import { policyDestinationOf } from '@lockstep/core';
import type { DestinationPolicy, QueueDetails, QueueStatus, ReachedQuota } from '@lockstep/core';

import { formatClient } from './consumer-text.ts';
import type { IntakeUsage } from './explain-input.ts';
import type { NodeClientsView, Reason } from './types.ts';
import { formatByteCount, formatQuantity } from './wording.ts';

/** The number of waiting producers, and of senders, that a reason names. */
const producersMax = 3;

/** The code of the reason, and of the alarm, for a quota of the admission. */
export function quotaCodeOf({
  owner,
  resource,
}: ReachedQuota): `${'host' | 'streams' | 'forwards' | 'disk' | 'heap' | 'index' | 'store'}-full` {
  if (owner === 'host' || owner === 'streams' || owner === 'forwards') return `${owner}-full`;
  if (resource === 'disk') return 'disk-full';
  return resource === 'heapBytes' ? 'heap-full' : resource === 'indexBytes' ? 'index-full' : 'store-full';
}

export function describeForwardShare({ limit, host }: ReachedQuota): { reason: string; remedy: string } {
  const where = host === null ? '' : ` in virtual host ${host}`;
  return {
    reason: `SENDs to topics that linked brokers want are refused${where}: the messages that wait for these brokers have reached their share of ${limit}`,
    remedy: `bring back the brokers that \`lockstep links\` lists, limit their /forward/ queues by a policy, delete a backlog with \`lockstep links discard BROKER\`, or ${limit.startsWith('the ') ? 'enlarge' : 'raise'} ${limit}`,
  };
}

/** Null for a full disk of the master, whose reason `intakeReasons` takes from the state of the disk. */
function quotaReason(quota: ReachedQuota, intake: IntakeUsage): Reason | null {
  const { storeBytes, storeBytesMax, indexBytes, indexBytesMax } = intake;
  const { limit, host } = quota;
  const code = quotaCodeOf(quota);
  switch (code) {
    case 'store-full': {
      const text = `SENDs are refused: waiting messages take ${formatByteCount(storeBytes)}, and journal.hardLimitBytes is ${formatByteCount(storeBytesMax)}. Consume or purge messages of any queue, or raise the limit`;
      return { code, text, storeBytes, storeBytesMax };
    }
    case 'index-full': {
      const text = `SENDs are refused: the index of waiting messages takes ${formatByteCount(indexBytes)}, and limits.indexBytes is ${formatByteCount(indexBytesMax)}. Consume or purge messages of any queue, or raise the limit`;
      return { code, text, indexBytes, indexBytesMax };
    }
    case 'heap-full': {
      const text =
        'new queues, subscriptions and schedules are refused: the existing ones take their share of the heap. Delete those that are not needed, or give all nodes a larger heap';
      return { code, text };
    }
    case 'streams-full': {
      const text = `SENDs to streams are refused: streams and retained messages take their share of ${limit}. Lower retain, retainFor or retainBytes in the policies, or delete streams`;
      return { code, text, limit };
    }
    case 'forwards-full': {
      const { reason, remedy } = describeForwardShare(quota);
      return { code, text: `${reason}. To make room, ${remedy}`, limit };
    }
    case 'host-full': {
      const which = quota.resource === 'bytes' ? 'its maxBytes' : `its share of ${limit}`;
      const text = `SENDs are refused: virtual host ${host} has reached ${which}. Consume or purge messages of any of its queues, or raise the limit`;
      return { code, text, limit };
    }
    case 'disk-full': {
      const why = [witnessLimit, slavesLimit].find((one) => quota.refusal.message.includes(one));
      if (why === undefined) return null;
      return { code, text: `SENDs are refused: ${why}. \`lockstep alarms\` names the remedy`, why };
    }
  }
}

/** Why SENDs to the destination are refused or slowed. `messageBytes` is the expected size of the next message. */
export function intakeReasons(intake: IntakeUsage, destination: string, messageBytes: number): readonly Reason[] {
  const { disk } = intake;
  const quotas = new Map(intake.quotasFor(destination, messageBytes).map((quota) => [quotaCodeOf(quota), quota]));
  const reasons = [...quotas.values()].flatMap((quota) => quotaReason(quota, intake) ?? []);
  if (disk.pressure === 'hard') {
    const text = `SENDs are refused: ${disk.reason} on the master. Free disk space there, or consume messages`;
    reasons.push({ code: 'disk-full', text, why: disk.reason });
  } else if (disk.pressure === 'soft' && !quotas.has('store-full')) {
    const text = `producers are slowed: ${disk.reason} on the master. Free disk space there, or consume messages, before SENDs are refused`;
    reasons.push({ code: 'disk-filling', text, why: disk.reason });
  }
  return reasons;
}

/** Why SENDs to this queue wait or are refused: it has reached the limit of its policy. */
export function queueLimitReasons(
  queue: Pick<QueueDetails, 'depth' | 'bytes' | 'topic'> & Partial<Pick<QueueDetails, 'name' | 'dispatch'>>,
  { maxMessages, maxBytes, whenFull, countUnacknowledged, rejectsTopics }: DestinationPolicy,
  nodes: readonly NodeClientsView[] = [],
): readonly Reason[] {
  const { name = 'the queue', topic, dispatch } = queue;
  // A slave does not know which messages consumers hold.
  const uncounted = countUnacknowledged ? [] : dispatch?.consumers;
  if (uncounted === undefined) return [];
  const depth = uncounted.reduce((rest, one) => rest - one.messages, queue.depth);
  const bytes = uncounted.reduce((rest, one) => rest - one.bytes, queue.bytes);
  if (whenFull !== 'wait' && whenFull !== 'reject') return [];
  if (depth < maxMessages && bytes < maxBytes) return [];
  const held =
    depth >= maxMessages
      ? `${depth} of ${maxMessages} messages (maxMessages)`
      : `${formatByteCount(bytes)} of ${formatByteCount(maxBytes)} (maxBytes)`;
  const ofTopic = rejectsTopics
    ? `SENDs to ${topic} are refused if ${name} would get them`
    : `it misses the messages of ${topic}`;
  const effect = topic === null ? `SENDs to it ${whenFull === 'wait' ? 'wait' : 'are refused'}` : ofTopic;
  const besides = countUnacknowledged ? '' : ', besides those that consumers hold';
  const later =
    whenFull === 'wait' && topic === null
      ? ' Without on-refusal:continue, a waiting SEND holds up the later frames of its connection.'
      : '';
  const waiting = nodes.flatMap(({ node, producers = [] }) => producers.map((one) => ({ ...one, node })));
  const named =
    waiting.slice(0, producersMax).map(formatClient).join(', ') + (waiting.length > producersMax ? ' and more' : '');
  const senders = waiting.length === 0 ? '' : ` Waiting to send: ${named}.`;
  const text = `${effect}: it holds ${held}${besides}.${senders}${formatLargestSenders(nodes)}${later} Consume or purge messages, or raise the limit in its policy`;
  return [{ code: 'queue-full', text, depth, bytes, whenFull, ...(waiting[0] && { session: waiting[0].session }) }];
}

/** The client that has filled a queue may have given up long ago, while others wait in its place. */
function formatLargestSenders(nodes: readonly NodeClientsView[]): string {
  const named = nodes
    .flatMap(({ node, senders = [] }) => senders.map((one) => ({ ...one, node })))
    .sort((one, other) => other.messages - one.messages)
    .slice(0, producersMax)
    .map((one) => {
      const ended = one.isEnded === true ? 'ended connections such as ' : '';
      return `${formatQuantity(one.messages, 'message')} from ${ended}${formatClient(one)}`;
    });
  return named.length === 0 ? '' : ` Largest senders: ${named.join(', ')}.`;
}

/** Names the first of a topic's durable subscriptions and bound queues that refuses its messages. */
export function refusingQueueReasons(
  queues: readonly QueueStatus[],
  status: { describeQueue(name: string): QueueDetails },
  policyOf: (destination: string) => DestinationPolicy,
): readonly Reason[] {
  for (const { name, topic } of queues) {
    const policy = policyOf(policyDestinationOf(name, topic));
    const reasons = policy.rejectsTopics ? queueLimitReasons(status.describeQueue(name), policy) : [];
    if (reasons.length > 0) return reasons.map((reason) => ({ ...reason, queue: name }));
  }
  return [];
}
