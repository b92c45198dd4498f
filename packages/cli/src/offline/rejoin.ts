import { basename, dirname, join, resolve } from 'node:path';

import { Replica } from '@lockstep/core';
import { encodeText, silentLogger } from '@lockstep/kernel';
import type { Disk, NodeId } from '@lockstep/kernel';
import { exportBlocks } from '@lockstep/node';
import { CommandError, exitCodes, isStandardOutput } from '@lockstep/platform/program';
import { finishSetAside } from '@lockstep/raft-log';
import { keptPosition, readIdentity, writeIdentity } from '@lockstep/raft-log/offline';
import type { Survey } from '@lockstep/raft-log/offline';

import { hasLog, logLines, openLogFile } from '../reconcile/log-file.ts';
import { isOfWitness, openDataLog } from '../reconcile/saved-log.ts';
import type { SavedLog } from '../reconcile/saved-log.ts';
import { thisMachine } from './command-ports.ts';
import type { MachinePorts } from './command-ports.ts';
import { describeExport, readEntry, requireIntactData, writeExport } from './export.ts';
import type { ExportFlags } from './export.ts';
import { examineSurvey, requireStoppedNode, whileLocked, withFileErrors } from './offline-data.ts';
import type { OfflineData } from './offline-data.ts';
import { formatCount } from './texts.ts';

export type RejoinFlags = Pick<ExportFlags, 'fromEntry' | 'partial'>;

const asidePrefix = 'replaced-';
const identityName = 'identity.json';

/**
 * Prepares a stopped node of a site that a takeover has replaced, so that it can be added as a standby member. It saves
 * the node's log in `file`, with an export of the messages that the other site lacks. Then it moves the data into a
 * subfolder of the data directory. The directory itself is not renamed, because it may be a mount point. The command
 * can be repeated after a crash.
 * @throws CommandError
 */
export async function rejoin(data: string, file: string, flags: RejoinFlags): Promise<void> {
  if (isStandardOutput(file))
    throw new CommandError(exitCodes.usage, 'name a file: the export may hold the only copies');
  const directory = await requireStoppedNode(data);
  await withFileErrors(directory, '%s', () =>
    rejoinDisk(directory, resolve(file), flags, thisMachine, (change) => whileLocked(directory, change)),
  );
}

/** `rejoin` on any machine. @throws CommandError, DiskError */
export async function rejoinDisk(
  directory: string,
  file: string,
  flags: RejoinFlags,
  machine: MachinePorts,
  withLock: (change: (disk: Disk) => Promise<string>) => Promise<string>,
): Promise<void> {
  const names = await machine.diskOf(directory).list('.');
  const folder = names.includes(identityName)
    ? await saveLog(directory, file, flags, machine).then((survey) => withLock((disk) => setAside(disk, survey)))
    : names.toSorted().findLast((name) => name.startsWith(asidePrefix));
  if (folder === undefined)
    throw new CommandError(exitCodes.usage, `${directory} is not the data directory of a member`);
  const { node, witnesses = [] } = (await readIdentity(machine.diskOf(join(directory, folder)))) ?? {
    node: 'ID' as NodeId,
  };
  const add = `lockstep members add ${node}=HOST:PORT --standby${witnesses.includes(node) ? ' --witness' : ''}`;
  const when = names.includes(identityName) ? 'now' : 'already';
  machine.print(
    `the data is ${when} in ${join(directory, folder)}: keep that folder until \`lockstep restore\` finds nothing missing`,
  );
  machine.print(`next: start the node, and at the other site run \`${add}\``);
  machine.print(
    'then bring the messages back with `lockstep restore FILE... --admin URL`, with the files or folders of all nodes of this site, including a witness',
  );
}

/** Writes the file, unless an interrupted run has done that. */
async function saveLog(directory: string, file: string, flags: RejoinFlags, machine: MachinePorts): Promise<Survey> {
  const { disk, survey } = await machine.survey(directory, false);
  const { identity } = survey;
  if (identity === null)
    throw new CommandError(exitCodes.failed, `${directory}: ${identityName} is damaged: see \`lockstep verify\``);
  if (identity.aside?.isSaved !== true) {
    const log = await openDataLog(disk, survey, readEntry(findFirstEntry(directory, survey, flags)));
    try {
      await save({ directory, disk, survey }, file, log, flags, machine);
    } finally {
      await log.close();
    }
  }
  return survey;
}

async function save(
  found: Pick<OfflineData, 'directory' | 'disk' | 'survey'>,
  file: string,
  log: SavedLog,
  flags: RejoinFlags,
  machine: MachinePorts,
): Promise<void> {
  const output = machine.diskOf(dirname(file));
  const name = basename(file);
  // An existing file is accepted if it has this very log, because a run that was killed may have written it.
  if ((await output.list('.')).includes(name) && !(await holdsLog(file, log, machine)))
    throw new CommandError(exitCodes.usage, `${file} already exists: name another file`);
  if (isOfWitness(found.survey)) {
    await writeFile(output, name, async (write) => {
      const source = { replica: new Replica(), id: log.broker, read: async () => [], log: logLines(log) };
      for await (const { text } of exportBlocks(source)) await write(text);
    });
    const entries = formatCount(log.lastIndex - log.baseIndex, 'log entr', 'y', 'ies');
    return machine.print(`${entries} written to ${file}: a witness can have the last copies of confirmed messages`);
  }
  const fromEntry = log.fromEntry!;
  const data = { ...(await examineSurvey(found.directory, found, false, fromEntry)), fromEntry };
  requireIntactData(data, flags);
  const messages = await writeFile(output, name, (write) => writeExport(data, write, false, logLines(log)));
  machine.print(describeExport(data, messages, file));
  machine.print(`the log of this node ended at entry ${log.lastIndex}`);
}

async function holdsLog(file: string, log: SavedLog, machine: MachinePorts): Promise<boolean> {
  const saved = (await hasLog(file, machine)) ? await openLogFile(file, machine).catch(() => null) : null;
  await saved?.close();
  // The comparison ignores the committed index: the file `committed` is not synced, so a power failure between two runs
  // of the command can lower that index.
  return (
    saved !== null &&
    JSON.stringify({ ...saved, committedIndex: log.committedIndex, history: log.history }) === JSON.stringify(log)
  );
}

function findFirstEntry(directory: string, { identity }: Survey, { fromEntry }: RejoinFlags): string {
  const kept = keptPosition(identity!.takeover, identity!.clusterId);
  if (kept !== null) return fromEntry ?? String(kept + 1);
  if (fromEntry !== undefined) return fromEntry;
  const remedy =
    'start it once, so that it asks the standby members, or add `--from-entry` with N + 1, if `lockstep status` at the other site says `has kept the entries up to N`; `lockstep restore DATA --admin URL` needs neither';
  throw new CommandError(
    exitCodes.failed,
    `${directory} was not changed: its node has not heard of a takeover: ${remedy}`,
  );
}

/** Creates a file that appears when it is complete and on disk. */
async function writeFile<Result>(
  disk: Disk,
  name: string,
  fill: (write: (text: string) => Promise<void>) => Promise<Result>,
): Promise<Result> {
  const temporary = `${name}.part`;
  await disk.remove(temporary);
  const output = await disk.open(temporary, 'create');
  let length = 0;
  try {
    const result = await fill(async (text) => {
      const bytes = encodeText(text);
      await output.write([bytes], length);
      length += bytes.length;
    });
    await output.sync();
    await output.close();
    await disk.rename(temporary, name);
    await disk.syncDirectory('.');
    return result;
  } catch (error) {
    await Promise.allSettled([output.close(), disk.remove(temporary)]);
    throw error;
  }
}

/**
 * Moves the data into a folder, and returns the folder's name. The intention to move is first written into
 * `identity.json`, so that the node's next start finishes an interrupted move.
 */
async function setAside(disk: Disk, { identity, configuration: at }: Survey): Promise<string> {
  const { clusterId, node, leftBehind, aside } = identity!;
  const { addresses = {}, standby = [] } = at?.configuration ?? {};
  const others = Object.entries({ ...leftBehind?.addresses, ...addresses }).filter(([id]) => id !== node);
  const successors = others.filter(([id]) => standby.some((member) => member === id));
  const hints = Object.fromEntries(successors.length > 0 ? successors : others);
  await writeIdentity(disk, {
    ...identity!,
    aside: { formerClusterId: clusterId, addresses: hints, ...aside, isSaved: true },
  });
  return (await finishSetAside(disk, silentLogger))!;
}
