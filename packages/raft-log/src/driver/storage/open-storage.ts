import { ReplayedJournal } from './replay-journal.ts';
import type { ConfigurationAt } from '../../node/index.ts';
import { CorruptionError } from '../storage-types.ts';
import type { Identity, StorageOptions, SnapshotInfo } from '../storage-types.ts';
import { removeDamagedCopies, recoverJournal } from './recover-journal.ts';
import { removeTemporaries } from './files.ts';
import { Storage } from './storage.ts';
import { writeStoredFormats } from './formats-file.ts';
import { HardStateFile } from './hard-state-file.ts';
import { readIdentity } from './identity-file.ts';
import { journalDirectory } from './segment-format.ts';
import { recordsDirectory } from './records/open-records.ts';
import { RecordStore } from './records/record-store.ts';
import { SnapshotStore, checkNewestSnapshot } from './snapshot-store.ts';
import { nameWriter, checkFormatsOutsideJournal, newerConfiguration, checkLevel } from './check-formats.ts';
import { acceptLostEnd, findLostEnd } from './lost-end.ts';
import type { LostEnd } from './lost-end.ts';
import { findOwnPlace, isOnlyMemberIn } from './own-place.ts';
import type { OwnPlace } from './own-place.ts';
import type { LogBase } from './log-index.ts';

/** What the log tells the operator about damage with which the node starts. */
const consequences = {
  loss: 'This node fetches the lost data from the other members and has no vote until it has everything again',
  lossAtOnlyVoter:
    'No other member votes, so the broker has no master: stop this node and run `lockstep takeover` at a standby member, or see `lockstep verify`',
  coveredBySnapshot:
    'The snapshot covers the damaged entries and the log after them is intact, so this node keeps its vote; it fetches the live records from the other members',
};

/**
 * Opens the data directory at the start of a node, or initializes an empty one. It first reads the identity, the newest
 * snapshot and the journal, and changes nothing before it has checked that it knows all their formats. `recoverStorage`
 * then cleans up after interrupted operations. Everything in `recovered` is on disk.
 *
 * The torn end of a write that a crash has interrupted is cut off. Anything else that is unreadable or missing is
 * *damage*, and the response depends on the node's place in its cluster (`OwnPlace`):
 *
 *   place             response to damage
 *   the only member   The start fails, because the data exists nowhere else. An operator decides what to give up.
 *   any other node    The node drops the damaged data, to fetch it from the others. If it may have acknowledged entries
 *                     that it drops, it first gives up its vote: it *abstains* until it has caught up.
 *
 * @throws CorruptionError for damage that no other member can repair, NewerFormatError for files of a newer program,
 * DiskError.
 */
export async function openStorage(options: StorageOptions): Promise<Storage> {
  const { disk, machine = null } = options;
  const opened: FoundData['opened'] = [];
  try {
    const inSnapshot = await checkFormatsOutsideJournal(disk, options);
    const identity = await readIdentity(disk);
    // A node with other members can replace a damaged snapshot, so it checks the whole file now. The journal has not
    // been read yet, so the identity and the snapshot's own configuration must tell whether there are other members.
    const seemsOnlyMember = isOnlyMemberIn(identity, null) && isOnlyMemberIn(identity, inSnapshot);
    const checksWholeSnapshot = !(options.refusesDamage ?? seemsOnlyMember);
    const snapshot = await checkNewestSnapshot(disk, checksWholeSnapshot);
    const base = snapshot === null || snapshot instanceof CorruptionError ? { index: 0, term: 0 } : snapshot;
    const replayed = new ReplayedJournal(base, machine);
    opened.push(replayed);
    await replayed.read(disk);
    const inJournal = replayed.newestReadableConfiguration;
    checkLevel(inJournal, inSnapshot, options);
    const configuration = newerConfiguration(inJournal, inSnapshot);
    const isIntact = replayed.loss === null && !(snapshot instanceof CorruptionError);
    if (configuration !== null && isIntact) options.checkLevelInUse?.(configuration.configuration.level);
    const place = await findOwnPlace(disk, identity, configuration);
    const checksEnd = options.lostEnd !== undefined && place.isOnlyVoter && !(snapshot instanceof CorruptionError);
    const lostEnd = checksEnd ? await findLostEnd(disk, base, replayed) : null;
    const found = { identity, snapshot, base, replayed, place, lostEnd, opened };
    return await (place.isOnlyMember ? recoverOnlyMember(options, found) : recoverStorage(options, found));
  } catch (error) {
    await Promise.allSettled(opened.map((part) => part.close()));
    throw await nameWriter(error, disk, options);
  }
}

/** What a start has read before it changes anything. */
interface FoundData {
  /** Null: the node has not founded or joined a cluster yet. */
  readonly identity: Identity | null;
  /** The newest snapshot, or its damage; null: there is none. */
  readonly snapshot: SnapshotInfo | CorruptionError | null;
  /** The last entry that the snapshot covers; index 0 without an intact snapshot. */
  readonly base: LogBase;
  readonly replayed: ReplayedJournal;
  readonly place: OwnPlace;
  /**
   * Set if the journal ends before an entry that is known to be committed: for example at entry 90, although entry 100
   * was confirmed before a power failure. It is null unless this node is the only voter.
   */
  readonly lostEnd: LostEnd | null;
  /** Closed if the start fails. */
  readonly opened: { close(): Promise<void> }[];
}

/** The only member starts without the lost end of its journal only if `options.lostEnd` accepts the loss. */
async function recoverOnlyMember(options: StorageOptions, found: FoundData): Promise<Storage> {
  const { identity, replayed, lostEnd } = found;
  if (lostEnd === null) return recoverStorage(options, found);
  if (options.lostEnd !== 'accept') throw lostEnd.damage;
  // An earlier start has accepted the loss and cut the journal, and then crashed before it had skipped the lost
  // positions.
  if (identity!.lostEnd !== undefined && !lostEnd.hasRest) return recoverStorage(options, found);
  const segments = replayed.index.segments.map(({ path }) => path);
  await replayed.close();
  await acceptLostEnd(options, identity!, segments, lostEnd);
  return openStorage(options);
}

/** Opens the files for writing, and repairs them. The order of the steps keeps a crash between any two harmless. */
async function recoverStorage(options: StorageOptions, found: FoundData): Promise<Storage> {
  const { identity, snapshot, base, replayed, place, lostEnd, opened } = found;
  const { disk, log, machine = null, program = null, refusesDamage = place.isOnlyMember } = options;
  if (program !== null) await writeStoredFormats(disk, program, machine);
  await removeTemporaries(disk, '.');
  const newestSegment = replayed.index.segments.at(-1)?.sequence ?? 0;
  const hasData = newestSegment > 0 || identity !== null || snapshot !== null;
  const damages: CorruptionError[] = [];
  const reportDamage = (damage: CorruptionError, consequence: string): void => {
    if (refusesDamage) throw damage;
    damages.push(damage);
    const { file, offset, detail } = damage;
    log.error(`${file} is damaged at byte ${offset}: ${detail}. ${consequence}`);
  };
  const reportLoss = (damage: CorruptionError): void =>
    reportDamage(damage, place.isOnlyVoter ? consequences.lossAtOnlyVoter : consequences.loss);
  const hardState = await openHardState(options, hasData, reportLoss);
  opened.push(hardState);
  const abstainBeforeLoss = async (damage: CorruptionError): Promise<void> => {
    reportLoss(damage);
    // The node may have acknowledged the entries that it is about to remove, so it abstains, like a node whose disk was
    // lost. That standing is on disk before anything is truncated.
    if (hardState.state.standing === 'voter') await hardState.write({ ...hardState.state, standing: 'abstaining' });
    // Recovery may delete the newest segment.
    if (hardState.newestSegment > 0) await hardState.writeNewestSegment(0);
  };
  // An earlier start may have cut the journal at damage, kept copies of the damaged files, and made this node abstain.
  // If the node is a voter among several members again, it has got the lost entries back, so the copies can go. If it
  // votes because it has become the only member, it never got those entries, and keeps the copies.
  if (hardState.state.standing === 'voter' && (identity?.members.length ?? 0) > 1) await removeDamagedCopies(disk);
  const snapshots = await SnapshotStore.open(disk, snapshot, abstainBeforeLoss);
  await disk.makeDirectory(journalDirectory);
  await disk.makeDirectory(recordsDirectory);
  await disk.syncDirectory('.');
  if (newestSegment === 0 && (hardState.state.term > 0 || hasData)) {
    await abstainBeforeLoss(new CorruptionError(journalDirectory, 0, 'all its segments are missing'));
  }
  if (newestSegment > 0 && newestSegment < hardState.newestSegment) {
    const detail = `its newest file, number ${hardState.newestSegment}, is missing`;
    await abstainBeforeLoss(new CorruptionError(journalDirectory, 0, detail));
  }
  const records = await RecordStore.open(options);
  opened.push(records);
  // The only voter has lost the end of its log. With `fsync: always` that is damage. Without syncs, a power failure
  // explains the loss, and the node goes on. Standby members that have the lost entries then stop, and keep them.
  if (lostEnd !== null && !place.isOnlyMember && options.fsync === 'always') await abstainBeforeLoss(lostEnd.damage);
  // `recoverJournal` skips damage in entries that the snapshot covers.
  const beforeSkip = (damage: CorruptionError): void => {
    if (options.acceptsLostRecords !== true) reportDamage(damage, consequences.coveredBySnapshot);
  };
  // `recoverJournal` begins a new journal if the old one ends before the snapshot.
  const beforeReset = async (damage: CorruptionError, isTorn: boolean): Promise<void> => {
    // For the only member, a journal that ends before the snapshot is damage. This ignores `refusesDamage`, which
    // `takeOver` also sets for a member of a cluster that crashed while it was installing a snapshot.
    if (identity !== null && place.isOnlyMember) throw damage;
    if (isTorn) await abstainBeforeLoss(damage);
  };
  const ports = { disk, log, records, hardState, beforeTruncation: abstainBeforeLoss, beforeSkip, beforeReset };
  const { journal, configurations: inLog } = await recoverJournal(ports, options.segmentBytes, base, replayed);
  const { sequence } = journal.index.active;
  // The hard state may record the journal's length at the last clean stop. That length is cleared, because the journal
  // is about to change.
  if (hardState.newestSegment !== sequence || hardState.journalEnd > 0) await hardState.writeNewestSegment(sequence);
  const term = journal.index.termAt(journal.index.lastIndex) ?? 0;
  // A term is stored before any entry of that term. A hard state that is older than the log has therefore lost its last
  // write, and perhaps a vote. That is harmless if the node is the only member.
  if (hardState.state.standing === 'voter' && hardState.state.term < term && !refusesDamage) {
    const detail = `it knows no term above ${hardState.state.term}, but the log has entries of term ${term}`;
    await abstainBeforeLoss(new CorruptionError('hard-state', 0, detail));
  }
  // `openHardState` replaces a damaged or missing hard state with one of term 0, which must rise to the term of the
  // log. The replacement may also stem from an earlier start that crashed before it got here.
  if (hardState.state.standing === 'abstaining' && hardState.state.term < term) {
    await hardState.write({ term, votedFor: null, standing: 'abstaining' });
  }
  const configurations = configurationsFrom(snapshots.info?.configuration ?? null, inLog);
  if (options.checksInvariants === true) journal.index.checkInvariants();
  return new Storage(options, { identity, hardState, snapshots, journal, configurations, records, damages });
}

/**
 * The hard state is created before the journal, and the journal before an identity, a vote or a snapshot. So a missing
 * hard state in a directory with data is damage.
 */
async function openHardState(
  { disk }: StorageOptions,
  hasData: boolean,
  reportLoss: (damage: CorruptionError) => void,
): Promise<HardStateFile> {
  try {
    const found = await HardStateFile.open(disk);
    if (found !== null) return found;
    if (!hasData) return await HardStateFile.create(disk);
    reportLoss(new CorruptionError('hard-state', 0, 'the file is missing, so the last vote is lost'));
  } catch (error) {
    if (!(error instanceof CorruptionError)) throw error;
    reportLoss(error);
  }
  return HardStateFile.create(disk, { term: 0, votedFor: null, standing: 'abstaining' });
}

/** The snapshot's configuration first, then the later ones of the log. */
function configurationsFrom(
  snapshot: ConfigurationAt | null,
  inLog: readonly ConfigurationAt[],
): readonly ConfigurationAt[] {
  return snapshot === null ? inLog : [snapshot, ...inLog.filter(({ index }) => index > snapshot.index)];
}
