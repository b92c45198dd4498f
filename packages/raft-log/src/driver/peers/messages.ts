import type { NodeId } from '@lockstep/kernel';
import type { RaftMessage } from '../../node/messages.ts';

/** Announces a node's membership state to the others whenever it changes. */
export interface Announce {
  readonly type: 'announce';
  readonly state: 'blank' | 'founding' | 'founded';
  readonly clusterId: string | null;
  /** The encoded configuration in use, from which a joining node learns the other members. Null: none, or not sent. */
  readonly configuration: Uint8Array | null;
  /** The sender's committed history (`DivergentPeers`). */
  readonly history: readonly number[];
}
/** The founding node asks the others to store the state `founding` with this cluster id. */
export interface Prepare {
  readonly type: 'prepare';
  readonly clusterId: string;
  readonly witnesses: readonly NodeId[];
}
/** Confirms that the state `founding` is on disk. */
export interface Prepared {
  readonly type: 'prepared';
  readonly clusterId: string;
}
/** The leader of `term` offers a snapshot of `bytes` bytes. */
export interface SnapshotOffer {
  readonly type: 'snapshotOffer';
  readonly term: number;
  readonly index: number;
  readonly snapshotTerm: number;
  readonly bytes: number;
}
/** Requests the piece of the snapshot's file that begins at `offset`. */
export interface SnapshotWant {
  readonly type: 'snapshotWant';
  readonly index: number;
  readonly offset: number;
}
export interface SnapshotPiece {
  readonly type: 'snapshotPiece';
  readonly index: number;
  readonly offset: number;
  /** Empty: the end of the file. */
  readonly bytes: Uint8Array;
}
/** The receiver has the complete snapshot file, and is fetching live records or installing the snapshot. */
export interface SnapshotWorking {
  readonly type: 'snapshotWorking';
  readonly index: number;
}
/** Ends the transfer. `installed` false: the snapshot was damaged, unreadable, or too large for the disk. */
export interface SnapshotDone {
  readonly type: 'snapshotDone';
  readonly index: number;
  readonly installed: boolean;
}
/**
 * Requests the live records at the positions from `from` up to `to` (exclusive): about `bytesMax` bytes, at least one
 * record. Sent to any member that stores records, not only to the leader.
 */
export interface RecordsWant {
  readonly type: 'recordsWant';
  /** Chosen by the requesting member, and returned with the reply. */
  readonly request: number;
  readonly from: number;
  readonly to: number;
  readonly bytesMax: number;
}
/**
 * The records at the positions from `from` up to `next` (exclusive). A record that is neither in `bytes` nor in
 * `lacking` is dead once the entry `appliedIndex` has been applied. `next` = `from`: the sender has not applied enough
 * entries to answer.
 */
export interface Records {
  readonly type: 'records';
  readonly request: number;
  readonly from: number;
  readonly next: number;
  readonly appliedIndex: number;
  /**
   * Live records of which the sender has no intact copy, ascending. A witness does not know which records are live, and
   * lists all that it lacks.
   */
  readonly lacking: readonly number[];
  /** Committed records in journal format, ascending. The sender has verified each of them. */
  readonly bytes: Uint8Array;
  /** CRC-32 of `bytes`: one check of the whole is much cheaper than one per record. */
  readonly checksum: number;
  /** Not sent. Called when `bytes` has been sent and may be overwritten; may never be called. */
  readonly taken?: () => void;
}
/**
 * A request to another member: a question about the cluster, or an operation for its leader. The requesting code
 * defines `body`.
 */
export interface Ask {
  readonly type: 'ask';
  /** Chosen by the requesting member, and returned with the reply. */
  readonly request: number;
  readonly body: Uint8Array;
}
export interface AskReply {
  readonly type: 'answer';
  readonly request: number;
  readonly body: Uint8Array;
}
/** A keepalive: the sender is running. */
export interface Alive {
  readonly type: 'alive';
}

export type MemberMessage = Announce | Prepare | Prepared;
export type SnapshotMessage = SnapshotOffer | SnapshotWant | SnapshotPiece | SnapshotWorking | SnapshotDone;
export type RecordsMessage = RecordsWant | Records;
export type RequestMessage = Ask | AskReply;
/** Messages that the transport passes on. */
export type MeaningfulMessage = RaftMessage | MemberMessage | SnapshotMessage | RecordsMessage | RequestMessage;
export type PeerMessage = MeaningfulMessage | Alive;

export function isMemberMessage(message: MeaningfulMessage): message is MemberMessage {
  return message.type === 'announce' || message.type === 'prepare' || message.type === 'prepared';
}

export function isTransferMessage(message: MeaningfulMessage): message is SnapshotMessage | RecordsMessage {
  return message.type.startsWith('snapshot') || message.type.startsWith('records');
}

export function isRequestMessage(message: MeaningfulMessage): message is RequestMessage {
  return message.type === 'ask' || message.type === 'answer';
}

/** Whether a leader sends this message regularly to each of its members. */
export function isFromLeader({ type }: PeerMessage): boolean {
  return type === 'heartbeat' || type === 'append';
}
