import type { Refusal } from '../model/requests.ts';
import type { TransactionPart } from '../state/nodes/proposal-sequence-state.ts';
import type { KeyResult } from '../model/message-key.ts';

/**
 * Is notified, in log order, of the effects of applied commands on the nodes' proposal sequences. The calls are the same
 * on every node. The state has already changed, and listeners must not change it.
 */
export interface SequenceListener {
  /**
   * Process run `run` of the node has opened its sequence, which `epoch` identifies. The lease of the node's previous
   * epoch has expired, and that epoch is void.
   */
  opened(node: string, run: string, epoch: number): void;
  /**
   * Command `number` of that open sequence is complete. `accepted` false: it ended a transaction that had no effect.
   * `parts`: the transaction's messages. `key`: the result of a message with a key.
   */
  completed(epoch: number, number: number, accepted: boolean, parts: readonly TransactionPart[], key?: KeyResult): void;
  /** The commands `number` to `through` of that open sequence are complete and had no effect. */
  refused(epoch: number, number: number, through: number, refusal: Refusal): void;
  /** The sequence's node may hold messages of these queues, or (`on` false) no longer does. */
  registered(epoch: number, queues: readonly string[], on: boolean): void;
  /**
   * The node's lease expired: its messages may go to other consumers, and its registrations are removed. The sequence
   * stays open unless `opened` follows.
   */
  leaseExpired(epoch: number): void;
}
