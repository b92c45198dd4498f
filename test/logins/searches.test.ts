/** Filters, limits and pages of the searches that a node's process makes at Debian's slapd. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

import { until } from '../harness/until.ts';
import { basic, GuardedNode, permissions, prepareFolder } from './guarded-node.ts';
import { entry, Slapd, suffix, user } from './slapd.ts';

t.setTimeout(0);

const dnOf = (uid: string): string => `uid=${uid},${suffix}`;
const group = (cn: string, members: readonly string[], more: object = {}): string =>
  entry(`cn=${cn},${suffix}`, { objectClass: 'groupOfNames', cn, member: members.map(dnOf), ...more });
const offices = { one: 'Büro', two: 'BÃ¼ro', three: 'a*(b)\\c', four: 'Lager' };
const entries = [
  ...['ann', 'many', 'most', 'reader', 'unpaged'].map((uid) => user(uid, suffix)),
  user('clerk', suffix, { ou: 'Büro' }),
  user('unix', suffix, {
    objectClass: ['inetOrgPerson', 'posixAccount'],
    uidNumber: '7',
    gidNumber: '8',
    homeDirectory: '/home/unix',
  }),
  ...Object.entries(offices).map(([cn, ou]) => group(cn, ['ann'], { ou, [`description;lang-${cn}`]: 'text' })),
  ...Array.from({ length: 160 }, (_, i) => group(`filler${i}`, i < 120 ? ['many', 'most'] : ['most'])),
  group('ops', ['many', 'most', 'clerk']),
  entry(`cn=Staff,${suffix}`, { objectClass: 'posixGroup', cn: 'Staff', gidNumber: '8' }),
];

const { folder, tls } = await prepareFolder(t);
const slapd = await Slapd.start(join(folder, 'slapd'), tls, entries, [
  `limits dn.exact="${dnOf('reader')}" size=100 size.pr=100 size.prtotal=150`,
  `limits dn.exact="${dnOf('unpaged')}" size.prtotal=disabled`,
]);
t.teardown(() => slapd.kill());
const searchAs = (uid: string): object => ({ bindDn: dnOf(uid), passcode: `${uid}-secret` });
const ldap = { servers: [slapd.url], ...searchAs('reader'), userBase: suffix, groupBase: suffix, timeout: '10m' };
const broker = await GuardedNode.start(t, { ldap });
const identify = (uid: string): Promise<unknown> => broker.identify(basic(uid, `${uid}-secret`));
const hasFailed = (server: string): boolean => broker.log.includes(`"server":"${server}"`);

t.test('a filter finds what ldapsearch finds', async (t) => {
  const names = Object.keys(offices);
  const rules = names.map((name) => ({ match: `/queue/${name}`, read: [name] }));
  for (const filter of [
    '(&(objectClass=groupOfNames) (ou=*))',
    '(| (cn=one)\n\t(cn=four) )',
    '( ! (cn=one))',
    '(!(ou=B\\c3\\bcro))',
    '(ou=Büro)',
    '(ou=*\\C3\\BC*)',
    '(ou=a\\2a\\28b\\29\\5cc)',
    '(cn=t*r*e)',
    '(ou~=Lager)',
    '(createTimestamp>=20200101000000Z)',
    '(createTimestamp<=20200101000000Z)',
    '(ou:caseExactMatch:=B\\c3\\bcro)',
    '(!(:dn:2.5.13.2:=two))',
    '(dc:dn:=example)',
    '(description;lang-two=text)',
    '(2.5.4.3=three)',
    '(!(unknown=x))',
    '(|(&)(cn=one))',
    `(|(cn=${'x'.repeat(300)})(cn=two))`,
  ]) {
    const groupFilter = `(&(member={dn})${filter})`;
    await broker.configure({ ldap: { ...ldap, groupFilter }, permissions: [...rules, ...permissions] });
    const found: string[] = [];
    for (const name of names) {
      const url = `${broker.adminUrl}/api/v1/session/actions?destination=/queue/${name}`;
      const response = await fetch(url, { headers: { authorization: basic('ann', 'ann-secret') } });
      if (((await response.json()) as string[]).includes('read')) found.push(name);
    }
    t.same(found, slapd.search(suffix, groupFilter.replace('{dn}', dnOf('ann')), 'cn'), filter.slice(0, 60));
  }
});

t.test('a filter with escaped bytes excludes its users', async (t) => {
  await broker.configure({ ldap: { ...ldap, userFilter: '(&(objectClass=person) (!(ou=B\\c3\\bcro)))\n' } });
  t.same(await identify('ann'), ['ann', false]);
  t.same(await identify('clerk'), [null, false]);
});

t.test('all groups arrive from a server with small pages, or without pages', async (t) => {
  for (const uid of ['reader', 'unpaged']) {
    await broker.configure({ ldap: { ...ldap, ...searchAs(uid) } });
    t.same(await identify('many'), ['many', true], uid);
  }
});

/**
 * Starts a proxy of slapd that hides the groups `filler…`, as a server does that checks rights after it cuts a page, or
 * that closes the connection at the first of them.
 */
async function startProxy(t: Test, fault: 'hides' | 'closes'): Promise<string> {
  const proxy = createServer((client) => {
    const server = connect(Number(new URL(slapd.url).port), '127.0.0.1');
    let rest = Buffer.alloc(0);
    client.on('error', () => {}).pipe(server);
    server.on('error', () => {}).on('close', () => client.destroy());
    server.on('data', (data: Buffer) => {
      for (rest = Buffer.concat([rest, data]); rest.length >= 6;) {
        const lengthBytes = rest[1]! < 0x80 ? 0 : rest[1]! & 0x7f;
        const end = 2 + lengthBytes + rest.readUIntBE(lengthBytes === 0 ? 1 : 2, lengthBytes || 1);
        if (rest.length < end) return;
        if (!rest.subarray(0, end).includes('cn=filler')) client.write(rest.subarray(0, end));
        else if (fault === 'closes') server.destroy();
        rest = rest.subarray(end);
      }
    });
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void proxy.close());
  return `ldap://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}

t.test('a search continues after an empty page', async (t) => {
  await broker.configure({ ldap: { ...ldap, servers: [await startProxy(t, 'hides')] } });
  t.same(await identify('many'), ['many', true]);
});

t.test('a search for groups that breaks off is not an outage', async (t) => {
  const server = await startProxy(t, 'closes');
  await broker.configure({ ldap: { ...ldap, servers: [server] } });
  t.match(await broker.tryLogin('many', 'many-secret'), "has not returned the user's groups: try again later");
  t.same(await identify('ann'), ['ann', false]);
  t.equal(hasFailed(server), false);
});

t.test('a user with more groups than the size limit is refused alone, with the cause', async (t) => {
  await broker.configure({ ldap: { ...ldap, cache: 0 } });
  const logins = ['most', 'ann', 'ann', 'ann', 'ann', 'ann', 'ann'];
  const [most, ...others] = await Promise.all(logins.map((uid) => broker.tryLogin(uid, `${uid}-secret`)));
  t.match(most, "the user's groups exceed a limit of the directory");
  t.same([...new Set(others)], ['CONNECTED']);
  await until('the cause in the log', () => /"login":"most".*SizeLimitExceeded/.test(broker.log));
  t.equal(hasFailed(slapd.url), false);
});

t.test('a search that fails for all users raises the alarm without a login', async (t) => {
  await broker.configure({ ldap: { servers: ldap.servers, userBase: `ou=none,${suffix}`, timeout: '10m' } });
  const alarm = await until('the alarm', async () => (await broker.alarms('directory-down'))[0] ?? null);
  t.match(alarm.reason, 'the search in `userBase` is answered with NoSuchObject');
});

t.test('the primary group counts, and the log names a group that `permissions` spell in another case', async (t) => {
  const rulesFor = (name: string): object[] => [{ match: '>', read: [name], write: [name], admin: [name] }];
  await broker.configure({ ldap, permissions: rulesFor('Staff') });
  t.same(await identify('unix'), ['unix', true]);
  const groupFilter = '(&(cn=o*)(memberUid={name}))';
  await broker.configure({ ldap: { ...ldap, groupFilter }, permissions: rulesFor('Staff') });
  t.same(await identify('unix'), ['unix', false], 'unless the filter excludes it');
  await broker.configure({ ldap, permissions: rulesFor('staff') });
  t.same(await identify('unix'), ['unix', false]);
  await until('the line', () => broker.log.includes("group staff, which differs in case from the user's group Staff"));
});
