import { createHash } from 'node:crypto';

import t from 'tap';

import { hashPassword, ScryptHasher } from '../src/scrypt-hasher.ts';
import { parsePasswordHash } from '../src/password-hash.ts';
import type { PasswordHash } from '../src/password-hash.ts';

function matches(password: string, hash: PasswordHash): Promise<boolean> {
  return new Promise((resolve) => new ScryptHasher().matches(password, hash, resolve));
}

t.test('a hash matches its password and no other', async (t) => {
  const hash = parsePasswordHash(await hashPassword('sécret'))!;
  t.ok(await matches('sécret', hash));
  t.notOk(await matches('secret', hash));
  t.notOk(await matches('', hash));
  t.not(await hashPassword('sécret'), await hashPassword('sécret'), 'each hash has its own salt');
});

t.test('the test vector of RFC 7914, §12, matches its password', async (t) => {
  const hash = parsePasswordHash(
    `scrypt$ln=14,r=8,p=1$${Buffer.from('SodiumChloride').toString('base64').replace(/=+$/, '')}$${Buffer.from(
      '7023bdcb3afd7348461c06cd81fd38ebfda8fbba904f8e3ea9b543f6545da1f2d5432955613f0fcf62d49705242a9af9e61e85dc0d651e40dfcf017b45575887',
      'hex',
    )
      .toString('base64')
      .replace(/=+$/, '')}`,
  )!;
  t.ok(await matches('pleaseletmein', hash));
});

t.test('a hash of RabbitMQ matches its password and no other', async (t) => {
  const rabbit = (digest: string, password: string): string => {
    const salt = Buffer.from('908dc60a', 'hex');
    const hash = Buffer.concat([salt, createHash(digest).update(salt).update(password).digest()]);
    return `rabbit_password_hashing_${digest}$${hash.toString('base64')}`;
  };
  // The example in RabbitMQ's guide to passwords.
  t.equal(
    rabbit('sha256', 'test12'),
    'rabbit_password_hashing_sha256$kI3GCqW5JLMJa4iX1lo7X4D6XbYqlLgxIs30+P6tENUV2POR',
  );
  for (const digest of ['sha256', 'sha512', 'md5']) {
    const hash = parsePasswordHash(rabbit(digest, 'sécret'))!;
    t.ok(await matches('sécret', hash), digest);
    t.notOk(await matches('secret', hash), digest);
  }
  t.notOk(await matches('', parsePasswordHash(rabbit('sha256', ''))!), 'RabbitMQ refuses an empty password');
  t.equal(parsePasswordHash(rabbit('sha256', 'a').replace('sha256', 'sha512')), undefined, 'a hash of another length');
  t.equal(parsePasswordHash('rabbit_password_hashing_sha256$'), undefined);
});

t.test('a fingerprint depends on the login, the password and the hasher', (t) => {
  const [one, other] = [new ScryptHasher(), new ScryptHasher()];
  t.equal(one.fingerprint('a', 'b'), one.fingerprint('a', 'b'));
  t.not(one.fingerprint('a', 'b'), one.fingerprint('ab', ''));
  t.not(one.fingerprint('a', 'b'), other.fingerprint('a', 'b'));
  t.end();
});
