import type { MasterTerm, MembersAnswer } from '@lockstep/api';
import type { NodeId } from '@lockstep/kernel';

import type { ProcessDetails } from '../status/status-types.ts';

/** A node's reply to the request `nodeDetails`. */
export interface NodeDetails extends ProcessDetails {
  readonly node: NodeId;
  /** The masters since its process started. */
  readonly masters: readonly MasterTerm[];
}

const mastersMax = 20;

/** Adds what the nodes report about themselves to the list of members. */
export function withDetails(answer: MembersAnswer, nodes: readonly NodeDetails[]): MembersAnswer {
  const members = answer.members.map((member) => {
    const { usage, consoleUrl } = nodes.find(({ node }) => node === member.id) ?? {};
    return { ...member, ...(usage && { usage }), ...(consoleUrl === undefined ? {} : { consoleUrl }) };
  });
  return { ...answer, members, masters: mergeMasters(nodes.flatMap(({ masters }) => masters)) };
}

/**
 * Combines what several nodes saw of the masters, newest first. A node that was down or suspended notices a change late,
 * so the earliest report of each start and each end counts.
 */
export function mergeMasters(reports: readonly MasterTerm[]): readonly MasterTerm[] {
  const byTerm = new Map<number, MasterTerm>();
  for (const report of reports) {
    const known = byTerm.get(report.term) ?? report;
    const firstEnded = (report.endedMs ?? Infinity) < (known.endedMs ?? Infinity) ? report : known;
    byTerm.set(report.term, { ...firstEnded, sinceMs: Math.min(known.sinceMs, report.sinceMs) });
  }
  const masters = [...byTerm.values()].toSorted((one, other) => other.term - one.term).slice(0, mastersMax);
  return masters.map((master, i) => {
    const next = masters[i - 1];
    if (next === undefined || master.endedMs !== null) return master;
    return { ...master, endedMs: next.sinceMs, why: `node ${next.node} was elected` };
  });
}
