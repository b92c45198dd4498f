/*
 * What brokers tell each other about their consumers. A broker's *demand* says that it wants the messages of a
 * destination. A *route* is that demand together with the path to the broker. Each broker *announces* its own routes to
 * its neighbours, and passes on those that it has learned.
 *
 * For example, Lyon is linked to Paris, and Paris to Nice. A worker at Lyon subscribes to /queue/jobs:
 *
 *   at      destination   path           meaning
 *   Paris   /queue/jobs   lyon           Lyon wants these messages.
 *   Nice    /queue/jobs   paris, lyon    They reach Lyon through Paris.
 *   Nice    ''            paris, lyon    Lyon can be reached.
 *
 * The last one is Lyon's *general route*, which the code calls its *presence*. A broker has one whether or not it wants
 * anything, and announces it after its other routes.
 */
import type { DemandStamp, LinkExit, LinkFilter, LinkFilterOptions, LocalDemand, RemoteInterest } from '@lockstep/core';
import { defaultHost, inHost, isNamedTopic, plainName, temporaryDestinationDemand } from '@lockstep/kernel';

/** The destination of the general routes in the default virtual host. No queue or topic has this name. */
export const presenceDestination = '';
/** The same for other virtual hosts. Their names contain the host, which `inHost` cannot add to an empty name. */
const presenceInOtherHosts = '/presence/';

/** Returns the destination of the general routes over the links of one virtual host. */
export function presenceIn(host: string): string {
  return host === defaultHost ? presenceDestination : inHost(host, presenceInOtherHosts);
}

export function isPresence(destination: string): boolean {
  return destination === presenceDestination || plainName(destination) === presenceInOtherHosts;
}

/** Replies to temporary destinations travel like topic messages, so their demand counts as that of a topic. */
export function isTopicDemand(destination: string): boolean {
  return isNamedTopic(destination) || plainName(destination) === temporaryDestinationDemand;
}

export function isQueueDemand(destination: string): boolean {
  return !isPresence(destination) && !isTopicDemand(destination);
}

/** Whether routes of that destination cross a link with this filter. General routes do, within the link's host. */
export function crossesLink(destination: string, filter: LinkFilter): boolean {
  return isPresence(destination) ? destination === presenceIn(filter.host) : filter.passes(destination);
}

/**
 * A broker's demand for a destination, as it is announced. The fields of `LocalDemand` describe its consumers. A
 * general route has no consumers, and uses `filters`, `links` and `founded` to describe the broker itself.
 */
export interface BrokerDemand extends Omit<LocalDemand, 'exclusive' | 'waitsForNode'> {
  /**
   * Only in a general route: the filters of the links that the route has passed. A *filter* limits the destinations
   * that may use a link. Absent: a broker of version 0.5.0 or older is on the way.
   *
   * The receiver needs them to interpret a topic that was not announced. If the topic passes all these filters, the
   * broker does not want it. Otherwise a filter may have stopped the announcement.
   */
  readonly filters?: readonly LinkFilterOptions[];
  /**
   * Only in a general route: the broker's own links. Absent: the broker does not know all its links yet, or a broker of
   * version 0.5.0 or older is on the way.
   */
  readonly links?: readonly LinkExit[];
  /**
   * Only in a general route and in the demand for temporary destinations: the incarnation with which the broker began
   * on empty data. Demand with an earlier incarnation came from a former cluster with the same id. Absent: it is
   * unknown, as after an import, a restore or a repair, or a broker of version 0.6.0 or older is on the way.
   */
  readonly founded?: number;
  /** Absent: no consumer asks to be exclusive. */
  readonly exclusive?: ExclusiveClaim;
}

/**
 * A broker's request that its exclusive consumer gets all messages of a queue. Of all brokers' claims, the highest
 * priority wins, then the earliest, then the lowest broker id.
 */
export interface ExclusiveClaim {
  readonly priority: number;
  readonly sinceMs: number;
}

/** The claims of a broker's exclusive consumers at the time when its link broke. */
export interface FormerClaims {
  readonly broker: string;
  readonly queues: readonly (readonly [queue: string, claim: ExclusiveClaim])[];
}

/** A broker's demand for a destination, and the path to that broker. */
export interface DemandRoute {
  /** A name, a pattern, or the result of `presenceIn`. */
  readonly destination: string;
  /**
   * null: the demand has ended, and the route is a *withdrawal*. Only topics have such routes, so that brokers that
   * were unreachable learn about the end; a queue's route is removed instead.
   */
  readonly want: BrokerDemand | null;
  /**
   * The *stamp* [incarnation, mastership, change]: when the demand began or ended. Stamps are compared from left to
   * right, and the later one wins. `incarnation` rises when the broker loses data, `mastership` with each new master,
   * and `change` with each change under one master. `change` counts from 1: see `storedChange`.
   */
  readonly since: DemandStamp;
  /**
   * The brokers on the path, from the next one to the one with the demand. Never empty; many routes share one array.
   */
  readonly path: readonly string[];
}

export function isWithdrawal({ want }: DemandRoute): boolean {
  return want === null;
}

/** Whether a path avoids that broker. Otherwise the route would lead in a loop from there. */
export function isRouteAround(path: readonly string[], broker: string): boolean {
  return !path.includes(broker);
}

/** The last part of a stored route's stamp. Real routes count their changes from 1. */
const storedChange = 0;

/**
 * Returns a *stored route*, which passes on the durable demand of a broker that is away (ADR 0045). For example, Lyon
 * has a durable subscription to a topic, and its link is down, so its route is gone. Paris still has the demand in its
 * log, as an *interest*. Paris announces a stored route, so that a new neighbour keeps its messages for Lyon too.
 *
 * The route gets the interest's stamp with the change 0, so any real route of the same mastership is newer.
 */
export function toStoredRoute({ destination, broker, since, via = [] }: RemoteInterest): DemandRoute {
  const [incarnation, mastership] = since;
  return { destination, want: storedDemand, since: [incarnation, mastership, storedChange], path: [...via, broker] };
}

const storedDemand: BrokerDemand = { credit: null, durable: true, selectors: null };

/** Whether the stamp is that of a stored route, or of an interest that has come as one. */
export function isStoredStamp([, , change]: DemandStamp): boolean {
  return change === storedChange;
}

export function isStoredRoute({ want, since }: DemandRoute): boolean {
  return isStoredStamp(since) && want?.durable === true;
}

/** False while the queue is paused there, or its last workers are shutting down. The route then gets no messages. */
export function isTaking({ want }: DemandRoute): boolean {
  return want?.credit !== 0;
}

/** Whether the queue there is bound to topics, and so gets its own copies of their messages. */
export function isCollecting({ want }: DemandRoute): boolean {
  return want?.collects === true;
}

/** Changes in one broker's demand, as a neighbour announces them. */
export interface BrokerAnnouncement {
  /** The broker with the demand. */
  readonly broker: string;
  readonly set: readonly DemandRoute[];
  /** Destinations that have no route through the announcing neighbour any more. */
  readonly unset: readonly string[];
}

/**
 * One `demand` message. The first announcement of a connection has all routes, in one message (`isComplete`) or in
 * several (up to `isLastPart`). Later ones have only the changes.
 */
export interface DemandAnnouncement {
  /** This one message has all routes, and replaces everything announced over this link before. */
  readonly isComplete: boolean;
  /** This is the last of several parts of the first announcement. `isComplete` is false in all these parts. */
  readonly isLastPart?: boolean;
  readonly brokers: readonly BrokerAnnouncement[];
}

/** Whether the receiver knows all demand behind the link once it has applied the announcement. */
export function completesDemand({ isComplete, isLastPart }: DemandAnnouncement): boolean {
  return isComplete || isLastPart === true;
}

/** Compares what the consumers want. It ignores `filters`, `links` and `founded`, which describe the broker. */
export function isSameDemand(left: BrokerDemand, right: BrokerDemand): boolean {
  const sameMessages = isSameList(left.selectors, right.selectors) && isSameList(left.except, right.except);
  const sameClaim =
    left.exclusive?.priority === right.exclusive?.priority && left.exclusive?.sinceMs === right.exclusive?.sinceMs;
  const sameKind = left.durable === right.durable && left.collects === right.collects;
  return left.credit === right.credit && sameKind && sameMessages && sameClaim;
}

function isSameList(left?: readonly string[] | null, right?: readonly string[] | null): boolean {
  return left && right ? left.length === right.length && left.every((one, i) => one === right[i]) : left === right;
}

/**
 * Orders paths to the same broker: fewer hops first, then by names, so that all brokers choose alike. Negative: `left`
 * is better.
 */
export function comparePaths(left: readonly string[], right: readonly string[]): number {
  if (left.length !== right.length) return left.length - right.length;
  for (let i = 0; i < left.length; i++) {
    const ours = left[i]!;
    const theirs = right[i]!;
    if (ours !== theirs) return ours < theirs ? -1 : 1;
  }
  return 0;
}
