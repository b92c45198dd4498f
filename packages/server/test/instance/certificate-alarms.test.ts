import type { Clock } from '@lockstep/kernel';
import { damageCertificate, makeAuthority, makeCertificate } from '@lockstep/platform/testing';
import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { certificateAlarms } from '../../src/instance/certificate-alarms.ts';
import type { CertificateFile } from '../../src/instance/certificate-alarms.ts';

const dayMs = 86_400_000;

t.test('an alarm reports a certificate file before it expires, with its path and the date', async (t) => {
  const authority = await makeAuthority('ours');
  // One is valid for 30 days, and one has expired.
  const { cert: valid } = await makeCertificate(authority, { name: 'a' });
  const { cert: expired } = await makeCertificate(authority, { name: 'a', expired: true });
  const file = (pem: Uint8Array, areAuthorities = false): CertificateFile => {
    return { about: 'cluster.tls', path: '/etc/a.crt', pem, areAuthorities };
  };
  const { clock } = new SimWorld(1).host('a').start();
  const at = (days: number): typeof clock =>
    Object.create(clock, { wallMs: { value: () => Date.now() + days * dayMs } }) as typeof clock;
  const date = (days: number): string => new Date(Date.now() + days * dayMs).toISOString().slice(0, 10);

  t.same(certificateAlarms([file(valid)], at(-1)), []);
  t.match(certificateAlarms([file(valid)], at(20.5)), [
    {
      code: 'certificate-ends',
      severity: 'warning',
      about: 'cluster.tls',
      reason: `the certificate of \`cluster.tls\` (/etc/a.crt) expires on ${date(30)}, in 9 days`,
    },
  ]);
  t.match(certificateAlarms([file(valid)], at(29.5)), [{ severity: 'critical' }]);
  t.match(certificateAlarms([file(expired)], at(0)), [
    {
      reason: `the certificate of \`cluster.tls\` (/etc/a.crt) expired on ${date(-1)}: clients and nodes that verify it can't connect`,
    },
  ]);
  const both = Buffer.concat([valid, Buffer.from('\n'), expired]);
  t.equal(certificateAlarms([file(both)], at(-1)).length, 1, 'a chain expires with its first certificate');
  t.equal(
    certificateAlarms([file(both, true)], at(-1)).length,
    0,
    'an expired authority beside a valid one causes no alarm',
  );
});

t.test('a certificate with a short life raises its alarms later', async (t) => {
  const authority = await makeAuthority('ours');
  for (const [days, warningDay, criticalDay] of [
    [1, 0.75, 0.9],
    [30, 22.5, 28],
    [365, 335, 363],
  ] as const) {
    const { cert: pem } = await makeCertificate(authority, { name: 'a', days });
    const file = { about: 'tls', path: '/etc/a.crt', pem, areAuthorities: false };
    const severityAt = (day: number): string =>
      certificateAlarms([file], { wallMs: () => Date.now() + day * dayMs } as Clock)[0]?.severity ?? 'none';
    const times = [0, warningDay - 0.02, warningDay + 0.02, criticalDay - 0.02, criticalDay + 0.02];
    t.same(times.map(severityAt), ['none', 'none', 'warning', 'warning', 'critical'], `${days} days`);
  }
});

t.test('an alarm reports a file with a damaged certificate or none', async (t) => {
  const [ours, theirs] = [await makeAuthority('ours'), await makeAuthority('theirs')];
  const { clock } = new SimWorld(1).host('a').start();
  const reasonOf = (text: string): string | undefined => {
    const file = { about: 'tls.ca', path: '/etc/ca.crt', pem: Buffer.from(text), areAuthorities: true };
    return certificateAlarms([file], clock)[0]?.reason;
  };
  const damaged = 'the file of `tls.ca` (/etc/ca.crt) is damaged: certificate 2 of 2 cannot be read';
  t.equal(reasonOf(`${ours.cert}\n${damageCertificate(theirs.cert)}`), damaged);
  t.equal(reasonOf(`${ours.cert}\n${theirs.cert.slice(0, -100)}`), damaged, 'an incomplete file');
  t.match(reasonOf(ours.key), /\(\/etc\/ca\.crt\) contains no certificate/);
});
