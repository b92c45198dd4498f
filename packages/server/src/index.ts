/** One running node with its data directory, log, certificates and logins, as a daemon or embedded. */
export { createBroker } from './embedded/index.ts';
export {
  findMissingPeerRoot,
  findMissingRoot,
  findWrongDate,
  missingRootRemedy,
  peerCertificateAlarms,
} from './instance/certificate-alarms.ts';
export { readCertificates, requireIntact } from './instance/certificates.ts';
export { tryPeerHandshake } from './instance/trial-handshake.ts';
export { claimDataDirectory, ownerName, readDataOwner } from './instance/data-directory.ts';
export type { DataOwner } from './instance/data-directory.ts';
export { adviceFor, startFailure } from './instance/failures.ts';
export { logOutput } from './instance/log-output.ts';
export { NodeInstance, progressOf } from './instance/node-instance.ts';
export type { StartedNode, StartNode } from './instance/node-instance.ts';
export { Reloader } from './instance/reload.ts';
