import { alignedDelay } from '@lockstep/kernel';
import type { Clock, DiskSpace, Logger, Timer } from '@lockstep/kernel';
import { StoppedError, Throttle } from '../compaction/throttle.ts';
import type { ReplicatedLogSettings } from '../replicated-log-options.ts';
import type { ReservedDisk } from './reserved-disk.ts';

/** `soft`: producers are throttled. `hard`: SENDs are refused. Settlements and everything else always continue. */
export type DiskPressure = 'none' | 'soft' | 'hard';

export interface DiskState {
  readonly pressure: DiskPressure;
  /** Describes the exceeded limit to people; null when there is no pressure. */
  readonly reason: string | null;
}

/** Disk usage in bytes. */
export interface DiskUsage {
  /** Size of the node's own files. */
  readonly ownBytes: number;
  /** Free space of their file system. */
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/** What a member tells the leader about its disk. `freeBytes` includes the reserve. */
export interface DiskMeasurement extends DiskUsage {
  /** The free space that the member needs to go on with the log until records are released. */
  readonly drainBytes: number;
}

/** The disk space that the node may use, as of the latest check, in bytes. */
interface DiskRoom {
  /**
   * The size of the node's own files at which the file system is full or, if no hard limit is configured, reaches the
   * default hard limit.
   */
  readonly capacityBytes: number;
  /** How much may be written beyond the hard limit until the next check, so that compaction still has enough space. */
  readonly spareBytes: number;
  /**
   * How much a follower may write, with the reserve, and still have room to start and to compact. Negative if it lacks
   * that room.
   */
  readonly followBytes: number;
}

export type DiskLimitsOptions = Pick<ReplicatedLogSettings, 'softLimitBytes' | 'hardLimitBytes'>;

export interface DiskLimitsPorts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly disk: ReservedDisk;
  /** Size of the node's own files without the reserve. */
  readonly ownBytes: () => number;
  /** Size of the newest snapshot's file. */
  readonly snapshotBytes: () => number;
  /** The limits of a witness slow and refuse nothing, so it does not log that they do. */
  readonly isWitness?: boolean;
  readonly failed: (error: unknown) => void;
}

const checkMs = 1000;
/**
 * A limit that was exceeded stays in force until usage falls below this share of it, so that the pressure does not
 * flap.
 */
const releaseShare = 0.98;
const limitShare = { soft: 0.8, hard: 0.9 } as const;
/** No reserve is needed while more than this multiple of its size is free. */
const ampleFactor = 64;
/**
 * The reserve is allocated only when at least this multiple of its size is free, because otherwise it would itself fill
 * the disk.
 */
const allocateFactor = 2;
const allocateBytesPerSecond = 64 * 1024 * 1024;

/**
 * Until files can be deleted, a member needs this multiple of the reserve's size, and room for a second snapshot: two
 * segments for the log, and one for compaction.
 */
const drainFactor = 1.5;
/** The master counts a slave that was full as full until it has this multiple of `drainBytes`. */
export const drainReleaseFactor = 1.125;
/** A follower keeps this part of the reserve's size free: a segment for compaction, and a little for other files. */
const followerKeptShare = 9 / 16;
/** Compaction needs this part of the reserve's size for a new file. */
const compactionShare = 0.75;
/**
 * Beyond the hard limit, the broker still accepts some writes, such as records that replace others (`spareBytes`). With
 * them, the files may reach this multiple of a configured hard limit.
 */
const excessFactor = 1.5;

const none: DiskState = { pressure: 'none', reason: null };

/** Checks the disk every second, reports when it fills up, and keeps a reserve allocated on it. */
export class DiskLimits {
  readonly #options: DiskLimitsOptions;
  readonly #ports: DiskLimitsPorts;
  #state: DiskState = none;
  /** Result of the latest check; null before the first one, and if the size of the disk is unknown. */
  usage: DiskUsage | null = null;
  /** A new object after each check. */
  room: DiskRoom = { capacityBytes: Infinity, spareBytes: 0, followBytes: Infinity };
  /** The master counts this disk as full, if this node is a slave. */
  lacksDrainRoom = false;
  /** This disk can be the reason why SENDs are refused. */
  isShort = false;
  /** Called when `isShort` or `lacksDrainRoom` has become true. */
  onShort: () => void = () => {};
  readonly #throttle: Throttle;
  readonly #listeners: ((state: DiskState) => void)[] = [];
  #timer: Timer | null = null;
  #checking: Promise<void> = Promise.resolve();
  #refreshing: Promise<void> | null = null;
  #stopped = false;

  constructor(options: DiskLimitsOptions, ports: DiskLimitsPorts) {
    this.#options = options;
    this.#ports = ports;
    this.#throttle = new Throttle(ports.clock);
    ports.disk.onReleased(() => {
      const { followBytes } = this.room;
      const releasedBytes = followBytes === Infinity ? Infinity : (1 - followerKeptShare) * ports.disk.reserveBytes;
      this.room = { ...this.room, spareBytes: 0, followBytes: Math.min(followBytes, releasedBytes) };
      this.#setState({ pressure: 'hard', reason: 'the disk is full' });
    });
  }

  get state(): DiskState {
    return this.#state;
  }

  /** See `DiskMeasurement.drainBytes`. */
  get drainBytes(): number {
    return drainFactor * this.#ports.disk.reserveBytes + this.#ports.snapshotBytes();
  }

  /** How much must be freed to bring the node below its hard limit. */
  get excessBytes(): number {
    return this.#bytesBeyond('hard', this.usage?.totalBytes ?? Infinity, this.usage?.freeBytes ?? Infinity);
  }

  /** Updates `room` before the next check. Never rejects. */
  refreshRoom(): Promise<void> {
    this.#refreshing ??= this.#updateRoom()
      .then(() => {}, this.#ports.failed)
      .finally(() => (this.#refreshing = null));
    return this.#refreshing;
  }

  /** Called after the pressure has changed. */
  onChange(listener: (state: DiskState) => void): void {
    this.#listeners.push(listener);
  }

  /**
   * Measures the disk now. `freeBytes` includes the reserve, so it is what the node can write before it must stop. Null:
   * the size of the disk is unknown.
   */
  async measure(): Promise<DiskMeasurement | null> {
    const { disk, ownBytes } = this.#ports;
    const { totalBytes, freeBytes } = await disk.space();
    if (totalBytes === Infinity) return null;
    return { ownBytes: ownBytes(), freeBytes: freeBytes + disk.heldBytes, totalBytes, drainBytes: this.drainBytes };
  }

  /** Whether the node stays below its hard limit with this many more bytes, and then has room for a compaction. */
  async hasRoomFor(bytes: number): Promise<boolean> {
    const { disk, ownBytes } = this.#ports;
    const { hardLimitBytes } = this.#options;
    const { totalBytes, freeBytes } = await disk.space();
    if (this.#state.pressure === 'hard' || ownBytes() + bytes > (hardLimitBytes ?? Infinity)) return false;
    if (totalBytes === Infinity) return true;
    const unusedBytes = hardLimitBytes === null ? (1 - limitShare.hard) * totalBytes : 0;
    return freeBytes - bytes >= Math.max(unusedBytes, compactionShare * disk.reserveBytes);
  }

  /** Checks the disk now and then every second. */
  start(): void {
    this.#checking = this.#check().then(() => {
      const { clock } = this.#ports;
      const delayMs = alignedDelay(clock.monotonicMs(), checkMs);
      if (!this.#stopped) this.#timer = clock.setTimer(delayMs, () => this.start());
    });
  }

  /** Resolves when no check is in progress any more. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#throttle.stop();
    await this.#checking;
  }

  async #check(): Promise<void> {
    const { disk, failed } = this.#ports;
    try {
      let { totalBytes, freeBytes } = await this.#updateRoom();
      if (this.#stopped) return;
      const isScarce = freeBytes < disk.reserveBytes * ampleFactor;
      if (isScarce && (!disk.isAllocated || disk.isCompressible) && freeBytes >= disk.reserveBytes * allocateFactor) {
        await this.#allocateReserve();
        // With the reserve, a small disk may be above a limit again.
        ({ totalBytes, freeBytes } = await this.#updateRoom());
      }
      if (this.#stopped) return;
      if (isScarce && !disk.isAllocated) {
        // The log line names the free space that the reserve needs, because on a small disk this can be most of the
        // space.
        const neededBytes = disk.reserveBytes * allocateFactor;
        this.#setState({ pressure: 'hard', reason: 'the disk is full' }, { freeBytes, neededBytes });
      } else this.#setState(this.#evaluate(totalBytes, freeBytes));
    } catch (error) {
      if (!(error instanceof StoppedError)) failed(error);
    }
  }

  async #updateRoom(): Promise<DiskSpace> {
    const { disk, ownBytes } = this.#ports;
    const { totalBytes, freeBytes } = await disk.space();
    this.usage = totalBytes === Infinity ? null : { ownBytes: ownBytes(), freeBytes, totalBytes };
    this.room = this.#roomOf(totalBytes, freeBytes);
    const lackedDrainRoom = this.lacksDrainRoom;
    this.lacksDrainRoom = totalBytes !== Infinity && freeBytes + disk.heldBytes <= drainReleaseFactor * this.drainBytes;
    if (this.lacksDrainRoom && !lackedDrainRoom) this.onShort();
    return { totalBytes, freeBytes };
  }

  #roomOf(totalBytes: number, freeBytes: number): DiskRoom {
    const { reserveBytes, isAllocated, heldBytes } = this.#ports.disk;
    const { hardLimitBytes } = this.#options;
    const ownBytes = this.#ports.ownBytes();
    const unusedBytes = hardLimitBytes === null ? (1 - limitShare.hard) * totalBytes : 0;
    const writableBytes = isAllocated ? freeBytes : freeBytes - compactionShare * reserveBytes;
    const spareBytes = Math.min(writableBytes / 4, excessFactor * (hardLimitBytes ?? Infinity) - ownBytes);
    return {
      capacityBytes: totalBytes === Infinity ? Infinity : Math.max(0, ownBytes + freeBytes - unusedBytes),
      spareBytes: Math.max(0, spareBytes),
      followBytes: totalBytes === Infinity ? Infinity : freeBytes + heldBytes - followerKeptShare * reserveBytes,
    };
  }

  async #allocateReserve(): Promise<void> {
    const { disk, log } = this.#ports;
    if (await disk.allocate((bytes) => this.#throttle.pace(bytes, allocateBytesPerSecond)))
      log.info('allocated the disk space reserve', { reserveBytes: disk.reserveBytes });
  }

  #evaluate(totalBytes: number, freeBytes: number): DiskState {
    const hard = this.#exceededLimit('hard', totalBytes, freeBytes);
    if (hard !== null) return { pressure: 'hard', reason: hard };
    const soft = this.#exceededLimit('soft', totalBytes, freeBytes);
    return soft === null ? none : { pressure: 'soft', reason: soft };
  }

  /** Describes the exceeded limit, or returns null. */
  #exceededLimit(which: 'soft' | 'hard', totalBytes: number, freeBytes: number): string | null {
    if (this.#bytesBeyond(which, totalBytes, freeBytes) === 0) return null;
    const limitBytes = this.#options[`${which}LimitBytes`];
    return limitBytes === null
      ? `the disk is more than ${limitShare[which] * 100} % full`
      : `the journal has passed journal.${which}LimitBytes (${limitBytes})`;
  }

  #bytesBeyond(which: 'soft' | 'hard', totalBytes: number, freeBytes: number): number {
    const limitBytes = this.#options[`${which}LimitBytes`];
    const isInForce = this.#state.pressure === 'hard' || this.#state.pressure === which;
    const share = isInForce ? releaseShare : 1;
    if (limitBytes !== null) return Math.max(0, this.#ports.ownBytes() - share * limitBytes);
    if (totalBytes === Infinity) return 0;
    const usedShare = 1 - freeBytes / totalBytes;
    return Math.max(0, usedShare - share * limitShare[which]) * totalBytes;
  }

  /** `logFields`: for the log line about a full disk. */
  #setState(state: DiskState, logFields: Readonly<Record<string, number>> = {}): void {
    const previous = this.#state;
    const wasShort = this.isShort;
    this.isShort = state.pressure === 'hard' || this.lacksDrainRoom;
    if (this.isShort && !wasShort) this.onShort();
    if (state.pressure === previous.pressure) return;
    this.#state = state;
    if (this.#ports.isWitness !== true) this.#logState(state, logFields);
    for (const listener of this.#listeners) listener(state);
  }

  #logState(state: DiskState, logFields: Readonly<Record<string, number>>): void {
    const { log } = this.#ports;
    if (state.pressure === 'none') log.info('disk space is available again: SENDs are accepted');
    else if (state.pressure === 'soft') log.warn(`${state.reason}: producers are throttled`);
    else
      log.error(
        `${state.reason}: SENDs are refused until disk space is available again; consumers are not affected`,
        logFields,
      );
  }
}
