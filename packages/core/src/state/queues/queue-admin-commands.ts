import { hostOf, isTopic, isTopicBacklog, isWholeHostName } from '@lockstep/kernel';
import type { ByteReader, LogPosition } from '@lockstep/kernel';

import { readAttributes } from '../../model/commands/attributes.ts';
import type { DestinationNames } from '../../model/commands/destination-names.ts';
import { commandType } from '../../model/commands/format.ts';
import { readRuns } from '../../model/commands/settlements-reader.ts';
import { addSchedule } from '../../schedule/schedule.ts';
import { lostConnectionUnit, sharedFlag, withDeliveries } from '../messages/message-chunk.ts';
import type { MessageTraits } from '../messages/message-traits.ts';
import type { Queue } from './queue.ts';
import type { ReplicatedState } from '../replicated-state.ts';
import { countPresent } from './present-messages.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import { forgetHost } from '../declarations/declaration-commands.ts';
import { beginStreams } from '../streams/stream-changes.ts';

/** Applies an operator's command for a queue, whose type has been read. False: it is another command. */
export function applyQueueCommand(
  state: ReplicatedState,
  names: DestinationNames,
  type: number,
  position: LogPosition,
  input: ByteReader,
): boolean {
  switch (type) {
    case commandType.move:
      move(state, names, input);
      return true;
    case commandType.enableCopies:
      state.copies.isEnabled = true;
      return true;
    case commandType.beginAccounts:
      beginAccounts(state);
      return true;
    case commandType.countLost:
      countLost(state, input.number(), names.read(input));
      return true;
    case commandType.copy:
      applyCopy(state, names, position, input);
      return true;
    case commandType.shortenExpiries:
      shortenExpiries(state, names.read(input), input);
      return true;
    case commandType.pause: {
      const on = input.byte() === 1;
      const queue = state.messages.queue(names.read(input, input.end - input.at));
      queue.paused = on;
      state.links.changes?.changedDemand.add(queue.name);
      state.messages.changes.note(queue);
      if (!on) queue.listener?.onResumed();
      if (queue.isStream) state.messages.streams.watcher?.onGrown(queue.name);
      return true;
    }
    case commandType.forget: {
      const name = names.read(input, input.end - input.at);
      if (isWholeHostName(name)) forgetHost(state, hostOf(name), position);
      state.accounts.end(name);
      const queue = state.queues.get(name);
      if (queue === undefined) return true;
      queue.paused = false;
      state.links.changes?.changedDemand.add(name);
      state.messages.changes.note(queue);
      queue.listener?.onResumed();
      state.messages.directory.drop(queue);
      return true;
    }
    default:
      return false;
  }
}

export function beginAccounts(state: ReplicatedState): void {
  // Accounts need copies. Without them, a message that moves to a queue which already has its record is dropped, and
  // the accounts would not balance.
  state.copies.isEnabled = true;
  state.accounts.begin(countPresent(state));
  beginStreams(state);
}

function move(state: ReplicatedState, names: DestinationNames, input: ByteReader): void {
  const from = state.queues.get(names.read(input));
  const to = names.read(input);
  // A temporary queue without an owner receives nothing.
  const target = state.temporaryQueues.accepts(to) ? state.messages.queue(to) : null;
  readRuns(input, {
    position: (position) => {
      if (from?.list.find(position) !== true) return;
      if (target === null) from.listener?.onUnchanged();
      else if (from.keys?.superseded.has(position) === true) state.messages.dropFound(from, 'outdated');
      else moveFound(state, from, target);
    },
  });
}

function moveFound(state: ReplicatedState, from: Queue, target: Queue): void {
  const { priority, position, size } = from.list;
  const { traits } = from.list.found;
  // The deliveries are counted anew, but a client may have received the message.
  const counts = withDeliveries(from.foundCounts % lostConnectionUnit, 0);
  state.messages.removeFound(from, 'moved');
  state.accounts.enter(target.name);
  const place = { priority, counts, traits: withoutDeadLetter(traits) };
  state.copies.enqueue({ destination: target.name, position, size, place });
}

/**
 * Applies a `copy`. If the copy is a delayed message for a stream, it becomes a schedule, as a delayed SEND to the
 * stream does.
 */
function applyCopy(state: ReplicatedState, names: DestinationNames, position: LogPosition, input: ByteReader): void {
  const { copies, messages, accounts } = state;
  input.number();
  const original = input.number();
  // The inner type and the envelope.
  input.skip(2);
  const [timestampMs, attributes] = [input.number(), readAttributes(input)];
  const stream = attributes?.schedule ? names.read(input) : '';
  const copy = messages.streams.isDeclared(stream) ? copies.remove(original, stream) : null;
  if (copy === null) return takeCopy(state, position, original);
  // The message enters the stream's account again when it is due.
  accounts.leave(stream, 'moved');
  addSchedule(messages, stream, position, copy.size, timestampMs, attributes!);
  messages.retain(position);
}

/**
 * The entry at `position` is a copy of the record at `original`. Puts the message that has waited for this copy in
 * `PendingCopies` into its queue, under the new position.
 */
function takeCopy(state: ReplicatedState, position: LogPosition, original: number): void {
  const { copies, messages, temporaryQueues, declarations } = state;
  const copy = copies.remove(original);
  if (copy === null) return;
  const { destination, size, place } = copy;
  // The queue may have been deleted with its messages meanwhile.
  const isUnbound = isTopicBacklog(destination) && declarations.get(destination) === undefined;
  if (isUnbound || !temporaryQueues.accepts(destination)) {
    state.accounts.leave(destination, 'deleted');
    return state.accounts.end(destination);
  }
  if (messages.streams.isStream(destination)) messages.streams.advance(position, null);
  messages.add(messages.queue(destination), place.priority, position, size, place.counts & ~sharedFlag, place.traits);
  messages.retain(position);
}

/**
 * Counts the message of a lost entry as entered and lost in each of its queues. Queues with a selector are left out,
 * because nobody knows whether it matched.
 */
function countLost({ accounts, declarations }: ReplicatedState, position: number, destination: string): void {
  const queuesOf = (topic: string): readonly string[] =>
    [...declarations.matching(topic)]
      .filter((source) => source.position < position && source.selector === '')
      .map(({ queue }) => queue);
  for (const queue of new Set(isTopic(destination) ? queuesOf(destination) : splitComposite(destination))) {
    accounts.enter(queue);
    accounts.leave(queue, 'lost');
  }
}

/** Removes the dead-letter mark from a message's traits. */
function withoutDeadLetter(traits: MessageTraits | null): MessageTraits | null {
  if (traits === null || traits.deadLetter === null) return traits;
  const { expiresAtMs, notBeforeMs, group } = traits;
  return expiresAtMs === 0 && notBeforeMs === 0 && group === 0 ? null : { ...traits, deadLetter: null };
}

/** A message may have left the queue meanwhile, or have lost its expiry as a dead letter. */
function shortenExpiries({ queues, messages }: ReplicatedState, name: string, input: ByteReader): void {
  const queue = queues.get(name);
  while (input.at < input.end) {
    const position = input.number();
    const expiresAtMs = input.number();
    if (queue?.list.find(position) !== true || queue.list.expiresAtMs <= expiresAtMs) continue;
    queue.list.shortenExpiry(expiresAtMs);
    messages.counts.change(0);
    messages.changes.note(queue);
  }
}
