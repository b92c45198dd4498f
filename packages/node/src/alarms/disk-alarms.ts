import type { DiskState, LogMemberStatus } from '@lockstep/raft-log';

import { formatByteCount, formatList } from '../explain/wording.ts';
import type { FillingWitness, FullSlaves } from '../master/voter-disks.ts';
import { withSurplusWitnesses } from '../members/member-request.ts';
import type { AlarmCondition } from './types.ts';

/** The warning begins when a witness has used this share of what it can store. */
const warningShare = 1 / 3;

const largerDisk = 'stop the witness, and move its data to a larger disk';

const fewerMessages = 'let consumers catch up, purge messages that are not needed';

/** A node's alarms for the limits of its own disk. Only those of the master affect clients. */
export function diskAlarms(
  { pressure, reason }: DiskState,
  role: 'alone' | 'master' | 'slave',
): readonly AlarmCondition[] {
  if (pressure === 'none' || reason === null) return [];
  const effect = pressure === 'hard' ? 'SENDs are refused' : 'SENDs are slowed';
  const outlook =
    pressure === 'hard' ? '; as a slave, it will pause if its space runs out while a majority has room' : '';
  const where = role === 'alone' ? '' : ' on every node with this alarm, since each node stores all messages';
  return [
    {
      code: pressure === 'hard' ? 'disk-full' : 'disk-filling',
      severity: pressure === 'hard' ? 'critical' : 'warning',
      about: null,
      reason:
        role === 'slave' ? `${reason}: if this node becomes the master, ${effect}${outlook}` : `${effect}: ${reason}`,
      remedy: `${fewerMessages}, or give the data directory more disk space (\`journal.softLimitBytes\`, \`journal.hardLimitBytes\`)${where}; a node needs four times \`journal.segmentBytes\` of free space`,
      isLogged: true,
    },
  ];
}

/** The alarm of a node that no longer follows the log. It replaces those for its disk and for the missing master. */
export const pausedAlarm: AlarmCondition = {
  code: 'disk-full',
  severity: 'critical',
  about: null,
  reason: 'the disk is full: this node stores no further messages, and serves no clients',
  remedy: `${fewerMessages}, or enlarge its disk; it returns by itself when the messages and eight times \`journal.segmentBytes\` fit`,
  isLogged: true,
};

/** The master's alarms for the slaves because of which it refuses SENDs. */
export function fullSlaveAlarms(slaves: FullSlaves | null): readonly AlarmCondition[] {
  if (slaves === null) return [];
  const { full, absent } = slaves;
  const disks = `${full.length === 1 ? 'the disk of node' : 'the disks of nodes'} ${formatList(full)}`;
  const reason = `SENDs are refused: no majority has room, because ${disks} ${full.length === 1 ? 'is' : 'are'} nearly full`;
  const others = absent.length === 0 ? '' : `bring back ${formatList(absent)}, `;
  const remedy = `${fewerMessages}, ${others}or enlarge ${disks}; a slave needs eight times \`journal.segmentBytes\` beside its messages`;
  return full.map((about) => ({ code: 'disk-full', severity: 'critical', about, reason, remedy }));
}

/** The master's alarms for a witness that keeps the log for absent members. */
export function fillingWitnessAlarms(
  { id, absent, ownBytes, leftBytes, isNeeded }: FillingWitness,
  members: readonly LogMemberStatus[],
): readonly AlarmCondition[] {
  if (ownBytes < warningShare * (ownBytes + leftBytes)) return [];
  const names = formatList(absent);
  const cause = `the witness ${id} keeps all traffic for ${names} (${formatByteCount(ownBytes)}), and consuming frees no space`;
  const removed = withSurplusWitnesses(absent, members).join(' ');
  const remedy = `bring back or replace ${names}; or ${largerDisk}; or go on with fewer copies: \`lockstep members remove ${removed}\``;
  if (isNeeded && leftBytes === 0) {
    const reason = `SENDs are refused: ${cause}; its disk is nearly full`;
    return [{ code: 'disk-full', severity: 'critical', about: id, reason, remedy }];
  }
  const outlook = isNeeded
    ? `SENDs are refused after another ${formatByteCount(leftBytes)}`
    : 'it pauses when its disk is full';
  return [{ code: 'disk-filling', severity: 'warning', about: id, reason: `${cause}; ${outlook}`, remedy }];
}

/** A witness's alarms for the limits of its own disk. */
export function witnessDiskAlarms({ pressure, reason }: DiskState): readonly AlarmCondition[] {
  if (pressure === 'none') return [];
  return [
    {
      code: pressure === 'hard' ? 'disk-full' : 'disk-filling',
      severity: pressure === 'hard' ? 'critical' : 'warning',
      about: null,
      reason: `${reason}: this witness needs space for all traffic while another member is down or behind`,
      remedy: `bring back the members that \`lockstep members\` shows as down or behind; or ${largerDisk}; a witness needs at least four times \`journal.segmentBytes\` of free space`,
    },
  ];
}
