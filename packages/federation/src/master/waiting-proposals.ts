import type { ForwardedMessage, OutgoingPort } from '@lockstep/core';

import { memoryBytesMax, overheadBytes, sizeOf } from './unstored-buffer.ts';

/** Returns false if the log accepts nothing now, and nothing has happened. */
type Proposal = () => boolean;

/** Makes proposals in the order of the calls. They wait while the log accepts nothing. */
export class WaitingProposals {
  readonly #port: Pick<OutgoingPort, 'countDropped'>;
  readonly #waiting: { readonly proposal: Proposal; readonly unstored: ForwardedMessage | null }[] = [];
  #unstoredBytes = 0;

  constructor(port: Pick<OutgoingPort, 'countDropped'>) {
    this.#port = port;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /** `unstored`: the received message that it passes on. No window limits these, so those beyond a limit are dropped. */
  add(proposal: Proposal, unstored: ForwardedMessage | null = null): void {
    if (this.isEmpty && proposal()) return;
    if (unstored !== null && this.#unstoredBytes > memoryBytesMax)
      return this.#port.countDropped(unstored, 'link-full');
    this.#waiting.push({ proposal, unstored });
    this.#unstoredBytes += memoryOf(unstored);
  }

  retry(): void {
    while (this.#waiting[0]?.proposal() === true) this.#unstoredBytes -= memoryOf(this.#waiting.shift()!.unstored);
  }

  close(): void {
    for (const { unstored } of this.#waiting.splice(0))
      if (unstored !== null) this.#port.countDropped(unstored, 'link-down');
  }
}

function memoryOf(unstored: ForwardedMessage | null): number {
  return unstored === null ? 0 : sizeOf(unstored) + overheadBytes;
}
