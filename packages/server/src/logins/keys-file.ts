import { createPublicKey } from 'node:crypto';

import type { JSONWebKeySet, JWK } from 'jose';

/** The contents of `oidc.keysFile`. */
export interface KeysFile {
  readonly keys: JWK[];
  /** Keys in PEM have no ids. */
  readonly isPem: boolean;
}

/** @throws Error that never quotes the file, because a wrong path may lead to a file with secrets. */
export function parseKeysFile(text: string, path: string): KeysFile {
  const blocks = text.match(/-----BEGIN ((?:RSA )?PUBLIC KEY|CERTIFICATE)-----[^-]+-----END \1-----/g);
  try {
    if (blocks !== null)
      return { keys: blocks.map((block) => createPublicKey(block).export({ format: 'jwk' }) as JWK), isPem: true };
    const { keys } = JSON.parse(text.trim()) as JSONWebKeySet;
    if (keys.length > 0 && keys.every(({ kty, d }) => kty !== undefined && d === undefined))
      return { keys, isPem: false };
  } catch {
    // The error below covers this case.
  }
  throw new Error(`${path} must contain public keys: a JWKS, or PUBLIC KEY or CERTIFICATE in PEM`);
}
