// The messages that wait for unreachable brokers, or are bound to links that are down.
import { forwardQueueName, hostOf } from '@lockstep/kernel';

import type { LinkPort, RemoteBacklog } from '../../links/link-port.ts';
import type { InterestGroup } from '../../links/remote-interests.ts';
import type { BoundCopy } from '../../state/links/replicated-link-state.ts';
import type { NetworkDemand } from './demand/network-demand.ts';
import type { MessageRouter } from './routing/message-router.ts';
import { forwardQueueIn } from './routing/replaced-brokers.ts';

/**
 * Lists the backlog of each broker that is away. A broker is away in a virtual host if no route of that host leads to
 * it, or if an unrelated cluster has connected there under its id.
 */
export function awayBacklogs(port: LinkPort, demand: NetworkDemand): readonly RemoteBacklog[] {
  const found = new Map<string, RemoteBacklog>();
  const isAway = ({ broker, host }: { broker: string; host: string }): boolean =>
    !demand.isReached(host, broker) || port.forwards.kept.has(forwardQueueIn(host, broker));
  const add = (broker: string, host: string, subscriptions: number, messages: number, bytes: number): void => {
    const isReached = demand.isReached(host, broker);
    const sum = found.get(broker) ?? { broker, durableSubscriptions: 0, messages: 0, bytes: 0 };
    const durableSubscriptions = sum.durableSubscriptions + subscriptions;
    const amounts = { durableSubscriptions, messages: sum.messages + messages, bytes: sum.bytes + bytes };
    found.set(broker, { ...sum, ...amounts, ...(isReached && { isReplaced: true }) });
  };
  for (const { broker, host, messages, bytes } of port.forwards.queues().filter(isAway))
    add(broker, host, 0, messages, bytes);
  for (const group of port.state.interests().filter(isAway)) {
    const subscriptions = countDurable(group);
    if (subscriptions > 0) add(group.broker, group.host, subscriptions, 0, 0);
  }
  return [...found.values()];
}

export function countDurable({ byDestination }: InterestGroup): number {
  let count = 0;
  for (const { durable } of byDestination.values()) if (durable) count++;
  return count;
}

/** Returns the topic copies that are bound to the link, and have not taken another route. */
function* reroutableCopies(port: LinkPort, link: string): Iterable<NonNullable<BoundCopy['forward']>> {
  const series = port.state.bound(link);
  if (series === null) return;
  for (let number = Math.max(series.settled, port.state.reroutedUpTo(link)) + 1; number <= series.last; number++) {
    const { forward } = series.at(number)!;
    if (forward !== null) yield forward;
  }
}

/** The brokers to which the copies of a series are addressed. `last`: the last number that was examined. */
interface Addressees {
  readonly last: number;
  readonly hostsByBroker: ReadonlyMap<string, string>;
}

const addresseesBySeries = new WeakMap<object, Addressees>();

/**
 * False if no broker that the link's copies are for has a route. That is the usual case for a branch that is away, and
 * the answer then takes no look at the thousands of copies that its link may hold.
 */
function reachesAddressee(port: LinkPort, demand: NetworkDemand, link: string): boolean {
  const series = port.state.bound(link);
  if (series === null) return false;
  if (addresseesBySeries.get(series)?.last !== series.last) {
    const hostsByBroker = new Map<string, string>();
    for (const { topic, to } of reroutableCopies(port, link))
      for (const [broker] of to) hostsByBroker.set(broker, hostOf(topic));
    addresseesBySeries.set(series, { last: series.last, hostsByBroker });
  }
  for (const [broker, host] of addresseesBySeries.get(series)!.hostsByBroker)
    if (demand.findAnyRoute(host, broker) !== undefined) return true;
  return false;
}

/** See `LinkStore.canReroute`. Each turn asks this for each link that is down. */
export function canReroute(port: LinkPort, demand: NetworkDemand, router: MessageRouter, link: string): boolean {
  if (!reachesAddressee(port, demand, link)) return false;
  const nowMs = port.now();
  const checked = new Set<string>();
  for (const { topic: destination, path, size: bytes, to } of reroutableCopies(port, link))
    for (const [broker] of to) {
      if (checked.has(`${destination} ${broker}`)) continue;
      checked.add(`${destination} ${broker}`);
      const other = router.linkTo({ destination, path, arrivedMs: -Infinity, bytes }, broker);
      if (other !== undefined && other.freeWindow(nowMs) > 0) return true;
    }
  return false;
}

/** Purges the broker's forward queues in some virtual hosts, with the messages that are in flight to them. */
export function purgeBacklog(
  port: LinkPort,
  broker: string,
  hasHost: (host: string) => boolean,
  isOpen: (link: string) => boolean,
): void {
  const queues = new Set<string>();
  for (const one of port.state.interests()) if (one.broker === broker) queues.add(forwardQueueIn(one.host, broker));
  for (const one of port.forwards.queues()) if (one.broker === broker) queues.add(one.name);
  // The copies on links that are down return to the queues. Rerouting also leaves them bound to their links, until
  // `release` deletes them.
  for (const link of [...port.state.boundLinks()].filter((one) => !isOpen(one))) {
    const copy = [...reroutableCopies(port, link)].find(({ to }) => to.some(([one]) => one === broker));
    if (copy !== undefined && port.propose({ type: 'reroute', series: port.state.bound(link)!.id }))
      queues.add(forwardQueueName(copy.topic, broker));
  }
  for (const queue of queues) if (hasHost(hostOf(queue))) port.forwards.purge(queue);
}
