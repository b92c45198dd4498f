import type { LogPosition } from '@lockstep/kernel';
import type { ByteReader } from '../model/commands/byte-reader.ts';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import { commandType } from '../model/commands/format.ts';
import { readRuns } from '../model/commands/settlements-reader.ts';
import { isTopicBacklog } from '../model/destinations/topic-route.ts';
import { sharedFlag, withDeliveries } from './message-chunk.ts';
import type { MessageTraits } from './message-traits.ts';
import type { Queue } from './queue.ts';
import type { ReplicatedState } from './replicated-state.ts';

/** Applies operators' commands for queues to the replicated state. */
export class QueueAdminCommands {
  readonly #state: ReplicatedState;
  readonly #names: DestinationNames;

  constructor(state: ReplicatedState, names: DestinationNames) {
    this.#state = state;
    this.#names = names;
  }

  /** Applies a command whose type has been read. False: the command belongs to another group. */
  apply(type: number, position: LogPosition, input: ByteReader): boolean {
    switch (type) {
      case commandType.move:
        this.#move(input);
        return true;
      case commandType.enableCopies:
        this.#state.copies.isEnabled = true;
        return true;
      case commandType.copy:
        input.number();
        this.#copy(position, input.number());
        return true;
      case commandType.pause: {
        const on = input.byte() === 1;
        const queue = this.#state.messages.queue(this.#readRemainingName(input));
        queue.paused = on;
        if (!on) queue.listener?.onResumed();
        return true;
      }
      case commandType.forget: {
        const queue = this.#state.queues.get(this.#readRemainingName(input));
        if (queue === undefined) return true;
        queue.paused = false;
        queue.listener?.onResumed();
        this.#state.messages.directory.drop(queue);
        return true;
      }
      default:
        return false;
    }
  }

  #move(input: ByteReader): void {
    const from = this.#state.queues.get(this.#readName(input));
    const to = this.#readName(input);
    // A temporary queue without an owner receives nothing.
    const target = this.#state.temporaryQueues.accepts(to) ? this.#state.messages.queue(to) : null;
    readRuns(input, {
      position: (position) => {
        if (from?.list.find(position) !== true) return;
        if (target === null) from.listener?.onUnchanged();
        else this.#moveFound(from, target);
      },
    });
  }

  #moveFound(from: Queue, target: Queue): void {
    const { priority, position, size } = from.list;
    const { traits } = from.list.found;
    // The deliveries are counted anew, but a client may have received the message.
    const counts = withDeliveries(from.foundCounts, 0);
    this.#state.messages.removeFound(from);
    const place = { priority, counts, traits: withoutDeadLetter(traits) };
    this.#state.copies.enqueue({ destination: target.name, position, size, place });
  }

  /** Gives the record at `position` to a message that waits for a copy of the one at `original`. */
  #copy(position: LogPosition, original: number): void {
    const { copies, messages, temporaryQueues, bindings } = this.#state;
    const copy = copies.remove(original);
    if (copy === null) return;
    const { destination, size, place } = copy;
    // The queue may have been deleted with its messages meanwhile.
    if (isTopicBacklog(destination) && bindings.get(destination) === undefined) return;
    if (!temporaryQueues.accepts(destination)) return;
    messages.add(messages.queue(destination), place.priority, position, size, place.counts & ~sharedFlag, place.traits);
    messages.retain(position);
  }

  #readName(input: ByteReader): string {
    const length = input.number();
    return this.#names.nameAt(input.bytes, input.skip(length), length);
  }

  #readRemainingName(input: ByteReader): string {
    const length = input.end - input.at;
    return this.#names.nameAt(input.bytes, input.skip(length), length);
  }
}

/** Removes the dead-letter mark from a message's traits. */
function withoutDeadLetter(traits: MessageTraits | null): MessageTraits | null {
  if (traits === null || traits.deadLetter === null) return traits;
  const { expiresAtMs, notBeforeMs, group } = traits;
  return expiresAtMs === 0 && notBeforeMs === 0 && group === 0 ? null : { ...traits, deadLetter: null };
}
