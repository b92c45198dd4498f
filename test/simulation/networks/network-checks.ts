import { destroyingReasons } from '@lockstep/core';
import type { SimWorld } from '@lockstep/testkit';

import { findLost } from '../../history/delivery-rules.ts';
import type { HistoryEvent } from '../../history/history.ts';
import { copiesMax, mayBeLost, recordsOf } from '../../history/records.ts';
import { findMissed } from '../../history/topic-rules.ts';
import { retainedTopics } from '../features/policies.ts';
import { InvariantViolation } from '../invariants.ts';
import { findDifference } from '../run-seed.ts';
import type { stepper } from '../run-seed.ts';
import type { LinkWatch } from './link-watch.ts';
import type { NetworkHistory } from './network-history.ts';
import type { LinkPlan } from './network-scenario.ts';
import { queues } from './network-workload.ts';
import { coverageOf } from './receivers.ts';
import type { Receiver } from './receivers.ts';
import type { SimBroker } from './sim-broker.ts';

interface Goal {
  readonly invariant: string;
  /** Describes what is missing; null: the goal is reached. */
  readonly missing: () => string | null;
  readonly withinMs: number;
}

/** Runs a network until it reaches the goal. The invariant is broken if that takes too long. */
export function reachGoal(
  step: ReturnType<typeof stepper>,
  { simulation }: SimWorld,
  watch: LinkWatch,
  { invariant, missing, withinMs }: Goal,
): Promise<void> {
  const endMs = simulation.nowMs + withinMs;
  return step(() => {
    if (watch.violation !== null) throw watch.violation;
    const missingNow = missing();
    if (missingNow !== null && simulation.nowMs > endMs) throw new InvariantViolation(invariant, missingNow);
    return missingNow;
  }, Infinity);
}

/** Describes a broker that still has a message, lacks a link, or whose nodes differ; null if there is none. */
export function findStranded(brokers: readonly SimBroker[]): string | null {
  for (const { id, isOffline, isLinked, cluster, master } of brokers) {
    if (isOffline) return `${id} is offline`;
    const difference = findDifference(cluster);
    if (difference !== null) return `${id}: ${difference}`;
    if (master === null || !isLinked) return `a link of ${id} is down`;
    const { state, linkRecovery } = master.broker.replica;
    for (const { destination, forLinks } of linkRecovery.topicMessages())
      return `${id} still has a message of ${destination} for ${forLinks!.join(' ')}`;
    for (const [link, { series }] of state.links.bound)
      if (series.size > 0) return `${id} still has ${series.size} messages that are bound to ${link}`;
  }
  return null;
}

/** The confirmed messages that a queue or a subscription has not delivered. Each line begins with the id. */
export function listLosses(events: readonly HistoryEvent[]): readonly string[] {
  const records = recordsOf(events);
  return [...findLost(records), ...findMissed(records)];
}

/** Checks that no repair has lost more messages than its report said. */
export function checkRepairReports({ events, repairs }: NetworkHistory): void {
  if (repairs.length === 0) return;
  const unexcused = events.map((event) =>
    event.type === 'excused' && event.excuse === 'destroyed' ? { ...event, excuse: 'returned' as const } : event,
  );
  const lost = new Set(listLosses(unexcused).map((line) => line.split(' ')[0]!));
  for (const { destroyed, reportedMax } of repairs)
    for (const id of [...destroyed].filter((one) => lost.has(one)).slice(0, reportedMax)) lost.delete(id);
  if (lost.size > 0) throw new InvariantViolation('a repair reports its losses', [...lost].join(', '));
}

/** Describes a broker that does not know exactly the demand of all others; null if there is none. */
export function findWrongDemand(brokers: readonly SimBroker[], receivers: readonly Receiver[]): string | null {
  const listOf = (items: readonly string[]): string => [...new Set(items)].toSorted().join(', ');
  for (const { id, master } of brokers) {
    if (master === null) return `${id} has no master`;
    const remote = receivers.filter(({ broker, hasLeft }) => broker !== id && !hasLeft);
    const expected = remote.flatMap(({ broker, destination }) => {
      const names = destination.startsWith('/topic/') ? [destination] : queues.filter(coverageOf(destination));
      return names.map((name) => `${name} at ${broker}`);
    });
    for (const other of brokers)
      if (other.id !== id) expected.push(...retainedTopics.map((topic) => `${topic} at ${other.id}`));
    const { nodeLinks } = master.services;
    const interests = [...master.broker.replica.state.links.interests.all()];
    const known = [
      ...queues.flatMap((queue) => nodeLinks.remoteDemand(queue).map(({ broker }) => `${queue} at ${broker}`)),
      ...interests
        .filter(({ destination }) => destination.startsWith('/topic/'))
        .map(({ destination, broker }) => `${destination} at ${broker}`),
    ];
    if (listOf(known) !== listOf(expected)) return `${id} knows of ${listOf(known)} instead of ${listOf(expected)}`;
  }
  return null;
}

/** Checks that brokers at the edge of the network got messages only for destinations that they have wanted. */
export function checkUnwanted(links: readonly LinkPlan[], watch: LinkWatch, receivers: readonly Receiver[]): void {
  for (const [id, destinations] of watch.arrivals) {
    const ends = links.filter(({ from, to }) => from === id || to === id).flatMap(({ from, to }) => [from, to]);
    if (new Set(ends).size > 2) continue;
    const wanted = receivers.filter(({ broker }) => broker === id).map(({ destination }) => coverageOf(destination));
    for (const destination of destinations) {
      // The clients for requests and replies may be at any broker.
      const isOfWorkload = queues.includes(destination) || destination.startsWith('/topic/');
      if (isOfWorkload && !wanted.some((covers) => covers(destination)))
        throw new InvariantViolation('no message reaches a broker that does not want it', `${destination} at ${id}`);
    }
  }
}

/**
 * Checks the accounts of all brokers when the queues are empty. Each message that a broker has forwarded has entered
 * another one, so the network has stored and consumed as many messages as the producers have sent.
 */
export function checkNetworkAccounts(brokers: readonly SimBroker[], history: NetworkHistory): void {
  const messages = [...recordsOf(history.events).messages.values()];
  const statuses = brokers.map(({ master }) => master!.broker.status);
  const faults = statuses.flatMap((status) =>
    [...status.checkAccounts()].filter((imbalance) => imbalance !== null).map((one) => JSON.stringify(one)),
  );
  for (const queue of queues) {
    const sent = messages.filter(({ destination }) => destination === queue);
    let [stored, acknowledged, lost] = [0, 0, 0];
    for (const { entered, left } of statuses.flatMap((status) => status.accountOf(queue) ?? [])) {
      stored += entered - left.forwarded;
      acknowledged += left.acknowledged;
      lost += left.lost;
      for (const reason of destroyingReasons)
        if (left[reason] > 0 && reason !== 'lost') faults.push(`${queue}: ${left[reason]} ${reason}`);
    }
    const destroyed = sent.flatMap(({ excuses }) => excuses).filter((excuse) => excuse === 'destroyed');
    const lostMax = destroyed.length + history.torn.filter((id) => sent.some((one) => one.id === id)).length;
    if (lost > lostMax) faults.push(`${queue}: ${lost} lost, and ${lostMax} damaged`);
    const consumed = acknowledged + (history.forgottenAcks.get(queue) ?? 0);
    const least = history.hasLostCounts ? 0 : sent.filter((message) => !mayBeLost(message)).length;
    const most = sent.reduce((sum, message) => sum + copiesMax(message), 0);
    if (stored !== acknowledged + lost || consumed < least || consumed > most)
      faults.push(`${queue}: ${least} to ${most} sent, ${stored} entered and not forwarded, ${consumed} acknowledged`);
  }
  if (faults.length > 0) throw new InvariantViolation('the accounts agree with the clients', faults.join('; '));
}
