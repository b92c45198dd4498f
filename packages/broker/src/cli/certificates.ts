import type { MutualTls } from '@lockstep/kernel';
import { certifies } from '@lockstep/raft-log';

import type { NodeSettings } from '../config/load-config.ts';
import type { ClientTls } from '../ports/clients/client-network.ts';
import { readCertificateNames } from '../ports/node-tls.ts';
import { findDamage } from './certificate-alarms.ts';
import type { CertificateFile } from './certificate-alarms.ts';
import { CommandError, exitCodes } from './exit-codes.ts';
import { readLinkTrust } from './link-dialler.ts';
import type { LinkTrust } from './link-dialler.ts';
import { invalidPem, readPem } from './read-pem.ts';

/** All configured certificates and keys, from a single read. */
export interface Certificates {
  /** For the listeners and the admin port. */
  readonly listeners: ClientTls | null;
  /** For connections between the members. */
  readonly peers: MutualTls | null;
  readonly links: LinkTrust;
  readonly files: readonly CertificateFile[];
}

/** @throws CommandError with exit code 2. */
export function readCertificates(
  settings: Pick<NodeSettings, 'tls' | 'clusterTls' | 'broker' | 'node' | 'links'>,
): Certificates {
  const { tls, clusterTls } = settings;
  const [listeners, peers] = [tls === null ? null : readPem('tls', tls), readClusterTls(settings)];
  const links = readLinkTrust(settings.links);
  const files = [
    ...filesOf('tls', tls, listeners),
    ...filesOf('cluster.tls', clusterTls, peers),
    ...settings.links.flatMap((link, i) => filesOf(`links.${i}.tls`, link.tls, links.get(link.name) ?? null)),
  ];
  return { listeners, peers, links, files };
}

/**
 * Refuses files with a damaged certificate. A start accepts a damaged authority beside an intact one, and an alarm
 * reports it; a reload must not lose an authority that clients need.
 * @throws CommandError with exit code 2
 */
export function requireIntact({ files }: Pick<Certificates, 'files'>): void {
  for (const file of files) {
    const damage = findDamage(file);
    if (damage !== null) throw new CommandError(exitCodes.usage, `${file.about}: ${file.path} ${damage}`);
  }
}

interface Paths {
  readonly cert: string | null;
  readonly ca: string | null;
}

interface Contents {
  readonly cert: Uint8Array | null;
  readonly ca: Uint8Array | null;
}

/** Returns the files of a section. Its authorities are reported as `SECTION.ca`. */
export function filesOf(section: string, paths: Paths | null, contents: Contents | null): readonly CertificateFile[] {
  const files: CertificateFile[] = [];
  if (paths === null || contents === null) return files;
  if (paths.cert !== null && contents.cert !== null) {
    files.push({ about: section, path: paths.cert, pem: contents.cert, areAuthorities: false });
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
function readClusterTls({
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
