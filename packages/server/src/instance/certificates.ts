import { createPrivateKey, X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';

import { readConfigOrExit } from '@lockstep/config';
import type { LoginFile, NodeSettings } from '@lockstep/config';
import type { MutualTls } from '@lockstep/kernel';
import type { LinkSettings } from '@lockstep/node';
import { readCertificateNames } from '@lockstep/platform';
import type { ClientTls, ClientTrust, LinkTrust } from '@lockstep/platform';
import { CommandError, exitCodes } from '@lockstep/platform/program';
import { certifies } from '@lockstep/raft-log';

import { parseKeysFile } from '../logins/keys-file.ts';
import {
  findDamage,
  findMissingPeerRoot,
  findWrongDate,
  findWrongUsage,
  peerCertificateAlarms,
} from './certificate-alarms.ts';
import type { CertificateFile } from './certificate-alarms.ts';
import { tryPeerHandshake } from './trial-handshake.ts';

/** All configured certificates and keys, from a single read. */
export interface Certificates {
  /** For the admin port, and the listeners without a certificate of their own. */
  readonly listeners: ClientTls | null;
  /** The listeners' own certificates, by `listenerSection`. */
  readonly ofListeners: ReadonlyMap<string, ClientTls>;
  /** For connections between the members. */
  readonly peers: MutualTls | null;
  readonly links: LinkTrust;
  readonly files: readonly CertificateFile[];
}

/** The section of the configuration with the own certificate of the listener at this index. */
export function listenerSection(index: number): string {
  return `listeners.${index}.tls`;
}

/** @throws CommandError with exit code 2. */
export function readCertificates(
  settings: Pick<NodeSettings, 'tls' | 'listeners' | 'clusterTls' | 'broker' | 'node' | 'links' | 'loginFiles'>,
): Certificates {
  const { tls, clusterTls } = settings;
  const [listeners, peers] = [tls === null ? null : readPem('tls', tls), readClusterTls(settings)];
  const links = readLinkTrust(settings.links);
  const own = settings.listeners.flatMap(({ tls: paths }, index) => {
    const section = listenerSection(index);
    return paths === undefined ? [] : [{ section, paths, pem: readPem(section, paths) }];
  });
  const files = [
    ...filesOf('tls', tls, listeners),
    ...own.flatMap(({ section, paths, pem }) => filesOf(section, paths, pem)),
    ...filesOf('cluster.tls', clusterTls, peers),
    ...settings.links.flatMap((link, i) => filesOf(`links.${i}.tls`, link.tls, links.get(link.name) ?? null)),
    ...settings.loginFiles.flatMap(readLoginFile),
  ];
  return { listeners, ofListeners: new Map(own.map(({ section, pem }) => [section, pem])), peers, links, files };
}

/** Checks a file that `ldap` or `oidc` names, and returns it if it has certificates. @throws CommandError with exit code 2 */
export function readLoginFile({ key, path }: LoginFile): readonly CertificateFile[] {
  if (key.endsWith('.ca')) return [{ about: key, path, pem: readCertificate(key, path), areAuthorities: true }];
  const text = readConfigOrExit(path, key).toString();
  try {
    if (key === 'oidc.keysFile') parseKeysFile(text, path);
  } catch (error) {
    throw new CommandError(exitCodes.usage, `${key}: ${(error as Error).message}`);
  }
  return [];
}

/** `key`: the key of the configuration that names the file. @throws CommandError with exit code 2 */
function readCertificate(key: string, path: string): Buffer {
  const pem = readConfigOrExit(path, key);
  if (parseCertificate(pem) !== null) return pem;
  const why = `${path} contains no certificate: must be PEM, such as -----BEGIN CERTIFICATE-----`;
  throw new CommandError(exitCodes.usage, `${key}: ${why}`);
}

/**
 * Refuses files with a damaged certificate. A reload uses this check, so that it does not drop an authority that
 * clients need. The start of a node is less strict: it accepts a damaged authority beside an intact one, and an alarm
 * reports the damage.
 * @throws CommandError with exit code 2
 */
export function requireIntact({ files }: Pick<Certificates, 'files'>): void {
  for (const file of files) {
    const damage = findDamage(file);
    if (damage !== null) throw new CommandError(exitCodes.usage, `${file.about}: ${file.path} ${damage}`);
  }
}

/**
 * Checks files that have changed on disk without a reload. Refuses them if a certificate is damaged, is not valid at
 * this time, or is no longer trusted by `cluster.tls.ca`. No operator has said that the files are ready, so a renewal
 * may have replaced only some of them so far.
 * @throws CommandError with exit code 2
 */
export function requireUsable(
  files: readonly CertificateFile[],
  inForce: readonly CertificateFile[],
  nowMs: number,
): void {
  const changed = files.filter(({ pem }) => !inForce.some((old) => Buffer.compare(old.pem, pem) === 0));
  requireIntact({ files: changed });
  const distrust = peerCertificateAlarms(inForce).length > 0 ? [] : peerCertificateAlarms(files);
  const [problem] = [
    ...changed.flatMap((file) => findWrongDate(file, nowMs) ?? []),
    ...distrust.map(({ reason }) => reason),
  ];
  if (problem !== undefined) throw new CommandError(exitCodes.usage, problem);
}

/**
 * Refuses intact files with which new connections would fail, unless the files in force have the same problem. Open
 * connections would hide the problem until a node restarts.
 * @throws CommandError with exit code 2
 */
export async function requireConnectable(
  files: readonly CertificateFile[],
  inForce: readonly CertificateFile[],
): Promise<void> {
  for (const file of files) {
    const wrongUsage = findWrongUsage(file);
    const isNew = inForce.some((old) => old.about === file.about && findWrongUsage(old) === null);
    if (wrongUsage !== null && isNew) throw new CommandError(exitCodes.usage, wrongUsage);
  }
  const missingRoot = findMissingPeerRoot(files);
  // During a change of authorities, an operator may reload a certificate that `cluster.tls.ca` does not trust yet, or
  // the reverse. That is allowed, and raises an alarm.
  if (missingRoot === null && peerCertificateAlarms(files).length > 0) return;
  const refusal = missingRoot ?? (await tryPeerHandshake(files));
  if (refusal === null || (await tryPeerHandshake(inForce)) !== null) return;
  throw new CommandError(exitCodes.usage, `cluster.tls: members could not connect with these files: ${refusal}`);
}

interface Paths {
  readonly cert: string | null;
  readonly key: string | null;
  readonly ca: string | null;
}

interface Contents {
  readonly cert: Uint8Array | null;
  readonly key: Uint8Array | null;
  readonly ca: Uint8Array | null;
}

/** Returns the files of a section. Its authorities are reported as `SECTION.ca`. */
export function filesOf(section: string, paths: Paths | null, contents: Contents | null): readonly CertificateFile[] {
  const files: CertificateFile[] = [];
  if (paths === null || contents === null) return files;
  if (paths.cert !== null && contents.cert !== null) {
    const key = { path: paths.key!, pem: contents.key! };
    files.push({ about: section, path: paths.cert, pem: contents.cert, areAuthorities: false, key });
  }
  if (paths.ca !== null && contents.ca !== null) {
    files.push({ about: `${section}.ca`, path: paths.ca, pem: contents.ca, areAuthorities: true });
  }
  return files;
}

/**
 * Reads and checks the files in `cluster.tls`. A node whose certificate the other members would refuse does not start.
 * @throws CommandError with exit code 2
 */
export function readClusterTls({
  clusterTls,
  broker,
  node,
}: Pick<NodeSettings, 'clusterTls' | 'broker' | 'node'>): MutualTls | null {
  if (clusterTls === null) return null;
  const { cert, key, ca } = readPem('cluster.tls', clusterTls);
  const names = readCertificateNames(cert);
  if (ca === null || !certifies(names, broker, node)) {
    const rule = `must be for node ${node}, by common name or DNS name ${node}, or by the URI lockstep://${broker}/${node}`;
    throw invalidPem('cluster.tls', 'cert', `${clusterTls.cert} is for ${names.join(', ') || 'no name'}: ${rule}`);
  }
  return { cert, key, ca };
}

/** Paths of a certificate, its key and trusted authorities, as in the configuration. */
export interface PemFiles {
  readonly cert: string;
  readonly key: string;
  readonly ca: string | null;
}

export interface Pem {
  readonly cert: Buffer;
  readonly key: Buffer;
  readonly ca: Buffer | null;
}

/** Reads and validates the files that the configuration section names. @throws CommandError with exit code 2 */
export function readPem(section: string, files: PemFiles): Pem {
  if (files.key.includes('PRIVATE KEY')) {
    throw invalidPem(section, 'key', 'must be the path of the key file, not the key itself');
  }
  const cert = readCertificate(`${section}.cert`, files.cert);
  const key = readConfigOrExit(files.key, `${section}.key`);
  const ca = files.ca === null ? null : readCertificate(`${section}.ca`, files.ca);
  if (!isKeyOf(cert, key)) {
    throw invalidPem(section, 'key', `${files.key} is not the private key of ${files.cert}: must be PEM, unencrypted`);
  }
  try {
    // Detects now, rather than at the first connection, what OpenSSL rejects: a damaged chain, or a weak key or signature.
    createSecureContext({ cert, key, ...(ca === null ? {} : { ca }) });
  } catch (error) {
    throw invalidPem(section, 'cert', `${files.cert} cannot be used: ${(error as Error).message}`);
  }
  return { cert, key, ca };
}

function invalidPem(section: string, key: string, why: string): CommandError {
  return new CommandError(exitCodes.usage, `${section}.${key}: ${why}`);
}

function parseCertificate(pem: Buffer): X509Certificate | null {
  try {
    return new X509Certificate(pem);
  } catch {
    return null;
  }
}

function isKeyOf(certificate: Buffer, pem: Buffer): boolean {
  try {
    return parseCertificate(certificate)?.checkPrivateKey(createPrivateKey(pem)) ?? false;
  } catch {
    return false;
  }
}

/** Reads the files named in `tls` of each link. @throws CommandError with exit code 2 */
export function readLinkTrust(links: readonly LinkSettings[]): LinkTrust {
  return new Map(links.map((link, i) => [link.name, readTrust(`links.${i}.tls`, link)]));
}

/** @throws CommandError with exit code 2 */
export function readTrust(section: string, { tls: { ca, cert, key } }: LinkSettings): ClientTrust {
  if (cert !== null && key !== null) return readPem(section, { ca, cert, key });
  return { ca: ca === null ? null : readConfigOrExit(ca, `${section}.ca`), cert: null, key: null };
}
