import type { LogPosition } from '@lockstep/kernel';

/** The master's access to the records of stored messages, for evaluating selectors. */
export interface RecordPort {
  /** Returns a record from memory; null: it has to be read first. */
  payload(position: LogPosition): Uint8Array | null;
  /** Starts to read the records. A later turn passes all of them together to `Mastership.recordsRead`. */
  read(positions: readonly LogPosition[]): void;
}

/** A port without records. */
export const noRecordPort: RecordPort = { payload: () => null, read: () => {} };
