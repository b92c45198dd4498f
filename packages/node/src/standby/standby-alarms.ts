import type { NodeId } from '@lockstep/kernel';
import type { LogMemberStatus, ReplicatedLogStatus, SiteStatus } from '@lockstep/raft-log';

import type { AlarmCondition } from '../alarms/types.ts';
import { formatDuration, formatList, formatQuantity } from '../explain/wording.ts';

/** A standby member may be unreachable this long without an alarm, which covers the time for a new connection. */
const downMs = 5000;
/** All members have usually heard of a takeover after this time. */
const takeoverMs = 10_000;

/**
 * The remedy for the nodes of a replaced site. They must return empty: with their old data, they could elect a master
 * before they are told to set that data aside.
 */
const returnEmpty =
  'bring their messages over with `lockstep restore DATA... --admin URL`, move their data directories away, and start them with empty ones; use `lockstep members add` for those that do not join by themselves';

/** The master reports standby members that are down or behind. Each node reports what it knows of its own site. */
export function standbyAlarms(
  { node, members, site }: Pick<ReplicatedLogStatus, 'node' | 'members' | 'site'>,
  isMaster: boolean,
  lagMsMax: number = 30_000,
  isWitness = false,
): readonly AlarmCondition[] {
  if (site?.isReplaced === true) return [replaced(node, site.takeover!.position, isWitness)];
  const others = isMaster ? members.filter(({ part }) => part === 'standby') : [];
  return [...ownSiteAlarms(node, site, lagMsMax), ...others.flatMap((member) => alarmsAbout(member, lagMsMax))];
}

function ownSiteAlarms(node: NodeId, site: SiteStatus | undefined, lagMsMax: number): readonly AlarmCondition[] {
  const { rival = null, standby = null, awaited = [], unsaved = [] } = site ?? {};
  const alarms: AlarmCondition[] = [];
  if (awaited.length > 0) alarms.push(unfinished(node, awaited));
  if (rival !== null) alarms.push(secondBroker(rival, standby !== null));
  if (unsaved.length > 0) alarms.push(setAside(node, unsaved));
  if (standby !== null && standby.lagMs > lagMsMax) {
    const reason = `the standby member ${node} has not been up to date for ${formatDuration(standby.lagMs)}`;
    const remedy =
      'check the first site and the line to it; if that site is lost, `lockstep takeover` shows what this one has';
    alarms.push({ code: 'standby-behind', severity: 'warning', about: null, reason, remedy });
  }
  return alarms;
}

function unfinished(node: NodeId, awaited: readonly NodeId[]): AlarmCondition {
  const ids = awaited.join(' or ');
  const reason = `node ${node} has agreed to a takeover that has not finished: if ${ids} starts while the first site does not answer, it may finish the takeover and replace that site`;
  const remedy = `if the first site serves, start ${ids} now or remove it with \`lockstep members remove\`; otherwise start it, or repeat \`lockstep takeover\``;
  return { code: 'takeover-unfinished', severity: 'critical', about: null, reason, remedy, afterMs: takeoverMs };
}

function secondBroker({ by, cause }: NonNullable<SiteStatus['rival']>, isStandby: boolean): AlarmCondition {
  const what = {
    takeover: `two takeovers have replaced the same site, as node ${by} reports`,
    removed: `a member that this broker has removed has taken over, as node ${by} reports`,
    unreplaced: `node ${by} does not yield to the takeover, because its site has removed the member that took over`,
    founded: `node ${by} belongs to another broker, because one of the two was restored or founded anew without the other`,
  }[cause];
  const reason = `${what}: two brokers with this name may accept messages, and each may have the only copies of some`;
  const remedy =
    cause === 'founded' && isStandby
      ? 'if the first site has lost its disks, stop its nodes, run `lockstep takeover` here, and bring their new messages over with `lockstep restore DATA... --admin URL`; if it was restored, stop this node and run that command with its data'
      : `if one is a rehearsal, stop it; otherwise keep the broker that the clients use, stop all nodes of the other, ${returnEmpty}`;
  const afterMs = cause === 'unreplaced' ? takeoverMs : 0;
  return { code: 'two-takeovers', severity: 'critical', about: null, reason, remedy, afterMs };
}

/**
 * The alarm of a restored node that does not serve. The node has met a node that belongs to a different restore of the
 * same broker (`closedBy`). This alarm replaces `no-majority`, which would advise yet another restore.
 */
export function gateAlarms(
  node: NodeId,
  { closedBy }: NonNullable<ReplicatedLogStatus['gate']>,
): readonly AlarmCondition[] {
  if (closedBy === null) return [];
  const reason = `node ${node} was restored, but node ${closedBy} belongs to another restore of this broker: ${node} serves no clients`;
  const remedy = `keep the broker that serves, stop the nodes with this alarm, ${returnEmpty}; if none serves, or to keep ${node} instead, stop all nodes, and run \`lockstep restore DATA\` here again`;
  return [{ code: 'two-takeovers', severity: 'critical', about: null, reason, remedy }];
}

function setAside(node: NodeId, folders: readonly string[]): AlarmCondition {
  const reason = `node ${node} has set its former data aside, in ${formatList(folders)}: the broker may lack confirmed messages that only this data has`;
  const remedy =
    'on its machine, run `lockstep restore DATA --admin URL` with its data directory; when that finds nothing missing, delete the folder';
  return { code: 'replaced', severity: 'critical', about: null, reason, remedy };
}

/** The alarm of a node that found at its start that the last entries of its log are lost, and went on without them. */
export function lostEndAlarms({ lostEnd }: Pick<ReplicatedLogStatus, 'lostEnd'>): readonly AlarmCondition[] {
  if (lostEnd === undefined) return [];
  const remedy =
    'unless this data is a copy, check the disk; `lockstep restore` adds the lost messages from a backup; the alarm ends with the next start';
  return [{ code: 'entries-lost', severity: 'warning', about: null, reason: lostEnd, remedy, isLogged: true }];
}

function alarmsAbout({ id, alive, lag, lagMs = 0 }: LogMemberStatus, lagMsMax: number): readonly AlarmCondition[] {
  const alarms: AlarmCondition[] = [];
  if (!alive) {
    const reason = `the master can't reach the standby member ${id}: clients are not affected, but the feature level can't rise after an upgrade`;
    const remedy =
      'start it, or repair the line between the sites; if it never returns, remove it with `lockstep members remove`';
    alarms.push({ code: 'member-down', severity: 'warning', about: id, reason, remedy, afterMs: downMs });
  }
  if (lagMs > lagMsMax) {
    const entries = alive && lag !== null ? ` (${formatQuantity(lag, 'log entry', 'log entries')})` : '';
    const reason = `the standby member ${id} is ${formatDuration(lagMs)} behind${entries}: a takeover would lack the messages of that time`;
    const remedy = alive
      ? 'if the lag does not fall, the line or its disk is slower than the log grows: give it more bandwidth, or send less'
      : 'start it, or repair the line between the sites';
    alarms.push({ code: 'standby-behind', severity: 'warning', about: id, reason, remedy });
  }
  return alarms;
}

function replaced(node: NodeId, position: number, isWitness: boolean): AlarmCondition {
  const reason = `the standby site has taken over with the entries up to ${position}: node ${node} serves no clients, and may have the only copies of later messages`;
  const remedy = `stop it, and bring those messages back with \`lockstep restore DATA... --admin URL\`; then start it, and add it at the other site with \`lockstep members add ${node}=HOST:PORT --standby${isWitness ? ' --witness' : ''}\`: it sets its data aside itself`;
  return { code: 'replaced', severity: 'critical', about: null, reason, remedy };
}
