import { formatDuration, formatList, formatTimestamp } from '@lockstep/node';
import { jsonText, printText } from '@lockstep/platform/program';
import type { TakeoverPlan } from '@lockstep/raft-log';

import { adminUrlOf, askAdmin } from '../admin-client.ts';
import type { AdminFlags } from '../admin-client.ts';
import { checkedId } from './members.ts';

/** Longer than the node waits for the new master. */
const answerMs = 150_000;

export interface TakeoverFlags extends AdminFlags {
  readonly yes?: boolean;
  readonly planned?: boolean;
  readonly without?: readonly string[];
}

export async function requestTakeover(flags: TakeoverFlags): Promise<void> {
  const { yes = false, planned = false } = flags;
  const without = (flags.without ?? []).flatMap((ids) => ids.split(',')).map(checkedId);
  const body = { yes, planned, without };
  const plan = (await askAdmin(adminUrlOf(flags), 'POST', '/api/v1/takeover', body, answerMs)) as TakeoverPlan;
  if (flags.json === true) return printText(jsonText(plan));
  const lines = planned ? describeSwitch(plan, yes) : describeTakeover(plan, yes);
  const removed = without.length === 0 ? [] : [`  ${yes ? 'removed' : 'to be removed'}: ${formatList(without)}`];
  const confirmation = planned
    ? 'add `--yes`'
    : `make sure that ${formatList(plan.former)} cannot run, then add \`--yes\``;
  printText([...lines, ...removed, ...(yes ? [] : [`nothing was changed: to go on, ${confirmation}`])].join('\n'));
}

function describeSwitch({ leader, members, former }: TakeoverPlan, isDone: boolean): readonly string[] {
  return [
    isDone
      ? `the sites have exchanged their roles: node ${leader} is the master`
      : 'the sites would exchange their roles, and nothing would be lost',
    `  voters: ${formatList(members)}`,
    `  standby members: ${formatList(former)}`,
  ];
}

function describeTakeover(
  { leader, position, reachedMs, members, former }: TakeoverPlan,
  isDone: boolean,
): readonly string[] {
  const time =
    reachedMs === null
      ? 'a time that is not known'
      : `${formatTimestamp(reachedMs)} (${formatDuration(Math.max(0, Date.now() - reachedMs))} ago)`;
  const next = `  next: run \`lockstep members rejoin DATA FILE --from-entry ${position + 1}\` on ${formatList(former)} before they start again`;
  return [
    isDone ? `node ${leader} has taken over, and is the master` : `node ${leader} would take over`,
    `  kept: everything up to entry ${position}, which includes all that was confirmed until ${time}`,
    '  not kept: messages that were sent later stay at the first site; those that were acknowledged later come again',
    `  members: ${formatList(members)}`,
    ...(isDone ? [next] : []),
  ];
}
