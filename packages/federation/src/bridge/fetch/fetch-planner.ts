import { DestinationPattern } from '@lockstep/core';

import { isTopicDemand } from '../../demand/demand-route.ts';
import type { BridgeOptions } from '../bridge-options.ts';
import type { BridgeAction } from '../bridge-types.ts';
import { removeCovered } from '../local-demand-view.ts';
import type { LocalDemandView } from '../local-demand-view.ts';
import type { DurableTopics } from './durable-topics.ts';
import type { WantedSubscription } from './remote-subscriptions.ts';

/** By destination or pattern. */
type Plan = ReadonlyMap<string, WantedSubscription>;

/**
 * Works out which subscriptions a bridge needs at the remote broker, from the link's settings and the *demand*: the
 * destinations that the consumers of this broker, and of those behind it, want.
 *
 * For example, a worker here takes /queue/jobs, and a durable subscriber /topic/news. The queue gets an *ordinary*
 * (non-durable) subscription. The topic needs a durable one, which must first be recorded in the replicated log. So
 * `planDurable` asks for that record, and lists the subscription once the record is committed.
 *
 * Invariant: no durable subscription is given up before the link has announced all demand.
 */
export class FetchPlanner<M> {
  readonly #options: BridgeOptions<M>;
  readonly #localDemand: LocalDemandView;
  /** Knows the recorded subscriptions, and which topics they serve. */
  readonly #durableTopics: DurableTopics;
  /** The names and patterns of the queues for which `stopConverting` was called. */
  readonly #unconverted = new Set<string>();
  /** The names and patterns in the last result of `planOrdinary`. */
  #ordinaryNames: ReadonlySet<string> = new Set();
  /** The topics of the last action `keepTopics`, as one text; null: the next plan must send that action. */
  #keptTopics: string | null = null;

  constructor(options: BridgeOptions<M>, localDemand: LocalDemandView, durableTopics: DurableTopics) {
    this.#options = options;
    this.#localDemand = localDemand;
    this.#durableTopics = durableTopics;
  }

  /** Later subscriptions to the queue or pattern do not ask for map and object messages as JSON. */
  stopConverting(name: string): void {
    this.#unconverted.add(name);
  }

  hasStoppedConverting(name: string): boolean {
    return this.#unconverted.has(name);
  }

  /** Makes the next `planDurable` send `keepTopics` even if its topics are the same. */
  repeatKeepTopics(): void {
    this.#keptTopics = null;
  }

  /**
   * Asks for the records of the needed durable subscriptions (`keepTopics`), and returns those that have their record.
   * Null: the demand is unknown, so all durable subscriptions would seem to be needless.
   */
  planDurable(out: BridgeAction<M>[]): Plan | null {
    const { fetches, prefetch, dialect, exchanges } = this.#options;
    if (fetches && !this.#localDemand.isComplete) return null;
    // STOMP cannot delete a durable subscription to an exchange.
    const canKeep = (topic: string): boolean =>
      dialect.hasDurableSubscriptions && isTopicDemand(topic) && !exchanges.includes(topic);
    const wanted = this.#namesFor(this.#localDemand.durableTopics).filter(canKeep);
    // An existing subscription stays while the topic has any subscriber here, even a non-durable one, which would
    // otherwise miss the backlog. `creditFor` is above 0 if there is one, and `#namesFor` applies the link's settings.
    const mayStay = (topic: string): boolean =>
      canKeep(topic) && this.#localDemand.creditFor(topic) > 0 && this.#namesFor([topic]).includes(topic);
    const topics = this.#durableTopics.plan(wanted, mayStay);
    const text = JSON.stringify(topics);
    if (text !== this.#keptTopics) out.push({ type: 'keepTopics', topics });
    this.#keptTopics = text;
    const plan = new Map<string, WantedSubscription>();
    for (const { name, topic } of this.#durableTopics.subscriptions)
      plan.set(topic, { selector: null, prefetch, isShared: false, converts: false, durableName: name });
    return plan;
  }

  /**
   * Returns the subscriptions that are not durable. Call `planDurable` first. A queue's prefetch does not exceed what
   * its consumers take at a time. The queues of `drains` are fetched completely, whatever the consumers want.
   */
  planOrdinary(nowMs: number): Plan {
    const { prefetch, dialect, drains, reportsConsumers } = this.#options;
    const plan = new Map<string, WantedSubscription>();
    const names = this.#namesFor([...this.#localDemand.destinations]);
    // Only an ActiveMQ reports its consumers. It gets patterns, and a name within a pattern needs no subscription of
    // its own. It may get thousands of subscriptions, so they share connections.
    for (const name of reportsConsumers ? removeCovered(names) : names) {
      const isTopic = isTopicDemand(name);
      if (isTopic && !this.#durableTopics.needsOrdinary(name, this.#ordinaryNames.has(name), nowMs)) continue;
      const credit = isTopic ? Infinity : this.#localDemand.creditFor(name);
      plan.set(name, {
        selector: dialect.maySendSelector ? this.#localDemand.selectorFor(name) : null,
        prefetch: Math.max(1, Math.min(prefetch, credit)),
        isShared: reportsConsumers,
        converts: this.#converts(name),
      });
    }
    for (const name of drains)
      plan.set(name, { selector: null, prefetch, isShared: false, converts: this.#converts(name) });
    this.#ordinaryNames = new Set(plan.keys());
    return plan;
  }

  /**
   * Whether to ask for map and object messages as JSON. ActiveMQ needs the library XStream both for that and to report
   * its consumers, so a broker that reports can convert.
   */
  #converts(name: string): boolean {
    return this.#options.reportsConsumers && !isTopicDemand(name) && !this.#unconverted.has(name);
  }

  /**
   * The names and patterns to subscribe to for this demand. If the remote broker reports its consumers, these are the
   * parts of the demand that the link's filter admits. Otherwise they are the destinations that the link's
   * configuration lists, as far as the demand overlaps them.
   */
  #namesFor(demand: readonly string[]): readonly string[] {
    const { fetches, listed, filter, reportsConsumers } = this.#options;
    if (!fetches) return [];
    if (reportsConsumers) return demand.flatMap((name) => filter.passingParts(name));
    const patterns = demand.map((name) => DestinationPattern.parse(name));
    return listed.filter((name) => patterns.some((pattern) => pattern?.overlaps(name) === true));
  }
}
