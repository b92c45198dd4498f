import { copiesMax, keepsOrder, mayBeLost, splitId } from './records.ts';
import type { Message, Records } from './records.ts';

interface Arrival {
  readonly message: Message;
  readonly where: string;
  readonly rank: number;
}

/** Reports each message that follows a later one of its producer. A group keeps its own order. */
function findOvertaken(arrivals: readonly Arrival[]): readonly string[] {
  const last = new Map<string, number>();
  const found: string[] = [];
  for (const { message, where } of arrivals.toSorted((a, b) => a.rank - b.rank)) {
    const { id, group = '' } = message;
    const [producer, number] = splitId(id);
    const key = `${producer}/${group} ${where}`;
    const previous = last.get(key) ?? -1;
    if (number < previous) found.push(`${id} after ${previous}, ${key}`);
    last.set(key, Math.max(previous, number));
  }
  return found;
}

/**
 * Finds messages of a producer that are in the log, or have reached a consumer, in another order than they were sent. A
 * redelivered message has lost its place, and is left out. Of a message that was sent again, only the first copy in the
 * log counts.
 */
export function findReordered({ messages, events, autoEnds }: Records): readonly string[] {
  // Deliveries may have the same time, so their order in the history decides.
  const ranks = new Map(events.map((event, i) => [event, i]));
  const inLog: Arrival[] = [];
  const atConsumers: Arrival[] = [];
  for (const message of messages.values()) {
    if (!keepsOrder(message)) continue;
    const { deliveries, isTransient, channel } = message;
    const isSingle = copiesMax(message) === 1;
    const mayLackFirstCopy = !isSingle && (mayBeLost(message) || autoEnds.has(channel));
    if (mayLackFirstCopy) continue;
    const first = isTransient === true ? Infinity : Math.min(...deliveries.map((one) => one.position ?? Infinity));
    if (first < Infinity) inLog.push({ message, where: 'in the log', rank: first });
    for (const delivery of deliveries)
      if (!delivery.isMarked && delivery.isUnordered !== true && (isSingle || delivery.position === first))
        atConsumers.push({ message, where: `at ${delivery.consumer}`, rank: ranks.get(delivery)! });
  }
  return [...findOvertaken(atConsumers), ...findOvertaken(inLog)];
}
