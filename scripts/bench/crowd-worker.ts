/** A thread that connects many clients at once, and says so when all have got CONNECTED. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { parentPort, workerData } from 'node:worker_threads';

export interface Crowd {
  readonly port: number;
  /** The authority of the node's certificate; undefined: no TLS. */
  readonly ca: string | undefined;
  readonly clients: number;
  readonly connectFrame: string;
}

const { port, ca, clients, connectFrame } = workerData as Crowd;
const to = { host: '127.0.0.1', port };
const secureContext = ca === undefined ? null : createSecureContext({ ca });

async function open(): Promise<void> {
  const socket = secureContext === null ? connect(to) : connectTls({ ...to, secureContext });
  socket.write(connectFrame);
  const [answer] = (await once(socket, 'data')) as [Buffer];
  if (!answer.includes('CONNECTED')) throw new Error(`a client was refused: ${answer.toString()}`);
}

await Promise.all(Array.from({ length: clients }, open));
parentPort!.postMessage('connected');
