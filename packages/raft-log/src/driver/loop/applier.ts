import { assert } from '@lockstep/kernel';
import type { Clock, LogPosition } from '@lockstep/kernel';
import { entryKind } from '../../node/types.ts';
import type { Entry } from '../../node/types.ts';
import type { LiveSet } from '../live-set.ts';
import type { Storage } from '../storage-types.ts';
import type { CommittedCommand, LivePositionSource, StateMachine } from '../types.ts';

export interface ApplierPorts {
  readonly clock: Pick<Clock, 'atNextTurn'>;
  /** Reads entries from memory; null when some of them have left it. */
  readonly tail: (from: number, to: number) => readonly Entry[] | null;
  readonly storage: Storage;
  readonly machine: StateMachine;
  readonly entryPayload: (entry: Entry) => Uint8Array;
  /** Everything up to `index` has been applied; just now, the first `count` of `entries`. */
  readonly applied: (index: number, entries: readonly Entry[], count: number) => void;
  /** Called when the state machine has released this record. */
  readonly released: (position: number) => void;
  /** Requests another `step` at the end of a turn, because entries are left. */
  readonly again: () => void;
  readonly failed: (error: unknown) => void;
}

/**
 * Limits for one turn, so that a node that is catching up stays responsive. The state machine may apply fewer entries.
 */
const entriesMax = 2048;
const readBytesMax = 1024 * 1024;
const noEntries: readonly Entry[] = [];

/** Applies committed entries to the state machine in order, with one call per turn. */
export class Applier {
  readonly #ports: ApplierPorts;
  /** Passed to the state machine with every `apply`. */
  readonly #records: LivePositionSource;
  #live: LiveSet;
  #appliedIndex: number;
  #readEntries: readonly Entry[] | null = null;
  #isReading = false;
  #isHeld = false;
  /** This turn's share is done. */
  #isYielding = false;
  /** Incremented when a snapshot is installed: the results of older reads are discarded. */
  #epoch = 0;

  /** `live`: the records that the state at `appliedIndex` refers to. */
  constructor(appliedIndex: number, live: LiveSet, ports: ApplierPorts) {
    this.#appliedIndex = appliedIndex;
    this.#live = live;
    this.#ports = ports;
    this.#records = {
      retain: (position) => {
        // Records that are dead in a snapshot are dropped, so this one may be gone. The message is only built on
        // failure, since this runs once per stored message.
        if (position <= this.#appliedIndex) assert(false, `command ${position} was applied before, and not retained`);
        this.#live.retain(position);
      },
      release: (position) => {
        if (this.#live.release(position)) ports.released(position);
      },
    };
  }

  /** The records that the state at `appliedIndex` refers to. */
  get live(): LiveSet {
    return this.#live;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  step(commitIndex: number): void {
    if (this.#isHeld || this.#isReading || this.#isYielding || commitIndex <= this.#appliedIndex) return;
    const from = this.#appliedIndex + 1;
    const to = Math.min(commitIndex, this.#appliedIndex + entriesMax);
    const entries = this.#readEntries ?? this.#ports.tail(from, to);
    this.#readEntries = null;
    if (entries === null) {
      this.#isReading = true;
      void this.#readFromDisk(from, to, this.#epoch);
      return;
    }
    const unapplied = this.#apply(entries);
    if (unapplied.length > 0) this.#readEntries = unapplied;
    if (this.#appliedIndex < commitIndex) this.#yieldTurn();
  }

  #yieldTurn(): void {
    this.#isYielding = true;
    this.#ports.clock.atNextTurn(() => {
      this.#isYielding = false;
      this.#ports.again();
    });
  }

  /** Pauses while a snapshot is being installed: the state machine must not be called. */
  pause(): void {
    this.#isHeld = true;
    this.#epoch += 1;
    this.#readEntries = null;
    this.#isReading = false;
  }

  /**
   * Continues after a snapshot: the state machine has applied everything up to `index` and refers to the records in
   * `live`.
   */
  resumeAt(index: number, live: LiveSet): void {
    this.#isHeld = false;
    this.#appliedIndex = index;
    this.#live = live;
  }

  /** Returns the entries that are left for the next turn. */
  #apply(entries: readonly Entry[]): readonly Entry[] {
    const commands: CommittedCommand[] = [];
    for (const entry of entries) {
      if (entry.kind !== entryKind.command) continue;
      commands.push({ position: entry.index as LogPosition, payload: this.#ports.entryPayload(entry) });
    }
    const applied = commands.length === 0 ? 0 : this.#ports.machine.apply(commands, this.#records);
    const next = commands[applied]?.position;
    const count = next === undefined ? entries.length : next - this.#appliedIndex - 1;
    this.#appliedIndex += count;
    this.#ports.applied(this.#appliedIndex, entries, count);
    return count === entries.length ? noEntries : entries.slice(count);
  }

  async #readFromDisk(from: number, to: number, epoch: number): Promise<void> {
    try {
      const entries = await this.#ports.storage.read(from, to, readBytesMax);
      if (epoch !== this.#epoch) return;
      this.#isReading = false;
      if (entries.length === 0) throw new Error(`the journal has lost the committed entry ${from}`);
      this.#readEntries = entries;
      this.#ports.again();
    } catch (error) {
      this.#ports.failed(error);
    }
  }
}
