import { join } from 'node:path';

import t from 'tap';

import { readPem } from '../../src/instance/certificates.ts';

t.test('a private key in place of the path of its file is refused without being shown', async (t) => {
  const key = '-----BEGIN PRIVATE KEY-----\nMyPlain1';
  const files = { cert: join(import.meta.dirname, 'host.crt'), key, ca: null };
  t.throws(() => readPem('tls', files), { message: /^tls\.key: must be the path of the key file/ });
});
