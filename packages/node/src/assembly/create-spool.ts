import type { ReplicatedLog } from '@lockstep/raft-log';

import { SpoolFiles } from '../runner/spool-files.ts';
import type { NodeBrokerPorts } from './create-node-broker.ts';
import type { BrokerNodeOptions } from './node-options.ts';

type DiskUsage = ReplicatedLog['disk']['usage'];

/** The parts of the file system that stay free at the default limits of the journal. */
const unusedShares = { soft: 0.2, hard: 0.1 } as const;

/** Connects the spool of slow topic subscribers with the node's disk and policies. */
export function createSpool(
  { clock, log: logger, disk, limits, journal, destinations }: BrokerNodeOptions,
  ports: Pick<NodeBrokerPorts, 'limits' | 'openedLog' | 'runner'>,
): SpoolFiles {
  const unusedShare = Math.max(
    journal.softLimitBytes === null ? unusedShares.soft : 0,
    journal.hardLimitBytes === null ? unusedShares.hard : 0,
  );
  let last: { readonly usage: DiskUsage; readonly bytes: number } | null = null;
  const freeRoom = (): typeof last => {
    const measured = ports.openedLog()?.disk;
    const usage = measured?.usage ?? null;
    if (usage === null) return null;
    if (usage !== last?.usage)
      last = { usage, bytes: usage.freeBytes - unusedShare * usage.totalBytes - measured!.drainBytes };
    return last;
  };
  return new SpoolFiles({
    clock,
    logger,
    disk,
    bytesMax: limits.topicSpoolBytes ?? 0,
    memoryBytes: ports.limits.spoolMemoryBytes,
    freeRoom,
    isOpenTo: (destination) => destinations?.hasSlowSubscriberPolicy?.(destination) !== true,
    wake: () => ports.runner().wake(),
  });
}
