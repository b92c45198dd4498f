import { join } from 'node:path';

import t from 'tap';

import { connect } from '@lockstep/client';

import { untilLevelRaised } from '../harness/feature-level.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const config = `
destinations:
  - { match: /topic/room.>, retainFor: 1h }
  - { match: /queue/audit, stream: true, retain: 2 }
`;

t.test('the client resumes through a fail-over, and a backup restores the streams', async (t) => {
  const cluster = await ProcessCluster.start({ config });
  t.teardown(async () => cluster.stop());
  await untilLevelRaised(cluster);
  const master = await cluster.settled();
  const slave = cluster.nodes.find((node) => node !== master)!;
  const admin = `127.0.0.1:${slave.adminPort}`;
  const producer = await connect(cluster.uriOf(slave));
  const reader = await connect(`failover:(${cluster.uriOf(master)},${cluster.uriOf(slave)})?randomize=false`);
  t.teardown(async () => Promise.all([producer.close(), reader.close()]));
  await producer.send('/topic/room.b', 'b0');
  await producer.send('/queue/log', 'l1', { headers: { 'x-queue-type': 'stream', 'x-max-age': '7D', gap: 'true' } });
  const messages = await reader.subscribe('/topic/room.*', { from: 'first' });
  const next = async (): Promise<string | undefined> => (await messages.next()).value?.text();
  t.equal(await next(), 'b0');
  await cluster.kill(master);
  for (const body of ['a1', 'b2']) await producer.send(`/topic/room.${body[0]}`, body);
  t.same([await next(), await next()], ['a1', 'b2']);

  for (const body of ['1', '2', '3']) await producer.send('/queue/audit', body);
  await until('the stream to be trimmed', async () =>
    (await lockstep('explain', '/queue/audit', '--admin', admin)).stdout.includes('a stream with 2 messages'),
  );
  const late = await lockstep('receive', cluster.uriOf(slave), '/queue/audit', '--from', '0', '--count', '2');
  t.match(late, { stdout: '2\n3\n', stderr: 'gap: messages may be missing' });
  const page = await fetch(`http://${admin}/api/v1/queues/log/messages?since=4000000000`);
  t.match(await page.json(), { messages: { length: 0 } });

  // Messages and jobs for temporary destinations are left out.
  await producer.send('/temp-queue/replies', 'unread');
  await producer.send('/temp-topic/events', 'later', { headers: { AMQ_SCHEDULED_DELAY: '3600000' } });
  const file = join(cluster.directory, 'backup.jsonl');
  t.match(await lockstep('backup', file, '--admin', admin), { code: 0 });
  const restored = await ProcessCluster.start({ nodes: 1, config });
  t.teardown(async () => restored.stop());
  const [node] = restored.nodes;
  await untilLevelRaised(restored);
  await restored.settled();
  t.match(await lockstep('import', file, '--admin', `127.0.0.1:${node!.adminPort}`), { code: 0 });
  const rooms = await lockstep('receive', restored.uriOf(node!), '/topic/room.*', '--from', '1h', '--count', '3');
  t.equal(rooms.stdout, 'b0\na1\nb2\n');
  const raw = await RawClient.connected(node!.stompPort);
  raw.say('SUBSCRIBE\nid:0\ndestination:/queue/log\nx-stream-offset:first\nreceipt:r\n\n\0');
  const { headers } = await raw.frame('MESSAGE');
  t.same([headers['x-stream-offset'], headers['gap']], [headers['message-id'], undefined]);
  t.equal((await raw.receipt('r')).headers['x-stream-offset'], headers['message-id']);
  raw.drop();
});

t.test(
  'subscribers whose sockets stall in a replay of more than 16 MiB stay connected, and miss nothing',
  async (t) => {
    const cluster = await ProcessCluster.start({ nodes: 1, config });
    t.teardown(async () => cluster.stop());
    await untilLevelRaised(cluster);
    const { stompPort } = await cluster.settled();
    const producer = await RawClient.connected(stompPort);
    const filler = 'x'.repeat(64 * 1024);
    const sent: string[] = [];
    const send = async (count: number): Promise<void> => {
      for (let i = 0; i < count; i++) {
        const id = String(sent.length);
        sent.push(id);
        await producer.pour(`SEND\ndestination:/topic/room.a\nn:${id}\nreceipt:${id}\n\n${filler}\0`);
      }
      await producer.receipt(sent.at(-1)!);
    };
    await send(400);
    const readers = await Promise.all(
      ['x-stream-offset:first', 'activemq.retroactive:true'].map(async (header) => {
        const reader = await RawClient.connected(stompPort);
        reader.socket.once('data', () => reader.socket.pause());
        reader.say(`SUBSCRIBE\nid:0\ndestination:/topic/room.*\n${header}\n\n\0`);
        await until('the replay to begin', () => reader.socket.isPaused());
        return reader;
      }),
    );
    await send(400);
    for (const reader of readers) {
      reader.socket.resume();
      await reader.frameWhere('the last message', ({ headers }) => headers['n'] === sent.at(-1));
      const received = reader.frames.slice(1).map(({ headers }) => (headers['gap'] ?? '') + headers['n']);
      t.same(received, sent);
      reader.drop();
    }
    producer.drop();
  },
);
