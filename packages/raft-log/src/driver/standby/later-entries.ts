/**
 * Fetches entries for the leader of a takeover. A witness or an incomplete standby member can't lead the takeover, but
 * may have entries that the chosen leader lacks.
 */
import { Buffer } from 'node:buffer';

import { isCount, isText, withFields } from '@lockstep/kernel';
import type { JsonCheck } from '@lockstep/kernel';

import { entryKind } from '../../node/index.ts';
import type { Entry } from '../../node/index.ts';
import type { DriverContext } from '../context.ts';
import { parseRecordsOrNull } from '../storage/index.ts';

/** The entries stay in memory until the takeover writes them. */
const fetchedBytesMax = 128 * 1024 * 1024;
const pieceBytesMax = 512 * 1024;

/** Asks for the records after an entry. `offset`: the bytes of the first record that have arrived. */
interface EntriesQuestion {
  readonly index: number;
  readonly term: number;
  readonly offset: number;
}

export const isEntriesQuestion: JsonCheck<EntriesQuestion> = withFields<EntriesQuestion>({
  index: isCount,
  term: isCount,
  offset: isCount,
});

/** Returns whole records, or a piece of a long one, in Base64. Null: this log does not continue that entry. */
export async function readLaterEntries(
  { raft, storage, settings }: DriverContext,
  { index, term, offset }: EntriesQuestion,
): Promise<string | null> {
  if (raft?.termAt(index) !== term || index >= storage.lastIndex) return null;
  // Base64 makes the piece longer, and it must fit into a frame.
  const bytesMax = Math.min(pieceBytesMax, Math.floor(settings.payloadBytesMax / 2));
  const entries = await storage.read(index + 1, storage.lastIndex, bytesMax).catch(() => []);
  let bytes = 0;
  const records = entries
    .map(({ record }) => record)
    .filter(({ length }, i) => (bytes += length) <= bytesMax || i === 0);
  const piece = Buffer.concat(records).subarray(offset, offset + bytesMax);
  return piece.length === 0 ? null : piece.toString('base64');
}

/**
 * Returns the entries that follow this node's log, as far as `ask` gets them. The result ends before the first
 * configuration entry.
 */
export async function fetchLaterEntries(
  { raft }: DriverContext,
  ask: (question: EntriesQuestion) => Promise<unknown>,
): Promise<readonly Entry[]> {
  const fetched: Entry[] = [];
  let last = { index: raft!.lastIndex, term: raft!.termAt(raft!.lastIndex) ?? 0 };
  let unparsed = Buffer.alloc(0);
  for (let bytes = 0; bytes < fetchedBytesMax;) {
    const answer = await ask({ index: last.index, term: last.term, offset: unparsed.length });
    if (!isText(answer) || answer === '') break;
    const piece = Buffer.from(answer, 'base64');
    bytes += piece.length;
    unparsed = Buffer.concat([unparsed, piece]);
    for (const entry of parseRecordsOrNull(unparsed) ?? []) {
      if (entry.kind === entryKind.configuration || entry.index !== last.index + 1) return fetched;
      fetched.push((last = entry));
      unparsed = Buffer.alloc(0);
    }
  }
  return fetched;
}
