import { arrayOf, isCount, isFlag, isText, orAbsent, partitionPoint, withFields } from '@lockstep/kernel';
import type { JsonCheck } from '@lockstep/kernel';

/** Ascending ranges of whole numbers that do not overlap, as first and last number of each. */
export type Ranges = readonly (readonly [first: number, last: number])[];

export function isInRanges(ranges: Ranges, number: number): boolean {
  const index = partitionPoint(ranges, (range) => range[1] < number);
  return (ranges[index]?.[0] ?? Infinity) <= number;
}

/**
 * Returns as few ranges as possible that cover all of `numbers`. Without `others`, the ranges cover nothing else. With
 * `others`, they may cover further numbers, but none that is only in `others`. For example, 1, 2, 5 and 9 with the
 * others 7 and 8 give the ranges 1 to 5 and 9 to 9.
 */
export function toRanges(numbers: Iterable<number>, others?: Iterable<number>): Ranges {
  const inside = Float64Array.from(numbers).sort();
  const outside = others === undefined || inside.length === 0 ? null : Float64Array.from(others).sort();
  const ranges: [number, number][] = [];
  let next = 0;
  for (const number of inside) {
    const last = ranges.at(-1);
    while (outside !== null && last !== undefined && (outside[next] ?? Infinity) <= last[1]) next++;
    const firstOutside = outside === null ? (last?.[1] ?? 0) + 1 : (outside[next] ?? Infinity);
    if (last !== undefined && number <= firstOutside) last[1] = number;
    else ranges.push([number, number]);
  }
  return ranges;
}

/** A cluster from which a later one has taken its log, up to `position`. */
export interface Ancestor {
  readonly clusterId: string;
  readonly position: number;
  /**
   * The term of the entry at `position`; 0: it is not known. It matters because another log of the cluster may have a
   * different entry at that position.
   */
  readonly term: number;
}

/** The step from a former cluster to the next one: a takeover, or a restore into a stopped node. */
export interface Succession extends Ancestor {
  /**
   * Positions up to `position` whose messages the next cluster lacks: their records were missing, or their transactions
   * open.
   */
  readonly lacking: Ranges;
  /**
   * Positions up to `position` that the next cluster has kept, although they were not known to be committed: see
   * `toUncommitted`. Another log of the former cluster may lack their messages. Left out: there are none, or a version
   * up to 0.7.0 has noted the step.
   */
  readonly uncommitted?: Ranges;
  /**
   * The positions after the last command of the kept log that were not known to be committed. Another log of the former
   * cluster can have confirmed messages of an earlier term there. Left out in the same cases as `uncommitted`.
   *
   * For example, node a writes a message at entry 11 in term 1, and is cut off. Node b begins term 2 with an empty entry
   * 11, and stops. Then a is elected again, and commits its message. This cannot happen once b has written a command,
   * because a leader writes commands only after its first entry is committed.
   */
  readonly emptyEnd?: Ranges;
}

/** The part of a lost cluster's log that a reconciliation has dealt with. */
export interface LogExtent {
  readonly clusterId: string;
  /** Oldest first. */
  readonly ancestors: readonly Ancestor[];
  /** The log has every committed entry of the terms before this one. */
  readonly decidedTerm: number;
  /** For each term, the last entry that the log is known to have. Terms before `decidedTerm` can be left out. */
  readonly ends: readonly (readonly [term: number, index: number])[];
  /** All entries of the log are known to be committed, as in a backup. Versions up to 0.7.0 leave it out. */
  readonly isCommitted?: boolean;
  /** Entries that were on none of the disks. */
  readonly holes: Ranges;
  /** Like `Succession.lacking`. */
  readonly lacking: Ranges;
  /**
   * Only versions up to 0.7.0 set it. If the lost cluster had itself reconciled the log of a still earlier cluster,
   * these versions noted that log as dealt with too. They did not check that the import had all its messages.
   */
  readonly isInherited: boolean;
}

/** A finished import of what the logs of a lost cluster had and the broker lacked. */
interface Reconciliation {
  /** Its messages have positions between these two. */
  readonly from: number;
  readonly position: number;
  readonly messages: number;
  readonly logs: readonly LogExtent[];
}

/** What the broker has of the logs of lost clusters (ADR 0038), oldest first. Immutable, so snapshots can share it. */
export interface RecoveryHistory {
  readonly successions: readonly Succession[];
  readonly reconciliations: readonly Reconciliation[];
}

export const noRecoveries: RecoveryHistory = { successions: [], reconciliations: [] };

/** What a reconciliation adds to an import. Messages are named by their numbers in the import, from 0. */
export interface ReconciliationOrder {
  /** The broker's cluster and its applied position when it was compared with the logs. */
  readonly clusterId: string;
  readonly comparedAt: number;
  readonly logs: readonly LogExtent[];
  /**
   * The queues whose bindings the import makes. It also lists bindings that the broker had at the comparison. If a
   * client ends one of those before the import ends, the import must not make it again.
   */
  readonly bound: readonly string[];
  /** Messages whose duplicate ids count, with the destinations to which they were sent. */
  readonly identified: readonly (readonly [destination: string, messages: Ranges])[];
  readonly rooms: readonly ImportRoom[];
  /**
   * SENDs whose duplicate ids count, although no message carries them: SENDs that have made schedules, and earlier
   * values of a topic that retains only its last one.
   */
  readonly furtherSends: readonly FurtherSend[];
  /** Only the master reads them, in `finalOrder`. */
  readonly delayedSends?: readonly DelayedSend[] | undefined;
}

/**
 * A plain import has this instead of a `ReconciliationOrder`: the numbers of the messages that would displace newer
 * ones.
 */
export interface ImportOmissions {
  readonly omitted: Ranges;
}

/**
 * The room that the comparison has found in a stream, or in a queue that drops its oldest messages. Clients go on
 * sending until the import ends. Their messages first fill the `spare` places, and then displace the first of the
 * imported `messages`.
 *
 * For example, a queue keeps 10 messages, and has 3. The import brings 5, so 2 places are spare. If clients send 4 more
 * meanwhile, the import leaves out its first 2 messages.
 */
interface ImportRoom {
  readonly queue: string;
  readonly spare: number;
  readonly messages: Ranges;
}

export interface FurtherSend {
  readonly destination: string;
  readonly id: string;
  readonly timestampMs: number;
  /** The imported messages that stem from this SEND. */
  readonly messages: readonly number[];
}

/** A schedule before its first run. */
export interface PendingSchedule {
  readonly position: number;
  readonly dueMs: number;
}

/** A delayed SEND to a topic that its producer has repeated. Its messages are for subscriptions that the import makes. */
export interface DelayedSend {
  readonly send: FurtherSend;
  /** The schedule that the repeated SEND has made at the broker. Released versions send it under this name. */
  readonly job: PendingSchedule;
}

/**
 * Returns the order that goes into the log. A repeated SEND that still waits as a schedule will reach the subscriptions
 * that the import makes, so it joins `furtherSends`, and its imported messages are left out as duplicates.
 */
export function finalOrder(
  { delayedSends = [], ...order }: ReconciliationOrder,
  isWaiting: (schedule: PendingSchedule) => boolean,
): ReconciliationOrder {
  const coming = delayedSends.filter(({ job }) => isWaiting(job)).map(({ send }) => send);
  return { ...order, furtherSends: [...order.furtherSends, ...coming] };
}

function pairOf<First, Second>(
  isFirst: JsonCheck<First>,
  isSecond: JsonCheck<Second>,
): JsonCheck<readonly [First, Second]> {
  return (json): json is readonly [First, Second] =>
    Array.isArray(json) && json.length === 2 && isFirst(json[0]) && isSecond(json[1]);
}

const isCountPairs: JsonCheck<Ranges> = arrayOf(pairOf(isCount, isCount));
export const isAncestor: JsonCheck<Ancestor> = withFields<Ancestor>({
  clusterId: isText,
  position: isCount,
  term: isCount,
});

const isFurtherSend = withFields<FurtherSend>({
  destination: isText,
  id: isText,
  timestampMs: isCount,
  messages: arrayOf(isCount),
});

const isPendingSchedule = withFields<PendingSchedule>({ position: isCount, dueMs: isCount });

export const isReconciliationOrder: JsonCheck<ReconciliationOrder> = withFields<ReconciliationOrder>({
  clusterId: isText,
  comparedAt: isCount,
  logs: arrayOf(
    withFields<LogExtent>({
      clusterId: isText,
      ancestors: arrayOf(isAncestor),
      decidedTerm: isCount,
      ends: isCountPairs,
      isCommitted: orAbsent(isFlag),
      holes: isCountPairs,
      lacking: isCountPairs,
      isInherited: isFlag,
    }),
  ),
  bound: arrayOf(isText),
  identified: arrayOf(pairOf(isText, isCountPairs)),
  rooms: arrayOf(withFields<ImportRoom>({ queue: isText, spare: isCount, messages: isCountPairs })),
  furtherSends: arrayOf(isFurtherSend),
  delayedSends: orAbsent(arrayOf(withFields<DelayedSend>({ send: isFurtherSend, job: isPendingSchedule }))),
});
