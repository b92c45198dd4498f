import { writeMastershipStart } from '../model/commands/encoder.ts';
import type { MastershipStart } from '../state/replicated-state.ts';
import type { MasterPorts } from './master-ports.ts';

/** Logs the start of a mastership, and logs it again when the broker's time was set. */
export class MastershipStarts {
  readonly #ports: MasterPorts;
  readonly #entries: MastershipStart[] = [];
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
    const position = this.#ports.proposer.proposeOne((out) => writeMastershipStart(out, wallMs, limits));
    if (position !== null) this.#entries.push({ position, wallMs });
    return position;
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
