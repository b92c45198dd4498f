import { bareName, endsWithConsumers, hostOf, isRetainedQueue } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';

import type { Broker } from './broker.ts';
import type { ForwardWay } from './links/forwarded-message.ts';
import type { LinkFilter } from './links/link-filter.ts';
import type { NetworkLinks } from './links/network-links.ts';
import { findFirstNewer, findOverflow, findStreamExcess, measureOverflow } from './master/limits/excess-messages.ts';
import { idleLimitMs } from './master/declarations/idle-queues.ts';
import { retainsMessages } from './model/destination-policy.ts';
import type { DestinationPolicy } from './model/destination-policy.ts';
import type { MessageAmount } from './model/destinations/queue-amounts.ts';
import { dropsNonPersistent, lacksDeadLetter } from './state/queues/last-delivery.ts';
import type { Queue } from './state/queues/queue.ts';
import type { QueueMessages } from './state/queues/queue-messages.ts';

/**
 * What one key of a new policy, a link's filter, or the removal of a virtual host, does to the messages that are in a
 * queue now.
 */
export interface QueueLoss {
  readonly queue: string;
  readonly key:
    | 'maxMessages'
    | 'maxBytes'
    | 'retain'
    | 'retainFor'
    | 'retainBytes'
    | 'deleteIdle'
    | 'x-expires'
    | 'expired'
    | 'maxDeliveries'
    | 'links'
    | 'virtualHosts';
  /** The messages in the queue. */
  readonly present: number;
  readonly destroyed: number;
  readonly deadLettered: number;
  /**
   * True: the loss happens only if the queue stays unused, the messages expire or age, or their next delivery fails.
   */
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

type NewPolicies = Policies & { collectsTopics(queue: string): boolean };
type Counts = Pick<QueueLoss, 'destroyed' | 'deadLettered'>;
type Fate = keyof Counts | null;

const listedMax = 20;
/** Messages that one forecast examines; beyond them, only a sample of each further queue. */
const examinedMax = 1_000_000;
const sampleSize = 20;
/** The cost of a queue in the units of `Steps`; that of a message is 1. */
const queueCost = 20;

/**
 * Predicts what the master removes from the present messages if the policies change, these virtual hosts are removed,
 * and these links get other filters. A slave does not know which messages consumers hold and which queues are in use,
 * so its numbers are upper bounds.
 */
export function* forecastLosses(
  broker: Broker,
  before: Policies,
  after: NewPolicies,
  removedHosts: readonly string[] = [],
  filters: ReadonlyMap<string, LinkFilter> = new Map(),
): Steps<LossForecast> {
  const forecaster = new Forecaster(broker, before, after);
  const totals = { count: 0, destroyed: 0, deadLettered: 0 };
  const searchCost = before.rules.length + after.rules.length;
  const { queues, links } = broker.replica.state;
  const bound = links.describeBound();
  const routes = filters.size > 0 && links.hasForwardQueues ? links.networkLinks.withFilters(filters) : null;
  let losses: QueueLoss[] = [];
  const add = (queue: string, present: number, found: readonly KeyLoss[]): void => {
    for (const loss of found.filter((one) => sizeOf(one) > 0)) {
      totals.count++;
      totals.destroyed += loss.isConditional ? 0 : loss.destroyed;
      totals.deadLettered += loss.isConditional ? 0 : loss.deadLettered;
      if (losses.push({ queue, present, ...loss }) > 2 * listedMax) losses = largestOf(losses);
    }
  };
  for (const queue of queues.values()) {
    yield queue.list.length === 0 ? 1 : queueCost + searchCost;
    const { name, list } = queue;
    if (removedHosts.length > 0 && removedHosts.includes(hostOf(name))) {
      const present = (bound.get(name) ?? []).reduce((sum, { messages }) => sum + messages, list.length);
      add(name, present, [destroys('virtualHosts', present, false)]);
    } else if (list.length > 0) {
      const found = yield* forecaster.examine(queue);
      add(name, list.length, found);
      if (queue.isForward && routes !== null) add(name, list.length, yield* forecaster.filter(queue, routes, found));
    }
  }
  for (const [name, arriving] of forecaster.deadLetters)
    add(name, queues.get(name)?.list.length ?? 0, yield* forecaster.examineTarget(name, arriving));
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

/** The values of a policy that decide which messages a queue has room for. */
function limitsOf(policy: DestinationPolicy): string {
  const { stream, retain, retainFor, retainBytes, maxMessages, maxBytes, whenFull } = policy;
  return stream
    ? [retain, retainFor, retainBytes].join()
    : [maxMessages, maxBytes, whenFull, policy.countUnacknowledged].join();
}

const nothing: Readonly<MessageAmount> = { messages: 0, bytes: 0 };

/**
 * The master's own functions say what exceeds a limit, and when a queue is idle. The conditional losses follow the rules
 * of `Expiry` and `SettlementWriter`.
 */
class Forecaster {
  isEstimate = false;
  /** The certain dead letters so far, by the queue that gets them. */
  readonly deadLetters = new Map<string, MessageAmount>();
  readonly #broker: Broker;
  readonly #before: (queue: string) => DestinationPolicy;
  readonly #after: (queue: string) => DestinationPolicy;
  readonly #willCollect: (queue: string) => boolean;
  #examined = 0;

  constructor(broker: Broker, before: Policies, after: NewPolicies) {
    const under = (policies: Policies) => (queue: string) =>
      broker.policyUnder({ policyOf: (destination) => policies.policyOf(destination) }, queue);
    this.#broker = broker;
    this.#before = under(before);
    this.#after = under(after);
    this.#willCollect = (queue) => after.collectsTopics(queue);
  }

  *examine(queue: Queue): Steps<readonly KeyLoss[]> {
    const { name, list } = queue;
    const [old, fresh] = [this.#before(name), this.#after(name)];
    if (isRetainedQueue(name) && !retainsMessages(fresh))
      return retainsMessages(old) ? [destroys('retain', list.length, false)] : [];
    const idleLeftMs = fresh.stream ? Infinity : this.#idleLeftMs(queue, old, fresh);
    if (idleLeftMs <= 0) return [destroys('deleteIdle', list.length, false)];
    const trimmed = limitsOf(old) === limitsOf(fresh) ? null : yield* this.#trim(queue, fresh, nothing, true);
    const remaining = list.length - (trimmed === null ? 0 : sizeOf(trimmed));
    // `x-expires` does not apply to a stream. If the new policy ends the stream, an `x-expires` that a client has
    // declared for the queue takes effect.
    const expires = old.stream && !fresh.stream && this.#broker.replica.state.declarations.expiryOf(name) !== undefined;
    const agesSooner =
      fresh.stream && fresh.retainFor > 0 && fresh.retainFor < ((old.stream && old.retainFor) || Infinity);
    return [
      ...(trimmed === null ? [] : [trimmed]),
      ...(idleLeftMs === Infinity ? [] : [destroys('deleteIdle', remaining, true)]),
      ...(agesSooner ? [destroys('retainFor', remaining, true)] : []),
      ...(expires ? [destroys('x-expires', remaining, true)] : []),
      ...(yield* this.#expire(queue, old, fresh)),
      ...(fresh.stream ? [] : yield* this.#redeliver(queue, old, fresh)),
    ];
  }

  /**
   * The loss of a forward queue under these routes, among the messages that remain after the queue's `earlier` losses.
   */
  *filter({ name, list }: Queue, routes: NetworkLinks, earlier: readonly KeyLoss[]): Steps<readonly KeyLoss[]> {
    const { links } = this.#broker.replica.state;
    const fates = new Map<ForwardWay, Fate>();
    let displaced = earlier.reduce((sum, loss) => sum + (loss.isConditional ? 0 : sizeOf(loss)), 0);
    const counts = yield* this.#count(list, () => {
      if (displaced-- > 0) return null;
      const { way } = list.found.traits!.forward!;
      if (!fates.has(way))
        fates.set(way, links.isExcluded(way.topic, bareName(name), way.path, routes) ? 'destroyed' : null);
      return fates.get(way)!;
    });
    return [{ key: 'links', ...counts, isConditional: false }];
  }

  /** Returns what a dead letter queue loses through its own limits when the `arriving` dead letters enter it. */
  *examineTarget(name: string, arriving: MessageAmount): Steps<readonly KeyLoss[]> {
    const queue = this.#broker.replica.state.queues.get(name);
    const policy = this.#after(name);
    const own = queue === undefined ? null : yield* this.#trim(queue, policy, nothing, false);
    const all = queue === undefined ? null : yield* this.#trim(queue, policy, arriving, false);
    const { stream, retain, retainBytes, maxMessages, maxBytes, whenFull } = policy;
    if (!stream && whenFull !== 'drop-oldest' && whenFull !== 'dead-letter') return [];
    const [byCount, bySize] = stream ? [retain || Infinity, retainBytes || Infinity] : [maxMessages, maxBytes];
    const fitting = Math.max(+stream, Math.floor((bySize * arriving.messages) / arriving.bytes));
    const ofArriving = Math.max(0, arriving.messages - Math.min(byCount, fitting));
    const ofPresent = (all === null ? 0 : sizeOf(all)) - (own === null ? 0 : sizeOf(own));
    const keys = stream ? (['retain', 'retainBytes'] as const) : (['maxMessages', 'maxBytes'] as const);
    return [destroys(keys[byCount <= fitting ? 0 : 1], ofArriving + ofPresent, false)];
  }

  /**
   * Null: the queue stays within its limits. `notesDeadLetters`: the dead letters that the trimming makes are added to
   * `deadLetters`.
   */
  *#trim(
    queue: Queue,
    policy: DestinationPolicy,
    arriving: Readonly<MessageAmount>,
    notesDeadLetters: boolean,
  ): Steps<KeyLoss | null> {
    if (policy.stream) return yield* this.#trimStream(queue, policy, arriving);
    const { list } = queue;
    const present = measureOverflow(queue, policy, this.#broker.master?.dispatcher ?? null);
    if (present === null) return null;
    const excess = { messages: present.messages + arriving.messages, bytes: present.bytes + arriving.bytes };
    const averageSize = queue.bytes / list.length;
    const byBytes = Math.ceil(excess.bytes / averageSize);
    const counts = yield* this.#tally(findOverflow(queue, policy, excess), Math.max(excess.messages, byBytes));
    if (notesDeadLetters && counts.deadLettered > 0) {
      const { messages, bytes } = this.deadLetters.get(policy.deadLetterQueue!) ?? nothing;
      this.deadLetters.set(policy.deadLetterQueue!, {
        messages: messages + counts.deadLettered,
        bytes: bytes + Math.round(counts.deadLettered * averageSize),
      });
    }
    return { key: excess.messages >= byBytes ? 'maxMessages' : 'maxBytes', ...counts, isConditional: false };
  }

  *#trimStream(queue: Queue, policy: DestinationPolicy, arriving: Readonly<MessageAmount>): Steps<KeyLoss> {
    const { list, bytes } = queue;
    const { replica, time } = this.#broker;
    const newer = findFirstNewer(replica.state.messages.streams, queue, policy, time.now());
    const amount = { messages: list.length + arriving.messages, bytes: bytes + arriving.bytes };
    const kept = Math.min(
      newer === Infinity ? 0 : list.countFrom(newer),
      policy.retain || Infinity,
      Math.floor(((policy.retainBytes || Infinity) * amount.messages) / amount.bytes),
    );
    let key: QueueLoss['key'] = 'retain';
    const fates = function* (): Generator<Fate, void> {
      for (key of findStreamExcess(queue, policy, newer, amount)) yield 'destroyed';
    };
    const { destroyed } = yield* this.#tally(fates(), amount.messages - kept);
    return destroys(key, destroyed, false);
  }

  /** Infinity: the queue is in use, or no shorter `deleteIdle` applies to it. */
  #idleLeftMs(queue: Queue, old: DestinationPolicy, fresh: DestinationPolicy): number {
    const { replica, master, time } = this.#broker;
    const { declarations } = replica.state;
    const binding = declarations.bindingOf(queue.name);
    if (binding === undefined) {
      const limitMs = idleLimitMs(queue, fresh);
      if (limitMs >= (declarations.keeps(queue.name) ? Infinity : idleLimitMs(queue, old))) return Infinity;
      // A declaration keeps a queue from being deleted as idle. The collectors of the old policies end with those
      // policies, so only a consumer's declaration or a collector of the new policies counts here.
      if (declarations.get(queue.name) !== undefined || this.#willCollect(queue.name)) return Infinity;
      return limitMs - (master?.idleQueues.idleMs(queue) ?? 0);
    }
    const { deleteIdle } = fresh;
    if (deleteIdle >= old.deleteIdle || endsWithConsumers(queue.name)) return Infinity;
    return (master?.idleBindings.deletionTimeMs(binding, deleteIdle) ?? binding.usedMs + deleteIdle) - time.now();
  }

  /** A message keeps the expiry that it got when it was sent. The policy decides what happens then. */
  *#expire({ name, list }: Queue, old: DestinationPolicy, fresh: DestinationPolicy): Steps<readonly KeyLoss[]> {
    const [before, after] = [old, fresh].map((one) => (hasDeadLetterQueue(one, name) ? one.expired : 'discard'));
    const keepsAsMany = before === after || after === 'dead-letter';
    const endsNonPersistent = old.deadLetterNonPersistent && !fresh.deadLetterNonPersistent;
    if (before === 'discard' || (keepsAsMany && !endsNonPersistent)) return [];
    const isKept = (expired: string | undefined, policy: DestinationPolicy): boolean =>
      expired === 'dead-letter' ? !dropsNonPersistent(list, policy) : expired === 'asked' && list.found.isPersistent;
    const counts = yield* this.#count(list, () =>
      list.expiresAtMs !== 0 && isKept(before, old) && !isKept(after, fresh) ? 'destroyed' : null,
    );
    return [{ key: 'expired', ...counts, isConditional: true }];
  }

  /** Counts the messages that have failed before, and whose next failure becomes their last. */
  *#redeliver({ list }: Queue, old: DestinationPolicy, fresh: DestinationPolicy): Steps<readonly KeyLoss[]> {
    if (fresh.maxDeliveries >= old.maxDeliveries) return [];
    const counts = yield* this.#count(list, () => {
      const isDestroyed = lacksDeadLetter(list, fresh);
      const count = list.count - (isDestroyed ? list.found.lostConnections : 0);
      if (count === 0 || list.deadLetter !== null || count + 1 < fresh.maxDeliveries || count + 1 >= old.maxDeliveries)
        return null;
      return isDestroyed ? 'destroyed' : 'deadLettered';
    });
    return [{ key: 'maxDeliveries', ...counts, isConditional: true }];
  }

  /** Calls `fateOfFound` for each message, oldest first. */
  #count(list: QueueMessages, fateOfFound: () => Fate): Steps<Counts> {
    const fates = function* (): Generator<Fate, void> {
      for (let from = 0; list.findFrom(from);) {
        from = list.position + 1;
        yield fateOfFound();
      }
    };
    return this.#tally(fates(), list.length);
  }

  /** Counts the fates. `expected`: about how many fates there are, to extrapolate from a sample. */
  *#tally(fates: Iterable<Fate>, expected: number): Steps<Counts> {
    const counts = { destroyed: 0, deadLettered: 0 };
    let seen = 0;
    for (const fate of fates) {
      if (++this.#examined > examinedMax && seen >= sampleSize) {
        this.isEstimate = true;
        const scale = (count: number): number => Math.round(count * Math.max(1, expected / seen));
        return { destroyed: scale(counts.destroyed), deadLettered: scale(counts.deadLettered) };
      }
      if (fate !== null) counts[fate]++;
      if (++seen % 256 === 0) yield 256;
    }
    yield sampleSize;
    return counts;
  }
}
