import { storeDistanceMax } from '../storage/records/store-format.ts';

/** A file of the record store and the part of it that is live. */
export interface RecordFileUsage {
  readonly id: number;
  readonly firstPosition: number;
  readonly lastPosition: number;
  /** Size of the file. */
  readonly bytes: number;
  /** Size of a store file with only its live records. */
  readonly liveBytes: number;
  /** Whether some of its records are damaged. */
  readonly damaged: boolean;
}

export interface RewritePlan {
  readonly why: 'dead' | 'damaged' | 'sparse' | 'overlapping' | 'small';
  readonly ids: readonly number[];
}

/** Minimum share of dead bytes for a rewrite to be worthwhile. */
const wasteMin = 0.1;
/** While disk space is short, this share is enough, if it is at least a block. */
const thoroughWasteMin = { share: 0.02, bytes: 4096 } as const;
/** Neighbours of a sparse file are rewritten with it if they have at least this share of dead bytes or are small. */
const neighbourWasteMin = 0.25;
const filesMax = 64;
const smallFilesMax = 32;

/** Size above which the record store needs compaction: 1.5 times its live bytes plus half a segment. */
export function compactionThreshold(uses: readonly RecordFileUsage[], segmentBytes: number): number {
  return 1.5 * sumOf(uses, 'liveBytes') + segmentBytes / 2;
}

export function sumOf(uses: readonly RecordFileUsage[], field: 'bytes' | 'liveBytes'): number {
  return uses.reduce((sum, use) => sum + use[field], 0);
}

/**
 * Selects neighbouring files to rewrite next into one place, with about one segment of live records at most, so that
 * each step is short and needs little space. Null when no rewrite is needed. `uses` is sorted by first position.
 *
 * These steps keep the record store near `compactionThreshold`: while the files exceed `compactionThreshold`, on
 * average less than two thirds of a file is live, so rewriting the sparsest one frees at least a third of its bytes.
 * `isThorough`: each file that is worth a rewrite gets one, also below the threshold.
 */
export function planRewrite(
  uses: readonly RecordFileUsage[],
  segmentBytes: number,
  isThorough = false,
): RewritePlan | null {
  const dead = uses.filter(({ liveBytes }) => liveBytes === 0);
  // Removing a dead file needs no rewrite.
  if (dead.length > 0) return { why: 'dead', ids: dead.map(({ id }) => id) };
  const damaged = uses.find((use) => use.damaged);
  // A file with damage is not to be trusted, so it is replaced. By now, its damaged records have been fetched into
  // other files.
  if (damaged !== undefined) return { why: 'damaged', ids: [damaged.id] };
  if (isThorough || sumOf(uses, 'bytes') > compactionThreshold(uses, segmentBytes)) {
    const sparsest = indexOfSparsest(uses, isThorough);
    if (sparsest !== null) return { why: 'sparse', ids: withNeighbours(uses, sparsest, segmentBytes) };
  }
  return planOverlapping(uses, segmentBytes) ?? planSmall(uses, segmentBytes);
}

/** Share of the file that a rewrite frees. */
function wasteOf({ bytes, liveBytes }: RecordFileUsage): number {
  return (bytes - liveBytes) / bytes;
}

function indexOfSparsest(uses: readonly RecordFileUsage[], isThorough: boolean): number | null {
  let sparsest: number | null = null;
  let most = isThorough ? thoroughWasteMin.share : wasteMin;
  uses.forEach((use, i) => {
    if (wasteOf(use) < most) return;
    if (wasteOf(use) < wasteMin && use.bytes - use.liveBytes < thoroughWasteMin.bytes) return;
    most = wasteOf(use);
    sparsest = i;
  });
  return sparsest;
}

/** Adds neighbours, so that the live records of many files end up in one file, in the order of positions. */
function withNeighbours(uses: readonly RecordFileUsage[], middle: number, segmentBytes: number): readonly number[] {
  const joins = (use: RecordFileUsage | undefined): use is RecordFileUsage =>
    use !== undefined &&
    (wasteOf(use) >= neighbourWasteMin || isSmall(use, segmentBytes)) &&
    liveBytes + use.liveBytes <= segmentBytes;
  let liveBytes = uses[middle]!.liveBytes;
  let from = middle;
  let to = middle;
  for (let grown = true; grown && to - from + 1 < filesMax;) {
    grown = false;
    for (const [at, side] of [
      [from - 1, 'left'],
      [to + 1, 'right'],
    ] as const) {
      const use = uses[at];
      if (!joins(use)) continue;
      liveBytes += use.liveBytes;
      if (side === 'left') from = at;
      else to = at;
      grown = true;
    }
  }
  return uses.slice(from, to + 1).map(({ id }) => id);
}

/**
 * Selects files with overlapping positions, which result from crashes and from fetched records. A record that is in two
 * files takes space twice, and each lookup in the overlap searches both files.
 */
function planOverlapping(uses: readonly RecordFileUsage[], segmentBytes: number): RewritePlan | null {
  let group: RecordFileUsage[] = [];
  let last = -1;
  const fits = (): boolean =>
    group.length > 1 && group.length <= filesMax && sumOf(group, 'liveBytes') <= 2 * segmentBytes;
  for (const use of uses) {
    if (use.firstPosition > last) {
      if (fits()) break;
      group = [];
    }
    group.push(use);
    last = Math.max(last, use.lastPosition);
  }
  return fits() ? { why: 'overlapping', ids: group.map(({ id }) => id) } : null;
}

function isSmall({ bytes }: RecordFileUsage, segmentBytes: number): boolean {
  return bytes < segmentBytes / 4;
}

/**
 * Selects a run of small files to merge into one. Waits until there are many, because otherwise each new file would
 * cause the others to be rewritten. A run must fit into one file, or the rewrite would make the same files again, for ever.
 */
function planSmall(uses: readonly RecordFileUsage[], segmentBytes: number): RewritePlan | null {
  let run: RecordFileUsage[] = [];
  let bytes = 0;
  for (const use of uses) {
    const isTooFar = run.length > 0 && use.lastPosition - run[0]!.firstPosition >= storeDistanceMax;
    // This file and all later ones are too far from the run to share a store file with it (`storeDistanceMax`). The run
    // cannot grow, so it is merged although it has few files.
    if (isTooFar && run.length > 1) return { why: 'small', ids: run.map(({ id }) => id) };
    if (isTooFar || !isSmall(use, segmentBytes) || bytes + use.liveBytes > segmentBytes) {
      run = [];
      bytes = 0;
    }
    if (!isSmall(use, segmentBytes)) continue;
    run.push(use);
    bytes += use.liveBytes;
    if (run.length >= smallFilesMax) return { why: 'small', ids: run.map(({ id }) => id) };
  }
  return null;
}
