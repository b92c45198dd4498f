/** Memory that a message uses besides its content. */
const overheadBytes = 200;

/** Estimates the bytes of memory that a message uses while the bridge holds it. `bytes`: its headers and body. */
export function messageSize({ bytes }: { readonly bytes: number }): number {
  return bytes + overheadBytes;
}
