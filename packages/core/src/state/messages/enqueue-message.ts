import { forwardQueueName, isForwardQueue, isTemporaryQueue, isTopic } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import { splitComposite } from '../../model/destinations/composite.ts';
import { readRouteTopic, routeMisses, selectRoutedQueues } from '../../model/destinations/topic-route.ts';
import type { TopicCopy } from '../../links/forwarded-message.ts';
import { addForward } from '../links/forward-queues.ts';
import { nonPersistentFlag, persistentFlag, sharedFlag } from './message-chunk.ts';
import { noTraits } from './message-traits.ts';
import type { MessageTraits } from './message-traits.ts';
import type { ReplicatedState } from '../replicated-state.ts';

const noNames: readonly string[] = [];

/**
 * Adds a new message to its queue, or to each queue of a composite destination or topic. A topic message also goes to
 * the linked brokers with demand for the topic, or instead to `brokers` if that is given. False: nobody receives it.
 */
export function enqueueMessage(
  state: ReplicatedState,
  destination: string,
  priority: number,
  position: LogPosition,
  size: number,
  counts: number,
  traits: MessageTraits | null,
  timestampMs: number,
  brokers?: readonly string[],
): boolean {
  const known = state.queues.get(destination);
  if (
    known?.isTemporary === false &&
    !known.isForward &&
    !(known.isStream && state.messages.streams.isLate(position))
  ) {
    if (known.isStream) state.messages.streams.advance(position, timestampMs);
    state.accounts.enter(destination);
    state.messages.add(known, priority, position, size, counts, traits);
    return true;
  }
  if (!isTopic(destination)) {
    // The reply for a client of another broker has no queue here.
    const forward =
      known === undefined && isTemporaryQueue(destination)
        ? forwardOf(state, destination, position, size, traits)
        : null;
    const queues = forward === null ? splitComposite(destination) : noNames;
    return enqueueInto(state, queues, forward, priority, position, size, counts, traits, timestampMs, false);
  }
  const forward = forwardOf(state, destination, position, size, traits, brokers);
  // In the queues of a topic, a non-persistent message can become a dead letter like any other.
  const flags = counts & ~nonPersistentFlag;
  return enqueueInto(
    state,
    boundQueues(state, destination),
    forward,
    priority,
    position,
    size,
    flags,
    traits,
    timestampMs,
    true,
  );
}

/**
 * Like `enqueueMessage`, for the queues in `names`, and for the linked brokers in `forward` unless that is null.
 * `isOfTopic`: the message was sent to a topic, so its expiry does not include the time to live of the queues.
 */
export function enqueueInto(
  state: ReplicatedState,
  names: readonly string[],
  forward: TopicCopy | null,
  priority: number,
  position: LogPosition,
  size: number,
  counts: number,
  traits: MessageTraits | null,
  timestampMs: number,
  isOfTopic: boolean,
): boolean {
  // A faulty neighbour can name any destination, and a forward queue has no place for a message without a topic.
  const queues = names.filter((name) => state.temporaryQueues.admits(name) && !isForwardQueue(name));
  const { streams } = state.messages;
  const isLate = streams.isLate(position) && queues.some((name) => streams.isStream(name));
  const flags = queues.length > 1 || forward !== null || isLate ? sharedFlag : 0;
  for (const name of queues) {
    state.accounts.enter(name);
    const queue = state.messages.queue(name);
    const lifeMs = isOfTopic ? state.declarations.collectedTimeToLiveMs(name) : Infinity;
    const own = lifeMs === Infinity ? traits : withTimeToLive(traits, timestampMs, lifeMs);
    // The queue's time to live may give an expiry to a message that had none. Such a message has not stored whether it
    // was sent with `persistent:true`, which decides whether it becomes a dead letter when it expires. It counts as
    // persistent.
    const ownCounts = counts | flags | (own !== traits && (traits?.expiresAtMs ?? 0) === 0 ? persistentFlag : 0);
    if (queue.isStream && isLate) {
      state.copies.add({ destination: name, position, size, place: { priority, counts: ownCounts, traits: own } });
      streams.ordered.add(position);
      continue;
    }
    if (queue.isStream) streams.advance(position, timestampMs);
    state.messages.add(queue, priority, position, size, ownCounts, own);
  }
  if (flags !== 0 && queues.length > 0) state.messages.retainShared(position, size, queues.length);
  if (forward !== null) addForward(state, forward, 'new');
  return queues.length > 0 || forward !== null;
}

/** The time to live begins with the first possible delivery. Dead letters never expire. */
function withTimeToLive(traits: MessageTraits | null, timestampMs: number, lifeMs: number): MessageTraits | null {
  const given = traits ?? noTraits;
  if (given.deadLetter !== null) return traits;
  const latestMs = Math.max(timestampMs, given.notBeforeMs) + lifeMs;
  return { ...given, expiresAtMs: Math.min(given.expiresAtMs || Infinity, latestMs) };
}

/**
 * Returns the bound queues that receive a topic message. `route`: its topic, perhaps with a choice of queues
 * (`encodeTopicRoute`).
 */
export function boundQueues({ declarations }: ReplicatedState, route: string): readonly string[] {
  return selectRoutedQueues(route, declarations.queuesOf(readRouteTopic(route)));
}

/** Returns `brokers` without those whose forward queues were too full for the message (`encodeMissingRoute`). */
export function routedBrokers(route: string, brokers: readonly string[]): readonly string[] {
  if (brokers.length === 0 || !route.includes(',')) return brokers;
  return brokers.filter((broker) => !routeMisses(route, forwardQueueName(route, broker)));
}

/**
 * Returns the copy of a message for linked brokers; null: none gets it. The brokers are chosen while the message's
 * entry is applied, so a later master cannot choose differently.
 */
function forwardOf(
  { links }: ReplicatedState,
  route: string,
  position: LogPosition,
  size: number,
  traits: MessageTraits | null,
  named?: readonly string[],
): TopicCopy | null {
  const topic = isTopic(route) ? readRouteTopic(route) : route;
  const brokers = named ?? routedBrokers(route, links.brokersFor(topic));
  if (brokers.length === 0) return null;
  const { origin, to } = links.assignNumbers(topic, brokers);
  return { topic, position, size, origin, path: noNames, arrivedMs: 0, expiresAtMs: traits?.expiresAtMs ?? 0, to };
}
