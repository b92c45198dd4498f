import { Fifo } from '../../model/fifo.ts';
import type { Queue } from '../../state/queues/queue.ts';
import type { MasterContext } from '../master-context.ts';

const messagesPerTurn = 2500;
const pauseMs = 1;
/**
 * A superseded message cannot be removed while a consumer holds it, and is examined again after this time. If it returns
 * to its queue meanwhile, no consumer gets it.
 */
const retryMs = 250;

/** Removes the messages that clients have replaced or removed by their keys, whenever nobody holds them (ADR 0057). */
export class SupersededMessages {
  readonly #context: MasterContext;
  /** The newly superseded messages that have not been examined yet. */
  readonly #fresh = new Fifo<readonly [Queue, number]>();
  /** The rest of a pass over all superseded messages; null: no pass is running. */
  #pass: Iterator<readonly [Queue, number], undefined> | null;
  #isRetrySet = false;

  constructor(context: MasterContext) {
    this.#context = context;
    this.#pass = this.#listAll();
  }

  handleSuperseded(queue: Queue, position: number): void {
    this.#fresh.push([queue, position]);
    this.#context.scheduler.wake(this);
  }

  get hasWork(): boolean {
    return this.#fresh.size > 0 || this.#pass !== null;
  }

  flush(): void {
    if (!this.hasWork) return;
    const { settlements, proposer, scheduler, state } = this.#context;
    for (const [{ name }, positions] of this.#takeBatch())
      if (settlements.propose(name, positions, 'outdated')) proposer.supersededThrough = proposer.position;
    if (this.hasWork) scheduler.wakeAfter(this, pauseMs);
    else if (state.messages.keys.supersededQueues.size > 0) this.#retryLater();
  }

  #takeBatch(): ReadonlyMap<Queue, readonly number[]> {
    const batch = new Map<Queue, number[]>();
    for (let count = 0; count < messagesPerTurn; count++) {
      const next = this.#fresh.shift() ?? this.#pass?.next().value;
      if (next === undefined) {
        this.#pass = null;
        break;
      }
      const [queue, position] = next;
      if (queue.keys?.superseded.has(position) !== true) continue;
      if (!batch.has(queue)) batch.set(queue, []);
      batch.get(queue)!.push(position);
    }
    return batch;
  }

  *#listAll(): Generator<readonly [Queue, number], undefined> {
    for (const queue of this.#context.state.messages.keys.supersededQueues)
      for (const position of queue.keys!.superseded) yield [queue, position];
  }

  #retryLater(): void {
    if (this.#isRetrySet) return;
    this.#isRetrySet = true;
    this.#context.timers.after(retryMs, () => {
      this.#isRetrySet = false;
      this.#pass ??= this.#listAll();
      this.#context.scheduler.wake(this);
    });
  }
}
