import { connect } from 'node:net';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect as connectTls, createSecureContext } from 'node:tls';
import type { SecureContext } from 'node:tls';

import { FrameParser } from '@lockstep/stomp-server/codec';
import type { Frame } from '@lockstep/stomp-server/codec';
import { createWebSocketStream, WebSocket } from 'ws';

import type { WorkerPlan } from '../plan.ts';

const limits = { headerBytesMax: 65_536, headersMax: 100, bodyBytesMax: 64 * 1024 * 1024 };

export interface Listener {
  onConnected(socket: Duplex): void;
  /** The frames of one chunk. */
  onFrames(frames: readonly Frame[]): void;
}

/** Connects with STOMP 1.2. An ERROR or an unexpected end of the connection ends the process. */
export function open(port: number, plan: Pick<WorkerPlan, 'connect' | 'ca' | 'isWebSocket'>, listener: Listener): void {
  const socket = plan.isWebSocket === true ? openWebSocket(port, plan.ca) : openSocket(port, plan.ca);
  const parser = new FrameParser(limits);
  socket.write(`CONNECT\naccept-version:1.2\n${plan.connect}\n\0`);
  socket.on('data', (chunk: Buffer) => {
    parser.feed(chunk);
    const frames: Frame[] = [];
    for (let frame = parser.next(); frame !== null; frame = parser.next()) {
      if (frame.command === 'CONNECTED') {
        parser.version = '1.2';
        listener.onConnected(socket);
      } else if (frame.command === 'ERROR')
        fail(`ERROR ${frame.header('message')} ${Buffer.from(frame.body).toString()}`);
      else frames.push(frame);
    }
    if (frames.length > 0) listener.onFrames(frames);
  });
  socket.on('error', (error) => fail(error.message));
  for (const event of ['end', 'close'])
    socket.on(event, () => fail(`the broker at port ${port} closed the connection`));
}

/** All connections share one TLS context, because reading the authority's certificate takes longer than a handshake. */
let trust: SecureContext | undefined;

function openSocket(port: number, ca: string | undefined): Socket {
  const to = { host: '127.0.0.1', port };
  if (ca === undefined) return connect(to).setNoDelay(true);
  return connectTls({ ...to, secureContext: (trust ??= createSecureContext({ ca })) }).setNoDelay(true);
}

/** Sends strings as text messages, as a browser does. */
function openWebSocket(port: number, ca: string | undefined): Duplex {
  const options = { perMessageDeflate: false, createConnection: () => openSocket(port, ca) };
  const url = `${ca === undefined ? 'ws' : 'wss'}://127.0.0.1:${port}/ws`;
  return createWebSocketStream(new WebSocket(url, 'v12.stomp', options), { decodeStrings: false });
}

function fail(reason: string): never {
  process.stderr.write(`load: ${reason}\n`);
  process.exit(1);
}
