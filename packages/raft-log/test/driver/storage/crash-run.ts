import { DiskError } from '@lockstep/kernel';
import type { Disk } from '@lockstep/kernel';
import { SimDevice, SimDisk, SimRandom } from '@lockstep/testkit';

import type { Complaint } from '../../complaint.ts';
import { LiveSet } from '../../../src/driver/live-set.ts';
import type { StorageOptions } from '../../../src/driver/storage-types.ts';
import type { Storage } from '../../../src/driver/storage/storage.ts';
import {
  CrashModel,
  lastIndexOf,
  lostRecord,
  snapshotOf,
  snapshotTextOf,
  termAt,
  voteFor,
  withEntry,
  withSnapshot,
} from './crash-model.ts';
import type { LogState } from './crash-model.ts';
import { addRecords, chunksOf, entry, ManualClock, open, textOf, transfer, written, noLiveRecords } from './harness.ts';

/*
 * Runs random work on a storage until a power failure at a random moment, during a write or between two. The recovered
 * state must be one that the work has reached, and not older than the last acknowledged one (with `fsync: always`).
 * Recovery must never fail.
 */

/** Options of a run. */
export interface CrashRunOptions {
  /** Wraps the disk. */
  readonly disk?: (disk: Disk) => Disk;
  /** Makes a sync of the journal fail. The storage must then end, and unacknowledged data may be lost. */
  readonly failingSync?: boolean;
}

const noPace = (): Promise<void> => Promise.resolve();

function liveSetOf(live: ReadonlyMap<number, string>): LiveSet {
  const set = new LiveSet();
  for (const position of live.keys()) set.retain(position);
  return set;
}

class Run {
  readonly random: SimRandom;
  readonly options: Partial<StorageOptions>;
  readonly disk: SimDisk;
  readonly model = new CrashModel();
  readonly clock = new ManualClock();
  storage!: Storage;
  #term = 1;
  #compacting = false;
  #died: (error: unknown) => void = () => {};
  #onCrash: (disk: SimDisk) => void = () => {};

  readonly #plan: CrashRunOptions;

  constructor(random: SimRandom, plan: CrashRunOptions) {
    this.random = random;
    this.#plan = plan;
    this.options = {
      fsync: plan.failingSync === true ? 'always' : random.pick(['always', 'always', 'interval', 'never'] as const),
      clock: this.clock,
      program: '1.0.0',
      segmentBytes: random.pick([256, 1000, 5000, 100_000]),
      retainBytes: random.pick([0, 3000]),
    };
    const device = new SimDevice(random.fork('device'));
    let operations = 0;
    let crashAt = 1 + random.below(random.pick([60, 600]));
    const failAt = plan.failingSync === true ? random.below(crashAt) : Infinity;
    this.#died = (error) => {
      if (plan.failingSync !== true || !(error instanceof DiskError)) throw error;
      crashAt = 0;
      this.#crash(device);
    };
    this.disk = new SimDisk(device, (_operation, run) => {
      queueMicrotask(() => {
        operations++;
        if (operations === failAt) device.fail({ operation: 'sync', path: 'journal/' });
        if (operations < crashAt) run();
        if (operations === crashAt) this.#crash(device);
      });
    });
  }

  /** A power failure, or a killed process, which leaves a part of the unsynced writes in place. */
  #crash(device: SimDevice): void {
    device.clearFaults();
    const killed = this.random.chance(0.3);
    if (killed) device.abandonWrites(this.random);
    this.#onCrash(new SimDisk(killed ? device : device.crashClone()));
  }

  /** Resolves with the disk after the crash. */
  async work(): Promise<SimDisk> {
    const crashed = new Promise<SimDisk>((resolve) => (this.#onCrash = resolve));
    const worked = this.#steps().catch((error: unknown) => {
      this.#died(error);
      return crashed;
    });
    return Promise.race([crashed, worked]);
  }

  async #steps(): Promise<SimDisk> {
    this.storage = await open(this.#plan.disk?.(this.disk) ?? this.disk, this.options);
    const writes: Promise<void>[] = [];
    for (let step = 0; step < 300; step++) {
      const chance = this.random.fraction();
      if (chance < 0.8) writes.push(this.#write());
      else if (chance < 0.83) await this.#saveSnapshot();
      else if (chance < 0.85) await this.#install();
      else if (chance < 0.88) void this.#compact();
      else await Promise.all(writes.splice(0));
      if (this.random.chance(0.3)) await Promise.resolve();
      if (this.random.chance(0.1)) this.clock.fire();
    }
    await Promise.all(writes);
    return this.disk.crashClone();
  }

  #write(): Promise<void> {
    const { model, random } = this;
    let hardState = null;
    if (random.chance(0.2)) {
      this.#term += 1 + random.below(2);
      hardState = voteFor(random.pick(['a', 'b']), this.#term);
      model.addHardState(hardState);
    }
    const state = model.latest;
    const last = lastIndexOf(state);
    // A leader's log only grows. A new term can replace entries above the snapshot.
    const back = random.chance(0.15)
      ? random.below(Math.min(15, last - Math.max(state.snapshotIndex, state.start) + 1))
      : 0;
    if (back > 0) this.#term++;
    const count = random.pick([0, 1, 1, 2, 5]);
    const added = Array.from({ length: count }, (_, i) => this.#entry(last + 1 - back + i));
    for (const one of added) {
      const text = new TextDecoder().decode(one.record.subarray(32));
      model.add(withEntry(model.latest, one.index, `${one.index}/${one.term} ${text}`));
    }
    const { position } = model;
    return written(this.storage, { hardState, entries: added }).then(() => {
      // Without a sync, any entries can be lost, but only from the end.
      if (this.options.fsync === 'always') model.markDurable(position);
    }, this.#died);
  }

  #entry(index: number): ReturnType<typeof entry> {
    const { random } = this;
    const length = random.pick([0, 3, 40, 600, 600, 2000]);
    // Payloads of zeros must not be mistaken for a torn write, and the other way round.
    const fill = random.pick([0, 0, 97 + random.below(26)]);
    return entry(index, this.#term, new Uint8Array(length).fill(fill));
  }

  async #saveSnapshot(): Promise<void> {
    const { model } = this;
    const state = model.latest;
    const index = state.snapshotIndex + this.random.below(lastIndexOf(state) - state.snapshotIndex + 1);
    if (index <= Math.max(state.start, state.snapshotIndex)) return;
    const term = termAt(state, index);
    // Some of the live records stay live, and some of the new entries become live.
    const live = this.#someOf(model.liveRecords.get(snapshotOf(state)) ?? new Map(), 0.7);
    for (let i = state.snapshotIndex + 1; i <= index; i++) {
      if (this.random.chance(0.3)) live.set(i, state.log[i - state.start - 1]!);
    }
    model.liveRecords.set(`${index}/${term}`, live);
    const leadsUpTo = (one: LogState): boolean => lastIndexOf(one) >= index && termAt(one, index) === term;
    // The journal is never behind the snapshot, even if it was when the state was captured.
    const after = this.model.logs.filter(leadsUpTo).map((one) => withSnapshot(one, index, term));
    await this.#replaceSnapshot(after, async () => {
      await this.storage.saveSnapshot(index, term, chunksOf(...snapshotTextOf(index).split('|')), liveSetOf(live));
      return withSnapshot(state, index, term);
    });
  }

  async #install(): Promise<void> {
    const { model, random } = this;
    const state = model.latest;
    const term = ++this.#term;
    const index = state.snapshotIndex + 1 + random.below(lastIndexOf(state) - state.snapshotIndex + 5);
    const leader = await open(new SimDisk(new SimDevice(random.fork('leader'))));
    const theirs = Array.from({ length: index }, (_, i) => entry(i + 1, term, ''));
    await written(leader, { entries: theirs });
    await leader.saveSnapshot(index, term, chunksOf(...snapshotTextOf(index).split('|')), noLiveRecords);
    const receiver = await transfer(leader, this.storage);
    const hardState = voteFor('c', term);
    model.addHardState(hardState);
    // Only the entries of a snapshot are known to be committed. Later ones are fetched from the leader.
    const live = this.#someOf(model.liveRecords.get(snapshotOf(state)) ?? new Map(), 0.7);
    const kept = { committedIndex: state.snapshotIndex, live: liveSetOf(live) };
    const fetched = theirs.filter((one) => one.index > state.snapshotIndex && random.chance(0.3));
    for (const one of fetched) live.set(one.index, textOf(one));
    model.liveRecords.set(`${index}/${term}`, live);
    await addRecords(this.storage, fetched);
    const installed = { snapshotIndex: index, snapshotTerm: term, start: index, log: [] };
    const after = [...model.logs.map((one) => withSnapshot(one, index, term)), installed];
    await this.#replaceSnapshot(after, async () => {
      await this.storage.installSnapshot(receiver, hardState, kept);
      return installed;
    });
  }

  #someOf(live: ReadonlyMap<number, string>, share: number): Map<number, string> {
    return new Map([...live].filter(() => this.random.chance(share)));
  }

  /** Rewrites some files of the record store, concurrently with other work. */
  async #compact(): Promise<void> {
    const live = this.model.liveRecords.get(snapshotOf(this.model.latest));
    if (this.#compacting || live === undefined) return;
    this.#compacting = true;
    const { records } = this.storage;
    const newest = this.model.latest.snapshotIndex;
    const ids = records.files.map(({ id }) => id).filter(() => this.random.chance(0.6));
    await records.rewrite(ids, (position) => position > newest || live.has(position), noPace);
    this.#compacting = false;
  }

  /** Until `work` is done, the states in `possible`, which have the new snapshot, may be found too. */
  async #replaceSnapshot(possible: readonly LogState[], work: () => Promise<LogState>): Promise<void> {
    const first = this.model.position + 1;
    for (const state of possible) this.model.add(state);
    const after = await work();
    this.model.add(after);
    const isDurable = this.options.fsync === 'always' || after.log.length === 0;
    this.model.markDurable(isDurable ? this.model.position : first);
  }
}

const acknowledgedDataStays = 'a crash loses nothing that was acknowledged';
const liveRecordsStay = 'no live record is lost';

/**
 * Works on a storage until its power fails, opens it again, and describes what is wrong with its content. Null:
 * nothing.
 */
export async function crashAndRecover(seed: number, options: CrashRunOptions = {}): Promise<Complaint | null> {
  const run = new Run(new SimRandom(seed), options);
  const disk = await run.work();
  const storage = await open(disk, run.options);
  const found = await run.model.match(storage);
  if (found === null) return { invariant: acknowledgedDataStays, detail: `found ${JSON.stringify(storage.recovered)}` };
  const live = run.model.liveRecords.get(snapshotOf(found)) ?? new Map<number, string>();
  const lost = await lostRecord(storage, live);
  if (lost !== null)
    return { invariant: liveRecordsStay, detail: `${lost}, found ${JSON.stringify(storage.recovered)}` };
  return checkRecovered(run, disk, storage, found, live);
}

/** Checks that the recovered state survives another crash, and that work can continue from it. */
async function checkRecovered(
  run: Run,
  disk: SimDisk,
  storage: Storage,
  found: LogState,
  live: ReadonlyMap<number, string>,
): Promise<Complaint | null> {
  const after = disk.crashClone(0);
  const again = await open(after, run.options);
  const exactly = new CrashModel();
  exactly.logs = [found];
  exactly.hardStates = [{ state: storage.recovered.hardState, at: 0 }];
  const foundAgain = `found ${JSON.stringify(again.recovered)} after a second crash`;
  if ((await exactly.match(again)) === null)
    return { invariant: 'a recovered state survives another crash', detail: foundAgain };
  const lostThen = await lostRecord(again, live);
  if (lostThen !== null) return { invariant: liveRecordsStay, detail: `${lostThen} after a second crash` };
  const next = lastIndexOf(found) + 1;
  await written(again, { entries: [entry(next, 99, 'next')] });
  exactly.logs = [withEntry(found, next, `${next}/99 next`)];
  await again.close();
  const last = await open(after.crashClone(0), run.options);
  if ((await exactly.match(last)) !== null) return null;
  return { invariant: acknowledgedDataStays, detail: `found ${JSON.stringify(last.recovered)} after further work` };
}
