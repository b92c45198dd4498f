import type { Settlement } from '../model/requests.ts';
import type { MemoryGroup } from '../stream/messages.ts';
import type { InFlightSettlementGroup, QueueSubscription } from './queue-subscription.ts';
import type { QueueSubscriptions } from './queue-subscriptions.ts';
import type { EdgeSession } from './edge-session.ts';

/** Messages that a transaction settles: in the log, and in the master's memory. */
export interface SettledMessages {
  readonly groups: readonly InFlightSettlementGroup[];
  readonly inMemory: readonly MemoryGroup[];
}

const noSettlements: SettledMessages = { groups: [], inMemory: [] };

interface Settled extends Omit<Settlement, 'subscription'> {
  /** Null: the client does not hold the message. */
  readonly consumer: QueueSubscription | null;
}

/** Resolves a settlement to queue consumers; topic messages and copies are left out. */
function splitByConsumer(
  session: EdgeSession,
  { subscription: number, ...settlement }: Settlement,
): readonly Settled[] {
  const subscription = session.subscriptions.get(number);
  if (subscription?.kind === 'topic' || subscription?.kind === 'local-copy' || settlement.tags.length === 0) return [];
  if (subscription?.kind !== 'multi-queue') return [{ consumer: subscription ?? null, ...settlement }];
  if (!subscription.hasTags(settlement.tags)) return [{ consumer: null, ...settlement }];
  return [...subscription.take(settlement.tags)].map(([consumer, tags]) => ({ ...settlement, consumer, tags }));
}

/**
 * Removes all messages that a transaction settles from their clients' unacknowledged lists. Null: a subscription does
 * not hold one of them, and nothing has changed.
 */
export function settleUnacknowledged(
  session: EdgeSession,
  settlements: readonly Settlement[],
  consumers: QueueSubscriptions,
): SettledMessages | null {
  if (settlements.length === 0) return noSettlements;
  const groups: InFlightSettlementGroup[] = [];
  const inMemory: MemoryGroup[] = [];
  for (const { consumer, outcome, delayMs, tags } of settlements.flatMap((one) => splitByConsumer(session, one))) {
    const stored = consumer === null ? tags : takeFromMemory(consumer, { outcome, delayMs, tags }, inMemory);
    const late = consumer?.removeAll(stored) ?? null;
    if (consumer === null || late === null) {
      for (const { consumer: key, positions, late: lateOnes } of groups)
        consumers.get(key)?.restore(positions, lateOnes);
      returnToConsumers(inMemory, consumers);
      return null;
    }
    const { key, destination } = consumer;
    if (stored.length === 0) continue;
    const group = { consumer: key, destination, outcome, positions: stored.slice(), late, inTransaction: true };
    groups.push(delayMs === undefined ? group : { ...group, delayMs });
  }
  for (const group of groups) consumers.get(group.consumer)?.outstanding.push(group);
  return { groups, inMemory };
}

/** Adds the messages that only the master's memory holds to `taken`, and returns the others. */
function takeFromMemory(
  consumer: QueueSubscription,
  { outcome, delayMs, tags }: Pick<Settlement, 'outcome' | 'tags'> & { readonly delayMs: number | undefined },
  taken: MemoryGroup[],
): readonly number[] {
  const positions = consumer.takeFromMemory(tags);
  if (positions.length === 0) return tags;
  const group = { consumer: consumer.key, outcome, positions };
  taken.push(delayMs === undefined ? group : { ...group, delayMs });
  const inMemory = new Set(positions);
  return tags.filter((tag) => !inMemory.has(tag));
}

/** Returns the messages to their consumers' unacknowledged lists. */
export function returnToConsumers(groups: readonly MemoryGroup[], consumers: QueueSubscriptions): void {
  for (const { consumer: key, positions } of groups) {
    const consumer = consumers.get(key);
    for (const position of positions) consumer?.holdInMemory(position);
  }
}
