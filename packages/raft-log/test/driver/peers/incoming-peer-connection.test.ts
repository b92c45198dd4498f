import type { Connection, NodeId } from '@lockstep/kernel';
import t from 'tap';

import type { PeerPorts } from '../../../src/driver/peers/handshake-run.ts';
import { IncomingPeerConnection } from '../../../src/driver/peers/incoming-peer-connection.ts';
import type { LocalIdentity, PeerHello } from '../../../src/driver/peers/peer-hello.ts';

const hello = { node: 'b' as NodeId, state: 'founded', clusterId: 'x' } as PeerHello;
const local = (): LocalIdentity => ({ node: 'a', state: 'founded', clusterId: 'x' }) as LocalIdentity;

t.test('data from a busy peer is read in limited portions, one per turn', async (t) => {
  const calls: string[] = [];
  const connection = {
    remote: { host: 'b', port: 1 },
    pause: () => void calls.push('pause'),
    resume: () => void calls.push('resume'),
    destroy: () => {},
  } as unknown as Connection;
  let nextTurn = (): void => {};
  const clock = { atNextTurn: (callback: () => void) => void (nextTurn = callback) };
  const options = { clock, local, parseRecords: () => [], frameBytesMax: 1 << 30 } as unknown as PeerPorts;
  const events = { message: () => {}, violated: (text: string) => void calls.push(text), closed: () => {} };
  const incoming = new IncomingPeerConnection(connection, hello, options, events);
  // A frame that is longer than everything that follows.
  incoming.data(Uint8Array.of(0x3f, 0, 0, 0));
  const full = new Uint8Array(64 * 1024);
  for (let reads = 0; reads < 7; reads++) incoming.data(full);
  t.same(calls, []);
  incoming.data(full);
  t.same(calls, ['pause']);
  nextTurn();
  t.same(calls, ['pause', 'resume']);
  for (let reads = 0; reads < 7; reads++) incoming.data(full);
  // A short read has emptied the socket, so the turn's reading ends with it.
  incoming.data(full.subarray(1));
  for (let reads = 0; reads < 7; reads++) incoming.data(full);
  t.same(calls, ['pause', 'resume']);
  incoming.data(full);
  t.same(calls, ['pause', 'resume', 'pause']);
});
