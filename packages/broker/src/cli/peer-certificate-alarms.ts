import { X509Certificate } from 'node:crypto';

import type { AlarmCondition } from '@lockstep/node';
import { findDamage } from './certificate-alarms.ts';
import type { CertificateFile } from './certificate-alarms.ts';
import { readCertificateBlocks } from './certificate-blocks.ts';

/**
 * Returns an alarm if the authorities in `cluster.tls.ca` have not signed this node's own certificate. Connections
 * outlive a reload, so without it the mistake would show only when they break.
 */
export function peerCertificateAlarms(files: readonly CertificateFile[]): readonly AlarmCondition[] {
  const certificate = files.find(({ about }) => about === 'cluster.tls');
  const authorities = files.find(({ about }) => about === 'cluster.tls.ca');
  if (certificate === undefined || authorities === undefined) return [];
  if (findDamage(certificate) !== null || findDamage(authorities) !== null) return [];
  if (isSignedBy(certificate.pem, authorities.pem)) return [];
  return [
    {
      code: 'certificate-untrusted',
      severity: 'critical',
      about: certificate.about,
      reason: `no authority in \`cluster.tls.ca\` (${authorities.path}) has signed the certificate of \`cluster.tls\` (${certificate.path}): members with the same authorities refuse new connections with this node`,
      remedy:
        'add the authority that signed the certificate to `cluster.tls.ca` of all members, then send SIGHUP to them',
    },
  ];
}

/**
 * Whether one of the authorities has signed the first certificate of `chain`, directly or through the other
 * certificates of `chain`. Ignores expiry. All certificates must be intact.
 */
function isSignedBy(chain: Uint8Array, authorities: Uint8Array): boolean {
  const [first, ...intermediates] = parse(chain);
  const trusted = parse(authorities);
  let certificate = first;
  // A chain cannot be longer than its file, so a loop in it ends.
  for (let step = 0; certificate !== undefined && step <= intermediates.length; step += 1) {
    const signed = certificate;
    const hasSigned = (issuer: X509Certificate): boolean =>
      signed.checkIssued(issuer) && signed.verify(issuer.publicKey);
    if (trusted.some((authority) => authority.raw.equals(signed.raw) || hasSigned(authority))) return true;
    certificate = intermediates.find(hasSigned);
  }
  return false;
}

function parse(pem: Uint8Array): readonly X509Certificate[] {
  return readCertificateBlocks(pem).map((block) => new X509Certificate(block));
}
