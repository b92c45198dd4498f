import { silentLogger } from '@lockstep/kernel';
import type { Disk } from '@lockstep/kernel';
import { createRecoveryMachine, lossesOfCopy } from '@lockstep/node';
import { NodeDisk } from '@lockstep/platform';
import { CommandError, exitCodes, printText } from '@lockstep/platform/program';
import {
  admitConfiguredNodes,
  keptPosition,
  otherSiteOf,
  readIdentity,
  siteOf,
  takeOver,
} from '@lockstep/raft-log/offline';
import type { Survey } from '@lockstep/raft-log/offline';

import {
  examineSurvey,
  requireKnownFormats,
  requireStoppedNode,
  surveyFiles,
  whileLocked,
  withFileErrors,
} from './offline/offline-data.ts';
import { planRepair } from './offline/repair-plan.ts';
import { keepIn, repairDisk } from './offline/repair.ts';
import { systemPorts } from './offline/single-member-log.ts';
import type { OfflinePorts } from './offline/single-member-log.ts';
import { formatCount } from './offline/texts.ts';
import { findFatalDamage, formatDamage, uncutText } from './offline/damage-advice.ts';
import { describeOtherSite, findOtherSite } from './restore/other-site.ts';

export interface RecoverFlags {
  readonly soleMember?: boolean;
  readonly yes?: boolean;
  readonly partial?: boolean;
}

export interface RecoveryOptions extends RecoverFlags {
  /**
   * Set by `lockstep restore`. A run without `--yes` is then not an error, and the caller prints the next steps. The
   * other nodes of `cluster.members` can then join without `lockstep members add`.
   */
  readonly isRestore?: boolean;
}

export interface RecoverPorts extends OfflinePorts {
  readonly disk: Disk;
  readonly print: (line: string) => void;
  /** See `repairDisk`. */
  readonly keep: (path: string, backupName: string) => Promise<void>;
}

/** Makes this node the only member of its broker, after a majority was permanently lost. @throws CommandError */
export async function recover(data: string, flags: RecoverFlags): Promise<void> {
  if (flags.soleMember !== true) {
    throw new CommandError(
      exitCodes.usage,
      'add `--sole-member` to confirm that this node becomes the only member of its broker',
    );
  }
  await recoverDirectory(data, flags);
}

/** @throws CommandError */
export async function recoverDirectory(
  data: string,
  flags: RecoveryOptions,
  print: RecoverPorts['print'] = printText,
): Promise<void> {
  const directory = await requireStoppedNode(data);
  await requireKnownFormats(directory);
  const work = (disk: Disk): Promise<void> =>
    recoverDisk(directory, flags, { ...systemPorts(), disk, print, keep: keepIn(directory) });
  await withFileErrors(directory, '%s', () =>
    flags.yes === true ? whileLocked(directory, work) : work(new NodeDisk(directory)),
  );
}

/** Does the work of `recover` on any disk. `directory` is its name in the output. @throws CommandError */
export async function recoverDisk(directory: string, flags: RecoveryOptions, ports: RecoverPorts): Promise<void> {
  const { disk, clock, random, print } = ports;
  const refuse = (why: string): never => {
    throw new CommandError(exitCodes.failed, `${directory} was not changed: ${why}`);
  };
  const found = await surveyFiles(disk, false);
  const { survey } = found;
  for (const line of describeEffects(directory, survey)) print(line);
  const obstacle = findObstacle(survey);
  if (obstacle !== null) refuse(obstacle);
  const data = await examineSurvey(directory, found, false);
  const { state } = data;
  const damage = data.survey.damages.find(({ kind }) => kind !== 'torn');
  if (survey.isUncut) print(uncutText);
  if (damage !== undefined) {
    const place = `${damage.file} is damaged at byte ${damage.offset}: ${damage.detail}`;
    const save = '`lockstep export --partial` saves the remaining messages';
    if (findFatalDamage(data) !== null) refuse(`${place}; \`lockstep verify\` lists all damage, ${save}`);
    if (flags.partial !== true) refuse(`${place}; \`--partial\` lists all damage and goes on without it, ${save}`);
    const plan = await planRepair(data, clock.wallMs());
    for (const one of plan.damages) print(formatDamage(one));
    print(`  damaged: ${plan.lossText}`);
  } else if (state.bodiless.length > 0) {
    const count = new Set(state.bodiless.map(({ position }) => position)).size;
    print(`  lacking: ${formatCount(count, 'message')}, whose records this node has not received or has lost`);
  }
  const otherSite = otherSiteIn(survey);
  if (flags.isRestore === true) for (const line of describeOtherSite(otherSite)) print(line);
  if (flags.yes !== true && flags.isRestore === true) return;
  if (flags.yes !== true) refuse('if the other members are permanently lost, copy the directory, then add `--yes`');
  if (damage !== undefined || survey.isUncut) await repairDisk(disk, data, ports.keep, ports, undefined, true);
  else await takeOver({ disk, clock, random, log: silentLogger }, createRecoveryMachine(clock, lossesOfCopy));
  if (flags.isRestore === true) return admitConfiguredNodes({ disk, clock, log: silentLogger }, otherSite);
  const { clusterId } = (await readIdentity(disk))!;
  print(
    `${directory} is now the data of the only member of cluster ${clusterId}: start the node, then add empty nodes with \`lockstep members add\``,
  );
}

/** A node that is restored a second time may still await the other site, which its configuration does not name yet. */
function otherSiteIn({ identity, configuration }: Survey): readonly string[] {
  const { node, otherSite = [] } = identity!;
  const named = configuration === null ? [] : findOtherSite(configuration.configuration, node);
  return [...new Set([...otherSite, ...named])];
}

function findObstacle({ identity, damages, snapshot }: Survey): string | null {
  const damage = damages.find(({ kind }) => kind === 'identity');
  if (damage !== undefined)
    return `${damage.file} is damaged: ${damage.detail}; \`lockstep export --partial\` saves the messages`;
  if (identity?.state !== 'founded') return 'its node is not a member of a broker';
  if (identity.unfinished !== undefined && identity.leftBehind !== undefined)
    return 'its node was interrupted in a takeover: start it, and it finishes that or says why it does not';
  const witnesses = snapshot?.configuration?.configuration.witnesses ?? identity.witnesses ?? [];
  return witnesses.includes(identity.node)
    ? 'this node is a witness, which stores no messages but the latest: restore another node or a backup, and keep this directory until `lockstep restore DATA --admin URL` has added them'
    : null;
}

/** Describes the effects, including possible losses. */
function describeEffects(
  directory: string,
  { identity, members, snapshot, log, hardState, damages, configuration: at }: Survey,
): readonly string[] {
  if (identity === null) return [];
  const others = (members ?? []).filter((id) => id !== identity.node);
  const last = Math.max(snapshot?.index ?? 0, log.lastIndex);
  const lines = [
    `${directory}: node ${identity.node} of broker ${identity.broker}, cluster ${identity.clusterId}; its log ends at entry ${last}`,
    `  lost: changes after entry ${last} that ${others.join(', ') || 'other members'} acknowledged without this node`,
    `  accepted: all entries of this node up to ${last}, including uncommitted ones, so messages can appear that were never acknowledged to their senders`,
    `  removed: ${others.join(', ') || 'no other member'}; keep their disks: \`lockstep restore DATA --admin URL\` brings their messages back`,
  ];
  if (hardState?.standing === 'abstaining') {
    lines.push(
      '  warning: this node had no vote, because its disk was empty or damaged and it had not caught up: another member may have much more data',
    );
  }
  if (keptPosition(identity.takeover, identity.clusterId) !== null) {
    lines.push(
      '  warning: a standby site has taken over from this node, and is not told: this becomes a second broker; to bring its messages to that site, run `lockstep restore DATA --admin URL`',
    );
  }
  if (identity.abandoned !== undefined) {
    lines.push(
      `  warning: this node has not finished a takeover, because ${identity.abandoned}: stop all former members, which would serve as a second broker`,
    );
  }
  const site = at === null ? [] : siteOf(at.configuration, identity.node);
  if (at !== null && site.length > 0) {
    const first = otherSiteOf(at.configuration, site).join(', ');
    const isComplete = hardState?.standing === 'voter' && damages.every(({ kind }) => kind === 'torn');
    const remedy = isComplete
      ? 'to replace that site, start this node as it is and run `lockstep takeover`'
      : 'keep its nodes stopped';
    lines.push(
      `  warning: this is a standby member, and this is not a takeover: the first site (${first}) is not told, and serves as a second broker whenever it runs; ${remedy}`,
    );
  }
  return lines;
}
