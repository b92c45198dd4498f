import { encodeText } from '@lockstep/kernel';

/** The 32-bit words of a hash. */
export const hashWords = 4;

const blockBytes = 16;
const rounds = 12;

/**
 * Hashes a duplicate id with its destination to 128 bits. The hashes are in snapshots, so the function must never
 * change.
 *
 * Clients choose the ids, and must not be able to choose one with the hash of another client's id. So the hash has a
 * secret key, and is built like the message authentication code Chaskey: each block of 16 bytes is added to the state,
 * which is then permuted. Destination and id each begin with their length, so that no input is a prefix of another. A
 * call into `node:crypto` would take ten times as long.
 */
export class IdHasher {
  readonly #key = new Int32Array(hashWords);
  readonly #state = new Int32Array(hashWords);
  /** The last destination, and the state behind it. Consecutive ids mostly have the same one. */
  #destination: string | null = null;
  readonly #afterDestination = new Int32Array(hashWords);

  constructor(secret: string) {
    const bytes = encodeText(secret);
    absorb(this.#key, bytes, 0, bytes.length);
  }

  /** The id is a range of `bytes`. The result is valid until the next call. */
  hash(destination: string, bytes: Uint8Array, from: number, length: number): Int32Array {
    const state = this.#state;
    if (destination !== this.#destination) {
      const name = encodeText(destination);
      this.#destination = destination;
      this.#afterDestination.set(this.#key);
      absorb(this.#afterDestination, name, 0, name.length);
    }
    for (let i = 0; i < hashWords; i++) state[i] = this.#afterDestination[i]!;
    absorb(state, bytes, from, length);
    for (let i = 0; i < hashWords; i++) state[i]! ^= this.#key[i]!;
    return state;
  }
}

/** Adds the length in four bytes, then the bytes, and then zeros up to the end of a block. */
function absorb(state: Int32Array, bytes: Uint8Array, from: number, length: number): void {
  const end = from + length;
  let a = state[0]!;
  let b = state[1]!;
  let c = state[2]!;
  let d = state[3]!;
  for (let at = from - 4; at < end; at += blockBytes) {
    a ^= at < from ? length : wordAt(bytes, at, end);
    b ^= wordAt(bytes, at + 4, end);
    c ^= wordAt(bytes, at + 8, end);
    d ^= wordAt(bytes, at + 12, end);
    for (let round = 0; round < rounds; round++) {
      a = (a + b) | 0;
      b = rotate(b, 5) ^ a;
      a = rotate(a, 16);
      c = (c + d) | 0;
      d = rotate(d, 8) ^ c;
      a = (a + d) | 0;
      d = rotate(d, 13) ^ a;
      c = (c + b) | 0;
      b = rotate(b, 7) ^ c;
      c = rotate(c, 16);
    }
  }
  state[0] = a;
  state[1] = b;
  state[2] = c;
  state[3] = d;
}

/** Reads four bytes, the lowest first. Those from `end` on count as 0. */
function wordAt(bytes: Uint8Array, at: number, end: number): number {
  if (at + 4 <= end) return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
  let word = 0;
  for (let i = at; i < end; i++) word |= bytes[i]! << (8 * (i - at));
  return word;
}

function rotate(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}
