/** The sockets of Node.js, on which `platform` builds the connections of a node. */
export { dialSocket, whenConnected } from './dial.ts';
export { watchMessageParts } from './message-parts.ts';
export { addressesOf, remoteOf, SocketStream } from './socket-stream.ts';
