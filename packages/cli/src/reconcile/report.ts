import {
  defaultHost,
  hostOf,
  isScheduleQueue,
  isNamedTopic,
  isRetainedQueue,
  plainName,
  topicOfRetained,
} from '@lockstep/kernel';
import { formatList } from '@lockstep/node';

import { describeBranches, formatCount } from '../offline/texts.ts';
import type { BrokerView } from './broker-view.ts';
import { byLatestEnd, isMajority } from './compare-logs.ts';
import type { LogDifference } from './find-missing.ts';
import { reasons } from './import-plan.ts';
import type { ImportPlan, OmissionReason } from './import-plan.ts';
import { isDescendant } from './kinship.ts';
import type { LogSummary } from './saved-log.ts';

/** Each list is printed up to this length. `--json` has all of it. */
const printedMax = 20;

/** What a reconciliation does, or would do. Its fields are those of `--json`. */
export interface ReconcileReport {
  /** False: it is a preview. */
  readonly done: boolean;
  readonly nodes: readonly string[];
  /** Such as `the backup of 2026-03-01 02:00:00 UTC`. */
  readonly backups: readonly string[];
  /** The ids of the brokers to which sources belong, apart from that of the running one. */
  readonly otherBrokers: readonly string[];
  /** The nodes and backups of clusters that were made from the running one. */
  readonly descendants: readonly string[];
  readonly messages: number;
  readonly queues: readonly { readonly host: string; readonly queue: string; readonly messages: number }[];
  /** Subscriptions and streams that were made at the lost site. */
  readonly declared: readonly { readonly host: string; readonly queue: string }[];
  readonly leftOut: readonly (ReconcileReport['queues'][number] & { readonly reason: OmissionReason })[];
  /**
   * How many of the messages in `queues` became needless during the import: their producers sent them again, or newer
   * ones took their places.
   */
  readonly outdated: number;
  /** Among the messages in `queues`, those that the broker may have had. */
  readonly doubtful: number;
  /** Missing messages whose records the sources lack. */
  readonly unreadable: number;
  /** The number of entries that the broker lacks and no source has. */
  readonly lostEntries: number;
  /** The number of messages in transactions that may have lost a part with the entries that `lostEntries` counts. */
  readonly incomplete: number;
  /** The prepared XA branches of the sources that are not imported. */
  readonly branches: readonly number[];
  /** Members whose logs may have further confirmed messages. */
  readonly absent: readonly string[];
}

function nameOf(queue: string): { readonly host: string; readonly queue: string } {
  return { host: hostOf(queue), queue: plainName(queue) };
}

function namesOf(logs: readonly LogSummary[]): readonly string[] {
  return [...new Set(logs.map(({ node }) => node))].toSorted();
}

/** `imported` is null for a preview. `contained` are the logs of which the broker has had every entry. */
export function makeReport(
  broker: BrokerView,
  logs: readonly LogSummary[],
  differences: readonly LogDifference[],
  plan: ImportPlan,
  imported: number | null,
  contained: readonly LogSummary[],
): ReconcileReport {
  const counts = new Map<string, number>();
  for (const { queue } of plan.messages) counts.set(queue, (counts.get(queue) ?? 0) + 1);
  const declared = new Set([...plan.newBindings, ...plan.newStreams.keys()].filter((queue) => !isRetainedQueue(queue)));
  // The logs of one cluster fill each other's gaps. So only the log with the latest end counts for what is still
  // missing of each cluster.
  const latest = differences.filter(({ log: { head } }, i) =>
    differences.slice(0, i).every(({ log }) => log.head.clusterId !== head.clusterId),
  );
  const sum = (count: (difference: LogDifference) => number): number =>
    latest.reduce((all, one) => all + count(one), 0);
  const lostEntries = sum(({ log, shared }) =>
    log.holes.reduce((all, [first, last]) => all + Math.max(0, last - Math.max(first - 1, shared)), 0),
  );
  const absent = logs
    .filter((log) => !contained.includes(log))
    .toSorted(byLatestEnd)
    .flatMap((head, i, sorted) => {
      const ofCluster = sorted.filter(({ clusterId }) => clusterId === head.clusterId);
      if (ofCluster[0] !== sorted[i] || (isMajority(head, ofCluster) && lostEntries === 0)) return [];
      return head.voters.flat().filter((id) => !ofCluster.some(({ node }) => node === id));
    });
  return {
    done: imported !== null,
    nodes: namesOf(logs.filter(({ savedAtMs }) => savedAtMs === undefined)),
    backups: namesOf(logs.filter(({ savedAtMs }) => savedAtMs !== undefined)),
    otherBrokers: [...new Set(logs.map((log) => log.broker))].filter((id) => id !== broker.basis.broker).toSorted(),
    descendants: namesOf(differences.flatMap(({ log }) => (isDescendant(log, broker) ? [log.head] : []))),
    messages: imported ?? plan.messages.length,
    queues: Array.from(counts, ([queue, messages]) => ({ ...nameOf(queue), messages })),
    declared: Array.from(declared, nameOf),
    leftOut: [...plan.leftOut].flatMap(([queue, byReason]) =>
      Array.from(byReason, ([reason, messages]) => ({ ...nameOf(queue), messages, reason })),
    ),
    outdated: plan.messages.length - (imported ?? plan.messages.length),
    doubtful: plan.messages.filter(({ isDoubtful }) => isDoubtful).length,
    unreadable: sum(({ unreadable }) => unreadable),
    lostEntries,
    incomplete: sum(({ log, shared }) => log.abandoned.filter((position) => position > shared).length),
    branches: latest.flatMap(({ branches }) => branches),
    absent: [...new Set(absent)].toSorted(),
  };
}

function describeQueue({ host, queue }: ReconcileReport['declared'][number]): string {
  const name = isRetainedQueue(queue)
    ? `${topicOfRetained(queue)}, retained`
    : isScheduleQueue(queue)
      ? 'schedules'
      : isNamedTopic(queue)
        ? `${queue}, for linked brokers`
        : queue;
  return host === defaultHost ? name : `${name} in ${host}`;
}

function listed(lines: readonly string[]): readonly string[] {
  const more = lines.length - printedMax;
  return more > 0 ? [...lines.slice(0, printedMax), `  … and ${more} more, which \`--json\` lists`] : lines;
}

/** The lines that follow the number of messages. */
export function describeDetails(report: ReconcileReport): readonly string[] {
  const { queues, declared, leftOut, outdated, doubtful, unreadable, lostEntries, incomplete, absent } = report;
  const messages = (count: number): string => formatCount(count, 'message');
  const { otherBrokers, descendants, branches } = report;
  const notes = [
    otherBrokers.length > 0 && `warning: sources belong to another broker: ${formatList(otherBrokers)}`,
    descendants.length > 0 &&
      `warning: the broker of ${formatList(descendants)} was made from this one by a restore or a takeover; if it is a test broker, these are test messages`,
    outdated > 0 &&
      `${messages(outdated)} of these had become needless when the import ended, and are not counted; a named schedule of the broker stays as it is, even if that of the sources differs`,
    doubtful > 0 &&
      `${messages(doubtful)} of these may have been consumed here: nothing shows whether their transactions had ended at the takeover`,
    unreadable > 0 &&
      `still missing: ${messages(unreadable)} whose records are not in these sources; on the machine of a lost node, run \`lockstep restore DATA --admin URL\` with its data directory`,
    lostEntries > 0 &&
      `still missing: ${formatCount(lostEntries, 'log entr', 'y', 'ies')} that none of these nodes has`,
    incomplete > 0 && `still missing: ${messages(incomplete)} of transactions that may depend on those entries`,
    branches.length > 0 &&
      `left out: ${describeBranches(branches)}, as if rolled back; the database may have committed its part`,
    absent.length > 0 &&
      `not compared: ${formatList(absent)}; they may have further confirmed messages, unless the broker was made from their data or an earlier run has compared it`,
  ];
  return [
    ...listed(queues.map((one) => `  ${describeQueue(one)}: ${messages(one.messages)}`)),
    ...listed(declared.map((one) => `  ${report.done ? 'made' : 'to be made'}: ${describeQueue(one)}`)),
    ...listed(
      leftOut.map((one) => `  left out: ${messages(one.messages)} of ${describeQueue(one)}: ${reasons[one.reason]}`),
    ),
    ...notes.flatMap((note) => (note === false ? [] : [`  ${note}`])),
  ];
}

export function describeReport(report: ReconcileReport): string {
  const { done, nodes, messages, declared } = report;
  const logs = nodes.length === 0 ? [] : [`${nodes.length === 1 ? 'the log' : 'the logs'} of ${formatList(nodes)}`];
  const sources = [...logs, ...report.backups].join(', and ');
  const head = `${formatCount(messages, 'message')} ${done ? 'imported' : 'would be imported'} from ${sources}`;
  const hint = done || messages + declared.length === 0 ? [] : ['nothing was changed: to go on, add `--yes`'];
  return [head, ...describeDetails(report), ...hint].join('\n');
}
