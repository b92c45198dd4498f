/** A password hash in one of the formats of the configuration. */
export type PasswordHash = ScryptHash | RabbitMqHash | ArtemisHash;

/**
 * `scrypt$ln=14,r=8,p=1$SALT$HASH`, with salt and hash in base64 without padding. The cost of scrypt is 2^ln (RFC 7914).
 */
export interface ScryptHash {
  readonly logCost: number;
  readonly blockSize: number;
  readonly parallel: number;
  readonly salt: Uint8Array;
  readonly hash: Uint8Array;
}

/**
 * `rabbit_password_hashing_sha256$HASH`: `hashing_algorithm` and `password_hash` of a user in RabbitMQ's definitions.
 * HASH is the salt and then the digest of salt and password, in base64.
 */
interface RabbitMqHash {
  readonly digest: string;
  readonly salt: Uint8Array;
  readonly hash: Uint8Array;
}

/** `artemis_pbkdf2$ITERATIONS:SALT:HASH`: what Artemis writes within `ENC(…)`. It is PBKDF2 with SHA-1, in hexadecimal. */
interface ArtemisHash {
  readonly iterations: number;
  readonly salt: Uint8Array;
  readonly hash: Uint8Array;
}

/** Parameters of new hashes: each guess costs 16 MiB of memory and about 50 ms of CPU time. */
export const PASSWORD_COST = { logCost: 14, blockSize: 8, parallel: 1 } as const;
export const saltBytes = 16;
export const hashBytes = 32;

/** Limits of the parameters. With larger ones, any client that logs in could exhaust the memory or CPU of the node. */
const memoryBytesMax = 128 * 1024 * 1024;
const parallelMax = 16;

const HASH_FORMAT = /^scrypt\$ln=(\d{1,2}),r=(\d{1,2}),p=(\d{1,2})\$([A-Za-z0-9+/]{11,86})\$([A-Za-z0-9+/]{22,86})$/;

const RABBITMQ_PREFIX = 'rabbit_password_hashing_';
const RABBITMQ_FORMAT = /^rabbit_password_hashing_(sha256|sha512|md5)\$([A-Za-z0-9+/]{27,91})={0,2}$/;
const rabbitmqSaltBytes = 4;
const DIGEST_BYTES: Readonly<Record<string, number>> = { sha256: 32, sha512: 64, md5: 16 };

export const ARTEMIS_HASH_PREFIX = 'artemis_pbkdf2$';
const ARTEMIS_FORMAT = /^([1-9]\d{0,4}):((?:[\da-f]{2}){8,64}):((?:[\da-f]{2}){16,64})$/i;

export function isArtemisHash(password: string): boolean {
  return password.startsWith(ARTEMIS_HASH_PREFIX);
}

function parseArtemisHash(text: string): ArtemisHash | undefined {
  const [, iterations, salt = '', hash = ''] = ARTEMIS_FORMAT.exec(text.slice(ARTEMIS_HASH_PREFIX.length)) ?? [];
  if (iterations === undefined) return undefined;
  return { iterations: Number(iterations), salt: Buffer.from(salt, 'hex'), hash: Buffer.from(hash, 'hex') };
}

/** Whether the hash comes from RabbitMQ. Such a hash is fast to compute, so a stolen one reveals a weak password. */
export function isRabbitMqHash(password: string | null | undefined): boolean {
  return password?.startsWith(RABBITMQ_PREFIX) === true;
}

function parseRabbitMqHash(text: string): RabbitMqHash | undefined {
  const [, digest = '', encoded = ''] = RABBITMQ_FORMAT.exec(text) ?? [];
  const bytes = Buffer.from(encoded, 'base64');
  if (bytes.length - rabbitmqSaltBytes !== DIGEST_BYTES[digest]) return undefined;
  return { digest, salt: bytes.subarray(0, rabbitmqSaltBytes), hash: bytes.subarray(rabbitmqSaltBytes) };
}

/** Returns undefined if the text is not a valid hash. */
export function parsePasswordHash(text: string): PasswordHash | undefined {
  if (isRabbitMqHash(text)) return parseRabbitMqHash(text);
  if (isArtemisHash(text)) return parseArtemisHash(text);
  const match = HASH_FORMAT.exec(text);
  if (match === null) return undefined;
  const [logCost, blockSize, parallel] = [Number(match[1]), Number(match[2]), Number(match[3])];
  if (logCost < 10 || blockSize < 1 || parallel < 1 || parallel > parallelMax) return undefined;
  if (128 * 2 ** logCost * blockSize > memoryBytesMax) return undefined;
  return {
    logCost,
    blockSize,
    parallel,
    salt: Buffer.from(match[4]!, 'base64'),
    hash: Buffer.from(match[5]!, 'base64'),
  };
}

export function formatPasswordHash({ logCost, blockSize, parallel, salt, hash }: ScryptHash): string {
  const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64').replace(/=+$/, '');
  return `scrypt$ln=${logCost},r=${blockSize},p=${parallel}$${text(salt)}$${text(hash)}`;
}
