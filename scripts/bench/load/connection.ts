import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';

import { FrameParser } from '@lockstep/stomp-server/codec';
import type { Frame } from '@lockstep/stomp-server/codec';

import type { WorkerPlan } from '../plan.ts';

const limits = { headerBytesMax: 65_536, headersMax: 100, bodyBytesMax: 64 * 1024 * 1024 };

export interface Listener {
  onConnected(socket: Socket): void;
  /** The frames of one chunk. */
  onFrames(frames: readonly Frame[]): void;
}

/** Connects with STOMP 1.2. An ERROR or an unexpected end of the connection ends the process. */
export function open(
  port: number,
  { connect: connectHeaders, ca }: Pick<WorkerPlan, 'connect' | 'ca'>,
  listener: Listener,
): void {
  const to = { host: '127.0.0.1', port };
  const socket: Socket = (ca === undefined ? connect(to) : connectTls({ ...to, ca })).setNoDelay(true);
  const parser = new FrameParser(limits);
  socket.write(`CONNECT\naccept-version:1.2\n${connectHeaders}\n\0`);
  socket.on('data', (chunk) => {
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
  socket.on('close', () => fail(`the broker at port ${port} closed the connection`));
}

function fail(reason: string): never {
  process.stderr.write(`load: ${reason}\n`);
  process.exit(1);
}
