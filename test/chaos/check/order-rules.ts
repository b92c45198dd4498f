import { copiesMax } from './messages.ts';
import type { Message, Records } from './messages.ts';

/** Reports each message that follows a later one of its producer. A group keeps its own order. */
function findOvertaken(arrivals: readonly { readonly message: Message; readonly where: string }[]): readonly string[] {
  const last = new Map<string, number>();
  const found: string[] = [];
  for (const { message, where } of arrivals) {
    const { id, group = '' } = message;
    const dash = id.lastIndexOf('-');
    const number = Number(id.slice(dash + 1));
    const key = `${id.slice(0, dash)}/${group} ${where}`;
    const previous = last.get(key) ?? -1;
    if (number < previous) found.push(`${id} after ${previous}, ${key}`);
    last.set(key, Math.max(previous, number));
  }
  return found;
}

/**
 * A producer's messages are in the log, or have reached a consumer, in another order than they were sent. A redelivered
 * message has lost its place. Of a message that was sent again, only the first copy in the log counts.
 */
export function findReordered({ messages, events, autoEnds }: Records): readonly string[] {
  const firstPositions = new Map<Message, number>();
  for (const message of messages.values()) {
    const { deliveries, isUnordered, mayBeLost, ttlMs, channel } = message;
    const positions = deliveries.flatMap(({ position }) => position ?? []);
    const mayLackFirstCopy = copiesMax(message) > 1 && (ttlMs !== undefined || autoEnds.has(channel));
    if (positions.length > 0 && isUnordered !== true && mayBeLost !== true && !mayLackFirstCopy)
      firstPositions.set(message, Math.min(...positions));
  }
  const inLog = [...firstPositions].sort((a, b) => a[1] - b[1]).map(([message]) => ({ message, where: 'in the log' }));
  const atConsumers = events.flatMap((event) => {
    if (event.type !== 'delivered' || event.isMarked) return [];
    const message = messages.get(event.id);
    if (message === undefined || message.isUnordered === true) return [];
    const isFirstCopy =
      copiesMax(message) === 1 || (event.position !== undefined && event.position === firstPositions.get(message));
    return isFirstCopy ? [{ message, where: `at ${event.consumer}` }] : [];
  });
  return findOvertaken([...atConsumers, ...inLog]);
}
