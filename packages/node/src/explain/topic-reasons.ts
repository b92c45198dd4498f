import type { Collector, DestinationPolicy, QueueStatus } from '@lockstep/core';

import { mergeTopicDrops } from '../watch/topic-drops.ts';
import { slowBytes, formatClient } from './consumer-text.ts';
import type { ExplainInput } from './explain-input.ts';
import type { NodeSubscription, NodeClientsView, Reason, SubscriptionsInput } from './types.ts';
import { formatByteCount, formatQuantity, formatDuration } from './wording.ts';

/** Maximum number of subscribers in the reasons. */
const subscribersMax = 20;

/** A node this many entries behind is not just busy. */
const behindEntriesMin = 1000;

interface Subscriber extends NodeSubscription {
  readonly node: string;
}

function subscribersOf({ nodes }: SubscriptionsInput): readonly Subscriber[] {
  return nodes.flatMap(({ node, subscriptions }) => subscriptions.map((one) => ({ ...one, node })));
}

/** `where` names the scope of `input`, for example ` on this node`. */
export function summarizeTopic(input: ExplainInput, where: string): string {
  const subscribers = subscribersOf(input);
  if (subscribers.length === 0) return `no subscribers${where}`;
  const total = input.nodes.reduce((sum, node) => sum + node.total, 0);
  const waiting = subscribers.reduce((sum, { waitingMessages }) => sum + waitingMessages, 0);
  return `${formatQuantity(total, 'subscriber')}${where}, ${formatQuantity(waiting, 'message')} waiting`;
}

export type WhenSlow = DestinationPolicy['slowSubscriber'] | 'spool';

const overflowConsequences: Readonly<Record<WhenSlow, string>> = {
  spool: 'they wait on the disk. It is disconnected if limits.topicSpoolBytes is used up, or if its user is restricted',
  disconnect: 'it is disconnected',
  'drop-oldest': 'the oldest of them are dropped',
  'drop-newest': 'the newest of them are dropped',
};

/** What stores the messages of a topic. */
interface TopicStorage {
  readonly isRetained?: boolean;
  /** Its durable subscriptions and bound queues. */
  readonly queues?: readonly QueueStatus[];
  /** One of these queues is full, and refuses the topic's messages for all subscribers. */
  readonly isRefused?: boolean;
}

/**
 * Why messages of the topic are delivered or not. `backlogBytesMax` limits the messages that wait for one subscriber;
 * `whenSlow` says what happens above it.
 */
export function topicReasons(
  name: string,
  input: ExplainInput,
  backlogBytesMax: number,
  whenSlow: WhenSlow,
  { isRetained = false, isRefused = false, queues = [] }: TopicStorage = {},
): readonly Reason[] {
  const all = subscribersOf(input);
  const subscribers = all.filter(({ offset }) => offset === undefined);
  const missed = missedReasons(name, input);
  const behind = subscriberReasons(input, backlogBytesMax, whenSlow);
  if (behind.length > 0 || isRefused) return [...behind, ...missed];
  if (subscribers.length === 0 && (isRetained || all.length > 0)) return missed;
  if (subscribers.length === 0 && queues.some(({ consumers }) => consumers > 0)) {
    const text =
      'the topic has only durable subscriptions or bound queues, which keep its messages for their consumers';
    return [{ code: 'moving', text, subscribers: 0 }, ...missed];
  }
  if (subscribers.length === 0) {
    const text = `${name} has no connected subscriber: messages sent to it are stored for durable subscriptions, bound queues and linked brokers alone, and otherwise discarded`;
    return [{ code: 'no-subscriber', text }, ...missed];
  }
  const who = formatQuantity(subscribers.length, 'subscriber');
  const state =
    missed.length > 0
      ? `no message waits for its ${who}`
      : `${who} ${subscribers.length === 1 ? 'has' : 'have'} received all messages since subscribing`;
  const text = `nothing blocks the topic: ${state}`;
  return [{ code: 'moving', text, subscribers: subscribers.length }, ...missed];
}

/** Names the subscribers that are behind. See `topicReasons`. */
export function subscriberReasons(
  input: SubscriptionsInput,
  backlogBytesMax: number,
  whenSlow: WhenSlow,
): readonly Reason[] {
  return subscribersOf(input)
    .filter(({ offset }) => offset === undefined)
    .filter(({ waitingMessages, unsentBytes }) => waitingMessages > 0 || unsentBytes >= slowBytes)
    .toSorted((one, other) => other.waitingBytes + other.unsentBytes - one.waitingBytes - one.unsentBytes)
    .slice(0, subscribersMax)
    .map((one) => behindReason(one, backlogBytesMax, whenSlow));
}

/** One reason for each cause. The topics of a pattern are added up. */
function missedReasons(name: string, { nodes, nowMs }: ExplainInput): readonly Reason[] {
  const drops = nodes.flatMap((view) => view.drops).map((one) => ({ ...one, topic: name }));
  return mergeTopicDrops(drops).map(({ reason, cause, messages, lastMs, text: why }) => {
    const text = `subscribers missed ${formatQuantity(messages, 'message')} (${reason}), the latest ${formatDuration(nowMs - lastMs)} ago: ${why}`;
    return { code: 'missed', text, reason, cause, messages, lastMs };
  });
}

/** Names the queues that collect a topic by their policy, or the topics that a queue collects. */
export function collectorReasons(collectors: readonly Collector[]): readonly Reason[] {
  return collectors.slice(0, subscribersMax).map(({ queue, topic, selector }) => {
    const which = selector === '' ? 'all messages' : `the messages with ${selector}`;
    const text = `${queue} collects ${which} of ${topic}, as \`topics\` in its policy says`;
    return { code: 'collects', text, queue, topic, selector };
  });
}

/** Names the durable subscriptions and queues that receive a topic and hold messages, the deepest first. */
export function storedReasons(queues: readonly QueueStatus[]): readonly Reason[] {
  return queues
    .filter(({ depth }) => depth > 0)
    .toSorted((one, other) => other.depth - one.depth)
    .slice(0, subscribersMax)
    .map(({ name: queue, depth, consumers }) => {
      const who = consumers === 0 ? 'has no consumer now' : `has ${formatQuantity(consumers, 'consumer')}`;
      const text = `${queue} receives this topic, holds ${formatQuantity(depth, 'message')}, and ${who}`;
      return { code: 'stored', text, queue, depth, count: consumers };
    });
}

function behindReason(subscriber: Subscriber, backlogBytesMax: number, policy: WhenSlow): Reason {
  const { node, session, client, waitingMessages, waitingBytes, unsettled, unsentBytes, droppedMessages } = subscriber;
  // Without a policy that drops, dropped messages show that the subscriber has set `activemq.maximumPendingMessageLimit`.
  const whenSlow = policy !== 'drop-newest' && droppedMessages > 0 ? 'drop-oldest' : policy;
  const subscriberText = formatClient(subscriber);
  const backlog = { waitingMessages, waitingBytes, droppedMessages, unsettled, unsentBytes };
  const details = { node, session, client, ...backlog, backlogBytesMax, whenSlow };
  if (waitingMessages === 0) {
    const text = `${subscriberText} reads its messages too slowly: ${formatByteCount(unsentBytes)} wait to be sent to it`;
    return { code: 'slow-socket', text, ...details };
  }
  const unread =
    unsentBytes < slowBytes ? '' : `, and ${formatByteCount(unsentBytes)} more that it does not read wait to be sent`;
  const dropped = droppedMessages > 0 ? `; ${formatQuantity(droppedMessages, 'message')} dropped so far` : '';
  const text = `${subscriberText} is behind: ${formatQuantity(waitingMessages, 'message')} (${formatByteCount(waitingBytes)}) ${waitingMessages === 1 ? 'waits' : 'wait'} for it, while it holds ${unsettled} unacknowledged${unread}. Above ${formatByteCount(backlogBytesMax)} of waiting messages (limits.topicBacklogBytes) ${overflowConsequences[whenSlow]}${dropped}. Make it acknowledge sooner, or subscribe with a larger prefetch-count`;
  return { code: 'subscriber-behind', text, ...details };
}

function nodeBehindReason({ node, standsStill, clients }: NodeClientsView, behind: number): Reason {
  const stuck = standsStill
    ? 'it makes no progress and accepts no clients; its log gives the reason (missing records, a disk that hangs)'
    : 'it is catching up';
  const text = `node ${node} is ${formatQuantity(behind, 'entry', 'entries')} behind the master: deliveries to its clients and their requests wait until it has applied them; ${stuck}`;
  return { code: 'node-behind', text, node, behind, standsStill, clients };
}

/** Nodes whose clients wait for a connection to the master, and nodes that do not read from their producers. */
export function nodeReasons({ nodes, applied }: Pick<ExplainInput, 'nodes' | 'applied'>): readonly Reason[] {
  return nodes.flatMap((view): readonly Reason[] => {
    const { node, waiting, heldUpBy: blockedReason, clients } = view;
    const behind = applied - view.applied;
    if (view.standsStill || (view.waitsForApply && behind >= behindEntriesMin)) return [nodeBehindReason(view, behind)];
    if (waiting !== null && waiting.clients > 0) {
      const { forMs, closedInMs } = waiting;
      const disconnection =
        closedInMs === null ? '' : `; they are disconnected in ${formatDuration(closedInMs)} (cluster.masterWait)`;
      const text = `node ${node} has not been attached to the master for ${formatDuration(forMs)}, so its ${formatQuantity(waiting.clients, 'client')} wait${disconnection}. If this lasts, check the network between the two and the log of node ${node}`;
      return [{ code: 'node-waits', text, node, ...waiting }];
    }
    if (blockedReason === null || clients === 0) return [];
    const text = `node ${node} does not read from its producers now: ${blockedReason}`;
    return [{ code: 'producers-held', text, node, clients }];
  });
}
