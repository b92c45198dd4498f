/**
 * The bare relay, an upper limit for brokers in Node. It splits the input into frames and forwards each SEND to the last subscriber as a
 * MESSAGE, without a queue, disk or acknowledgements. Sends its port to its parent, and ends with it.
 */
import { createServer } from 'node:net';
import type { Socket } from 'node:net';

const message = Buffer.from('MESSAGE\nsubscription:0\nmessage-id:1\n', 'latin1');
const lengthHeader = '\ncontent-length:';
const send = 'SEND\n';

let subscriber: Socket | null = null;

/** Takes the whole frames off the front of `bytes`, and returns what is left. */
function relay(bytes: Buffer, socket: Socket): Buffer {
  const out: Buffer[] = [];
  let at = 0;
  for (;;) {
    while (bytes[at] === 10) at++;
    const headEnd = bytes.indexOf('\n\n', at, 'latin1');
    if (headEnd < 0) break;
    const isSend = bytes[at] === 83 && bytes[at + 1] === 69;
    const end = (isSend ? headEnd + 2 + bodyLength(bytes, at, headEnd) : bytes.indexOf(0, headEnd)) + 1;
    if (end <= 0 || end > bytes.length) break;
    if (isSend) out.push(message, bytes.subarray(at + send.length, end));
    else answer(bytes.toString('latin1', at, headEnd), socket);
    at = end;
  }
  if (out.length > 0) subscriber?.write(Buffer.concat(out));
  return bytes.subarray(at);
}

function bodyLength(bytes: Buffer, from: number, headEnd: number): number {
  let length = 0;
  const line = bytes.indexOf(lengthHeader, from, 'latin1');
  for (let i = line + lengthHeader.length; i < headEnd; i++) length = length * 10 + bytes[i]! - 48;
  return length;
}

function answer(head: string, socket: Socket): void {
  if (head.startsWith('CONNECT')) socket.write('CONNECTED\nversion:1.2\n\n\0');
  if (!head.startsWith('SUBSCRIBE')) return;
  subscriber = socket;
  socket.write(`RECEIPT\nreceipt-id:${/\nreceipt:(.*)/.exec(head)?.[1]}\n\n\0`);
}

const server = createServer({ noDelay: true }, (socket) => {
  let rest: Buffer = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => {
    rest = relay(rest.length === 0 ? chunk : Buffer.concat([rest, chunk]), socket);
  });
  // Load processes end without a DISCONNECT.
  socket.on('error', () => socket.destroy());
});
server.listen(0, '127.0.0.1', () => process.send!((server.address() as { port: number }).port));
process.on('disconnect', () => process.exit(0));
