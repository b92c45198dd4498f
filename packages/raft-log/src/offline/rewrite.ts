import { Buffer } from 'node:buffer';
import { assert } from '@lockstep/kernel';
import type { Disk } from '@lockstep/kernel';
import { createAtomically } from '../driver/storage/files.ts';
import { HardStateFile } from '../driver/storage/hard-state-file.ts';
import { makeEntry } from '../driver/storage/record.ts';
import { entryKind } from '../node/index.ts';
import type { Entry } from '../node/index.ts';
import { SurveyedRecordReader } from './record-finder.ts';
import type { Survey } from './survey.ts';
import {
  journalDirectory,
  segmentName,
  encodeSegmentHeader,
  segmentHeaderBytes,
  paddedWriteBytes,
} from '../driver/storage/segment-format.ts';
import type { SegmentFile } from '../driver/storage/segment-format.ts';
import { findMissingSegments } from './missing-files.ts';
import type { MissingSegments } from './missing-files.ts';
import { WriteAssembler } from '../driver/storage/write-assembler.ts';

/** The new commands of entries, by index. */
export type Replacements = ReadonlyMap<number, Uint8Array>;

/** Numbers of the segments that contain damage or one of the replaced entries. */
function segmentsToRewrite(survey: Survey, replacements: Replacements): readonly number[] {
  const { damages, records, paths, segments } = survey;
  const selected = new Set<number>();
  for (const { file, kind } of damages) {
    const number = paths.indexOf(file);
    if (number >= 0 && kind !== 'torn') selected.add(number);
  }
  for (let row = 0; row < records.count; row++)
    if (replacements.has(records.index(row))) selected.add(records.file(row));
  return [...selected].filter((number) => number < segments.length).sort((a, b) => a - b);
}

/**
 * Rewrites damaged segments without changing their length, and changes the commands in `replacements`. Other lost entries
 * get the command `placeholder`, so that the log has no gap. A crash leaves the old or the new file of each segment. Only
 * for a log that no other member holds.
 * @param replacements must be no longer than the commands that they replace.
 * @param placeholder must be no longer than any other command.
 * @param keep is called before a file is replaced.
 */
export async function rewriteSegments(
  disk: Disk,
  survey: Survey,
  replacements: Replacements,
  placeholder: Uint8Array,
  keep: (path: string) => Promise<void>,
): Promise<void> {
  const { segments } = survey;
  const ends = [...survey.ends];
  for (const number of segmentsToRewrite(survey, replacements)) {
    const segment = segments[number]!;
    const entries = await restoreEntries(disk, survey, number, replacements, placeholder);
    const previousBytes = segments[number - 1]?.sequence === segment.sequence - 1 ? ends[number - 1]! : 0;
    const image = new SegmentImage(segment, previousBytes);
    image.add(entries);
    const next = segments[number + 1];
    if (next?.sequence === segment.sequence + 1 && next.header?.reset === false)
      image.fillTo(next.header.previousBytes);
    await keep(segment.path);
    await createAtomically(disk, segment.path, image.pieces);
    ends[number] = image.length;
  }
}

async function restoreEntries(
  disk: Disk,
  survey: Survey,
  number: number,
  replacements: Replacements,
  placeholder: Uint8Array,
): Promise<Entry[]> {
  const { records, segments, snapshot } = survey;
  const entries: Entry[] = [];
  const makePlaceholder = (index: number, term: number): Entry =>
    makeEntry(index, term, entryKind.command, replacements.get(index) ?? placeholder);
  const reader = new SurveyedRecordReader(disk, survey);
  let last = segments[number]!.previousIndex;
  let term = 0;
  const fillGapUpTo = (index: number): void => {
    for (last++; last <= index; last++) {
      // The entry at the snapshot's index must have the snapshot's term, or the log would be void.
      if (last === snapshot?.index) ({ term } = snapshot);
      entries.push(makePlaceholder(last, Math.max(1, term)));
    }
    last = index;
  };
  for (let row = 0; row < records.count && records.file(row) <= number; row++) {
    if (records.file(row) === number) {
      const index = records.index(row);
      if (term === 0) term = records.term(row);
      last = Math.min(last, (survey.log.voidedBefore(row) ?? Infinity) - 1);
      if (index > last + 1) fillGapUpTo(index - 1);
      entries.push(replacements.has(index) ? makePlaceholder(index, records.term(row)) : await reader.read(row));
      last = index;
    }
    term = records.term(row);
  }
  await reader.close();
  // Fill the gap up to the start of the next segment.
  const next = segments[number + 1];
  if (next?.sequence === segments[number]!.sequence + 1 && next.header?.reset !== true && next.previousIndex > last) {
    term = next.header?.previousTerm || term;
    fillGapUpTo(next.previousIndex);
  }
  // If the damage has destroyed the last entries of the log, they get placeholders too. Otherwise new entries would
  // reuse their indices.
  for (const { file, entries: held } of survey.damages) {
    if (file === survey.paths[number] && held !== null && held.from > last) fillGapUpTo(held.to);
  }
  return entries;
}

/**
 * Makes the hard state forget where the journal has ended. If the newest segments or the end of the last one are
 * missing, the next start then reports no damage, and continues after the entries that are left.
 */
export async function acceptMissingSegments(disk: Disk): Promise<void> {
  const file = await HardStateFile.open(disk);
  await file?.writeNewestSegment(0);
  await file?.close();
}

/**
 * Writes a new hard state with a term above all known ones. Only for a node without other voters, where a lost vote
 * cannot matter.
 */
export async function resetHardState(disk: Disk, { records, snapshot }: Survey): Promise<void> {
  let term = snapshot?.term ?? 0;
  for (let row = 0; row < records.count; row++) term = Math.max(term, records.term(row));
  const file = await HardStateFile.create(disk);
  await file.write({ term: term + 1, votedFor: null, standing: 'voter' });
  await file.close();
}

/**
 * Creates the files that `reportMissingSegments` reports, with the command that `placeholderOf` returns for each lost entry.
 * Returns whether there were any: then the survey is outdated. Only for a log that no other member holds.
 */
export async function createMissingSegments(
  disk: Disk,
  survey: Survey,
  placeholderOf: (index: number) => Uint8Array,
): Promise<boolean> {
  const missing = findMissingSegments(survey);
  for (const one of missing) {
    const next = survey.segments[one.after + 1]!;
    let lost = makePlaceholders(one, next.header?.previousTerm ?? 0, survey, placeholderOf);
    let previousIndex = Math.min(one.entries.from - 1, next.previousIndex);
    let previousBytes = survey.ends[one.after] ?? 0;
    for (let sequence = one.sequences.from; sequence <= one.sequences.to; sequence++) {
      const header = { sequence, reset: false, previousIndex, previousTerm: 0, previousBytes };
      const image = new SegmentImage({ ...header, header }, previousBytes);
      image.add(lost);
      if (sequence === one.sequences.to && next.header !== null) image.fillTo(next.header.previousBytes);
      await createAtomically(disk, `${journalDirectory}/${segmentName(header)}`, image.pieces);
      [lost, previousIndex, previousBytes] = [[], next.previousIndex, image.length];
    }
  }
  return missing.length > 0;
}

function makePlaceholders(
  { entries: { from, to }, term }: MissingSegments,
  lastTerm: number,
  { snapshot }: Survey,
  placeholderOf: (index: number) => Uint8Array,
): readonly Entry[] {
  const entries: Entry[] = [];
  let current = Math.max(1, term);
  for (let index = from; index <= to; index++) {
    // The log must agree with the snapshot, and with the header of the next segment.
    if (index === snapshot?.index) current = snapshot.term;
    if (index === to && lastTerm > 0) current = lastTerm;
    entries.push(makeEntry(index, current, entryKind.command, placeholderOf(index)));
  }
  return entries;
}

const writeBytesMax = 1024 * 1024;

/** The complete content of a new segment file. */
class SegmentImage {
  readonly pieces: Uint8Array[] = [];
  readonly #sequence: number;
  readonly #assembler = new WriteAssembler();
  length: number = segmentHeaderBytes;

  constructor(
    { header, sequence, previousIndex }: Pick<SegmentFile, 'header' | 'sequence' | 'previousIndex'>,
    previousBytes: number,
  ) {
    this.#sequence = sequence;
    // Rebuild a damaged header: the file's name gives the index and the sequence, and the rest may be unknown.
    const rebuilt = { sequence, reset: false, previousIndex, previousTerm: 0, previousBytes };
    this.pieces.push(encodeSegmentHeader(header ?? rebuilt));
  }

  add(entries: readonly Entry[]): void {
    for (let from = 0; from < entries.length;) {
      let to = from;
      let bytes = 0;
      while (to < entries.length && (to === from || bytes + entries[to]!.record.length <= writeBytesMax)) {
        bytes += entries[to++]!.record.length;
      }
      this.#write(entries, from, to, bytes);
      from = to;
    }
  }

  /** Adds empty writes up to the length that the next segment's header records. */
  fillTo(length: number): void {
    assert(this.length <= length, 'a segment does not grow when records are discarded');
    while (this.length < length) this.#write([], 0, 0, 0);
  }

  #write(entries: readonly Entry[], from: number, to: number, bytes: number): void {
    const place = { sequence: this.#sequence, end: this.length, syncedTo: this.length };
    // Copy: the assembler reuses its memory for the next write.
    for (const piece of this.#assembler.assemble(entries, from, to, bytes, place)) this.pieces.push(Buffer.from(piece));
    this.length += paddedWriteBytes(bytes);
  }
}
