import {
  brokerHasUsers,
  checkDocument,
  ConfigError,
  documentKeys,
  readConfig,
  readSecret,
  readYamlFile,
} from '@lockstep/config';
import type { NodeSettings } from '@lockstep/config';
import { CommandError, exitCodes, printText } from '@lockstep/platform/program';
import {
  findMissingPeerRoot,
  findMissingRoot,
  findWrongDate,
  missingRootRemedy,
  peerCertificateAlarms,
  readCertificates,
  requireIntact,
  tryPeerHandshake,
} from '@lockstep/server';

/**
 * Validates the file as `start` does with these flags, but without the environment. Unlike `start`, it refuses an
 * expired certificate, and a `cluster.tls.ca` without its root. The file can also hold the settings of a broker instead
 * of a node's configuration. Missing users and secrets are then only warnings, because the nodes' own files may have
 * them.
 * @throws ConfigError, CommandError
 */
export async function checkConfig(file: string, { node }: { readonly node?: string }): Promise<void> {
  const { yaml } = await readYamlFile(file, '--config');
  const keys = Object.keys(yaml.values);
  const mayBeDocument = node === undefined && keys.length > 0 && keys.every((key) => documentKeys.includes(key));
  let settings: NodeSettings;
  try {
    // Of the environment, only the named secrets count.
    const secrets = Object.entries(process.env).filter(([name]) => name.startsWith('LOCKSTEP_SECRETS_'));
    settings = await readConfig(file, node === undefined ? {} : { node }, Object.fromEntries(secrets), false);
  } catch (error) {
    if (!(error instanceof ConfigError && mayBeDocument && error.problems.every(({ isOfNode }) => isOfNode)))
      throw error;
    const needs = error.message.split('\n');
    for (const warning of [...checkDocument(yaml.values, yaml), ...needs]) console.error(`warning: ${warning}`);
    return printText(`${file} is valid as the settings of a broker, for \`lockstep settings apply\``);
  }
  readSecret(settings);
  const untrusted = await checkCertificates(settings);
  const unprotected = brokerHasUsers(settings.data) ? [] : settings.unprotected;
  const closed = unprotected.map((text) => `${text}; the node refuses clients until the broker has users`);
  for (const warning of [...settings.warnings, ...closed, ...untrusted]) console.error(`warning: ${warning}`);
  const members = settings.cluster.members.length;
  const position = members === 1 ? 'the only node' : `one of ${members} nodes`;
  printText(`${file} is valid: node '${settings.node}' of broker '${settings.broker}', ${position}`);
}

/** Returns warnings. @throws CommandError */
async function checkCertificates(settings: NodeSettings): Promise<readonly string[]> {
  const { files } = readCertificates(settings);
  requireIntact({ files });
  for (const file of files) {
    const wrongDate = findWrongDate(file, Date.now());
    if (wrongDate !== null) throw new CommandError(exitCodes.usage, `${wrongDate}: replace it with a valid one`);
  }
  const missingRoot = findMissingPeerRoot(files);
  if (missingRoot !== null) throw new CommandError(exitCodes.usage, `${missingRoot}: ${missingRootRemedy}`);
  const rootless = files.flatMap((file) => (file.areAuthorities ? (findMissingRoot(file) ?? []) : []));
  const untrusted = peerCertificateAlarms(files).map(({ reason }) => reason);
  const refusal = untrusted.length > 0 ? null : await tryPeerHandshake(files);
  if (refusal !== null) untrusted.push(`cluster.tls: members cannot connect with these files: ${refusal}`);
  return [...untrusted, ...rootless.map((problem) => `${problem}: ${missingRootRemedy}`)];
}
