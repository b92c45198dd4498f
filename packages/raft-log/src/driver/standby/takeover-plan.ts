import { arrayOf, isCount, isFlag, isNodeId, isText, orNull, withFields } from '@lockstep/kernel';
import type { JsonCheck, NodeId } from '@lockstep/kernel';

import { membersOf, standbyOf } from '../../node/index.ts';
import type { Configuration } from '../../node/index.ts';
import type { MemberChangeResult } from '../membership/operator-requests.ts';

export interface TakeoverRequest {
  /** Both sites run, and exchange their roles. */
  readonly planned: boolean;
  /** False: nothing is changed. */
  readonly confirmed: boolean;
  /** Standby members that can't be reached. They are no members afterwards. */
  readonly without: readonly NodeId[];
}

/** What a takeover does, or would do. */
export interface TakeoverPlan {
  readonly leader: NodeId;
  /** The last entry that the leader has. */
  readonly position: number;
  /** It has everything that was committed until this time of the first site's wall clock; null: unknown. */
  readonly reachedMs: number | null;
  /**
   * The number of messages up to `position` whose records the leader has not received or has lost; null: its program
   * does not say.
   */
  readonly lacking: number | null;
  /** The members of the site that takes over, with the leader. */
  readonly members: readonly NodeId[];
  /** The members of the other site. */
  readonly former: readonly NodeId[];
}

export type TakeoverFailure = Extract<MemberChangeResult, { done: false }>;
export type TakeoverResult = ({ readonly done: true } & TakeoverPlan) | TakeoverFailure;

/** What a standby member says about itself before a takeover. */
export interface StandbyReport {
  readonly id: NodeId;
  /** The members of its site; empty: it is not a standby member. */
  readonly site: readonly NodeId[];
  /** The members of the other site that answer it. */
  readonly answering: readonly NodeId[];
  /** It has a state, and has had everything that was committed at some time since its disk was empty or damaged. */
  readonly isComplete: boolean;
  readonly isWitness: boolean;
  readonly term: number;
  readonly lastTerm: number;
  readonly position: number;
  readonly reachedMs: number | null;
  /** The id of the cluster that a takeover by this process makes. */
  readonly nextClusterId: string;
}

export const isStandbyReport: JsonCheck<StandbyReport> = withFields<StandbyReport>({
  id: isNodeId,
  site: arrayOf(isNodeId),
  answering: arrayOf(isNodeId),
  isComplete: isFlag,
  isWitness: isFlag,
  term: isCount,
  lastTerm: isCount,
  position: isCount,
  reachedMs: orNull(isCount),
  nextClusterId: isText,
});

/**
 * The members that can take over together with `node`; empty: it can't take over. In the middle of a planned switch
 * they are voters already, but can't decide without the first site.
 */
export function siteOf(configuration: Configuration, node: NodeId): readonly NodeId[] {
  const { standby = [], voters, votersOutgoing } = configuration;
  const isSwitching = votersOutgoing.length > 0 && votersOutgoing.every((id) => standby.includes(id));
  const site = isSwitching ? voters : standbyOf(configuration);
  return site.includes(node) ? site.toSorted() : [];
}

export function otherSiteOf(configuration: Configuration, site: readonly NodeId[]): readonly NodeId[] {
  return membersOf(configuration).filter((id) => !site.includes(id));
}

/**
 * Chooses the member with the longest log, or returns why there must be no takeover. `reports`: of the members of
 * `site` that have answered.
 */
export function chooseLeader(
  { planned, without }: TakeoverRequest,
  site: readonly NodeId[],
  reports: readonly StandbyReport[],
): StandbyReport | string {
  const hasAnswered = (member: NodeId): boolean => reports.some(({ id }) => id === member);
  const byLog = reports.toSorted(
    (one, other) => other.lastTerm - one.lastTerm || other.position - one.position || (one.id < other.id ? -1 : 1),
  );
  const unknown = byLog[0]?.site.filter((id) => !site.includes(id)) ?? [];
  if (unknown.length > 0)
    return `node ${byLog[0]!.id} knows of the standby members ${unknown.join(', ')}, whose addition this node has missed: run the command at ${byLog[0]!.id}`;
  const stranger = without.find((id) => !site.includes(id));
  if (stranger !== undefined) return `${stranger} is not a standby member: leave out \`--without ${stranger}\``;
  const present = without.find(hasAnswered);
  if (present !== undefined) return `node ${present} answers: leave out \`--without ${present}\`, or stop it`;
  const promoted = reports.find((report) => report.site.length === 0);
  if (promoted !== undefined)
    return `node ${promoted.id} is not a standby member by its own log: see \`lockstep status\` there`;
  const answering = [...new Set(reports.flatMap((report) => report.answering))].toSorted();
  if (!planned && answering.length > 0)
    return `the first site still answers (${answering.join(', ')}): stop all of its nodes, or exchange the roles of the sites with \`--planned\``;
  if (planned && answering.length === 0)
    return 'the first site does not answer, and a planned switch needs it: if it is stopped, leave out `--planned`';
  const silent = site.filter((id) => !hasAnswered(id) && !without.includes(id));
  if (silent.length > 0) {
    const flags = silent.map((id) => `--without ${id}`).join(' ');
    return `no answer from the standby members ${silent.join(', ')}, which may have more entries or may have taken over: start them, or stop them and add \`${flags}\``;
  }
  const holders = byLog.filter(({ isWitness }) => !isWitness).map(({ id }) => id);
  return (
    byLog.find(({ isComplete }) => isComplete) ??
    `no standby member has a complete state, because none has caught up since its disk was empty or damaged: ${saveTheRest(holders)}`
  );
}

/** The remedy for standby members that can't take over. */
export function saveTheRest(holders: readonly NodeId[]): string {
  if (holders.length === 0) return 'start the first site, or restore a backup';
  const nodes = holders.length === 1 ? `node ${holders[0]}` : `the nodes ${holders.join(', ')}`;
  return `start the first site; if it is lost, stop ${nodes} and run \`lockstep recover DATA --sole-member --partial\` there, which shows what is left and saves it`;
}
