import { silentLogger } from '@lockstep/kernel';
import type { Clock, NodeId, Timer } from '@lockstep/kernel';

import type { DriverContext } from '../../../src/driver/context.ts';
import { LiveSet } from '../../../src/driver/live-set.ts';
import type { LiveRead } from '../../../src/driver/storage-types.ts';
import { makeEntry, parseRecords } from '../../../src/driver/storage/index.ts';
import { entryKind } from '../../../src/node/index.ts';
import type { Entry } from '../../../src/node/index.ts';

export const a = 'a' as NodeId;
export const b = 'b' as NodeId;
export const c = 'c' as NodeId;

/** A clock that stands still until the test calls `pass`. */
export class StepClock implements Clock {
  now = 0;
  #timers: { readonly atMs: number; readonly callback: () => void }[] = [];

  wallMs(): number {
    return this.now;
  }

  monotonicMs(): number {
    return this.now;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const timer = { atMs: this.now + delayMs, callback };
    this.#timers.push(timer);
    return { cancel: () => void (this.#timers = this.#timers.filter((one) => one !== timer)) };
  }

  atTurnEnd(callback: () => void): void {
    this.setTimer(0, callback);
  }

  atNextTurn(callback: () => void): void {
    this.setTimer(0, callback);
  }

  pass(ms: number): void {
    this.now += ms;
    const due = this.#timers.filter(({ atMs }) => atMs <= this.now);
    this.#timers = this.#timers.filter(({ atMs }) => atMs > this.now);
    for (const { callback } of due) callback();
  }
}

/** Runs all pending promise callbacks. */
export async function runCallbacks(): Promise<void> {
  for (let turn = 0; turn < 50; turn += 1) await Promise.resolve();
}

/** A record whose payload contains its position, so that a wrong copy is detected. */
export function record(position: number, bytes = 20): Entry {
  const payload = new TextEncoder().encode(`record ${position}`.padEnd(bytes, '.'));
  return makeEntry(position, 1, entryKind.command, payload);
}

export function bytesOf(entries: readonly Entry[]): Uint8Array {
  return new Uint8Array(Buffer.concat(entries.map((entry) => entry.record)));
}

export function indexesOf(bytes: Uint8Array): number[] {
  return parseRecords(bytes).map(({ index }) => index);
}

export function setOf(positions: Iterable<number>): LiveSet {
  const set = new LiveSet();
  for (const position of positions) set.retain(position);
  return set;
}

export function upTo(count: number, from = 1): number[] {
  return Array.from({ length: count }, (_, at) => from + at);
}

/** The records of one member, in memory. */
export class FakeRecords {
  readonly reader: FakeRecords = this;
  appliedIndex = 0;
  readonly live: LiveSet = new LiveSet();
  readonly stored: Map<number, Entry> = new Map();
  /** Records that only a read has damaged: they are intact when they are read again. */
  readonly misread: Map<number, Entry> = new Map();
  readonly rereads: number[] = [];
  /** The positions of each `addRecordBatches` call. */
  readonly added: number[][] = [];
  /** If this is set, each `addRecordBatches` call waits until the test calls its function in the list. */
  pendingAdds: (() => void)[] | null = null;

  static with(positions: readonly number[], appliedIndex: number, bytes = 20): FakeRecords {
    const records = new FakeRecords();
    records.appliedIndex = appliedIndex;
    for (const position of positions) {
      records.live.retain(position);
      records.stored.set(position, record(position, bytes));
    }
    return records;
  }

  heldThrough(position: number): number {
    return this.stored.has(position) ? position : position - 1;
  }

  async readLive(_live: unknown, from: number, last: number, bytesMax: number): Promise<LiveRead> {
    const found: Entry[] = [];
    const missing: number[] = [];
    let bytes = 0;
    for (let position = from; position <= last; position += 1) {
      if (!this.live.has(position)) continue;
      const entry = this.stored.get(position);
      if (entry === undefined) {
        missing.push(position);
        continue;
      }
      if (found.length > 0 && bytes + entry.record.length > bytesMax) {
        return { next: position, bytes: bytesOf(found), missing };
      }
      found.push(entry);
      bytes += entry.record.length;
    }
    return { next: last + 1, bytes: bytesOf(found), missing };
  }

  async reread(position: number): Promise<boolean> {
    this.rereads.push(position);
    const entry = this.misread.get(position);
    if (entry !== undefined) this.stored.set(position, entry);
    return entry !== undefined;
  }

  async addRecordBatches(runs: readonly Uint8Array[]): Promise<void> {
    const entries = runs.flatMap((bytes) => parseRecords(bytes));
    if (entries.some(({ index }, at) => index <= (entries[at - 1]?.index ?? 0)))
      throw new Error('positions must ascend');
    if (this.pendingAdds !== null) await new Promise<void>((resolve) => this.pendingAdds?.push(resolve));
    this.added.push(entries.map(({ index }) => index));
    for (const entry of entries) this.stored.set(entry.index, entry);
  }
}

/** A context with the fields that the tested part needs. */
export function contextWith(fields: { readonly [Name in keyof DriverContext]?: unknown }): DriverContext {
  const fail = (error: unknown): never => {
    throw error;
  };
  const options = { checksInvariants: true };
  const defaults = {
    options,
    log: silentLogger,
    raft: null,
    isStopped: false,
    appliedIndex: 0,
    live: new LiveSet(),
    fail,
  };
  return Object.defineProperties(defaults, Object.getOwnPropertyDescriptors(fields)) as unknown as DriverContext;
}
