import { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';
import type { NodeId } from '@lockstep/kernel';
import type { DriverContext } from '../context.ts';
import { LiveSet } from '../live-set.ts';
import type { LivePositions } from '../live-set.ts';
import type { Records } from '../peers/messages.ts';
import { walkRecords } from '../storage/index.ts';

/** Neighbouring missing records that one `recordsWant` asks for, from one member after the other. */
export interface RecordRequest {
  /** The same for each member and each repetition, so that a late answer still counts. */
  readonly id: number;
  /** The requested range; `to` is exclusive. */
  readonly from: number;
  readonly to: number;
  /** The records in the range that are still needed, ascending. */
  positions: readonly number[];
  /** Members that have answered without a copy. */
  readonly withoutCopy: readonly NodeId[];
  /** Members that have been asked, and may still answer. */
  readonly asked: Set<NodeId>;
  readonly createdAtMs: number;
  /** The pause before this attempt; 0 in the first one. */
  readonly delayMs: number;
  /** According to another member, the records are dead once the entry at this index is applied; 0: none says so. */
  readonly deadAtIndex: number;
}

export interface DownloadResult {
  /** From the state at this index on, all live records except those in `lacking` are on this disk. */
  completeAt: number;
  /** Live records that no reachable member has, ascending. */
  readonly lacking: number[];
  /** Number and size of the fetched records. */
  records: number;
  bytes: number;
}

/** The records of a snapshot: one waiter for many positions. */
export interface Download {
  /** Positions without an outcome. */
  readonly open: LiveSet;
  readonly live: LivePositions;
  readonly leader: NodeId;
  /** Awaited before this many bytes are written. */
  readonly makeRoom: ((bytes: number) => Promise<void>) | undefined;
  /** Positions below this one have been handed to the request loop. */
  cursor: number;
  readonly result: DownloadResult;
  readonly resolve: (result: DownloadResult) => void;
  readonly reject: (error: unknown) => void;
}

/** Adjacent records of an answer, as a view of its bytes. */
export interface FetchedRun {
  readonly positions: readonly number[];
  readonly bytes: Uint8Array;
}

/** A request skips longer runs of live records that it does not need. Shorter runs are transferred again. */
const unwantedMax = 16;
/** Number of checks in a search for missing records before the event loop gets a turn. */
const checksPerTurn = 10_000;

/**
 * Returns the live positions of which this node has no copy that is certainly committed. Records that stop being live
 * meanwhile may be among them.
 */
export async function findMissingRecords(context: DriverContext, live: LivePositions): Promise<LiveSet> {
  const missing = new LiveSet();
  for (let at = live.next(1), checks = 1; at !== null && !context.isStopped; checks++) {
    const held = context.storage.reader.heldThrough(at, context.appliedIndex);
    if (held < at) missing.retain(at);
    at = live.next(Math.max(at, held) + 1);
    if (checks % checksPerTurn === 0) await new Promise<void>((resolve) => context.clock.setTimer(0, resolve));
  }
  return missing;
}

/**
 * The members in the order in which to ask them. The leader has applied most, so it comes first. During a download
 * (`downloadLeader`), it comes after the other members with a state, to spare it the work. Witnesses follow: they have
 * few records, but possibly some that all others have lost. Standby members come last, because they are far away.
 */
export function orderSources(
  { members, raft }: DriverContext,
  downloadLeader: NodeId | null,
  unhelpful: ReadonlySet<NodeId>,
): readonly NodeId[] {
  const { stateHolders, witnesses, standby } = members;
  const leader = downloadLeader ?? stateHolders.find((id) => id === raft?.leader);
  const ordered = stateHolders.filter((id) => id !== leader);
  if (leader !== undefined) ordered.splice(downloadLeader === null ? 0 : ordered.length, 0, leader);
  ordered.push(...[...witnesses, ...standby].filter((id) => id !== leader));
  const last = [...unhelpful].filter((id) => ordered.includes(id));
  return [...ordered.filter((id) => !last.includes(id)), ...last];
}

/**
 * Returns the positions for one request, from `first` on. `next` returns the wanted position after the given one.
 * `live`: all positions that a member may send.
 */
export function planRequest(
  first: number,
  next: (position: number) => number | null,
  live: LivePositions,
  countMax: number,
): readonly number[] {
  const positions = [first];
  for (let last = first, at = next(last); at !== null && positions.length < countMax; last = at, at = next(at)) {
    if (at - last > unwantedMax && live.countBetween(last + 1, at - 1) > unwantedMax) break;
    positions.push(at);
  }
  return positions;
}

/**
 * Finds the requested records in an answer, without an object for each record. Returns null if the answer is damaged,
 * covers nothing, or holds positions outside its range. The sender has checked each record, and the answer's checksum
 * covers the transfer, so the records' own checksums are not computed again.
 */
export function selectRecords(answer: Records, { positions, from, to }: RecordRequest): readonly FetchedRun[] | null {
  const { bytes, next } = answer;
  if (answer.from !== from || next <= from || next > to || crc32(bytes) !== answer.checksum) return null;
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const runs: { readonly positions: number[]; readonly start: number; end: number }[] = [];
  let previous = from - 1;
  let at = 0;
  const isValid = walkRecords(buffer, (position, offset, length) => {
    if (position <= previous || position >= next) return false;
    previous = position;
    while (at < positions.length && positions[at]! < position) at++;
    if (positions[at] !== position) return true;
    if (runs.at(-1)?.end !== offset) runs.push({ positions: [], start: offset, end: offset });
    const run = runs.at(-1)!;
    run.positions.push(position);
    run.end += length;
    return true;
  });
  return isValid ? runs.map((run) => ({ positions: run.positions, bytes: buffer.subarray(run.start, run.end) })) : null;
}

/**
 * Orders runs for the record store, in whose files positions ascend. The runs of different requests seldom interleave,
 * so the result is nearly always one file.
 */
export function arrangeInFiles(runs: readonly FetchedRun[]): readonly (readonly Uint8Array[])[] {
  const files: FetchedRun[][] = [];
  for (const run of runs.toSorted((one, other) => one.positions[0]! - other.positions[0]!)) {
    const file = files.find((earlier) => earlier.at(-1)!.positions.at(-1)! < run.positions[0]!);
    if (file === undefined) files.push([run]);
    else file.push(run);
  }
  return files.map((file) => file.map(({ bytes }) => bytes));
}
