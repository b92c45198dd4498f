/*
 * Puts a message into its queues, while each node applies its log entry. The headers and the body stay in the log's
 * record. A queue only notes where that record is.
 *
 * For example, the entry at position 70 has a message for /topic/news. Two durable subscriptions are bound to that
 * topic, and the linked broker Lyon wants it. The queues of both subscriptions then get an item for position 70, and so
 * does /forward/lyon. All three share the record, which stays in the log until the last of them has let it go.
 *
 * The functions take the message as separate arguments, so that applying it allocates no object:
 *
 *   position      where its record is in the log
 *   size          the bytes of its headers and body
 *   counts        its number of deliveries and its flags, in one number (`message-chunk.ts`)
 *   traits        its expiry, delay, group and the like; null: it has none
 *   timestampMs   when it was sent
 */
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
  // The usual case is one existing, ordinary queue. This shortcut does what `enqueueInto` would do for it.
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
    // A temporary queue that does not exist here may belong to a client of another broker. The message then goes there.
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
  // Leaves out temporary queues that are gone. Also leaves out forward queues, which a faulty neighbour could name:
  // they take messages only through `forward`.
  const queues = names.filter((name) => state.temporaryQueues.admits(name) && !isForwardQueue(name));
  const { streams } = state.messages;
  // A stream keeps its messages in the order of their positions. A *late* message, such as one of a transaction that
  // commits after newer messages, needs a new record before it can enter a stream.
  const isLate = streams.isLate(position) && queues.some((name) => streams.isStream(name));
  const isShared = queues.length > 1 || forward !== null || isLate;
  const sharedCounts = isShared ? counts | sharedFlag : counts;
  for (const name of queues) {
    state.accounts.enter(name);
    const queue = state.messages.queue(name);
    const lifeMs = isOfTopic ? state.declarations.collectedTimeToLiveMs(name) : Infinity;
    const ownTraits = lifeMs === Infinity ? traits : withTimeToLive(traits, timestampMs, lifeMs);
    // The queue's time to live may give an expiry to a message that had none. Such a message has not stored whether it
    // was sent with `persistent:true`, which decides whether it becomes a dead letter when it expires. It counts as
    // persistent.
    const gainsExpiry = ownTraits !== traits && (traits?.expiresAtMs ?? 0) === 0;
    const ownCounts = gainsExpiry ? sharedCounts | persistentFlag : sharedCounts;
    if (queue.isStream && isLate) {
      // The master writes the new record, and the message enters the stream with that entry.
      state.copies.add({
        destination: name,
        position,
        size,
        place: { priority, counts: ownCounts, traits: ownTraits },
      });
      streams.ordered.add(position);
      continue;
    }
    if (queue.isStream) streams.advance(position, timestampMs);
    state.messages.add(queue, priority, position, size, ownCounts, ownTraits);
  }
  if (isShared && queues.length > 0) state.messages.retainShared(position, size, queues.length);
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
 * Returns the bound queues that receive a topic message. `route` is the destination in its log entry: the topic, to
 * which the master may have added which queues get the message (`encodeTopicRoute`).
 */
export function boundQueues({ declarations }: ReplicatedState, route: string): readonly string[] {
  return selectRoutedQueues(route, declarations.queuesOf(readRouteTopic(route)));
}

/** Returns `brokers` without those whose forward queues were too full for the message (`encodeMissingRoute`). */
export function routedBrokers(route: string, brokers: readonly string[]): readonly string[] {
  // A route without a comma is the plain topic, which leaves out nobody.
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
