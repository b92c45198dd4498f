import type { Disk, Logger } from '@lockstep/kernel';

import type { DriverContext } from '../context.ts';
import type { Identity } from '../storage-types.ts';
import { identityPath, readIdentity } from '../storage/identity-file.ts';
import { readStandbyFile, writeStandbyFile } from './standby-files.ts';
import type { AsideOrder, RejoinFile } from './takeover-notice.ts';

/** The files that are set aside. Others stay, such as an export or `lost+found`. */
const nodeFiles =
  /^(?:journal|records|snapshot|hard-state|committed|damaged|samples|(?:settings|standby|formats)\.json)$/;

/** This node still has the data of a replaced cluster, and was added to the cluster that has replaced it. */
export class OutdatedDataError extends Error {
  override readonly name = 'OutdatedDataError';
  constructor(master: string) {
    super(
      `node ${master} has added this node to the cluster that has replaced its own, and its data may have the only copies of confirmed messages`,
    );
  }
}

/** Stores that the next start sets this node's data aside, and joins a cluster again. @throws DiskError */
export function orderSetAside({ storage, members }: DriverContext, known: Partial<AsideOrder> = {}): Promise<void> {
  const addresses = { ...members.configuration?.addresses, ...known.addresses };
  const aside = { formerClusterId: '', ...known, addresses, mayVote: true, isSaved: false };
  return storage.changeIdentity((identity) => ({ ...identity, aside }));
}

/**
 * If the identity of a stopped node asks for it, moves the node's data into a folder of its data directory. The directory
 * itself cannot be renamed, because it may be a mount point. The identity moves last, so the next call finishes an
 * interrupted move. Returns the folder; null: there was nothing to do. @throws DiskError
 */
export async function finishSetAside(disk: Disk, log: Pick<Logger, 'warn'>): Promise<string | null> {
  const names = await disk.list('.');
  // An identity that can't be read is ignored here. The node reports it when it opens its log.
  const identity = await readIdentity(disk, names).catch(() => null);
  const order = identity && findOrder(identity);
  if (identity === null || order === null) return null;
  const moved = names.filter((name) => nodeFiles.test(name));
  let folder = `replaced-${identity.clusterId}`;
  // If the node has set data of the same cluster aside before, a folder of that name already holds it. The new folder
  // then gets a longer name.
  const isTaken = (name: string): boolean => name === identityPath || moved.includes(name);
  while (names.includes(folder) && (await disk.list(folder)).some(isTaken)) folder += '+';
  const { isSaved, ...rejoin } = order;
  const unsaved = [...new Set([...(await findUnsaved(disk)), ...(isSaved ? [] : [folder])])];
  await writeStandbyFile(disk, 'rejoin', { ...rejoin, unsaved });
  await disk.makeDirectory(folder);
  // The new folder is synced first. Otherwise a power failure could keep the moves and lose the folder.
  await disk.syncDirectory('.');
  for (const some of [moved, [identityPath]]) {
    for (const name of some) await disk.rename(name, `${folder}/${name}`);
    await disk.syncDirectory(folder);
    await disk.syncDirectory('.');
  }
  log.warn(
    `the data of this node is now in the folder ${folder} of its data directory, which \`lockstep restore\` reads`,
  );
  return folder;
}

function findOrder({ aside, abandoned, clusterId, leftBehind }: Identity): AsideOrder | null {
  if (aside !== undefined || abandoned === undefined) return aside ?? null;
  return { formerClusterId: clusterId, addresses: leftBehind?.addresses ?? {}, isSaved: false };
}

/** Returns those folders of `RejoinFile.unsaved` that still exist. @throws DiskError */
export async function findUnsaved(disk: Disk): Promise<NonNullable<RejoinFile['unsaved']>> {
  const { unsaved = [] } = (await readStandbyFile(disk, 'rejoin')) ?? {};
  const names = unsaved.length === 0 ? [] : await disk.list('.');
  return unsaved.filter((folder) => names.includes(folder));
}
