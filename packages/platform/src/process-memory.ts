import { readFileSync } from 'node:fs';
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';

import { alignedDelay, memoryShareOf, memorySteps } from '@lockstep/kernel';
import type { MemoryAmount, MemoryGauge, MemoryReading } from '@lockstep/kernel';

import { BufferWatch } from './buffer-watch.ts';
import { socketBytesOfGroup } from './control-group.ts';
import type { GarbageCollector } from './garbage-collector.ts';

/** What the process uses, garbage included. `heapBytes` leaves out the young generation, which holds nothing for long. */
export interface MemorySample extends MemoryAmount {
  /** The size of the young generation. */
  readonly youngBytes: number;
}

export interface ProcessMemoryPorts {
  readonly collector: Pick<GarbageCollector, 'allowGrowth' | 'fixYoungGeneration' | 'collect' | 'collectInSteps'>;
  readonly buffers: Pick<BufferWatch, 'check'>;
  readonly monotonicMs: () => number;
  readonly sample: () => MemorySample;
  /** Resident memory, without the files that the operating system can drop. */
  readonly residentBytes: () => number;
  /** See `socketBytesOfGroup`. */
  readonly socketBytes: () => number;
}

const steps = Object.values(memorySteps);
/**
 * The memory is measured again only after it has grown by this share of its limit. So a reading can be too low by this
 * share.
 */
const resolution = 1 / 20;
/** From this share of the budget on, resident memory is high. */
const residentShare = 0.85;
/** Sockets that take a smaller share of the budget are not the cause of a shortage. */
const socketShare = 1 / 8;
/** The young generation stops doubling at this share of the budget. */
const youngShare = 1 / 16;
/**
 * No load allocates faster than this. So the memory that is left until the first step of `memorySteps` tells how long
 * the next sample can wait.
 */
const bytesPerMsMax = 4 * 1024 * 1024;
const sampleMs = { min: 2, max: 100 } as const;
/** Under pressure, a measurement is repeated after this many times its duration, to notice that memory is free again. */
const repeatFactor = 20;
const repeatMs = { min: 250, max: 10_000 } as const;
/**
 * A collection that blocks takes about a millisecond for each MiB. With more live heap than this, the pause could cause
 * an election.
 */
const blockingHeapBytesMax = 128 * 1024 * 1024;
/** A collection in steps that has not ended by then is started again. */
const stepwiseMsMax = 10_000;
/**
 * The share of the room below the first of `memorySteps` that may fill with garbage before V8 starts a collection. V8
 * needs the rest of the room while it collects.
 */
const garbageShare = 0.6;
/** A node that neither grows nor runs a turn is sampled at this interval. */
const idleMs = 400;

/**
 * The gauge of a process that has one node. Only a full collection tells live memory from garbage. The gauge has V8
 * collect before the garbage reaches the first of `memorySteps`, and starts a collection itself only if the node may have
 * passed a step.
 */
export class ProcessMemory implements MemoryGauge {
  readonly #budgetBytes: number;
  readonly #limit: MemoryAmount;
  readonly #ports: ProcessMemoryPorts;
  #unseen: MemoryAmount = { heapBytes: 0, totalBytes: 0 };
  #reading: MemoryReading;
  #previous: MemoryAmount;
  /** The first sample after the last full collection, forced or not. */
  #collected: MemoryAmount;
  #nextSampleMs = 0;
  #measuredAtMs = -Infinity;
  #measuringMs = 0;
  /** The start of a collection in steps; -Infinity: none is running. */
  #collectingSinceMs = -Infinity;

  /** `budgetBytes`: for the resident memory. `limit`: for the live memory. */
  constructor(budgetBytes: number, limit: MemoryAmount, ports: ProcessMemoryPorts) {
    this.#budgetBytes = budgetBytes;
    this.#limit = limit;
    this.#ports = ports;
    this.#previous = this.#collected = ports.sample();
    this.#reading = { ...this.#collected, number: 0, isResidentHigh: false };
  }

  /**
   * Starts the gauge of this process. The node reads the gauge in its turns. A timer takes samples too, because the
   * memory can also grow without such turns, as during the node's start.
   */
  static start(budgetBytes: number, limit: MemoryAmount, collector: GarbageCollector): ProcessMemory {
    const monotonicMs = (): number => performance.now();
    const buffers = new BufferWatch({ bufferBytes, collector });
    const ports = { collector, buffers, monotonicMs, sample, residentBytes, socketBytes: socketBytesOfGroup };
    const gauge = new ProcessMemory(budgetBytes, limit, ports);
    const watch = (): void => {
      const before = gauge.#previous.totalBytes;
      gauge.read(gauge.#unseen);
      const isGrowing = Math.abs(gauge.#previous.totalBytes - before) > bytesPerMsMax / 4;
      const nowMs = performance.now();
      const delayMs = isGrowing ? Math.max(10, gauge.#nextSampleMs - nowMs) : alignedDelay(nowMs, idleMs);
      setTimeout(watch, Math.ceil(delayMs) + 1).unref();
    };
    gauge.read(gauge.#unseen);
    setTimeout(watch, 10).unref();
    return gauge;
  }

  read(unseen: MemoryAmount): MemoryReading {
    const nowMs = this.#ports.monotonicMs();
    this.#ports.buffers.check(nowMs, this.#isHeapLarge);
    if (nowMs < this.#nextSampleMs) return this.#reading;
    this.#unseen = unseen;
    const used = this.#ports.sample();
    // Only a full collection shrinks the old generation.
    if (used.heapBytes < this.#previous.heapBytes) this.#collected = used;
    this.#previous = used;
    if (this.#isMeasurementDue(used, nowMs)) this.#measure(used, this.#isResidentHigh(), nowMs);
    const { collector } = this.#ports;
    collector.fixYoungGeneration(used.youngBytes >= 0.75 * youngShare * this.#budgetBytes);
    // V8 begins to collect when the young generation would no longer fit into the allowed growth. So the growth is at
    // least 1.5 times that generation, or V8 would collect without a pause.
    collector.allowGrowth(
      used.heapBytes,
      Math.max(garbageShare * this.#roomAbove(this.#collected), 1.5 * used.youngBytes),
    );
    const waitMs = Math.max(sampleMs.min, Math.min(sampleMs.max, this.#roomAbove(used) / bytesPerMsMax));
    this.#nextSampleMs = this.#ports.monotonicMs() + waitMs;
    return this.#reading;
  }

  findHighSocketBytes(): number {
    const bytes = this.#ports.socketBytes();
    if (bytes < socketShare * this.#budgetBytes) return 0;
    return bytes + this.#ports.residentBytes() >= residentShare * this.#budgetBytes ? bytes : 0;
  }

  get #isHeapLarge(): boolean {
    return this.#collected.heapBytes >= blockingHeapBytesMax;
  }

  #shareOf(used: MemoryAmount): number {
    return memoryShareOf(used, this.#unseen, this.#limit);
  }

  /** The bytes that can be allocated before the first of `memorySteps` is reached. */
  #roomAbove(used: MemoryAmount): number {
    const room = (kind: keyof MemoryAmount): number => steps[0]! * this.#limit[kind] - used[kind] - this.#unseen[kind];
    return Math.min(room('heapBytes'), room('totalBytes'));
  }

  /** Reads two files, which costs more than the rest of a sample. */
  #isResidentHigh(): boolean {
    return this.#ports.residentBytes() >= residentShare * this.#budgetBytes;
  }

  #isMeasurementDue(used: MemoryAmount, nowMs: number): boolean {
    const [live, share] = [this.#shareOf(this.#reading), this.#shareOf(used)];
    const pauseMs = (live < memorySteps.slowing ? 10 : 1) * Math.max(repeatMs.min, repeatFactor * this.#measuringMs);
    if (live >= steps[0]! && nowMs - this.#measuredAtMs >= Math.min(repeatMs.max, pauseMs)) return true;
    const hasGrown = (kind: keyof MemoryAmount): boolean =>
      used[kind] - this.#reading[kind] >= resolution * this.#limit[kind];
    if (!hasGrown('heapBytes') && !hasGrown('totalBytes')) return false;
    return share >= (steps.find((step) => step > live) ?? 0) || this.#isResidentHigh();
  }

  #measure(used: MemoryAmount, isResidentHigh: boolean, startMs: number): void {
    const { collector } = this.#ports;
    const isUrgent = this.#shareOf(used) >= 1;
    if (isUrgent || !this.#isHeapLarge) {
      collector.collect();
      return this.#takeReading(isResidentHigh, startMs);
    }
    if (startMs - this.#collectingSinceMs < stepwiseMsMax) return;
    this.#collectingSinceMs = startMs;
    collector.collectInSteps(() => {
      this.#collectingSinceMs = -Infinity;
      // A collection in steps does not free garbage that arose while it ran. Before such garbage can make the node
      // close clients, a blocking collection frees it.
      if (this.#shareOf(this.#ports.sample()) >= memorySteps.closing) collector.collect();
      this.#takeReading(isResidentHigh, startMs);
    });
  }

  #takeReading(isResidentHigh: boolean, startMs: number): void {
    const { heapBytes, totalBytes } = (this.#previous = this.#collected = this.#ports.sample());
    this.#reading = { heapBytes, totalBytes, number: this.#reading.number + 1, isResidentHigh };
    this.#measuredAtMs = this.#ports.monotonicMs();
    this.#measuringMs = this.#measuredAtMs - startMs;
  }
}

function sample(): MemorySample {
  let [heapBytes, youngBytes] = [0, 0];
  for (const space of getHeapSpaceStatistics()) {
    if (space.space_name === 'new_space') youngBytes = space.space_size;
    else if (space.space_name !== 'new_large_object_space') heapBytes += space.space_used_size;
  }
  return { heapBytes, totalBytes: heapBytes + bufferBytes(), youngBytes };
}

function bufferBytes(): number {
  return getHeapStatistics().external_memory;
}

/**
 * The resident memory without mapped files. `statm` counts in pages, whose size differs between machines, so only the
 * ratio of its numbers is used.
 */
function residentBytes(): number {
  const bytes = process.memoryUsage.rss();
  if (process.platform !== 'linux') return bytes;
  try {
    const [, resident = 1, ofFiles = 0] = readFileSync('/proc/self/statm', 'latin1').split(' ').map(Number);
    return bytes * (1 - ofFiles / resident);
  } catch {
    return bytes;
  }
}
