import type { NewMessage, Settlement } from '@lockstep/core';
import type { SettlementAction } from './nack-action.ts';
import type { UnacknowledgedMessage } from './subscription.ts';

/** An open transaction: the messages that COMMIT sends, and the acknowledgements that ABORT reverts. */
export class Transaction {
  readonly id: string;
  readonly sends: { readonly destination: string; readonly message: NewMessage }[] = [];
  /** The number of consecutive idle checks without a new frame. */
  idleChecks = 0;
  /** The number of frames in the transaction. */
  frameCount = 0;
  /** The size of the messages' header blocks and bodies. */
  bytes = 0;
  /** The generation of the permissions with which its SENDs have been checked. */
  readonly generation: number;
  /** The transaction's charge to the node's budget, bytes. */
  chargedBytes = 0;
  /**
   * The ended subscription whose messages were acknowledged here and have returned to their queue. COMMIT then fails.
   */
  invalidatedBy: string | null = null;
  readonly #settled: { readonly action: SettlementAction; readonly held: readonly UnacknowledgedMessage[] }[] = [];

  constructor(id: string, generation: number) {
    this.id = id;
    this.generation = generation;
  }

  /** Copies the message, because its bytes are valid only during this turn. */
  addSend(destination: string, message: NewMessage): void {
    const { envelope, headerBlock, body, attributes } = message;
    const copy = { envelope, headerBlock: new Uint8Array(headerBlock), body: new Uint8Array(body), attributes };
    this.sends.push({ destination, message: copy });
    this.bytes += headerBlock.length + body.length;
  }

  addSettled(action: SettlementAction, held: readonly UnacknowledgedMessage[]): void {
    this.#settled.push({ action, held });
  }

  get isEmpty(): boolean {
    return this.sends.length === 0 && this.#settled.length === 0;
  }

  /** Tells the subscriptions the outcome for the messages that were acknowledged in the transaction. */
  endSettlements(isCommitted: boolean): void {
    for (const { held } of this.#settled) for (const one of held) one.subscription.endTransaction(one, isCommitted);
  }

  /** One settlement for each combination of subscription and action. */
  settlements(): Settlement[] {
    const groups = new Map<string, SettlementAction & { subscription: number; tags: number[] }>();
    for (const { action, held } of this.#settled) {
      for (const one of held) {
        const key = `${one.subscription.number} ${action.outcome} ${action.delayMs}`;
        const group = groups.get(key);
        if (group === undefined) groups.set(key, { subscription: one.subscription.number, ...action, tags: [one.tag] });
        else group.tags.push(one.tag);
      }
    }
    return [...groups.values()];
  }
}
