/**
 * The reasons for which a message leaves a queue. Log and snapshots store them by their index: add a reason at the end.
 *
 * - `acknowledged`: a consumer has acknowledged it.
 * - `autoAcknowledged`: it was sent to a consumer with `ack:auto`.
 * - `forwarded`: another broker has taken it over a link.
 * - `deadLettered`: it is now in a dead-letter queue, for any cause: also an expired or displaced message.
 * - `moved`: an operator has moved it to another queue, or has retried a dead letter.
 * - `purged`: an operator has purged the queue, or a client has cancelled scheduled messages.
 * - `deleted`: an operator has deleted its queue, or the queue has ended.
 * - `expired`: its time to live has ended, and it did not become a dead letter.
 * - `displaced`: a newer message took its place under a limit, and it did not become a dead letter.
 * - `dropped`: a consumer has discarded it, or it was delivered too often and could not become a dead letter.
 * - `lost`: its record was damaged, and `repair` has removed it.
 * - `outdated`: a client has replaced or removed it by its key.
 */
export const leaveReasons = [
  'acknowledged',
  'autoAcknowledged',
  'forwarded',
  'deadLettered',
  'moved',
  'purged',
  'deleted',
  'expired',
  'displaced',
  'dropped',
  'lost',
  'outdated',
] as const;

export type LeaveReason = (typeof leaveReasons)[number];

/**
 * The reasons that destroy a message: no consumer has received it for good, and no other queue or broker has it. An
 * outdated one is not a loss.
 */
export const destroyingReasons: readonly LeaveReason[] = [
  'purged',
  'deleted',
  'expired',
  'displaced',
  'dropped',
  'lost',
];

/** The messages that have entered and left a queue. It is the same on all nodes: entered = left + present. */
export interface QueueAccount {
  readonly entered: number;
  readonly left: Readonly<Record<LeaveReason, number>>;
}

/** A queue whose account does not balance, which is a bug. */
export interface Imbalance {
  readonly queue: string;
  readonly entered: number;
  readonly left: number;
  readonly present: number;
}

/** Returns the number of messages that have left, for all reasons or for the given ones. */
export function countLeft({ left }: QueueAccount, reasons: readonly LeaveReason[] = leaveReasons): number {
  let messages = 0;
  for (const reason of reasons) messages += left[reason];
  return messages;
}
