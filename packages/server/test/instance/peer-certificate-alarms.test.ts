import t from 'tap';

import { NodeClock } from '@lockstep/platform';
import { makeAuthority, makeCertificate } from '@lockstep/platform/testing';

import type { CertificateFile } from '../../src/instance/certificate-alarms.ts';
import { processAlarms } from '../../src/instance/process-alarms.ts';

t.test('an alarm reports that the own authorities have not signed the certificate for other members', async (t) => {
  const [ours, theirs] = [await makeAuthority('ours'), await makeAuthority('theirs')];
  // Has the name of another authority, but not its key.
  const impostor = await makeAuthority('ours');
  const intermediate = await makeAuthority('between', theirs);
  const { cert } = await makeCertificate(ours, { name: 'a' });
  const { cert: below } = await makeCertificate(intermediate, { name: 'a' });
  const clock = new NodeClock();
  const noSlots = { alarms: () => [] };
  const codesWith = (chain: readonly string[], authorities: readonly string[]): readonly string[] => {
    const file = (about: string, texts: readonly string[]): CertificateFile => {
      return { about, path: '/etc/x', pem: Buffer.from(texts.join('\n')), areAuthorities: about.endsWith('.ca') };
    };
    const certificates = [file('cluster.tls', chain), file('cluster.tls.ca', authorities)];
    const checks = processAlarms(
      { findRefusal: () => null },
      { certificates, refusal: null, gaps: [] },
      clock,
      noSlots,
      {
        takeLongestMs: () => 0,
      },
    );
    const codes = checks.flatMap((check) => check()).map(({ code }) => code);
    // The certificates expire soon, which is another alarm.
    return codes.filter((code) => code !== 'certificate-ends');
  };
  const own = Buffer.from(cert).toString();
  t.same(codesWith([own], [ours.cert]), []);
  t.same(codesWith([own], [theirs.cert, ours.cert]), [], 'one of several');
  t.same(codesWith([own], [theirs.cert]), ['certificate-untrusted']);
  t.same(codesWith([own], [impostor.cert]), ['certificate-untrusted']);
  t.same(codesWith([own, ours.cert], [theirs.cert]), ['certificate-untrusted'], 'an untrusted chain');
  t.same(codesWith([own, ours.cert], [ours.cert]), []);
  const { cert: ofServer } = await makeCertificate(ours, { name: 'a', usage: 'serverAuth' });
  t.same(codesWith([Buffer.from(ofServer).toString()], [ours.cert]), ['certificate-untrusted']);
  const belowText = Buffer.from(below).toString();
  t.same(codesWith([belowText, intermediate.cert], [theirs.cert]), [], 'through an intermediate certificate');
  t.same(codesWith([belowText], [theirs.cert]), ['certificate-untrusted'], 'the intermediate certificate is missing');
  t.same(codesWith([belowText], [intermediate.cert, theirs.cert]), [], 'the authorities have the whole chain');
  t.same(codesWith([belowText], [intermediate.cert]), ['certificate-untrusted'], 'the root is missing');
  t.same(codesWith([belowText], [intermediate.cert, ours.cert]), ['certificate-untrusted'], 'another root');
});
