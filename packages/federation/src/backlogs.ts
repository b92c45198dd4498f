/*
 * Counts and reroutes a *backlog*: the topic messages for a broker that can't be reached. They are in two places:
 *
 * - Most wait in that broker's *forward queue*.
 * - Some were *bound* to a link before it went down: they have left the queue, and wait for that link's answer.
 *
 * *Rerouting* puts the bound ones back into their forward queues, so that another link can take them. They stay bound
 * as well, because the first link may have delivered them. For example, Nice's link to Lyon breaks with 50 bound
 * messages. Nice also reaches Lyon through Paris, so `canReroute` is true. Lyon drops those that it gets twice.
 */
import type { BoundCopy, InterestGroup, LocalBroker } from '@lockstep/core';
import { defaultHost, hostOf } from '@lockstep/kernel';

import type { NetworkDemand } from './demand/network-demand.ts';
import type { MessageRouter } from './routing/message-router.ts';
import { forwardQueueIn } from './routing/replaced-brokers.ts';

/**
 * What this broker keeps for another one: messages of topics, and replies to temporary destinations. Brokers in
 * different virtual hosts may have the same id, and each has its own backlog.
 */
export interface RemoteBacklog {
  readonly broker: string;
  /** The virtual host here; absent: the default one. */
  readonly localHost?: string;
  /** The number of topics and patterns whose messages are kept however long the broker is away. */
  readonly durableSubscriptions: number;
  /** The messages in the broker's forward queues. Those that are bound to a link do not count. */
  readonly messages: number;
  readonly bytes: number;
  /** An unrelated cluster is connected in the broker's place, and does not get these messages. */
  readonly isReplaced?: boolean;
}

type GrowingBacklog = { -readonly [Key in keyof RemoteBacklog]: RemoteBacklog[Key] };
type BrokerInHost = Pick<InterestGroup, 'broker' | 'host'>;

/**
 * Lists the backlog of each broker that is away or replaced. A broker is *away* in a virtual host if no link of that
 * host leads to it. It is *replaced* if an unrelated cluster has connected under its id. The messages for the former
 * cluster are then kept back, and `forwards.kept` lists their queue.
 */
export function awayBacklogs(local: LocalBroker, demand: NetworkDemand): readonly RemoteBacklog[] {
  const byQueue = new Map<string, GrowingBacklog>();
  const hasBacklog = ({ broker, host }: BrokerInHost): boolean =>
    !demand.isReached(host, broker) || local.forwards.kept.has(forwardQueueIn(host, broker));
  const backlogOf = ({ broker, host }: BrokerInHost): GrowingBacklog =>
    byQueue.getOrInsertComputed(forwardQueueIn(host, broker), () => {
      // A broker that has a backlog although it is reached must be a replaced one.
      const isReplaced = demand.isReached(host, broker);
      return { ...emptyBacklog(broker, host), ...(isReplaced && { isReplaced }) };
    });
  for (const queue of local.forwards.queues().filter(hasBacklog)) {
    const backlog = backlogOf(queue);
    backlog.messages += queue.messages;
    backlog.bytes += queue.bytes;
  }
  // An *interest* is the log's note that a broker wants a topic. A group has all interests of one broker.
  for (const group of local.state.interests.groups().filter(hasBacklog)) {
    const subscriptions = countDurable(group);
    if (subscriptions > 0) backlogOf(group).durableSubscriptions += subscriptions;
  }
  return [...byQueue.values()];
}

export function emptyBacklog(broker: string, host: string): RemoteBacklog {
  return { broker, ...(host !== defaultHost && { localHost: host }), durableSubscriptions: 0, messages: 0, bytes: 0 };
}

/** Counts the topics and patterns for which a broker has durable subscriptions. */
export function countDurable({ byDestination }: InterestGroup): number {
  let count = 0;
  for (const { durable } of byDestination.values()) if (durable) count++;
  return count;
}

/**
 * Returns the topic copies that are bound to the link, and have not taken another route. A *copy* is one topic message
 * on a link, for the brokers in its `to`. The link's *series* numbers the bound messages: those up to `settled` have
 * their answers, and those up to `reroutedUpTo` are rerouted.
 */
function* reroutableCopies(local: LocalBroker, link: string): Iterable<NonNullable<BoundCopy['forward']>> {
  const bound = local.state.bound.get(link);
  if (bound === undefined) return;
  const { series, reroutedUpTo } = bound;
  for (let number = Math.max(series.settled, reroutedUpTo) + 1; number <= series.last; number++) {
    const { forward } = series.at(number)!;
    if (forward !== null) yield forward;
  }
}

/** The brokers to which the copies of a series are addressed. `last`: the last number that was examined. */
interface Addressees {
  readonly last: number;
  readonly hostsByBroker: ReadonlyMap<string, string>;
}

/** A cache for `reachesAddressee`, by the link's `BoundSeries`. */
const addresseesBySeries = new WeakMap<object, Addressees>();

/**
 * A quick test for `canReroute`: whether any broker that the link's copies are for can be reached. Usually none can,
 * because a broken link is the only way to them. A cache then saves reading thousands of copies in each turn.
 *
 * The cache is renewed only when the series gets a new number. It may therefore name brokers whose copies are settled
 * or rerouted by now, so true means only that `canReroute` must look at the copies.
 */
function reachesAddressee(local: LocalBroker, demand: NetworkDemand, link: string): boolean {
  const series = local.state.seriesOf(link);
  if (series === null) return false;
  if (addresseesBySeries.get(series)?.last !== series.last) {
    const hostsByBroker = new Map<string, string>();
    for (const { topic, to } of reroutableCopies(local, link))
      for (const [broker] of to) hostsByBroker.set(broker, hostOf(topic));
    addresseesBySeries.set(series, { last: series.last, hostsByBroker });
  }
  for (const [broker, host] of addresseesBySeries.get(series)!.hostsByBroker)
    if (demand.findAnyRoute(host, broker) !== undefined) return true;
  return false;
}

/**
 * Whether another link could now take a topic message that is bound to this one. Each turn asks this for each link that
 * is down. The other link must have a free *window*, its limit on unconfirmed messages. Only the first copy for each
 * topic and broker is tried.
 */
export function canReroute(local: LocalBroker, demand: NetworkDemand, router: MessageRouter, link: string): boolean {
  if (!reachesAddressee(local, demand, link)) return false;
  const nowMs = local.now();
  const checked = new Set<string>();
  for (const { topic: destination, path, size: bytes, to } of reroutableCopies(local, link))
    for (const [broker] of to) {
      if (checked.has(`${destination} ${broker}`)) continue;
      checked.add(`${destination} ${broker}`);
      const other = router.linkTo({ destination, path, bytes }, broker);
      if (other !== undefined && other.freeWindow(nowMs) > 0) return true;
    }
  return false;
}

/**
 * Reroutes each link that is down and has copies for that broker. `isOpen` tells whether a link is up. Returns false if
 * the log accepts no proposal now.
 */
export function rerouteCopiesFor(
  local: LocalBroker,
  broker: string,
  host: string,
  isOpen: (link: string) => boolean,
): boolean {
  for (const [link, { series }] of local.state.bound) {
    if (isOpen(link)) continue;
    const hasCopies = [...reroutableCopies(local, link)].some(
      ({ topic, to }) => hostOf(topic) === host && to.some(([one]) => one === broker),
    );
    if (hasCopies && !local.propose({ type: 'reroute', series: series.id })) return false;
  }
  return true;
}
