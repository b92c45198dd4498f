import { createHmac, timingSafeEqual } from 'node:crypto';
import { olderProgramText } from '../upgrade/old-levels.ts';
import { encodePeerFrame } from './frames.ts';
import {
  encodeAccepted,
  encodeAnswer,
  encodeAnswerHello,
  encodeHello,
  encodeProof,
  encodeRefused,
  helloVersion,
  parseHandshakeFrame,
} from './peer-hello.ts';
import type { PeerHello, PeerConnectionKind, LocalIdentity, HelloRefusal } from './peer-hello.ts';

/** `accepted`: both sides have proved that they know the secret; `hello` is the other side's. */
export type HandshakeOutcome =
  | { readonly type: 'accepted'; readonly hello: PeerHello }
  /** `byPeer`: the other side refused this node; otherwise this node refused the other side. */
  | { readonly type: 'refused'; readonly refusal: HelloRefusal; readonly byPeer: boolean };

export interface HandshakeStep {
  /** Whole frames. */
  readonly send: readonly Uint8Array[];
  /** Null: the handshake continues. */
  readonly outcome: HandshakeOutcome | null;
}

/**
 * One side of the handshake as a state machine that turns received frames into frames to send, without a connection.
 */
export interface Handshake {
  /** Frames to send before any frame is received. */
  readonly opening: readonly Uint8Array[];
  step(frame: Uint8Array): HandshakeStep;
}

/** Checks a hello whose proof is valid. Null: the node is accepted. */
export type ValidateHello = (hello: PeerHello) => HelloRefusal | null;

/** A failed proof does not show which side has the wrong secret. */
const secretMismatch: HelloRefusal = {
  code: 'secret',
  text: 'the shared secrets differ, or one side has none: see cluster.secretFile',
};
const malformed: HelloRefusal = { code: 'malformed', text: 'it does not speak the peer protocol' };

function wrongVersion(version: number): HelloRefusal {
  const newer = `it speaks version ${version} of the peer protocol, this node version ${helloVersion}`;
  return { code: 'version', text: version < helloVersion ? olderProgramText : newer };
}

function refuse(refusal: HelloRefusal): HandshakeStep {
  return {
    send: [encodePeerFrame(encodeRefused(refusal))],
    outcome: { type: 'refused', refusal, byPeer: false },
  };
}

function endHandshake(refusal: HelloRefusal, byPeer: boolean): HandshakeStep {
  return { send: [], outcome: { type: 'refused', refusal, byPeer } };
}

/** The handshake of the connecting side. */
export class DialHandshake implements Handshake {
  readonly opening: readonly Uint8Array[];
  readonly #hello: Uint8Array;
  readonly #secret: Uint8Array | null;
  readonly #validate: ValidateHello;
  #answer: PeerHello | null = null;

  /** `nonce` must be fresh. */
  constructor(
    local: LocalIdentity,
    kind: PeerConnectionKind,
    secret: Uint8Array | null,
    nonce: Uint8Array,
    validate: ValidateHello,
  ) {
    this.#hello = encodeHello({ ...local, kind, nonce });
    this.opening = [encodePeerFrame(this.#hello)];
    this.#secret = secret;
    this.#validate = validate;
  }

  /** The other side's hello, once it is proved and accepted. Anybody can send a refusal before that. */
  get answer(): PeerHello | null {
    return this.#answer;
  }

  step(frame: Uint8Array): HandshakeStep {
    const parsed = parseHandshakeFrame(frame);
    if (parsed === null) return endHandshake(malformed, false);
    if (parsed.type === 'refused') return endHandshake(parsed.refusal, true);
    if (parsed.type === 'wrong-version') return endHandshake(wrongVersion(parsed.version), false);
    if (this.#answer !== null) {
      if (parsed.type !== 'accepted') return endHandshake(malformed, false);
      return { send: [], outcome: { type: 'accepted', hello: this.#answer } };
    }
    if (parsed.type !== 'answer') return endHandshake(malformed, false);
    const expected = makeProof(this.#secret, 'acceptor', this.#hello, parsed.signed);
    if (!proofMatches(expected, parsed.proof)) return endHandshake(secretMismatch, false);
    const refusal = this.#validate(parsed.hello);
    const proof = encodePeerFrame(encodeProof(makeProof(this.#secret, 'dialler', this.#hello, parsed.signed)));
    if (refusal !== null) return { ...endHandshake(refusal, false), send: refusal.sendsProof === true ? [proof] : [] };
    this.#answer = parsed.hello;
    return { send: [proof], outcome: null };
  }
}

/** The handshake of the accepting side. It checks the other side's hello only after a valid proof. */
export class AcceptHandshake implements Handshake {
  readonly opening: readonly Uint8Array[] = [];
  readonly #local: LocalIdentity;
  readonly #secret: Uint8Array | null;
  readonly #nonce: Uint8Array;
  readonly #validate: ValidateHello;
  #hello: PeerHello | null = null;
  #expected: Uint8Array = new Uint8Array(0);

  /** `nonce` must be fresh. */
  constructor(local: LocalIdentity, secret: Uint8Array | null, nonce: Uint8Array, validate: ValidateHello) {
    this.#local = local;
    this.#secret = secret;
    this.#nonce = nonce;
    this.#validate = validate;
  }

  step(frame: Uint8Array): HandshakeStep {
    const parsed = parseHandshakeFrame(frame);
    if (parsed === null) return endHandshake(malformed, false);
    if (parsed.type === 'wrong-version') return refuse(wrongVersion(parsed.version));
    if (this.#hello === null) {
      if (parsed.type !== 'hello') return endHandshake(malformed, false);
      return this.#answerHello(parsed.hello, frame);
    }
    if (parsed.type !== 'proof') return endHandshake(malformed, false);
    if (!proofMatches(this.#expected, parsed.proof)) return refuse(secretMismatch);
    const refusal = this.#validate(this.#hello);
    if (refusal !== null) return refuse(refusal);
    return { send: [encodePeerFrame(encodeAccepted())], outcome: { type: 'accepted', hello: this.#hello } };
  }

  #answerHello(hello: PeerHello, bytes: Uint8Array): HandshakeStep {
    this.#hello = hello;
    const answer = { ...this.#local, kind: hello.kind, nonce: this.#nonce };
    const signed = encodeAnswerHello(answer);
    this.#expected = makeProof(this.#secret, 'dialler', bytes, signed);
    const proof = makeProof(this.#secret, 'acceptor', bytes, signed);
    return { send: [encodePeerFrame(encodeAnswer(signed, proof))], outcome: null };
  }
}

/** The side that makes the proof. It is signed too, so that one side's proof cannot be replayed as the other's. */
type ProofRole = 'dialler' | 'acceptor';

/**
 * HMAC-SHA256 over the role and both hellos as sent, which contain nonces, ids and kind, so that a proof is valid for
 * one connection only. Empty without a secret.
 */
export function makeProof(
  secret: Uint8Array | null,
  role: ProofRole,
  hello: Uint8Array,
  answer: Uint8Array,
): Uint8Array {
  if (secret === null) return new Uint8Array(0);
  const lengths = new Uint8Array(8);
  const view = new DataView(lengths.buffer);
  view.setUint32(0, hello.length);
  view.setUint32(4, answer.length);
  const digest = createHmac('sha256', secret)
    .update(`lockstep-peer ${role}\n`)
    .update(lengths)
    .update(hello)
    .update(answer)
    .digest();
  return new Uint8Array(digest.buffer, digest.byteOffset, digest.byteLength);
}

/** Compares in constant time for proofs of the right length. */
function proofMatches(expected: Uint8Array, given: Uint8Array): boolean {
  return expected.length === given.length && timingSafeEqual(expected, given);
}
