import type { TakeoverDone } from '@lockstep/api';
import { formatDuration, formatList, formatTimestamp, unknownSettings } from '@lockstep/node';
import { CommandError, jsonText, printText } from '@lockstep/platform/program';

import { adminUrlOf, askAdmin } from '../admin-client.ts';
import type { AdminFlags } from '../admin-client.ts';
import { formatCount } from '../offline/texts.ts';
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
  const asking = askAdmin(adminUrlOf(flags), 'POST', '/api/v1/takeover', body, answerMs);
  const plan = (await asking.catch(addRemedy)) as TakeoverDone;
  if (flags.json === true) return printText(jsonText(plan));
  const lines = planned ? describeSwitch(plan, yes) : describeTakeover(plan, yes);
  const removed = without.length === 0 ? [] : [`  ${yes ? 'removed' : 'to be removed'}: ${formatList(without)}`];
  const confirmation = planned
    ? 'add `--yes`'
    : `make sure that ${formatList(plan.former)} cannot run, then add \`--yes\``;
  printText([...lines, ...removed, ...(yes ? [] : [`nothing was changed: to go on, ${confirmation}`])].join('\n'));
}

/**
 * Adds a remedy to the error of a node that does not know the broker's settings. Such a node refuses every request that
 * needs a permission, until it has caught up with a master. If the first site is lost, that never happens.
 */
function addRemedy(error: unknown): never {
  if (!(error instanceof CommandError) || !error.message.includes(unknownSettings)) throw error;
  const remedy =
    'if the first site is lost, add a user with `admin` to `users` in the file of this node, restart it, and repeat the command with that login';
  throw new CommandError(error.exitCode, `${error.message}; ${remedy}`, error);
}

function describeSwitch({ leader, members, former }: TakeoverDone, isDone: boolean): readonly string[] {
  return [
    isDone
      ? `the sites have exchanged their roles: node ${leader} is the master`
      : 'the sites would exchange their roles, and nothing would be lost',
    `  voters: ${formatList(members)}`,
    `  standby members: ${formatList(former)}`,
  ];
}

function describeTakeover(
  { leader, position, reachedMs, lacking, members, former, ahead }: TakeoverDone,
  isDone: boolean,
): readonly string[] {
  const time =
    reachedMs === null
      ? 'a time that is not known'
      : `${formatTimestamp(reachedMs)} (${formatDuration(Math.max(0, Date.now() - reachedMs))} ago)`;
  const [count, later] = [lacking ?? 0, ahead ?? []];
  const messages = formatCount(count, 'message');
  const exception = count === 0 ? '' : `, except ${messages}`;
  const next = `  next: keep the disks of ${formatList(former)}, and bring their messages back with \`lockstep restore DATA... --admin URL\``;
  return [
    isDone ? `node ${leader} has taken over, and is the master` : `node ${leader} would take over`,
    `  kept: everything up to entry ${position}, which includes all that was confirmed until ${time}${exception}`,
    ...(count === 0
      ? []
      : [
          `  lacking: ${messages}, whose records node ${leader} has not received or has lost; the first site has those that were not consumed there`,
        ]),
    '  not kept: messages that were sent later stay at the first site; those that were acknowledged later come again',
    ...later.map(
      (id) =>
        `  ahead: node ${id} has later entries, which node ${leader} cannot get; it stops after the takeover, and sets them aside at its next start: run \`lockstep restore DATA --admin URL\` there`,
    ),
    `  members: ${formatList(members)}`,
    ...(isDone ? [next] : []),
  ];
}
