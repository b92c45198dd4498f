import { isTopic, RecentMap } from '@lockstep/kernel';

import { branchKeyOf, isDecidedByOperator, isPending, isUndecided, ownerKeyOf } from '../../model/branches.ts';
import type {
  BranchName,
  BranchOwner,
  BranchReader,
  BranchSend,
  BranchStatus,
  BranchView,
  BranchMessages,
} from '../../model/branches.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import { addAmount, subtractAmount } from '../../model/destinations/queue-amounts.ts';
import type { MessageAmount, QueueAmounts } from '../../model/destinations/queue-amounts.ts';
import type { MessageStore } from '../messages/message-store.ts';
import type { HoldingBranch } from '../../model/status.ts';

/** The state remembers this many outcomes. All replicas must agree on the number. */
const outcomesMax = 20_000;

export interface Branch extends BranchView {
  status: BranchStatus;
  mayHaveSent: boolean;
  readonly sends: Map<number, BranchSend>;
  held: readonly BranchMessages[];
}

/**
 * The prepared branches, and the outcomes of the latest finished ones. Part of the replicated state, which
 * `BranchCommands` changes.
 *
 * A branch is *open* until it is decided, all its messages have entered their queues, and its manager has learnt of an
 * operator's decision. Only its outcome remains then, for a manager that repeats a request.
 */
export class Branches implements BranchReader {
  /** By `branchKeyOf`, oldest first. */
  readonly outcomes: Map<string, BranchStatus> = new RecentMap(outcomesMax);
  /** The committed branches that still have messages to send. */
  readonly sending: Set<Branch> = new Set();
  readonly #messages: MessageStore;
  readonly #byPosition = new Map<number, Branch>();
  readonly #byKey = new Map<string, Branch>();
  readonly #countsByOwner = new Map<string, number>();
  /** The branches' messages for each queue that they name. */
  readonly #amounts: QueueAmounts = new Map();

  constructor(messages: MessageStore) {
    this.#messages = messages;
  }

  /** The open branches by position, oldest first. */
  get open(): ReadonlyMap<number, Branch> {
    return this.#byPosition;
  }

  find(name: BranchName): Branch | undefined {
    return this.#byKey.get(branchKeyOf(name));
  }

  statusOf(name: BranchName): BranchStatus {
    const key = branchKeyOf(name);
    return this.#byKey.get(key)?.status ?? this.outcomes.get(key) ?? 'unknown';
  }

  listUnfinished(owner?: BranchOwner): readonly BranchView[] {
    return [...this.#byPosition.values()].filter(({ host, login, status }) => {
      const isOwn = owner === undefined || (owner.host === host && owner.login === login);
      return isOwn && (isUndecided(status) || isDecidedByOperator(status));
    });
  }

  listPending(): readonly BranchView[] {
    return [...this.#byPosition.values()].filter(isPending);
  }

  /** The branches that have acknowledged messages of the queue, oldest first. It looks at all branches. */
  listHolding(queue: string): readonly HoldingBranch[] {
    return [...this.#byPosition.values()].flatMap(({ position: id, preparedMs, held }) => {
      const positions = held.flatMap((group) => (group.queue === queue ? group.positions : []));
      return positions.length === 0 ? [] : [{ id, preparedMs, positions }];
    });
  }

  countOf(owner: BranchOwner): number {
    return this.#countsByOwner.get(ownerKeyOf(owner)) ?? 0;
  }

  /** The messages that will enter the queue if all branches are committed. They count towards its limits. */
  amountFor(queue: string): Readonly<MessageAmount> | undefined {
    return this.#amounts.get(queue);
  }

  /** The records of the branch's messages must be retained. */
  add(branch: Branch): void {
    const key = branchKeyOf(branch);
    this.outcomes.delete(key);
    this.#byKey.set(key, branch);
    this.#byPosition.set(branch.position, branch);
    this.#count(branch, 1);
    if (!isUndecided(branch.status) && branch.sends.size > 0) this.sending.add(branch);
    for (const { destination, size } of branch.sends.values()) {
      this.#messages.costs.addBranchSend(branch.host, 1, size);
      for (const queue of namedQueuesOf(destination)) addAmount(this.#amounts, queue, 1, size);
    }
  }

  /** Removes a message from the branch, and releases its record. False: the branch does not have it. */
  removeSend(branch: Branch, position: number): boolean {
    const send = branch.sends.get(position);
    if (send === undefined) return false;
    branch.sends.delete(position);
    if (branch.sends.size === 0) this.sending.delete(branch);
    this.#messages.costs.addBranchSend(branch.host, -1, send.size);
    for (const queue of namedQueuesOf(send.destination)) subtractAmount(this.#amounts, queue, send.size);
    this.#messages.release(send.position);
    return true;
  }

  /** Replaces the branch with its outcome, if nothing is left to do for it. */
  closeIfFinished(branch: Branch): void {
    const { status, sends } = branch;
    if (isUndecided(status) || isDecidedByOperator(status) || sends.size > 0) return;
    this.#byKey.delete(branchKeyOf(branch));
    this.#byPosition.delete(branch.position);
    this.#count(branch, -1);
    this.outcomes.set(branchKeyOf(branch), status);
  }

  #count(branch: Branch, sign: 1 | -1): void {
    const count = this.countOf(branch) + sign;
    if (count === 0) this.#countsByOwner.delete(ownerKeyOf(branch));
    else this.#countsByOwner.set(ownerKeyOf(branch), count);
    this.#messages.costs.addBranch(branch.host, sign);
  }
}

function namedQueuesOf(destination: string): readonly string[] {
  return isTopic(destination) ? [] : splitComposite(destination);
}
