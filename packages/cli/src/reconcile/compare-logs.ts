/** The comparison of two logs, which decides what the broker lacks (ADR 0038). It reads and changes nothing. */
import { isInRanges } from '@lockstep/core';
import type { Ancestor, LogExtent, Ranges } from '@lockstep/core';

import type { LogSummary } from './saved-log.ts';

/** A cluster, and those from which it has taken the beginning of its log. */
export type Lineage = Pick<LogExtent, 'clusterId' | 'ancestors'>;

/** An entry of a log. The two terms differ only if it is compacted, and the log knows no more than these limits. */
export interface EntryId {
  readonly position: number;
  readonly termMin: number;
  readonly termMax: number;
}

/** Two logs have the same entries up to this position, apart from those of a later term. */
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
  // A later takeover can have kept less, if its members had not caught up with the one before.
  const steps = [first, second].flatMap((line) =>
    line.slice(line.findIndex(({ clusterId }) => clusterId === common.clusterId)),
  );
  return {
    position: Math.min(...steps.map(({ position }) => position)),
    term: Math.min(...steps.map(({ term }) => term || Infinity)),
  };
}

/** Joins the ancestors that a state has recorded with those that the notices of takeovers name. */
export function joinAncestors(recorded: readonly Ancestor[], noticed: readonly Ancestor[]): readonly Ancestor[] {
  const line = recorded.map(({ clusterId, position, term }) => ({ clusterId, position, term }));
  let next = line.length;
  for (const ancestor of noticed.toReversed()) {
    const known = line.findIndex(({ clusterId }) => clusterId === ancestor.clusterId);
    // A state lacks the takeovers from before its feature level, and one whose snapshot it has missed.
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

/** Whether one of these logs has every committed entry, because they include a majority. */
export function isMajority({ voters }: LogSummary, logs: readonly LogSummary[]): boolean {
  const isThere = (id: string): boolean => logs.some(({ node, isIntact }) => node === id && isIntact);
  return voters.every((group) => 2 * group.filter(isThere).length > group.length);
}

/** For an entry that may be compacted. */
export function entryIdAt({ terms }: LogSummary, position: number): EntryId {
  const termMin = terms.findLast(([, first]) => first <= position)?.[0] ?? 0;
  return { position, termMin, termMax: terms.find(([, , last]) => last >= position)?.[0] ?? Infinity };
}

/** A log from which the broker has messages: its own, or one that a reconciliation has dealt with. */
export class KnownLog {
  readonly #shared: SharedEnd;
  readonly #extent: LogExtent | null;
  readonly #lacking: readonly Ranges[];

  /** `shared`: what it has in common with the cluster in question. `extent` null: it is the broker's own. */
  constructor(shared: SharedEnd, extent: LogExtent | null, lacking: readonly Ranges[]) {
    this.#shared = shared;
    this.#extent = extent;
    this.#lacking = lacking;
  }

  /** Whether it has had this entry, or shows that the entry was never committed. */
  has(entry: EntryId): boolean {
    const { position } = entry;
    return (
      this.#reaches(entry) && !this.isHole(position) && !this.#lacking.some((ranges) => isInRanges(ranges, position))
    );
  }

  /**
   * Whether the broker has had a message from it. `lineage`: the message's entry, and then those from which it was
   * made. The first that this log reaches decides: the broker has made its own copies and run its own jobs from there.
   */
  hasMessage(lineage: readonly EntryId[]): boolean {
    const entry = lineage.find((one) => this.#reaches(one));
    // A run or a copy has no effect in a log that lacks the entry from which it was made.
    return entry !== undefined && this.has(entry) && !lineage.some(({ position }) => this.isHole(position));
  }

  /**
   * Whether this log has brought nothing for a message, because it ends before the run or the copy which `earlier` had.
   * The job or the original then counted as dealt with, and was not imported.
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

  /** An entry that may be of a later term counts as one. Only its record can tell, if it still has one. */
  #reaches({ position, termMax }: EntryId): boolean {
    if (position > this.#shared.position || termMax > this.#shared.term) return false;
    return this.#extent === null || reaches(this.#extent, position, termMax);
  }
}

function reaches({ decidedTerm, ends }: LogExtent, position: number, term: number): boolean {
  return term < decidedTerm || ends.some(([same, last]) => same === term && position <= last);
}

/** Whether `outer` has dealt with all that `inner` has. */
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
