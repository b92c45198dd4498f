import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';

import t from 'tap';

import { connect } from '@lockstep/client';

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

  // A backup leaves out the messages and schedules for temporary destinations.
  await producer.send('/temp-queue/replies', 'unread');
  await producer.send('/temp-topic/events', 'later', { headers: { AMQ_SCHEDULED_DELAY: '3600000' } });
  const file = join(cluster.directory, 'backup.jsonl');
  t.match(await lockstep('backup', file, '--admin', admin), { code: 0 });
  const restored = await ProcessCluster.start({ nodes: 1, config });
  t.teardown(async () => restored.stop());
  const [node] = restored.nodes;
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

t.test('readers hear of a lapse of retention, a new broker, a restore and a second recovery', async (t) => {
  const start = async (): Promise<ProcessCluster> => {
    const cluster = await ProcessCluster.start({ nodes: 1, config: '' });
    t.teardown(async () => cluster.stop());
    await cluster.settled();
    return cluster;
  };
  const [old, fresh] = await Promise.all([start(), start()]);
  const uriOf = (cluster: ProcessCluster): string => cluster.uriOf(cluster.nodes[0]!);
  const admin = async (cluster: ProcessCluster, ...words: string[]): Promise<void> =>
    void t.match(await lockstep(...words, '--admin', `127.0.0.1:${cluster.nodes[0]!.adminPort}`), { code: 0 });
  const send = async (cluster: ProcessCluster, to: string, from: number, count: number): Promise<void> => {
    const producer = await connect(uriOf(cluster));
    await Promise.all(Array.from({ length: count }, (_, i) => producer.send(to, String(from + i))));
    await producer.close();
  };
  /** The first message, with `!` for a gap, and its offset. */
  const readOne = async (cluster: ProcessCluster, name: string, from: number): Promise<readonly [string, number]> => {
    const { stdout, stderr } = await lockstep('receive', uriOf(cluster), name, '--from', String(from), '--offsets');
    const [offset, body] = stdout.trim().split(/\s+/);
    return [`${stderr.startsWith('gap') ? '!' : ''}${body}`, Number(offset)];
  };

  for (const cluster of [old, fresh])
    await admin(cluster, 'policies', 'set', '/queue/s', 'stream=true', 'maxMessages=10', 'whenFull=drop-oldest');
  await send(old, '/queue/s', 1, 101);
  const [first, offset] = await readOne(old, '/queue/s', 0);
  t.equal(first, '1', 'a stream from its first message');

  await admin(old, 'policies', 'set', '/topic/t', 'retain=9');
  await admin(old, 'policies', 'unset', '/topic/t', 'retain', '--yes');
  await send(old, '/topic/t', 1, 2);
  await admin(old, 'policies', 'set', '/topic/t', 'retain=9');
  await send(old, '/topic/t', 3, 1);
  t.equal((await readOne(old, '/topic/t', offset))[0], '!3', 'an empty topic has lost its retention');

  const file = join(old.directory, 'backup.jsonl');
  await admin(old, 'backup', file);
  const reader = await connect(`failover:(${uriOf(old)},${uriOf(fresh)})?randomize=false`);
  t.teardown(async () => reader.close());
  const messages = await reader.subscribe('/queue/s', { from: 'last' });
  let resumeAt = 0;
  const next = async (): Promise<string> => {
    const message = (await messages.next()).value!;
    resumeAt ||= Number(message.id);
    await message.ack();
    return `${message.headers.has('gap') ? '!' : ''}${message.text()}`;
  };
  t.equal(await next(), '101');
  await send(fresh, '/queue/s', 1001, 150);
  const node = old.nodes[0]!;
  await old.kill(node);
  t.same([await next(), await next()], ['!1001', '1002'], 'the client notices a broker that was set up anew');
  await messages.unsubscribe();

  await admin(fresh, 'purge', '/queue/s');
  await admin(fresh, 'import', file);
  await send(fresh, '/queue/s', 2001, 150);
  for (const before of [offset + 1, offset + 200, offset + 300])
    t.equal((await readOne(fresh, '/queue/s', before))[0], '!1', 'an offset from before a restore');
  const [, restored] = await readOne(fresh, '/queue/s', 0);
  t.equal((await readOne(fresh, '/queue/s', restored + 1))[0], '2');

  const copy = join(old.directory, 'copy');
  await cp(node.data, copy, { recursive: true });
  for (const from of [3001, 4001]) {
    await rm(node.data, { recursive: true });
    await cp(copy, node.data, { recursive: true });
    t.match(await lockstep('recover', node.data, '--yes', '--sole-member'), { code: 0 });
    old.revive(node);
    await old.settled();
    await send(old, '/queue/s', from, 3);
    const [body, at] = await readOne(old, '/queue/s', resumeAt + 1);
    t.equal(body, `!${from}`, 'an offset from before a recovery');
    resumeAt = at;
    await old.kill(node);
  }
});

t.test(
  'subscribers whose sockets stall in a replay of more than 16 MiB stay connected, and miss nothing',
  async (t) => {
    const cluster = await ProcessCluster.start({ nodes: 1, config });
    t.teardown(async () => cluster.stop());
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
