import { endsWithConsumers, isDurableQueue, isRetainedQueue, isTopicBacklog } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';

import type { Broker } from './broker.ts';
import { idleLimitMs } from './master/idle-queues.ts';
import { retainsMessages } from './model/destination-policy.ts';
import type { DestinationPolicy } from './model/destination-policy.ts';
import { splitComposite } from './model/destinations/composite.ts';
import type { Queue } from './state/queue.ts';
import type { QueueMessages } from './state/queue-messages.ts';

/** What one key of a new policy does to the messages that are in a queue now. */
export interface QueueLoss {
  readonly queue: string;
  readonly key:
    | 'maxMessages'
    | 'maxBytes'
    | 'retain'
    | 'retainFor'
    | 'retainBytes'
    | 'deleteIdle'
    | 'expired'
    | 'maxDeliveries';
  /** The messages in the queue. */
  readonly present: number;
  readonly destroyed: number;
  readonly deadLettered: number;
  /** True: it happens only if the queue stays unused, the messages expire, or their next delivery fails. */
  readonly isConditional: boolean;
}

export interface LossForecast {
  /** The largest losses, unconditional ones first. */
  readonly losses: readonly QueueLoss[];
  /** Number of losses, listed or not. */
  readonly count: number;
  /** Totals of the unconditional losses. */
  readonly destroyed: number;
  readonly deadLettered: number;
  /** True: too many messages are concerned to examine them all, and the numbers are extrapolated. */
  readonly isEstimate: boolean;
}

interface Policies {
  /** A search for a policy costs one step for each rule. */
  readonly rules: readonly unknown[];
  policyOf(destination: string): DestinationPolicy;
}

type Counts = Pick<QueueLoss, 'destroyed' | 'deadLettered'>;
type Fate = keyof Counts | null;

const listedMax = 20;
/** Messages that one forecast examines; beyond them, only a sample of each further queue. */
const examinedMax = 1_000_000;
const sampleSize = 20;
/** The cost of a queue in the units of `Steps`; that of a message is 1. */
const queueCost = 20;

/** Returns the destination whose policy applies to a queue: for a durable subscription, its `topic`. */
export function policyDestinationOf(queue: string, topic: string | null): string {
  return isTopicBacklog(queue) ? splitComposite(topic ?? queue)[0]! : queue;
}

/**
 * Predicts what the master removes from the present messages if the policies change. A slave does not know which
 * messages consumers hold and which queues are in use, so its numbers are upper bounds.
 */
export function* forecastLosses(broker: Broker, before: Policies, after: Policies): Steps<LossForecast> {
  const forecaster = new Forecaster(broker);
  const totals = { count: 0, destroyed: 0, deadLettered: 0 };
  const searchCost = before.rules.length + after.rules.length;
  let losses: QueueLoss[] = [];
  for (const queue of broker.replica.state.queues.values()) {
    yield queue.list.length === 0 ? 1 : queueCost + searchCost;
    const { name, list } = queue;
    const present = list.length;
    if (present === 0) continue;
    const destination = policyDestinationOf(name, broker.replica.topicOf(name));
    for (const loss of yield* forecaster.examine(queue, before.policyOf(destination), after.policyOf(destination))) {
      if (sizeOf(loss) === 0) continue;
      totals.count++;
      totals.destroyed += loss.isConditional ? 0 : loss.destroyed;
      totals.deadLettered += loss.isConditional ? 0 : loss.deadLettered;
      if (losses.push({ queue: name, present, ...loss }) > 2 * listedMax) losses = largestOf(losses);
    }
  }
  return { losses: largestOf(losses), ...totals, isEstimate: forecaster.isEstimate };
}

function sizeOf({ destroyed, deadLettered }: Counts): number {
  return destroyed + deadLettered;
}

function largestOf<Loss extends KeyLoss>(losses: readonly Loss[]): Loss[] {
  return losses
    .toSorted((a, b) => +a.isConditional - +b.isConditional || b.destroyed - a.destroyed || sizeOf(b) - sizeOf(a))
    .slice(0, listedMax);
}

type KeyLoss = Omit<QueueLoss, 'queue' | 'present'>;

function destroys(key: QueueLoss['key'], destroyed: number, isConditional: boolean): KeyLoss {
  return { key, destroyed, deadLettered: 0, isConditional };
}

function hasDeadLetterQueue({ deadLetterQueue }: DestinationPolicy, queue: string): boolean {
  return deadLetterQueue !== null && deadLetterQueue !== queue;
}

/** The limits beyond which the oldest messages are removed. */
function trimLimitsOf({ whenFull, messagesMax, bytesMax }: DestinationPolicy): readonly [number, number] {
  return whenFull === 'drop-oldest' || whenFull === 'dead-letter' ? [messagesMax, bytesMax] : [Infinity, Infinity];
}

/** Follows the rules of `QueueOverflow`, `StreamTrimmer`, the deletion of idle queues, `Expiry` and `SettlementWriter`. */
class Forecaster {
  isEstimate = false;
  readonly #broker: Broker;
  #examined = 0;

  constructor(broker: Broker) {
    this.#broker = broker;
  }

  *examine(queue: Queue, old: DestinationPolicy, fresh: DestinationPolicy): Steps<readonly KeyLoss[]> {
    const { name, list } = queue;
    if (queue.isStream || fresh.isStream) return isDurableQueue(name) ? [] : this.#trimStream(queue, old, fresh);
    const idleLeftMs = this.#idleLeftMs(queue, old, fresh);
    if (idleLeftMs <= 0) return [destroys('deleteIdle', list.length, false)];
    const trimmed = yield* this.#trim(queue, old, fresh);
    const remaining = list.length - (trimmed[0] === undefined ? 0 : sizeOf(trimmed[0]));
    const later = [
      ...(idleLeftMs === Infinity ? [] : [destroys('deleteIdle', remaining, true)]),
      ...(yield* this.#expire(queue, old, fresh)),
      ...(yield* this.#redeliver(queue, old, fresh)),
    ];
    return [...trimmed, ...later];
  }

  #trimStream({ name, list, bytes, isStream }: Queue, old: DestinationPolicy, fresh: DestinationPolicy): KeyLoss[] {
    if (isRetainedQueue(name) && !retainsMessages(fresh))
      return retainsMessages(old) ? [destroys('retain', list.length, false)] : [];
    const isLower = (key: 'retained' | 'retainedMs' | 'retainedBytes'): boolean =>
      fresh[key] > 0 && (!isStream || fresh[key] < (old[key] || Infinity));
    const nowMs = this.#broker.time.now();
    const { times } = this.#broker.replica.state.messages.streams;
    const first = isStream && isLower('retainedMs') && list.findFrom(0) ? list.position : null;
    const newer = first === null ? 0 : times.firstNewer(first, nowMs - fresh.retainedMs, nowMs);
    const bySize = isLower('retainedBytes') ? Math.ceil((1 - fresh.retainedBytes / bytes) * list.length) : 0;
    const losses = [
      destroys('retain', isLower('retained') ? list.length - fresh.retained : 0, false),
      destroys('retainFor', list.length - (newer === Infinity ? 0 : list.countFrom(newer)), false),
      destroys('retainBytes', Math.min(list.length - 1, bySize), false),
    ];
    return largestOf(losses.filter(({ destroyed }) => destroyed > 0)).slice(0, 1);
  }

  /** Infinity: the queue is in use, or no shorter `deleteIdle` applies to it. */
  #idleLeftMs(queue: Queue, old: DestinationPolicy, fresh: DestinationPolicy): number {
    const { replica, master, time } = this.#broker;
    const { declarations } = replica.state;
    const binding = declarations.bindingOf(queue.name);
    if (binding === undefined) {
      const limitMs = idleLimitMs(declarations, queue, fresh);
      if (limitMs >= idleLimitMs(declarations, queue, old)) return Infinity;
      return limitMs - (master?.idleQueues.idleMs(queue) ?? 0);
    }
    const { deleteIdleMs } = fresh;
    if (deleteIdleMs >= old.deleteIdleMs || endsWithConsumers(queue.name)) return Infinity;
    return (master?.idle.deletionTimeMs(binding, deleteIdleMs) ?? binding.usedMs + deleteIdleMs) - time.now();
  }

  *#trim(queue: Queue, old: DestinationPolicy, fresh: DestinationPolicy): Steps<readonly KeyLoss[]> {
    const { name, list } = queue;
    const counted = this.#broker.master?.dispatcher.countForLimits(name, fresh);
    const { messages, bytes } = counted ?? { messages: list.length, bytes: queue.bytes };
    const [[oldMessagesMax, oldBytesMax], [messagesMax, bytesMax]] = [trimLimitsOf(old), trimLimitsOf(fresh)];
    const countsMore = fresh.countsUnacknowledged && !old.countsUnacknowledged;
    if (messagesMax >= oldMessagesMax && bytesMax >= oldBytesMax && !countsMore) return [];
    const [excess, excessBytes] = [messages - messagesMax, bytes - bytesMax];
    if (excess <= 0 && excessBytes <= 0) return [];
    const byBytes = Math.ceil((excessBytes * messages) / bytes);
    const mayMove = fresh.whenFull === 'dead-letter' && hasDeadLetterQueue(fresh, name);
    let [removed, removedBytes] = [0, 0];
    const counts = yield* this.#count(list, Math.max(excess, byBytes), () => {
      if (removed >= excess && removedBytes >= excessBytes) return 'end';
      if (list.holder !== 0) return null;
      removed++;
      removedBytes += list.size;
      return mayMove && list.deadLetter === null && !list.found.isNonPersistent ? 'deadLettered' : 'destroyed';
    });
    return [{ key: excess >= byBytes ? 'maxMessages' : 'maxBytes', ...counts, isConditional: false }];
  }

  /** A message keeps the expiry that it got when it was sent. The policy decides what happens then. */
  *#expire({ name, list }: Queue, old: DestinationPolicy, fresh: DestinationPolicy): Steps<readonly KeyLoss[]> {
    const [before, after] = [old, fresh].map((one) => (hasDeadLetterQueue(one, name) ? one.expired : 'discard'));
    if (before === after || before === 'discard' || after === 'dead-letter') return [];
    const isKept = (expired: string | undefined): boolean =>
      expired === 'dead-letter' ? !list.found.isNonPersistent : expired === 'asked' && list.found.isPersistent;
    const counts = yield* this.#count(list, list.length, () =>
      list.expiresAtMs !== 0 && isKept(before) && !isKept(after) ? 'destroyed' : null,
    );
    return [{ key: 'expired', ...counts, isConditional: true }];
  }

  /** Counts the messages that have failed before, and whose next failure becomes their last. */
  *#redeliver({ list }: Queue, old: DestinationPolicy, fresh: DestinationPolicy): Steps<readonly KeyLoss[]> {
    if (fresh.maxDeliveries >= old.maxDeliveries) return [];
    const counts = yield* this.#count(list, list.length, () => {
      const isDestroyed = fresh.deadLetterQueue === null || list.found.isNonPersistent;
      const count = list.count - (isDestroyed ? list.found.lostConnections : 0);
      if (count === 0 || list.deadLetter !== null || count + 1 < fresh.maxDeliveries || count + 1 >= old.maxDeliveries)
        return null;
      return isDestroyed ? 'destroyed' : 'deadLettered';
    });
    return [{ key: 'maxDeliveries', ...counts, isConditional: true }];
  }

  /** Calls `fateOfFound` for each message, oldest first. `expected`: about how many it needs, for an extrapolation. */
  *#count(list: QueueMessages, expected: number, fateOfFound: () => Fate | 'end'): Steps<Counts> {
    const counts = { destroyed: 0, deadLettered: 0 };
    for (let from = 0, seen = 0; list.findFrom(from); seen++) {
      from = list.position + 1;
      const fate = fateOfFound();
      if (fate === 'end') break;
      if (++this.#examined > examinedMax && seen >= sampleSize) {
        this.isEstimate = true;
        const scale = (count: number): number => Math.round(count * Math.max(1, expected / seen));
        return { destroyed: scale(counts.destroyed), deadLettered: scale(counts.deadLettered) };
      }
      if (fate !== null) counts[fate]++;
      if (seen % 256 === 255) yield 256;
    }
    yield sampleSize;
    return counts;
  }
}
