import type { Timer } from '@lockstep/kernel';

import type { ProposeRefusal, RaftNode } from '../../node/index.ts';
import type { DriverContext } from '../context.ts';

/** The longest delay of a proposal that a client waits for. */
const clientWaitMs = 2;
/** With this number of payload bytes, the next batch is large enough to be sent at once. */
const batchBytes = 16 * 1024;
/**
 * A batch waits for this share of the proposals that clients usually have open. Waiting for all of them would take
 * until `clientWaitMs` whenever one client is slower than the others.
 */
const batchShare = 0.85;
/** If commits take less time than this, a batch does not wait for more proposals: it would delay clients too much. */
const commitMsMin = 0.5;
/** The weight of one commit in the running averages `#commitMs` and `#usuallyOpen`. */
const commitShare = 1 / 16;

/**
 * Delays proposals so that several share a disk write, an append message and its reply on all members (ADR 0019 and
 * 0022; bench `latency`). There are two kinds of proposals:
 *
 * - A proposal with `waitMs`, mainly an acknowledgement, goes with the next batch, or when that time has passed.
 * - A proposal without `waitMs` has a client that waits for its commit. It is held until everything before it is
 *   committed and the batch has most of the proposals that clients usually have open, but for 2 ms at most.
 *
 * Example: 20 clients each send a message and wait for its receipt. A batch then goes when it has about 17 proposals
 * (`batchShare`). With a single such client, one proposal is a full batch, and goes at once.
 */
export class ProposalDelay {
  readonly #context: DriverContext;
  readonly #raft: RaftNode;
  #timer: Timer | null = null;
  /** When the timer fires. */
  #timerMs = Infinity;
  /** When the waiting proposals must go; Infinity: there are none. */
  #dueMs = Infinity;
  /** Proposals of clients that wait for the next batch. */
  #waiting = 0;
  /** Size of all proposals that wait. */
  #waitingBytes = 0;
  /** Proposals of clients that have been sent since everything was last committed. */
  #sent = 0;
  #sentMs = 0;
  /** The average time of a commit, in which long ones count as 1 ms. */
  #commitMs = commitMsMin;
  /**
   * How many proposals clients usually have open: those just committed, and those that wait. It is near the median,
   * because a large transaction now and then must not make other clients wait.
   */
  #usuallyOpen = 1;
  /** How many proposals the next batch waits for. */
  #batchSize = 1;

  constructor(context: DriverContext, raft: RaftNode) {
    this.#context = context;
    this.#raft = raft;
  }

  /** Appends the payloads to the leader's log, and decides when they are due. See `ReplicatedLog.propose`. */
  propose(payloads: readonly Uint8Array[], bytes: number, waitMs: number): number | ProposeRefusal {
    const context = this.#context;
    // A node without followers does not delay the proposals that clients wait for. Its storage already groups the
    // proposals that arrive during a write.
    const isBatched = waitMs === 0 && context.members.stateHolders.length > 0;
    if (isBatched) this.measureCommits();
    const isSmall = this.#waitingBytes + bytes < batchBytes;
    const delayMs = !isSmall ? 0 : isBatched && this.#mustWait(payloads.length) ? clientWaitMs : waitMs;
    const first = this.#raft.propose(payloads, delayMs > 0);
    if (typeof first !== 'number') return first;
    if (isBatched) this.#waiting += payloads.length;
    this.#waitingBytes += bytes;
    if (delayMs === 0) {
      this.clear();
      context.requestTurn();
      return first;
    }
    const nowMs = context.clock.monotonicMs();
    this.#dueMs = Math.min(this.#dueMs, nowMs + delayMs);
    // The timer may still be set for earlier proposals, and so fire before these are due. Setting a timer for each
    // proposal is expensive, so it is left running. A needless wake-up is more expensive still, so the timer is set
    // again when it is about to fire.
    const isNear = this.#timerMs < this.#dueMs && this.#timerMs - nowMs < (this.#dueMs - nowMs) / 2;
    if (this.#dueMs < this.#timerMs || isNear) this.#setTimer(nowMs);
    return first;
  }

  /**
   * Whether proposals are held here, or have been sent and are not committed yet. Otherwise the loop can skip this
   * class.
   */
  get isActive(): boolean {
    return this.#sent > 0 || this.#dueMs !== Infinity;
  }

  /** Updates the running averages. Called in each turn while `isActive`, and before more proposals are sent. */
  measureCommits(): void {
    if (this.#sent === 0 || this.#raft.commitIndex < this.#raft.dueIndex) return;
    const isMore = this.#sent + this.#waiting > this.#usuallyOpen;
    this.#usuallyOpen *= isMore ? 1 + commitShare : 1 - commitShare;
    // If no proposal arrived during the commit, all clients probably waited for that commit, and a delay would slow
    // them down. The size of the next batch is then rounded down.
    const round = this.#waiting === 0 ? Math.floor : Math.round;
    this.#batchSize = round(this.#usuallyOpen * batchShare);
    const tookMs = Math.min(2 * commitMsMin, this.#context.clock.monotonicMs() - this.#sentMs);
    this.#commitMs += (tookMs - this.#commitMs) * commitShare;
    this.#sent = 0;
  }

  /** Whether proposals that clients wait for are held here, and are due now. */
  get isBatchDue(): boolean {
    return this.#waiting > 0 && !this.#mustWait(0);
  }

  /** Called when no proposals wait any more. */
  clear(): void {
    this.#dueMs = Infinity;
    this.#waitingBytes = 0;
    if (this.#waiting === 0) return;
    this.#sent += this.#waiting;
    this.#sentMs = this.#context.clock.monotonicMs();
    this.#waiting = 0;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** `joining`: the number of proposals that the next batch gets besides those that wait already. */
  #mustWait(joining: number): boolean {
    if (this.#raft.commitIndex < this.#raft.dueIndex) return true;
    return this.#commitMs >= commitMsMin && this.#waiting + joining < this.#batchSize;
  }

  #setTimer(nowMs: number): void {
    this.#timer?.cancel();
    this.#timerMs = this.#dueMs;
    this.#timer = this.#context.clock.setTimer(this.#dueMs - nowMs, () => this.#checkDelay());
  }

  #checkDelay(): void {
    this.#timerMs = Infinity;
    if (this.#dueMs === Infinity) return;
    const nowMs = this.#context.clock.monotonicMs();
    if (nowMs < this.#dueMs) this.#setTimer(nowMs);
    else this.#context.input({ type: 'expedite' });
  }
}
