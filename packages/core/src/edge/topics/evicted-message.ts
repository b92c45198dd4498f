import type { Message } from '../../model/effects.ts';
import { memoryBytesOf } from '../../state/limits/costs.ts';
import type { SpoolBlock, SpoolBlocks } from './spool-blocks.ts';

/** Takes the place of a message that a node short of memory has moved from its subscriptions to the spool. */
export class EvictedMessage {
  readonly block: SpoolBlock;
  /** Its index in the block. */
  readonly index: number;
  readonly destination: string;
  /** The memory that the message took. */
  readonly bytes: number;
  /** The number of subscriptions that have it. */
  holders = 1;
  readonly #blocks: SpoolBlocks;

  constructor(blocks: SpoolBlocks, message: Message) {
    this.#blocks = blocks;
    this.block = blocks.append({ message, ownNumber: 0, from: 0 }, 'evicted');
    this.index = this.block.length - 1;
    this.destination = message.destination;
    this.bytes = memoryBytesOf(message);
    this.block.readers++;
    this.block.evicted!.push(true);
  }

  /** Null: its block is not in memory. */
  find(): Message | null {
    return this.#blocks.use(this.block)?.[this.index]!.message ?? null;
  }

  /** A holder has no further use for it. */
  release(): void {
    if (--this.holders > 0) return;
    this.block.evicted![this.index] = false;
    this.#blocks.releaseEvicted(this.block, this.bytes);
  }
}

export type MessageOrEvicted = Message | EvictedMessage;
