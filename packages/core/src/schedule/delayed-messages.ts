import { isScheduleQueue } from '@lockstep/kernel';
import { isWithin } from '../model/due-period.ts';
import type { DelaySelection } from '../model/due-period.ts';
import type { QueueMessages } from '../state/queues/queue-messages.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';

export interface DelayedPositions {
  readonly destination: string;
  readonly positions: number[];
}

export interface DelaySearch extends DelaySelection {
  /** The state and its queues may be replaced between two steps. */
  readonly state: () => ReplicatedState;
  readonly nowMs: () => number;
  /** Messages after this position are left out. */
  readonly through: number;
  /** Asked only about queues that have such messages. */
  readonly accepts: (queue: string) => boolean;
}

/**
 * Finds the messages that were sent with a delay and are not due yet. Each step reads one chunk of a queue, and yields
 * null if it has found none.
 */
export function* searchDelayed(search: DelaySearch): Generator<DelayedPositions | null, void> {
  const { state, nowMs, through, accepts, period = null, message } = search;
  const lastPosition = Math.min(through, message?.position ?? Infinity);
  for (const destination of message === undefined ? state().queues.keys() : [message.queue]) {
    const messages = (): QueueMessages | undefined => state().queues.get(destination)?.list;
    const isSelected = (position: number): boolean => {
      if (position > lastPosition || position < (message?.position ?? 0)) return false;
      return period === null || (messages()!.find(position) && isWithin(period, messages()!.notBeforeMs));
    };
    for (const priority of isScheduleQueue(destination) ? [] : (messages()?.priorities ?? [])) {
      for (let from = message?.position ?? 0; from <= lastPosition;) {
        const found: number[] = [];
        from = messages()?.list(priority)?.findDelayed(nowMs(), from, found) ?? Infinity;
        const positions = found.filter(isSelected);
        yield positions.length > 0 && accepts(destination) ? { destination, positions } : null;
      }
    }
  }
}
