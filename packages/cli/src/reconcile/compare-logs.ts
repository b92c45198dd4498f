/**
 * Decides whether the broker has had an entry of an old log (ADR 0038). This file reads and changes no data.
 *
 * A takeover or a restore makes a new cluster, which keeps the log of the former cluster up to one entry. The former
 * cluster is then an *ancestor* of the new one. Two clusters share the entries that both have kept of their last common
 * ancestor.
 *
 * For example, cluster A has the entries 1 to 20. D takes over at entry 13, and E is restored from A's backup of entry
 * 10:
 *
 *     A   1 ... 10 ... 13 ... 20
 *     D   1 ... 10 ... 13, and then its own entries
 *     E   1 ... 10, and then its own entries
 *
 * D and E share the entries up to 10. If E is the running broker and compares D's disk, it gets the waiting messages
 * from entry 11 on. D's log is then a `KnownLog`, so A's disk later adds only the messages of the entries 14 to 20.
 */
import { isInRanges } from '@lockstep/core';
import type { Ancestor, LogExtent, Ranges } from '@lockstep/core';

import type { LogSummary } from './saved-log.ts';

/** A cluster and its ancestors. */
export type Lineage = Pick<LogExtent, 'clusterId' | 'ancestors'>;

/**
 * An entry of a log. If the entry is compacted, the log may know only a range for its term. Otherwise both terms are
 * equal.
 */
export interface EntryId {
  readonly position: number;
  readonly termMin: number;
  readonly termMax: number;
}

/** Two logs have the same entries up to `position`. An entry with a term above `term` is not among them. */
export interface SharedEnd {
  readonly position: number;
  readonly term: number;
}

/** Null: the clusters have no common ancestor. */
export function sharedEnd(one: Lineage, other: Lineage): SharedEnd | null {
  const [first, second] = [one, other].map(({ ancestors, clusterId }) => [
    ...ancestors,
    { clusterId, position: Infinity, term: 0 },
  ]) as [Ancestor[], Ancestor[]];
  const common = first.findLast(({ clusterId }) => second.some((step) => step.clusterId === clusterId));
  if (common === undefined) return null;
  // Each step after the common ancestor counts. For example, D replaces A at entry 13, and E replaces D with a log that
  // ends at entry 11, because E's members had not caught up. E then has A's entries only up to 11.
  const steps = [first, second].flatMap((line) =>
    line.slice(line.findIndex(({ clusterId }) => clusterId === common.clusterId)),
  );
  return {
    position: Math.min(...steps.map(({ position }) => position)),
    term: Math.min(...steps.map(({ term }) => term || Infinity)),
  };
}

/**
 * Returns a cluster's ancestors, oldest first. `recorded` are those in its replicated state, and `noticed` those in the
 * `TakeoverNotice` of a node. Each list can lack some.
 */
export function joinAncestors(recorded: readonly Ancestor[], noticed: readonly Ancestor[]): readonly Ancestor[] {
  const line = recorded.map(({ clusterId, position, term }) => ({ clusterId, position, term }));
  let next = line.length;
  for (const ancestor of noticed.toReversed()) {
    const known = line.findIndex(({ clusterId }) => clusterId === ancestor.clusterId);
    // `recorded` can lack a takeover in two cases: the takeover happened below feature level 6, or this node never
    // received the snapshot that the takeover wrote.
    if (known === -1) line.splice((next = ancestor === noticed.at(-1) ? 0 : next), 0, ancestor);
    else next = known;
  }
  return line;
}

/** The last entry that two logs of one cluster both have. Logs with an entry of the same term agree up to it (Raft §5.3). */
export function lastSharedIndex(one: LogSummary, other: LogSummary): number {
  const lasts = one.terms.map(([term, , last]) =>
    Math.min(last, other.terms.find(([same]) => same === term)?.[2] ?? 0),
  );
  return Math.max(Math.min(one.committedIndex, other.committedIndex), ...lasts);
}

/** Sorts the log with the later end first, as an election does (Raft §5.4.1). Length alone says nothing. */
export function byLatestEnd(one: LogSummary, other: LogSummary): number {
  return lastTermOf(other) - lastTermOf(one) || other.lastIndex - one.lastIndex;
}

export function lastTermOf({ terms }: LogSummary): number {
  return terms.at(-1)?.[0] ?? 0;
}

/** Whether `logs` include intact logs of a majority of the voters. One of them then has every committed entry. */
export function isMajority({ voters }: LogSummary, logs: readonly LogSummary[]): boolean {
  const isThere = (id: string): boolean => logs.some(({ node, isIntact }) => node === id && isIntact);
  return voters.every((group) => 2 * group.filter(isThere).length > group.length);
}

/** Identifies an entry by the terms that its log remembers, without reading its record. */
export function entryIdAt({ terms }: LogSummary, position: number): EntryId {
  const termMin = terms.findLast(([, first]) => first <= position)?.[0] ?? 0;
  return { position, termMin, termMax: terms.find(([, , last]) => last >= position)?.[0] ?? Infinity };
}

/** A log, as far as `isOverruled` needs it. */
export type LogReach = Lineage & Pick<LogExtent, 'decidedTerm' | 'ends'>;

/**
 * `end` is the last entry that a restore or an import has taken from an old cluster, and it may never have been
 * committed there. Returns whether one of the `known` logs may have different entries at the positions that lead up to
 * `end`. This is the case if at least one known log has reached a later term of the old cluster, and none of the logs
 * with a later term shows that it has the entry `end`.
 *
 * For example, node a is the master of term 1, is cut off, and writes the entries 11 to 20. Node b, the master of term
 * 2, writes different entries at these positions. By b's log, a's entries were never committed, so a comparison would
 * skip them. But then the broker is restored from a's disk. That makes a's entries valid, and a producer that repeats
 * one of the SENDs gets a RECEIPT. If the restored broker is lost too, a comparison of its disk must import the entries
 * 11 to 20, even if b's log is known.
 */
export function isOverruled(end: Ancestor, known: readonly LogReach[]): boolean {
  const later = known.filter(({ ancestors, clusterId, decidedTerm }) =>
    [...ancestors, { clusterId, term: decidedTerm }].some(
      (step) => step.clusterId === end.clusterId && step.term > end.term,
    ),
  );
  const hasEnd = ({ ends }: LogReach): boolean =>
    ends.some(([term, last]) => term === end.term && last >= end.position);
  return later.length > 0 && !later.some(hasEnd);
}

/**
 * Whether a cluster has kept the log of `end`'s cluster up to an entry of the same term as `end`. Up to the earlier of
 * these two entries, it then has the entries that lead up to `end`, even if a later master has overruled them.
 */
export function continuesTermOf(end: Ancestor, { ancestors }: Lineage): boolean {
  return ancestors.some(({ clusterId, term }) => clusterId === end.clusterId && term === end.term);
}

/** A log whose messages the broker has had: the broker's own log, or one that a reconciliation has compared. */
export class KnownLog {
  readonly #shared: SharedEnd;
  readonly #extent: LogExtent | null;
  readonly #lacking: readonly Ranges[];

  /**
   * @param shared what this log has in common with the source that is being compared.
   * @param extent null for the broker's own log.
   * @param lacking positions whose messages the broker has not got from this log.
   */
  constructor(shared: SharedEnd, extent: LogExtent | null, lacking: readonly Ranges[]) {
    this.#shared = shared;
    this.#extent = extent;
    this.#lacking = lacking;
  }

  /** Whether this log has the entry, or shows that the entry was never committed. */
  has(entry: EntryId): boolean {
    const { position } = entry;
    return (
      this.#reaches(entry) && !this.isHole(position) && !this.#lacking.some((ranges) => isInRanges(ranges, position))
    );
  }

  /**
   * Whether the broker has had a message from this log. `lineage` is the message's entry, followed by the entries from
   * which the message was made, such as the schedule that has made a run.
   *
   * The first of these entries that this log reaches decides. For example, a schedule at entry 12 runs at entry 18, and
   * this log ends at 13. The broker has got the schedule and runs it itself, so it does not need the run at 18.
   */
  hasMessage(lineage: readonly EntryId[]): boolean {
    const entry = lineage.find((one) => this.#reaches(one));
    // A run or a copy has no effect in a log that lacks the entry from which it was made.
    return entry !== undefined && this.has(entry) && !lineage.some(({ position }) => this.isHole(position));
  }

  /**
   * Whether the comparison of this log has brought nothing for a message, because `earlier` was compared first and had
   * a later stage of the message.
   *
   * For example, a schedule at entry 12 has run at entry 18. `earlier` has both entries, and this log ends at 13. When
   * this log was compared, the schedule was skipped, because `earlier` had already dealt with it. So the broker has got
   * no run of the schedule from this log.
   */
  isOvertakenBy(earlier: KnownLog, lineage: readonly EntryId[]): boolean {
    const reached = lineage.findIndex((one) => this.#reaches(one));
    return reached > 0 && earlier.has(lineage[reached]!) && earlier.hasMessage(lineage.slice(0, reached));
  }

  isHole(position: number): boolean {
    return this.#extent !== null && isInRanges(this.#extent.holes, position);
  }

  hasHoleBefore(position: number): boolean {
    return this.#extent?.holes.some(([first]) => first < position) === true;
  }

  /**
   * If the term of the entry is uncertain, the highest possible term counts. A caller that knows the record passes the
   * exact term.
   */
  #reaches({ position, termMax }: EntryId): boolean {
    if (position > this.#shared.position || termMax > this.#shared.term) return false;
    return this.#extent === null || reaches(this.#extent, position, termMax);
  }
}

function reaches({ decidedTerm, ends }: LogExtent, position: number, term: number): boolean {
  return term < decidedTerm || ends.some(([same, last]) => same === term && position <= last);
}

/** Whether a comparison of `inner` can add nothing once `outer` has been compared. */
export function includes(outer: LogExtent, inner: LogExtent): boolean {
  const isWithin = (some: Ranges, all: Ranges): boolean =>
    some.length === 0 || JSON.stringify(some) === JSON.stringify(all);
  return (
    outer.clusterId === inner.clusterId &&
    outer.decidedTerm >= inner.decidedTerm &&
    inner.ends.every(([term, last]) => reaches(outer, last, term)) &&
    isWithin(outer.holes, inner.holes) &&
    isWithin(outer.lacking, inner.lacking)
  );
}
