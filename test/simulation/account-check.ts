import { isTemporaryQueue } from '@lockstep/kernel';
import { countLeft, destroyingReasons } from '@lockstep/core';
import type { LeaveReason, QueueAccount, StatusReader } from '@lockstep/core';

import { InvariantViolation } from './invariants.ts';

/** What the clients of one queue have done and seen. */
export interface QueueObservation {
  readonly queue: string;
  readonly isAutoAck: boolean;
  /** SEND frames, including repetitions. */
  readonly sends: number;
  /** Different messages with a receipt. */
  readonly receipts: number;
  /** The ids of the messages that consumers have received from the queue, and as its dead letters. */
  readonly received: ReadonlySet<number>;
  readonly deadLetters: ReadonlySet<number>;
}

/** The reasons for which a queue of the simulation may destroy messages. */
function expectedLosses(queue: string): readonly LeaveReason[] {
  if (queue.startsWith('/retained/')) return ['displaced'];
  if (isTemporaryQueue(queue)) return ['deleted'];
  return queue === '/queue/passing' ? ['expired'] : [];
}

/**
 * Compares the accounts of a node with what the clients have seen, when all queues are empty. `countedFrom`: the
 * position of the entry with which the counting began; `firstMessage`: that of the first message of any queue.
 */
export function checkAccounts(
  status: StatusReader,
  observations: readonly QueueObservation[],
  { countedFrom, firstMessage }: { readonly countedFrom: number; readonly firstMessage: number },
): void {
  const faults: string[] = [];
  for (const imbalance of status.checkAccounts()) if (imbalance !== null) faults.push(JSON.stringify(imbalance));
  for (const queue of status.accountNames()) {
    const { left } = status.accountOf(queue)!;
    // A master that does not know the feature level yet settles messages without naming a reason. Such messages exist
    // only if the counting began after the first message.
    const expected = [...expectedLosses(queue), ...(firstMessage < countedFrom ? expectedUnnamed(queue) : [])];
    for (const reason of destroyingReasons)
      if (left[reason] > 0 && !expected.includes(reason)) faults.push(`${queue}: ${left[reason]} ${reason}`);
  }
  for (const observed of observations) {
    const account = status.accountOf(observed.queue);
    if (account !== null) faults.push(...compare(account, observed, countedFrom, firstMessage > countedFrom));
  }
  if (faults.length > 0) throw new InvariantViolation('the accounts agree with the clients', faults.join('; '));
}

function expectedUnnamed(queue: string): readonly LeaveReason[] {
  return expectedLosses(queue).length > 0 ? ['dropped'] : [];
}

/** `isWhole`: the account covers all messages. */
function* compare(
  account: QueueAccount,
  { queue, isAutoAck, sends, receipts, received, deadLetters }: QueueObservation,
  countedFrom: number,
  isWhole: boolean,
): Generator<string, void> {
  const { entered, left } = account;
  const countLater = (ids: Iterable<number>): number => [...ids].filter((id) => id > countedFrom).length;
  const seen = new Set([...received, ...deadLetters]);
  const bounds: [name: string, min: number, count: number, max: number][] = [
    // If the consumer acknowledges its messages, it has seen every message that has entered.
    ['entered', Math.max(countLater(seen), isWhole ? receipts : 0), entered, isAutoAck ? sends : seen.size],
    ['left', entered, countLeft(account, ['acknowledged', 'autoAcknowledged', 'deadLettered']), entered],
    ['deadLettered', countLater(deadLetters), left.deadLettered, deadLetters.size],
    ['autoAcknowledged', 0, left.autoAcknowledged, isAutoAck ? entered : 0],
    ['acknowledged', 0, left.acknowledged, isAutoAck && isWhole ? 0 : received.size],
  ];
  for (const [name, min, count, max] of bounds)
    if (count < min || count > max) yield `${queue}: ${name} is ${count}, and the clients expect ${min} to ${max}`;
}
