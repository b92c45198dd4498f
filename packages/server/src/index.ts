/** One running node with its data directory, log, certificates and logins, as a daemon or embedded. */
export { createBroker } from './embedded/index.ts';
export { findWrongDate, peerCertificateAlarms } from './host/certificate-alarms.ts';
export { readCertificates, requireIntact } from './host/certificates.ts';
export { claimDataDirectory, ownerName, readDataOwner } from './host/data-directory.ts';
export type { DataOwner } from './host/data-directory.ts';
export { adviceFor, startFailure } from './host/failures.ts';
export { logOutput } from './host/log-output.ts';
export { NodeHost } from './host/node-host.ts';
export type { HostedNode, StartNode } from './host/node-host.ts';
