/** Takes the place of a node: prints its port, and exits when its standard input ends. */
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';

process.stdout.on('error', () => {});
process.stdin.on('end', () => process.exit(0)).resume();
const server = createServer((socket) => socket.on('error', () => {}));
server.listen(0, '127.0.0.1', () => process.stdout.write(`${(server.address() as AddressInfo).port}\n`));
