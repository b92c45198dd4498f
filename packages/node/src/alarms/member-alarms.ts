import type { MasterWait } from '@lockstep/api';
import type { NodeId } from '@lockstep/kernel';
import { followsLog } from '@lockstep/raft-log';
import type { LogMemberStatus, RemovedEntries } from '@lockstep/raft-log';

import { formatQuantity, formatList, formatDuration } from '../explain/wording.ts';
import { reachableVoters } from '../status/node-status.ts';
import { distrustRemedy } from './connection-alarms.ts';
import type { AlarmCondition } from './types.ts';

/** A node may be without a master this long without an alarm. An election takes less time. */
const masterlessMs = 3000;
/** A member may be unreachable this long without an alarm, which covers the time for a new connection. */
const downMs = 5000;
/** A slave this far behind needs some time before it could take over. */
const behindEntries = 10_000;
const behindMs = 10_000;

export interface MemberAlarmInput {
  readonly node: NodeId;
  readonly isMaster: boolean;
  readonly members: readonly LogMemberStatus[];
  /** This node has an empty disk, and has not yet founded a broker with others or joined one. */
  readonly isNew: boolean;
  /** See `ReplicatedLogStatus.holder`. */
  readonly holder?: NodeId | undefined;
  /** See `ReplicatedLogStatus.awaited`. */
  readonly awaited?: readonly NodeId[] | undefined;
  /** This node has the alarm `two-takeovers`. */
  readonly hasRival?: boolean;
  readonly isWitness?: boolean;
  /** Null unless this node was removed from the broker. */
  readonly removed: RemovedEntries | null;
  /** Null while this node is connected to a master. */
  readonly waiting: MasterWait | null;
  /** See `MasterConnection.unreachedMaster`. */
  readonly unreachedMaster?: NodeId | null;
  /** Host names whose lookups are slow or fail. */
  readonly lookups?: readonly AlarmCondition[];
}

/** Alarms for members. The master reports unreachable and slow members; each node reports a missing master itself. */
export function memberAlarms(input: MemberAlarmInput): readonly AlarmCondition[] {
  const duplicates = input.members.flatMap(({ id, duplicate }) =>
    duplicate === undefined ? [] : [runsTwice(id, duplicate, id === input.node)],
  );
  // If this process is a second one with this node's id, the other members refuse it, so they all seem to be down.
  // Alarms about them would mislead.
  const isRefused = duplicates.some(({ about }) => about === input.node);
  if (isRefused) return duplicates;
  return [...duplicates, ...availabilityAlarms(input), ...(input.awaited ?? []).map((id) => notJoined(id, input))];
}

function notJoined(id: NodeId, { node, members }: MemberAlarmInput): AlarmCondition {
  const isAlone = members.length === 1;
  const reason = `node ${id} has not joined the restored node ${node}${isAlone ? ', which has the only copy of new messages' : ''}`;
  const remedy = `start ${id} with an empty data directory, or take it out of \`cluster.members\` and restart ${node}; if it has data, never start it with that: stop it, move its data away, and run \`lockstep restore DATA --admin URL\` with that directory`;
  return {
    code: 'member-down',
    severity: isAlone ? 'critical' : 'warning',
    about: id,
    reason,
    remedy,
    afterMs: downMs,
  };
}

function runsTwice(id: NodeId, detail: string, isRefused: boolean): AlarmCondition {
  const reason = `two processes run as node ${id}: ${detail}`;
  const remedy = `stop ${isRefused ? 'this' : 'the second'} process; a further node needs an id of its own (\`--node\`) and an empty data directory`;
  return { code: 'member-twice', severity: isRefused ? 'critical' : 'warning', about: id, reason, remedy };
}

function availabilityAlarms({
  node,
  isMaster,
  members,
  isNew,
  holder,
  hasRival = false,
  isWitness = false,
  removed,
  waiting,
  unreachedMaster = null,
  lookups = [],
}: MemberAlarmInput): readonly AlarmCondition[] {
  if (removed !== null) return [removal(node, removed)];
  if (waiting !== null) {
    if (waiting.forMs < masterlessMs) return [];
    if (unreachedMaster !== null && !hasRival && lookups.length === 0)
      return isWitness ? [] : [noChannel(node, unreachedMaster, waiting)];
    const alarm =
      uncalled(node, members, waiting, isNew) ??
      (isNew ? notMember(node, holder, isWitness) : noMajority(node, members, waiting, lookups.length > 0, isWitness));
    const remedy = hasRival ? 'follow the alarm `two-takeovers`' : alarm.remedy;
    return [{ ...alarm, remedy, reason: [alarm.reason, ...lookups.map(({ reason }) => reason)].join('; ') }];
  }
  if (!isMaster) return [];
  const risk = describeRisk(node, members);
  return members.flatMap(({ id, part, alive, isBehind, lag, connectionProblem }): readonly AlarmCondition[] => {
    if (id === node || part === 'standby') return [];
    if (!alive) {
      const isDistrust = connectionProblem?.isDistrust === true;
      const reason = `the master can't reach node ${id}${isDistrust ? `: ${connectionProblem.text}` : ''}${risk}`;
      const remedy = isDistrust
        ? distrustRemedy
        : 'start it, or repair the network between them; if it never returns, remove it with `lockstep members remove`';
      return [{ code: 'member-down', severity: 'warning', about: id, reason, remedy, afterMs: downMs }];
    }
    // A paused member raises `disk-full` itself.
    if (lag === null || lag < behindEntries || isBehind === true) return [];
    const reason = `node ${id} is ${formatQuantity(lag, 'log entry', 'log entries')} behind the master`;
    const remedy =
      'if the number does not fall, its disk or network is too slow: compare them with those of the other nodes';
    return [{ code: 'member-behind', severity: 'warning', about: id, reason, remedy, afterMs: behindMs }];
  });
}

/** Returns the end of the reason of `member-down`; empty while the broker has a voter to spare. */
function describeRisk(node: NodeId, members: readonly LogMemberStatus[]): string {
  const { reached, missing, needed } = reachableVoters({ node, members });
  // A member that has lost its disk has no vote until it has caught up.
  const voting = members.filter(
    (one) => reached.includes(one.id) && one.standing !== 'abstaining' && followsLog(one),
  ).length;
  if (missing.length === 0 || voting > needed) return '';
  return `; only ${voting} of ${reached.length + missing.length} voters are left, so one more failure or restart stops the broker`;
}

/**
 * The alarm of a node that other members accept, but do not call. Such a node needs no `members add`, even if its disk
 * is empty. Null: all of them call it, or too few of them run.
 */
function uncalled(
  node: NodeId,
  members: readonly LogMemberStatus[],
  { forMs }: MasterWait,
  isNew: boolean,
): AlarmCondition | null {
  const silent = members.filter(
    ({ reachable, connectionProblem }) => reachable && connectionProblem?.isConnected === false,
  );
  const { reached, needed } = reachableVoters({ node, members });
  if (silent.length === 0 || (!isNew && reached.length < needed)) return null;
  const names = formatList(silent.map(({ id }) => id));
  const reason = `node ${node} has had no master for ${formatDuration(forMs)}, and serves no clients: it connects to ${names}, but gets no connection in return`;
  const remedy = `check that the address of ${node} in \`lockstep members\` leads to this machine, and that its peer port is open; after a move, name servers can return the old address for some time`;
  return { code: 'no-majority', severity: 'critical', about: null, reason, remedy };
}

function noChannel(node: NodeId, master: NodeId, { forMs }: MasterWait): AlarmCondition {
  const reason = `node ${node} hears the master ${master}, but has had no channel to it for ${formatDuration(forMs)}, so it serves no clients`;
  const remedy = `check that ${node} can open new connections to the peer port of ${master}: firewalls, host names and certificates`;
  return { code: 'clients-wait', severity: 'warning', about: node, reason, remedy, afterMs: masterlessMs };
}

function removal(node: NodeId, entries: RemovedEntries): AlarmCondition {
  const removed = `node ${node} was removed from the broker and serves no clients`;
  const restore =
    'keep its data: stop it, and run `lockstep restore DATA --admin URL`, which adds what the broker lacks';
  if (entries.kind === 'replicated') {
    const remedy =
      'the members have all of its messages: stop it and delete its data; to rejoin, it must be added again';
    // The replicated log has already logged the removal.
    return { code: 'removed', severity: 'warning', about: null, reason: removed, remedy, isLogged: true };
  }
  if (entries.kind === 'missing') {
    const reason = `${removed}; it has committed entries that the members lack, and may have the only copies of confirmed messages`;
    const remedy = `${restore}; at its next start, it moves its data into a folder of that directory, and can be added again`;
    return { code: 'removed', severity: 'critical', about: null, reason, remedy };
  }
  const reason = `${removed}; it can't tell whether the members have all of its confirmed messages`;
  const remedy = `${restore}; to rejoin, it must be added again and start with another data directory`;
  return { code: 'removed', severity: 'warning', about: null, reason, remedy };
}

/**
 * The remedy for a witness. A backup cannot be restored into a witness, but the witness's log can have the only copies
 * of the latest messages.
 */
const besideWitness =
  'stop all nodes, restore a backup into a node that is not a witness, and add the latest messages from the witness with `lockstep restore DATA --admin URL`';

function notMember(node: NodeId, holder: NodeId | undefined, isWitness: boolean): AlarmCondition {
  if (holder !== undefined) {
    const reason = `node ${node} has an empty disk and serves no clients, but node ${holder} has the data of this broker`;
    const remedy = [
      `if the broker serves, list ${holder} in \`cluster.members\` here`,
      'otherwise start the members that still have their data',
      `if too few are left, run \`lockstep takeover\` at ${holder} if it is a standby member, or stop the empty nodes, then ${holder}, and run \`lockstep restore DATA\` there`,
      `if ${holder} is a witness, ${besideWitness}`,
      `to found a new broker without that data, stop ${holder}, start it with an empty directory or take it out of \`cluster.members\`, and restart the nodes that keep this alarm`,
    ].join('; ');
    return { code: 'no-majority', severity: 'critical', about: null, reason, remedy };
  }
  const reason = `node ${node} is not a member of the broker yet, and serves no clients`;
  const remedy = `if the broker exists, add the node with \`lockstep members add ${node}=HOST:PORT${isWitness ? ' --witness' : ''}\`, and with \`--standby\` if it belongs to a standby site; to found a new one, start all of its members with empty directories, or take the missing ones out of \`cluster.members\``;
  return { code: 'no-majority', severity: 'critical', about: null, reason, remedy };
}

function noMajority(
  node: NodeId,
  members: readonly LogMemberStatus[],
  { forMs }: MasterWait,
  hasLookupProblem: boolean,
  isWitness: boolean,
): AlarmCondition {
  const { reached, missing, needed } = reachableVoters({ node, members });
  const reason = `there has been no master for ${formatDuration(forMs)}: no message is acknowledged or delivered`;
  if (hasLookupProblem && reached.length >= needed) {
    const remedy = 'enough members are running: repair the lookup of their host names';
    return { code: 'no-majority', severity: 'critical', about: null, reason, remedy };
  }
  const restore = isWitness ? besideWitness : 'stop this node and run `lockstep restore DATA`';
  const remedy =
    reached.length >= needed
      ? 'enough members can be reached for an election: if it does not succeed, check their logs; members that have lost their data have no vote, and if too few others are left, stop one of those and run `lockstep restore DATA` there'
      : `start ${formatList(missing)}: ${needed} members are needed, and ${reached.length} can be reached; check whether the broker runs elsewhere and has removed this node; if the others are lost for good, ${restore}`;
  return { code: 'no-majority', severity: 'critical', about: null, reason, remedy };
}
