import type { NodeId } from '@lockstep/kernel';
import type { RepairOutcome } from './payload-reader.ts';
import type { RecordDamage } from '../storage-types.ts';

/** The repair of one damaged record, over all attempts. */
export class RepairTask {
  readonly damage: RecordDamage;
  /** Members that have no intact copy. */
  readonly membersWithoutCopy: Set<NodeId> = new Set();
  /** Start of the current attempt. */
  startedAtMs = 0;
  /** Whether a second read in this attempt found the record damaged again. */
  wasReread = false;
  /** According to another member, the record is no longer live once the entry at this index has been applied. */
  deadAtIndex: number | null = null;
  /** Whether a request for the record is in flight. */
  isRequested = false;
  /** Delay before the latest retry. */
  retryDelayMs = 0;
  /** Callbacks that wait for the end of the current attempt. */
  #waiters: ((outcome: RepairOutcome) => void)[] = [];
  /** Reasons why earlier attempts failed. */
  readonly #reasons: Set<string> = new Set();

  constructor(damage: RecordDamage) {
    this.damage = damage;
  }

  get position(): number {
    return this.damage.position;
  }

  /** Whether an earlier attempt failed. */
  get hasFailedBefore(): boolean {
    return this.#reasons.size > 0;
  }

  start(nowMs: number): void {
    this.membersWithoutCopy.clear();
    this.startedAtMs = nowMs;
    this.wasReread = false;
    this.deadAtIndex = null;
    this.isRequested = false;
  }

  canRequestFrom(peer: NodeId): boolean {
    return this.wasReread && !this.isRequested && this.deadAtIndex === null && !this.membersWithoutCopy.has(peer);
  }

  waitForOutcome(): Promise<RepairOutcome> {
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  finish(outcome: RepairOutcome): void {
    const waiters = this.#waiters;
    this.#waiters = [];
    for (const resolve of waiters) resolve(outcome);
  }

  /** Adds the reason for a failed attempt. Returns whether it is a new one. */
  addFailureReason(reason: string): boolean {
    const previousCount = this.#reasons.size;
    this.#reasons.add(reason);
    return this.#reasons.size > previousCount;
  }
}
