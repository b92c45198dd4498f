import { decodeText, decodeTextStrictly, encodeText, NetworkReader } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import type { FeatureLevelRange } from '../levels.ts';
import type { TakeoverNotice } from '../standby/takeover-notice.ts';

/** The layout of a hello. It ends with bytes that this program ignores, so that later levels need no new layout. */
export const helloVersion = 2;

const magic = encodeText('LKSP');
const textBytesMax = 255;
export const nonceBytes = 16;

/** Size limit of each frame during the handshake, while the other side is not authenticated. */
export const handshakeFrameBytesMax = 4096;

/** A node's progress towards membership. `blank`: it has no identity on disk. */
export type MemberState = 'blank' | 'founding' | 'founded';

/**
 * The purpose of a channel to the master. `sessions`: serves the node's own clients. `link`: forwards the traffic of
 * another logical broker that has connected to the node. `host-link`: the same for a virtual host.
 */
export type ChannelKind = 'sessions' | 'link' | 'host-link';

/** `raft`: messages between members. For the other kinds, the caller owns the bytes after the handshake. */
export type PeerConnectionKind = 'raft' | ChannelKind;

/**
 * `none`: the node's cluster stems from no restore. `waiting`: the node still asks whether it may serve
 * (`RestoreGate`). `closed`: it may not. `open`: it may serve, or it has joined the cluster of a restored node that
 * may.
 */
export type RestorePhase = 'none' | 'waiting' | 'closed' | 'open';

/** What `judgeMeeting` needs to know of a node, besides its identity. */
export interface NodeCondition {
  /** `leader`: it serves as one. `follower`: it knows another one. */
  readonly role: 'leaderless' | 'follower' | 'leader';
  readonly restore: RestorePhase;
  readonly isStandby: boolean;
}

/** A node's description of itself. */
export interface LocalIdentity {
  readonly broker: string;
  readonly node: NodeId;
  /** Null while blank. */
  readonly clusterId: string | null;
  readonly state: MemberState;
  /** Changes whenever a node starts with an empty disk. */
  readonly incarnation: string;
  /** Opaque text for the other members. At most 255 bytes. */
  readonly about: string;
  readonly levels: FeatureLevelRange;
  /** The feature level in use, as far as the node knows. */
  readonly level: number;
  /** See `ReplicatedLogOptions.holdsLevel`. It travels with the condition. */
  readonly holdsLevel?: true;
  /** The node becomes a witness when it founds a cluster. */
  readonly witness: boolean;
  /** Changes whenever the process starts. */
  readonly run: string;
  /** Versions before 0.7 leave it out. Their hellos are still read, to refuse them with a reason. */
  readonly condition?: NodeCondition;
  /** The index of the last entry on the node's disk. It follows the condition. */
  readonly logEnd?: number;
  /** The node's wall clock, in milliseconds since the epoch. It follows `logEnd`. Versions before 0.11 leave it out. */
  readonly clockMs?: number;
  /** The takeover that has made or replaced the node's cluster; left out: none. */
  readonly takeover?: TakeoverNotice;
  /**
   * From a leader to one of its members, instead of `takeover`: the member's cluster, which the leader's has replaced,
   * and the leader's address.
   */
  readonly replaces?: { readonly clusterId: string; readonly address: string };
}

export interface PeerHello extends LocalIdentity {
  readonly kind: PeerConnectionKind;
  readonly nonce: Uint8Array;
}

export type RefusalCode =
  | 'malformed'
  | 'version'
  | 'secret'
  | 'broker'
  | 'cluster'
  | 'node'
  | 'not-leading'
  | 'not-ready'
  | 'certificate'
  | 'removed';

/** Why one side refuses the other. `text` is for the log. */
export interface HelloRefusal {
  readonly code: RefusalCode;
  readonly text: string;
  /** Only with `removed`: the sender's history (`encodeHistory`). */
  readonly history?: readonly number[];
  /** The dialler sends its proof although it refuses the other side, so that the other side judges the meeting too. */
  readonly sendsProof?: boolean;
}

/**
 * The frames of the handshake: the dialler sends `hello`, the acceptor `answer`, the dialler `proof`, the acceptor
 * `accepted`. The acceptor can send `refused` instead.
 */
const tag = { hello: 1, answer: 2, proof: 3, accepted: 4, refused: 5 } as const;

export type HandshakeFrame =
  | { readonly type: 'hello'; readonly hello: PeerHello }
  | { readonly type: 'answer'; readonly hello: PeerHello; readonly signed: Uint8Array; readonly proof: Uint8Array }
  | { readonly type: 'proof'; readonly proof: Uint8Array }
  | { readonly type: 'accepted' }
  | { readonly type: 'refused'; readonly refusal: HelloRefusal }
  | { readonly type: 'wrong-version'; readonly version: number };

const states: readonly MemberState[] = ['blank', 'founding', 'founded'];
/**
 * Kinds by their number on the wire. Number 1 is reserved, and refused. Earlier programs, whose slaves did not serve
 * clients themselves, used it to relay a client's bytes.
 */
const kinds: readonly (PeerConnectionKind | null)[] = ['raft', null, 'sessions', 'link', 'host-link'];
const codes: readonly RefusalCode[] = [
  'malformed',
  'version',
  'secret',
  'broker',
  'cluster',
  'node',
  'not-leading',
  'not-ready',
  'certificate',
  'removed',
];

class Writer {
  readonly #bytes: number[] = [];
  byte(value: number): this {
    this.#bytes.push(value);
    return this;
  }
  raw(bytes: Uint8Array): this {
    this.#bytes.push(...bytes);
    return this;
  }
  short(bytes: Uint8Array): this {
    return this.byte(bytes.length).raw(bytes);
  }
  /** A safe integer that is not negative, as a big-endian float64. */
  wholeNumber(value: number): this {
    const bytes = new Uint8Array(8);
    new DataView(bytes.buffer).setFloat64(0, value);
    return this.raw(bytes);
  }
  done(): Uint8Array {
    return Uint8Array.from(this.#bytes);
  }
}

/** Reads the fields that `Writer` writes. */
class Reader extends NetworkReader {
  /** Bytes after a length of one byte. */
  short(): Uint8Array {
    return this.take(this.byte());
  }
  shortText(): string {
    const text = decodeTextStrictly(this.short());
    return text === null || hasControl(text) ? this.invalidate('') : text;
  }
  wholeNumber(): number {
    const value = this.float();
    return Number.isSafeInteger(value) && value >= 0 ? value : this.invalidate(0);
  }
}

/** The other side's names are logged, so control characters such as line breaks are refused. */
function hasControl(text: string): boolean {
  for (let at = 0; at < text.length; at += 1) {
    const unit = text.charCodeAt(at);
    if (unit < 0x20 || unit === 0x7f) return true;
  }
  return false;
}

function boundedText(text: string): Uint8Array {
  return encodeText(text).subarray(0, textBytesMax);
}

function writeHello(type: number, hello: PeerHello): Uint8Array {
  // The takeover's leader has a text of its own, because the extension has no room for it.
  const leader = hello.replaces ? { id: hello.node, address: hello.replaces.address } : hello.takeover?.leader;
  return new Writer()
    .byte(type)
    .raw(magic)
    .byte(0)
    .byte(helloVersion)
    .byte(kinds.indexOf(hello.kind))
    .byte(states.indexOf(hello.state))
    .byte(hello.levels.min)
    .byte(hello.levels.max)
    .byte(hello.level)
    .byte(hello.witness ? 1 : 0)
    .short(boundedText(hello.broker))
    .short(boundedText(hello.node))
    .short(boundedText(hello.clusterId ?? ''))
    .short(boundedText(hello.incarnation))
    .short(boundedText(hello.about))
    .short(boundedText(leader === undefined ? '' : `${leader.id}=${leader.address}`))
    .short(boundedText(hello.run))
    .raw(hello.nonce)
    .short(writeExtension(hello))
    .done();
}

const takeoverTag = 1;
const replacesTag = 2;
const noNoticeTag = 3;

/** A condition is one byte: the role in bits 0 and 1, the phase in bits 2 and 3, `standbyBit` and `holdBit`. */
const roles: readonly NodeCondition['role'][] = ['leaderless', 'follower', 'leader'];
const phases: readonly RestorePhase[] = ['none', 'waiting', 'closed', 'open'];
const standbyBit = 16;
const holdBit = 32;

/**
 * The extension of a hello: a notice, the condition, the end of the log, and the clock. Each program ignores the bytes
 * that it does not know: version 0.10.0 everything after the end of the log.
 */
function writeExtension(hello: PeerHello): Uint8Array {
  const notice = writeNotice(hello);
  if (hello.condition === undefined) return notice ?? new Uint8Array(0);
  const { role, restore, isStandby } = hello.condition;
  const condition = roles.indexOf(role) | (phases.indexOf(restore) << 2) | (isStandby ? standbyBit : 0);
  const writer = new Writer()
    .raw(notice ?? Uint8Array.of(noNoticeTag))
    .byte(condition | (hello.holdsLevel ? holdBit : 0));
  for (const value of [hello.logEnd, hello.clockMs]) {
    // A long notice leaves no room, since the length of the extension is one byte.
    if (value === undefined || writer.done().length + Float64Array.BYTES_PER_ELEMENT > textBytesMax) break;
    writer.wholeNumber(value);
  }
  return writer.done();
}

function writeNotice({ takeover, replaces }: PeerHello): Uint8Array | null {
  if (replaces !== undefined) return new Writer().byte(replacesTag).short(boundedText(replaces.clusterId)).done();
  if (takeover === undefined) return null;
  const { number, clusterId, formers } = takeover;
  const writer = new Writer().byte(takeoverTag).wholeNumber(number).short(boundedText(clusterId)).byte(formers.length);
  for (const former of formers) writer.short(boundedText(former.clusterId)).wholeNumber(former.position);
  return writer.done();
}

function readExtension(
  bytes: Uint8Array,
  leaderText: string,
): Pick<PeerHello, 'takeover' | 'replaces' | 'condition' | 'holdsLevel' | 'logEnd' | 'clockMs'> {
  const reader = new Reader(bytes);
  const notice = readNotice(reader, leaderText);
  if (notice === null) return {};
  const byte = reader.byte();
  const role = roles[byte & 3];
  if (!reader.isValid || role === undefined) return notice;
  const condition = { role, restore: phases[(byte >> 2) & 3]!, isStandby: (byte & standbyBit) !== 0 };
  const logEnd = reader.wholeNumber();
  const hasLogEnd = reader.isValid;
  const clockMs = reader.wholeNumber();
  return {
    ...notice,
    condition,
    ...((byte & holdBit) !== 0 && { holdsLevel: true }),
    ...(hasLogEnd && { logEnd }),
    ...(reader.isValid && { clockMs }),
  };
}

/** Null: its layout is unknown or invalid. */
function readNotice(reader: Reader, leaderText: string): Pick<PeerHello, 'takeover' | 'replaces'> | null {
  const kind = reader.byte();
  const [, id, address = ''] = /^([^=]+)=(.*)$/.exec(leaderText) ?? [];
  if (kind === noNoticeTag) return {};
  if (kind === replacesTag) return { replaces: { clusterId: reader.shortText(), address } };
  if (kind !== takeoverTag) return null;
  const number = reader.wholeNumber();
  const clusterId = reader.shortText();
  const formers = Array.from({ length: reader.byte() }, () => ({
    clusterId: reader.shortText(),
    position: reader.wholeNumber(),
  }));
  const leader = id === undefined ? {} : { leader: { id: id as NodeId, address } };
  return reader.isValid && formers.length > 0 ? { takeover: { number, clusterId, formers, ...leader } } : null;
}

/** Texts are cut at 255 bytes. */
export function encodeHello(hello: PeerHello): Uint8Array {
  return writeHello(tag.hello, hello);
}

/** Encodes the part of the acceptor's answer that the proofs cover. */
export function encodeAnswerHello(hello: PeerHello): Uint8Array {
  return writeHello(tag.answer, hello);
}

export function encodeAnswer(signed: Uint8Array, proof: Uint8Array): Uint8Array {
  return new Writer().raw(signed).short(proof).done();
}

export function encodeProof(proof: Uint8Array): Uint8Array {
  return new Writer().byte(tag.proof).short(proof).done();
}

export function encodeAccepted(): Uint8Array {
  return Uint8Array.of(tag.accepted);
}

export function encodeRefused({ code, text, history = [] }: HelloRefusal): Uint8Array {
  const writer = new Writer().byte(tag.refused).byte(codes.indexOf(code)).short(boundedText(text));
  for (const count of history) writer.wholeNumber(count);
  return writer.done();
}

function parseRefused(reader: Reader): HandshakeFrame | null {
  const code = codes[reader.byte()];
  const text = decodeText(reader.short());
  const history: number[] = [];
  if (code === 'removed') while (reader.isValid && !reader.isComplete) history.push(reader.wholeNumber());
  if (!reader.isComplete || code === undefined || hasControl(text)) return null;
  return { type: 'refused', refusal: history.length === 0 ? { code, text } : { code, text, history } };
}

/** Null when the bytes are not a frame of this handshake. */
export function parseHandshakeFrame(bytes: Uint8Array): HandshakeFrame | null {
  const reader = new Reader(bytes);
  const type = reader.byte();
  switch (type) {
    case tag.hello:
    case tag.answer:
      return parseHello(reader, type, bytes);
    case tag.proof: {
      const proof = reader.short();
      return reader.isComplete ? { type: 'proof', proof } : null;
    }
    case tag.accepted:
      return reader.isComplete ? { type: 'accepted' } : null;
    case tag.refused:
      return parseRefused(reader);
    default:
      return null;
  }
}

function parseHello(reader: Reader, type: number, bytes: Uint8Array): HandshakeFrame | null {
  const found = reader.take(magic.length);
  if (!reader.isValid || found.some((byte, at) => byte !== magic[at])) return null;
  const version = reader.byte() * 256 + reader.byte();
  if (!reader.isValid) return null;
  // The rest of such a hello may have any layout.
  if (version !== helloVersion) return { type: 'wrong-version', version };
  const hello = readHello(reader);
  if (hello === null) return null;
  if (type === tag.hello) return reader.isComplete ? { type: 'hello', hello } : null;
  const signed = bytes.subarray(0, reader.at);
  const proof = reader.short();
  return reader.isComplete ? { type: 'answer', hello, signed, proof } : null;
}

function readHello(reader: Reader): PeerHello | null {
  const kind = kinds[reader.byte()];
  const state = states[reader.byte()];
  const levels = { min: reader.byte(), max: reader.byte() };
  const level = reader.byte();
  const witness = reader.byte();
  const broker = reader.shortText();
  const node = reader.shortText() as NodeId;
  const cluster = reader.shortText();
  const incarnation = reader.shortText();
  const about = reader.shortText();
  const leader = reader.shortText();
  const run = reader.shortText();
  const nonce = reader.take(nonceBytes);
  const extension = readExtension(reader.short(), leader);
  if (!reader.isValid || kind === undefined || kind === null || state === undefined) return null;
  const clusterId = cluster === '' ? null : cluster;
  if ((clusterId === null) !== (state === 'blank') || levels.min < 1 || levels.max < levels.min) return null;
  if (witness > 1) return null;
  const common = { broker, node, clusterId, state, incarnation, about, levels, level, run };
  return { ...common, ...extension, witness: witness === 1, kind, nonce };
}
