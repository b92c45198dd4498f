/** Runs the pieces that a record lacks, and sums up the whole record. */
import { mayStart, runSideBySide } from '../testing/schedule.ts';
import type { Counts } from '../testing/tap-report.ts';
import type { Piece } from './pieces.ts';
import type { NightlyRecord } from './record.ts';

export interface PieceOutcome extends Counts {
  readonly cpuSeconds: number;
  /** Lines for the summary. */
  readonly report?: readonly string[];
  /** What explains a failure. */
  readonly output: string;
}

export interface PieceRunning {
  readonly run: (piece: Piece) => Promise<PieceOutcome>;
  /** No piece starts once this returns true. */
  readonly isTimeUp: () => boolean;
  readonly print: (line: string) => void;
}

/** Not 1 or 2, which stand for a failure and for wrong arguments. */
export const unfinishedExitCode = 3;

/** Returns the pieces without a result, and with `retries` also those that have failed. */
export function pendingPieces(pieces: readonly Piece[], record: NightlyRecord, retries: boolean): readonly Piece[] {
  return pieces.filter(({ name }) => {
    const latest = record.resultsOf(name).at(-1);
    return latest === undefined || (retries && latest.failed > 0);
  });
}

/** Records each piece when it ends. */
export async function runPieces(
  pieces: readonly Piece[],
  record: NightlyRecord,
  { run, isTimeUp, print }: PieceRunning,
): Promise<void> {
  let hasTreeChanged = false;
  const isAllowed = (piece: Piece, running: readonly Piece[]): boolean => {
    if (hasTreeChanged || isTimeUp()) return false;
    const groups = running.flatMap((other) => ('group' in other ? [other.group] : []));
    return !('group' in piece) || mayStart(piece.group, groups);
  };
  await runSideBySide(pieces, isAllowed, async (piece) => {
    const { output, ...figures } = await run(piece);
    print(`${figures.failed > 0 ? 'not ok' : 'ok'} ${piece.name} (${Math.round(figures.cpuSeconds)} s of CPU time)`);
    if (figures.failed > 0) print(output);
    hasTreeChanged ||= !record.add({ piece: piece.name, ...figures }, output);
  });
  if (hasTreeChanged) print(`# the working tree has changed: restore the commit ${record.commit} to continue its run`);
}

/** Describes the state of these pieces after all runs so far. The last line counts the tests. */
export function summarise(
  pieces: readonly Piece[],
  record: NightlyRecord,
): { readonly lines: readonly string[]; readonly exitCode: number } {
  const states = pieces.map(({ part, name }) => ({ part, name, results: record.resultsOf(name) }));
  const sum = (some: typeof states, figure: 'passed' | 'failed' | 'cpuSeconds'): number =>
    some.reduce((total, { results }) => total + (results.at(-1)?.[figure] ?? 0), 0);
  const countsOf = (some: typeof states): string => `${sum(some, 'passed')} passed, ${sum(some, 'failed')} failed`;
  const lines = [...new Set(pieces.map(({ part }) => part))].map((part) => {
    const own = states.filter((state) => state.part === part);
    const finished = own.filter(({ results }) => results.length > 0).length;
    const cpu = `${Math.round(sum(own, 'cpuSeconds'))} s of CPU time`;
    return `${part}: ${finished} of ${own.length} pieces, ${cpu}, ${countsOf(own)}`;
  });
  for (const { results } of states) lines.push(...(results.at(-1)?.report ?? []));
  for (const { name, results } of states) {
    const failure = results.findLast(({ failed }) => failed > 0);
    if (failure === undefined) continue;
    lines.push(`${failure === results.at(-1) ? 'failed' : 'failed, and passed later'}: ${name}; see ${failure.log}`);
  }
  const left = states.filter(({ results }) => results.length === 0).length;
  const remedy = record.commit === null ? 'only the run of a commit can be continued' : 'the same command continues';
  if (left > 0) lines.push(`unfinished: ${left} of ${states.length} pieces are left; ${remedy}`);
  lines.push(countsOf(states));
  return { lines, exitCode: sum(states, 'failed') > 0 ? 1 : left > 0 ? unfinishedExitCode : 0 };
}
