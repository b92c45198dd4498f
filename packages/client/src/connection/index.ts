/**
 * The client side of a STOMP connection, for the packages of this repository: one connection without reconnects, and
 * the URIs of brokers. Programs use `connect` of the package itself.
 */
export { parseBrokerUri } from './broker-uri.ts';
export type { BrokerAddress } from './broker-uri.ts';
export { describeWrongDate, hasWrongDate, nameCertificateDates } from '../runtime/certificate-dates.ts';
export { toClientError } from './client-connection.ts';
export type { ClientConnection, Dial, HeaderList } from './client-connection.ts';
export { StompClientError, WrongPortError } from './client-error.ts';
export type { FrameSource } from './client-parser.ts';
export { HostLookups, LookupError } from './host-lookups.ts';
export type { ResolvedHost } from './host-lookups.ts';
export { createNodeParser, openNodeConnection } from './node-connection.ts';
