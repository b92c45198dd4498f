import type {
  ClusterMemberStatus,
  JournalUsage,
  MasterWait,
  MembersAnswer,
  MemberWithRole,
  NodeRole,
  NodeStatus,
  ProducersStatus,
} from '@lockstep/api';
import type { BlockedProducers } from '@lockstep/core';
import { formatAddress } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import { supportedLevels } from '@lockstep/raft-log';
import type {
  LeadershipState,
  LeaderTerm,
  LogMemberStatus,
  MemberRole,
  MembersView,
  RaftStatus,
  ReplicatedLogStatus,
  Standing,
} from '@lockstep/raft-log';

import { formatQuantity, formatList, formatDuration } from '../explain/wording.ts';
import type { BrokerNodeOptions, ListenerOptions, NodeAccess } from '../assembly/node-options.ts';
import type { Readiness } from './status-types.ts';

export interface StatusInputs {
  readonly options: Pick<BrokerNodeOptions, 'broker' | 'node' | 'version'>;
  readonly log: ReplicatedLogStatus;
  readonly leadership: LeadershipState | null;
  readonly connections: number;
  readonly producers: BlockedProducers;
  readonly droppedReplies: number;
  readonly failover: string;
  readonly waiting: MasterWait | null;
  readonly disk: JournalUsage | null;
  readonly leaders: readonly LeaderTerm[];
}

/** The role as users see it. A leader that cannot serve yet, or no longer, is a candidate. */
export function nodeRole(
  raft: RaftStatus | null,
  leadership: LeadershipState | null,
  part: MemberRole | null = null,
): NodeRole {
  if (leadership?.leading === true) return 'master';
  if (raft === null) return 'candidate';
  const role = roleByPart(part, raft.standing);
  if (role !== 'slave') return role;
  return raft.role === 'follower' && raft.leader !== null ? 'slave' : 'candidate';
}

function roleByPart(part: MemberRole | null, standing: Standing | null): 'slave' | 'learner' | 'witness' | 'standby' {
  if (part === 'witness' || part === 'standby') return part;
  return part === 'learner' || part === 'joining' || standing === 'abstaining' ? 'learner' : 'slave';
}

/** What this node is to the cluster; null: nothing yet. */
export function ownMemberRole({ node, members, raft }: ReplicatedLogStatus): MemberRole | null {
  return raft === null ? null : (members.find(({ id }) => id === node)?.part ?? null);
}

/** The role of a node whose site does not serve; null: its site does. */
export function siteRoleOf({ site }: Pick<ReplicatedLogStatus, 'site'>): 'standby' | 'replaced' | null {
  if (site === undefined) return null;
  return site.isReplaced ? 'replaced' : site.standby === null ? null : 'standby';
}

/** Returns why a node serves no clients, for the log, or null if it may. */
export function unfitFor(log: ReplicatedLogStatus | null): string | null {
  const siteRole = log && siteRoleOf(log);
  if (siteRole !== null) return siteRole === 'standby' ? 'a standby member' : 'replaced by a takeover';
  if (log !== null && ownMemberRole(log) === 'witness') return 'a witness';
  return log?.removed === true ? 'no longer a member' : null;
}

export function nodeStatus(inputs: StatusInputs): NodeStatus {
  const { options, log, leadership, connections, producers, droppedReplies, failover, waiting, disk, leaders } = inputs;
  const { raft } = log;
  // When a master loses its majority, `log.leading` becomes false before `leadership` is updated. `/readyz` goes by
  // `log.leading`, and the status must not say master while `/readyz` says no.
  const role = siteRoleOf(log) ?? nodeRole(raft, log.leading ? leadership : null, ownMemberRole(log));
  const master =
    role === 'master' ? options.node : role === 'candidate' || role === 'replaced' ? null : (raft?.leader ?? null);
  const { standby = null, takeover = null } = log.site ?? {};
  const own = standby === null ? { role } : { role, lagSeconds: standby.lagMs / 1000 };
  return {
    broker: options.broker,
    node: options.node,
    role,
    master,
    term: raft?.term ?? 0,
    commitIndex: raft?.commitIndex ?? 0,
    lastIndex: raft?.lastIndex ?? 0,
    members: log.members.map((member) => ({
      ...memberStatus(member, master),
      ...(member.id === options.node ? own : {}),
    })),
    version: options.version,
    featureLevel: { inUse: log.level, supported: supportedLevels.max, heldBy: log.levelHolders ?? [] },
    connections,
    producers: producersStatus(producers),
    droppedReplies,
    failover,
    disk,
    masters: leaders.map(({ leader: node, ...rest }) => ({ node, ...rest })),
    ...(takeover === null ? {} : { takeover }),
    ...(waiting === null ? {} : { waiting }),
  };
}

function producersStatus({ connections: held, parkedBytes, holds, refused }: BlockedProducers): ProducersStatus {
  return { held, parkedBytes, holds, refused: Object.fromEntries(refused) };
}

/** A member, as far as the node whose view it is can tell. */
export function memberStatus(member: LogMemberStatus, master: NodeId | null): ClusterMemberStatus {
  const { id, part, standing, alive } = member;
  const address = member.address === null ? '' : formatAddress(member.address);
  const role = id === master ? 'master' : roleByPart(part, standing);
  // A new master assumes a `matchIndex` of 0 until the member answers. For a member that is down, that would look like
  // an empty disk.
  const isUnknown = alive === false && member.matchIndex === 0;
  const [matchIndex, lagEntries] = isUnknown ? [null, null] : [member.matchIndex, member.lag];
  const lag = member.lagMs === undefined ? {} : { lagSeconds: member.lagMs / 1000 };
  return { id, address, role, matchIndex, lagEntries, ...lag, alive, ...(member.isBehind && { paused: true }) };
}

/** Adds the member's role in the cluster and its obstacle, if any. */
function partMember(member: LogMemberStatus, master: NodeId | null): MemberWithRole {
  const { part, obstacle } = member;
  return { ...memberStatus(member, master), part, ...(obstacle === undefined ? {} : { obstacle }) };
}

/** The first parameter is the view of the member that answered; `status` is that of this node. */
export function membersAnswer(
  { by, confirmed, members }: MembersView,
  versions: ReadonlyMap<NodeId, string>,
  status: NodeStatus,
): MembersAnswer {
  const { node, role, master: known } = status;
  const master = confirmed ? by : known;
  const more = (id: NodeId): Partial<MemberWithRole> => {
    const version = versions.get(id);
    const { lagSeconds } = status.members.find((member) => member.id === node) ?? {};
    const own = lagSeconds === undefined ? { role } : { role, lagSeconds };
    return { ...(by === node && id === node ? own : {}), ...(version === undefined ? {} : { version }) };
  };
  return { by, confirmed, members: members.map((one) => ({ ...partMember(one, master), ...more(one.id) })) };
}

export interface ServingInputs extends Pick<BrokerNodeOptions, 'slaveClients'> {
  /** Null: the node is connected to the master. */
  readonly waiting: MasterWait | null;
  /** See `AppliedSettings.isKnown`; absent: the node knows the settings. */
  readonly knowsSettings?: boolean;
  readonly listeners?: readonly Pick<ListenerOptions, 'anonymous'>[];
  readonly access?: Pick<NodeAccess, 'refusesClients'>;
}

export const unknownSettings = "this node does not know the broker's settings yet: it has not caught up with a master";

/** Returns whether this node can serve clients at the moment. */
export function readiness(
  log: ReplicatedLogStatus,
  leadership: LeadershipState | null,
  { waiting, slaveClients, listeners, access, knowsSettings = true }: ServingInputs,
): Readiness {
  const no = (reason: string): Readiness => {
    const full = `${reason}${waitingText(waiting)}`;
    return waiting === null ? { ready: false, reason: full } : { ready: false, reason: full, waiting };
  };
  const siteReason = whySiteWaits(log);
  if (siteReason !== null) return no(siteReason);
  if (log.gate !== undefined) return no(whyGated(log.gate.closedBy));
  if (log.holder !== undefined) {
    return no(
      `this node is not a member of a cluster yet: its disk is empty, and node ${log.holder} has the data of the broker; see the alarm \`no-majority\``,
    );
  }
  if (log.raft === null) {
    const missing = log.waitingFor.length === 0 ? '' : `; no contact yet with ${log.waitingFor.join(', ')}`;
    return no(`this node is not a member of a cluster yet${missing}`);
  }
  if (log.removed) {
    return no(
      'this node is no longer a member of the broker; its alarm `removed` says whether it has messages that the others lack, and how it can rejoin',
    );
  }
  if (log.isPaused === true) return no('the disk of this node is full: see its alarm `disk-full`');
  const refusal = access?.refusesClients(listeners?.some(({ anonymous }) => anonymous) === true) ?? null;
  if (refusal !== null) return no(refusal);
  if (leadership?.role === 'leader') {
    if (log.leading) return knowsSettings ? { ready: true, reason: 'master' } : no(unknownSettings);
    return no('this node was elected master but has not heard from a majority of the members recently');
  }
  const { leader } = log.raft;
  if (leader === null) return no(whyNoMaster(log, waiting?.forMs ?? null));
  if (ownMemberRole(log) === 'witness') {
    return { ready: false, reason: `witness, which serves no clients; the master is ${leader}` };
  }
  if (slaveClients === 'refuse') {
    return { ready: false, reason: `slave of ${leader}, and slaveClients is \`refuse\`` };
  }
  if (waiting === null) return knowsSettings ? { ready: true, reason: `slave of ${leader}` } : no(unknownSettings);
  return no(`clients wait: this node is not attached to the new master, ${leader}, yet`);
}

function whyGated(closedBy: NodeId | null): string {
  if (closedBy === null)
    return 'this node was restored, and asks the configured members whether they were restored too';
  return `node ${closedBy} belongs to another restore, so this node serves no clients: see its alarm \`two-takeovers\``;
}

function whySiteWaits({ site, raft }: ReplicatedLogStatus): string | null {
  if (site === undefined) return null;
  if (site.isReplaced)
    return 'the standby site has taken over, so this node serves no clients: see its alarm `replaced`';
  if (site.asking.length > 0)
    return `this node asks ${formatList(site.asking)} whether the standby site has taken over`;
  if (site.standby === null) return null;
  const leader = raft?.leader ?? null;
  return `standby member, which serves no clients; ${leader === null ? 'it knows no master' : `the master is ${leader}`}`;
}

function waitingText(waiting: MasterWait | null): string {
  if (waiting === null || waiting.clients === 0) return '';
  const { clients, closedInMs } = waiting;
  const end =
    closedInMs === null ? '' : `, and ${clients === 1 ? 'is' : 'are'} disconnected in ${formatDuration(closedInMs)}`;
  return `; ${formatQuantity(clients, 'client')} of this node ${clients === 1 ? 'waits' : 'wait'} for a master${end}`;
}

/** Explains why the node has no master. `forMs`: how long it has had none; null: unknown. */
function whyNoMaster({ raft, members, node, site }: ReplicatedLogStatus, forMs: number | null): string {
  const since = forMs === null ? '' : ` for ${formatDuration(forMs)}`;
  if (site?.rival)
    return `no master is known${since}, and node ${site.rival.by} belongs to another broker: see the alarm \`two-takeovers\``;
  if (raft?.standing === 'abstaining' || raft?.configuration.configuration.voters.length === 0) {
    const data =
      'start the members that still have their data; if they are not a majority, stop one and run `lockstep restore DATA` there';
    const hint =
      raft.configuration.configuration.voters.length > 0
        ? ''
        : '; a new node waits until `lockstep members add` makes it a member';
    return `no master is known${since}, and this node can't vote until it has caught up with one, because its disk was empty: ${data}${hint}`;
  }
  const { reached, missing, needed } = reachableVoters({ members, node });
  const found = missing.length === 0 ? 'all can be reached' : `${formatList(missing)} can't be reached from here`;
  const advice =
    reached.length < needed
      ? 'start the missing members; if they are lost for good, stop this node and run `lockstep restore DATA`'
      : 'if no election succeeds, check the logs of the members';
  return `no master is known${since}: a majority of the members, with their data, is needed to elect one (${needed} of ${reached.length + missing.length}); ${found}: ${advice}`;
}

/** Returns the reachable and the unreachable voters, and the number needed for a majority. */
export function reachableVoters({ members, node }: Pick<ReplicatedLogStatus, 'members' | 'node'>): {
  readonly reached: readonly NodeId[];
  readonly missing: readonly NodeId[];
  readonly needed: number;
} {
  const voters = members.filter(({ part }) => part !== 'learner' && part !== 'joining' && part !== 'standby');
  const isThere = ({ id, alive }: LogMemberStatus): boolean => id === node || alive;
  const reached = voters.filter(isThere).map(({ id }) => id);
  const missing = voters.filter((one) => !isThere(one)).map(({ id }) => id);
  return { reached, missing, needed: Math.floor(voters.length / 2) + 1 };
}
