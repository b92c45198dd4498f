import type { NodeId } from '@lockstep/kernel';
import type { LogMemberStatus, ReplicatedLogStatus, SiteStatus } from '@lockstep/raft-log';

import type { AlarmCondition } from '../alarms/types.ts';
import { formatDuration, formatQuantity } from '../explain/wording.ts';

/** A new connection may take this long. */
const downMs = 5000;
/** All members have usually heard of a takeover after this time. */
const takeoverMs = 10_000;

/** The master reports standby members that are down or behind. Each node reports what it knows of its own site. */
export function standbyAlarms(
  { node, members, site }: Pick<ReplicatedLogStatus, 'node' | 'members' | 'site'>,
  isMaster: boolean,
  lagMsMax: number = 30_000,
): readonly AlarmCondition[] {
  if (site?.isReplaced === true) return [replaced(node, site.takeover!.position)];
  const others = isMaster ? members.filter(({ part }) => part === 'standby') : [];
  return [...ownSiteAlarms(node, site, lagMsMax), ...others.flatMap((member) => alarmsAbout(member, lagMsMax))];
}

function ownSiteAlarms(node: NodeId, site: SiteStatus | undefined, lagMsMax: number): readonly AlarmCondition[] {
  const { rival = null, standby = null, awaited = [] } = site ?? {};
  const alarms: AlarmCondition[] = [];
  if (awaited.length > 0) alarms.push(unfinished(node, awaited));
  if (rival !== null && rival.cause !== 'takeover') alarms.push(secondBroker(rival));
  else if (rival !== null) {
    const reason = `two takeovers have replaced the same site, as node ${rival.by} reports: two brokers with this name accept messages`;
    const remedy = `choose one of them; stop the nodes of the other, run \`lockstep members rejoin DATA FILE --from-entry ${rival.position + 1}\` on each, and \`lockstep reconcile FILE...\` with all files`;
    alarms.push({ code: 'two-takeovers', severity: 'critical', about: null, reason, remedy });
  }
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

function secondBroker({ by, cause, position }: NonNullable<SiteStatus['rival']>): AlarmCondition {
  const what =
    cause === 'removed'
      ? `a member that this broker has removed has taken over, as node ${by} reports`
      : cause === 'unreplaced'
        ? `node ${by} does not give way to the takeover, because its site has removed the member that took over`
        : `node ${by} belongs to another broker, because one was founded or recovered at a site that a takeover has replaced`;
  const reason = `${what}: two brokers with this name may accept messages`;
  const save =
    cause === 'founded'
      ? 'save their messages with `lockstep export DATA FILE`, and start them with empty data directories'
      : `run \`lockstep members rejoin DATA FILE --from-entry ${position + 1}\` on each, and \`lockstep reconcile FILE...\` with all files`;
  const remedy = `choose one of them; stop the nodes of the other, ${save}`;
  const afterMs = cause === 'unreplaced' ? takeoverMs : 0;
  return { code: 'two-takeovers', severity: 'critical', about: null, reason, remedy, afterMs };
}

/** The alarm of a node whose start has continued a log without its end. */
export function lostEndAlarms({ lostEnd }: Pick<ReplicatedLogStatus, 'lostEnd'>): readonly AlarmCondition[] {
  if (lostEnd === undefined) return [];
  const remedy = 'unless this data is a copy, check the disk; the alarm ends with the next start';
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

function replaced(node: NodeId, position: number): AlarmCondition {
  const reason = `the standby site has taken over with the entries up to ${position}: node ${node} serves no clients, and may have the only copies of later messages`;
  const remedy = `stop it, save those messages with \`lockstep members rejoin DATA FILE\`, start it, add it at the other site with \`lockstep members add ${node}=HOST:PORT --standby\`, and run \`lockstep reconcile FILE...\` there with the files of all nodes`;
  return { code: 'replaced', severity: 'critical', about: null, reason, remedy };
}
