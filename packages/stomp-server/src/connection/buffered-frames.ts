import type { BlockedProducers } from '@lockstep/core';
import { BudgetShare, frameObjectBytes } from '@lockstep/kernel';
import type { InputBudget } from '@lockstep/kernel';
import type { Frame } from '../codec/index.ts';

/**
 * Frames of one connection that have been read and wait for processing. They own their bytes, which are charged to the
 * node's budget.
 */
export class BufferedFrames {
  readonly #bytesMax: number;
  readonly #share: BudgetShare;
  readonly #producers: BlockedProducers;
  readonly #frames: Frame[] = [];
  /** The number of ACKs and NACKs among the frames. */
  #settlements = 0;

  constructor(bytesMax: number, budget: InputBudget, producers: BlockedProducers) {
    this.#bytesMax = bytesMax;
    this.#share = new BudgetShare(budget);
    this.#producers = producers;
  }

  get size(): number {
    return this.#frames.length;
  }

  get bytes(): number {
    return this.#share.bytes;
  }

  get first(): Frame | null {
    return this.#frames[0] ?? null;
  }

  /** Whether an ACK or NACK is waiting, which later ones must not overtake. */
  get hasSettlements(): boolean {
    return this.#settlements > 0;
  }

  /** Whether the limit has been reached. One frame always fits, whatever its size. */
  get isFull(): boolean {
    return this.#share.bytes >= this.#bytesMax;
  }

  /** Returns false, without adding the frame, if the node's budget is exhausted. */
  add(frame: Frame): boolean {
    const before = this.#share.bytes;
    if (!this.#share.resize(before + frameMemoryBytes(frame))) return false;
    this.#producers.adjustWaitingBytes(frameMemoryBytes(frame));
    this.#frames.push(frame.copy());
    if (isSettlement(frame)) this.#settlements++;
    return true;
  }

  shift(): Frame | null {
    const frame = this.#frames.shift();
    if (frame === undefined) return null;
    this.#share.resize(this.#share.bytes - frameMemoryBytes(frame));
    this.#producers.adjustWaitingBytes(-frameMemoryBytes(frame));
    if (isSettlement(frame)) this.#settlements--;
    return frame;
  }

  /** The error text for a client whose frame `add` refused, without the leading `COMMAND: `. */
  get refusal(): string {
    return this.#share.refusal;
  }

  clear(): void {
    this.#frames.length = 0;
    this.#settlements = 0;
    this.#producers.adjustWaitingBytes(-this.#share.bytes);
    this.#share.release();
  }
}

export function frameMemoryBytes({ head, bodyLength }: Frame): number {
  return frameObjectBytes + head.end + bodyLength;
}

function isSettlement({ command }: Frame): boolean {
  return command === 'ACK' || command === 'NACK';
}
