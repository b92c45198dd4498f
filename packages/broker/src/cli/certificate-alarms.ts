import { X509Certificate } from 'node:crypto';

import type { Clock } from '@lockstep/kernel';

import type { AlarmCondition } from '@lockstep/node';
import { readCertificateBlocks } from './certificate-blocks.ts';

const dayMs = 86_400_000;
const soonDays = 30;
const criticalDays = 2;

/** A file of PEM that the configuration names. */
export interface CertificateFile {
  /** The key of the configuration. */
  readonly about: string;
  readonly path: string;
  readonly pem: Uint8Array;
  /** Any one of them will do; otherwise all are needed. */
  readonly areAuthorities: boolean;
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
          remedy: 'replace the file with an intact one, then send SIGHUP to the process',
        },
      ];
    }
    const endMs = endOf(file);
    const days = Math.floor((endMs - clock.wallMs()) / dayMs);
    const wrongDate = findWrongDate(file, clock.wallMs());
    if (days >= soonDays && wrongDate === null) return [];
    const date = new Date(endMs).toISOString().slice(0, 10);
    const reason =
      wrongDate === null
        ? `${describeFile(file)} expires on ${date}, in ${days === 1 ? '1 day' : `${days} days`}`
        : `${wrongDate}: clients and nodes that verify it can't connect`;
    return [
      {
        code: 'certificate-ends',
        severity: wrongDate !== null || days < criticalDays ? 'critical' : 'warning',
        about: file.about,
        reason,
        remedy: 'replace the file with a renewed certificate, then send SIGHUP to the process',
      },
    ];
  });
}

function describeFile({ areAuthorities, about, path }: CertificateFile): string {
  return `${areAuthorities ? 'the last authority in' : 'the certificate of'} \`${about}\` (${path})`;
}

function startOf({ pem, areAuthorities }: CertificateFile): number {
  const starts = readCertificateBlocks(pem).map((block) => Date.parse(new X509Certificate(block).validFrom));
  return areAuthorities ? Math.min(...starts) : Math.max(...starts);
}

function endOf({ pem, areAuthorities }: CertificateFile): number {
  const ends = readCertificateBlocks(pem).map((block) => Date.parse(new X509Certificate(block).validTo));
  return areAuthorities ? Math.max(...ends) : Math.min(...ends);
}

function isCertificate(block: string): boolean {
  try {
    return new X509Certificate(block).validTo !== '';
  } catch {
    return false;
  }
}
