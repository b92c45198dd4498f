import { join, resolve } from 'node:path';

import type { MachinePorts } from '../offline/command-ports.ts';

/**
 * Adds the folders in which nodes have set old data aside, such as `replaced-…`. A data directory with such folders
 * stays in the list only if it also has the log of a stopped member.
 */
export async function withSetAside(sources: readonly string[], machine: MachinePorts): Promise<readonly string[]> {
  const all: string[] = [];
  for (const source of sources.map((one) => resolve(one))) {
    const folders = machine.isDirectory(source) ? await findFolders(source, machine) : [];
    all.push(...folders, ...(folders.length === 0 || (await isStoppedMember(source, machine)) ? [source] : []));
  }
  return [...new Set(all)];
}

async function findFolders(directory: string, machine: MachinePorts): Promise<readonly string[]> {
  const disk = machine.diskOf(directory);
  const folders: string[] = [];
  for (const name of await disk.list('.')) {
    const path = join(directory, name);
    if (!/^(?:replaced|set-aside)-/.test(name) || !machine.isDirectory(path)) continue;
    if ((await disk.list(name)).includes('identity.json')) folders.push(path);
  }
  return folders;
}

async function isStoppedMember(directory: string, machine: MachinePorts): Promise<boolean> {
  if (!(await machine.diskOf(directory).list('.')).includes('identity.json')) return false;
  try {
    return (await machine.survey(directory, true)).survey.log.lastIndex > 0;
  } catch (error) {
    if (error instanceof Error && error.name === 'DataLockedError') return false;
    throw error;
  }
}
