/**
 * Root writes to a data directory only as the user who owns it. That user can put links into the directory, which would
 * lead root's writes anywhere. And the node, which runs as that user, could not read files that belong to root.
 */
import { lstatSync, statSync } from 'node:fs';
import type { Stats } from 'node:fs';

type Owner = Pick<Stats, 'uid' | 'gid'>;

const root = 0;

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

/** Makes this process the directory's owner for good, if it runs as root. */
export function becomeOwnerOf(directory: string): void {
  const owner = findOtherOwner(directory);
  if (owner === null) return;
  process.setgroups!([owner.gid]);
  process.setgid!(owner.gid);
  process.setuid!(owner.uid);
}

/** Like `becomeOwnerOf`, but only until `work` has ended. The change applies to the whole process. */
export async function asOwnerOf<Result>(directory: string, work: () => Promise<Result>): Promise<Result> {
  const owner = findOtherOwner(directory);
  if (owner === null) return work();
  const groups = process.getgroups!();
  const gid = process.getegid!();
  process.setgroups!([owner.gid]);
  process.setegid!(owner.gid);
  process.seteuid!(owner.uid);
  try {
    return await work();
  } finally {
    process.seteuid!(root);
    process.setegid!(gid);
    process.setgroups!(groups);
  }
}
