import type { LogPosition, NodeId } from '@lockstep/kernel';
import type { RaftRole } from '../node/types.ts';

/** A committed entry on its way to the state machine. */
export interface CommittedCommand {
  readonly position: LogPosition;
  /** A view of immutable memory that other entries share: copy a small part before retaining it beyond the call. */
  readonly payload: Uint8Array;
}

/**
 * The records that the state machine still refers to and can read again with `ReplicatedLog.payload` and
 * `readPayloads`. Compaction eventually reclaims records that were never retained, or that were released.
 */
export interface LivePositionSource {
  /** Allowed only for a command of the current `apply` call: an applied command that was not retained is dead. */
  retain(position: LogPosition): void;
  /** Gives the record up permanently. */
  release(position: LogPosition): void;
}

/**
 * The replicated state machine: every member applies the same commands in the same order. All calls are synchronous and
 * come one at a time from the driver's loop.
 */
export interface StateMachine {
  /** Left out: the machine can read every command and snapshot. */
  readonly formats?: MachineFormats;
  /**
   * Applies commands in log order, each position once. Positions have gaps, because the log's own entries are left out.
   * Which records are retained and released must depend on the commands alone, so that all members agree. Returns the
   * number of applied commands, at least one; the rest is passed again in the next turn, so that expensive commands can
   * be spread over several turns.
   */
  apply(commands: readonly CommittedCommand[], records: LivePositionSource): number;
  /**
   * The state after the last applied command, in chunks of up to about 1 MiB. The chunks may be read late, and must not
   * reflect later `apply` calls.
   */
  snapshot(): Iterable<Uint8Array>;
  /**
   * Begins to replace the whole state; nothing changes until `finish`. By the last `write`, the machine has called
   * `refersTo` for each record that the snapshot's state refers to, in any order. It takes single positions because
   * there may be millions.
   */
  restore(refersTo: (position: LogPosition) => void): SnapshotRestore;
  /** Reports this member's role. Also called when only the leader's identity changes. */
  leadershipChanged(leadership: LeadershipState): void;
}

/**
 * The formats that a state machine stores. They let an older version refuse data that it cannot read before it changes
 * anything.
 */
export interface MachineFormats {
  /** The newest readable version of each format, by name. */
  readonly versions: Readonly<Record<string, number>>;
  /** The formats that are written only from a feature level on, with that level. */
  readonly levels?: Readonly<Record<string, number>>;
  /**
   * Describes the part of the command that this version cannot read, as a phrase that follows "holds"; null: it can
   * apply the command. Must be cheap: called for each entry that arrives, and at a start for each one in the log. The
   * command is in `bytes` from `from` up to `end`, by default all of them.
   */
  unknownInCommand(bytes: Uint8Array, from?: number, end?: number): string | null;
  /** Like `unknownInCommand`, for a snapshot, given its first chunk. */
  unknownInSnapshot(beginning: Uint8Array): string | null;
}

export interface FormerLog {
  readonly clusterId: string;
  readonly position: number;
  readonly term: number;
  readonly level: number;
  /** The records that the state refers to, including the missing ones. */
  readonly live: Iterable<number>;
}

/** The state machine that continues a log whose end is lost. */
export interface RecoveryMachine extends StateMachine {
  /** Called before the first command. The log ends at `lastIndex`, and is known to be committed up to `committedIndex`. */
  noteCommitted(committedIndex: number, lastIndex: number): void;
  /**
   * Called after the last command, before `snapshot`. The state may refer to records that this node lacks: they are in
   * `missing`, and the machine gives them up. `position` is the first log position that no command has.
   *
   * `former` describes the cluster that ends: its last entry, as in `TakeoverIdentity.unfinished`, and its feature level.
   * It is null if an earlier version of the program has begun the takeover.
   */
  loseEnd(
    missing: readonly LogPosition[],
    position: LogPosition,
    records: LivePositionSource,
    former: FormerLog | null,
  ): void;
  /** Called just before `snapshot`: the log continues after this position. */
  skipTo(position: LogPosition): void;
  /**
   * Counts the records at these positions that hold waiting messages. The parts of an open transaction do not count.
   */
  countMessages(positions: readonly LogPosition[]): number;
}

export interface SnapshotRestore {
  write(chunk: Uint8Array): void;
  /** Replaces the state with the snapshot's, which includes all entries up to `position`. */
  finish(position: LogPosition): void;
}

/**
 * `leading`: this member leads, has applied everything that was committed before its term, and accepts proposals. If
 * this member has also led in an earlier term, a proposal from that term may still be open. Unless it has been applied
 * by the time that `leading` is true, the state machine never learns its outcome.
 */
export interface LeadershipState {
  readonly leading: boolean;
  readonly role: RaftRole;
  readonly leader: NodeId | null;
  /** Increases with every election; for logs and status only. */
  readonly term: number;
}
