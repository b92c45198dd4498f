import type { NodeId, Timer } from '@lockstep/kernel';

import type { DriverContext } from '../context.ts';
import type { RestorePhase } from '../peers/peer-hello.ts';
import type { MemberAddress } from '../replicated-log-options.ts';

const askAgainMs = 200;
/** A member is silent after this many inquiries without an answer. A busy machine can miss several. */
const silentRoundsMax = 5;

/**
 * Keeps a restored node from serving until it has asked its configured members whether they were restored too. Each
 * node opens its listener before it asks, so of two restored nodes that can reach each other, at least one finds the
 * other.
 */
export class RestoreGate {
  readonly #context: DriverContext;
  #winner: NodeId | null = null;
  #mustAskAgain = false;
  #silentRounds = 0;
  #timer: Timer | null = null;

  constructor(context: DriverContext) {
    this.#context = context;
  }

  get phase(): RestorePhase {
    const { restore, admitted } = this.#context.storage.identity ?? {};
    // A restore by version 0.6 stores `admitted` but no phase. Such a node counts as `open`.
    return restore ?? (admitted === undefined ? 'none' : 'open');
  }

  /** Call it when the members are known, before any connection is open. @throws DiskError */
  async begin(): Promise<void> {
    const { options, members } = this.#context;
    if (options.isOffline === true || this.phase === 'none' || this.phase === 'open') return;
    this.#context.isGated = true;
    // An operator may have run version 0.6 on this directory meanwhile. That version ignores the phase, so the node may
    // have served and added members although its stored phase is not `open`.
    const hasServed = members.members.length > 1;
    if (hasServed || (this.phase === 'waiting' && this.#others.length === 0)) await this.#open();
  }

  /** Call it when the listener is open. */
  start(): void {
    if (this.#context.isGated && this.phase === 'waiting') this.#askAll().catch(this.#context.fail);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** `winner` is another restored node that may serve, or that also waits and has a lower id. */
  stayClosed(winner: NodeId): void {
    this.#winner ??= winner;
  }

  /** Asks for another round of inquiries, because a node of this round is silent or has not decided yet. */
  askAgain(): void {
    this.#mustAskAgain = true;
  }

  get #others(): readonly MemberAddress[] {
    const { members, node } = this.#context.options;
    return members.filter(({ id }) => id !== node);
  }

  async #askAll(): Promise<void> {
    const { transport, clock } = this.#context;
    this.#mustAskAgain = false;
    const outcomes = await Promise.all(this.#others.map(({ address }) => transport!.inquire(address)));
    if (this.#context.isStopped) return;
    if (this.#winner !== null) return this.#close(this.#winner);
    if (outcomes.includes('silent')) {
      this.#silentRounds += 1;
      if (this.#silentRounds < silentRoundsMax) this.askAgain();
    }
    if (!this.#mustAskAgain) return this.#open();
    this.#timer = clock.setTimer(askAgainMs, () => this.start());
  }

  /** Lets this node serve. The phase `open` is stored first, so that a node that has served never asks again. */
  async #open(): Promise<void> {
    const context = this.#context;
    await context.storage.changeIdentity(({ closedBy: _ended, ...identity }) => ({ ...identity, restore: 'open' }));
    context.isGated = false;
    if (context.raft !== null) context.requestTurn();
  }

  /**
   * Stores that this node is closed, so that it stays closed after a restart. Asking again would not be safe: a winner
   * that does not answer may merely be restarting too.
   */
  #close(closedBy: NodeId): Promise<void> {
    return this.#context.storage.changeIdentity((identity) => ({ ...identity, restore: 'closed', closedBy }));
  }
}
