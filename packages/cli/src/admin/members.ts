import type { MembersAnswer, MemberWithRole, NodeStatus } from '@lockstep/api';
import { idAllowed, idPattern, parseAddress } from '@lockstep/config';
import { formatAddress } from '@lockstep/kernel';
import { formatList } from '@lockstep/node';
import { CommandError, exitCodes, jsonText, printText, textTable } from '@lockstep/platform/program';

import { adminUrlOf, askAdmin } from '../admin-client.ts';
import type { AdminFlags } from '../admin-client.ts';
import { askOnTerminal } from './settings.ts';
import { memberColumns, memberRow, showOrWatch } from './status.ts';
import type { StatusFlags } from './status.ts';

export interface ChangeFlags extends AdminFlags {
  readonly witness?: boolean;
  readonly standby?: boolean;
  readonly yes?: boolean;
}

const remarks: Partial<Record<MemberWithRole['part'], string>> = { joining: ', will vote', leaving: ', leaving' };

/** Formats the members as a table. */
export function showMembers({ by, confirmed, members }: MembersAnswer): string {
  const rows = members.map((member) => [...memberRow(member, remarks[member.part]), member.version ?? '–']);
  const table = textTable([...memberColumns, 'version'], rows);
  const obstacles = members.flatMap(({ id, obstacle }) => (obstacle === undefined ? [] : [`node ${id}: ${obstacle}`]));
  const known = [table, ...obstacles].join('\n');
  return confirmed ? known : `${known}\n\nThis is what node ${by} last knew: no master has confirmed it.`;
}

export async function members(flags: StatusFlags): Promise<void> {
  const url = adminUrlOf(flags);
  await showOrWatch(flags, async () => {
    const answer = (await askAdmin(url, 'GET', '/api/v1/members')) as MembersAnswer;
    return flags.json === true ? jsonText(answer) : showMembers(answer);
  });
}

export function checkedId(id: string): string {
  if (idPattern.test(id)) return id;
  throw new CommandError(exitCodes.usage, `'${id}': a member's id must be ${idAllowed}`);
}

export async function addMember(member: string, flags: ChangeFlags): Promise<void> {
  const at = member.indexOf('=');
  const text = member.slice(at + 1);
  const address = at > 0 && text.includes(':') ? parseAddress(text) : undefined;
  if (address === undefined || address.port === 0) {
    throw new CommandError(exitCodes.usage, `'${member}': must be ID=HOST:PORT, such as d=127.0.0.1:61649`);
  }
  const id = checkedId(member.slice(0, at));
  const { witness = false, standby = false } = flags;
  const body = { id, address: formatAddress(address), witness, standby };
  const url = adminUrlOf(flags);
  const before = (await askAdmin(url, 'GET', '/api/v1/status')) as NodeStatus;
  await askAdmin(url, 'POST', '/api/v1/members', body);
  if (before.members.some((known) => known.id === id))
    return printText(`node ${id} keeps its role, and has the address ${body.address}: start it there`);
  if (standby)
    return printText(`node ${id} is a standby member at ${body.address}: \`lockstep members\` shows its lag`);
  printText(
    `node ${id} is a member at ${formatAddress(address)}; it votes once it has caught up: see \`lockstep members\``,
  );
}

/** Returns the warning if the feature level can rise without these members; otherwise null. */
async function describeLevelRise(
  ids: readonly string[],
  { node, version, featureLevel }: NodeStatus,
  listMembers: () => Promise<MembersAnswer>,
): Promise<string | null> {
  if (featureLevel === undefined) return null;
  const { inUse, supported, heldBy } = featureLevel;
  if (heldBy.some((id) => !ids.includes(id))) return null;
  const effect =
    'and an upgrade can then no longer be undone. To prevent that, first set LOCKSTEP_HOLD_FEATURE_LEVEL=true on a member that stays, and restart it';
  if (heldBy.length > 0) {
    // A node that stays keeps the level from rising beyond its own version.
    if (inUse >= supported && !ids.includes(node)) return null;
    const holders = heldBy.length === 1 ? `node ${heldBy[0]} holds` : `nodes ${formatList(heldBy)} hold`;
    return `only ${holders} feature level ${inUse}. After the removal the level can rise, ${effect}`;
  }
  if (inUse >= supported) return null;
  // A member that is older or down also keeps the level from rising.
  const staying = (await listMembers()).members.filter(({ id }) => !ids.includes(id));
  if (staying.some((member) => member.version !== version)) return null;
  return `all members that stay support feature level ${supported}. After the removal the level rises from ${inUse}, ${effect}`;
}

export async function removeMembers(given: readonly string[], flags: ChangeFlags): Promise<void> {
  const ids = given.map(checkedId);
  const url = adminUrlOf(flags);
  const before = (await askAdmin(url, 'GET', '/api/v1/status')) as NodeStatus;
  const listMembers = async (): Promise<MembersAnswer> =>
    (await askAdmin(url, 'GET', '/api/v1/members')) as MembersAnswer;
  const rise = await describeLevelRise(ids, before, listMembers);
  if (rise !== null) {
    printText(`warning: ${rise}`);
    const asks = process.stdin.isTTY && flags.yes !== true;
    if (asks && !/^y(?:es)?$/i.test((await askOnTerminal('remove anyway? [y/N] '))?.trim() ?? ''))
      throw new CommandError(exitCodes.failed, 'no member was removed: answer y, or add --yes');
  }
  await askAdmin(url, 'DELETE', `/api/v1/members/${ids.join(',')}`);
  for (const id of ids)
    printText(
      `node ${id} is leaving: when \`lockstep members\` no longer lists it, stop its process and delete its data. If the node is down or unreachable, keep its data until it has reached the members: its alarm \`removed\` then says whether it has messages that they lack`,
    );
  const holders = before.members.filter(({ id, role }) => role !== 'witness' && !ids.includes(id));
  if (holders.length !== 1) return;
  printText(
    `warning: only one copy of the messages remains, on node ${holders[0]!.id}: take a backup, and add members again soon`,
  );
}

export async function promoteMember(given: string, flags: ChangeFlags): Promise<void> {
  const id = checkedId(given);
  await askAdmin(adminUrlOf(flags), 'POST', `/api/v1/members/${id}/promote`, {});
  printText(`node ${id} votes once it has caught up`);
}

export async function transferLeadership(to: string | undefined, flags: ChangeFlags): Promise<void> {
  const url = adminUrlOf(flags);
  await askAdmin(url, 'POST', '/api/v1/transfer', to === undefined ? {} : { to: checkedId(to) });
  printText(to === undefined ? 'another node is the master now' : `node ${to} is the master now`);
}
