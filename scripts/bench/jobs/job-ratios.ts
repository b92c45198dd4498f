import { medianOf } from '../../harness/statistics.ts';
import { Table } from '../../harness/table.ts';
import type { JobFigures, JobsResult, Result } from '../results.ts';

/**
 * Each row is a figure of Lockstep with `duplicate-id`, divided by the same figure of `peer`. If `peer` is null, the
 * divisor is the figure of Lockstep without `duplicate-id`.
 */
const rows: readonly (readonly [text: string, figure: keyof JobFigures, nodes: number, peer: string | null])[] = [
  ['jobs a second against BullMQ', 'jobsPerSecond', 1, 'BullMQ'],
  ['jobs a second against NATS, one node', 'jobsPerSecond', 1, 'NATS'],
  ['jobs a second against NATS, three nodes', 'jobsPerSecond', 3, 'NATS'],
  ["the client's CPU time for a job against BullMQ's", 'clientMicros', 1, 'BullMQ'],
  ["one node's CPU time for a job against the same without duplicate-id", 'serverMicros', 1, null],
  ["three nodes' CPU time for a job against the same without duplicate-id", 'serverMicros', 3, null],
];

/** The median of one figure of all runs. */
export function medianOfJobs({ runs }: JobsResult, figure: keyof JobFigures): number {
  return medianOf(runs, (run) => run[figure]);
}

/** A table with a column for each build of Lockstep; nothing if the scenario `jobs` has not run. */
export function jobRatios(results: readonly Result[]): readonly string[] {
  const jobs = results.filter((result) => result.kind === 'jobs');
  const builds = [...new Set(jobs.filter(({ hasIds }) => hasIds !== null).map(({ system }) => system))];
  const valueOf = (system: string, nodes: number, hasIds: boolean | null, figure: keyof JobFigures): number => {
    const found = jobs.find((one) => one.system === system && one.nodes === nodes && one.hasIds === hasIds);
    return found === undefined ? NaN : medianOfJobs(found, figure);
  };
  const table = new Table(
    [['jobs', Math.max(...rows.map(([text]) => text.length))], ...builds.map((build) => [build, 8] as const)],
    1,
  );
  const lines = rows.flatMap(([text, figure, nodes, peer]) => {
    const ratios = builds.map(
      (build) =>
        valueOf(build, nodes, true, figure) / valueOf(peer ?? build, nodes, peer === null ? false : null, figure),
    );
    const cells = ratios.map((ratio) => (Number.isNaN(ratio) ? '' : `${ratio.toFixed(2)} ×`));
    return cells.some((cell) => cell !== '') ? [table.row([text, ...cells])] : [];
  });
  return lines.length === 0 ? [] : ['', table.head(), ...lines];
}
