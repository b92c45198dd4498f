import { Buffer } from 'node:buffer';
import { Packr } from 'msgpackr';
import { isCount } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import type { AppendReply, AppendRequest, RaftMessage } from '../../node/messages.ts';
import type { ConfigurationAt, Entry } from '../../node/index.ts';
import { decodeConfiguration, encodeConfiguration } from '../membership/configuration-codec.ts';
import { joinAdjacent } from '../storage/pieces.ts';
import { writeFrameHeader } from './frames.ts';
import type { PeerMessage } from './messages.ts';

/**
 * Parses concatenated records and verifies their checksums. Null when they are damaged.
 * @throws UnknownFormatError when a newer program wrote them.
 */
export type RecordParser = (bytes: Uint8Array) => readonly Entry[] | null;

/** A message on the wire: the envelope, which is a MessagePack array that begins with the tag, and raw bytes. */
interface Output {
  readonly envelope: unknown[];
  raw: readonly Uint8Array[];
}
interface Input {
  readonly envelope: readonly unknown[];
  /** The next value of the envelope. */
  at: number;
  /** The raw bytes, until a field takes them. */
  raw: Uint8Array;
  readonly parseRecords: RecordParser;
}

/** The encoding of one property. `read` returns undefined if the input is invalid. */
interface Field<Value> {
  readonly write: (out: Output, value: Value) => void;
  readonly read: (input: Input) => Value | undefined;
}

/** One value of the envelope. */
function checked<Value>(isValid: (value: unknown) => boolean): Field<Value> {
  return {
    write: (out, value) => void out.envelope.push(value),
    read(input) {
      const value = input.envelope[input.at++];
      return isValid(value) ? (value as Value) : undefined;
    },
  };
}

/** A field at the end of a message, which older members do not send. They also ignore values that they do not know. */
function optional<Value>({ write, read }: Field<Value>, absent: Value): Field<Value> {
  return {
    write,
    read(input) {
      if (input.envelope[input.at] !== undefined) return read(input);
      input.at++;
      return absent;
    },
  };
}

const isText = (value: unknown): boolean => typeof value === 'string' && value.length <= 255;
const oneOf = <Value>(...values: Value[]): Field<Value> => checked((value) => values.includes(value as Value));
const noBytes: Uint8Array = new Uint8Array(0);

const count = checked<number>(isCount);
const countOrNull = checked<number | null>((value) => value === null || isCount(value));
const counts = checked<readonly number[]>((value) => Array.isArray(value) && value.every(isCount));
const flag = checked<boolean>((value) => typeof value === 'boolean');
const text = checked<string>(isText);
const textOrNull = checked<string | null>((value) => value === null || isText(value));
const nodes = checked<readonly NodeId[]>((value) => Array.isArray(value) && value.every(isText));
const bytesOrNull = checked<Uint8Array | null>((value) => value === null || value instanceof Uint8Array);
const standing = oneOf<AppendReply['standing']>('voter', 'abstaining');

/** All bytes after the envelope. */
const raw: Field<Uint8Array> = {
  write: (out, bytes) => void (out.raw = [bytes]),
  read(input) {
    const bytes = input.raw;
    input.raw = noBytes;
    return bytes;
  },
};

/** The number of entries, and their records in journal format as raw bytes. */
const entries: Field<readonly Entry[]> = {
  write(out, list) {
    out.envelope.push(list.length);
    out.raw = list.map((entry) => entry.record);
  },
  read(input) {
    const bytes = raw.read(input)!;
    const list = bytes.length === 0 ? [] : input.parseRecords(bytes);
    return list !== null && list.length === count.read(input) ? list : undefined;
  },
};

/** Three values, of which the first is null if the entries were accepted. */
const reject: Field<AppendReply['reject']> = {
  write: (out, value) =>
    void out.envelope.push(value?.previousIndex ?? null, value?.hintIndex ?? 0, value?.hintTerm ?? 0),
  read(input) {
    const previousIndex = countOrNull.read(input);
    const hintIndex = count.read(input);
    const hintTerm = count.read(input);
    if (previousIndex === undefined || hintIndex === undefined || hintTerm === undefined) return undefined;
    return previousIndex === null ? null : { previousIndex, hintIndex, hintTerm };
  },
};

/** 1, or no value. */
const lastFlag: Field<boolean> = {
  write: (out, value) => {
    if (value) out.envelope.push(1);
  },
  read(input) {
    const value = count.read(input);
    return value === undefined ? undefined : value === 1;
  },
};

const configuration: Field<ConfigurationAt> = {
  write: (out, value) => void out.envelope.push(value.index, encodeConfiguration(value.configuration)),
  read(input) {
    const index = count.read(input);
    const bytes = bytesOrNull.read(input) ?? null;
    const decoded = bytes === null ? null : decodeConfiguration(bytes);
    return index === undefined || decoded === null ? undefined : { index, configuration: decoded };
  },
};

/** The sender and the receiver of a Raft message follow from the connection, and are not sent. */
type SentKey<Message> = Exclude<
  keyof Message,
  'type' | 'taken' | (Message extends RaftMessage ? 'from' | 'to' : never)
>;
type Layouts = {
  readonly [Message in PeerMessage as Message['type']]: readonly [
    tag: number,
    fields: { readonly [Key in SentKey<Message>]: Field<Message[Key]> },
  ];
};

/** Raft messages have the tags below this one. */
const firstDriverTag = 20;

/** For each message: its tag, which is never reused, and its fields in the order of the envelope. */
const layouts: Layouts = {
  preVoteRequest: [1, { term: count, lastIndex: count, lastTerm: count }],
  preVoteReply: [2, { term: count, granted: flag }],
  voteRequest: [3, { term: count, lastIndex: count, lastTerm: count, transfer: flag }],
  voteReply: [4, { term: count, granted: flag }],
  append: [5, { term: count, previousIndex: count, previousTerm: count, commitIndex: count, entries }],
  appendReply: [6, { term: count, matchIndex: count, standing, reject }],
  heartbeat: [
    7,
    {
      term: count,
      commitIndex: count,
      round: count,
      admitIndex: countOrNull,
      releasedIndex: optional(count, 0),
      isNotice: optional(lastFlag, false),
    },
  ],
  heartbeatReply: [8, { term: count, round: count, standing }],
  timeoutNow: [9, { term: count }],
  shape: [10, { term: count, index: count, shapeTerm: count, configuration }],
  alive: [20, {}],
  announce: [
    21,
    {
      state: oneOf('blank', 'founding', 'founded'),
      clusterId: textOrNull,
      configuration: optional(bytesOrNull, null),
      history: optional(counts, []),
    },
  ],
  prepare: [22, { clusterId: text, witnesses: optional(nodes, []) }],
  prepared: [23, { clusterId: text }],
  snapshotOffer: [24, { term: count, index: count, snapshotTerm: count, bytes: count }],
  snapshotWant: [25, { index: count, offset: count }],
  snapshotPiece: [26, { index: count, offset: count, bytes: raw }],
  snapshotDone: [27, { index: count, installed: flag }],
  recordsWant: [28, { request: count, from: count, to: count, bytesMax: count }],
  records: [
    29,
    { request: count, from: count, next: count, appliedIndex: count, lacking: counts, checksum: count, bytes: raw },
  ],
  snapshotWorking: [30, { index: count }],
  ask: [31, { request: count, body: raw }],
  answer: [32, { request: count, body: raw }],
};

const codecs = Object.entries(layouts).map(([type, [tag, fields]]) => ({
  type,
  tag,
  fields: Object.entries(fields as Record<string, Field<unknown>>).map(([key, field]) => ({ key, ...field })),
}));
const codecOfType = new Map(codecs.map((codec) => [codec.type, codec]));
const codecOfTag = new Map<unknown, (typeof codecs)[number]>(codecs.map((codec) => [codec.tag, codec]));

const packr: Packr = new Packr({ useRecords: false });
/** The frame's length and the envelope's length. */
const headerBytes = 4 + 2;
/** Smaller pieces are copied into one buffer; larger ones are sent without a copy. */
const copyBelowBytes = 16 * 1024;

/**
 * Encodes a message as a frame: its length, the envelope's length (2 bytes), the envelope, and raw bytes. The returned
 * chunks share memory with the message.
 */
export function encodeMessage(message: PeerMessage): readonly Uint8Array[] {
  const { tag, fields } = codecOfType.get(message.type)!;
  const out: Output = { envelope: [tag], raw: [] };
  for (const { key, write } of fields) write(out, message[key as keyof PeerMessage]);
  const packed = packr.pack(out.envelope);
  let rawBytes = 0;
  for (const piece of out.raw) rawBytes += piece.length;
  const isCopied = rawBytes < copyBelowBytes;
  const head = Buffer.allocUnsafe(headerBytes + packed.length + (isCopied ? rawBytes : 0));
  writeFrameHeader(head, 2 + packed.length + rawBytes);
  head[4] = packed.length >> 8;
  head[5] = packed.length & 0xff;
  head.set(packed, headerBytes);
  if (!isCopied) return gather(head, out.raw);
  for (let i = 0, at = headerBytes + packed.length; i < out.raw.length; at += out.raw[i++]!.length) {
    head.set(out.raw[i]!, at);
  }
  return [head];
}

/** Returns the head and the pieces as few chunks. */
function gather(head: Uint8Array, pieces: readonly Uint8Array[]): readonly Uint8Array[] {
  const chunks: Uint8Array[] = [];
  let small = [head];
  const endSmall = (): void => {
    if (small.length > 0) chunks.push(small.length === 1 ? small[0]! : Buffer.concat(small));
    small = [];
  };
  for (const run of joinAdjacent(pieces)) {
    if (run.length < copyBelowBytes) small.push(run);
    else {
      endSmall();
      chunks.push(run);
    }
  }
  endSmall();
  return chunks;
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
  const end = 2 + ((body[0] ?? 0) << 8) + (body[1] ?? 0);
  const envelope = end > body.length ? [] : unpack(body.subarray(2, end));
  const codec = codecOfTag.get(envelope[0]);
  if (codec === undefined) return null;
  const { type, tag, fields } = codec;
  const input: Input = { envelope, at: 1, raw: end === body.length ? noBytes : body.subarray(end), parseRecords };
  const properties: Record<string, unknown> = tag < firstDriverTag ? { type, from, to } : { type };
  for (const { key, read } of fields) if ((properties[key] = read(input)) === undefined) return null;
  const message = properties as unknown as PeerMessage;
  if (message.type === 'append' && !followsLogOrder(message)) return null;
  if (message.type === 'announce' && (message.clusterId === null) !== (message.state === 'blank')) return null;
  return input.raw.length === 0 ? message : null;
}

/** Whether a body that begins with these bytes is a `records` message. False if they are too few to tell. */
export function isRecordsMessage(start: Uint8Array): boolean {
  // The tag follows the envelope's length and the one byte with which MessagePack begins a short array.
  return start[3] === layouts.records[0];
}

/** Empty when the bytes are not an array. */
function unpack(bytes: Uint8Array): readonly unknown[] {
  try {
    const value: unknown = packr.unpack(bytes);
    return Array.isArray(value) ? value : [];
  } catch {
    return [];
  }
}

/** Raft §5.3: indexes are consecutive, terms never decrease, and no entry has a later term than its leader. */
function followsLogOrder(append: AppendRequest): boolean {
  let { previousIndex: index, previousTerm: term } = append;
  for (const entry of append.entries) {
    if (entry.index !== ++index || entry.term < term || entry.term > append.term) return false;
    term = entry.term;
  }
  return true;
}
