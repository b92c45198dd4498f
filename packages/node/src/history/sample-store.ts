import { DiskError } from '@lockstep/kernel';
import type { Disk, Steps } from '@lockstep/kernel';

import { decodeSample, encodeSample, findRow, mergeSamples, noFigures } from './sample.ts';
import type { QueueFigures, Sample } from './sample.ts';

/** A row during the `spanMs` before `atMs`. */
export interface StoredSample extends QueueFigures {
  readonly atMs: number;
  readonly spanMs: number;
}

const directory = 'samples';
const detailMs = 3_600_000;
const outlineStepMs = 300_000;
const keptMs = 24 * 3_600_000;
/** Bounds the work of one `add`. Each call adds only one sample, so the merges keep up. */
const mergesMax = 4;
/** A file system allocates whole blocks, so a file takes up to this much more than its size. */
const blockBytes = 4096;

/**
 * Keeps the samples of a day in memory, and each of them in a file. Samples older than an hour are merged into steps of
 * five minutes. When the samples together approach `bytesMax`, more of them are merged. The files are not synced and
 * their errors are ignored: a chart is not worth slowing down or ending a node.
 */
export class SampleStore {
  readonly #disk: Disk;
  readonly #bytesMax: number;
  /** Oldest first, without overlaps. */
  #samples: Sample[] = [];
  /** The files that exist, by name. */
  readonly #files = new Map<string, Pick<Sample, 'fromMs' | 'toMs'>>();

  constructor(disk: Disk, bytesMax: number) {
    this.#disk = disk;
    this.#bytesMax = bytesMax;
  }

  get samples(): readonly Sample[] {
    return this.#samples;
  }

  /** Call it once, before `add`. */
  async load(): Promise<void> {
    const found: Sample[] = [];
    for (const name of (await unlessDiskFails(() => this.#disk.list(directory))) ?? []) {
      const sample = await unlessDiskFails(() => this.#read(name));
      if (sample !== null && fileNameOf(sample) === name) {
        found.push(sample);
        this.#files.set(name, { fromMs: sample.fromMs, toMs: sample.toMs });
      } else await unlessDiskFails(() => this.#disk.remove(`${directory}/${name}`));
    }
    // After a crash, a merged sample can exist beside its parts.
    for (const sample of found.sort((one, other) => one.fromMs - other.fromMs || other.toMs - one.toMs))
      if (sample.fromMs >= (this.#samples.at(-1)?.toMs ?? -Infinity)) this.#samples.push(sample);
  }

  /** Adds the newest sample. Stored samples with a later time stem from a clock that was ahead, and are dropped. */
  *add(sample: Sample): Steps {
    const samples = this.#samples.filter(({ toMs }) => toMs < sample.toMs);
    samples.push({ ...sample, fromMs: Math.max(sample.fromMs, samples.at(-1)?.toMs ?? -Infinity) });
    this.#samples = samples;
    for (let merges = 0; merges < mergesMax; merges++) {
      const i = this.#findMerge(sample.toMs);
      if (i === -1) break;
      const [older, newer] = [samples[i]!, samples[i + 1]!];
      samples.splice(i, 2, yield* mergeSamples(older, newer, i > 0 || newer.toMs > sample.toMs - keptMs));
    }
    // Samples are dropped only if the merges have not freed enough.
    while (samples.length > 1 && this.#bytes > this.#bytesMax) samples.shift();
  }

  /**
   * Makes the files equal to the samples. New files take at most `spareBytes` of the disk, and the samples that do not
   * fit wait for a later call. Until then, the files from which such a sample was merged stay. Calls must not overlap.
   */
  async save(spareBytes: number): Promise<void> {
    const wanted = new Map(this.#samples.map((sample) => [fileNameOf(sample), sample]));
    await unlessDiskFails(async () => {
      let leftBytes = spareBytes;
      for (const [name, sample] of wanted) {
        if (this.#files.has(name)) continue;
        leftBytes -= sample.rows.byteLength + blockBytes;
        if (leftBytes < 0) return;
        await this.#write(name, sample);
      }
    });
    const unsaved = [...wanted].filter(([name]) => !this.#files.has(name)).map(([, sample]) => sample);
    for (const [name, { fromMs, toMs }] of this.#files) {
      if (wanted.has(name) || unsaved.some((merged) => merged.fromMs <= fromMs && toMs <= merged.toMs)) continue;
      await unlessDiskFails(() => this.#disk.remove(`${directory}/${name}`));
      this.#files.delete(name);
    }
  }

  /** The samples after `sinceMs`, oldest first, beginning with the first sample that has a row with this key. */
  historyOf(key: number, sinceMs: number): readonly StoredSample[] {
    const history: StoredSample[] = [];
    let last: QueueFigures | null = null;
    for (const sample of this.#samples) {
      last = findRow(sample, key) ?? (last === null ? null : idleDuring(sample, last));
      if (last === null || sample.toMs <= sinceMs) continue;
      const rates = { inPerSecond: rounded(last.inPerSecond), outPerSecond: rounded(last.outPerSecond) };
      history.push({ atMs: sample.toMs, spanMs: sample.toMs - sample.fromMs, ...last, ...rates });
    }
    return history;
  }

  get #bytes(): number {
    return this.#samples.reduce((sum, { rows }) => sum + rows.byteLength, 0);
  }

  /** Returns the index of a sample to merge with the next one, or -1. */
  #findMerge(nowMs: number): number {
    const samples = this.#samples;
    // Samples that are more than a day old are merged into the first one, which holds the state at which the history
    // begins.
    if (samples.length > 1 && samples[1]!.toMs <= nowMs - keptMs) return 0;
    let best = -1;
    let bestCost = Infinity;
    for (let i = 0; i + 1 < samples.length; i++) {
      const [older, newer] = [samples[i]!, samples[i + 1]!];
      if (older.toMs <= nowMs - keptMs) continue;
      const isInOneStep = Math.floor(older.toMs / outlineStepMs) === Math.floor(newer.toMs / outlineStepMs);
      if (isInOneStep && newer.toMs <= nowMs - detailMs) return i;
      // A merge loses detail. The loss matters less if the merged span is short, and if it lies far in the past.
      const cost = (newer.toMs - older.fromMs) / Math.sqrt(nowMs - older.fromMs);
      if (cost < bestCost) [best, bestCost] = [i, cost];
    }
    // Merges begin early enough that no sample has to be dropped.
    return this.#bytes > 0.75 * this.#bytesMax ? best : -1;
  }

  async #read(name: string): Promise<Sample | null> {
    const file = await this.#disk.open(`${directory}/${name}`, 'read');
    try {
      const bytes = Buffer.alloc(Math.min(await file.size(), this.#bytesMax));
      await file.read(bytes, 0);
      return decodeSample(bytes);
    } finally {
      await file.close();
    }
  }

  async #write(name: string, sample: Sample): Promise<void> {
    const path = `${directory}/${name}`;
    if (this.#files.size === 0) await this.#disk.makeDirectory(directory);
    const file = await this.#disk.open(path, 'create');
    try {
      await file.write([encodeSample(sample)], 0);
    } catch (error) {
      await this.#disk.remove(path);
      throw error;
    } finally {
      await file.close();
    }
    this.#files.set(name, { fromMs: sample.fromMs, toMs: sample.toMs });
  }
}

/** The figures of a queue without a row in the sample. */
function idleDuring({ isComplete }: Sample, { depth, consumers }: QueueFigures): QueueFigures {
  return isComplete ? noFigures : { ...noFigures, depth, consumers };
}

function fileNameOf({ fromMs, toMs }: Sample): string {
  return `${fromMs}-${toMs}`;
}

/** Three decimals still show a rate of one message in five minutes. */
function rounded(perSecond: number): number {
  return Math.round(perSecond * 1000) / 1000;
}

async function unlessDiskFails<T>(work: () => Promise<T>): Promise<T | null> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof DiskError) return null;
    throw error;
  }
}
