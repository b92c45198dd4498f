import type { ClusterMemberStatus, MembersAnswer, NodeStatus } from '@lockstep/api';
import { escapeControls } from '@lockstep/kernel';
import { formatAccount, formatDuration, formatList, formatQuantity, parseSubject, subjectForms } from '@lockstep/node';
import type { Alarm, Explanation, Reason } from '@lockstep/node';
import { CommandError, exitCodes, jsonText, onOutputEnd, printText, textTable } from '@lockstep/platform/program';

import { adminUrlOf, askAdmin } from '../admin-client.ts';
import type { AdminFlags, AdminUrl } from '../admin-client.ts';

const watchMs = 1000;

export interface StatusFlags extends AdminFlags {
  readonly watch?: boolean;
}

export const memberColumns = ['node', 'role', 'peer address', 'entries', 'behind', 'alive'] as const;

export function memberRow(
  { id, role, address, matchIndex, lagEntries, lagSeconds, alive, paused }: ClusterMemberStatus,
  remark = '',
): readonly string[] {
  const aliveText = alive === null ? '–' : !alive ? 'NO' : paused ? 'PAUSED' : 'yes';
  const lag = `${lagEntries ?? '–'}${lagSeconds === undefined ? '' : ` (${lagSeconds.toFixed(1)} s)`}`;
  return [id, role + remark, address, String(matchIndex ?? '–'), lag, aliveText];
}

function roleText({ role, master, waiting }: NodeStatus): string {
  if (role === 'master') return 'is the master';
  if (role === 'replaced')
    return 'was replaced by a takeover, and serves no clients; `lockstep restore` brings back what only it has';
  if (master === null) return `is a ${role}, and knows no master`;
  return waiting === undefined ? `is a ${role} of ${master}` : `is a ${role}, but is not attached to node ${master}`;
}

function waitingLines({ waiting }: NodeStatus): readonly string[] {
  if (waiting === undefined) return [];
  const { clients, forMs, closedInMs } = waiting;
  const outage = `no reachable master for ${formatDuration(forMs)}`;
  if (clients === 0) return [`${outage}; no clients wait on this node`];
  const timeLimit = closedInMs === null ? '' : `, for at most ${formatDuration(closedInMs)}`;
  return [`${outage}: clients of this node wait${timeLimit}; its /readyz shows the reason`];
}

function droppedLines({ droppedReplies }: NodeStatus): readonly string[] {
  return droppedReplies === 0
    ? []
    : [
        `${formatQuantity(droppedReplies, 'reply', 'replies')} dropped, because their clients had disconnected or were unreachable`,
      ];
}

function holdLines({ featureLevel }: NodeStatus): readonly string[] {
  if (featureLevel === undefined || featureLevel.heldBy.length === 0) return [];
  const { inUse, supported, heldBy } = featureLevel;
  const holders = `${heldBy.length === 1 ? 'node' : 'nodes'} ${formatList(heldBy)}`;
  return [`feature level ${inUse} is held by ${holders}; this version supports level ${supported}`];
}

/** Formats the status as text. */
function showStatus(status: NodeStatus, remedies: readonly string[]): string {
  const { broker, node, term, commitIndex, lastIndex, connections, members, version, takeover } = status;
  const rows = members.map((member) => memberRow(member));
  return [
    `broker ${broker}: node ${node} ${roleText(status)} (term ${term}, Lockstep ${version})`,
    `${commitIndex} of ${lastIndex} entries committed; ${formatQuantity(connections, 'client connection')} on this node`,
    ...(takeover === undefined ? [] : [`takeover ${takeover.number} has kept the entries up to ${takeover.position}`]),
    ...holdLines(status),
    ...waitingLines(status),
    ...remedies,
    ...droppedLines(status),
    `clients connect to ${status.failover}`,
    '',
    textTable(memberColumns, rows),
  ].join('\n');
}

export async function showNodeStatus(flags: StatusFlags): Promise<void> {
  const url = adminUrlOf(flags);
  await showOrWatch(flags, async () => {
    const answer = await addLogPositions(url, (await askAdmin(url, 'GET', '/api/v1/status')) as NodeStatus);
    return flags.json === true ? jsonText(answer) : showStatus(answer, await findRemedies(url, answer));
  });
}

/**
 * Returns the remedies of the critical alarms of a node without a master. They tell the operator how to get a master
 * again.
 */
async function findRemedies(url: AdminUrl, { node, master }: NodeStatus): Promise<readonly string[]> {
  const alarms = master === null ? await askAdmin(url, 'GET', '/api/v1/alarms').catch(() => []) : [];
  return (alarms as readonly Alarm[])
    .filter((alarm) => alarm.severity === 'critical' && alarm.node === node)
    .map(({ code, reason, remedy }) => escapeControls(`${code}: ${reason}; ${remedy}`));
}

/**
 * Only the master knows the log entries of all members, so a slave asks the master. Without an answer, the entries stay
 * unknown.
 */
async function addLogPositions(url: AdminUrl, status: NodeStatus): Promise<NodeStatus> {
  if (status.master === null || status.master === status.node) return status;
  const { confirmed, members } = (await askAdmin(url, 'GET', '/api/v1/members')) as MembersAnswer;
  if (!confirmed) return status;
  const positions = new Map(
    members.map(({ id, matchIndex, lagEntries, lagSeconds }) => [
      id,
      { matchIndex, lagEntries, ...(lagSeconds === undefined ? {} : { lagSeconds }) },
    ]),
  );
  return { ...status, members: status.members.map((member) => ({ ...member, ...positions.get(member.id) })) };
}

/** Prints the result of `show`, once or with `--watch` every second. */
export async function showOrWatch(flags: StatusFlags, show: () => Promise<string>): Promise<void> {
  if (flags.watch !== true) {
    printText(await show());
    return;
  }
  onOutputEnd(() => process.exit());
  for (;;) {
    // A node that is unreachable may return, so `--watch` continues.
    const text = await show().catch((error: unknown) => {
      if (error instanceof CommandError && error.exitCode !== exitCodes.usage) return error.message;
      throw error;
    });
    if (process.stdout.isTTY === true && flags.json !== true) process.stdout.write('\u001B[2J\u001B[H');
    printText(text);
    await new Promise((resolve) => setTimeout(resolve, watchMs));
  }
}

/** Formats an explanation as text. */
export function showExplanation({ subject, by, confirmed, summary, account, reasons }: Explanation): string {
  const source = confirmed ? `according to the master, node ${by}` : `as last known by node ${by}, which has no master`;
  const lines = reasons.map(({ text }: Reason) => `- ${escapeControls(text)}`);
  return [
    escapeControls(`${subject}: ${summary} (${source})`),
    ...lines,
    ...(account === undefined ? [] : [`messages: ${formatAccount(account)}`]),
  ].join('\n');
}

export async function explain(subject: string, flags: AdminFlags): Promise<void> {
  const url = adminUrlOf(flags);
  if (parseSubject(subject) === null) throw new CommandError(exitCodes.usage, `'${subject}': must be ${subjectForms}`);
  const path = `/api/v1/explain?subject=${encodeURIComponent(subject)}`;
  const answer = (await askAdmin(url, 'GET', path)) as Explanation;
  printText(flags.json === true ? jsonText(answer) : showExplanation(answer));
}
