import { join } from 'node:path';

import t from 'tap';

import { damageCertificate, makeAuthority, makeCertificate } from '@lockstep/platform/testing';

import { lockstep } from './lockstep.ts';

t.test('check-config reports damaged and untrusted certificates of cluster.tls', async (t) => {
  const [ours, theirs] = [await makeAuthority('ours'), await makeAuthority('theirs')];
  const { cert, key } = await makeCertificate(ours, { name: 'a' });
  const own = Buffer.from(cert).toString();
  const config = (chain: string, authorities: string): string =>
    `node: a\ncluster: { members: { a: "127.0.0.1:1" }, tls: { cert: ${chain}, key: a.key, ca: ${authorities} } }\n`;
  const directory = t.testdir({
    'a.crt': own,
    'a.key': Buffer.from(key).toString(),
    'chain.crt': `${own}\n${damageCertificate(ours.cert)}`,
    both: `${ours.cert}\n${damageCertificate(theirs.cert)}`,
    theirs: theirs.cert,
    ours: ours.cert,
    'chain.yaml': config('chain.crt', 'ours'),
    'authorities.yaml': config('a.crt', 'both'),
    'untrusted.yaml': config('a.crt', 'theirs'),
    'right.yaml': config('a.crt', 'ours'),
  });
  const check = (name: string): ReturnType<typeof lockstep> => lockstep(['check-config', join(directory, name)]);
  t.match(await check('right.yaml'), { code: 0, stderr: /^$/ });
  t.match(await check('chain.yaml'), {
    code: 2,
    stderr: /^lockstep: cluster\.tls\.cert: .*chain\.crt cannot be used: error:/,
  });
  t.match(await check('authorities.yaml'), {
    code: 2,
    stderr: /^lockstep: cluster\.tls\.ca: .*both is damaged: certificate 2 of 2 cannot be read/,
  });
  t.match(await check('untrusted.yaml'), {
    code: 0,
    stderr: /^warning: no authority in `cluster\.tls\.ca` .* has signed the certificate/,
  });
});

t.test('check-config names the root that a file of authorities lacks', async (t) => {
  const root = await makeAuthority('root');
  const issuing = await makeAuthority('issuing', root);
  const { cert, key } = await makeCertificate(issuing, { name: 'a' });
  const files = (ca: string): string => `{ cert: a.crt, key: a.key, ca: ${ca} }`;
  const directory = t.testdir({
    'a.crt': Buffer.from(cert).toString(),
    'a.key': Buffer.from(key).toString(),
    issuing: issuing.cert,
    both: `${issuing.cert}\n${root.cert}`,
    'members.yaml': `cluster: { tls: ${files('issuing')} }`,
    'clients.yaml': `listeners: [{ stomps: 1, clientCertificates: required, tls: ${files('issuing')} }]`,
    'whole.yaml': `cluster: { tls: ${files('both')} }`,
  });
  const check = (name: string): ReturnType<typeof lockstep> => lockstep(['check-config', join(directory, name)]);
  t.match(await check('members.yaml'), {
    code: 2,
    stderr: /`cluster\.tls\.ca` .* has 'CN=issuing', but lacks 'CN=root'/,
  });
  t.match(await check('clients.yaml'), { code: 0, stderr: /^warning: `listeners\.0\.tls\.ca` .* lacks 'CN=root'/ });
  t.match(await check('whole.yaml'), { code: 0, stderr: /^$/ });
});

t.test("check-config refuses a listener's own certificate where it cannot work", async (t) => {
  const tls = 'tls: { cert: a.crt, key: a.key }';
  const directory = t.testdir({
    plain: `listeners: [{ ws: 1, ${tls} }]`,
    clients: `tls: { cert: a, key: b, ca: c }\nlisteners: [{ wss: 1, clientCertificates: optional, ${tls} }]`,
    missing: `listeners: [{ wss: 1, ${tls} }]`,
  });
  const check = (name: string): ReturnType<typeof lockstep> => lockstep(['check-config', join(directory, name)]);
  t.match(await check('plain'), { code: 2, stderr: /listeners\.0\.tls.*is for stomps, wss and openwires only/ });
  t.match(await check('clients'), { code: 2, stderr: /needs listeners\.0\.tls\.ca/ });
  t.match(await check('missing'), { code: 2, stderr: /listeners\.0\.tls\.cert/ });
});

t.test('check-config refuses operatorsOnly at an anonymous port', async (t) => {
  const directory = t.testdir({ file: 'admin: { listen: 8161, operatorsOnly: true, anonymous: true }' });
  const checked = await lockstep(['check-config', join(directory, 'file')]);
  t.match(checked, { code: 2, stderr: /admin\.operatorsOnly.*needs logins/ });
});
