import { Fifo } from '../../model/fifo.ts';
import type { EvictedMessage } from './evicted-message.ts';
import type { SpoolBlock } from './spool-blocks.ts';

/** The place of a subscription in the spool. While it has one, all its new messages go there. */
export class SpoolCursor {
  /** Its former backlog, which comes before the messages of `blocks`. */
  evicted: Fifo<EvictedMessage> = new Fifo();
  /** The blocks that have messages for it. */
  readonly blocks: Fifo<SpoolBlock> = new Fifo();
  /** The index of the next message to examine in the first block. */
  index = 0;
  /** Its messages in the spool. */
  messages = 0;
  bytes = 0;
  /**
   * Why it cannot take its next message. `disk`: the block is being read. `memory`: the node is short of memory, and
   * the subscription holds its share. `lost`: the block is damaged.
   */
  waitsFor: 'disk' | 'memory' | 'lost' | null = null;
  #last: SpoolBlock | null = null;

  get isReady(): boolean {
    return this.messages > 0 && this.waitsFor === null;
  }

  /** Whether it has yet to examine the message with that index. */
  isBefore(block: SpoolBlock, index: number): boolean {
    const first = this.blocks.peek();
    return first === block ? this.index <= index : first !== undefined && first.number < block.number;
  }

  /** Puts these messages before all others. */
  prepend(messages: Fifo<EvictedMessage>): void {
    if (messages.size === 0) return;
    this.messages += messages.size;
    for (let i = 0; i < messages.size; i++) this.bytes += messages.at(i)!.bytes;
    while (this.evicted.size > 0) messages.push(this.evicted.shift()!);
    this.evicted = messages;
  }

  /** The block's last message, which has that size, is for this subscription. */
  add(block: SpoolBlock, bytes: number): void {
    this.messages++;
    this.bytes += bytes;
    if (block === this.#last && this.blocks.size > 0) return;
    if (this.blocks.size === 0) this.index = block.length - 1;
    this.blocks.push(block);
    this.#last = block;
    block.readers++;
  }
}
