import type { Broker, BranchView } from '@lockstep/core';

import { formatDuration, formatList } from '../explain/wording.ts';
import type { AlarmCondition } from './types.ts';

/** Transaction managers look for branches in doubt every one or two minutes. */
const doubtMs = 5 * 60_000;
const namedMax = 10;

/** Names the XA branches that their managers do not finish. */
export function branchAlarms({ isMaster, replica, time }: Broker): readonly AlarmCondition[] {
  const branches = isMaster ? replica.branches.listUnfinished() : [];
  const revived = branches.filter(({ status }) => status === 'revived');
  const old = branches.filter(({ status, preparedMs }) => status === 'prepared' && time.now() - preparedMs >= doubtMs);
  const alarms: AlarmCondition[] = [];
  if (revived.length > 0)
    alarms.push({
      code: 'xa-revived',
      severity: 'critical',
      about: null,
      reason: `${nameBranches(revived)} prepared before a restore, a takeover or a repair, and may have been committed since, so no transaction manager may roll such a branch back`,
      remedy:
        'find out from the database whether each transaction was committed, and run `lockstep xa commit ID` or `lockstep xa rollback ID`',
    });
  if (old.length > 0)
    alarms.push({
      code: 'xa-in-doubt',
      severity: 'warning',
      about: null,
      reason: `${nameBranches(old)} prepared up to ${formatDuration(time.now() - old[0]!.preparedMs)} ago, and no transaction manager has decided since; the messages of such a branch wait`,
      remedy:
        'start the transaction manager, with its log and its recovery; if its recovery logs in as another user than the branch, add a group of that user to the setting `xaRecovery.groups`; if the log is lost, decide the branches with `lockstep xa`',
    });
  return alarms;
}

/** `XA branch 7 was`, `XA branches 7, 9 and 3 more were` */
function nameBranches(branches: readonly BranchView[]): string {
  const ids = branches.slice(0, namedMax).map(({ position }) => String(position));
  if (branches.length === 1) return `XA branch ${ids[0]} was`;
  return `XA branches ${formatList(branches.length > namedMax ? [...ids, `${branches.length - namedMax} more`] : ids)} were`;
}
