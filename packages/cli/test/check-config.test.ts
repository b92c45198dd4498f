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
