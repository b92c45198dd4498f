import t from 'tap';

import { digestUsers } from '../src/digest-users.ts';
import type { SecuritySettings } from '../src/security-settings.ts';

type Settings = Omit<SecuritySettings, 'hosts'>;

const ann = { name: 'ann', password: 'scrypt$1', groups: ['ops', 'shop'], link: false };
const bob = { name: 'bob', password: null, groups: [], link: false };
const narrow = { match: '/queue/a', read: ['ops', 'shop'], write: [], create: null, admin: [] };
const wide = { ...narrow, match: '>' };
const settings: Settings = { users: [ann, bob], permissions: [narrow, wide] };

t.test('equal users and permissions have one digest, in whatever order they are listed', (t) => {
  const reordered = { ...ann, groups: ['shop', 'ops'] };
  const same = { users: [bob, reordered], permissions: [{ ...narrow, read: ['shop', 'ops'] }, wide] };
  t.equal(digestUsers(same), digestUsers(settings));
  t.equal(digestUsers({ ...settings, users: [] }), null);
  t.end();
});

t.test('each difference that can refuse a client changes the digest', (t) => {
  const others: Settings[] = [
    { ...settings, users: [ann] },
    { ...settings, users: [{ ...ann, password: 'scrypt$2' }, bob] },
    { ...settings, users: [{ ...ann, groups: ['ops'] }, bob] },
    { ...settings, users: [{ ...ann, link: true }, bob] },
    { ...settings, permissions: null },
    { ...settings, permissions: [wide, narrow] },
    { ...settings, permissions: [{ ...narrow, create: [] }, wide] },
  ];
  t.equal(new Set([settings, ...others].map(digestUsers)).size, others.length + 1);
  t.end();
});

t.test('passwords that each node hashes itself have another hash everywhere, and are not compared', (t) => {
  const on = (password: string): Settings => ({ ...settings, users: [{ ...ann, password, isHashedHere: true }] });
  t.equal(digestUsers(on('scrypt$1')), digestUsers(on('scrypt$2')));
  t.end();
});
