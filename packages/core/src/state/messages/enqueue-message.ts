import { isTemporaryQueue, isTopic } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import { splitComposite } from '../../model/destinations/composite.ts';
import { selectRoutedQueues, readRouteTopic } from '../../model/destinations/topic-route.ts';
import type { PendingForward } from '../links/pending-forwards.ts';
import { nonPersistentFlag, persistentFlag, sharedFlag } from './message-chunk.ts';
import { noTraits } from './message-traits.ts';
import type { MessageTraits } from './message-traits.ts';
import type { ReplicatedState } from '../replicated-state.ts';

const noNames: readonly string[] = [];

/**
 * Adds a new message to its queue, or to each queue of a composite destination or topic, and to the brokers with demand
 * for the topic, unless `brokers` names them. False: nobody receives it.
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
  if (known?.isTemporary === false && !(known.isStream && state.messages.streams.isLate(position))) {
    if (known.isStream) state.messages.streams.advance(position, timestampMs);
    state.accounts.enter(destination);
    state.messages.add(known, priority, position, size, counts, traits);
    return true;
  }
  if (!isTopic(destination)) {
    // The reply for a client of another broker has no queue here.
    const forward =
      known === undefined && isTemporaryQueue(destination) ? forwardOf(state, destination, position, size) : null;
    const queues = forward === null ? splitComposite(destination) : noNames;
    return enqueueInto(state, queues, forward, priority, position, size, counts, traits, timestampMs, false);
  }
  const forward = forwardOf(state, readRouteTopic(destination), position, size, brokers);
  // The queues of a topic treat all its messages alike.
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
 * Like `enqueueMessage`, for the named queues and (not null) other brokers. `isOfTopic`: the message was sent to a
 * topic, so its expiry does not include the time to live of the queues.
 */
export function enqueueInto(
  state: ReplicatedState,
  names: readonly string[],
  forward: PendingForward | null,
  priority: number,
  position: LogPosition,
  size: number,
  counts: number,
  traits: MessageTraits | null,
  timestampMs: number,
  isOfTopic: boolean,
): boolean {
  const queues = names.filter((name) => state.temporaryQueues.admits(name));
  const { streams } = state.messages;
  const isLate = streams.isLate(position) && queues.some((name) => streams.isStream(name));
  const flags = queues.length > 1 || forward !== null || isLate ? sharedFlag : 0;
  for (const name of queues) {
    state.accounts.enter(name);
    const queue = state.messages.queue(name);
    const lifeMs = isOfTopic ? state.declarations.collectedTimeToLiveMs(name) : Infinity;
    const own = lifeMs === Infinity ? traits : withTimeToLive(traits, timestampMs, lifeMs);
    // A message without an expiry does not store whether its sender asked for persistence, so it counts as asked.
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
  if (forward !== null) addForward(state, forward);
  return queues.length > 0 || forward !== null;
}

/** The time begins with the first possible delivery. Dead letters never expire. */
function withTimeToLive(traits: MessageTraits | null, timestampMs: number, lifeMs: number): MessageTraits | null {
  const given = traits ?? noTraits;
  if (given.deadLetter !== null) return traits;
  const latestMs = Math.max(timestampMs, given.notBeforeMs) + lifeMs;
  return { ...given, expiresAtMs: Math.min(given.expiresAtMs || Infinity, latestMs) };
}

/** Adds a pending forward, which keeps its record like a queue. */
export function addForward({ links, messages }: ReplicatedState, forward: PendingForward, isOversized = false): void {
  const { position, size, to } = forward;
  // It has only filled a gap in the series of a repaired broker.
  if (to.length === 0) return;
  const known = links.forwards.get(position);
  if (known === undefined) messages.retainShared(position, size);
  links.changes?.forwards.push(isOversized ? { ...forward, isOversized } : forward);
  links.forwards.set(known === undefined ? forward : { ...known, to: [...known.to, ...to] });
}

/** Returns the bound queues that receive a message with that route. */
export function boundQueues({ declarations }: ReplicatedState, route: string): readonly string[] {
  return selectRoutedQueues(route, declarations.queuesOf(readRouteTopic(route)));
}

/** The entry that stores a message also determines the brokers that receive it, independent of later masters. */
function forwardOf(
  { links }: ReplicatedState,
  topic: string,
  position: LogPosition,
  size: number,
  brokers: readonly string[] = links.brokersFor(topic),
): PendingForward | null {
  if (brokers.length === 0) return null;
  const { origin, to } = links.assignNumbers(topic, brokers);
  return { topic, position, size, origin, path: noNames, arrivedMs: 0, to };
}
