import { once } from 'node:events';
import { mock } from 'node:test';

import t from 'tap';

import { WebSocketPings } from '../../src/clients/web-socket-pings.ts';
import { KeepAlive } from '../../src/keep-alive.ts';
import { anyOrigin, openListener, testInBothPlaces, webSocket } from './support.ts';

/** For this keep-alive, the other machine has acknowledged everything. */
const keepAlive = (afterMs: number): KeepAlive =>
  new KeepAlive(afterMs, { readTable: () => Promise.resolve(new Map()) });

t.test('a silent WebSocket gets a ping, and is closed if it does not answer', async (t) => {
  mock.timers.enable({ apis: ['setInterval'] });
  t.teardown(() => mock.timers.reset());
  const made = await openListener(t, { webSocket: anyOrigin(), keepAlive: keepAlive(100) });
  const mute = webSocket(t, made.address, { autoPong: false });
  await once(mute, 'open');
  mock.timers.tick(200);
  await once(mute, 'ping');
  mock.timers.tick(100);
  await once(mute, 'close');
  const answering = webSocket(t, made.address);
  await once(answering, 'open');
  for (let i = 0; i < 5; i++) {
    // The first check finds input, and the second one silence.
    mock.timers.tick(200);
    await once(answering, 'ping');
    // The node reads the answer within the turns that another connection needs to open.
    await once(webSocket(t, made.address), 'open');
  }
  t.equal(answering.readyState, answering.OPEN);
});

t.test('a peer that is too slow to reach the ping ends, but can still read its output', async (t) => {
  const made = await openListener(t, { webSocket: anyOrigin(), keepAlive: keepAlive(100) });
  const slow = webSocket(t, made.address);
  slow.once('open', () => slow.pause());
  let received = 0;
  slow.on('message', ({ length }: Buffer) => (received += length));
  const accepted = await made.next();
  accepted.connection.write(Buffer.alloc(256 << 10));
  await accepted.until(() => accepted.ended);
  slow.resume();
  t.same([(await once(slow, 'close'))[0], received], [1001, 256 << 10]);
});

t.test('a peer is not given up while the ping waits in the node, behind its output', async (t) => {
  const made = await openListener(t, { webSocket: anyOrigin(), keepAlive: keepAlive(100) });
  const slow = webSocket(t, made.address);
  slow.once('open', () => slow.pause());
  const accepted = await made.next();
  accepted.connection.write(Buffer.alloc(16 << 20));
  await once(webSocket(t, made.address, { autoPong: false }), 'close');
  t.notOk(accepted.ended, 'a later peer that is silent has been given up');
});

testInBothPlaces(t, 'isAnswering is false for a client that does not answer pings', async (t, openListener) => {
  const made = await openListener(t, { webSocket: anyOrigin(), keepAlive: keepAlive(60_000) });
  for (const autoPong of [true, false]) {
    const client = webSocket(t, made.address, { autoPong });
    await once(client, 'open');
    const { connection } = await made.next();
    t.equal(await connection.isAnswering?.(), autoPong);
  }
});

t.test('by default, a WebSocket gets pings well within the 60 s of proxies, also while it sends', async (t) => {
  mock.timers.enable({ apis: ['setInterval'] });
  t.teardown(() => mock.timers.reset());
  for (const isSending of [false, true]) {
    const socket = { bytesRead: 100, bytesWritten: 100, writableLength: 0 };
    const events: string[] = [];
    let seconds = 0;
    const peer = {
      once: () => {},
      readyState: 1,
      OPEN: 1,
      isPaused: false,
      ping: () => void events.push(`ping ${seconds}`),
    };
    const close = (): void => void events.push(`closed ${seconds}`);
    new WebSocketPings(peer as never, socket as never, { afterMs: 60_000, watch: () => {} } as never, close);
    while (seconds++ < 100) {
      if (isSending) socket.bytesRead++;
      mock.timers.tick(1000);
    }
    t.same(events, ['ping 40', 'ping 60', 'ping 80', isSending ? 'ping 100' : 'closed 100']);
  }
});
