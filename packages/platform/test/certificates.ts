import { Buffer } from 'node:buffer';

import type { MutualTls } from '@lockstep/kernel';
import { generate } from 'selfsigned';

interface Authority {
  readonly key: string;
  readonly cert: string;
}

const dayMs = 24 * 3600 * 1000;

/** Creates a certificate authority for a test, signed by itself or by `signer`. */
export async function makeAuthority(name: string, signer?: Authority): Promise<Authority> {
  const made = await generate([{ name: 'commonName', value: name }], {
    keyType: 'ec',
    algorithm: 'sha256',
    ...(signer === undefined ? {} : { ca: signer }),
    extensions: [
      { name: 'basicConstraints', cA: true, critical: true },
      { name: 'keyUsage', keyCertSign: true, digitalSignature: true, critical: true },
    ],
  });
  return { key: made.private, cert: made.cert };
}

export interface CertificateOptions {
  readonly name: string;
  readonly uris?: readonly string[];
  readonly dns?: readonly string[];
  readonly expired?: boolean;
  /** It is valid from now on for this many days. Default: since 10 days ago, for 40. */
  readonly days?: number;
  /** Its only extended key usage. */
  readonly usage?: 'serverAuth' | 'clientAuth';
  /** The authority that the holder trusts. Default: the one that signs its certificate. */
  readonly trusts?: Authority;
}

/** Creates a key, a certificate signed by `authority`, and the certificate of the authority that the holder trusts. */
export async function makeCertificate(authority: Authority, options: CertificateOptions): Promise<MutualTls> {
  const { name, uris = [], dns = [], expired = false, days, usage, trusts = authority } = options;
  const alternative = [
    ...dns.map((value) => ({ type: 2 as const, value })),
    ...uris.map((value) => ({ type: 6 as const, value })),
  ];
  const end = Date.now() + (expired ? -dayMs : (days ?? 30) * dayMs);
  const made = await generate([{ name: 'commonName', value: name }], {
    keyType: 'ec',
    algorithm: 'sha256',
    notBeforeDate: new Date(end - (days ?? 40) * dayMs),
    notAfterDate: new Date(end),
    ca: authority,
    extensions: [
      { name: 'basicConstraints', cA: false },
      { name: 'keyUsage', digitalSignature: true, critical: true },
      ...(usage === undefined ? [] : [{ name: 'extKeyUsage' as const, [usage]: true }]),
      ...(alternative.length === 0 ? [] : [{ name: 'subjectAltName' as const, altNames: alternative }]),
    ],
  });
  return { key: Buffer.from(made.private), cert: Buffer.from(made.cert), ca: Buffer.from(trusts.cert) };
}

/** Returns the certificate with its first bytes replaced, so that it cannot be parsed. */
export function damageCertificate(pem: string): string {
  return pem.replace(/(?<=-----\r?\n).{8}/, 'AAAAAAAA');
}
