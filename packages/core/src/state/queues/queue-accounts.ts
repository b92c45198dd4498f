import { isForwardQueue, isRetainedQueue } from '@lockstep/kernel';
import { countLeft, destroyingReasons } from '../../model/queue-account.ts';
import type { LeaveReason, QueueAccount } from '../../model/queue-account.ts';

/** The number of accounts that are kept for queues without messages. Part of the format: all replicas must agree. */
export const idleAccountsMax = 20_000;
/** Accounts that are examined for each new one beyond that limit. */
const examinedMax = 8;

export interface OpenAccount extends QueueAccount {
  entered: number;
  readonly left: Record<LeaveReason, number>;
  /** A message has entered since the account was last examined for removal. */
  isUsed: boolean;
  /** An account of an earlier epoch may belong to a snapshot, and is copied before a change. Not replicated. */
  readonly epoch: number;
}

export interface QueueAccountsPorts {
  /** The number of queues with messages. */
  readonly countQueues: () => number;
  /** Whether the queue exists without messages: it has consumers or a binding, or it is paused. */
  readonly isKept: (queue: string) => boolean;
  /** See `ReplicatedLinkState.hasForwardQueues`. */
  readonly countsForwards: () => boolean;
  /** The queue has destroyed its first message for that reason. */
  readonly onFirstDestroyed: (queue: string, reason: LeaveReason) => void;
}

/**
 * Counts the messages that enter and leave each queue. Part of the replicated state. A message that is in transfer on
 * a link, or waits in `PendingCopies`, is still present in its queue.
 *
 * An account ends with its queue. An ordinary queue has no end: it merely has no messages. Its account stays until
 * there are too many such accounts, and then the accounts that were not used lately are removed first.
 */
export class QueueAccounts {
  /** False: members may run a version without accounts, and nothing is counted. */
  isEnabled = false;
  /** All queues together, including those that have ended. Retained messages are only copies, and do not count. */
  readonly total: OpenAccount = emptyAccount();
  readonly #ports: QueueAccountsPorts;
  readonly #byQueue = new Map<string, OpenAccount>();
  #epoch = 0;

  constructor(ports: QueueAccountsPorts) {
    this.#ports = ports;
  }

  /** In the order in which they are examined for removal, which is the same on all replicas. */
  get all(): ReadonlyMap<string, Readonly<OpenAccount>> {
    return this.#byQueue;
  }

  /** Begins to count, with the messages that are present in each queue. Has no effect the second time. */
  begin(present: ReadonlyMap<string, number>): void {
    if (this.isEnabled) return;
    this.isEnabled = true;
    for (const queue of [...present.keys()].sort()) {
      if (!this.counts(queue)) continue;
      const entered = present.get(queue)!;
      this.#byQueue.set(queue, { ...emptyAccount(), entered });
      if (!isRetainedQueue(queue)) this.total.entered += entered;
    }
  }

  counts(queue: string): boolean {
    return this.isEnabled && (this.#ports.countsForwards() || !isForwardQueue(queue));
  }

  /** Returns the queues and their accounts, in the order of `all`. These accounts do not change any more. */
  capture(): readonly [queues: readonly string[], accounts: readonly Readonly<OpenAccount>[]] {
    this.#epoch++;
    return [[...this.#byQueue.keys()], [...this.#byQueue.values()]];
  }

  /** Adds an account from a snapshot. */
  restore(queue: string, account: OpenAccount): void {
    this.#byQueue.set(queue, account);
  }

  enter(queue: string, messages: number = 1): void {
    if (!this.counts(queue)) return;
    const account = this.#writable(queue);
    account.entered += messages;
    account.isUsed = true;
    if (!isRetainedQueue(queue)) this.total.entered += messages;
  }

  leave(queue: string, reason: LeaveReason): void {
    if (!this.counts(queue)) return;
    const { left } = this.#writable(queue);
    const isFirst = left[reason]++ === 0;
    if (isRetainedQueue(queue)) return;
    this.total.left[reason]++;
    if (isFirst && destroyingReasons.includes(reason)) this.#ports.onFirstDestroyed(queue, reason);
  }

  /** The queue has ended. Its account stays while messages are present: in transfer, or sent in the meantime. */
  end(queue: string): void {
    const account = this.#byQueue.get(queue);
    if (account !== undefined && isEmpty(account)) this.#byQueue.delete(queue);
  }

  #writable(queue: string): OpenAccount {
    const account = this.#byQueue.get(queue) ?? this.#open(queue);
    if (account.epoch === this.#epoch) return account;
    const copy = { ...account, left: { ...account.left }, epoch: this.#epoch };
    this.#byQueue.set(queue, copy);
    return copy;
  }

  #open(queue: string): OpenAccount {
    const accountsMax = idleAccountsMax + this.#ports.countQueues();
    for (let i = 0; i < examinedMax && this.#byQueue.size >= accountsMax; i++) this.#examineOldest();
    const account = emptyAccount(this.#epoch);
    this.#byQueue.set(queue, account);
    return account;
  }

  /** Removes the first account if it is idle, and otherwise moves it to the end. */
  #examineOldest(): void {
    const [queue, account] = this.#byQueue.entries().next().value!;
    this.#byQueue.delete(queue);
    if (!account.isUsed && isEmpty(account) && !this.#ports.isKept(queue)) return;
    this.#byQueue.set(queue, account);
    this.#writable(queue).isUsed = false;
  }
}

export function emptyAccount(epoch: number = 0): OpenAccount {
  const left = {
    acknowledged: 0,
    autoAcknowledged: 0,
    forwarded: 0,
    deadLettered: 0,
    moved: 0,
    purged: 0,
    deleted: 0,
    expired: 0,
    displaced: 0,
    dropped: 0,
    lost: 0,
    outdated: 0,
  };
  return { entered: 0, left, isUsed: false, epoch };
}

/** Returns the counts as they are now. */
export function copyAccount({ entered, left }: QueueAccount): QueueAccount {
  return { entered, left: { ...left } };
}

function isEmpty(account: QueueAccount): boolean {
  return account.entered === countLeft(account);
}
