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
 * Deletes queues that nobody uses. `QueuePasses` runs a pass about once a second, and calls `examine` for each queue
 * that has changed or is due. Three independent rules apply. Each has a method that returns when to examine the queue
 * again (`nextPass`: in a second; Infinity: after a change):
 *
 *   rule          applies to                                method           last use is known from
 *   deleteIdle    durable subscriptions, virtual topics     #checkIdleTime   the log (`usedMs`), and `#lastUseMs`
 *   x-expires     queues whose clients have declared it     #expireIfDue     `#lastUseMs` alone
 *   auto-delete   queues that end with their consumers      #removeUnused    `#unused`, `#unusedBefore`
 *
 * Invariant: `deleteIdle` and `x-expires` may delete a queue late, but never early. Where the last use is uncertain, as
 * after a change of master or of the broker's time, the latest possible time is assumed.
 *
 * Each declaration has a *key*. The key of a binding, and of an exclusive or auto-delete declaration, is the name of
 * its queue. An expiry and the *owner* of a durable subscription, which is the login that may use it, have keys of
 * their own, such as `/expiry/` and the queue's name. A node requests a declaration with a consumer whose destination
 * is the key, so a key can have consumers like a queue.
 */
export class IdleBindingExpiry extends QueuePasses {
  readonly #context: MasterContext;
  readonly #timekeeping: Timekeeping;
  readonly #expiry: Expiry;
  readonly #queueAdmin: QueueAdmin;
  /**
   * The time from which a declaration counts as idle, by its key. A queue's binding and its expiry have different keys,
   * so their two rules never share an entry.
   *
   * - For a binding, it is when this master last saw a consumer. Without an entry, the logged use applies.
   * - For an expiry, it is the same, or else when this master began to count (`#expiryTimeMs`).
   */
  readonly #lastUseMs = new Map<string, number>();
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
   * Notes a use, which would otherwise stay unnoticed if the consumer came and went between two passes. `name` is the
   * consumer's destination. If that is a queue, the use counts for the queue's binding and for its expiry. If it is the
   * key of an expiry, a client has declared `x-expires` again, which counts as a use too.
   */
  handleConsumerLeft(name: string): void {
    const { state, now } = this.#context;
    if (state.declarations.size === 0) return;
    for (const stored of [state.declarations.get(name), state.declarations.expiryOf(name)])
      if (stored !== undefined) {
        // Only bindings and expiries have an idle time. No pass would ever remove the entry of another kind.
        if (stored.kind === 'binding' || stored.kind === 'expiry') this.#lastUseMs.set(stored.key, now());
        // Makes the next pass examine the queue.
        state.messages.changes.noteName(stored.queue);
      }
  }

  /**
   * For the preview of a new policy: when the queue would be deleted under that `deleteIdle`, if no consumer comes;
   * Infinity: it is in use. It repeats the calculation of `#checkIdleTime` without its effects, so change both
   * together.
   */
  deletionTimeMs({ queue, usedMs }: Stored<'binding'>, deleteIdleMs: number): number {
    if (this.#context.consumers.isUsed(queue)) return Infinity;
    if (usedMs < this.#timekeeping.idleFromMs) return this.#context.now() + deleteIdleMs;
    return (this.#lastUseMs.get(queue) ?? usedMs + deleteIdleMs * loggedFraction) + deleteIdleMs;
  }

  protected beginPass(): number {
    const { idleFromMs } = this.#timekeeping;
    if (idleFromMs !== this.#idleFromMs) this.examineAll();
    this.#idleFromMs = idleFromMs;
    this.#corrected = 0;
    [this.#unusedBefore, this.#unused] = [this.#unused, new Set()];
    return this.#context.now();
  }

  /** Applies the rules to one queue. What it yields is the cost of its work, by which a pass is cut into slices. */
  protected *examine(queue: string): Steps<number> {
    const { state, proposer } = this.#context;
    // `defining` is the queue's binding, or its declaration as exclusive or auto-delete.
    const [defining, expiry] = [state.declarations.get(queue), state.declarations.expiryOf(queue)];
    const { position } = proposer;
    if (expiry === undefined) this.#lastUseMs.delete(expiryKey(queue));
    let dueMs = Infinity;
    if (defining === undefined) {
      this.#lastUseMs.delete(queue);
      // The subscription has no binding, so its owner is of no use, unless the request for the binding is about to
      // follow. A master of an earlier version leaves the owner behind when it removes a durable subscription.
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
   * Returns `now` if the queue has expired, and otherwise when to examine it again. The idle time starts anew with each
   * master, and whenever the broker's time is set.
   */
  #expiryTimeMs(expiry: Stored<'expiry'>): number | 'now' {
    const { state, changes, consumers, now } = this.#context;
    const { key, queue, unusedMs } = expiry;
    // `#expireIfDue` spans several turns, in which the expiry may have been replaced or removed, or may be about to be.
    if (state.declarations.get(key) !== expiry || changes.isInFlight(key)) return nextPass;
    // A stream never expires, because the master does not know its readers and cannot tell whether it is in use.
    if (state.messages.streams.isDeclared(queue) || isStreamByPolicy(this.#context.options, queue)) return Infinity;
    const seenMs = this.#lastUseMs.get(key) ?? -Infinity;
    const isUsed = consumers.isUsed(queue);
    // False if this master has noted no time yet, or has noted it before an outage or a change of the broker's time.
    const isTimeValid = seenMs >= this.#timekeeping.idleFromMs && seenMs <= now();
    // While a declaration of the queue itself is in flight, a consumer may be about to arrive, so the expiry waits.
    if (!isUsed && isTimeValid)
      return now() - seenMs >= unusedMs && !changes.isInFlight(queue) ? 'now' : seenMs + unusedMs;
    // The queue is in use, or its last use is unknown. In both cases the idle time starts now.
    this.#lastUseMs.set(key, now());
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
      // More messages remain, or the log accepts nothing now. This cost ends the slice, so the next try comes later.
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
   *
   * For example, `deleteIdle` is 8 hours, and the logged use is at 10:00. A use before 12:00 is not logged
   * (`loggedFraction`). If the consumer leaves at 11:00, this master deletes the queue at 19:00. A new master knows
   * only that the last use was before 12:00, and deletes it at 20:00.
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
      this.#lastUseMs.delete(queue);
      if (this.#corrected++ < correctedMax) changes.declare(binding);
      return nextPass;
    }
    const isUsed = consumers.isUsed(queue);
    if (isUsed) this.#lastUseMs.set(queue, nowMs);
    const seenMs = this.#lastUseMs.get(queue);
    const loggedUntilMs = usedMs + deleteIdle * loggedFraction;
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
    this.#lastUseMs.delete(queue);
    changes.remove(binding);
    return nextPass;
  }
}

function endsWhenUnused(stored: Stored): boolean {
  if (stored.kind === 'binding') return endsWithConsumers(stored.queue);
  return stored.kind === 'auto-delete' || (stored.kind === 'exclusive' && stored.isAutoDelete);
}
