import type { NodeId } from '@lockstep/kernel';
import { describeRescue } from '@lockstep/raft-log';
import type { LogMemberStatus, RemovedEntries } from '@lockstep/raft-log';

import type { MasterWait } from '../explain/types.ts';
import { formatQuantity, formatList, formatDuration } from '../explain/wording.ts';
import { reachableVoters } from '../node-status.ts';
import type { AlarmCondition } from './types.ts';

/** An election takes less time. */
const masterlessMs = 3000;
/** A new connection may take this long. */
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
  /** Null unless this node was removed from the broker. */
  readonly removed: RemovedEntries | null;
  /** Null while this node is connected to a master. */
  readonly waiting: MasterWait | null;
  /** Host names whose lookups are slow or fail. */
  readonly lookups?: readonly AlarmCondition[];
}

/** Alarms for members. The master reports unreachable and slow members; each node reports a missing master itself. */
export function memberAlarms(input: MemberAlarmInput): readonly AlarmCondition[] {
  const duplicates = input.members.flatMap(({ id, duplicate }) =>
    duplicate === undefined ? [] : [runsTwice(id, duplicate, id === input.node)],
  );
  // To the refused process, all other members seem to be down.
  const isRefused = duplicates.some(({ about }) => about === input.node);
  return isRefused ? duplicates : [...duplicates, ...availabilityAlarms(input)];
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
  removed,
  waiting,
  lookups = [],
}: MemberAlarmInput): readonly AlarmCondition[] {
  if (removed !== null) return [removal(node, removed)];
  if (waiting !== null) {
    if (waiting.forMs < masterlessMs) return [];
    const alarm = isNew ? notMember(node) : noMajority(node, members, waiting, lookups.length > 0);
    return [{ ...alarm, reason: [alarm.reason, ...lookups.map(({ reason }) => reason)].join('; ') }];
  }
  if (!isMaster) return [];
  return members.flatMap(({ id, part, alive, lag }): readonly AlarmCondition[] => {
    if (id === node || part === 'standby') return [];
    if (!alive) {
      const reason = `the master can't reach node ${id}`;
      const remedy =
        'start it, or repair the network between them; if it never returns, remove it with `lockstep members remove`';
      return [{ code: 'member-down', severity: 'warning', about: id, reason, remedy, afterMs: downMs }];
    }
    if (lag === null || lag < behindEntries) return [];
    const reason = `node ${id} is ${formatQuantity(lag, 'log entry', 'log entries')} behind the master`;
    const remedy =
      'if the number does not fall, its disk or network is too slow: compare them with those of the other nodes';
    return [{ code: 'member-behind', severity: 'warning', about: id, reason, remedy, afterMs: behindMs }];
  });
}

function removal(node: NodeId, entries: RemovedEntries): AlarmCondition {
  const removed = `node ${node} was removed from the broker and serves no clients`;
  const rejoin = 'to rejoin, it must be added again and start with an empty data directory';
  if (entries.kind === 'replicated') {
    const remedy = `stop it and delete its data; ${rejoin}`;
    // The log has a line of its own.
    return { code: 'removed', severity: 'warning', about: null, reason: removed, remedy, isLogged: true };
  }
  if (entries.kind === 'missing') {
    const reason = `${removed}; it has committed entries that the members lack, and may have the only copies of confirmed messages`;
    const remedy = `keep its data: stop it, ${describeRescue('DATA', entries.fromIndex)}; ${rejoin}`;
    return { code: 'removed', severity: 'critical', about: null, reason, remedy };
  }
  const reason = `${removed}; it can't tell whether the members have all of its confirmed messages`;
  const remedy = `stop it and save its messages with \`lockstep export DATA FILE\`; import them only if a member was started with old data, because the broker has them otherwise; ${rejoin}`;
  return { code: 'removed', severity: 'warning', about: null, reason, remedy };
}

function notMember(node: NodeId): AlarmCondition {
  const reason = `node ${node} is not a member of the broker yet, and serves no clients`;
  const remedy = `if the broker exists, add the node with \`lockstep members add ${node}=HOST:PORT\`; to found a new one, start all of its members`;
  return { code: 'no-majority', severity: 'critical', about: null, reason, remedy };
}

function noMajority(
  node: NodeId,
  members: readonly LogMemberStatus[],
  { forMs }: MasterWait,
  hasLookupProblem: boolean,
): AlarmCondition {
  const { reached, missing, needed } = reachableVoters({ node, members });
  const reason = `there has been no master for ${formatDuration(forMs)}: no message is acknowledged or delivered`;
  if (hasLookupProblem && reached.length >= needed) {
    const remedy = 'enough members are running: repair the lookup of their host names';
    return { code: 'no-majority', severity: 'critical', about: null, reason, remedy };
  }
  const remedy =
    reached.length >= needed
      ? 'enough members can be reached for an election: if it does not succeed, check their logs; members that have lost their data have no vote, and if too few others are left, only `lockstep recover` helps, on the data of one of those'
      : `start ${formatList(missing)}: ${needed} members are needed, and ${reached.length} can be reached`;
  return { code: 'no-majority', severity: 'critical', about: null, reason, remedy };
}
