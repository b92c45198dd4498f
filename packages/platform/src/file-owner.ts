/**
 * Gives files that root has created in a data directory to the user who owns the directory. Otherwise, the node that
 * runs as this user could not read its data after root has repaired it.
 *
 * That user can put links into the directory, and replace its entries at any moment. Root therefore checks and changes
 * only files that it has opened, so that it gives away nothing outside of the user's directories.
 */
import { constants, existsSync } from 'node:fs';
import type { Stats } from 'node:fs';
import { open, readdir } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { join } from 'node:path';

type Owner = Pick<Stats, 'uid' | 'gid'>;

const root = 0;
const { O_DIRECTORY, O_NOFOLLOW, O_NONBLOCK } = constants;

/** Only root can do this: others change nothing. */
export async function returnFilesToOwner(directory: string): Promise<void> {
  if (process.getuid?.() !== root) return;
  await withOpenFile(directory, O_DIRECTORY, async (owner, path) => {
    if (owner.uid === root) return;
    for (const entry of await readdir(path, { withFileTypes: true })) {
      const inner = join(path, entry.name);
      await (entry.isSymbolicLink() ? giveAwayLinked(inner, owner) : giveAway(inner, owner));
    }
  });
}

/** A folder such as the journal can be a link to another disk. Its target must already belong to the owner. */
function giveAwayLinked(link: string, owner: Owner): Promise<void> {
  return withOpenFile(link, O_DIRECTORY, async ({ uid }, path) => {
    if (uid === owner.uid) await giveAwayContent(path, owner);
  });
}

async function giveAwayContent(directory: string, owner: Owner): Promise<void> {
  for (const name of await readdir(directory)) await giveAway(join(directory, name), owner);
}

function giveAway(entry: string, owner: Owner): Promise<void> {
  // Without `O_NONBLOCK`, the opening of a named pipe waits for a writer.
  return withOpenFile(entry, O_NOFOLLOW | O_NONBLOCK, async (stats, path, file) => {
    // A file with a second hard link may also have a name outside of the directory.
    const isOnlyHere = stats.isDirectory() || stats.nlink === 1;
    if (stats.uid === root && isOnlyHere) await file.chown(owner.uid, owner.gid);
    if (stats.isDirectory()) await giveAwayContent(path, owner);
  });
}

/**
 * Skips a file that cannot be opened with these flags. On Linux, `use` gets a path that leads to the open file even if
 * its name has been replaced since.
 */
async function withOpenFile(
  path: string,
  flags: number,
  use: (stats: Stats, path: string, file: FileHandle) => Promise<void>,
): Promise<void> {
  const file = await open(path, flags).catch(() => null);
  if (file === null) return;
  try {
    const fixedPath = `/proc/self/fd/${file.fd}`;
    await use(await file.stat(), existsSync(fixedPath) ? fixedPath : path, file);
  } finally {
    await file.close();
  }
}
