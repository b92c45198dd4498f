import { arrayOf, isCount, isFlag, isNodeId, isText, orAbsent, orNull, withFields } from '@lockstep/kernel';
import type { JsonCheck, NodeId } from '@lockstep/kernel';

import { membersOf, standbyOf } from '../../node/index.ts';
import type { Configuration } from '../../node/index.ts';
import type { MemberChangeResult } from '../membership/operator-requests.ts';

export interface TakeoverRequest {
  /** Both sites run, and exchange their roles. */
  readonly planned: boolean;
  /** False: nothing is changed. */
  readonly confirmed: boolean;
  /** Standby members that can't be reached. They are not members afterwards. */
  readonly without: readonly NodeId[];
}

/** What a takeover does, or would do. */
export interface TakeoverPlan {
  readonly leader: NodeId;
  /** The last entry that the leader has. */
  readonly position: number;
  /** The leader has everything that was committed until this time of the first site's wall clock; null: unknown. */
  readonly reachedMs: number | null;
  /**
   * The number of messages up to `position` whose records the leader has not received or has lost; null: the leader's
   * version does not report it.
   */
  readonly lacking: number | null;
  /** The members of the site that takes over, with the leader. */
  readonly members: readonly NodeId[];
  /** The members of the other site. */
  readonly former: readonly NodeId[];
  /** Those of `members` with entries after `position`, which the leader cannot get. They set their data aside. */
  readonly ahead?: readonly NodeId[];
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
  /**
   * The member has a state. Since its disk was last empty or damaged, it has caught up with the leader at least once.
   */
  readonly isComplete: boolean;
  readonly isWitness: boolean;
  readonly term: number;
  readonly lastTerm: number;
  readonly position: number;
  readonly reachedMs: number | null;
  /** The id of the cluster that a takeover by this process makes. */
  readonly nextClusterId: string;
  /**
   * The first entry that the member can send to the leader of the takeover. Versions before 0.6 leave this and the next
   * field out.
   */
  readonly firstIndex?: number | undefined;
  /** By its own log, it is a voter of a cluster that no takeover has replaced. */
  readonly isVoter?: boolean | undefined;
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
  firstIndex: orAbsent(isCount),
  isVoter: orAbsent(isFlag),
});

/**
 * The members that can take over together with `node`; empty: it can't take over. If the first site is lost in the
 * middle of a planned switch, the former standby members are voters already, in a joint configuration. They can't
 * decide anything without the first site, so they may still take over.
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
  // A node that does not report itself as a standby member blocks the takeover. The exception is a former voter that
  // was down during a planned switch, and has not heard of it: if the latest log lists it as a standby member, it is
  // one.
  const promoted = reports.find(
    ({ id, site: own, isVoter }) => own.length === 0 && !(isVoter && byLog[0]!.site.includes(id)),
  );
  if (promoted !== undefined)
    return `node ${promoted.id} is not a standby member by its own log, and \`lockstep status\` there says why: if its site does not serve, stop it and add \`--without ${promoted.id}\`, and later bring its messages back with \`lockstep restore DATA --admin URL\``;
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
    byLog.find(({ isComplete, site: own }) => isComplete && own.length > 0) ??
    `no standby member has a complete state, because none has caught up since its disk was empty or damaged: ${saveTheRest(holders)}`
  );
}

/** Returns the donor: the member that can send the leader the most entries beyond the end of the leader's log. */
export function chooseDonor(leader: StandbyReport, reports: readonly StandbyReport[]): StandbyReport | undefined {
  return findAhead(leader, reports)
    .filter(({ firstIndex = Infinity }) => firstIndex <= leader.position + 1)
    .toSorted((one, other) => other.position - one.position)[0];
}

/** Returns the members whose logs go on after the entry `last`, with entries that may be committed. */
export function findAhead(
  last: Pick<StandbyReport, 'position' | 'lastTerm'>,
  reports: readonly StandbyReport[],
): readonly StandbyReport[] {
  return reports.filter(({ position, lastTerm }) => position > last.position && lastTerm >= last.lastTerm);
}

/** The remedy for standby members that can't take over. */
export function saveTheRest(holders: readonly NodeId[]): string {
  if (holders.length === 0) return 'start the first site, or load a backup with `lockstep restore`';
  const nodes = holders.length === 1 ? `node ${holders[0]}` : `the nodes ${holders.join(', ')}`;
  return `start the first site; if it is lost, stop ${nodes} and run \`lockstep restore DATA --partial\` there, which shows what is left and saves it`;
}
