import { arrayOf, isCount, withFields } from '@lockstep/kernel';
import type { JsonCheck } from '@lockstep/kernel';

import type { RecoveredLog } from '../node/index.ts';

/** A committed entry. */
export interface HistoryPoint {
  readonly index: number;
  readonly term: number;
}

/** The committed first entry of a term. */
export interface TermStart extends HistoryPoint {
  readonly previousTerm: number;
  /**
   * The checksum of the entry's record. That record names the leader's process, so two leaders of one term have
   * different checksums.
   */
  readonly checksum: number;
}

/**
 * What a member knows to be committed, in a form that two members can compare after their logs have been compacted.
 * Raft keeps all histories consistent, unless a member forgets entries or votes that it has acknowledged.
 */
export interface History {
  readonly last: HistoryPoint;
  /** Oldest first. Lacks very old terms, and those that the member skipped with a snapshot. */
  readonly starts: readonly TermStart[];
}

export const isHistory: JsonCheck<History> = withFields<History>({
  last: withFields<HistoryPoint>({ index: isCount, term: isCount }),
  starts: arrayOf(withFields<TermStart>({ index: isCount, term: isCount, previousTerm: isCount, checksum: isCount })),
});

/** Two histories contradict each other. */
export interface Divergence {
  /** Both logs have the same entries below this one; null: it is not known where they part. */
  readonly fromIndex: number | null;
}

export const termStartsMax = 100;

/** Returns null if one log can contain both histories. */
export function findDivergence(one: History, other: History): Divergence | null {
  if (!contradicts(one, other) && !contradicts(other, one)) return null;
  const shared = one.starts.findLast((start) => other.starts.some((same) => isSameStart(start, same)));
  if (shared === undefined) return { fromIndex: null };
  const ends = [one, other].map(({ starts, last }) => {
    const next = starts.find(({ index }) => index > shared.index);
    if ((next?.previousTerm ?? last.term) !== shared.term) return shared.index;
    return next === undefined ? last.index : next.index - 1;
  });
  return { fromIndex: Math.min(...ends) + 1 };
}

/**
 * Whether the remaining members have the committed entries of a removed one. `unknown`: they have not sent their
 * histories, or these do not reach back far enough.
 */
export type RemovedEntries = { readonly kind: 'replicated' | 'unknown' } | ({ readonly kind: 'missing' } & Divergence);

/** Compares the history of a removed member with those of remaining members. */
export function findRemovedEntries(own: History, others: readonly History[]): RemovedEntries {
  const divergences = others.flatMap((other) => findDivergence(own, other) ?? []);
  if (divergences.length > 0) return { kind: 'missing', fromIndex: earliestIndexOf(divergences) };
  const { index, term } = own.last;
  const isReplicated = others.flatMap(pointsOf).some((point) => point.term === term && point.index >= index);
  return { kind: isReplicated ? 'replicated' : 'unknown' };
}

/** Returns the first entry at which the logs are known to part; null: none is known. */
export function earliestIndexOf(divergences: readonly Divergence[]): number | null {
  const known = divergences.flatMap(({ fromIndex }) => fromIndex ?? []);
  return known.length > 0 ? Math.min(...known) : null;
}

function isSameStart(one: TermStart, other: TermStart): boolean {
  return one.term === other.term && one.index === other.index && one.checksum === other.checksum;
}

/** Whether the two histories cannot belong to one log, in which terms never fall and each term begins once. */
function contradicts(one: History, other: History): boolean {
  const points = pointsOf(other);
  if (pointsOf(one).some((point) => points.some(({ index, term }) => index >= point.index && term < point.term)))
    return true;
  return one.starts.some(
    (start) =>
      points.some(({ index, term }) => index < start.index && term >= start.term) ||
      other.starts.some((same) => same.term === start.term && !isSameStart(start, same)),
  );
}

function pointsOf({ starts, last }: History): readonly HistoryPoint[] {
  return [...starts, ...starts.map(({ index, previousTerm }) => ({ index: index - 1, term: previousTerm })), last];
}

/**
 * Returns the part of a stored history that the recovered log holds. A crash or damage may have removed the end of the
 * log, and a member must not insist on entries that it no longer has.
 */
export function limitToLog(stored: History, log: RecoveredLog): History {
  const { snapshotIndex, snapshotTerm, firstIndex, lastIndex, terms } = log;
  const termAt = (index: number): number => terms.findLast((run) => run.index <= index)?.term ?? snapshotTerm;
  const holds = ({ index, term }: HistoryPoint): boolean =>
    index <= lastIndex && (index < firstIndex ? term <= snapshotTerm : termAt(index) === term);
  const starts = stored.starts.filter(holds);
  const stillThere = { index: Math.min(stored.last.index, lastIndex), term: stored.last.term };
  let last: HistoryPoint = { index: snapshotIndex, term: snapshotTerm };
  for (const { index, term } of [...starts, stillThere])
    if (index > last.index && holds({ index, term })) last = { index, term };
  return { last, starts };
}

/** For other members. */
export function encodeHistory({ last, starts }: History): readonly number[] {
  return [last.index, last.term, ...encodeStarts(starts)];
}

export function decodeHistory([index = 0, term = 0, ...starts]: readonly number[]): History {
  return { last: { index, term }, starts: decodeStarts(starts) };
}

/** For the disk and for other members. */
export function encodeStarts(starts: readonly TermStart[]): readonly number[] {
  return starts.flatMap(({ index, term, previousTerm, checksum }) => [index, term, previousTerm, checksum]);
}

export function decodeStarts(numbers: readonly number[]): readonly TermStart[] {
  const starts: TermStart[] = [];
  for (let at = 0; at + 4 <= numbers.length && starts.length < termStartsMax; at += 4) {
    const [index = 0, term = 0, previousTerm = 0, checksum = 0] = numbers.slice(at, at + 4);
    starts.push({ index, term, previousTerm, checksum });
  }
  return starts;
}
