import { Packr } from 'msgpackr';
import type { NodeId } from '@lockstep/kernel';
import type { RaftMessage } from '../../node/messages.ts';
import { EnvelopeFields } from './envelope-fields.ts';
import { writeFrameHeader } from './frames.ts';
import { decodeRaft, encodeRaft, isRaftMessage } from './raft-messages.ts';
import type { RecordParser } from './raft-messages.ts';

/** Announces a node's membership state to the others whenever it changes. */
export interface Announce {
  readonly type: 'announce';
  readonly state: 'blank' | 'founding' | 'founded';
  readonly clusterId: string | null;
  /** The encoded configuration in use, from which a joining node learns the other members. Null: none, or not sent. */
  readonly configuration: Uint8Array | null;
  /** The sender's committed history (`DivergentPeers`). Versions up to 0.2 send none, and ignore it. */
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

/** Message types on the wire; 0 to 19 are Raft messages, in `raft-messages.ts`. */
const tag = {
  alive: 20,
  announce: 21,
  prepare: 22,
  prepared: 23,
  snapshotOffer: 24,
  snapshotWant: 25,
  snapshotPiece: 26,
  snapshotDone: 27,
  recordsWant: 28,
  records: 29,
  snapshotWorking: 30,
  ask: 31,
  answer: 32,
} as const;

const nothing: Uint8Array = new Uint8Array(0);
const packr: Packr = new Packr({ useRecords: false });

/** Smaller pieces are copied into one buffer; larger ones are sent without a copy. */
const copyBelowBytes = 16 * 1024;

/**
 * Encodes a message as a frame: its length, the envelope's length (2 bytes), the envelope (msgpackr), and raw bytes.
 * The returned chunks share memory with the message.
 */
export function encodeMessage(message: PeerMessage): readonly Uint8Array[] {
  const { envelope, raw } = envelopeOf(message);
  const packed = packr.pack(envelope);
  let rawBytes = 0;
  for (const piece of raw) rawBytes += piece.length;
  const head = new Uint8Array(4 + 2 + packed.length);
  writeFrameHeader(head, 2 + packed.length + rawBytes);
  head[4] = packed.length >> 8;
  head[5] = packed.length & 0xff;
  head.set(packed, 6);
  return gather(head, raw);
}

function gather(head: Uint8Array, raw: readonly Uint8Array[]): readonly Uint8Array[] {
  const chunks: Uint8Array[] = [];
  let run: Uint8Array[] = [head];
  let runBytes = head.length;
  const closeRun = (): void => {
    if (run.length === 1 && run[0] !== undefined) chunks.push(run[0]);
    else if (run.length > 1) chunks.push(concatenate(run, runBytes));
    run = [];
    runBytes = 0;
  };
  for (const piece of joinAdjacent(raw)) {
    if (piece.length < copyBelowBytes) {
      run.push(piece);
      runBytes += piece.length;
    } else {
      closeRun();
      chunks.push(piece);
    }
  }
  closeRun();
  return chunks;
}

/** Joins pieces that are adjacent in memory, as records mostly are, so that long runs of them need no copy. */
function joinAdjacent(pieces: readonly Uint8Array[]): readonly Uint8Array[] {
  if (pieces.length < 2) return pieces;
  const joined: Uint8Array[] = [];
  for (let at = 0; at < pieces.length;) {
    const first = pieces[at]!;
    let end = first.byteOffset + first.length;
    let next = at + 1;
    for (; next < pieces.length; next++) {
      const piece = pieces[next]!;
      if (piece.buffer !== first.buffer || piece.byteOffset !== end) break;
      end += piece.length;
    }
    joined.push(next === at + 1 ? first : new Uint8Array(first.buffer, first.byteOffset, end - first.byteOffset));
    at = next;
  }
  return joined;
}

function concatenate(pieces: readonly Uint8Array[], bytes: number): Uint8Array {
  const whole = new Uint8Array(bytes);
  let at = 0;
  for (const piece of pieces) {
    whole.set(piece, at);
    at += piece.length;
  }
  return whole;
}

interface EncodedMessage {
  readonly envelope: readonly unknown[];
  readonly raw: readonly Uint8Array[];
}

function envelopeOf(message: PeerMessage): EncodedMessage {
  if (isRaftMessage(message)) return encodeRaft(message);
  switch (message.type) {
    case 'alive':
      return { envelope: [tag.alive], raw: [] };
    case 'announce':
      return {
        envelope: [tag.announce, message.state, message.clusterId, message.configuration, message.history],
        raw: [],
      };
    case 'prepare':
      return { envelope: [tag.prepare, message.clusterId, message.witnesses], raw: [] };
    case 'prepared':
      return { envelope: [tag.prepared, message.clusterId], raw: [] };
    case 'snapshotOffer':
      return {
        envelope: [tag.snapshotOffer, message.term, message.index, message.snapshotTerm, message.bytes],
        raw: [],
      };
    case 'snapshotWant':
      return { envelope: [tag.snapshotWant, message.index, message.offset], raw: [] };
    case 'snapshotPiece':
      return { envelope: [tag.snapshotPiece, message.index, message.offset], raw: [message.bytes] };
    case 'snapshotWorking':
      return { envelope: [tag.snapshotWorking, message.index], raw: [] };
    case 'snapshotDone':
      return { envelope: [tag.snapshotDone, message.index, message.installed], raw: [] };
    case 'recordsWant':
      return { envelope: [tag.recordsWant, message.request, message.from, message.to, message.bytesMax], raw: [] };
    case 'ask':
      return { envelope: [tag.ask, message.request], raw: [message.body] };
    case 'answer':
      return { envelope: [tag.answer, message.request], raw: [message.body] };
    case 'records': {
      const { request, from, next, appliedIndex, lacking, checksum } = message;
      return { envelope: [tag.records, request, from, next, appliedIndex, lacking, checksum], raw: [message.bytes] };
    }
  }
}

/**
 * Null when the bytes are not a valid message: the connection can then no longer be trusted.
 * @throws UnknownFormatError from `parseRecords`
 */
export function decodeMessage(
  body: Uint8Array,
  from: NodeId,
  to: NodeId,
  parseRecords: RecordParser,
): PeerMessage | null {
  if (body.length < 2) return null;
  const end = 2 + ((body[0] ?? 0) << 8) + (body[1] ?? 0);
  if (end > body.length) return null;
  const envelope = unpack(body.subarray(2, end));
  if (envelope === null) return null;
  const raw = end === body.length ? nothing : body.subarray(end);
  const type = envelope[0];
  if (typeof type !== 'number') return null;
  if (type < tag.alive) return decodeRaft(envelope, raw, from, to, parseRecords);
  return decodeDriverMessage(type, new EnvelopeFields(envelope), raw);
}

function unpack(bytes: Uint8Array): readonly unknown[] | null {
  try {
    const value: unknown = packr.unpack(bytes);
    return Array.isArray(value) ? value : null;
  } catch {
    return null;
  }
}

function decodeDriverMessage(type: number, fields: EnvelopeFields, raw: Uint8Array): PeerMessage | null {
  const message = readDriverMessage(type, fields, raw);
  if (message === null || !fields.isValid) return null;
  return raw.length === 0 || typesWithRawBytes.has(message.type) ? message : null;
}

const typesWithRawBytes: ReadonlySet<string> = new Set(['snapshotPiece', 'records', 'ask', 'answer']);

const levelTwoTypes: ReadonlySet<string> = new Set([
  'shape',
  'snapshotWorking',
  'recordsWant',
  'records',
  'ask',
  'answer',
]);

/**
 * The lowest feature level that includes this message; it must not be sent to a member that supports only lower levels.
 */
export function levelOfMessage({ type }: PeerMessage): number {
  return levelTwoTypes.has(type) ? 2 : 1;
}

function readDriverMessage(type: number, fields: EnvelopeFields, raw: Uint8Array): PeerMessage | null {
  switch (type) {
    case tag.alive:
      return { type: 'alive' };
    case tag.announce: {
      const state = fields.text(1);
      const clusterId = fields.textOrNull(2);
      if (state !== 'blank' && state !== 'founding' && state !== 'founded') return null;
      const configuration = fields.bytesOrNull(3);
      return (clusterId === null) === (state === 'blank')
        ? { type: 'announce', state, clusterId, configuration, history: fields.countsOrNone(4) }
        : null;
    }
    case tag.prepare:
      return { type: 'prepare', clusterId: fields.text(1), witnesses: fields.texts(2) as NodeId[] };
    case tag.prepared:
      return { type: 'prepared', clusterId: fields.text(1) };
    case tag.snapshotOffer:
      return {
        type: 'snapshotOffer',
        term: fields.count(1),
        index: fields.count(2),
        snapshotTerm: fields.count(3),
        bytes: fields.count(4),
      };
    case tag.snapshotWant:
      return { type: 'snapshotWant', index: fields.count(1), offset: fields.count(2) };
    case tag.snapshotPiece:
      return { type: 'snapshotPiece', index: fields.count(1), offset: fields.count(2), bytes: raw };
    case tag.ask:
      return { type: 'ask', request: fields.count(1), body: raw };
    case tag.answer:
      return { type: 'answer', request: fields.count(1), body: raw };
    case tag.snapshotWorking:
      return { type: 'snapshotWorking', index: fields.count(1) };
    case tag.snapshotDone:
      return { type: 'snapshotDone', index: fields.count(1), installed: fields.flag(2) };
    case tag.recordsWant:
      return {
        type: 'recordsWant',
        request: fields.count(1),
        from: fields.count(2),
        to: fields.count(3),
        bytesMax: fields.count(4),
      };
    case tag.records:
      return {
        type: 'records',
        request: fields.count(1),
        from: fields.count(2),
        next: fields.count(3),
        appliedIndex: fields.count(4),
        lacking: fields.counts(5),
        checksum: fields.count(6),
        bytes: raw,
      };
    default:
      return null;
  }
}
