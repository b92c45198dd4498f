import { discardCommand, Replica, storedFormats, toUncommitted } from '@lockstep/core';
import type { LogLosses, Ranges } from '@lockstep/core';
import type { Clock, LogPosition } from '@lockstep/kernel';
import type { LivePositionSource, RecoveryMachine } from '@lockstep/raft-log';

const discardBatchMax = 10_000;

export interface RecoveryLosses extends LogLosses {
  /** True if a lost entry may have been the only trace of a delivery. `isEndLost` implies this. */
  readonly mayHideDeliveries?: boolean;
  /** See `LinkRecovery.broker`. */
  readonly broker?: string;
  /** For a snapshot that includes uncommitted entries: the last entry that is known to be committed. */
  readonly committedIndex?: number;
  /** For such a snapshot: see `toUncommitted`. */
  readonly uncommitted?: Ranges | undefined;
}

/** What `restore`, `recover` and `import` assume: the end of the log is lost, and the data may be a copy. */
export const lossesOfCopy: RecoveryLosses = { isEndLost: true, records: new Set(), mayBeCopy: true };

/** A log below this feature level has no history of recoveries, so a takeover notes no succession in it. */
const successionLevel = 6;

/**
 * The state machine with which a takeover, `recover` and `repair` continue a log that has lost something. In its
 * snapshot, links have a new incarnation, and messages that a consumer may have had are marked as redelivered.
 */
export function createRecoveryMachine(
  clock: Pick<Clock, 'wallMs'>,
  known: RecoveryLosses = { isEndLost: true, records: new Set() },
  replica: Replica = new Replica(),
): RecoveryMachine {
  let losses = known;
  let { uncommitted } = known;
  let extent = { committedIndex: Infinity, lastIndex: Infinity };
  replica.linkRecovery.broker = known.broker ?? '';
  return {
    formats: storedFormats,
    noteCommitted: (committedIndex, lastIndex) => void (extent = { committedIndex, lastIndex }),
    apply: (commands, records) => {
      for (const { position, payload } of commands) {
        if (position > extent.committedIndex) uncommitted ??= toUncommitted(replica.state, position, extent.lastIndex);
        replica.apply(position, payload, records);
      }
      return commands.length;
    },
    loseEnd: (missing, position, records, former) => {
      if (former !== null && former.level >= successionLevel) {
        const { clusterId, position: last, term, live } = former;
        const emptyEnd = findEmptyEnd(replica, known.committedIndex ?? extent.committedIndex, last);
        const notes = { ...(uncommitted && { uncommitted }), ...(emptyEnd && { emptyEnd }) };
        replica.noteSuccession({ clusterId, position: last, term, ...notes }, missing, live);
      }
      losses = { ...known, isEndLost: true, records: new Set([...known.records, ...missing]) };
      discard(replica, new Set(missing), position, records);
    },
    countMessages: (positions) => {
      const others = new Set<number>(positions);
      if (others.size > 0) for (const { position } of replica.messages()) others.delete(position);
      for (const { position } of replica.branchMessages()) others.delete(position);
      return positions.length - others.size;
    },
    skipTo: (position) => replica.skipTo(position, clock.wallMs(), known.mayBeCopy === true),
    snapshot: () => {
      if (losses.isEndLost || losses.mayHideDeliveries === true) {
        replica.linkRecovery.markAllWaiting();
        replica.reviveBranches();
      }
      replica.dropBranchMessages(losses.records);
      replica.linkRecovery.finish(clock.wallMs(), losses);
      if (losses.isEndLost) replica.loseEnd();
      return replica.snapshot();
    },
    restore: (refersTo) => {
      const restore = replica.restore(refersTo);
      return { write: (chunk) => restore.write(chunk), finish: () => restore.finish() };
    },
    leadershipChanged: () => {},
  };
}

/** See `Succession.emptyEnd`. Call it when the replica has applied all commands of the log. */
function findEmptyEnd({ state }: Replica, committedIndex: number, lastIndex: number): Ranges | undefined {
  const first = Math.max(state.applied, committedIndex) + 1;
  return first <= lastIndex ? [[first, lastIndex]] : undefined;
}

/** Removes the messages with these records from their queues, by commands from position `first` on. */
function discard(replica: Replica, missing: ReadonlySet<number>, first: number, records: LivePositionSource): void {
  if (missing.size === 0) return;
  const byQueue = new Map<string, number[]>();
  for (const { position, destination } of replica.messages()) {
    if (!missing.has(position)) continue;
    byQueue.getOrInsert(destination, []).push(position);
  }
  let next = first;
  for (const [queue, positions] of byQueue) {
    for (let from = 0; from < positions.length; from += discardBatchMax) {
      const command = discardCommand(queue, positions.slice(from, from + discardBatchMax), 'lost');
      replica.apply(next++ as LogPosition, command, records);
    }
  }
}
