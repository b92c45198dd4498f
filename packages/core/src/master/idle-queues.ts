import { isNamedQueue } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';
import type { DestinationPolicy } from '../model/destination-policy.ts';
import type { Declarations } from '../state/declarations.ts';
import type { Queue } from '../state/queue.ts';
import type { MasterContext } from './master-context.ts';
import type { QueueAdmin } from './queue-admin.ts';

const passIntervalMs = 1000;
const pauseMs = 5;
/** A pass pauses after this much work. Examining a queue and deleting a message cost 1 each. */
const costPerRun = 2000;
const proposalCost = 50;

/** Returns the time after which a queue without a binding is deleted if it is unused; Infinity: never. */
export function idleLimitMs(declarations: Declarations, { name, paused }: Queue, policy: DestinationPolicy): number {
  const applies =
    policy.deletesIdleQueue && !policy.isStream && isNamedQueue(name) && !paused && !declarations.keeps(name);
  return applies ? policy.deleteIdleMs : Infinity;
}

/**
 * Deletes plain queues that were unused for the time in their policy, with their messages. The log has nothing about
 * their use, so the time begins anew with each master.
 */
export class IdleQueues {
  readonly #context: MasterContext;
  readonly #queueAdmin: QueueAdmin;
  /** The first pass that found the queue unused, by the monotonic clock. */
  #unusedSinceMs = new WeakMap<Queue, number>();
  #isTimerSet = false;

  constructor(context: MasterContext, queueAdmin: QueueAdmin) {
    this.#context = context;
    this.#queueAdmin = queueAdmin;
  }

  /** A consumer has left the queue. It may have come after the last pass. */
  noteUse(name: string): void {
    const queue = this.#context.state.queues.get(name);
    if (queue !== undefined) this.#unusedSinceMs.delete(queue);
  }

  /** Returns how long the queue has been unused under a policy that deletes it; -Infinity: it is in use. */
  idleMs(queue: Queue): number {
    const { attachments, dispatcher, options } = this.#context;
    // The consumers include those behind links.
    const [consumer] = dispatcher.consumersOf(queue.name);
    if (consumer !== undefined || attachments.isUsed(queue.name)) return -Infinity;
    const nowMs = options.monotonicMs();
    return nowMs - (this.#unusedSinceMs.get(queue) ?? nowMs);
  }

  get hasWork(): boolean {
    return !this.#isTimerSet && this.#context.options.deletesIdleQueues();
  }

  /** Starts the timer of the next pass. */
  flush(): void {
    if (!this.hasWork) return;
    this.#isTimerSet = true;
    this.#context.timers.after(passIntervalMs, () => this.#run(this.#pass()));
  }

  #run(steps: Steps): void {
    const { options, timers, turns } = this.#context;
    for (let cost = 0; cost < costPerRun;) {
      const step = steps.next();
      if (step.done === true) {
        if (!options.deletesIdleQueues()) this.#unusedSinceMs = new WeakMap();
        this.#isTimerSet = false;
        return turns.add(this);
      }
      cost += step.value;
    }
    timers.after(pauseMs, () => this.#run(steps));
  }

  *#pass(): Steps {
    for (const queue of this.#context.state.queues.values()) {
      if (this.#isDue(queue)) yield* this.#delete(queue);
      yield 1;
    }
  }

  #isDue(queue: Queue): boolean {
    const { state, options, changes } = this.#context;
    const limitMs = idleLimitMs(state.declarations, queue, options.policyOf(queue.name));
    const idleMs = limitMs === Infinity || changes.isInFlight(queue.name) ? -Infinity : this.idleMs(queue);
    if (idleMs === -Infinity) this.#unusedSinceMs.delete(queue);
    else if (!this.#unusedSinceMs.has(queue)) this.#unusedSinceMs.set(queue, options.monotonicMs());
    return idleMs >= limitMs;
  }

  /** A consumer that arrives between two steps keeps the rest. Later messages begin a new queue with its own time. */
  *#delete(queue: Queue): Steps {
    const through = this.#context.state.applied;
    const search = { queue: queue.name, through, of: 'all', foundMax: costPerRun, seenMax: costPerRun } as const;
    for (let from: number | null = 0; from !== null;) {
      const { positions, next } = this.#queueAdmin.find({ ...search, from });
      if (this.#queueAdmin.drop(queue.name, positions, false, 'deleted') === null) return;
      from = next;
      yield proposalCost + positions.length;
      if (!this.#isDue(queue)) return;
    }
    if (this.#queueAdmin.forget(queue.name) !== null) this.#unusedSinceMs.delete(queue);
  }
}
