import type { ConsumerDetails, DispatchDetails } from '@lockstep/core';
import { escapeControls } from '@lockstep/kernel';

import type { BacklogGrowth } from '../history/backlog-growth.ts';
import { findSubscription } from './explain-input.ts';
import type { ExplainInput } from './explain-input.ts';
import { formatByteCount, formatQuantity, formatDuration } from './wording.ts';

/** Maximum number of consumers in a reason. */
const consumersMax = 20;
/**
 * A new master learns within this time which messages the consumers hold, and notes that moment as their delivery. A
 * delivery time this close to the start of the mastership therefore means that the real time is unknown.
 */
export const takeoverMs = 2000;

/** A client with this many unsent bytes does not read. */
export const slowBytes: number = 64 * 1024;

/** A consumer as listed in a reason. */
export interface ConsumerDescription {
  readonly node: string;
  readonly session: string | null;
  /** `host:port`. */
  readonly client: string | null;
  readonly user: string | null;
  readonly clientId: string | null;
  /** Absent: STOMP. */
  readonly protocol?: string;
  readonly messages: number;
  readonly bytes: number;
  readonly messagesMax: number;
  readonly bytesMax: number;
  /** How long it has held its oldest unacknowledged message; null if it holds none. */
  readonly longestMs: number | null;
  /** Whether `longestMs` is a lower bound, because the consumer already held the message when this mastership began. */
  readonly orLonger: boolean;
  readonly unsentBytes: number | null;
}

export function describeConsumer(
  input: ExplainInput,
  { sinceMs }: DispatchDetails,
  consumer: ConsumerDetails,
): ConsumerDescription {
  const { node, messages, bytes, messagesMax, bytesMax, longestSinceMs } = consumer;
  const found = findSubscription(input, node, consumer.consumer);
  return {
    node,
    session: found?.session ?? null,
    client: found?.client ?? null,
    user: found?.user ?? null,
    clientId: found?.clientId ?? null,
    ...(found?.protocol !== undefined && { protocol: found.protocol }),
    messages,
    bytes,
    messagesMax,
    bytesMax,
    longestMs: longestSinceMs === null ? null : Math.max(0, input.nowMs - longestSinceMs),
    orLonger: longestSinceMs !== null && longestSinceMs < sinceMs + takeoverMs,
    unsentBytes: found?.unsentBytes ?? null,
  };
}

/** The consumers that have held a message longest come first. The list is limited so that people can read it. */
export function describeConsumers(
  input: ExplainInput,
  dispatch: DispatchDetails,
  consumers: readonly ConsumerDetails[],
): readonly ConsumerDescription[] {
  const since = ({ longestSinceMs }: ConsumerDetails): number => longestSinceMs ?? Number.MAX_SAFE_INTEGER;
  const settled = ({ settledAtMs = 0 }: ConsumerDetails): number => settledAtMs;
  const sorted = consumers.toSorted((one, other) => since(one) - since(other) || settled(one) - settled(other));
  return sorted.slice(0, consumersMax).map((one) => describeConsumer(input, dispatch, one));
}

/** For example `session x on node b (127.0.0.1:5000, user ann, client-id billing-1)`. */
export function formatClient({
  node,
  session,
  client,
  user,
  clientId,
  protocol,
}: Pick<ConsumerDescription, 'node' | 'session' | 'client'> &
  Partial<Pick<ConsumerDescription, 'user' | 'clientId' | 'protocol'>>): string {
  const details = [client, protocol, user && `user ${user}`, clientId && `client-id ${clientId}`]
    .filter(Boolean)
    .join(', ');
  const name = session === null ? 'a consumer' : `session ${session}`;
  return `${name} on node ${node}${details === '' ? '' : ` (${escapeControls(details)})`}`;
}

/** Removes the addresses, users and client-ids that `formatClient` has written. The text may come from another node. */
export function withoutClientDetails(text: string): string {
  return text.replaceAll(/((?:session \S+|a consumer) on node \S+) \([^)]*\)/g, '$1');
}

/** For example `2 messages, of at most 2, for 12 s`. */
export function formatHeldMessages(consumer: ConsumerDescription): string {
  const { messages, messagesMax, bytes, bytesMax } = consumer;
  const limit =
    messages >= messagesMax || bytes < bytesMax
      ? `of at most ${messagesMax}`
      : `${formatByteCount(bytes)} of at most ${formatByteCount(bytesMax)}`;
  return `${formatQuantity(messages, 'message')}, ${limit}${formatHoldingTime(consumer)}`;
}

function formatHoldingTime({ longestMs, orLonger, messages }: ConsumerDescription): string {
  if (longestMs === null) return '';
  const which = messages > 1 ? 'the oldest ' : '';
  return `, ${which}for ${formatDuration(longestMs)}${orLonger ? ' or longer' : ''}`;
}

/** Message rates of a queue while its consumers hold messages. */
export interface QueueFlow {
  readonly inPerSecond: number;
  /** Messages that the consumers take. */
  readonly outPerSecond: number;
  /** Number of consumers that get messages. */
  readonly consumers: number;
  /** Messages that these consumers hold together. */
  readonly held: number;
  /** If present, `inPerSecond` is the average over `growth.spanMs`. */
  readonly growth?: BacklogGrowth;
}

/** What helps: consumers that acknowledge at all, nothing, a larger prefetch count, or more consumers. */
export type FlowRemedy = 'acknowledge' | 'none' | 'prefetch' | 'consumers';

/** Rates vary by this factor between measurements. */
const growthTolerance = 1.1;
/**
 * Time for an acknowledgement to reach a majority's disks and for the next message to arrive. If consumers hold each
 * message for at most this time, they are mostly idle, and a larger prefetch count helps. If they hold it longer, they
 * are processing it, and a larger prefetch count would only make them hold more.
 */
const roundTripMs = 20;

export function chooseFlowRemedy({ inPerSecond, outPerSecond, held, growth }: QueueFlow): FlowRemedy {
  if (outPerSecond === 0) return 'acknowledge';
  if (growth === undefined && inPerSecond <= outPerSecond * growthTolerance) return 'none';
  // Little's law gives the time for which each message is held.
  return (held * 1000) / outPerSecond <= roundTripMs ? 'prefetch' : 'consumers';
}

/** Formats the remedy as a sentence with the rates that support it. */
export function formatFlowAdvice(flow: QueueFlow): string {
  const { inPerSecond, outPerSecond, consumers, growth } = flow;
  const trend = growth === undefined ? '' : `${formatGrowth(growth)}. On average, `;
  const rates = `${trend}${formatRate(inPerSecond)} messages per second arrive, and ${formatRate(outPerSecond)} leave`;
  switch (chooseFlowRemedy(flow)) {
    case 'acknowledge':
      return `${consumers === 1 ? 'It' : 'They'} must acknowledge ${consumers === 1 ? 'its' : 'their'} messages; if ${consumers === 1 ? 'it' : 'one'} hangs, stop it, and its messages are redelivered to others`;
    case 'none':
      return `${rates}: the consumers keep up at the moment`;
    case 'prefetch':
      return `${rates}: the consumers acknowledge at once and then wait for the next message. Subscribe with a larger prefetch-count`;
    case 'consumers': {
      const more = Math.max(1, Math.ceil((consumers * inPerSecond) / outPerSecond) - consumers);
      return `${rates}: start ${formatQuantity(more, 'more consumer')}, or make ${consumers === 1 ? 'this one' : 'these'} faster`;
    }
  }
}

export function formatGrowth({ messages, spanMs }: BacklogGrowth): string {
  return `The backlog has grown by about ${formatQuantity(messages, 'message')} in ${formatDuration(spanMs)}`;
}

function formatRate(perSecond: number): string {
  return perSecond >= 10 ? String(Math.round(perSecond)) : String(Math.round(perSecond * 10) / 10);
}
