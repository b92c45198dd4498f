import type { ForwardedMessage, UnstoredMessages } from '@lockstep/core';

import { memoryBytesMax, overheadBytes, sizeOf } from './topics/unstored-buffer.ts';

/** Returns false if the log accepts nothing now, and nothing has happened. */
type Proposal = () => boolean;

/**
 * Makes the links' proposals to the log in the order of the calls. They wait while the log accepts nothing, for example
 * because too many entries are uncommitted, and the links call `retry` in each turn.
 *
 * Invariant: no proposal overtakes an earlier one. For example, a link brings the stored message S and then the
 * non-stored message N. N needs no entry, but if S has to wait, N waits here behind it, so that subscribers get both in
 * order.
 */
export class WaitingProposals {
  readonly #drops: Pick<UnstoredMessages, 'countDropped'>;
  readonly #waiting: { readonly proposal: Proposal; readonly unstored: ForwardedMessage | null }[] = [];
  /** The memory of the non-stored messages in `#waiting`. */
  #unstoredBytes = 0;

  constructor(drops: Pick<UnstoredMessages, 'countDropped'>) {
    this.#drops = drops;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /**
   * Makes the proposal now, or after those that wait. `unstored` is set if the proposal passes on a non-stored message
   * from a link: one that its sender does not keep. The sender's limit on unconfirmed messages does not apply to these,
   * so one is dropped if too many bytes of them wait already.
   */
  add(proposal: Proposal, unstored: ForwardedMessage | null = null): void {
    if (this.isEmpty && proposal()) return;
    if (unstored !== null && this.#unstoredBytes > memoryBytesMax)
      return this.#drops.countDropped(unstored, 'link-full');
    this.#waiting.push({ proposal, unstored });
    this.#unstoredBytes += memoryOf(unstored);
  }

  retry(): void {
    while (this.#waiting[0]?.proposal() === true) this.#unstoredBytes -= memoryOf(this.#waiting.shift()!.unstored);
  }

  /**
   * Forgets all that waits. The senders repeat their stored messages, so only the non-stored ones are lost. Call it
   * when the links end. It leaves `#unstoredBytes` as it is, so the object must not be used again.
   */
  close(): void {
    for (const { unstored } of this.#waiting.splice(0))
      if (unstored !== null) this.#drops.countDropped(unstored, 'link-down');
  }
}

function memoryOf(unstored: ForwardedMessage | null): number {
  return unstored === null ? 0 : sizeOf(unstored) + overheadBytes;
}
