import { isTopic, RecentMap } from '@lockstep/kernel';

import {
  branchKeyOf,
  isCommitted,
  isDecidedByOperator,
  isPending,
  isUndecided,
  ownerKeyOf,
} from '../../model/branches.ts';
import type {
  BranchName,
  BranchOwner,
  BranchReader,
  BranchSend,
  BranchStatus,
  BranchView,
  BranchMessages,
  PartListView,
} from '../../model/branches.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import { addAmount, subtractAmount } from '../../model/destinations/queue-amounts.ts';
import type { MessageAmount, QueueAmounts } from '../../model/destinations/queue-amounts.ts';
import { readRouteTopic, selectRoutedQueues } from '../../model/destinations/topic-route.ts';
import type { Declarations } from '../declarations/declarations.ts';
import type { MessageStore } from '../messages/message-store.ts';
import type { HoldingBranch } from '../../model/status.ts';
import { PartLists } from './part-lists.ts';

/** The state remembers this many outcomes. All replicas must agree on the number. */
const outcomesMax = 20_000;

export interface Branch extends BranchView {
  status: BranchStatus;
  sender: string;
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
  readonly parts: PartLists;
  /** Called with the `branchKeyOf` of a branch whose status or parts have changed. Not part of the replicated state. */
  onChanged: ((key: string) => void) | null = null;
  readonly #messages: MessageStore;
  readonly #declarations: Declarations;
  readonly #byPosition = new Map<number, Branch>();
  readonly #byKey = new Map<string, Branch>();
  /** By `xidKeyOf`. Several users can have the same id. */
  readonly #byXid = new Map<string, Set<Branch>>();
  readonly #countsByOwner = new Map<string, number>();
  /** The branches' messages for each queue that they will enter. */
  readonly #amounts: QueueAmounts = new Map();
  /** The queues in whose `#amounts` each message counts. Those of a topic can change before the message is sent. */
  readonly #countedIn = new WeakMap<BranchSend, readonly string[]>();

  constructor(messages: MessageStore, declarations: Declarations) {
    this.parts = new PartLists(messages.costs);
    this.#messages = messages;
    this.#declarations = declarations;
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
    return [...this.#byPosition.values()].filter((branch) => {
      const isOwn = owner === undefined || (owner.host === branch.host && owner.login === branch.login);
      return isOwn && isUnfinished(branch);
    });
  }

  findUnfinished(host: string, xid: string): BranchView | undefined {
    return this.#byXid.get(xidKeyOf({ host, xid }))?.values().find(isUnfinished);
  }

  partsOf(name: BranchName): PartListView | undefined {
    return this.parts.find(name);
  }

  failureOf(name: BranchName): string | undefined {
    return this.parts.failures.get(branchKeyOf(name));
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
    this.#byXid.getOrInsert(xidKeyOf(branch), new Set()).add(branch);
    this.#count(branch, 1);
    if (isCommitted(branch.status) && branch.sends.size > 0) this.sending.add(branch);
    this.#countSends(branch, branch.sends.values());
  }

  /** Adds the messages of a further part. Their records must be retained. */
  addSends(branch: Branch, sends: readonly BranchSend[]): void {
    for (const send of sends) branch.sends.set(send.position, send);
    this.#countSends(branch, sends);
  }

  #countSends({ host }: Branch, sends: Iterable<BranchSend>): void {
    const queuesByDestination = new Map<string, readonly string[]>();
    for (const send of sends) {
      const queues = queuesByDestination.get(send.destination) ?? this.#queuesOf(send.destination);
      queuesByDestination.set(send.destination, queues);
      this.#countedIn.set(send, queues);
      this.#messages.costs.addBranchSend(host, 1, send.size);
      for (const queue of queues) addAmount(this.#amounts, queue, 1, send.size);
    }
  }

  #queuesOf(destination: string): readonly string[] {
    if (!isTopic(destination)) return splitComposite(destination);
    const bound = Array.from(this.#declarations.matching(readRouteTopic(destination)), ({ queue }) => queue);
    return selectRoutedQueues(destination, [...new Set(bound)]);
  }

  /** Removes a message from the branch, and releases its record. False: the branch does not have it. */
  removeSend(branch: Branch, position: number): boolean {
    const send = branch.sends.get(position);
    if (send === undefined) return false;
    branch.sends.delete(position);
    if (branch.sends.size === 0) this.sending.delete(branch);
    this.#messages.costs.addBranchSend(branch.host, -1, send.size);
    for (const queue of this.#countedIn.get(send)!) subtractAmount(this.#amounts, queue, send.size);
    this.#messages.release(send.position);
    return true;
  }

  /** Replaces the branch with its outcome, if nothing is left to do for it. */
  closeIfFinished(branch: Branch): void {
    const { status } = branch;
    if (status === 'joining' || isDecidedByOperator(status) || isPending(branch)) return;
    const namesakes = this.#byXid.get(xidKeyOf(branch))!;
    namesakes.delete(branch);
    if (namesakes.size === 0) this.#byXid.delete(xidKeyOf(branch));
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

function isUnfinished({ status }: BranchView): boolean {
  return isUndecided(status) || isDecidedByOperator(status);
}

function xidKeyOf({ host, xid }: Pick<BranchName, 'host' | 'xid'>): string {
  return JSON.stringify([host, xid]);
}
