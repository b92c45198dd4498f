import { DiskError, silentLogger } from '@lockstep/kernel';
import { createRecoveryMachine, lossesOfCopy } from '@lockstep/node';
import { lockDataDirectory, NodeClock, NodeDisk, NodeRandom } from '@lockstep/platform';
import { CommandError, exitCodes, fileErrorText, printText } from '@lockstep/platform/program';
import { CorruptionError, NewerFormatError } from '@lockstep/raft-log';
import { otherSiteOf, siteOf, surveyData, takeOver } from '@lockstep/raft-log/offline';
import type { Survey } from '@lockstep/raft-log/offline';

import { requireKnownFormats, requireStoppedNode } from './offline/offline-data.ts';
import { ProgressBar } from './offline/progress-bar.ts';

export interface RecoverFlags {
  readonly soleMember?: boolean;
  readonly yes?: boolean;
}

/** Makes this node the only member of its broker, after a majority was permanently lost. @throws CommandError */
export async function recover(data: string, flags: RecoverFlags): Promise<void> {
  if (flags.soleMember !== true) {
    throw new CommandError(
      exitCodes.usage,
      'add `--sole-member` to confirm that this node becomes the only member of its broker',
    );
  }
  const directory = await requireStoppedNode(data);
  try {
    const survey = await surveyDirectory(directory);
    for (const line of describeEffects(directory, survey)) printText(line);
    const obstacle = findObstacle(survey);
    if (obstacle !== null) throw new CommandError(exitCodes.failed, `${directory} was not changed: ${obstacle}`);
    if (flags.yes !== true) {
      const hint = 'if the other members are permanently lost, copy the directory, then add `--yes`';
      throw new CommandError(exitCodes.failed, `${directory} was not changed: ${hint}`);
    }
    const lock = await lockDataDirectory(directory);
    try {
      const ports = {
        disk: lock.protect(new NodeDisk(directory)),
        clock: new NodeClock(),
        random: new NodeRandom(),
        log: silentLogger,
      };
      const clusterId = await takeOver(ports, createRecoveryMachine(ports.clock, lossesOfCopy));
      printText(
        `${directory} is now the data of the only member of cluster ${clusterId}: start the node, then add empty nodes with \`lockstep members add\``,
      );
    } finally {
      await lock.release();
    }
  } catch (error) {
    if (!(error instanceof DiskError || error instanceof CorruptionError || error instanceof NewerFormatError))
      throw error;
    const text = fileErrorText(error, directory) ?? `${directory}: ${error.message}`;
    throw new CommandError(exitCodes.failed, text, error);
  }
}

async function surveyDirectory(directory: string): Promise<Survey> {
  await requireKnownFormats(directory);
  const bar = new ProgressBar('checking', false);
  const survey = await surveyData(new NodeDisk(directory), bar.update);
  bar.end();
  return survey;
}

function findObstacle({ identity, damages, snapshot }: Survey): string | null {
  if (identity?.state !== 'founded') return 'its node is not a member of a broker';
  const damage = damages.filter(({ kind }) => kind !== 'torn');
  const [first] = damage;
  if (first !== undefined) {
    return `${first.file} is damaged at byte ${first.offset}: ${first.detail}; \`lockstep verify\` lists all damage, \`lockstep export --partial\` saves the remaining messages`;
  }
  const witnesses = snapshot?.configuration?.configuration.witnesses ?? identity.witnesses ?? [];
  return witnesses.includes(identity.node) ? 'this node is a witness, which stores no messages' : null;
}

/** Describes the effects, including possible losses. */
function describeEffects(
  directory: string,
  { identity, members, snapshot, log, hardState, configuration: at }: Survey,
): readonly string[] {
  if (identity === null) return [];
  const others = (members ?? []).filter((id) => id !== identity.node);
  const last = Math.max(snapshot?.index ?? 0, log.lastIndex);
  const lines = [
    `${directory}: node ${identity.node} of broker ${identity.broker}, cluster ${identity.clusterId}; its log ends at entry ${last}`,
    `  lost: changes after entry ${last} that ${others.join(', ') || 'other members'} acknowledged without this node`,
    `  accepted: all entries of this node up to ${last}, including uncommitted ones, so messages can appear that were never acknowledged to their senders`,
    `  removed: ${others.join(', ') || 'no other member'}; removed members cannot return with their data, and must start empty`,
  ];
  if (hardState?.standing === 'abstaining') {
    lines.push(
      '  warning: this node had no vote, because its disk was empty or damaged and it had not caught up: another member may have much more data',
    );
  }
  const site = at === null ? [] : siteOf(at.configuration, identity.node);
  if (at !== null && site.length > 0) {
    const first = otherSiteOf(at.configuration, site).join(', ');
    lines.push(
      `  warning: this is a standby member, and this is no takeover: the first site (${first}) is not told, and serves as a second broker whenever it runs; to replace that site, start this node as it is and run \`lockstep takeover\``,
    );
  }
  return lines;
}
