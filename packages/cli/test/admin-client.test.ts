import t from 'tap';

import { adminUrlOf } from '../src/admin-client.ts';

t.test('--admin accepts a URL or HOST:PORT', async (t) => {
  t.equal(adminUrlOf({ admin: '127.0.0.1:8162' }).origin, 'http://127.0.0.1:8162');
  t.equal(adminUrlOf({ admin: 'https://broker-a.example:8161/' }).origin, 'https://broker-a.example:8161');
});

t.test('--admin refuses a port without a host, which URLs read as an IPv4 address', async (t) => {
  for (const admin of ['8162', 'http://8162', 'https://8162/']) {
    t.throws(() => adminUrlOf({ admin }), { exitCode: 2, message: /has no host: write http:\/\/127\.0\.0\.1:8162 / });
  }
});
