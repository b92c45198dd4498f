import type { ByteReader } from '../model/commands/byte-reader.ts';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import { commandType } from '../model/commands/format.ts';
import { splitComposite } from '../model/destinations/composite.ts';
import { receivingQueue } from '../model/destinations/records.ts';
import { isSameBinding } from './bindings.ts';
import type { Binding } from './bindings.ts';
import type { ReplicatedState } from './replicated-state.ts';

/** Applies the commands that bind queues to topics and delete bindings. Part of the replicated state. */
export class TopicCommands {
  readonly #state: ReplicatedState;
  readonly #names: DestinationNames;

  constructor(state: ReplicatedState, names: DestinationNames) {
    this.#state = state;
    this.#names = names;
  }

  /** Applies a command whose type has been read. False: the command belongs to another group. */
  apply(type: number, position: number, input: ByteReader): boolean {
    switch (type) {
      case commandType.bind:
        this.#bind(position, input);
        return true;
      case commandType.unbind: {
        const boundAt = input.number();
        const queue = this.#readName(input);
        if (this.#state.bindings.get(queue)?.position === boundAt) this.#unbind(queue);
        return true;
      }
      default:
        return false;
    }
  }

  #bind(position: number, input: ByteReader): void {
    const usedMs = input.number();
    const queue = this.#readName(input);
    const [topic, selector, notFrom] = [this.#readName(input), this.#readName(input), this.#readName(input)];
    const known = this.#state.bindings.get(queue);
    const binding = { queue, position, usedMs, topic, selector, notFrom };
    if (known !== undefined) {
      if (isSameBinding(known, binding)) return this.#state.bindings.set({ ...known, usedMs });
      this.#unbind(queue);
    }
    this.#recordChangedDemand(binding);
    this.#state.bindings.set(binding);
  }

  #unbind(name: string): void {
    const { bindings, links } = this.#state;
    const binding = bindings.get(name)!;
    bindings.delete(name);
    this.#recordChangedDemand(binding);
    if (bindings.of(binding.topic).size === 0) links.recordEndedTopic(binding.topic);
    const queue = this.#state.queues.get(name);
    if (queue === undefined) return;
    while (queue.list.findFrom(0)) this.#state.messages.dropFound(queue);
  }

  /** Other brokers are asked for the topics of a binding, and not for the messages of its queue. */
  #recordChangedDemand({ queue, topic }: Binding): void {
    for (const name of [...splitComposite(topic), receivingQueue(queue)]) this.#state.links.changes?.topics.add(name);
  }

  #readName(input: ByteReader): string {
    const length = input.number();
    return this.#names.nameAt(input.bytes, input.skip(length), length);
  }
}
