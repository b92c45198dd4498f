import { createHash, createHmac, pbkdf2, randomBytes, scrypt, timingSafeEqual } from 'node:crypto';

import { formatPasswordHash, hashBytes, parsePasswordHash, PASSWORD_COST, saltBytes } from './password-hash.ts';
import type { PasswordHash, ScryptHash } from './password-hash.ts';
import type { PasswordHasher } from './password-queue.ts';

type Derived = (error: Error | null, key: Buffer) => void;

function derive(password: string, parameters: Omit<ScryptHash, 'hash'>, length: number, done: Derived): void {
  const { logCost, blockSize, parallel, salt } = parameters;
  const cost = 2 ** logCost;
  scrypt(password, salt, length, { N: cost, r: blockSize, p: parallel, maxmem: 2 * 128 * cost * blockSize }, done);
}

function hasDigest(password: string, digest: string, salt: Uint8Array, expected: Uint8Array): boolean {
  try {
    return timingSafeEqual(createHash(digest).update(salt).update(password).digest(), expected);
  } catch {
    // OpenSSL has no MD5 in FIPS mode.
    return false;
  }
}

/** Computes scrypt hashes on a worker thread. */
export class ScryptHasher implements PasswordHasher {
  readonly #key = randomBytes(32);

  matches(password: string, hash: PasswordHash, done: (matches: boolean) => void): void {
    // For a hash in another broker's format, a scrypt hash is computed too and discarded. A guess is then as slow as
    // for other users, and for users that do not exist.
    const doneLater = (matches: boolean): void =>
      derive(password, { ...PASSWORD_COST, salt: hash.salt }, hashBytes, () => done(matches));
    // RabbitMQ refuses an empty password, whatever the hash is.
    if ('digest' in hash) return doneLater(password !== '' && hasDigest(password, hash.digest, hash.salt, hash.hash));
    if ('iterations' in hash) {
      return pbkdf2(password, hash.salt, hash.iterations, hash.hash.length, 'sha1', (error, key) =>
        doneLater(error === null && timingSafeEqual(key, hash.hash)),
      );
    }
    // If the hash cannot be computed, the password does not match.
    derive(password, hash, hash.hash.length, (error, key) => done(error === null && timingSafeEqual(key, hash.hash)));
  }

  fingerprint(login: string, password: string): string {
    return createHmac('sha256', this.#key)
      .update(JSON.stringify([login, password]))
      .digest('base64');
  }
}

/**
 * Returns the hash to store when a user's password is set. If the user's `current` hash already matches the password,
 * it is kept, because a new hash disconnects the user's clients. A hash in another broker's format is weak, and is
 * always replaced.
 */
export async function hashUnlessSame(password: string, current: unknown): Promise<string> {
  if (typeof current !== 'string') return hashPassword(password);
  const hash = parsePasswordHash(current);
  if (hash === undefined || !('logCost' in hash)) return hashPassword(password);
  const isSame = await new Promise<boolean>((resolve) => new ScryptHasher().matches(password, hash, resolve));
  return isSame ? current : hashPassword(password);
}

/** Hashes a password for the configuration, with a new salt. */
export function hashPassword(password: string): Promise<string> {
  const parameters = { ...PASSWORD_COST, salt: randomBytes(saltBytes) };
  return new Promise((resolve, reject) => {
    derive(password, parameters, hashBytes, (error, hash) => {
      if (error === null) resolve(formatPasswordHash({ ...parameters, hash }));
      else reject(error);
    });
  });
}
