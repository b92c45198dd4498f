// What `lockstep verify`, `repair` and `restore --partial` tell an operator about a damaged data directory. The remedy
// depends on the node's place: the only member is repaired with what it has left, and a member of a cluster gets its
// data back from the other members.
import { ownerName } from '@lockstep/server';

import type { AssessedDamage } from './assess-damage.ts';
import type { OfflineData } from './offline-data.ts';

/** Printed if the survey has read the copies in `damaged/` in place of the files that a start has cut (`isUncut`). */
export const uncutText =
  'a start has cut the journal at damage, and no other member has restored it: the copies in damaged/ count as its files';

/** Formats the damage as text: its location, its kind and its consequences. */
export function formatDamage({ file, offset, kind, detail, consequence }: AssessedDamage): string {
  const place = ['missing', 'newer', 'repair'].includes(kind) ? file : `${file}, byte ${offset}`;
  return `${place}: ${detail}\n  ${consequence}`;
}

/** A *torn* write is the last one before a crash. It was never confirmed, so it is harmless. */
export function hasOnlyTornWrites({ damages }: OfflineData): boolean {
  return damages.every(({ kind }) => kind === 'torn');
}

/** Returns the remedy for a directory with damage. */
export function adviseOnDamage(data: OfflineData): string {
  if (hasOnlyTornWrites(data)) return 'no action needed: the next start repairs it';
  if (!data.survey.isOnlyMember) return adviseMemberOfCluster(data);
  const repair =
    findRepairObstacle(data) ?? '`lockstep repair` shows what it can keep, and repairs the data with `--yes`';
  return `${repair}; \`lockstep export --partial\` saves the readable messages`;
}

/** Returns the reason why `lockstep repair` cannot repair the data, with the alternative; null: it can. */
export function findRepairObstacle(data: OfflineData): string | null {
  if (data.damages.some(({ kind }) => kind === 'newer'))
    return 'a newer version of Lockstep wrote it: use that version';
  return data.survey.isOnlyMember ? findFatalDamage(data) : adviseMemberOfCluster(data);
}

function adviseMemberOfCluster(data: OfflineData): string {
  const restore = '`lockstep restore DATA --partial`';
  const wasRestoreInterrupted = data.damages.some(({ kind }) => kind === 'repair');
  if (wasRestoreInterrupted) return `${restore} was interrupted: repeat it with \`--yes\``;
  const canRestore = findFatalDamage(data) === null;
  // An intact entry that the state machine cannot apply is a bug of the program, which no other member can repair.
  const hasInapplicableEntry = data.state.failed.size > 0;
  if (hasInapplicableEntry && canRestore)
    return `the other members have the same entry: report this bug, stop all nodes, and run ${restore} for one of them`;
  const lastResort = canRestore
    ? `${restore} makes a broker of what is left, and \`lockstep export --partial\` saves its messages`
    : 'save its messages first with `lockstep export --partial`';
  if (data.survey.isOnlyVoter)
    return `this node is the only voter, so no other member can repair it: keep it stopped, and run \`lockstep takeover\` at a standby member; without one, ${lastResort}`;
  return (
    'other members hold the data that is damaged here: start this node, and it repairs itself from them; ' +
    'if it does not start, keep this directory and start it with another one; ' +
    `if the others are lost for good, ${lastResort}`
  );
}

/** Returns the reason why no broker can be made of the data, even without other members, or null. */
export function findFatalDamage({ survey, state, damages }: OfflineData): string | null {
  const kinds = new Set(damages.map(({ kind }) => kind));
  if (damages.some(({ file }) => file === ownerName)) {
    const { broker = 'lockstep', node = 'a' } = survey.identity ?? {};
    return `${ownerName} must name this node and its broker, such as ${JSON.stringify({ broker, node })}: write that into it`;
  }
  if (kinds.has('identity')) {
    return 'it is unknown whether this node is the only member: if it is, copy its messages to a new directory with `lockstep export --partial` and `lockstep restore`';
  }
  if (state.isSnapshotDamaged)
    return 'its snapshot is damaged: only `lockstep restore` with a backup brings back the messages from before it';
  if (damages.some(({ kind, severity }) => kind === 'missing' && severity === 'fatal'))
    return 'a file is missing: restore it';
  return null;
}
