import type { Random } from '@lockstep/kernel';

/** Returns a random id: 128 bits in hexadecimal. */
export function makeClusterId(random: Random): string {
  return random.bytes(16).toHex();
}
