import { endsWithConsumers, isRetainedQueue } from '@lockstep/kernel';

import { isStreamByPolicy } from '../model/stream-rules.ts';
import type { Stored } from '../state/declarations.ts';
import type { QueueAdmin } from './queue-admin.ts';
import type { Timekeeping } from './timekeeping.ts';
import type { MasterContext } from './master-context.ts';

const checkIntervalMs = 1000;
/** The pause between two steps in which queues are expired, and the queues of a step. */
const expiryPauseMs = 10;
const expiredAtOnceMax = 20;
/** Use is logged after this fraction of the permitted idle time, so the log may be that much behind. */
const loggedFraction = 0.25;
/** Bindings whose last use is corrected in one check. After a time change, all of them need it at once. */
const correctedMax = 1000;
/** Maximum difference between the clocks of two masters. A later last use was logged by a wrong clock. */
const clockErrorMs = 60_000;

/**
 * Deletes durable subscriptions and virtual-topic queues that were unused for the time in their policy (`deleteIdle`),
 * queues that were unused for the time that their clients declared (`x-expires`), and queues that end with their
 * consumers.
 */
export class IdleBindingExpiry {
  readonly #context: MasterContext;
  readonly #timekeeping: Timekeeping;
  readonly #queueAdmin: QueueAdmin;
  /** The last time at which this master saw a consumer, by the key of the queue's binding or expiry. */
  readonly #seen = new Map<string, number>();
  /** Keys of the declarations that end with their consumers and had none at the last check. */
  #unused = new Set<string>();
  #isTimerSet = false;
  #corrected = 0;
  /** Expiries whose time was over at the last check. */
  #due: Stored<'expiry'>[] = [];

  constructor(context: MasterContext, timekeeping: Timekeeping, queueAdmin: QueueAdmin) {
    this.#timekeeping = timekeeping;
    this.#queueAdmin = queueAdmin;
    this.#context = context;
  }

  /** A consumer has left the queue, or has repeated the declaration of that key. It may have come after the last check. */
  noteUse(name: string): void {
    const { state, now } = this.#context;
    if (state.declarations.size === 0) return;
    for (const stored of [state.declarations.get(name), state.declarations.expiryOf(name)])
      if (stored !== undefined) this.#seen.set(stored.key, now());
  }

  /** When the queue would be deleted under that `deleteIdle`, if no consumer comes; Infinity: it is in use. */
  deletionTimeMs({ queue, usedMs }: Stored<'binding'>, deleteIdleMs: number): number {
    if (this.#context.attachments.isUsed(queue)) return Infinity;
    if (usedMs < this.#timekeeping.idleFromMs) return this.#context.now() + deleteIdleMs;
    return (this.#seen.get(queue) ?? usedMs + deleteIdleMs * loggedFraction) + deleteIdleMs;
  }

  /** See `ReplicatedState.onRareChange`. */
  get hasWork(): boolean {
    return !this.#isTimerSet && this.#context.state.declarations.size > 0;
  }

  /** Starts the timer of the next check. */
  flush(): void {
    if (!this.hasWork) return;
    this.#isTimerSet = true;
    this.#context.timers.after(checkIntervalMs, () => {
      this.#isTimerSet = false;
      this.#context.turns.add(this);
      const nowMs = this.#context.now();
      const { declarations } = this.#context.state;
      this.#corrected = 0;
      const wasExpiring = this.#due.length > 0;
      this.#due = [];
      for (const key of this.#seen.keys()) if (declarations.get(key) === undefined) this.#seen.delete(key);
      const before = this.#unused;
      this.#unused = new Set();
      for (const stored of [...declarations.all()]) this.#check(stored, before, nowMs);
      if (!wasExpiring) this.#expireDue();
    });
  }

  /** `before`: the keys that were unused at the last check. */
  #check(stored: Stored, before: ReadonlySet<string>, nowMs: number): void {
    switch (stored.kind) {
      case 'binding':
        return endsWithConsumers(stored.queue)
          ? this.#removeUnused(stored, before)
          : this.#checkIdleTime(stored, nowMs);
      case 'exclusive':
        if (stored.isAutoDelete) this.#removeUnused(stored, before);
        return;
      case 'auto-delete':
        return this.#removeUnused(stored, before);
      case 'expiry':
        if (this.#isDue(stored)) this.#due.push(stored);
        return;
      case 'durable-owner':
        // A master of an earlier version leaves the owner behind when it removes a durable subscription.
        if (this.#context.state.declarations.get(stored.queue) === undefined) this.#removeUnused(stored, before);
        return;
      case 'collector':
      case 'stream':
        return;
    }
  }

  /** The time begins anew with each master, and after the broker's time was set. */
  #isDue(expiry: Stored<'expiry'>): boolean {
    const { state, changes, attachments, now } = this.#context;
    const { key, queue, unusedMs } = expiry;
    if (state.declarations.get(key) !== expiry || changes.isInFlight(key)) return false;
    // The master does not know the readers of a stream.
    if (state.messages.streams.isDeclared(queue) || isStreamByPolicy(this.#context.options, queue)) return false;
    const seenMs = this.#seen.get(key) ?? -Infinity;
    if (!attachments.isUsed(queue) && seenMs >= this.#timekeeping.idleFromMs && seenMs <= now())
      return now() - seenMs >= unusedMs && !changes.isInFlight(queue);
    this.#seen.set(key, now());
    return false;
  }

  /** Expires queues in steps. A consumer that arrives in between keeps the rest. */
  #expireDue(): void {
    const { timers } = this.#context;
    for (let i = 0; i < expiredAtOnceMax && this.#due.length > 0; i++) {
      const expiry = this.#due.at(-1)!;
      if (this.#isDue(expiry) && !this.#expire(expiry.queue)) break;
      this.#due.pop();
    }
    if (this.#due.length > 0) timers.after(expiryPauseMs, () => this.#expireDue());
  }

  /** Removes the queue's messages as expired, and then the queue. False: it takes another call. */
  #expire(queue: string): boolean {
    return this.#timekeeping.expiry.expireAll(queue) && this.#queueAdmin.forget(queue) !== null;
  }

  /**
   * The queue is removed at the second check without consumers. A consumer that reconnects at once therefore finds the
   * messages sent in the meantime.
   */
  #removeUnused(stored: Stored, before: ReadonlySet<string>): void {
    const { key } = stored;
    const { changes, attachments } = this.#context;
    if (attachments.isUsed(key) || changes.isInFlight(key)) return;
    if (before.has(key)) changes.remove(stored);
    else this.#unused.add(key);
  }

  #checkIdleTime(binding: Stored<'binding'>, nowMs: number): void {
    const { queue, usedMs } = binding;
    const { options, changes, attachments } = this.#context;
    const { deleteIdleMs } = options.policyOf(queue);
    if (deleteIdleMs === Infinity || isRetainedQueue(queue) || changes.isInFlight(queue)) return;
    // Logged, so that the idle time does not restart with each master.
    if (usedMs < this.#timekeeping.idleFromMs || usedMs > nowMs + clockErrorMs) {
      this.#seen.delete(queue);
      if (this.#corrected++ < correctedMax) changes.declare(binding);
      return;
    }
    if (attachments.isUsed(queue)) this.#seen.set(queue, nowMs);
    const seenMs = this.#seen.get(queue);
    if (seenMs !== undefined && seenMs - usedMs >= deleteIdleMs * loggedFraction) return void changes.declare(binding);
    // The last use that an earlier master logged may be that much too early.
    if (nowMs - (seenMs ?? usedMs + deleteIdleMs * loggedFraction) < deleteIdleMs) return;
    this.#seen.delete(queue);
    changes.remove(binding);
  }
}
