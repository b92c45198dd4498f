import { endsWithConsumers, isRetainedQueue } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';

import { expiryKey } from '../../model/declaration-encoding.ts';
import { isStreamByPolicy } from '../../model/stream-rules.ts';
import type { Stored } from '../../state/declarations/declarations.ts';
import type { Expiry } from '../queues/expiry.ts';
import type { QueueAdmin } from '../queues/queue-admin.ts';
import type { Timekeeping } from '../time/timekeeping.ts';
import type { MasterContext } from '../master-context.ts';
import { passSliceCost, nextPass, QueuePasses } from '../queues/queue-passes.ts';

/** Costs in a pass: to propose a change of a declaration, and to expire a queue. */
const proposalCost = 10;
const expiryCost = 100;
const pauseMs = 10;
/**
 * The use of a binding is logged only when this fraction of `deleteIdle` has passed since the last logged use. The
 * logged time may therefore be that much behind the real last use.
 */
const loggedFraction = 0.25;
/**
 * Bindings whose last use is corrected in one pass. After the broker's time was set, all bindings need a correction at
 * once.
 */
const correctedMax = 1000;
/**
 * Maximum difference between the clocks of two masters. A logged use that lies further in the future than this comes
 * from a master with a wrong clock.
 */
const clockErrorMs = 60_000;

/**
 * Deletes durable subscriptions and virtual-topic queues that were unused for the time in their policy (`deleteIdle`),
 * queues that were unused for the time that their clients declared (`x-expires`), and queues that end with their
 * consumers.
 *
 * Each of the three has its own method, which returns when to examine the queue again (`nextPass`: in a second;
 * Infinity: after a change):
 *
 * - `#checkIdleTime`, for `deleteIdle`. The last use is logged now and then (`usedMs`), so the time outlasts a master.
 * - `#expireIfDue`, for `x-expires`. The last use is only in `#seen`.
 * - `#removeUnused`, for queues that end with their consumers.
 */
export class IdleBindingExpiry extends QueuePasses {
  readonly #context: MasterContext;
  readonly #timekeeping: Timekeeping;
  readonly #expiry: Expiry;
  readonly #queueAdmin: QueueAdmin;
  /** When this master last saw a consumer of a queue, by the key of the queue's binding or expiry. */
  readonly #seen = new Map<string, number>();
  /**
   * The keys of the declarations that end with their last consumer, and whose queues had no consumer in this pass.
   * `#unusedBefore` has those of the previous pass.
   */
  #unused = new Set<string>();
  #unusedBefore = new Set<string>();
  /** The bindings that have needed a correction of their last use in this pass: see `correctedMax`. */
  #corrected = 0;
  /** `Timekeeping.idleFromMs` at the last pass: the end of the last outage, or when the broker's time was last set. */
  #idleFromMs = 0;

  constructor(context: MasterContext, timekeeping: Timekeeping, expiry: Expiry, queueAdmin: QueueAdmin) {
    super(context, pauseMs);
    this.#context = context;
    this.#timekeeping = timekeeping;
    this.#expiry = expiry;
    this.#queueAdmin = queueAdmin;
  }

  protected isNeeded(): boolean {
    return this.#context.state.declarations.size > 0;
  }

  protected *allQueues(): Iterable<string> {
    for (const { queue } of this.#context.state.declarations.all()) yield queue;
  }

  handlePolicyChange(): void {
    this.examineAll();
  }

  /**
   * Notes a use: a consumer has left the queue, or has repeated the declaration with the key `name`. A consumer that
   * comes and goes between two passes would otherwise stay unnoticed.
   */
  handleConsumerLeft(name: string): void {
    const { state, now } = this.#context;
    if (state.declarations.size === 0) return;
    for (const stored of [state.declarations.get(name), state.declarations.expiryOf(name)])
      if (stored !== undefined) {
        // Only bindings and expiries have an idle time. No pass would ever remove the key of another kind from `#seen`.
        if (stored.kind === 'binding' || stored.kind === 'expiry') this.#seen.set(stored.key, now());
        state.messages.changes.noteName(stored.queue);
      }
  }

  /** When the queue would be deleted under that `deleteIdle`, if no consumer comes; Infinity: it is in use. */
  deletionTimeMs({ queue, usedMs }: Stored<'binding'>, deleteIdleMs: number): number {
    if (this.#context.consumers.isUsed(queue)) return Infinity;
    if (usedMs < this.#timekeeping.idleFromMs) return this.#context.now() + deleteIdleMs;
    return (this.#seen.get(queue) ?? usedMs + deleteIdleMs * loggedFraction) + deleteIdleMs;
  }

  protected beginPass(): number {
    const { idleFromMs } = this.#timekeeping;
    if (idleFromMs !== this.#idleFromMs) this.examineAll();
    this.#idleFromMs = idleFromMs;
    this.#corrected = 0;
    [this.#unusedBefore, this.#unused] = [this.#unused, new Set()];
    return this.#context.now();
  }

  protected *examine(queue: string): Steps<number> {
    const { state, proposer } = this.#context;
    // `defining` is the queue's binding, or its declaration as exclusive or auto-delete.
    const [defining, expiry] = [state.declarations.get(queue), state.declarations.expiryOf(queue)];
    const { position } = proposer;
    if (expiry === undefined) this.#seen.delete(expiryKey(queue));
    let dueMs = Infinity;
    if (defining === undefined) {
      this.#seen.delete(queue);
      // A master of an earlier version leaves the owner behind when it removes a durable subscription.
      for (const owner of state.declarations.ownersOf(queue)) dueMs = Math.min(dueMs, this.#removeUnused(owner));
    } else if (endsWhenUnused(defining)) dueMs = this.#removeUnused(defining);
    else if (defining.kind === 'binding') dueMs = this.#checkIdleTime(defining);
    if (proposer.position !== position) yield proposalCost;
    return expiry === undefined ? dueMs : Math.min(dueMs, yield* this.#expireIfDue(expiry));
  }

  /**
   * Returns when to examine a queue that counts as used. If the queue has a consumer, the result is Infinity, because
   * the consumer's departure is reported as a change of the queue. After a fail-over, a queue also counts as used while
   * a node that may have a consumer has not attached. Nothing reports the end of that wait, so each pass examines the
   * queue.
   */
  #dueWhileUsedMs(queue: string): number {
    return this.#context.dispatcher.countConsumers(queue).consumers > 0 ? Infinity : nextPass;
  }

  /**
   * Returns when the queue expires or must be examined again. The idle time starts anew with each master, and whenever
   * the broker's time is set.
   */
  #expiryTimeMs(expiry: Stored<'expiry'>): number | 'now' {
    const { state, changes, consumers, now } = this.#context;
    const { key, queue, unusedMs } = expiry;
    if (state.declarations.get(key) !== expiry || changes.isInFlight(key)) return nextPass;
    // A stream never expires, because the master does not know its readers and cannot tell whether it is in use.
    if (state.messages.streams.isDeclared(queue) || isStreamByPolicy(this.#context.options, queue)) return Infinity;
    const seenMs = this.#seen.get(key) ?? -Infinity;
    const isUsed = consumers.isUsed(queue);
    if (!isUsed && seenMs >= this.#timekeeping.idleFromMs && seenMs <= now())
      return now() - seenMs >= unusedMs && !changes.isInFlight(queue) ? 'now' : seenMs + unusedMs;
    this.#seen.set(key, now());
    return isUsed ? this.#dueWhileUsedMs(queue) : now() + unusedMs;
  }

  /**
   * Removes the queue's messages as expired, and then the queue. If a consumer arrives between two steps, the queue and
   * its remaining messages stay.
   */
  *#expireIfDue(expiry: Stored<'expiry'>): Steps<number> {
    const { queue } = expiry;
    for (;;) {
      const timeMs = this.#expiryTimeMs(expiry);
      if (timeMs !== 'now') return timeMs;
      if (this.#expiry.expireAll(queue) && this.#queueAdmin.forget(queue) !== null) break;
      yield passSliceCost;
    }
    yield expiryCost;
    return nextPass;
  }

  /**
   * The queue is removed in the second pass without consumers. A consumer that reconnects at once therefore finds the
   * messages sent in the meantime. Returns when to examine the queue again.
   */
  #removeUnused(stored: Stored): number {
    const { key } = stored;
    const { changes, consumers } = this.#context;
    if (consumers.isUsed(key)) return this.#dueWhileUsedMs(key);
    if (changes.isInFlight(key)) return nextPass;
    if (this.#unusedBefore.has(key)) changes.remove(stored);
    else this.#unused.add(key);
    return nextPass;
  }

  /**
   * Removes the binding if it has been idle for its `deleteIdle`, and logs its use now and then. Returns when to
   * examine it again.
   */
  #checkIdleTime(binding: Stored<'binding'>): number {
    const { queue, usedMs } = binding;
    const { options, changes, consumers, now } = this.#context;
    // The stream of a topic's retained messages has a binding too, which `StreamTrimmer` removes.
    if (isRetainedQueue(queue)) return Infinity;
    const { deleteIdle } = options.policyOf(queue);
    if (deleteIdle === Infinity) return Infinity;
    if (changes.isInFlight(queue)) return nextPass;
    const nowMs = now();
    // The logged time of the last use is not reliable: it is from before the broker's time was set, or lies in the
    // future. The idle time starts again. The new start is logged, so that the next master does not restart the idle
    // time once more.
    if (usedMs < this.#timekeeping.idleFromMs || usedMs > nowMs + clockErrorMs) {
      this.#seen.delete(queue);
      if (this.#corrected++ < correctedMax) changes.declare(binding);
      return nextPass;
    }
    const isUsed = consumers.isUsed(queue);
    if (isUsed) this.#seen.set(queue, nowMs);
    const [seenMs, loggedUntilMs] = [this.#seen.get(queue), usedMs + deleteIdle * loggedFraction];
    // Declaring the same binding again only logs the present time as its last use.
    if (seenMs !== undefined && seenMs >= loggedUntilMs) {
      changes.declare(binding);
      return nextPass;
    }
    if (isUsed) return Math.min(loggedUntilMs, this.#dueWhileUsedMs(queue));
    // A use is logged only now and then, so the real last use under an earlier master may be as late as
    // `loggedUntilMs`.
    const deletionMs = (seenMs ?? loggedUntilMs) + deleteIdle;
    if (nowMs < deletionMs) return deletionMs;
    this.#seen.delete(queue);
    changes.remove(binding);
    return nextPass;
  }
}

function endsWhenUnused(stored: Stored): boolean {
  if (stored.kind === 'binding') return endsWithConsumers(stored.queue);
  return stored.kind === 'auto-delete' || (stored.kind === 'exclusive' && stored.isAutoDelete);
}
