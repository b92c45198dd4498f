import { DestinationPattern, hasWildcard } from '@lockstep/core';

import type { BridgedMessage, BridgeObstacle, DurableSubscription, RemoteDelivery } from '../bridge-types.ts';
import { coversName, removeCovered } from '../local-demand-view.ts';

/** Each durable subscription needs a connection, and ActiveMQ accepts 1,000 by default. */
const subscriptionsMax = 200;

/** Begins the name of each durable subscription that this link makes. Ids of brokers and links have no `~`. */
export function durableNamePrefix(broker: string, link: string): string {
  return `lockstep~${broker}~${link}~`;
}

interface Durable extends DurableSubscription {
  /** undefined: `topic` is a name. */
  readonly pattern: DestinationPattern | undefined;
  /** From then on, ordinary subscriptions leave its messages to it; Infinity: it is not confirmed yet. */
  servesFromMs: number;
  /** Why the remote broker has refused the last SUBSCRIBE; null: it has not. */
  refusal: string | null;
}

export interface DurableTopicsOptions {
  /** The subscriptions that the log has, the oldest first. */
  readonly recorded: readonly DurableSubscription[];
  /** How long an ordinary subscription continues beside the durable one that replaces it. */
  readonly overlapMs: number;
}

/**
 * The durable subscriptions by which a link gets the topic messages that another product receives while the link is
 * down. `plan` decides which ones are needed, the log records them, and the bridge makes those in `subscriptions`.
 *
 * Subscriptions can overlap, and one can be far behind another, so message ids cannot find all repetitions. Instead,
 * each topic has one *owner*: the oldest durable subscription that covers it and is not refused. All other
 * subscriptions drop the topic's messages. For example, /topic/a.b is kept, and /topic/a.> is added. The first
 * subscription remains the owner of /topic/a.b. It stays even when its own subscriber leaves, because its backlog has
 * messages that the second has dropped.
 *
 * A durable pattern at an ActiveMQ gets only one copy of a message that was sent to several of its topics. The ordinary
 * subscriptions therefore continue beside it, and bring such copies while the link is up.
 */
export class DurableTopics {
  readonly #options: DurableTopicsOptions;
  /** By topic, the oldest first. */
  #durables = new Map<string, Durable>();
  /** The last result of `plan`. It can have topics whose records are not committed yet. */
  #planned: readonly string[] = [];
  /** The wanted topics that exceed `subscriptionsMax`. */
  #excess: readonly string[] = [];

  constructor(options: DurableTopicsOptions) {
    this.#options = options;
    for (const one of options.recorded) this.#durables.set(one.topic, createDurable(one, -Infinity));
  }

  /** The subscriptions that are both recorded and planned, the oldest first. */
  get subscriptions(): readonly DurableSubscription[] {
    return [...this.#durables.values()];
  }

  /** When the next ordinary subscription can end; Infinity: none waits for that. */
  nextMs(nowMs: number): number {
    return Math.min(...[...this.#durables.values()].map((one) => one.servesFromMs).filter((ms) => ms > nowMs));
  }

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

  /** Call `plan` afterwards. */
  setRecorded(recorded: readonly DurableSubscription[]): void {
    const before = this.#durables;
    this.#durables = new Map();
    for (const one of recorded) {
      const known = before.get(one.topic);
      this.#durables.set(one.topic, known?.name === one.name ? known : createDurable(one, Infinity));
    }
  }

  /**
   * Returns the topics and patterns that need a subscription. `wanted`: the durable demand. `mayStay`: whether an
   * existing subscription is still of use.
   */
  plan(wanted: readonly string[], mayStay: (topic: string) => boolean): readonly string[] {
    for (const topic of this.#durables.keys()) if (!mayStay(topic)) this.#durables.delete(topic);
    const kept = [...this.#durables.keys()];
    const all = [...kept, ...removeCovered(wanted).filter((one) => !kept.some((topic) => coversName(topic, one)))];
    this.#planned = all.slice(0, subscriptionsMax);
    this.#excess = all.slice(subscriptionsMax);
    return this.#planned;
  }

  /**
   * Whether the topic or pattern needs an ordinary subscription. `hasOne`: it has one now, which continues until the
   * durable one serves.
   */
  needsOrdinary(topic: string, hasOne: boolean, nowMs: number): boolean {
    const owner = this.#ownerOf(topic);
    // A durable pattern misses copies, which the ordinary subscription brings.
    if (owner?.pattern !== undefined) return true;
    if (owner !== undefined) return hasOne && nowMs < owner.servesFromMs;
    // A name whose durable subscription only waits for its record gets no new ordinary one.
    const isComing = this.#planned.includes(topic) && !this.#durables.has(topic);
    return hasOne || !isComing || hasWildcard(topic);
  }

  /** Whether another subscription brings the message. `durableName`: that of the one that has delivered it. */
  isOwnedByOther(delivery: RemoteDelivery<BridgedMessage>, durableName: string | undefined, nowMs: number): boolean {
    const owner = this.#ownerOf(delivery.message.destination);
    if (owner === undefined) return false;
    if (durableName !== undefined) return owner.name !== durableName;
    return nowMs >= owner.servesFromMs && !(owner.pattern !== undefined && delivery.isCopy === true);
  }

  /** The SUBSCRIBE of the topic's durable subscription has its receipt. */
  handleConfirmed(topic: string, nowMs: number): void {
    const durable = this.#durables.get(topic);
    if (durable === undefined) return;
    durable.refusal = null;
    durable.servesFromMs = Math.min(durable.servesFromMs, nowMs + this.#options.overlapMs);
  }

  /** The subscription owns no topic until a later SUBSCRIBE is confirmed. */
  handleRefused(topic: string, reason: string): void {
    const durable = this.#durables.get(topic);
    if (durable === undefined) return;
    durable.refusal = reason;
    durable.servesFromMs = Infinity;
  }

  #ownerOf(topic: string): Durable | undefined {
    for (const durable of this.#durables.values())
      if (durable.refusal === null && (durable.topic === topic || durable.pattern?.covers(topic) === true))
        return durable;
    return undefined;
  }
}

function createDurable({ name, topic }: DurableSubscription, servesFromMs: number): Durable {
  const pattern = hasWildcard(topic) ? DestinationPattern.parse(topic) : undefined;
  return { name, topic, pattern, servesFromMs, refusal: null };
}
