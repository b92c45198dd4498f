/** WebSocket messages that take longer to arrive than their receiver waits for a heart-beat. */
import { once } from 'node:events';
import { connect as connectTcp, createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';

import { connect } from '@lockstep/client';
import t from 'tap';
import type { Test } from 'tap';

import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { Network } from './network.ts';

const bytesPerTick = 5000;
const tickMs = 100;
/** This body takes 12 s on the slow line, and a link waits 10 s for a sign of life. */
const body = 'x'.repeat(600_000);

/** A line of 400 kbit/s in each direction to that port. */
async function openSlowLine(t: Test, port: number): Promise<{ readonly uri: string; readonly sockets: Socket[] }> {
  const sockets: Socket[] = [];
  const carry = (from: Socket, to: Socket): void => {
    // oxlint-disable-next-line no-restricted-globals -- imitates a slow network
    const timer = setInterval(() => {
      const bytes = from.read(Math.min(bytesPerTick, from.readableLength) || undefined) as Buffer | null;
      if (bytes !== null) to.write(bytes);
    }, tickMs);
    from.on('error', () => {});
    from.on('close', () => {
      clearInterval(timer);
      to.destroy();
    });
  };
  const server = createServer((near) => {
    const far = connectTcp({ host: '127.0.0.1', port });
    sockets.push(near);
    carry(near, far);
    carry(far, near);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return { uri: `ws://127.0.0.1:${(server.address() as AddressInfo).port}`, sockets };
}

t.test('a link through a slave, and a client, stay connected during a long message in each direction', async (t) => {
  const network = await Network.start([{ name: 'hub', nodes: 3 }, { name: 'branch' }]);
  t.teardown(async () => network.stop(!t.passing()));
  const hub = network.broker('hub');
  const master = await hub.master();
  const slave = hub.nodes.find((node) => node !== master)!;
  const [linkLine, clientLine] = [await openSlowLine(t, slave.wsPort), await openSlowLine(t, master.wsPort)];
  await network.relink('branch', [{ to: 'hub', uri: linkLine.uri }]);
  await network.linked('branch');
  const client = await connect(clientLine.uri, { heartBeatMs: 4000 });
  t.teardown(() => client.close());
  const [atHub, atBranch] = [
    await RawClient.connected(master.stompPort),
    await RawClient.connected(network.port('branch')),
  ];
  const toClient = await client.subscribe('/queue/to-client');
  const connections = linkLine.sockets.length;

  atHub.say('SUBSCRIBE\nid:1\ndestination:/queue/to-hub\n\n\0');
  atBranch.say('SUBSCRIBE\nid:1\ndestination:/queue/to-branch\n\n\0');
  atBranch.say(`SEND\ndestination:/queue/to-hub\n\n${body}\0`);
  for (const queue of ['to-branch', 'to-client']) atHub.say(`SEND\ndestination:/queue/${queue}\n\n${body}\0`);
  const [, received] = await Promise.all([
    client.send('/queue/from-client', body),
    toClient[Symbol.asyncIterator]().next(),
  ]);
  const hasArrived = (): boolean => atHub.count('MESSAGE') + atBranch.count('MESSAGE') === 2;
  await until('both messages, or a new connection', () => hasArrived() || linkLine.sockets.length > connections);

  t.equal(received.value?.body.length, body.length);
  t.same([hasArrived(), linkLine.sockets.length, clientLine.sockets.length], [true, connections, 1]);
});
