import { encodeText } from '@lockstep/kernel';

import { commandType, commandVersion } from '../../model/commands/format.ts';
import type { MasterPorts } from '../master-ports.ts';

const checkMs = 5000;
/**
 * The aged ids of all hosts may take this part of `limits.indexBytes`. If the limit for the number of ids of one
 * host allows more ids than that, this higher number applies.
 */
const indexShare = 1 / 8;
/** The most ids that one command forgets. Applying such a command takes a few milliseconds. */
const forgottenAtOnceMax = 250_000;

/**
 * Bounds the duplicate ids that are past their age, for all virtual hosts together (ADR 0060). No SEND is checked
 * against these ids any more. They are kept because `restore` uses them to recognize messages that producers have sent
 * again.
 */
export class AgedIds {
  readonly #ports: MasterPorts;
  readonly #isTimeSettled: () => boolean;
  /** Position of the last proposed command. */
  #through = 0;
  #isTimerSet = false;

  /** `isTimeSettled`: false while the logged age limit may not fit the broker's time (`Timekeeping.isAdjusting`). */
  constructor(ports: MasterPorts, isTimeSettled: () => boolean) {
    this.#ports = ports;
    this.#isTimeSettled = isTimeSettled;
  }

  /**
   * No timer is needed while only one host has ids, because the ids of a single host never exceed the bound.
   * `ReplicatedState.onRareChange` reports a second host.
   */
  get hasWork(): boolean {
    return !this.#isTimerSet && this.#ports.state.duplicateIds.hasSeveralHosts;
  }

  /** Starts the periodic check if it is needed. */
  flush(): void {
    if (!this.hasWork) return;
    this.#isTimerSet = true;
    this.#ports.timers.afterAligned(checkMs, () => {
      this.#isTimerSet = false;
      this.#check();
      this.flush();
    });
  }

  #check(): void {
    const { state, options, proposer, now } = this.#ports;
    const ids = state.duplicateIds;
    const { length, limits } = ids;
    if (length <= limits.idsMax || state.applied < this.#through) return;
    if (!this.#isTimeSettled()) return;
    // The number of ids that fit into their share of the index, at the present mean size of an id.
    const affordable = (indexShare * options.indexBytesMax) / ids.bytesPerId;
    const atMs = now();
    const excess = findExcess(ids.countAged(atMs), Math.max(limits.idsMax, affordable));
    if (excess.size === 0) return;
    const position = proposer.proposeOne((out) => {
      out.byte(commandVersion);
      out.byte(commandType.forgetIds);
      out.number(atMs);
      let left = forgottenAtOnceMax;
      for (const [host, count] of excess) {
        out.prefixed(encodeText(host));
        out.number(Math.min(left, count));
        if ((left -= count) <= 0) break;
      }
    });
    this.#through = position ?? 0;
  }
}

/**
 * Returns how many ids each host must lose, so that `totalMax` are left. The hosts with the most lose them, because a
 * busy host must not displace the ids of a quiet one. For example, hosts with 10, 70 and 90 ids keep 10, 45 and 45 of
 * 100.
 */
function findExcess(counts: ReadonlyMap<string, number>, totalMax: number): ReadonlyMap<string, number> {
  const excess = new Map<string, number>();
  let room = totalMax;
  let hosts = counts.size;
  for (const [host, count] of [...counts].sort(([, one], [, other]) => one - other)) {
    const kept = Math.min(count, Math.floor(room / hosts--));
    room -= kept;
    if (kept < count) excess.set(host, count - kept);
  }
  return excess;
}
