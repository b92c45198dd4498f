import type { Clock, Timer } from '@lockstep/kernel';

import type { RaftNode } from '../../node/index.ts';

/**
 * The longest delay of a proposal that no client waits for. At 20 messages per second and more, the next one usually
 * arrives within it.
 */
const patientMs = 50;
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
/** How much one commit changes the usual values. */
const commitShare = 1 / 16;

export interface ProposalDelayPorts {
  readonly clock: Clock;
  readonly node: Pick<RaftNode, 'commitIndex' | 'dueIndex'>;
  /** Whether there are other members. Alone, the storage gathers proposals while it writes. */
  readonly hasFollowers: () => boolean;
  /** Makes all waiting proposals due. */
  readonly sendDelayed: () => void;
}

/**
 * Delays proposals so that several share a disk write, an append message and its reply on all members (ADR 0019 and
 * 0022; bench `latency`):
 *
 * - Those that no client waits for, mainly acknowledgements, go with the next one that a client does wait for.
 * - Those that clients wait for wait until everything before them is committed and most of the proposals that clients
 *   usually have open are there, for 2 ms at most. So the proposals of a single client that waits for each commit go at
 *   once.
 */
export class ProposalDelay {
  readonly #ports: ProposalDelayPorts;
  #timer: Timer | null = null;
  /** When the timer fires. */
  #timerMs = Infinity;
  /** When the waiting proposals must go; Infinity: there are none. */
  #dueMs = Infinity;
  /** Proposals of clients that wait for the next batch. */
  #waiting = 0;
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

  constructor(ports: ProposalDelayPorts) {
    this.#ports = ports;
  }

  /** Whether so many proposals of clients wait for others. */
  joinsNextBatch(count: number, bytes: number): boolean {
    this.recordCommits();
    return this.#waitingBytes + bytes < batchBytes && this.#ports.hasFollowers() && this.#mustWait(count);
  }

  /** Called after each proposal. `count` and `bytes` are 0 if no client waits for it. */
  add(count: number, bytes: number, isDelayed: boolean): void {
    this.#waiting += count;
    this.#waitingBytes += bytes;
    if (!isDelayed) {
      this.clear();
      return;
    }
    const nowMs = this.#ports.clock.monotonicMs();
    this.#dueMs = Math.min(this.#dueMs, nowMs + (count > 0 ? clientWaitMs : patientMs));
    // A timer that fires earlier is left running and set again then: setting one for each proposal costs more.
    if (this.#dueMs < this.#timerMs) this.#setTimer(nowMs);
  }

  /** Updates the usual values. Called in each turn, and before more proposals are sent. */
  recordCommits(): void {
    const { node, clock } = this.#ports;
    if (this.#sent === 0 || node.commitIndex < node.dueIndex) return;
    const isMore = this.#sent + this.#waiting > this.#usuallyOpen;
    this.#usuallyOpen *= isMore ? 1 + commitShare : 1 - commitShare;
    const tookMs = Math.min(2 * commitMsMin, clock.monotonicMs() - this.#sentMs);
    this.#commitMs += (tookMs - this.#commitMs) * commitShare;
    this.#sent = 0;
  }

  /** Whether proposals of clients wait that should go now. */
  get isBatchDue(): boolean {
    return this.#waiting > 0 && !this.#mustWait(0);
  }

  /** Called when no proposals wait any more. */
  clear(): void {
    this.#dueMs = Infinity;
    if (this.#waiting === 0) return;
    this.#sent += this.#waiting;
    this.#sentMs = this.#ports.clock.monotonicMs();
    this.#waiting = 0;
    this.#waitingBytes = 0;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** `joining`: the number of proposals that the next batch gets besides those that wait already. */
  #mustWait(joining: number): boolean {
    const { node } = this.#ports;
    if (node.commitIndex < node.dueIndex) return true;
    return this.#commitMs >= commitMsMin && this.#waiting + joining < Math.round(this.#usuallyOpen * batchShare);
  }

  #setTimer(nowMs: number): void {
    this.#timer?.cancel();
    this.#timerMs = this.#dueMs;
    this.#timer = this.#ports.clock.setTimer(this.#dueMs - nowMs, () => this.#checkDelay());
  }

  #checkDelay(): void {
    this.#timerMs = Infinity;
    if (this.#dueMs === Infinity) return;
    const nowMs = this.#ports.clock.monotonicMs();
    if (nowMs < this.#dueMs) this.#setTimer(nowMs);
    else this.#ports.sendDelayed();
  }
}
