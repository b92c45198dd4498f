// The commands for XA branches.
import type { XaBranchView } from '@lockstep/api';
import { formatTimestamp } from '@lockstep/node';
import { jsonText, printText } from '@lockstep/platform/program';

import { adminUrlOf, askAdmin } from '../admin-client.ts';
import { listItems } from './lists.ts';
import type { StatusFlags } from './status.ts';

const results = {
  commit: 'is committed; its transaction manager will learn that as a heuristic outcome',
  rollback: 'is rolled back; its transaction manager will learn that as a heuristic outcome',
  forget: 'is forgotten',
} as const;

export type BranchCommand = keyof typeof results;

export function showBranches(flags: StatusFlags): Promise<void> {
  const head = ['id', 'state', 'prepared', 'user', 'received', 'sends', 'xid'];
  return listItems<XaBranchView>(flags, 'xa', head, 'there are no unfinished XA branches', (branch) => [
    branch.id,
    branch.state,
    formatTimestamp(branch.preparedMs),
    branch.user ?? '-',
    formatAmounts(branch.received),
    formatAmounts(branch.sent),
    branch.xid,
  ]);
}

function formatAmounts(amounts: XaBranchView['sent']): string {
  return amounts.map(({ destination, messages }) => `${destination} (${messages})`).join(', ') || '-';
}

export async function decideBranch(command: BranchCommand, id: string, flags: StatusFlags): Promise<void> {
  const url = adminUrlOf(flags);
  const path = `/api/v1/xa/${encodeURIComponent(id)}`;
  const outcome = await (command === 'forget'
    ? askAdmin(url, 'DELETE', path)
    : askAdmin(url, 'POST', `${path}/${command}`));
  printText(flags.json === true ? jsonText(outcome) : `XA branch ${id} ${results[command]}`);
}
