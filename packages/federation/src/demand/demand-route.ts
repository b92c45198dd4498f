import type { DemandStamp, LinkExit, LinkFilterOptions, LocalDemand, RemoteInterest } from '@lockstep/core';
import { defaultHost, inHost, plainName } from '@lockstep/kernel';

/** The destination of the general route between every two brokers that can reach each other, independent of demand. */
export const presenceDestination = '';
/**
 * The name of the general routes outside the default host, because an empty name can't have the mark of a virtual host.
 */
const markablePresence = '/presence/';

/** Returns the destination of the general routes over the links of one virtual host. */
export function presenceIn(host: string): string {
  return host === defaultHost ? presenceDestination : inHost(host, markablePresence);
}

export function isPresence(destination: string): boolean {
  return destination === presenceDestination || plainName(destination) === markablePresence;
}

/** A broker's demand for a destination, as it is announced. */
export interface BrokerDemand extends Omit<LocalDemand, 'exclusive' | 'waitsForNode'> {
  /**
   * Only in a general route: the filters of the links that the route has passed. All durable demand of the broker that
   * these filters admit was announced before this route, and has no older stamp. Absent: a broker of version 0.5.0 or
   * older is on the way.
   */
  readonly filters?: readonly LinkFilterOptions[];
  /**
   * Only in a general route: the broker's own links. Absent: the broker does not know all its links yet, or a broker of
   * version 0.5.0 or older is on the way.
   */
  readonly links?: readonly LinkExit[];
  /**
   * Only in a general route and in the demand for temporary destinations: the broker's first incarnation
   * (`LinkPort.foundedAs`). Absent: it is unknown, or a broker of version 0.6.0 or older is on the way.
   */
  readonly founded?: number;
  /** Absent: no consumer asks to be exclusive. */
  readonly exclusive?: ExclusiveClaim;
}

/** Of all brokers' claims to a queue, the highest priority wins, then the earliest, then the lowest broker id. */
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
   * null: the demand has ended. Only topics have such routes, so that brokers that were unreachable learn about the
   * end; a queue's route is removed instead.
   */
  readonly want: BrokerDemand | null;
  /** When the demand began or ended. The later of two announcements wins. */
  readonly since: DemandStamp;
  /**
   * The brokers on the path, from the next one to the one with the demand. Never empty; many routes share one array.
   */
  readonly path: readonly string[];
}

/**
 * Returns a stored route: the form in which a broker passes on a durable interest whose real route is gone (ADR 0045).
 * Its stamp has the change number 0, which no real route has. It therefore ranks below a real route of the same
 * mastership, even in versions that know no stored routes.
 */
export function toStoredRoute({ destination, broker, since, via = [] }: RemoteInterest): DemandRoute {
  return { destination, want: storedDemand, since: [since[0], since[1], 0], path: [...via, broker] };
}

const storedDemand: BrokerDemand = { credit: null, durable: true, selectors: null };

export function isStoredRoute({ want, since }: DemandRoute): boolean {
  return since[2] === 0 && want?.durable === true;
}

/** Whether messages may go to the demand now. See `LocalDemand.credit`. */
export function isTaking({ want }: DemandRoute): boolean {
  return want?.credit !== 0;
}

/** See `LocalDemand.collects`. */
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

export interface DemandAnnouncement {
  /** The announcement is complete and replaces everything announced over this link before. */
  readonly isComplete: boolean;
  /** With this part, a first announcement that was divided is complete. It replaces nothing. */
  readonly isLastPart?: boolean;
  readonly brokers: readonly BrokerAnnouncement[];
}

/** Whether the receiver knows all demand behind the link once it has applied the announcement. */
export function completesDemand({ isComplete, isLastPart }: DemandAnnouncement): boolean {
  return isComplete || isLastPart === true;
}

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
    const [ours, theirs] = [left[i]!, right[i]!];
    if (ours !== theirs) return ours < theirs ? -1 : 1;
  }
  return 0;
}
