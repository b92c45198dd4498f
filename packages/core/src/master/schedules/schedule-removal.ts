import { inHost, scheduleQueue } from '@lockstep/kernel';
import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writeSettleHead, writeSettlementGroup } from '../../model/commands/encoder.ts';
import { outcomeCode } from '../../model/commands/format.ts';
import { isWithin } from '../../model/due-period.ts';
import type { ScheduleSelection } from '../../model/due-period.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';
import type { MasterContext } from '../master-context.ts';

/** Schedules removed by one command. */
const schedulesMax = 5000;

/**
 * Removes schedules permanently, over as many turns as necessary: if the entry of a schedule's run is in flight, the
 * removal of that schedule waits until the entry is applied.
 */
export class ScheduleRemoval {
  readonly #context: MasterContext;
  readonly #queue: string;
  readonly #remaining: Set<number>;

  /** The schedules of other virtual hosts stay. */
  constructor(host: string, schedules: ScheduleSelection, context: MasterContext) {
    this.#context = context;
    this.#queue = inHost(host, scheduleQueue);
    this.#remaining = new Set(positionsOf(context.state, this.#queue, schedules));
  }

  /** Removes the next schedules. Returns true once none of them is left; otherwise call it again in a later turn. */
  advance(): boolean {
    const { state, dispatcher, names, proposer } = this.#context;
    const list = state.queues.get(this.#queue)?.list;
    const settling: number[] = [];
    for (const schedule of this.#remaining) {
      if (settling.length === schedulesMax) break;
      if (list?.find(schedule) !== true) {
        this.#remaining.delete(schedule);
        continue;
      }
      const holder = dispatcher.findHolder(list);
      if (holder.state !== 'settling' && dispatcher.startSettlement(holder.consumer, this.#queue, schedule))
        settling.push(schedule);
    }
    if (settling.length === 0) return this.#remaining.size === 0;
    const out = new ByteWriter(0);
    writeSettleHead(out);
    writeSettlementGroup(out, names.bytesOf(this.#queue), outcomeCode.discard, settling, 0, settling.length);
    if (proposer.propose([out.view(0, out.length)]) === null)
      for (const schedule of settling) dispatcher.cancelSettlement(this.#queue, schedule);
    return false;
  }
}

function positionsOf(state: ReplicatedState, queue: string, schedules: ScheduleSelection): readonly number[] {
  if (schedules !== 'all' && !('startMs' in schedules)) return schedules;
  const positions: number[] = [];
  const list = state.queues.get(queue)?.list;
  for (let from = 0; list?.findFrom(from) === true; from = list.position + 1)
    if (schedules === 'all' || isWithin(schedules, list.notBeforeMs)) positions.push(list.position);
  return positions;
}
