/**
 * Root writes to a data directory only as the user who owns it. That user can put links into the directory, which would
 * lead root's writes anywhere. And the node, which runs as that user, could not read files that belong to root.
 */
import { accessSync, constants, lstatSync, statSync } from 'node:fs';
import type { Stats } from 'node:fs';
import { userInfo } from 'node:os';
import { fileURLToPath } from 'node:url';

import { CommandError, exitCodes } from './program/exit-codes.ts';

type Owner = Pick<Stats, 'uid' | 'gid'>;
/** The types of Node.js lack this function. */
type PosixProcess = NodeJS.Process & { initgroups(user: number, extraGroup: number): void };

const root = 0;
const noGroup = 65_534;

/** Null: this process is not root, or the directory is root's own or does not exist. */
function findOtherOwner(directory: string): Owner | null {
  if (process.geteuid?.() !== root) return null;
  try {
    // Another user's link to a directory of root counts as that user's.
    return [statSync(directory), lstatSync(directory)].find(({ uid }) => uid !== root) ?? null;
  } catch {
    // The first use of the directory reports why it is unusable.
    return null;
  }
}

/** Whether `becomeOwnerOf` and `asOwnerOf` would change the user. */
export function hasOtherOwner(directory: string): boolean {
  return findOtherOwner(directory) !== null;
}

/** The primary group of the user's account; null: it has none, as is usual in a container. */
function findPrimaryGroup(uid: number): number | null {
  // Node.js looks up only the effective user.
  process.seteuid!(uid);
  try {
    return userInfo().gid;
  } catch {
    return null;
  } finally {
    process.seteuid!(root);
  }
}

/**
 * Gives this process the owner's groups, such as Debian's `ssl-cert`, which may read private keys, and returns the
 * primary one. The directory's group need not be among them: `chown USER` leaves it root's.
 */
function joinGroupsOf({ uid, gid }: Owner): number {
  const primary = findPrimaryGroup(uid);
  const group = primary ?? (gid === root ? noGroup : gid);
  if (primary === null) process.setgroups!([group]);
  else (process as PosixProcess).initgroups(uid, primary);
  return group;
}

/**
 * After `becomeOwnerOf`: says which of these files the owner cannot read, with the remedy. Null: it can read all of
 * them.
 */
export function explainUnreadable(directory: string, files: readonly string[]): string | null {
  const unreadable = [...new Set(files)].filter((file) => !isReadable(file));
  if (unreadable.length === 0) return null;
  const cause = `the owner of ${directory} (user ${process.getuid!()}) cannot read ${unreadable.join(', ')}`;
  return `${cause}: give that user access, or give the directory to root with \`chown -R\``;
}

function isReadable(file: string): boolean {
  try {
    accessSync(file, constants.R_OK);
    return true;
  } catch {
    return false;
  }
}

/**
 * Makes this process the directory's owner for good, if it runs as root.
 * @throws CommandError if the owner cannot read the program, which loads further parts later
 */
export function becomeOwnerOf(directory: string): void {
  const owner = findOtherOwner(directory);
  if (owner === null) return;
  process.setgid!(joinGroupsOf(owner));
  process.setuid!(owner.uid);
  const problem = explainUnreadable(directory, [fileURLToPath(import.meta.url)]);
  if (problem !== null)
    throw new CommandError(exitCodes.usage, `started as root, the program cannot run, because ${problem}`);
}

/** Like `becomeOwnerOf`, but only until `work` has ended. The change applies to the whole process. */
export async function asOwnerOf<Result>(directory: string, work: () => Promise<Result>): Promise<Result> {
  const owner = findOtherOwner(directory);
  if (owner === null) return work();
  const groups = process.getgroups!();
  const gid = process.getegid!();
  process.setegid!(joinGroupsOf(owner));
  process.seteuid!(owner.uid);
  try {
    return await work();
  } finally {
    process.seteuid!(root);
    process.setegid!(gid);
    process.setgroups!(groups);
  }
}
