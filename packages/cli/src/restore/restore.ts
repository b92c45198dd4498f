import { accessSync, constants, createWriteStream, mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';

import { readNodeIdentity } from '@lockstep/config';
import { readLines } from '@lockstep/node';
import { asOwnerOf } from '@lockstep/platform';
import { CommandError, exitCodes } from '@lockstep/platform/program';
import { keptPosition, readIdentity } from '@lockstep/raft-log/offline';

import { commandPorts, thisMachine } from '../offline/command-ports.ts';
import { restoreIntoBroker } from './into-broker.ts';
import type { BrokerRestoreFlags } from './into-broker.ts';
import { restoreIntoNode } from './into-node.ts';
import type { NodeRestoreFlags } from './into-node.ts';
import { readTarget } from './target.ts';

export interface RestoreFlags extends BrokerRestoreFlags, NodeRestoreFlags {}

/** Chooses between a stopped node and a running broker, and restores the sources into it (ADR 0047). @throws CommandError */
export async function restore(named: readonly string[], flags: RestoreFlags): Promise<void> {
  const ofNode = (['data', 'config', 'node', 'broker'] as const).find((name) => flags[name] !== undefined);
  const ofBroker = (['admin', 'only', 'host', 'fromEntry'] as const).find((name) => flags[name] !== undefined);
  if (ofNode !== undefined && ofBroker !== undefined) {
    const other = ofBroker === 'fromEntry' ? 'from-entry' : ofBroker;
    throw new CommandError(
      exitCodes.usage,
      `--${ofNode} is for a stopped node, and --${other} for a running broker: omit one`,
    );
  }
  const hasBroker = (ofBroker ?? process.env['LOCKSTEP_ADMIN_URL']) !== undefined;
  const isForNode = ofNode !== undefined || (!hasBroker && (await hasSurvivor(named)));
  const target = isForNode ? await readTarget(flags) : null;
  const copies = new SourceCopies(target?.directory);
  try {
    const sources: string[] = [];
    for (const source of named) sources.push(await copies.readable(source));
    if (target !== null) return await restoreIntoNode(sources, target, flags);
    await restoreIntoBroker(sources, flags, commandPorts(flags)).catch((error: unknown) => {
      if (!(error instanceof CommandError) || (error.exitCode !== exitCodes.unreachable && error.cause !== 503))
        throw error;
      const remedy =
        'name the running broker with `--admin`; if it is lost for good, restore into a stopped node with `--data DIR`';
      throw new CommandError(error.exitCode, `${error.message}\n${remedy}`, error);
    });
  } finally {
    await copies.remove();
  }
}

/**
 * Whether a source can become the broker: the sources include data directories, and none of their nodes has heard of a
 * takeover.
 */
async function hasSurvivor(sources: readonly string[]): Promise<boolean> {
  const directories = sources.filter((source) => source !== '-' && thisMachine.isDirectory(source));
  for (const directory of directories) {
    // A directory with an unreadable identity counts as a survivor, so that `restoreIntoNode` describes the damage.
    const identity = await readIdentity(thisMachine.diskOf(directory)).catch(() => undefined);
    if (identity === null || (identity && keptPosition(identity.takeover, identity.clusterId) !== null)) return false;
  }
  return directories.length > 0;
}

/**
 * A restore reads records by their offsets in a UTF-8 file. So it first copies a pipe, or a file in UTF-16, into such a
 * file.
 */
class SourceCopies {
  readonly #parent: string | undefined;
  readonly #folders: string[] = [];

  constructor(parent: string | undefined) {
    this.#parent = parent;
  }

  /** Returns the absolute path of the source or of its copy. */
  async readable(source: string): Promise<string> {
    if (source !== '-' && (thisMachine.isDirectory(source) || (await isPlainFile(source)))) return resolve(source);
    const parent = this.#parent ?? (await findTemporaryFolder());
    // The source is opened first, because the owner of `parent` may not be allowed to read it.
    const chunks = source === '-' ? process.stdin : (await open(source)).createReadStream();
    async function* lines(): AsyncGenerator<string, void> {
      for await (const line of readLines(chunks)) yield `${line}\n`;
    }
    return asOwnerOf(parent, async () => {
      mkdirSync(parent, { recursive: true, mode: 0o700 });
      this.#folders.push(mkdtempSync(join(parent, 'restore-input-')));
      const copy = join(this.#folders.at(-1)!, 'backup.jsonl');
      await pipeline(lines, createWriteStream(copy, { highWaterMark: 1024 * 1024 }));
      return copy;
    });
  }

  async remove(): Promise<void> {
    for (const folder of this.#folders)
      await asOwnerOf(dirname(folder), async () => rmSync(folder, { recursive: true, force: true }));
  }
}

/**
 * Returns the folder for copies of the sources: the system's temporary folder, or the node's data directory if that
 * folder is not writable, as in a container with a read-only file system.
 */
async function findTemporaryFolder(): Promise<string> {
  const file = process.env['LOCKSTEP_CONFIG'];
  if (file === undefined || isWritable(tmpdir())) return tmpdir();
  return (await readNodeIdentity(file, {}, process.env)).data;
}

function isWritable(folder: string): boolean {
  try {
    accessSync(folder, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

async function isPlainFile(file: string): Promise<boolean> {
  if (!statSync(file).isFile()) return false;
  for await (const chunk of thisMachine.read(file).chunks) return !chunk.subarray(0, 4).includes(0);
  return true;
}
