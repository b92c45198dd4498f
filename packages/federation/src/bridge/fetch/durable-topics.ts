import { DestinationPattern, hasWildcard } from '@lockstep/core';

import type { BridgedMessage, BridgeObstacle, DurableSubscription, RemoteDelivery } from '../bridge-types.ts';
import { coversName, removeCovered } from '../local-demand-view.ts';

/** Each durable subscription needs a connection, and ActiveMQ accepts 1,000 by default. */
const subscriptionsMax = 200;

/** Begins the name of each durable subscription that this link makes. Ids of brokers and links have no `~`. */
export function durableNamePrefix(broker: string, link: string): string {
  return `lockstep~${broker}~${link}~`;
}

/** Values of `takesOverAtMs`: for a subscription from before the link came up, and for one that lacks its receipt. */
const alreadyTakenOver = -Infinity;
const notConfirmed = Infinity;

interface Durable extends DurableSubscription {
  /** The parsed `topic`; undefined: `topic` has no wildcard. */
  readonly pattern: DestinationPattern | undefined;
  /** From this time on, the messages of `topic` are taken from this subscription, and not from non-durable ones. */
  takesOverAtMs: number;
  /** Why the remote broker has refused the last SUBSCRIBE; null: it has not. */
  refusal: string | null;
}

export interface DurableTopicsOptions {
  /** The subscriptions that the replicated log has, the oldest first. */
  readonly recorded: readonly DurableSubscription[];
  /** How long a non-durable subscription continues beside the durable one that replaces it. */
  readonly overlapMs: number;
}

/**
 * Decides which durable subscriptions a link has at another product, and which subscription delivers each topic. A
 * durable subscription collects messages while the link is down. An *ordinary* subscription is one that is not durable.
 *
 * A durable subscription comes about in four steps:
 *
 * 1. `plan` returns its topic, and the caller writes a record to the replicated log.
 * 2. `setRecorded` reports the committed record. The caller finds it in `subscriptions`, and sends the SUBSCRIBE.
 * 3. `handleConfirmed` reports the receipt.
 * 4. After `overlapMs`, it takes over from the topic's ordinary subscription.
 *
 * Two subscriptions can cover the same topic, and would then deliver each message twice. Recent message ids cannot
 * reveal all these duplicates, because one subscription can be far behind the other. So each topic has one *owner*: the
 * oldest durable subscription that covers it and is not refused. The other subscriptions drop the topic's messages.
 * For example, /topic/a.b has a subscription, and /topic/a.> is added. The first remains the owner of /topic/a.b.
 *
 * The exception is *copies*. If one message is sent to both /topic/a.x and /topic/a.y, ActiveMQ gives a durable
 * subscription to /topic/a.> only one of the two copies. So ordinary subscriptions continue beside a durable pattern,
 * and do not drop copies.
 */
export class DurableTopics {
  readonly #options: DurableTopicsOptions;
  /** The subscriptions that have a committed record, by topic, the oldest first. `plan` removes the useless ones. */
  #durables = new Map<string, Durable>();
  /** The last result of `plan`. It can have topics whose records are not committed yet. */
  #planned: readonly string[] = [];
  /** The wanted topics that exceed `subscriptionsMax`. */
  #excess: readonly string[] = [];

  constructor(options: DurableTopicsOptions) {
    this.#options = options;
    for (const one of options.recorded) this.#durables.set(one.topic, createDurable(one, alreadyTakenOver));
  }

  /** The durable subscriptions that the caller should have at the remote broker now, the oldest first. */
  get subscriptions(): readonly DurableSubscription[] {
    return [...this.#durables.values()];
  }

  /** When the next durable subscription takes over; Infinity: none is about to. */
  nextMs(nowMs: number): number {
    return Math.min(...[...this.#durables.values()].map((one) => one.takesOverAtMs).filter((ms) => ms > nowMs));
  }

  /** Tells operators which topics lack a durable subscription. The first of `#excess` stands for all of them. */
  get obstacles(): readonly BridgeObstacle[] {
    const refused = [...this.#durables.values()].flatMap(({ topic, refusal }) =>
      refusal === null ? [] : [{ destination: topic, cause: refusal }],
    );
    const cause = `a link has at most ${subscriptionsMax}, and ${this.#excess.length} more are wanted`;
    const excess = this.#excess.slice(0, 1).map((destination) => ({ destination, cause }));
    return [...refused, ...excess].map((one) => ({ ...one, kind: 'not-durable' }));
  }

  isRefused(topic: string): boolean {
    return (this.#durables.get(topic)?.refusal ?? null) !== null;
  }

  /** Takes the committed records. They may include useless subscriptions, so call `plan` afterwards. */
  setRecorded(recorded: readonly DurableSubscription[]): void {
    const before = this.#durables;
    this.#durables = new Map();
    for (const one of recorded) {
      const known = before.get(one.topic);
      this.#durables.set(one.topic, known?.name === one.name ? known : createDurable(one, notConfirmed));
    }
  }

  /**
   * Returns the topics and patterns that need a durable subscription. `wanted`: those that durable subscribers here
   * want. `mayStay`: whether an existing subscription is still of use. A useful one stays even if a newer pattern
   * covers its topic, because its backlog has messages that the pattern's subscription has dropped.
   */
  plan(wanted: readonly string[], mayStay: (topic: string) => boolean): readonly string[] {
    for (const topic of this.#durables.keys()) if (!mayStay(topic)) this.#durables.delete(topic);
    const kept = [...this.#durables.keys()];
    const added = removeCovered(wanted).filter((one) => !kept.some((topic) => coversName(topic, one)));
    const all = [...kept, ...added];
    this.#planned = all.slice(0, subscriptionsMax);
    this.#excess = all.slice(subscriptionsMax);
    return this.#planned;
  }

  /** Whether the topic or pattern needs an ordinary subscription. `hasOrdinary`: it has one now. */
  needsOrdinary(topic: string, hasOrdinary: boolean, nowMs: number): boolean {
    const owner = this.#ownerOf(topic);
    // A durable pattern misses copies, which the ordinary subscription brings.
    if (owner?.pattern !== undefined) return true;
    // An existing ordinary subscription continues until an owner has taken over.
    if (hasOrdinary) return owner === undefined || nowMs < owner.takesOverAtMs;
    if (owner !== undefined) return false;
    // Whether or not a pattern gets an owner, it needs an ordinary subscription.
    if (hasWildcard(topic)) return true;
    // A new ordinary subscription is not worth making if the durable one is about to follow.
    const awaitsRecord = this.#planned.includes(topic) && !this.#durables.has(topic);
    return !awaitsRecord;
  }

  /**
   * Whether to drop the message, because the topic's owner brings it too. `durableName`: the durable subscription that
   * has delivered the message; undefined: an ordinary one has.
   */
  isOwnedByOther(delivery: RemoteDelivery<BridgedMessage>, durableName: string | undefined, nowMs: number): boolean {
    const owner = this.#ownerOf(delivery.message.destination);
    if (owner === undefined) return false;
    if (durableName !== undefined) return owner.name !== durableName;
    const ownerMayMissCopy = owner.pattern !== undefined && delivery.isCopy === true;
    return nowMs >= owner.takesOverAtMs && !ownerMayMissCopy;
  }

  /** The SUBSCRIBE of the topic's durable subscription has its receipt. */
  handleConfirmed(topic: string, nowMs: number): void {
    const durable = this.#durables.get(topic);
    if (durable === undefined) return;
    durable.refusal = null;
    durable.takesOverAtMs = Math.min(durable.takesOverAtMs, nowMs + this.#options.overlapMs);
  }

  /** The subscription owns no topic until a later SUBSCRIBE is confirmed. */
  handleRefused(topic: string, reason: string): void {
    const durable = this.#durables.get(topic);
    if (durable === undefined) return;
    durable.refusal = reason;
    durable.takesOverAtMs = notConfirmed;
  }

  #ownerOf(topic: string): Durable | undefined {
    for (const durable of this.#durables.values())
      if (durable.refusal === null && (durable.topic === topic || durable.pattern?.covers(topic) === true))
        return durable;
    return undefined;
  }
}

function createDurable({ name, topic }: DurableSubscription, takesOverAtMs: number): Durable {
  const pattern = hasWildcard(topic) ? DestinationPattern.parse(topic) : undefined;
  return { name, topic, pattern, takesOverAtMs, refusal: null };
}
