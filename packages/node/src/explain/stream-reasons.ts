import type { QueueDetails } from '@lockstep/core';

import { formatClient } from './consumer-text.ts';
import type { ExplainInput } from './explain-input.ts';
import type { NodeSubscription, Reason, SubscriptionsInput } from './types.ts';
import { formatByteCount, formatDuration, formatList, formatQuantity } from './wording.ts';

/** Maximum number of readers in the reasons. */
const readersMax = 20;

function readersOf({ nodes }: SubscriptionsInput): readonly (NodeSubscription & { readonly node: string })[] {
  return nodes.flatMap(({ node, subscriptions }) =>
    subscriptions.filter(({ offset }) => offset !== undefined).map((one) => ({ ...one, node })),
  );
}

export function summarizeStream({ depth, bytes }: QueueDetails, input: ExplainInput): string {
  const readers = formatQuantity(readersOf(input).length, 'reader');
  return `a stream with ${formatQuantity(depth, 'message')} (${formatByteCount(bytes)}); ${readers}`;
}

/** Says what the stream keeps. `name`: the destination of its readers. */
export function streamReasons(
  name: string,
  { stream, depth }: QueueDetails,
  { nowMs }: ExplainInput,
): readonly Reason[] {
  if (stream === undefined) return [];
  const { retain, retainForMs, retainBytes, oldestMs, firstOffset } = stream;
  const limits = [
    ...(retain > 0 ? [formatQuantity(retain, 'message')] : []),
    ...(retainForMs > 0 ? [`the last ${formatDuration(retainForMs)}`] : []),
    ...(retainBytes > 0 ? [formatByteCount(retainBytes)] : []),
  ];
  const kept =
    limits.length === 0 ? 'It has no limit: set retainFor in its policy' : `It keeps at most ${formatList(limits)}`;
  const age = oldestMs === null ? '' : `, the oldest from about ${formatDuration(Math.max(0, nowMs - oldestMs))} ago`;
  const text = `${name} keeps ${formatQuantity(depth, 'message')} for readers${age}. ${kept}. Readers remove nothing, and get earlier messages only with x-stream-offset`;
  return [{ code: 'stream', text, messages: depth, firstOffset, oldestMs }];
}

/** Names the readers that have not got all messages. `inPerSecond`: the new messages of the stream. */
export function readerReasons(input: SubscriptionsInput, inPerSecond: number = 0): readonly Reason[] {
  return readersOf(input)
    .filter(({ waitingMessages }) => waitingMessages > 0)
    .toSorted((one, other) => other.waitingMessages - one.waitingMessages)
    .slice(0, readersMax)
    .map((reader) => {
      const { node, session, client, offset, waitingMessages: lag, unsettled } = reader;
      const text = `${formatClient(reader)} is ${formatQuantity(lag, 'message')} behind, at offset ${offset}, and holds ${unsettled} unacknowledged. It stays connected, and gets gap:true if the stream removes them first`;
      const normal = lag <= inPerSecond && { isNormal: true };
      return { code: 'reader-behind', text, node, session, client, offset, lag, unsettled, ...normal };
    });
}
