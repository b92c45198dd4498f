import type { ReadConfirmed } from '../../node/index.ts';

interface ConfirmedRead {
  readonly index: number;
  readonly resolve: (confirmed: boolean) => void;
}

/**
 * Linearizable reads (thesis §6.4): a read waits until a majority has confirmed the leader, and until this node has
 * applied the read index.
 */
export class PendingReads {
  readonly #unconfirmed: Map<number, (confirmed: boolean) => void> = new Map();
  #confirmed: ConfirmedRead[] = [];
  #lastContext = 0;

  /**
   * `begin` passes the context to the Raft node. Resolves with false when this node does not lead, or its leadership
   * could not be confirmed.
   */
  ask(begin: (context: number) => void): Promise<boolean> {
    const context = ++this.#lastContext;
    return new Promise((resolve) => {
      this.#unconfirmed.set(context, resolve);
      begin(context);
    });
  }

  confirmed(reads: readonly ReadConfirmed[]): void {
    for (const { context, index } of reads) {
      const resolve = this.#unconfirmed.get(context);
      if (resolve === undefined) continue;
      this.#unconfirmed.delete(context);
      if (index === null) resolve(false);
      else this.#confirmed.push({ index, resolve });
    }
  }

  /** Called when the state machine has applied everything up to `index`. */
  applied(index: number): void {
    if (this.#confirmed.length === 0) return;
    const ready = this.#confirmed.filter((one) => one.index <= index);
    this.#confirmed = this.#confirmed.filter((one) => one.index > index);
    for (const { resolve } of ready) resolve(true);
  }

  /** Ends all waiting reads as unconfirmed. */
  stop(): void {
    for (const resolve of this.#unconfirmed.values()) resolve(false);
    for (const { resolve } of this.#confirmed) resolve(false);
    this.#unconfirmed.clear();
    this.#confirmed = [];
  }
}
