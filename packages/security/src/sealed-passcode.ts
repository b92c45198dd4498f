import { createCipheriv, createDecipheriv, generateKeySync, randomBytes } from 'node:crypto';
import type { KeyObject } from 'node:crypto';

const cipher = 'aes-256-ctr';
const ivBytes = 16;
/** The bytes of a `KeyObject` are outside the JavaScript heap. */
let key: KeyObject | undefined;

/** A passcode that is encrypted with a key of the process, so that neither a log nor a heap snapshot can show it. */
export class SealedPasscode {
  readonly #sealed: string;

  constructor(passcode: string) {
    key ??= generateKeySync('aes', { length: 256 });
    const iv = randomBytes(ivBytes);
    this.#sealed = Buffer.concat([iv, createCipheriv(cipher, key, iv).update(passcode)]).toString('base64');
  }

  open(): string {
    const bytes = Buffer.from(this.#sealed, 'base64');
    return createDecipheriv(cipher, key!, bytes.subarray(0, ivBytes)).update(bytes.subarray(ivBytes)).toString();
  }
}
