import { randomBytes, randomFillSync } from 'node:crypto';

import type { Random } from '@lockstep/kernel';

const poolWords = 1024;

/** Random numbers from the system's cryptographic generator, fetched in batches because single calls are expensive. */
export class NodeRandom implements Random {
  readonly #pool = new Uint32Array(poolWords);
  #next = poolWords;

  fraction(): number {
    if (this.#next + 2 > poolWords) {
      randomFillSync(this.#pool);
      this.#next = 0;
    }
    const high = (this.#pool[this.#next++] as number) >>> 5;
    const low = (this.#pool[this.#next++] as number) >>> 6;
    return (high * 0x4000000 + low) / 0x20000000000000;
  }

  below(bound: number): number {
    return Math.floor(this.fraction() * bound);
  }

  bytes(length: number): Uint8Array {
    return randomBytes(length);
  }

  fork(): Random {
    return this;
  }
}
