import type { DestinationPolicy, QueueDetails } from '@lockstep/core';

import type { IntakeUsage } from './explain-input.ts';
import type { Reason } from './types.ts';
import { formatByteCount } from './wording.ts';

/** Approximate overhead of one message in the store and in the index. */
const storeOverheadBytes = 64;
const indexEntryBytes = 32;

/** Why SENDs are refused or slowed. `messageBytes` is the expected size of the next message. */
export function intakeReasons(intake: IntakeUsage, messageBytes: number): readonly Reason[] {
  const { storeBytes, storeBytesMax, indexBytes: indexBytesUsed, indexBytesMax, disk } = intake;
  const reasons: Reason[] = [];
  if (storeBytes + messageBytes + storeOverheadBytes > storeBytesMax) {
    const text = `SENDs are refused: waiting messages take ${formatByteCount(storeBytes)}, and journal.hardLimitBytes is ${formatByteCount(storeBytesMax)}. Consume or purge messages of any queue, or raise the limit`;
    reasons.push({ code: 'store-full', text, storeBytes, storeBytesMax });
  }
  if (indexBytesUsed + indexEntryBytes > indexBytesMax) {
    const text = `SENDs are refused: the index of waiting messages takes ${formatByteCount(indexBytesUsed)}, and limits.indexBytes is ${formatByteCount(indexBytesMax)}. Consume or purge messages of any queue, or raise the limit`;
    reasons.push({ code: 'index-full', text, indexBytes: indexBytesUsed, indexBytesMax });
  }
  if (disk.pressure === 'hard') {
    const text = `SENDs are refused: ${disk.reason} on the master. Free disk space there, or consume messages`;
    reasons.push({ code: 'disk-full', text, why: disk.reason });
  } else if (disk.pressure === 'soft') {
    const text = `producers are slowed: ${disk.reason} on the master. Free disk space there, or consume messages, before SENDs are refused`;
    reasons.push({ code: 'disk-filling', text, why: disk.reason });
  }
  return reasons;
}

/** Why SENDs to this queue wait or are refused: it has reached the limit of its policy. */
export function queueLimitReasons(
  queue: Pick<QueueDetails, 'depth' | 'bytes' | 'topic'> & Partial<Pick<QueueDetails, 'name' | 'dispatch'>>,
  { messagesMax, bytesMax, whenFull, countsUnacknowledged, rejectsTopics }: DestinationPolicy,
): readonly Reason[] {
  const { name = 'the queue', topic, dispatch } = queue;
  // A slave does not know which messages consumers hold.
  const uncounted = countsUnacknowledged ? [] : dispatch?.consumers;
  if (uncounted === undefined) return [];
  const depth = uncounted.reduce((rest, one) => rest - one.messages, queue.depth);
  const bytes = uncounted.reduce((rest, one) => rest - one.bytes, queue.bytes);
  if (whenFull !== 'wait' && whenFull !== 'reject') return [];
  if (depth < messagesMax && bytes < bytesMax) return [];
  const held =
    depth >= messagesMax
      ? `${depth} of ${messagesMax} messages (maxMessages)`
      : `${formatByteCount(bytes)} of ${formatByteCount(bytesMax)} (maxBytes)`;
  const ofTopic = rejectsTopics
    ? `SENDs to ${topic} are refused if ${name} would get them`
    : `it misses the messages of ${topic}`;
  const effect = topic === null ? `SENDs to it ${whenFull === 'wait' ? 'wait' : 'are refused'}` : ofTopic;
  const besides = countsUnacknowledged ? '' : ', besides those that consumers hold';
  const text = `${effect}: it holds ${held}${besides}. Consume or purge messages, or raise the limit in its policy`;
  return [{ code: 'queue-full', text, depth, bytes, whenFull }];
}
