import { jobQueue } from '@lockstep/kernel';
import { ByteWriter } from '../model/commands/byte-writer.ts';
import { writeSettleHead, writeSettlementGroup } from '../model/commands/encoder.ts';
import { outcomeCode } from '../model/commands/format.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import type { MasterContext } from './master-context.ts';

/** Jobs removed by one command. */
const jobsMax = 5000;

/** Removes jobs permanently, over as many turns as necessary: a job that is running must return to its queue first. */
export class JobRemoval {
  readonly #context: MasterContext;
  readonly #remaining: Set<number>;
  #removed = 0;

  /** `jobs`: their positions; `all`: all existing jobs. */
  constructor(jobs: readonly number[] | 'all', context: MasterContext) {
    this.#context = context;
    this.#remaining = new Set(jobs === 'all' ? positionsOf(context.state) : jobs);
  }

  /** The number of jobs removed so far. */
  get removed(): number {
    return this.#removed;
  }

  /** Removes the next jobs. Returns true once none of them is left; otherwise call it again in a later turn. */
  advance(): boolean {
    const { state, dispatcher, names, proposer } = this.#context;
    const list = state.queues.get(jobQueue)?.list;
    const settling: number[] = [];
    for (const job of this.#remaining) {
      if (settling.length === jobsMax) break;
      if (list?.find(job) !== true) {
        this.#remaining.delete(job);
        continue;
      }
      const holder = dispatcher.findHolder(list);
      if (holder.state !== 'settling' && dispatcher.startSettlement(holder.consumer, jobQueue, job)) settling.push(job);
    }
    if (settling.length === 0) return this.#remaining.size === 0;
    const out = new ByteWriter(0);
    writeSettleHead(out);
    writeSettlementGroup(out, names.bytesOf(jobQueue), outcomeCode.discard, settling, 0, settling.length);
    if (proposer.propose([out.view(0, out.length)]) !== null) this.#removed += settling.length;
    else for (const job of settling) dispatcher.cancelSettlement(jobQueue, job);
    return false;
  }
}

function positionsOf(state: ReplicatedState): readonly number[] {
  const positions: number[] = [];
  const list = state.queues.get(jobQueue)?.list;
  for (let from = 0; list?.findFrom(from) === true; from = list.position + 1) positions.push(list.position);
  return positions;
}
