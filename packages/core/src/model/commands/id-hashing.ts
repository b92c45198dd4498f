import type { ByteReader } from '@lockstep/kernel';

import type { ByteWriter } from './byte-writer.ts';

/**
 * How long a broker with default settings recognises a repeated SEND at any rate: a minute, and a margin for the way of
 * the repetition into the log.
 */
export const repetitionWindowMs = 63_000;

/** How the replicas keep `DisplacedIds`. The values are the master's. */
export interface IdHashing {
  /** The key of the hashes. Clients never see it. */
  readonly secret: string;
  /** The hashes are kept for this much less than `DuplicateLimits.ageMs`. */
  readonly earlierByMs: number;
  /** The number of hashes for which there is memory. Producers wait, so that there are no more. */
  readonly countMax: number;
}

/** Writes nothing for null. */
export function writeIdHashing(out: ByteWriter, hashing: IdHashing | null): void {
  if (hashing === null) return;
  out.text(hashing.secret);
  out.number(hashing.earlierByMs);
  out.number(hashing.countMax);
}

/** Reads the rest of the input. */
export function readIdHashing(input: ByteReader): IdHashing | null {
  if (input.at === input.end) return null;
  return { secret: input.text(), earlierByMs: input.number(), countMax: input.number() };
}
