import { X509Certificate } from 'node:crypto';

import type { Clock } from '@lockstep/kernel';
import { formatQuantity } from '@lockstep/node';
import type { AlarmCondition } from '@lockstep/node';

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

/** An alarm begins this long before a certificate expires: the shorter of a time and a part of its life. */
interface Notice {
  readonly ms: number;
  readonly part: number;
}

/**
 * The warning begins with at most a quarter of the life left, so that it does not precede an automatic renewal, which
 * usually happens with a third left.
 */
const warningNotice: Notice = { ms: 30 * dayMs, part: 1 / 4 };
const criticalNotice: Notice = { ms: 2 * dayMs, part: 1 / 10 };
const noNotice: Notice = { ms: 0, part: 0 };

/** Extended key usages (RFC 5280, 4.2.1.12). */
const usageIds = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' } as const;

/** A file of PEM that the configuration names. */
export interface CertificateFile {
  /** The key of the configuration. */
  readonly about: string;
  readonly path: string;
  readonly pem: Uint8Array;
  /**
   * The file lists authorities, of which one valid certificate is enough. Otherwise it is a chain, which needs all its
   * certificates.
   */
  readonly areAuthorities: boolean;
  /** The private key of a certificate. */
  readonly key?: { readonly path: string; readonly pem: Uint8Array };
}

/** Returns the problem of a file that has no certificate or a damaged one; otherwise null. */
export function findDamage({ pem }: CertificateFile): string | null {
  const blocks = readCertificateBlocks(pem);
  if (blocks.length === 0) return 'contains no certificate: must be PEM, such as -----BEGIN CERTIFICATE-----';
  const damaged = blocks.findIndex((block) => !isCertificate(block));
  return damaged === -1 ? null : `is damaged: certificate ${damaged + 1} of ${blocks.length} cannot be read`;
}

/** Returns the problem of an intact file whose certificate is not valid at this time; otherwise null. */
export function findWrongDate(file: CertificateFile, nowMs: number): string | null {
  const [startMs, endMs] = [startOf(file), endOf(file)];
  const what = describeFile(file);
  if (endMs < nowMs) return `${what} expired on ${new Date(endMs).toISOString().slice(0, 10)}`;
  return startMs > nowMs ? `${what} is not valid before ${new Date(startMs).toISOString()}` : null;
}

/** Returns the problem of an intact file whose certificate is not meant for its use; otherwise null. */
export function findWrongUsage(file: CertificateFile): string | null {
  if (file.areAuthorities) return null;
  // A certificate without this extension has every usage.
  const allowed = new X509Certificate(file.pem).keyUsage as readonly string[] | undefined;
  const missing = usagesOf(file.about).filter((usage) => allowed?.includes(usageIds[usage]) === false);
  return missing.length === 0 ? null : `${describeFile(file)} lacks the extended key usage ${missing.join(' and ')}`;
}

/** Members connect to each other, listeners are servers, and links are clients. */
function usagesOf(section: string): readonly (keyof typeof usageIds)[] {
  if (section === 'cluster.tls') return ['serverAuth', 'clientAuth'];
  return section.startsWith('links.') ? ['clientAuth'] : ['serverAuth'];
}

/** Returns alarms for certificates that expire soon, have expired or are damaged. */
export function certificateAlarms(files: readonly CertificateFile[], clock: Clock): readonly AlarmCondition[] {
  return files.flatMap((file): readonly AlarmCondition[] => {
    const damage = findDamage(file);
    if (damage !== null) {
      return [
        {
          code: 'certificate-ends',
          severity: 'critical',
          about: file.about,
          reason: `the file of \`${file.about}\` (${file.path}) ${damage}`,
          remedy: 'replace the file with an intact one',
        },
      ];
    }
    const nowMs = clock.wallMs();
    const wrongDate = findWrongDate(file, nowMs);
    if (nowMs <= endOf(file, warningNotice) && wrongDate === null) return [];
    const endMs = endOf(file);
    const date = new Date(endMs).toISOString().slice(0, 10);
    const reason =
      wrongDate === null
        ? `${describeFile(file)} expires on ${date}, in ${formatRest(endMs - nowMs)}`
        : `${wrongDate}: clients and nodes that verify it can't connect`;
    return [
      {
        code: 'certificate-ends',
        severity: wrongDate !== null || nowMs > endOf(file, criticalNotice) ? 'critical' : 'warning',
        about: file.about,
        reason,
        remedy: 'replace the file with a renewed certificate',
      },
    ];
  });
}

function formatRest(ms: number): string {
  if (ms >= dayMs) return formatQuantity(Math.floor(ms / dayMs), 'day');
  return ms >= hourMs ? formatQuantity(Math.floor(ms / hourMs), 'hour') : 'less than an hour';
}

function describeFile({ areAuthorities, about, path }: CertificateFile): string {
  return `${areAuthorities ? 'the last authority in' : 'the certificate of'} \`${about}\` (${path})`;
}

function startOf({ pem, areAuthorities }: CertificateFile): number {
  const starts = readCertificateBlocks(pem).map((block) => Date.parse(new X509Certificate(block).validFrom));
  return areAuthorities ? Math.min(...starts) : Math.max(...starts);
}

/** When the file expires. With `notice`: when the alarm about its expiry begins. */
function endOf({ pem, areAuthorities }: CertificateFile, notice: Notice = noNotice): number {
  const ends = parse(pem).map(({ validFrom, validTo }) => {
    const endMs = Date.parse(validTo);
    return endMs - Math.min(notice.ms, notice.part * (endMs - Date.parse(validFrom)));
  });
  return areAuthorities ? Math.max(...ends) : Math.min(...ends);
}

/** OpenSSL reads a certificate with a malformed date, and returns an error text in place of that date. */
function isCertificate(block: string): boolean {
  try {
    const { validFrom, validTo } = new X509Certificate(block);
    return !Number.isNaN(Date.parse(validFrom)) && !Number.isNaN(Date.parse(validTo));
  } catch {
    return false;
  }
}

/**
 * Returns an alarm if members with the same `cluster.tls.ca` would refuse this node's own certificate. Open connections
 * between members outlive a reload, so without this alarm a wrong certificate would show only when a member has to
 * reconnect.
 */
export function peerCertificateAlarms(files: readonly CertificateFile[]): readonly AlarmCondition[] {
  const certificate = files.find(({ about }) => about === 'cluster.tls');
  const authorities = files.find(({ about }) => about === 'cluster.tls.ca');
  if (certificate === undefined || authorities === undefined) return [];
  if (findDamage(certificate) !== null || findDamage(authorities) !== null) return [];
  const alarm = { code: 'certificate-untrusted', severity: 'critical', about: certificate.about } as const;
  const wrongUsage = findWrongUsage(certificate);
  if (wrongUsage !== null) {
    const reason = `${wrongUsage}: members refuse new connections with this node`;
    return [{ ...alarm, reason, remedy: 'replace it with a certificate that has both serverAuth and clientAuth' }];
  }
  const missingRoot = findMissingPeerRoot(files);
  if (missingRoot !== null) {
    const reason = `${missingRoot}: members with the same authorities refuse new connections with this node`;
    return [{ ...alarm, reason, remedy: missingRootRemedy }];
  }
  if (findSigners(certificate.pem, authorities.pem).length > 0) return [];
  return [
    {
      ...alarm,
      reason: `no authority in \`cluster.tls.ca\` (${authorities.path}) has signed the certificate of \`cluster.tls\` (${certificate.path}): members with the same authorities refuse new connections with this node`,
      remedy: 'add the authority that signed the certificate to `cluster.tls.ca` of all members',
    },
  ];
}

export const missingRootRemedy = 'add the certificates of all authorities up to the root to that file';

/**
 * TLS accepts a chain only if it ends at a root, which is an authority that has signed itself. Returns the problem of an
 * intact file of authorities in which none of `signers` leads to a root; otherwise null.
 */
export function findMissingRoot(
  { about, path, pem }: CertificateFile,
  signers: readonly X509Certificate[] = parse(pem),
): string | null {
  // This form of PEM can declare any certificate to be the end of a chain.
  if (Buffer.from(pem).includes('BEGIN TRUSTED CERTIFICATE')) return null;
  const authorities = parse(pem);
  const above = new Set(signers);
  // The loop also visits the authorities that it adds.
  for (const signed of above) {
    if (signed.subject === signed.issuer) return null;
    for (const issuer of authorities) if (hasSigned(issuer, signed)) above.add(issuer);
  }
  const highest = [...above].at(-1);
  if (highest === undefined) return null;
  return `\`${about}\` (${path}) has no root: it has ${formatName(highest.subject)}, but lacks ${formatName(highest.issuer)}, which has signed that certificate`;
}

/** `findMissingRoot` for the authority of this node's certificate in `cluster.tls`. */
export function findMissingPeerRoot(files: readonly CertificateFile[]): string | null {
  const certificate = files.find(({ about }) => about === 'cluster.tls');
  const authorities = files.find(({ about }) => about === 'cluster.tls.ca');
  if (certificate === undefined || authorities === undefined) return null;
  return findMissingRoot(authorities, findSigners(certificate.pem, authorities.pem));
}

/** An empty name is undefined in Node.js 26.4, and '' in later releases. */
function formatName(name: string | undefined): string {
  return name === undefined || name === '' ? 'a certificate without a name' : `'${name.replaceAll('\n', ', ')}'`;
}

function hasSigned(issuer: X509Certificate, signed: X509Certificate): boolean {
  return signed.checkIssued(issuer) && signed.verify(issuer.publicKey);
}

/**
 * Returns the authorities that have signed the first certificate of `chain`, directly or through the other
 * certificates of `chain`. Ignores expiry. All certificates must be intact.
 */
function findSigners(chain: Uint8Array, authorities: Uint8Array): readonly X509Certificate[] {
  const [first, ...intermediates] = parse(chain);
  const trusted = parse(authorities);
  const path = new Set([first!]);
  // The loop also visits the certificates that it adds.
  for (const signed of path) for (const issuer of intermediates) if (hasSigned(issuer, signed)) path.add(issuer);
  return trusted.filter((authority) =>
    [...path].some((signed) => authority.raw.equals(signed.raw) || hasSigned(authority, signed)),
  );
}

function parse(pem: Uint8Array): readonly X509Certificate[] {
  return readCertificateBlocks(pem).map((block) => new X509Certificate(block));
}

/** Returns the certificates in a PEM file as text. The last one can be incomplete. */
function readCertificateBlocks(pem: Uint8Array): readonly string[] {
  const blocks = Buffer.from(pem)
    .toString('latin1')
    .match(/-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----.*?(?:-----END (?:TRUSTED |X509 )?CERTIFICATE-----|$)/gs);
  return blocks ?? [];
}
