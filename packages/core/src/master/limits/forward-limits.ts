import { bareName, forwardQueueName, hostOf } from '@lockstep/kernel';

import type { RemoteDemand } from '../links/queues/remote-demand.ts';
import type { DestinationPolicy } from '../../model/destination-policy.ts';
import { addAmount } from '../../model/destinations/queue-amounts.ts';
import type { QueueAmounts } from '../../model/destinations/queue-amounts.ts';
import type { BrokerOptions } from '../../model/options.ts';
import type { MessageTotals } from '../../model/status.ts';
import {
  forwardRecordHeapBytes,
  forwardWayHeapBytes,
  indexBytesOf,
  recordOverheadBytes,
} from '../../state/limits/costs.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';
import { quotaOf, capacityOf, costOfOwner, forwardShare, hostOwnerOf } from './quotas.ts';
import type { Owner, Resource } from './quotas.ts';
import { removesOldest } from './queue-limits.ts';
import type { QueueConsumers } from './queue-limits.ts';

/**
 * The *window* of a connected broker: what its forward queue may hold while all forward queues together exceed their
 * share.
 */
const window: MessageTotals = { messages: 4000, bytes: 4 * 1024 * 1024 };
/** All windows together take at most this part of each resource. */
const windowShare = 0.1;
/**
 * Messages in transit, which come from one broker and go on to another, fill only this part of a forward queue's limit.
 * The rest is for this broker's producers.
 */
const transitShare = 0.5;
/**
 * While the next broker refuses the messages of some topics, this share replaces `transitShare` for the topics that it
 * still accepts. It stays below the whole limit, because any of these topics may be refused next.
 */
const passingShare = 0.75;
/**
 * The next broker counts as stuck if it has stored none of a forward queue's messages for this long. The previous
 * broker's fifth retry of a refused message comes a little later than this.
 */
const stuckMs = 25_000;
/**
 * A previous broker that still has refused messages sends them again within this time. After a longer pause, a new
 * `Standstill` begins.
 */
const retryMsMax = 90_000;

const nothing: MessageTotals = { messages: 0, bytes: 0 };

/**
 * A period in which a forward queue has refused messages in transit, and the broker to which the queue leads has stored
 * none of the queue's messages.
 */
interface Standstill {
  /** How many messages had left the queue for that broker when the period began. Any other count ends the period. */
  readonly forwarded: number;
  readonly sinceMs: number;
  /** The time of the latest refusal. */
  refusedMs: number;
}

/**
 * The special rules of the limits for messages on their way to other brokers (ADR 0055). They have three purposes:
 *
 * - One broker's backlog must not stop the messages for another (`fitsWindows`).
 * - Two brokers that are full of messages for each other must not wait for each other (`allowanceOf`).
 * - A message in transit should stay at the previous broker rather than be dropped here (`refusesTransit`,
 *   `refusesQueued`).
 */
export class ForwardLimits {
  /** Null: the links are not open, so no broker is connected. */
  links: RemoteDemand | null = null;
  readonly #state: ReplicatedState;
  readonly #options: BrokerOptions;
  readonly #consumers: () => QueueConsumers;
  readonly #reserved: QueueAmounts;
  /** By forward queue. `#isStuck` begins and renews an entry, and a message in transit that fits removes it. */
  readonly #standstills = new Map<string, Standstill>();
  /** The messages that links were transferring at the position `applied`, by the forward queue that they came from. */
  #inTransfer: { readonly applied: number; readonly amounts: QueueAmounts } | null = null;

  /** `reserved`: the messages in flight in the log, by queue (`Reservations.passing`). */
  constructor(state: ReplicatedState, options: BrokerOptions, consumers: () => QueueConsumers, reserved: QueueAmounts) {
    this.#state = state;
    this.#options = options;
    this.#consumers = consumers;
    this.#reserved = reserved;
  }

  /**
   * Whether each of these forward queues stays within its window, and so may grow beyond the share of all forward
   * queues. Thanks to the windows, a message for one broker never waits for the backlog of another.
   */
  fitsWindows(added: QueueAmounts): boolean {
    for (const [queue, amount] of added) {
      if (this.links?.isReachable(bareName(queue), hostOf(queue)) !== true) return false;
      const held = this.countHeld(queue);
      const messages = held.messages + amount.messages;
      const storeBytes = held.bytes + amount.bytes + messages * recordOverheadBytes;
      const limit = this.#windowOf(hostOf(queue));
      // A single message always fits, or one that is larger than the window could never pass.
      if (messages > 1 && (messages > limit.messages || storeBytes > limit.bytes)) return false;
    }
    return true;
  }

  /**
   * Returns by how much received messages may exceed the quota of the broker or a host. After an upgrade, or with a
   * lower limit, the brokers at both ends of a link can be full of messages for each other. Without an allowance, each
   * would wait for the other to make room.
   */
  allowanceOf(owner: Owner, resource: Resource): number {
    const { costs } = this.#state;
    const own = costOfOwner(costs, { kind: 'forwards', within: hostOwnerOf(owner) })[resource];
    if (own === 0 || resource === 'heapBytes') return 0;
    const quota = quotaOf(this.#options, owner, resource, costOfOwner(costs, owner)[resource], costs.all);
    // `own` is what the forward queues take. Normally it stays within their share plus the windows, and there is no
    // allowance. Otherwise the allowance is the excess, but at most as much as the windows.
    const excess = own - (forwardShare + windowShare) * quota;
    return excess > 0 ? Math.min(excess, windowShare * quota) : 0;
  }

  /**
   * Whether to refuse a topic's message that is in transit through this broker, because the forward queue would miss it
   * or drop an older message for it. The previous broker then keeps the refused message. `QueueLimits` decides for a
   * queue with `rejectsTopics`.
   */
  refusesTransit(queue: string, topic: string, size: number): boolean {
    if (!this.#options.hasQueueLimits()) return false;
    const policy = this.#options.policyOf(queue);
    if (policy.rejectsTopics || (policy.maxMessages === Infinity && policy.maxBytes === Infinity)) return false;
    const held = this.countHeld(queue);
    // An empty queue takes any message. Above `transitShare`, a message is refused, with two exceptions: its topic can
    // pass the refused ones, or waiting would not help because the next broker is stuck.
    if (held.messages > 0 && exceeds(held, size, policy, transitShare)) {
      const passes = !exceeds(held, size, policy, passingShare) && this.#canOvertakeRefused(queue, topic);
      return !passes && !this.#isStuck(queue);
    }
    this.#standstills.delete(queue);
    return false;
  }

  /** Like `refusesTransit`, for a message of an ordinary queue that no local consumer would take at once. */
  refusesQueued(queue: string, size: number): boolean {
    const { links } = this;
    const policy = this.#options.policyOf(queue);
    if (links === null || !removesOldest(policy)) return false;
    const consumers = this.#consumers();
    const arriving = this.#reserved.get(queue) ?? nothing;
    if (!exceeds(sumOf(consumers.countForLimits(queue, policy), arriving), size, policy, 1)) return false;
    if (consumers.countTakenAtOnce(queue, size) > arriving.messages) return false;
    const remote = links.consumersFor(queue);
    // A refusal helps only if links will take the waiting messages and so make room. If the queue is idle although a
    // link has credit, that link has passed over the messages, and the queue would stay full.
    const isIdle = arriving.messages === 0 && !consumers.isDispatching(queue);
    return remote.length > 0 && !(isIdle && remote.some(({ link }) => links.hasCapacity(queue, link)));
  }

  /** Counts the messages that `refusesQueued` would let pass. More credit would only cause refusals and pauses. */
  countTransitRoom(queue: string): number {
    if (!this.#options.hasQueueLimits()) return Infinity;
    const policy = this.#options.policyOf(queue);
    if (!removesOldest(policy)) return Infinity;
    const space = policy.maxMessages - this.#consumers().countForLimits(queue, policy).messages;
    if (space > 0) return space;
    // The queue is full. If it would accept a message all the same, it gets credit for one at a time.
    return this.refusesQueued(queue, 0) ? 0 : 1;
  }

  /**
   * Counts the messages of a forward queue, including the messages that are proposed for the queue, and those in
   * transfer, which return to the queue if the next broker refuses them.
   */
  countHeld(name: string): MessageTotals {
    const queue = this.#state.queues.get(name);
    const waiting = { messages: queue?.list.length ?? 0, bytes: queue?.bytes ?? 0 };
    return sumOf(sumOf(waiting, this.#reserved.get(name)), this.#countInTransfer().get(name));
  }

  /**
   * Whether the next broker takes this topic while it refuses others. The refused messages stay in the forward queue,
   * so without extra room this topic would wait behind them.
   */
  #canOvertakeRefused(name: string, topic: string): boolean {
    return (
      this.#state.queues.get(name)?.paused === false && this.links?.canOvertakeRefused(topic, bareName(name)) === true
    );
  }

  /**
   * Whether the broker of this forward queue takes no messages. Messages in transit are then accepted and the queue's
   * `whenFull` applies. Otherwise the previous brokers would fill up instead.
   */
  #isStuck(queue: string): boolean {
    const { links } = this;
    const broker = bareName(queue);
    const host = hostOf(queue);
    // If the broker is unreachable, the previous brokers lose their routes to it too, and keep the messages for it in
    // their own forward queues.
    if (links?.isReachable(broker, host) !== true) return false;
    if (this.#state.queues.get(queue)?.paused === true) return true;
    const nowMs = this.#options.monotonicMs();
    const forwarded = this.#state.accounts.all.get(queue)?.left.forwarded ?? 0;
    const known = this.#standstills.get(queue);
    if (known?.forwarded !== forwarded || nowMs - known.refusedMs > retryMsMax) {
      this.#standstills.set(queue, { forwarded, sinceMs: nowMs, refusedMs: nowMs });
      return false;
    }
    known.refusedMs = nowMs;
    // A busy line is only slow, and will make room.
    return nowMs - known.sinceMs >= stuckMs && !links.isLinkBusy(broker, host);
  }

  /** Returns one broker's window, which is smaller than `window` if all windows would exceed `windowShare`. */
  #windowOf(host: string): MessageTotals {
    const options = this.#options;
    const part = windowShare / Math.max(1, this.#state.messages.directory.forwardQueues.size);
    const byIndex = capacityOf(options, 'indexBytes') / indexBytesOf(1, 0);
    const byHeap = capacityOf(options, 'heapBytes') / (forwardRecordHeapBytes + forwardWayHeapBytes);
    return {
      messages: Math.min(window.messages, part * byIndex, part * byHeap),
      bytes: Math.min(window.bytes, part * capacityOf(options, 'storeBytes'), part * options.hostBytesMax(host)),
    };
  }

  #countInTransfer(): QueueAmounts {
    const { applied, links } = this.#state;
    if (this.#inTransfer?.applied === applied) return this.#inTransfer.amounts;
    const amounts: QueueAmounts = new Map();
    for (const { series, reroutedUpTo } of links.bound.values()) {
      // All messages that are bound to one link belong to the same virtual host. The topic of any of them therefore
      // serves to build the names of the forward queues.
      const byBroker: QueueAmounts = new Map();
      let topic = '';
      for (let number = Math.max(series.settled, reroutedUpTo) + 1; number <= series.last; number++) {
        const { forward, size } = series.at(number)!;
        if (forward === null || forward.to.length === 0) continue;
        topic = forward.topic;
        for (const [broker] of forward.to) addAmount(byBroker, broker, 1, size);
      }
      for (const [broker, { messages, bytes }] of byBroker)
        addAmount(amounts, forwardQueueName(topic, broker), messages, bytes);
    }
    this.#inTransfer = { applied, amounts };
    return amounts;
  }
}

function sumOf(one: MessageTotals, other: MessageTotals = nothing): MessageTotals {
  return { messages: one.messages + other.messages, bytes: one.bytes + other.bytes };
}

/** Whether one more message of that size would exceed that part of the policy's limits. */
function exceeds(held: MessageTotals, size: number, policy: DestinationPolicy, part: number): boolean {
  return held.messages + 1 > part * policy.maxMessages || held.bytes + size > part * policy.maxBytes;
}
