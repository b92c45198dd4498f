import { Replica } from '@lockstep/core';
import type { Clock, LogPosition } from '@lockstep/kernel';
import type { PayloadRead } from '@lockstep/raft-log';

import { exportBlocks } from '../export/export-blocks.ts';
import type { ExportBlock } from '../export/export-blocks.ts';

export interface BackupCopyPorts {
  readonly clock: Clock;
  readonly replica: Pick<Replica, 'snapshot' | 'applied'>;
  /** Id of the logical broker. */
  readonly id: string;
  readonly records: { readPayloads(positions: readonly LogPosition[]): Promise<readonly PayloadRead[]> };
}

const pollMs = 20;
/** How long a node that is behind may take to apply everything that has been acknowledged. */
const catchUpTimeoutMs = 30_000;

/**
 * Exports all messages that this node's log holds once it has applied all entries up to `applied`. Messages that are
 * settled meanwhile may be missing. Needs the memory of a second index of all messages. @throws Error if a message
 * can't be read or the node is too far behind.
 */
export async function* backupCopy(
  { clock, replica, id, records }: BackupCopyPorts,
  applied: number,
): AsyncGenerator<ExportBlock, void> {
  const pause = (ms: number): Promise<void> => new Promise((resolve) => void clock.setTimer(ms, resolve));
  const untilMs = clock.monotonicMs() + catchUpTimeoutMs;
  while (replica.applied < applied) {
    if (clock.monotonicMs() > untilMs)
      throw new Error('the node that should make the copy is too far behind the master');
    await pause(pollMs);
  }
  const copy = new Replica();
  const restore = copy.restore(() => {});
  for (const chunk of replica.snapshot()) {
    restore.write(chunk);
    // Lets the broker process messages in between.
    await pause(0);
  }
  restore.finish();
  const read = async (positions: readonly LogPosition[]): Promise<(Uint8Array | null)[]> => {
    // Records in memory are returned within the same turn.
    await pause(0);
    const found = await records.readPayloads(positions);
    return found.map((record, i) => {
      if (record === 'lost') throw new Error(`message ${positions[i]} is damaged on all members and can't be read`);
      return record === 'gone' ? null : record;
    });
  };
  yield* exportBlocks({ replica: copy, id, read });
}
