import { findWrongDate } from './certificate-alarms.ts';
import { readCertificates, requireIntact } from './certificates.ts';
import { CommandError, exitCodes } from './exit-codes.ts';
import { peerCertificateAlarms } from './peer-certificate-alarms.ts';
import { readConfig, readSecret } from './read-config.ts';
import { printText } from './standard-output.ts';

/**
 * Validates the file as `start` does with these flags, but without the environment. Unlike `start`, it refuses an
 * expired certificate.
 * @throws ConfigError, CommandError
 */
export async function checkConfig(file: string, { node }: { readonly node?: string }): Promise<void> {
  const settings = await readConfig(file, node === undefined ? {} : { node }, {}, false);
  readSecret(settings);
  const certificates = readCertificates(settings);
  requireIntact(certificates);
  for (const one of certificates.files) {
    const wrongDate = findWrongDate(one, Date.now());
    if (wrongDate !== null) throw new CommandError(exitCodes.usage, `${wrongDate}: replace it with a valid one`);
  }
  const untrusted = peerCertificateAlarms(certificates.files).map(({ reason }) => reason);
  for (const warning of [...settings.warnings, ...untrusted]) console.error(`warning: ${warning}`);
  const members = settings.cluster.members.length;
  const position = members === 1 ? 'the only node' : `one of ${members} nodes`;
  printText(`${file} is valid: node '${settings.node}' of broker '${settings.broker}', ${position}`);
}
