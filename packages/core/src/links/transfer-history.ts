import type { LogPosition } from '@lockstep/kernel';

import { compareSeries } from './series-id.ts';
import type { SeriesId } from './series-id.ts';

/** A message that this broker has sent or received over a link. */
export interface Transfer {
  /** A link gives its messages consecutive numbers, which form a *series*. `number` is the message's number in it. */
  readonly series: SeriesId;
  /**
   * The broker at the other end: the receiver of a sent message, or the sender of a received one. In contrast,
   * `series.broker` is always the sender.
   */
  readonly broker: string;
  readonly number: number;
  /** The message's id at this broker, which is the position of its entry in the log. */
  readonly position: LogPosition;
}

/** Each entry takes 24 bytes. */
const entriesMax = 100_000;
/** The most `TransferPath` objects that are remembered for reuse by later entries. */
const recentPathsMax = 16;

/** The fields that all transfers of one series have in common. */
type TransferPath = Pick<Transfer, 'series' | 'broker'>;

/**
 * A ring of transfers, each with the same index in all three arrays. A null path marks an unused index. The ring never
 * grows, so the memory that it takes stays constant.
 */
class TransferRing {
  readonly positions: Float64Array;
  readonly numbers: Float64Array;
  readonly paths: (TransferPath | null)[];

  constructor(length: number) {
    this.positions = new Float64Array(length);
    this.numbers = new Float64Array(length);
    // oxlint-disable-next-line unicorn/no-new-array -- `Array.from` takes milliseconds, in the turn of the first transfer
    this.paths = new Array<TransferPath | null>(length).fill(null);
  }
}

/**
 * The latest transfers, for operators who search for a message. A broker has one history for sent messages, and one for
 * received messages. Each replica records them while it applies the log. They are neither in the replicated state nor
 * in snapshots, so a process knows only the transfers that it has applied since it loaded its last snapshot.
 */
export class TransferHistory {
  readonly #entriesMax: number;
  /** Null before the first transfer: most brokers have no links. */
  #ring: TransferRing | null = null;
  /** The distinct paths of the latest entries. */
  #recentPaths: readonly TransferPath[] = [];
  /** Index of the next entry. It replaces the oldest one when there are `entriesMax`. */
  #next = 0;
  /** The highest message id whose transfer may have been overwritten or skipped. */
  #forgottenUpTo = 0;

  constructor(max: number = entriesMax) {
    this.#entriesMax = max;
  }

  /** Records a transfer. Once the ring is full, it overwrites the oldest one. */
  note(path: TransferPath, number: number, position: number): void {
    this.#ring ??= new TransferRing(this.#entriesMax);
    const { positions, numbers, paths } = this.#ring;
    const at = this.#next;
    this.#next = (at + 1) % this.#entriesMax;
    this.#forgottenUpTo = Math.max(this.#forgottenUpTo, positions[at]!);
    positions[at] = position;
    numbers[at] = number;
    paths[at] = this.#share(path);
  }

  /**
   * Call it when a snapshot has replaced the log up to this position. The history lacks the transfers in those entries.
   */
  skippedTo(position: number): void {
    this.#forgottenUpTo = Math.max(this.#forgottenUpTo, position);
  }

  /** True if the message with that id may have been transferred but is missing here. */
  mayHaveForgotten(position: number): boolean {
    return position <= this.#forgottenUpTo;
  }

  /** Returns all transfers of the message with that id. */
  ofPosition(position: number): readonly Transfer[] {
    return this.#select((ring, at) => ring.positions[at] === position);
  }

  /** Returns the local id of the message with that number in the series; null: it is unknown or forgotten. */
  positionOf(series: SeriesId, number: number): LogPosition | null {
    const isWanted = (ring: TransferRing, at: number): boolean =>
      ring.numbers[at] === number && isSame(ring.paths[at]!.series, series);
    return this.#select(isWanted)[0]?.position ?? null;
  }

  /** Returns an equal path of a recent entry if there is one, so that the ring keeps few objects alive. */
  #share(path: TransferPath): TransferPath {
    const known = this.#recentPaths.find(({ series, broker }) => broker === path.broker && isSame(series, path.series));
    if (known !== undefined) return known;
    this.#recentPaths = [path, ...this.#recentPaths.slice(0, recentPathsMax - 1)];
    return path;
  }

  #select(isWanted: (ring: TransferRing, at: number) => boolean): Transfer[] {
    const ring = this.#ring;
    if (ring === null) return [];
    return ring.paths.flatMap((path, at) => {
      if (path === null || !isWanted(ring, at)) return [];
      return [{ ...path, number: ring.numbers[at]!, position: ring.positions[at] as LogPosition }];
    });
  }
}

function isSame(one: SeriesId, other: SeriesId): boolean {
  if (one === other) return true;
  return one.broker === other.broker && one.link === other.link && compareSeries(one, other) === 0;
}
