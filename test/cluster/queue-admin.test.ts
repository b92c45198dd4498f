import { join } from 'node:path';

import t from 'tap';

import { lockstep } from '../harness/commands.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import type { RawFrame } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

t.test('queues can be administered through any node, and stay paused after a fail-over', async (t) => {
  const cluster = await ProcessCluster.start({});
  t.teardown(async () => cluster.stop());
  const master = await cluster.settled();
  const [slave, other] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await lockstep(...args, '--admin', `127.0.0.1:${slave.adminPort}`);
    t.same([code, stderr], [0, ''], args.join(' '));
    return stdout.trim();
  };

  t.equal((await lockstep('send', cluster.failoverUri, '/queue/orders', 'x', '--count', '6000')).code, 0);
  const client = await RawClient.connected(other.stompPort);
  client.say('SUBSCRIBE\nid:1\ndestination:/queue/orders\nack:client-individual\nprefetch-count:1\n\n\0');
  const { headers } = await client.frame('MESSAGE');
  t.equal(
    await run('move', 'orders', 'elsewhere', '--count', '10'),
    '10 messages moved from /queue/orders to /queue/elsewhere',
  );
  t.equal(await run('purge', 'orders'), '5,989 messages purged from /queue/orders');

  client.say(`NACK\nid:${headers['ack']}\naction:dead-letter\nreceipt:n\n\n\0`);
  await client.frame('RECEIPT');
  t.equal(
    await run('pause', 'orders'),
    '/queue/orders is paused: its messages are not delivered until `lockstep resume /queue/orders`',
  );
  t.equal(await run('retry', 'orders'), '1 dead letter of /queue/orders returned to its original queue');

  await cluster.kill(master);
  const { queues } = await until('the next master to answer', async () => {
    const answer = await lockstep('queues', '--json', '--admin', `127.0.0.1:${slave.adminPort}`);
    if (answer.code !== 0) return null;
    const queues = JSON.parse(answer.stdout) as readonly { readonly name: string; readonly consumers: number }[];
    return queues.some(({ consumers }) => consumers > 0) ? { queues } : null;
  });
  t.match(
    queues.toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    [
      { name: '/queue/elsewhere', depth: 10, paused: false },
      { name: '/queue/orders', depth: 1, unsettled: 0, paused: true },
    ],
  );
  const seen = client.frames.length;
  t.equal(await run('resume', 'orders'), '/queue/orders is resumed');
  const again = await client.frame('MESSAGE', seen);
  t.match(again.headers, { 'message-id': headers['message-id'], 'delivery-count': '1', destination: '/queue/orders' });
  const refused = await lockstep('delete', 'orders', '--admin', `127.0.0.1:${slave.adminPort}`);
  t.match([refused.code, refused.stderr], [1, /1 consumer has subscribed to \/queue\/orders/]);
  t.match(await lockstep('delete', 'orders', '--force', '--admin', `127.0.0.1:${slave.adminPort}`), {
    code: 0,
    stdout: '1 message of /queue/orders deleted',
    stderr: '/queue/orders still exists, because it has 1 consumer',
  });
  client.drop();
});

t.test('dead letters of two durable subscriptions return to both, after a crash and from a backup', async (t) => {
  const cluster = await ProcessCluster.start({});
  t.teardown(async () => cluster.stop());
  const master = await cluster.settled();
  const slave = cluster.nodes.find((node) => node !== master)!;
  const run = async (...args: string[]) => lockstep(...args, '--admin', `127.0.0.1:${slave.adminPort}`);
  const client = await RawClient.connected(slave.stompPort);
  t.teardown(() => client.drop());
  const ids = ['a', 'b'];
  for (const id of ids) {
    const headers = `id:${id}\nx-queue-name:${id}\nauto-delete:false\nack:client-individual\nreceipt:${id}`;
    client.say(`SUBSCRIBE\ndestination:/topic/t\n${headers}\n\n\0`);
    await client.receipt(id);
  }
  let [from, receipts] = [0, 0];
  /** Settles the next message of each subscription. */
  const settleBoth = async (command: string): Promise<void> => {
    const acks: string[] = [];
    for (const id of ids) {
      const wanted = ({ headers }: RawFrame): boolean => headers['subscription'] === id;
      acks.push((await client.frameWhere(`a message for ${id}`, wanted, from)).headers['ack']!);
    }
    from = client.frames.length;
    for (const ack of acks) client.say(`${command}\nid:${ack}\naction:dead-letter\nreceipt:${++receipts}\n\n\0`);
    await client.receipt(String(receipts));
  };
  client.say('SEND\ndestination:/topic/t\n\nm\0');
  await settleBoth('NACK');
  const file = join(t.testdir(), 'backup.jsonl');
  t.equal((await run('backup', file)).code, 0);

  await cluster.kill(master);
  await cluster.master(master);
  const retry = async (): Promise<string> =>
    until('the new master to know its consumers', async () => {
      const { code, stdout } = await run('retry');
      return code === 0 ? stdout : null;
    });
  t.match(await retry(), /^2 dead letters returned/);
  await settleBoth('ACK');
  t.equal((await run('import', file)).code, 0);
  t.match(await retry(), /^2 dead letters returned/);
  await settleBoth('ACK');

  t.match(await run('pause', 'ActiveMQ.DQL'), { code: 0, stderr: /^warning: \/queue\/ActiveMQ.DQL was unknown/ });
});
