import { mkdir, readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';

import { lockDataDirectory, NodeDisk } from '@lockstep/platform';
import { CommandError, exitCodes, isStandardOutput, printText } from '@lockstep/platform/program';
import { keptPosition, surveyData, writeStandbyFile } from '@lockstep/raft-log/offline';
import type { Survey } from '@lockstep/raft-log/offline';

import { exportMessages } from './export.ts';
import type { ExportFlags } from './export.ts';
import { requireKnownFormats, requireStoppedNode } from './offline-data.ts';

export type RejoinFlags = Pick<ExportFlags, 'fromEntry' | 'partial'>;

const asidePrefix = 'replaced-';
const identityName = 'identity.json';
const rejoinName = 'rejoin.json';
/** Other files stay, such as the export or `lost+found`. */
const nodeFiles =
  /^(?:journal|records|snapshot|hard-state|committed|damaged|samples|(?:settings|standby|formats)\.json)$/;

/**
 * Exports the messages that only this node of a replaced site has, and moves its data into a folder of the data
 * directory, which may be a mount point. The node then waits to be added. Can be repeated after a crash.
 * @throws CommandError
 */
export async function rejoin(data: string, file: string, flags: RejoinFlags): Promise<void> {
  if (isStandardOutput(file))
    throw new CommandError(exitCodes.usage, 'name a file: the export may hold the only copies');
  const directory = await requireStoppedNode(data);
  const names = await readdir(directory);
  if (!names.includes(identityName)) {
    const why = names.includes(rejoinName)
      ? 'is ready already: start the node, and add it with `lockstep members add --standby`'
      : 'is not the data directory of a member';
    throw new CommandError(exitCodes.usage, `${directory} ${why}`);
  }
  await requireKnownFormats(directory);
  const survey = await surveyData(new NodeDisk(directory), () => {});
  const { identity } = survey;
  if (identity === null)
    throw new CommandError(exitCodes.failed, `${directory}: ${identityName} is damaged: see \`lockstep verify\``);
  const aside = `${asidePrefix}${identity.clusterId}`;
  // The folder is made when the export is complete.
  if (!names.includes(aside)) {
    const fromEntry = findFirstEntry(directory, survey, flags);
    if (identity.witnesses?.includes(identity.node) === true)
      printText('a witness has no messages: no file is written');
    else await exportMessages(directory, file, { ...flags, fromEntry });
  }
  await setAside(directory, aside, survey);
  printText(`the data is now in ${join(directory, aside)}: delete that folder when you no longer need it`);
  printText(
    `next: start the node, and at the other site run \`lockstep members add ${identity.node}=HOST:PORT --standby\``,
  );
  printText(
    'then bring the messages back with `lockstep import FILE`: only one file of this site, that of the node with the most entries',
  );
  printText(`the log of this node ended at entry ${Math.max(survey.log.lastIndex, survey.snapshot?.index ?? 0)}`);
}

function findFirstEntry(directory: string, { identity }: Survey, { fromEntry }: RejoinFlags): string {
  const kept = keptPosition(identity!.takeover, identity!.clusterId);
  if (kept !== null) return fromEntry ?? String(kept + 1);
  if (fromEntry !== undefined) return fromEntry;
  const remedy =
    'start it once, so that it asks the standby members, or add the `--from-entry` that `lockstep takeover` has printed (the entry after the one that `lockstep status` names at the other site)';
  throw new CommandError(
    exitCodes.failed,
    `${directory} was not changed: its node has not heard of a takeover: ${remedy}`,
  );
}

async function setAside(directory: string, aside: string, { identity, configuration: at }: Survey): Promise<void> {
  const lock = await lockDataDirectory(directory);
  try {
    const disk = lock.protect(new NodeDisk(directory));
    const { clusterId, node, leftBehind } = identity!;
    const names = await readdir(directory);
    if (!names.includes(aside)) {
      const { addresses = {}, standby = [] } = at?.configuration ?? {};
      const others = Object.entries({ ...leftBehind?.addresses, ...addresses }).filter(([id]) => id !== node);
      const successors = others.filter(([id]) => standby.some((member) => member === id));
      const hints = Object.fromEntries(successors.length > 0 ? successors : others);
      await writeStandbyFile(disk, 'rejoin', { formerClusterId: clusterId, addresses: hints });
    }
    await mkdir(join(directory, aside), { recursive: true, mode: 0o700 });
    const move = async (name: string): Promise<void> => rename(join(directory, name), join(directory, aside, name));
    for (const name of names) if (nodeFiles.test(name)) await move(name);
    await disk.syncDirectory(aside);
    await disk.syncDirectory('.');
    // Last, so that a half-moved directory is not taken for an empty one.
    await move(identityName);
    await disk.syncDirectory(aside);
    await disk.syncDirectory('.');
  } finally {
    await lock.release();
  }
}
