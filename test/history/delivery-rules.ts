/** The rules about single messages: none is lost, invented, doubled, or delivered after its expiry. */
import { sweepChannel } from './history.ts';
import { copiesMax, findMissing, unmarkedMax } from './records.ts';
import type { Records } from './records.ts';

/** Finds confirmed messages that were never delivered, or only to consumers that ended without an ACK. */
export function findLost(records: Records): readonly string[] {
  return findMissing(records).map(({ id, channel }) => `${id} of ${channel}`);
}

/**
 * Finds messages that were left in the broker at the end, or were delivered only after every broker had got a further
 * consumer.
 */
export function findStuck({ messages, events }: Records): readonly string[] {
  const swept = [...messages.values()].filter(({ deliveries }) => deliveries[0]?.channel === sweepChannel);
  return [
    ...swept.map(({ id, deliveries }) => `${id}, until ${deliveries[0]!.consumer} came`),
    ...events.flatMap((event) => (event.type === 'leftOver' ? [event.what] : [])),
  ];
}

/**
 * Finds messages in a dead letter queue that no consumer has had: ActiveMQ puts the duplicates of other messages there.
 * With the event `noDeadLetters`, it finds all.
 */
export function findDeadLetters({ messages, deadLetters, events }: Records): readonly string[] {
  const isStrict = events.some(({ type }) => type === 'noDeadLetters');
  return [...deadLetters].filter((id) => isStrict || messages.get(id)?.deliveries.length === 0);
}

/** Finds delivered messages that were never sent, or were sent in a transaction that was not committed. */
export function findPhantoms({ messages, outcomes, unknownIds }: Records): readonly string[] {
  const aborted = [...messages.values()].filter(
    ({ transaction, deliveries }) =>
      transaction !== undefined && outcomes.get(transaction) === 'aborted' && deliveries.length > 0,
  );
  return [...unknownIds, ...aborted.map(({ id, transaction }) => `${id} of ${transaction}, which was aborted`)];
}

/**
 * Finds messages that were settled more often than they were sent. A delivery that nobody has settled may be repeated,
 * because the broker cannot know whether the consumer has processed the message. The broker cannot know this either if
 * the consumer is at a node whose lease has expired.
 */
export function findDoubled({ messages, stranded }: Records): readonly string[] {
  return [...messages.values()]
    .filter((message) => message.settledBy.length > copiesMax(message))
    .filter(({ deliveries }) => !deliveries.some(({ consumer }) => stranded.has(consumer)))
    .map(
      (message) => `${message.id} of ${message.channel}: ${message.settledBy.length} times for ${copiesMax(message)}`,
    );
}

/** Finds messages that were delivered again without `redelivered:true`. */
export function findUnmarked({ messages }: Records): readonly string[] {
  return [...messages.values()]
    .map((message) => ({ message, fresh: message.deliveries.filter(({ isMarked }) => !isMarked) }))
    .filter(({ message, fresh }) => fresh.length > unmarkedMax(message))
    .map(({ message, fresh }) => `${message.id} at ${fresh.map(({ consumer }) => consumer).join(', ')}`);
}

/**
 * Finds messages that were delivered again, although an earlier consumer has settled them or is still connected. An
 * unmarked delivery to a consumer that ends does not count: it may be the message's first delivery, which the client
 * has read late from the socket of a dead node.
 */
export function findRepeated({ messages, stranded, ended }: Records): readonly string[] {
  const found: string[] = [];
  for (const message of messages.values()) {
    if (message.deliveries.some(({ consumer }) => stranded.has(consumer))) continue;
    const holders: string[] = [];
    // A consumer may get two copies of a message that was sent twice, and settle only one.
    const settlers = [...message.settledBy];
    for (const { consumer, isMarked, mayReturn } of message.deliveries) {
      const at = settlers.indexOf(consumer);
      if (at >= 0) settlers.splice(at, 1);
      const holds = (mayReturn !== true && !ended.has(consumer)) || at >= 0;
      if ((holds || isMarked || holders.includes(consumer)) && holders.length >= copiesMax(message))
        found.push(`${message.id} at ${consumer}, after ${holders.join(', ')}`);
      if (holds) holders.push(consumer);
    }
  }
  return found;
}

/** Finds messages that are at more positions of the log than their SENDs can have filled. */
export function findStoredTwice({ messages }: Records): readonly string[] {
  return [...messages.values()].flatMap((message) => {
    const positions = new Set(message.deliveries.flatMap(({ position }) => position ?? []));
    return positions.size > copiesMax(message) ? [`${message.id} at ${[...positions].join(', ')}`] : [];
  });
}

/**
 * The broker may have received a message just before the receipt came, and the broker's time may differ from that of
 * the clients by this much.
 */
const expirySlackMs = 2000;

/**
 * Finds messages that were delivered to a consumer which subscribed after they had expired. Messages that may have a
 * second copy are left out, because the lifetime of that copy is unknown: its SEND has no receipt, and can wait in the
 * socket of a stopped node for any time.
 */
export function findExpired({ messages, events }: Records): readonly string[] {
  const subscribed = new Map<string, number>();
  for (const event of events) if (event.type === 'subscribed') subscribed.set(event.consumer, event.atMs);
  return [...messages.values()].flatMap((message) => {
    const { id, ttlMs, confirmedMs, deliveries } = message;
    if (ttlMs === undefined || confirmedMs === null || copiesMax(message) > 1) return [];
    const expiredMs = confirmedMs + ttlMs + expirySlackMs;
    return deliveries
      .filter(({ consumer }) => (subscribed.get(consumer) ?? 0) > expiredMs)
      .map(({ consumer }) => `${id} at ${consumer}`);
  });
}

/**
 * Finds ERRORs that no client provoked. An exception: a consumer at a node whose lease expired has lost its messages,
 * so its COMMIT must fail.
 */
export function findRefused({ events, stranded }: Records): readonly string[] {
  return events
    .filter((event) => event.type === 'refused')
    .filter(({ consumer, reason }) => !(stranded.has(consumer) && reason.includes('no longer holds')))
    .map(({ consumer, reason }) => `${consumer}: ${reason}`);
}

/** Finds faults that prove nothing, because no message was between its SEND and its first delivery when they began. */
export function findIdleFaults({ messages, events }: Records): readonly string[] {
  const all = [...messages.values()];
  const isBusy = (atMs: number): boolean =>
    all.some(({ sentMs, deliveries }) => sentMs <= atMs && (deliveries[0]?.atMs ?? 0) > atMs);
  return events.flatMap((event) => (event.type === 'fault' && !isBusy(event.sinceMs) ? [event.what] : []));
}
