import { writeMastershipStart } from '../model/commands/encoder.ts';
import { joinHistoriesCommand, originOfRun } from '../model/commands/streams.ts';
import type { MastershipStart } from '../state/replicated-state.ts';
import type { MasterPorts } from './master-ports.ts';

/**
 * Proposes the *start entry*, which is the first entry of each mastership. It has the broker's time and the limits for
 * duplicate ids, so the master logs another one when these change. Each start entry also voids an unfinished import.
 *
 * The first entry can begin an `OffsetHistory`. Readers of streams remember offsets, which would be wrong if this
 * process had started on an old copy of the data. So its offsets get a random name, their *origin*, and a reader that
 * comes with another origin gets a gap. If it turns out that no data was replaced, the history is *joined* to the one
 * before it. `options.run` is the random id of this process.
 */
export class MastershipStarts {
  readonly #ports: MasterPorts;
  /** The start entries that this mastership has proposed, oldest first. */
  readonly #entries: MastershipStart[] = [];
  #hasBegunHistory = false;
  /** This master has proposed to join the histories after this position: see `OffsetHistory.isJoined`. */
  #joinedAfter = Infinity;
  /** Extends the configured time in which duplicates are detected, milliseconds. */
  extraAgeMs = 0;

  constructor(ports: MasterPorts) {
    this.#ports = ports;
  }

  /** The broker's time when the mastership started; null: it has not started. */
  get beganMs(): number | null {
    return this.#entries[0]?.wallMs ?? null;
  }

  /** Returns the log position; null: the log does not accept commands at present. */
  propose(wallMs: number): number | null {
    const { duplicateIdsMax: idsMax, duplicateAgeMs: ageMs } = this.#ports.options;
    const limits = { idsMax, ageMs: ageMs + Math.ceil(this.extraAgeMs) };
    const origin = this.#needsOrigin ? originOfRun(this.#ports.options.run) : '';
    const position = this.#ports.proposer.proposeOne((out) => writeMastershipStart(out, wallMs, limits, origin));
    if (position === null) return null;
    this.#entries.push({ position, wallMs });
    this.#hasBegunHistory ||= origin !== '';
    return position;
  }

  /**
   * Whether this mastership must begin an `OffsetHistory`. A process that has just started may run on an old copy of
   * the data, and its offsets then need a history of their own. No new history is needed if the log already has the
   * proposal sequence of this very process, because the process has then taken part in this log under an earlier
   * master.
   */
  get #needsOrigin(): boolean {
    const { options, state } = this.#ports;
    if (this.#entries.length > 0 || !state.messages.streams.hasOrigin) return false;
    return state.sequences.get(options.node)?.run !== options.run;
  }

  /**
   * Call it when a node attaches whose process opened its sequence at `epoch`. If an `OffsetHistory` has begun after
   * `epoch`, this process has run both before and after that beginning, so the data was not replaced by an old copy at
   * that point. The master then proposes to join that history to the one before it. False: the log accepts nothing now.
   */
  joinHistories(epoch: number): boolean {
    const { state, proposer } = this.#ports;
    if (epoch >= this.#joinedAfter) return true;
    const hasRunAcrossBeginning =
      (this.#hasBegunHistory && epoch < this.startPosition!) ||
      state.messages.streams.offsets.histories.some(({ position, isJoined }) => position > epoch && !isJoined);
    if (!hasRunAcrossBeginning) return true;
    if (proposer.propose([joinHistoriesCommand(epoch)]) === null) return false;
    this.#joinedAfter = epoch;
    return true;
  }

  /** Logs a new start entry, which voids an unfinished import. Returns null if the log accepts nothing now. */
  renew(): number | null {
    return this.propose(this.#ports.options.wallMs());
  }

  /** Log position of the entry with which the mastership started; null: it has not started. */
  get startPosition(): number | null {
    return this.#entries[0]?.position ?? null;
  }

  /** Log position of the last start entry; 0 before the first one. */
  get last(): number {
    return this.#entries.at(-1)?.position ?? 0;
  }

  /** Returns whether this mastership wrote the applied start entry. */
  includes({ position, wallMs }: MastershipStart): boolean {
    return this.#entries.some((entry) => entry.position === position && entry.wallMs === wallMs);
  }
}
