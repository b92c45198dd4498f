import type { Disk } from '@lockstep/kernel';
import type { ReadableDisk } from '../driver/storage/files.ts';
import { copiesDirectory } from '../driver/storage/recover-journal.ts';
import { journalDirectory, segmentSequence } from '../driver/storage/segment-format.ts';
import type { OnProgress } from './damage.ts';
import { acceptMissingSegments } from './rewrite.ts';
import { surveyData } from './survey.ts';
import type { Survey } from './survey.ts';

/**
 * Surveys all data of a node, including journal files that it has set aside.
 *
 * A member that starts with a damaged journal cuts the journal at the damage, keeps the old files in `damaged/`, and
 * expects the rest from a leader. Until a leader has sent all entries that were cut off, the old files reach further
 * than the journal. The returned disk then shows the old files in place of the cut journal.
 */
export async function surveyWithCutOffFiles(
  disk: ReadableDisk,
  onProgress: OnProgress,
): Promise<{ readonly disk: ReadableDisk; readonly survey: Survey }> {
  const survey = await surveyData(disk, onProgress);
  const copies = survey.hardState?.standing === 'abstaining' ? await listCopies(disk) : [];
  if (copies.length === 0) return { disk, survey };
  const names = [...(await disk.list(journalDirectory)).filter((name) => isBefore(name, copies)), ...copies];
  const copyOf = new Map(copies.map((name) => [`${journalDirectory}/${name}`, `${copiesDirectory}/${name}`]));
  const uncut: ReadableDisk = {
    list: async (path) => (path === journalDirectory ? [...names] : disk.list(path)),
    open: (path, mode) => disk.open(copyOf.get(path) ?? path, mode),
  };
  const earlier = await surveyData(uncut, onProgress, true);
  const [now, before] = [endOf(survey), endOf(earlier)];
  return before.term >= now.term && before.index >= now.index ? { disk: uncut, survey: earlier } : { disk, survey };
}

/**
 * Moves the old files from `damaged/` back into the journal, for a survey with `isUncut`. If a crash interrupts this,
 * the next survey sees the same journal files as the one before.
 */
export async function restoreCutOffFiles(disk: Disk): Promise<void> {
  const copies = await listCopies(disk);
  await acceptMissingSegments(disk);
  for (const name of await disk.list(journalDirectory))
    if (segmentSequence(name) !== null && !isBefore(name, copies)) await disk.remove(`${journalDirectory}/${name}`);
  await disk.syncDirectory(journalDirectory);
  for (const name of copies) {
    await disk.rename(`${copiesDirectory}/${name}`, `${journalDirectory}/${name}`);
    await disk.syncDirectory(journalDirectory);
    await disk.syncDirectory(copiesDirectory);
  }
}

/** Oldest first. */
async function listCopies(disk: ReadableDisk): Promise<readonly string[]> {
  const names = (await disk.list(copiesDirectory)).filter((name) => segmentSequence(name) !== null);
  return names.toSorted((one, other) => segmentSequence(one)! - segmentSequence(other)!);
}

function isBefore(name: string, copies: readonly string[]): boolean {
  return (segmentSequence(name) ?? Infinity) < segmentSequence(copies[0]!)!;
}

function endOf({ log, records, snapshot }: Survey): { readonly index: number; readonly term: number } {
  const row = log.lastIndex < log.firstIndex ? null : log.row(log.lastIndex);
  return row === null
    ? { index: snapshot?.index ?? 0, term: snapshot?.term ?? 0 }
    : { index: log.lastIndex, term: records.term(row) };
}
