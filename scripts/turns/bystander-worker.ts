/** A thread that sends one message after the other, each with a receipt. When asked, it reports its longest wait. */
import { once } from 'node:events';
import { parentPort, workerData } from 'node:worker_threads';

import { RawClient } from '@lockstep/test/harness';

const { socket } = await RawClient.connected(workerData as number);
const parent = parentPort!;
const state = { isOver: false, longestMs: 0 };
parent.postMessage('ready');
await once(parent, 'message');
parent.once('message', () => (state.isOver = true));
while (!state.isOver) {
  const fromMs = performance.now();
  socket.write('SEND\ndestination:/queue/bystander\nreceipt:r\n\nx\0');
  await once(socket, 'data');
  state.longestMs = Math.max(state.longestMs, performance.now() - fromMs);
}
socket.destroy();
parent.postMessage(state.longestMs);
