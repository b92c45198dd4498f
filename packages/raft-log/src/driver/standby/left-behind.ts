import type { Timer } from '@lockstep/kernel';

import type { DriverContext } from '../context.ts';
import { parsePeerAddress } from '../membership/member-directory.ts';

/** A node that has lost its disk founds a cluster unless it is greeted within `foundingWaitMs`. */
const greetEveryMs = 400;

/**
 * Greets the members that this node's takeover has left behind. They dial this node too, but a firewall may let only
 * one side connect, and neither a rival nor a node with an empty disk dials it.
 */
export class LeftBehind {
  readonly #context: DriverContext;
  readonly #isReplaced: () => boolean;
  #timer: Timer | null = null;

  constructor(context: DriverContext, isReplaced: () => boolean) {
    this.#context = context;
    this.#isReplaced = isReplaced;
  }

  /** Call it when the transport is open. */
  start(): void {
    const { storage, members, clock, transport } = this.#context;
    const { leftBehind } = storage.identity ?? {};
    if (leftBehind === undefined || this.#isReplaced() || clock.wallMs() > leftBehind.untilMs) return;
    for (const [id, text] of Object.entries(leftBehind.addresses)) {
      const address = parsePeerAddress(text);
      if (address !== null && !members.members.some((member) => member.id === id)) void transport!.greet(address);
    }
    this.#timer = clock.setTimer(greetEveryMs, () => this.start());
  }

  stop(): void {
    this.#timer?.cancel();
  }
}
