import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { Network } from './network.ts';

const messages = isShortRun ? 1000 : 3000;

/** `branch` opens the link and sends messages to `hub`. */
for (const killed of ['hub', 'branch'] as const) {
  const role = killed === 'hub' ? 'receiving' : 'sending';
  t.test(`SIGKILL of the master of the ${role} broker loses and duplicates no message`, async (t) => {
    const nodes = (name: string): number => (name === killed ? 3 : 1);
    const network = await Network.start([
      { name: 'hub', nodes: nodes('hub') },
      { name: 'branch', nodes: nodes('branch'), links: ['hub'] },
    ]);
    t.teardown(async () => network.stop(!t.passing()));
    const cluster = network.broker(killed);
    const master = await cluster.settled();
    // Clients of a slave stay connected.
    const port = (name: string): number =>
      (network.broker(name).nodes.find((node) => node !== master) ?? master).stompPort;
    const consumer = await RawClient.connected(port('hub'));
    consumer.say('SUBSCRIBE\nid:1\ndestination:/queue/orders\nack:client-individual\nreceipt:subscribed\n\n\0');
    await consumer.receipt('subscribed');
    const deliveries = new Map<string, number>();
    let read = 0;
    consumer.socket.on('data', () => {
      for (const { command, headers, body } of consumer.frames.slice(read)) {
        read++;
        if (command !== 'MESSAGE') continue;
        deliveries.set(body.toString(), (deliveries.get(body.toString()) ?? 0) + 1);
        consumer.say(`ACK\nid:${headers['ack']}\n\n\0`);
      }
    });
    const publisher = await RawClient.connected(port('branch'));
    for (let i = 0; i < messages; i++) {
      publisher.say(`SEND\ndestination:/queue/orders\nreceipt:${i}\n\n${i}\0`);
      if (i % 100 === 99) await publisher.receipt(String(i));
      if (i === messages / 2) void cluster.kill(master);
    }
    await until('all messages', () => deliveries.size === messages);
    await until('both queues to be empty', async () => {
      const depths = [await network.depth('branch', '/queue/orders'), await network.depth('hub', '/queue/orders')];
      return depths.every((depth) => depth === 0);
    });
    const twice = [...deliveries].filter(([, times]) => times > 1);
    t.same(twice, [], 'no message arrives twice');
  });
}
