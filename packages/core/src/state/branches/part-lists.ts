import { RecentMap } from '@lockstep/kernel';

import { branchKeyOf, ownerKeyOf } from '../../model/branches.ts';
import type { BranchName, BranchOwner, PartGoal, PartListView } from '../../model/branches.ts';
import type { CostAccount } from '../limits/cost-account.ts';

/** The state remembers this many failed branches. All replicas must agree on the number. */
const failuresMax = 20_000;

export interface PartList extends PartListView {
  readonly sessions: Map<string, number>;
  readonly unprepared: Set<string>;
  goal: PartGoal;
}

/**
 * The sessions that have a part of each branch, and the branches that have lost a part. A part's work stays in its
 * session until it is prepared. Part of the replicated state, which `BranchCommands` changes.
 */
export class PartLists {
  /**
   * The cause of each failure by `branchKeyOf`, oldest first. A failure ends when the branch's manager rolls it back.
   * The outcomes of other branches do not displace it, so it outlasts a transaction of any length.
   */
  readonly failures: Map<string, string> = new RecentMap(failuresMax);
  readonly #costs: CostAccount;
  readonly #byKey = new Map<string, PartList>();
  readonly #countsByOwner = new Map<string, number>();

  constructor(costs: CostAccount) {
    this.#costs = costs;
  }

  all(): Iterable<PartList> {
    return this.#byKey.values();
  }

  find(name: BranchName): PartList | undefined {
    return this.#byKey.get(branchKeyOf(name));
  }

  /** The number of the owner's parts. */
  countOf(owner: BranchOwner): number {
    return this.#countsByOwner.get(ownerKeyOf(owner)) ?? 0;
  }

  /** The epochs of the sequences whose sessions have parts. It looks at all parts. */
  listEpochs(): ReadonlySet<number> {
    return new Set(this.#byKey.values().flatMap(({ sessions }) => sessions.values()));
  }

  add({ host, login, xid }: BranchName, session: string, epoch: number): PartList {
    const key = branchKeyOf({ host, login, xid });
    const list = this.#byKey.get(key) ?? { host, login, xid, sessions: new Map(), unprepared: new Set(), goal: 'work' };
    this.#byKey.set(key, list);
    if (list.sessions.has(session)) return list;
    list.sessions.set(session, epoch);
    list.unprepared.add(session);
    this.#count(list, 1);
    return list;
  }

  /** A list ends with its last part. */
  remove(list: PartList, session: string): void {
    if (!list.sessions.delete(session)) return;
    list.unprepared.delete(session);
    this.#count(list, -1);
    if (list.sessions.size === 0) this.#byKey.delete(branchKeyOf(list));
  }

  removeAll(name: BranchName): void {
    const list = this.find(name);
    for (const session of list?.sessions.keys() ?? []) this.remove(list!, session);
  }

  /** A part has the price of a branch. */
  #count(owner: BranchOwner, sign: 1 | -1): void {
    const count = this.countOf(owner) + sign;
    if (count === 0) this.#countsByOwner.delete(ownerKeyOf(owner));
    else this.#countsByOwner.set(ownerKeyOf(owner), count);
    this.#costs.addBranch(owner.host, sign);
  }
}
