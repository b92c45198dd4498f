import { PassThrough, Transform } from 'node:stream';
import t from 'tap';
import type { Test } from 'tap';

import type { RestartableServer } from '../compatibility/index.ts';
import { LinkProxy } from '../harness/link-proxy.ts';
import { until } from '../harness/until.ts';
import { bridgedTo, Collector } from './bridged-broker.ts';
import { LinkedLockstep, numbered, sendBodies } from './bridged-network.ts';
import { withoutProbes } from './durable-topics-with.ts';
import { client, localClient } from './links-with.ts';

interface Line {
  readonly server: RestartableServer;
  /** While true, each connection loses all that it sends from its first ACK on. */
  isLosing: boolean;
  lost: string;
}

async function openLine(t: Test, remote: RestartableServer): Promise<Line> {
  const proxy = await LinkProxy.open([remote.port], () => {
    let isMute = false;
    const near = new Transform({
      transform(chunk: Buffer, _encoding, done): void {
        isMute ||= line.isLosing && chunk.includes('ACK\n');
        if (isMute) line.lost += chunk.toString();
        done(null, isMute ? undefined : chunk);
      },
    });
    return { near, far: new PassThrough() };
  });
  t.teardown(async () => proxy.close());
  const line = { server: { ...remote, port: proxy.ports[0]! }, isLosing: true, lost: '' };
  return line;
}

/** Defines the tests in which an ActiveMQ delivers messages again that Lockstep has stored. */
export function testLostAcksWith(remote: RestartableServer): void {
  t.test('messages whose ACKs are lost with the master arrive once', async (t) => {
    const line = await openLine(t, remote);
    const local = await bridgedTo(line.server, [], 3);
    t.teardown(async () => local.stop(!t.passing()));
    const master = await local.settled();
    const sender = await client(t, remote);
    const bodies = numbered(20);
    const queues = ['/queue/lost.a', '/queue/lost.b'];
    await sendBodies(sender, queues.join(), bodies, 'duplicate-id:same\n');
    const collectors = await Promise.all(
      queues.map(async (queue) => Collector.of(await localClient(local, master), queue)),
    );
    await until('all messages', () => collectors.every(({ messages }) => messages.length >= bodies.length));
    for (const { client: consumer, bodies: received, messages } of collectors) {
      t.same(received, bodies, 'messages with one `duplicate-id`, and copies with one message id, are all stored');
      t.match(messages[0]!.headers, { 'duplicate-id': 'same' });
      consumer.say('DISCONNECT\nreceipt:gone\n\n\0');
      await consumer.receipt('gone');
    }
    await local.kill(master);
    line.isLosing = false;
    for (const queue of queues) {
      await sendBodies(sender, queue, ['last']);
      // The repetitions must not use up the credit of a consumer that takes one message at a time.
      const next = await Collector.of(await localClient(local, master), queue, 'prefetch-count:1\n');
      await until(`the last message of ${queue}`, () => next.bodies.includes('last'));
      t.same(next.bodies, ['last'], queue);
    }
  });

  t.test('messages of a queue and of a durable subscription arrive once after both brokers restart', async (t) => {
    const line = await openLine(t, remote);
    const [topic, drained, collecting] = ['/topic/restarted', '/queue/restarted', '/queue/collecting'];
    const link = { duplex: true, include: [topic], drain: [drained] };
    const destinations = [{ match: collecting, topics: [topic] }];
    const local = await LinkedLockstep.start(t, line.server, link, { destinations });
    const sender = await client(t, remote);
    await until('the link to subscribe durably', async () => {
      await sendBodies(sender, topic, ['probe']);
      return line.lost.includes('subscription:durable-');
    });
    const bodies = numbered(50);
    const broker = local.network.broker('local');
    await local.run('pause', 'remote');
    for (const destination of [topic, drained]) await sendBodies(sender, destination, bodies);
    await local.run('resume', 'remote');
    await local.untilDepth(drained, bodies.length);
    await until('the backlog', async () => (await local.network.depth('local', collecting))! > bodies.length);

    // After its restart, ActiveMQ does not mark the messages as redelivered.
    await broker.kill(broker.nodes[0]!);
    await remote.restart();
    line.isLosing = false;
    const next = await client(t, remote);
    for (const destination of [topic, drained]) await sendBodies(next, destination, ['last']);
    broker.revive(broker.nodes[0]!);
    await local.network.linked('local');
    for (const queue of [drained, collecting]) {
      const here = await Collector.of(await local.client(), queue);
      await until(`the last message of ${queue}`, () => here.bodies.includes('last'));
      t.same(withoutProbes(here), [...bodies, 'last'], queue);
    }
  });
}
