import type { Timer } from '@lockstep/kernel';

import type { CommandHead } from '../codec/layouts.ts';
import type { JmsContext } from '../session/jms-context.ts';

/** How long the answer to an END is held back, and how soon after it a live manager goes on. */
const probeMs = 250;

/**
 * Finds out whether a branch that has ended right after a reconnect is a replayed one. Nothing in the commands says so.
 * But an application waits for the answer to END, and its manager then goes on at once, while a replay waits for
 * nothing. So that answer is held back for a moment:
 *
 *   the PREPARE, commit or rollback arrives     the branch is
 *   before the answer                           replayed
 *   right after the answer                      new, and the replay is over
 *   later, or never                             replayed, or so slow that it passes for replayed
 */
export class ReplayProbe {
  /** The answer was held back for the whole time, and no request for the branch came. Only this class sets it. */
  hasClientWaited = false;
  readonly #context: JmsContext;
  readonly #onReplayed: () => void;
  /** The ENDs without an answer. Each session that has joined the branch sends one. */
  #withheld: CommandHead[] = [];
  #timer: Timer | null = null;
  #isFinished = false;

  constructor(context: JmsContext, onReplayed: () => void) {
    this.#context = context;
    this.#onReplayed = onReplayed;
  }

  /** `whenKnown` calls its argument when the END may be answered. */
  withhold({ commandId, responseRequired }: CommandHead, whenKnown: (answer: () => void) => void): void {
    this.#isFinished = false;
    this.hasClientWaited = false;
    if (this.#withheld.push({ commandId, responseRequired }) > 1) return;
    this.#after(() =>
      whenKnown(() => {
        if (this.#withheld.length === 0) return;
        this.hasClientWaited = true;
        this.#answer();
        this.#after(this.#onReplayed);
      }),
    );
  }

  /** The command that follows END has arrived. */
  finish(): void {
    this.cancel();
    if (this.#isFinished) return;
    this.#isFinished = true;
    if (this.#withheld.length === 0) return this.#context.restoration.end();
    this.#answer();
    this.#onReplayed();
  }

  /** Cancels the probe, and answers the withheld ENDs. */
  giveUp(): void {
    this.cancel();
    this.#answer();
  }

  cancel(): void {
    this.#timer?.cancel();
  }

  #after(work: () => void): void {
    this.cancel();
    this.#timer = this.#context.clock.setTimer(probeMs, () => {
      work();
      this.#context.onWork();
    });
  }

  #answer(): void {
    for (const command of this.#withheld) this.#context.client.answer(command);
    this.#withheld = [];
  }
}
