import type { Address, Disk } from '@lockstep/kernel';

import { openDataDirectory } from '../data-directory.ts';
import type { DataDirectory } from '../data-directory.ts';
import { supportedLevels } from '../levels.ts';
import { parsePeerAddress } from '../peers/peer-address.ts';
import { tryHandshake } from '../peers/dial-channel.ts';
import type { LocalIdentity, PeerHello } from '../peers/peer-hello.ts';
import type { ReplicatedLogOptions, ReplicatedLogSettings } from '../replicated-log-options.ts';
import type { Identity } from '../storage-types.ts';
import { HardStateFile } from '../storage/hard-state-file.ts';
import { identityPath, readIdentity } from '../storage/identity-file.ts';
import { recordsDirectory } from '../storage/records/open-records.ts';
import { InterruptedRepairError, InterruptedRestoreError, repairPath, restorePath } from '../storage/repair-file.ts';
import type { Storage } from '../storage/storage.ts';
import { finishTakeover, skipLostEntries } from './take-over.ts';
import { keptPosition, skippedEntries } from './takeover-notice.ts';

/**
 * How long a node that was interrupted in a takeover asks whether the first site runs. One try is not enough, because
 * the machines of that site may be starting at the same time.
 */
const askMs = 3000;
const askAgainMs = 500;

/** This node had begun a takeover, and the broker has gone on without it. */
export class AbandonedTakeoverError extends Error {
  override readonly name = 'AbandonedTakeoverError';
  constructor(why: string) {
    super(
      `this node was interrupted in a takeover, and does not finish it, because ${why}. It has served no client. ` +
        'At its next start, it moves its data into a folder of its data directory, and follows the others again; add it with `lockstep members add --standby` unless it is still a member. ' +
        'If this is the only data that is left, `lockstep restore DATA` makes a broker of it',
    );
  }
}

/**
 * Opens the data directory, after it has done what a crash has left undone: the rest of a takeover, or the jump after a
 * lost end of the log. `isTakingOver`: this process has just made the takeover itself, so it need not ask the first
 * site again whether that site runs.
 * @throws AbandonedTakeoverError, InterruptedRepairError; see also `openDataDirectory`
 */
export async function openFinishedDirectory(
  options: ReplicatedLogOptions,
  settings: ReplicatedLogSettings,
  isTakingOver: boolean,
): Promise<DataDirectory> {
  const { disk, node, broker, log, recoveryMachine } = options;
  const names = await disk.list('.');
  if (options.isRepairing !== true && names.includes(repairPath)) throw new InterruptedRepairError();
  if (options.isRepairing !== true && names.includes(restorePath)) throw new InterruptedRestoreError();
  // `openDataDirectory` reports an identity that can't be read.
  const identity = await readIdentity(disk, names).catch(() => null);
  if (identity?.abandoned !== undefined) throw new AbandonedTakeoverError(identity.abandoned);
  if (identity?.unfinished !== undefined && identity.node === node && identity.broker === broker) {
    if (recoveryMachine === undefined) throw new Error('a takeover or restore was interrupted: start the node once');
    log.warn('this node was interrupted in a takeover or a restore');
    await finishTakeover(options, recoveryMachine());
  }
  const directory = await openDataDirectory(options, settings);
  const { storage } = directory;
  if (await hasOnlyClusterId(storage, disk)) {
    await close(directory);
    await forgetCluster(disk);
    return openDataDirectory(options, settings);
  }
  if (storage.identity?.lostEnd !== undefined && recoveryMachine !== undefined) {
    await close(directory);
    await skipLostEntries(options, recoveryMachine());
    return { ...(await openDataDirectory(options, settings)), lostEnd: storage.identity.lostEnd };
  }
  const abandoned = !isTakingOver && hasNeverLed(storage) ? await findRefusal(options, storage) : null;
  if (abandoned === null) return directory;
  // The decision to abandon the takeover is stored. A supervisor restarts the node again and again, and a later start
  // that can't reach the first site would otherwise let the takeover take effect.
  try {
    await storage.changeIdentity((stored) => ({ ...stored, abandoned }));
  } finally {
    await close(directory);
  }
  throw new AbandonedTakeoverError(abandoned);
}

async function close({ history, storage }: DataDirectory): Promise<void> {
  await history.close();
  await storage.close();
}

/** Whether the node has begun to join a cluster, and has received nothing from it. */
async function hasOnlyClusterId({ identity, recovered }: Storage, disk: Disk): Promise<boolean> {
  if (identity?.members.length !== 0 || identity.takeover !== undefined) return false;
  if (recovered.lastIndex > 0 || recovered.hardState.standing !== 'abstaining') return false;
  const hasRecords =
    (await disk.list('.')).includes(recordsDirectory) && (await disk.list(recordsDirectory)).length > 0;
  return !hasRecords;
}

/** Makes the node empty. The term goes first, because no node starts with a term but no identity. */
async function forgetCluster(disk: Disk): Promise<void> {
  const hardState = await HardStateFile.create(disk, { term: 0, votedFor: null, standing: 'abstaining' });
  await hardState.close();
  await disk.remove(identityPath);
  await disk.syncDirectory('.');
}

/**
 * Whether the log ends with the snapshot of this node's takeover. The node has then served no client, and can still
 * abandon the takeover.
 */
function hasNeverLed({ identity, recovered }: Storage): boolean {
  if (identity?.leftBehind === undefined || identity.takeover?.clusterId !== identity.clusterId) return false;
  // This node may have taken over once, become a standby member again, and then followed the takeover of another
  // member. Its `leftBehind` is then left from its own earlier takeover, and the notice names the other member.
  if ((identity.takeover.leader?.id ?? identity.node) !== identity.node) return false;
  // The takeover has appended one entry after the kept position, the new configuration, and then skipped positions.
  return recovered.lastIndex === identity.takeover.formers.at(-1)!.position + 1 + skippedEntries;
}

/** Asks all former members. Returns why the takeover must not take effect; null: no answer shows a reason. */
async function findRefusal(options: ReplicatedLogOptions, storage: Storage): Promise<string | null> {
  const { clock, node } = options;
  const identity = storage.identity!;
  const { addresses = {} } = storage.recovered.configurations.at(-1)?.configuration ?? {};
  const others = Object.entries({ ...identity.leftBehind!.addresses, ...addresses }).filter(([id]) => id !== node);
  const asked = others.flatMap(([, text]) => parsePeerAddress(text) ?? []);
  for (const untilMs = clock.monotonicMs() + askMs; clock.monotonicMs() < untilMs;) {
    const hellos = await Promise.all(asked.map((address) => readHello(options, identity, address)));
    const refusal = hellos.map((hello) => hello && findRefusalIn(hello, identity)).find((text) => text !== null);
    if (refusal !== undefined) return refusal;
    await new Promise<void>((resolve) => void clock.setTimer(askAgainMs, resolve));
  }
  return null;
}

function findRefusalIn(hello: PeerHello, { clusterId, takeover, leftBehind }: Identity): string | null {
  const former = takeover!.formers.at(-1)!.clusterId;
  if (hello.state !== 'founded' || hello.takeover?.clusterId === clusterId) return null;
  if (keptPosition(hello.takeover, former) !== null) return `node ${hello.node} reports another takeover`;
  const isOfFirstSite = hello.clusterId === former && hello.node in leftBehind!.addresses;
  return isOfFirstSite ? `node ${hello.node} of the former members runs again` : null;
}

/** The other node learns nothing. Null: there is no answer. */
async function readHello(
  options: ReplicatedLogOptions,
  { broker, node, clusterId, state, incarnation }: Identity,
  address: Address,
): Promise<PeerHello | null> {
  const unused = { about: '', levels: supportedLevels, level: 1, witness: false, run: '' };
  const local: LocalIdentity = { broker, node, clusterId, state, incarnation, ...unused };
  const { tls = null } = options;
  return (await tryHandshake({ ...options, tls, local: () => local }, address)).hello;
}
