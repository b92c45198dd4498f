import { isScheduleQueue } from '@lockstep/kernel';
import { countLeft } from '../../model/queue-account.ts';
import type { Imbalance } from '../../model/queue-account.ts';
import { emptyAccount } from './queue-accounts.ts';
import type { ReplicatedState } from '../replicated-state.ts';

const noAccount = emptyAccount();

/** Counts the messages of each queue that has any: in the queue, in transfer on links, or in `PendingCopies`. */
export function countPresent(state: ReplicatedState): ReadonlyMap<string, number> {
  const present = countOutside(state);
  for (const { name, list } of state.queues.values())
    if (list.length > 0 && !isScheduleQueue(name)) present.set(name, (present.get(name) ?? 0) + list.length);
  return present;
}

/**
 * Compares each queue with its account, and yields null if entered = left + present. The caller can pause between the
 * queues while the state changes.
 */
export function* checkAccounts(state: ReplicatedState): Generator<Imbalance | null, void> {
  const { accounts, queues } = state;
  if (!accounts.isEnabled) return;
  let outside = countOutside(state);
  let countedAt = state.applied;
  const compare = (queue: string): Imbalance | null => {
    const account = accounts.all.get(queue) ?? noAccount;
    const [entered, left] = [account.entered, countLeft(account)];
    const present = (queues.get(queue)?.list.length ?? 0) + (outside.get(queue) ?? 0);
    if (entered === left + present || !accounts.counts(queue)) return null;
    if (countedAt === state.applied) return { queue, entered, left, present };
    outside = countOutside(state);
    countedAt = state.applied;
    return compare(queue);
  };
  for (const queue of accounts.all.keys()) yield compare(queue);
  for (const queue of queues.keys()) yield isScheduleQueue(queue) || accounts.all.has(queue) ? null : compare(queue);
}

/** Counts the messages that belong to a queue without being in its list. */
function countOutside({ links, copies }: ReplicatedState): Map<string, number> {
  const counts = new Map(copies.countsByQueue);
  for (const { queue } of links.inTransfer()) counts.set(queue, (counts.get(queue) ?? 0) + 1);
  return counts;
}
