import { silentLogger } from '@lockstep/kernel';
import type { Clock, Disk, NodeId, Random } from '@lockstep/kernel';
import { createRecoveryMachine, lossesOfCopy } from '@lockstep/node';
import { LiveSet } from '@lockstep/raft-log';
import { installState } from '@lockstep/raft-log/offline';
import type { DataOwner } from '@lockstep/server';

import type { OldLog } from '../reconcile/old-log.ts';

interface InstallPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
}

/** The state that an empty node gets from a backup or a disk. */
export interface RestoredState {
  /** The last entry that the state includes. */
  readonly index: number;
  /** Writes the state to an empty disk, whose node becomes the only member of a new cluster. @throws DiskError */
  readonly install: (ports: InstallPorts, owner: DataOwner) => Promise<void>;
}

/** Replays a log up to its first missing entry. `log.hasBase` must be true. Afterwards, `log.replica` has the state. */
export async function loadRestoredState(log: OldLog): Promise<RestoredState> {
  const live = new LiveSet();
  await log.loadBase(live);
  const { index, term, committedIndex, uncommitted } = await log.replayUnbroken(live);
  const install: RestoredState['install'] = (ports, { broker, node }) => {
    const state = {
      clusterId: log.head.clusterId,
      index,
      term,
      chunks: log.replica.snapshot(),
      records: log.readRecords(toPositions(live)),
    };
    const machine = createRecoveryMachine(ports.clock, { ...lossesOfCopy, committedIndex, uncommitted });
    return installState({ ...ports, log: silentLogger }, { broker, node: node as NodeId }, state, machine);
  };
  return { index, install };
}

function toPositions(live: LiveSet): Float64Array {
  const positions = new Float64Array(live.size);
  for (let i = 0; i < positions.length; i++) positions[i] = live.next((positions[i - 1] ?? 0) + 1)!;
  return positions;
}
