import { assert } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import { entryKind } from '../../node/index.ts';
import type { Entry, RaftNode } from '../../node/index.ts';
import type { DriverContext } from '../context.ts';
import { entryPayload } from '../storage/index.ts';
import type { CommittedCommand, LivePositionSource } from '../types.ts';

/**
 * Limits for one turn, so that a node that is catching up stays responsive. The state machine may apply fewer entries.
 */
const entriesMax = 2048;
const readBytesMax = 1024 * 1024;
const noEntries: readonly Entry[] = [];

/** Applies committed entries to the state machine in order, with one call per turn. */
export class Applier {
  readonly #context: DriverContext;
  readonly #raft: Pick<RaftNode, 'tail'>;
  /** Passed to the state machine with every `apply`. */
  readonly #records: LivePositionSource;
  #readEntries: readonly Entry[] | null = null;
  #isReading = false;
  #isPaused = false;
  /** This turn's share is done. */
  #isYielding = false;
  /** Incremented when a snapshot is installed: the results of older reads are discarded. */
  #epoch = 0;

  /** `onReleased` is called when the state machine has released a record. */
  constructor(context: DriverContext, raft: Pick<RaftNode, 'tail'>, onReleased: (position: number) => void) {
    this.#context = context;
    this.#raft = raft;
    this.#records = {
      retain: (position) => {
        // Only a command of the current `apply` call may be retained. An earlier one that was not retained is dead, and
        // its record may have been dropped after a snapshot. The assertion's message is only built on failure, since
        // this runs once per stored message.
        if (position <= context.appliedIndex) assert(false, `command ${position} was applied before, and not retained`);
        context.live.retain(position);
      },
      release: (position) => {
        if (context.live.release(position)) onReleased(position);
      },
    };
  }

  /** Applies this turn's share of the entries up to `commitIndex`, and returns it. */
  step(commitIndex: number): readonly Entry[] {
    const context = this.#context;
    if (this.#isPaused || this.#isReading || this.#isYielding || commitIndex <= context.appliedIndex) return noEntries;
    const from = context.appliedIndex + 1;
    const to = Math.min(commitIndex, context.appliedIndex + entriesMax);
    const entries = this.#readEntries ?? this.#raft.tail(from, to);
    this.#readEntries = null;
    if (entries === null) {
      this.#isReading = true;
      void this.#readFromDisk(from, to, this.#epoch);
      return noEntries;
    }
    assert(entries[0]?.index === context.appliedIndex + 1, 'entries are applied in order, each once');
    assert(context.appliedIndex + entries.length <= commitIndex, 'only committed entries are applied');
    const commands: CommittedCommand[] = [];
    for (const entry of entries) {
      if (entry.kind !== entryKind.command) continue;
      commands.push({ position: entry.index as LogPosition, payload: entryPayload(entry) });
    }
    const applied = commands.length === 0 ? 0 : context.machine.apply(commands, this.#records);
    const next = commands[applied]?.position;
    const count = next === undefined ? entries.length : next - context.appliedIndex - 1;
    context.appliedIndex += count;
    if (context.appliedIndex < commitIndex) this.#yieldTurn();
    if (count === entries.length) return entries;
    this.#readEntries = entries.slice(count);
    return entries.slice(0, count);
  }

  #yieldTurn(): void {
    this.#isYielding = true;
    this.#context.clock.atNextTurn(() => {
      this.#isYielding = false;
      this.#context.requestTurn();
    });
  }

  /** Pauses while a snapshot is being installed: the state machine must not be called. */
  pause(): void {
    this.#isPaused = true;
    this.#epoch += 1;
    this.#readEntries = null;
    this.#isReading = false;
  }

  resume(): void {
    this.#isPaused = false;
  }

  async #readFromDisk(from: number, to: number, epoch: number): Promise<void> {
    try {
      const entries = await this.#context.storage.read(from, to, readBytesMax);
      if (epoch !== this.#epoch) return;
      this.#isReading = false;
      if (entries.length === 0) throw new Error(`the journal has lost the committed entry ${from}`);
      this.#readEntries = entries;
      this.#context.requestTurn();
    } catch (error) {
      this.#context.fail(error);
    }
  }
}
