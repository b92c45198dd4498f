import { assert, encodeText } from '@lockstep/kernel';
import type { ByteReader } from '@lockstep/kernel';
import type { ByteWriter } from '../model/commands/byte-writer.ts';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import { leaveReasons } from '../model/queue-account.ts';
import { emptyAccount } from '../state/queues/queue-accounts.ts';
import type { OpenAccount, QueueAccounts } from '../state/queues/queue-accounts.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';

export type CapturedAccount = readonly [queue: string, account: Readonly<OpenAccount>];

/** In the place of a queue's name: the account of all queues together. */
const allQueues = '';

/** Captures the accounts, with the total first. Empty while nothing is counted. */
export function captureAccounts(accounts: QueueAccounts): Iterable<CapturedAccount> {
  if (!accounts.isEnabled) return [];
  const total = { ...accounts.total, left: { ...accounts.total.left } };
  const [queues, captured] = accounts.capture();
  return (function* (): Generator<CapturedAccount, void> {
    yield [allQueues, total];
    for (const [i, queue] of queues.entries()) yield [queue, captured[i]!];
  })();
}

/** Layout: queue, whether it is used, entered, a bit for each reason that has a count, and these counts. */
export function writeAccount(out: ByteWriter, [queue, { entered, left, isUsed }]: CapturedAccount): void {
  out.prefixed(encodeText(queue));
  out.byte(isUsed ? 1 : 0);
  out.number(entered);
  out.number(leaveReasons.reduce((bits, reason, index) => (left[reason] > 0 ? bits | (1 << index) : bits), 0));
  for (const reason of leaveReasons) if (left[reason] > 0) out.number(left[reason]);
}

/** Reads an account into a state that has the owners of temporary queues already. */
export function readAccount(input: ByteReader, names: DestinationNames, state: ReplicatedState): void {
  const { accounts, temporaryQueues } = state;
  const queue = names.read(input);
  const account = queue === allQueues ? accounts.total : emptyAccount();
  account.isUsed = input.byte() === 1;
  account.entered = input.number();
  const bits = input.number();
  assert(bits < 1 << leaveReasons.length, 'the snapshot counts messages for an unknown reason');
  for (const [index, reason] of leaveReasons.entries())
    if ((bits & (1 << index)) !== 0) account.left[reason] = input.number();
  accounts.isEnabled = true;
  if (queue === allQueues) return;
  accounts.restore(queue, account);
  // `accepts` lists a temporary queue with its owner. The queue may be empty, and its account must still end when the
  // owner disconnects.
  temporaryQueues.accepts(queue);
}
