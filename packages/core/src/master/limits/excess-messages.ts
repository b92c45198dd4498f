// Which messages exceed the limits of a policy. The master removes them, and `forecastLosses` counts them for a policy
// that is not in force yet (ADR 0037). When a generator yields, the queue's list has found the message.
import type { DestinationPolicy } from '../../model/destination-policy.ts';
import type { MessageAmount } from '../../model/destinations/queue-amounts.ts';
import { dropsNonPersistent } from '../../state/queues/last-delivery.ts';
import type { Queue } from '../../state/queues/queue.ts';
import type { StreamStore } from '../../state/streams/stream-store.ts';
import type { Dispatcher } from '../dispatch/dispatcher.ts';
import { noHolder } from '../dispatch/message-holder.ts';

export type StreamLimit = 'retainFor' | 'retain' | 'retainBytes';

/** Returns the position below which the messages of a stream are too old; 0: none is. `retainFor` 0 means no limit. */
export function findFirstNewer(
  { times, adopted }: StreamStore,
  { name, list, isStream }: Queue,
  { retainFor }: DestinationPolicy,
  nowMs: number,
): number {
  // If an ordinary queue becomes a stream, the messages that it has count as sent at that moment (`adopted`).
  if (retainFor === 0 || !isStream || !list.findFrom(0)) return 0;
  const { through = 0, timeMs = 0 } = adopted.get(name) ?? {};
  if (list.position > through) return times.firstNewer(list.position, nowMs - retainFor, nowMs);
  return timeMs <= nowMs - retainFor ? through + 1 : 0;
}

/**
 * Yields for each of the oldest messages of a stream the limit that it exceeds. The newest message always stays, even
 * if it alone exceeds `retainBytes`.
 *
 * `firstNewer`: the result of `findFirstNewer`. The last argument is what the stream has. A limit of 0 means none.
 */
export function* findStreamExcess(
  { list }: Queue,
  { retain, retainBytes }: DestinationPolicy,
  firstNewer: number,
  { messages, bytes }: Readonly<MessageAmount>,
): Generator<StreamLimit, void> {
  for (let from = 0; list.findFrom(from); messages--) {
    const { position, size } = list;
    if (position < firstNewer) yield 'retainFor';
    else if (messages > (retain || Infinity)) yield 'retain';
    else if (bytes > (retainBytes || Infinity) && messages > 1) yield 'retainBytes';
    else return;
    from = position + 1;
    bytes -= size;
  }
}

/**
 * Returns by how much a queue exceeds its limits, which can be negative. Null: its policy removes no messages.
 * `dispatcher` null: the consumers are unknown.
 */
export function measureOverflow(
  queue: Queue,
  policy: DestinationPolicy,
  dispatcher: Dispatcher | null,
): MessageAmount | null {
  const { maxMessages, maxBytes, whenFull, countUnacknowledged } = policy;
  if (whenFull !== 'drop-oldest' && whenFull !== 'dead-letter') return null;
  const counted = dispatcher?.countForLimits(queue.name, policy) ?? { messages: queue.list.length, bytes: queue.bytes };
  // Without `countUnacknowledged`, `counted` already lacks the messages that are held or being settled. A superseded
  // message is normally one of these, because the master proposes its removal before it trims the queue.
  const leaving = countUnacknowledged ? measureLeaving(queue, dispatcher) : { messages: 0, bytes: 0 };
  return {
    messages: counted.messages - leaving.messages - maxMessages,
    bytes: counted.bytes - leaving.bytes - maxBytes,
  };
}

/**
 * Estimates the messages that are about to leave the queue, and so need not displace others: those whose settlement is
 * in flight, and superseded ones. Otherwise a SEND that only replaces the message of its key would push the queue over
 * its limit, and displace the message of another key.
 */
function measureLeaving({ name, keys }: Queue, dispatcher: Dispatcher | null): MessageAmount {
  return {
    // The master removes a superseded message by settling it, so a sum would count such a message twice.
    messages: Math.max(dispatcher?.countSettling(name) ?? 0, keys?.superseded.size ?? 0),
    // The dispatcher knows no size of the settling messages alone. Their bytes count until the settlement is applied.
    bytes: keys?.supersededBytes ?? 0,
  };
}

/**
 * Yields the fate of the oldest messages that no consumer holds, until both the excess of messages and the excess of
 * bytes are covered. A message that is a dead letter already does not move to another queue again, but is destroyed.
 */
export function* findOverflow(
  { list, name }: Queue,
  policy: DestinationPolicy,
  { messages, bytes }: Readonly<MessageAmount>,
): Generator<'destroyed' | 'deadLettered', void> {
  const { whenFull, deadLetterQueue } = policy;
  const hasTarget = whenFull === 'dead-letter' && deadLetterQueue !== null && deadLetterQueue !== name;
  for (let from = 0; (messages > 0 || bytes > 0) && list.findFrom(from);) {
    const { position, size, holder, deadLetter } = list;
    from = position + 1;
    if (holder !== noHolder) continue;
    messages--;
    bytes -= size;
    yield hasTarget && deadLetter === null && !dropsNonPersistent(list, policy) ? 'deadLettered' : 'destroyed';
  }
}
