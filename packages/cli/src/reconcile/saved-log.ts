import type { Ancestor } from '@lockstep/core';
import type { History } from '@lockstep/raft-log';
import { entryKind, entryPayload, readHistory, readSnapshotChunks, RecordFinder } from '@lockstep/raft-log/offline';
import type { ReadableDisk, Survey } from '@lockstep/raft-log/offline';

/** A term, with its first and last entry as far as they are known. */
export type TermRun = readonly [term: number, first: number, last: number];

/** Describes what one node of a lost site has. */
export interface LogSummary {
  readonly broker: string;
  readonly node: string;
  readonly clusterId: string;
  /** The clusters that this one has replaced by takeovers, oldest first. */
  readonly ancestors: readonly Ancestor[];
  /** The first entry that the other site lacks; null if neither the node nor its operator knew it. */
  readonly fromEntry: number | null;
  /** A commit needs a majority of each of these groups. There are two groups during a change of the members. */
  readonly voters: readonly (readonly string[])[];
  /** The standby members. Files before 0.11.0 lack this field. */
  readonly standby?: readonly string[] | undefined;
  /** The node still has every entry that it has acknowledged. */
  readonly isIntact: boolean;
  /** The entries begin after this index. */
  readonly baseIndex: number;
  /** False: the state at `baseIndex` is missing, because the node is a witness or its snapshot is damaged. */
  readonly hasState: boolean;
  readonly lastIndex: number;
  /** The last entry that the node knows to be committed. */
  readonly committedIndex: number;
  /** In ascending order. */
  readonly terms: readonly TermRun[];
  /** The terms of the entries that the node knows to be committed. Files of version 0.5 lack this field. */
  readonly history?: History | undefined;
  /**
   * The id of the cluster that has replaced this node's cluster, if it has told the node to move this log into a
   * subfolder.
   */
  readonly successorId?: string | undefined;
  /** When the backup was made. Other sources lack this field. */
  readonly savedAtMs?: number | undefined;
}

/** `command` is null for the entries of the log itself, such as a change of the members. */
export interface SavedEntry {
  readonly term: number;
  readonly command: Uint8Array | null;
}

/** The log of one node, from its data directory or from the file of `members rejoin`; or a backup. */
export interface SavedLog extends LogSummary {
  /** Passes each chunk of the snapshot at `baseIndex` to `onChunk`. There is none if `baseIndex` is 0. */
  readState(onChunk: (chunk: Uint8Array) => void): Promise<void>;
  /**
   * Returns an entry after `baseIndex`, or an earlier record that the snapshot refers to; null if this source lacks it.
   */
  read(position: number): Promise<SavedEntry | null>;
  /** Whether `read` finds the entry. */
  has(position: number): boolean;
  /** Reads the first of these ascending positions, and further ones until it has about `batchBytes`. */
  readSome(positions: Float64Array): Promise<readonly (SavedEntry | null)[]>;
  close(): Promise<void>;
}

/** See `SavedLog.readSome`. */
export const batchBytes: number = 16 * 1024 * 1024;

export function isOfWitness({ identity }: Survey): boolean {
  return identity?.witnesses?.includes(identity.node) === true;
}

/** The survey must have an identity. */
export async function openDataLog(disk: ReadableDisk, survey: Survey, fromEntry: number | null): Promise<SavedLog> {
  const { identity, snapshot, log, configuration, hardState, damages } = survey;
  const { broker, node, clusterId, takeover, members, aside } = identity!;
  // If a takeover has replaced this node's cluster, the node has the notice of that takeover, and `formers` includes
  // the node's own cluster. Only the clusters before its own one in that list are its ancestors.
  const formers = takeover?.formers ?? [];
  const own = formers.findIndex((former) => former.clusterId === clusterId);
  const { voters = members, votersOutgoing = [], standby } = configuration?.configuration ?? {};
  const baseIndex = log.firstIndex - 1;
  const hasSnapshot = snapshot?.intact === true && !isOfWitness(survey);
  const finder = new RecordFinder(disk, survey);
  const read = async (position: number): Promise<SavedEntry | null> => {
    const entry = await finder.read(position);
    return entry && { term: entry.term, command: entry.kind === entryKind.command ? entryPayload(entry) : null };
  };
  return {
    broker,
    node,
    clusterId,
    ancestors: formers.slice(0, own === -1 ? undefined : own).map((former) => ({ ...former, term: 0 })),
    fromEntry,
    successorId: aside?.successorId,
    voters: votersOutgoing.length === 0 ? [voters] : [voters, votersOutgoing],
    standby,
    isIntact: hardState?.standing === 'voter' && damages.every(({ kind }) => kind === 'torn'),
    baseIndex,
    hasState: hasSnapshot || baseIndex === 0,
    lastIndex: log.lastIndex,
    ...(await readTerms(disk, survey)),
    readState: async (onChunk) => (hasSnapshot ? readSnapshotChunks(disk, snapshot, onChunk) : undefined),
    read,
    has: (position) => finder.bytesOf(position) > 0,
    readSome: async (positions) => {
      const entries: (SavedEntry | null)[] = [];
      for (let bytes = 0; bytes < batchBytes && entries.length < positions.length;) {
        entries.push(await read(positions[entries.length]!));
        bytes += entries.at(-1)?.command?.length ?? 0;
      }
      return entries;
    },
    close: () => finder.close(),
  };
}

async function readTerms(
  disk: ReadableDisk,
  { snapshot, log, records }: Survey,
): Promise<Pick<LogSummary, 'terms' | 'committedIndex' | 'history'>> {
  const runs = new Map<number, TermRun>();
  const note = (index: number, term: number): void => {
    const [, first = index, last = index] = runs.get(term) ?? [];
    runs.set(term, [term, Math.min(first, index), Math.max(last, index)]);
  };
  const termAt = (index: number): number | null => {
    const row = log.row(index);
    return row === null ? null : records.term(row);
  };
  for (let index = log.firstIndex; index <= log.lastIndex; index++) {
    const term = termAt(index);
    if (term !== null) note(index, term);
  }
  let committedIndex = 0;
  const { last, starts } = await readHistory(disk);
  const ends = starts.map(({ index, previousTerm }) => ({ index: index - 1, term: previousTerm }));
  for (const { index, term } of [...(snapshot === null ? [] : [snapshot]), ...starts, ...ends, last]) {
    // The history file can name entries that a crash has since removed from the end of the log. They do not count.
    if (index === 0 || (index >= log.firstIndex && termAt(index) !== term)) continue;
    note(index, term);
    committedIndex = Math.max(committedIndex, index);
  }
  const terms = [...runs.values()].toSorted(([one], [other]) => one - other);
  const term = terms.findLast(([, first]) => first <= committedIndex)?.[0] ?? 0;
  const history = {
    last: { index: committedIndex, term },
    starts: starts.filter(({ index }) => index <= committedIndex),
  };
  return { terms, committedIndex, history };
}
