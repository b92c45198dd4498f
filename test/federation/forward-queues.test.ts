import t from 'tap';

import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { Network } from './network.ts';

const queue = '/forward/branch';
const destinations = [
  { match: '/topic/brief', timeToLive: '1s' },
  { match: '/topic/>' },
  // If a pattern could match a forward queue, this entry would leave only one message in it.
  { match: '>', maxMessages: 1, whenFull: 'drop-oldest' },
  { match: queue, maxMessages: 5, whenFull: 'drop-oldest' },
];

t.test('what waits for a branch is filtered, expires, is limited, and outlasts a crash of the hub', async (t) => {
  const network = await Network.start([
    { name: 'hub', settings: { destinations } },
    { name: 'branch', links: [{ to: 'hub', exclude: ['/topic/private.>'] }] },
  ]);
  t.teardown(async () => network.stop(!t.passing()));
  const [hub, branch] = [network.broker('hub'), network.broker('branch')];
  const run = async (...args: readonly string[]): Promise<string> => {
    const { stdout, stderr } = await lockstep(...args, '--admin', `127.0.0.1:${hub.nodes[0]!.adminPort}`);
    return (stdout + stderr).replaceAll(/\s+/g, ' ');
  };
  const send = async (topic: string, bodies: string, lines = ''): Promise<void> => {
    const producer = await RawClient.connected(network.port('hub'));
    for (const body of bodies.split(' ')) {
      producer.say(`SEND\ndestination:/topic/${topic}\nreceipt:${body}\n${lines}\n${body}\0`);
      await producer.receipt(body);
    }
    producer.drop();
  };
  const subscribe = async (): Promise<RawClient> => {
    const connect = 'CONNECT\naccept-version:1.2\nhost:h\nclient-id:c\n\n\0';
    const client = await RawClient.accepted(network.port('branch'), connect);
    client.say('SUBSCRIBE\nid:1\ndestination:/topic/>\nactivemq.subscriptionName:all\nreceipt:s\n\n\0');
    await client.receipt('s');
    return client;
  };
  const bodiesOf = ({ frames }: RawClient): string[] =>
    frames.flatMap(({ command, body }) => (command === 'MESSAGE' && String(body) !== 'probe' ? [String(body)] : []));
  const hasDepth = async (depth: number): Promise<unknown> =>
    until(`${depth} messages for the branch`, async () => (await network.depth('hub', queue)) === depth);
  const stopBranch = async (): Promise<void> => {
    await hasDepth(0);
    await branch.kill(branch.nodes[0]!);
    await until('the branch to be away', async () => (await run('links')).includes('links discard branch'));
  };

  const first = await subscribe();
  await until('the subscription to be known', async () => {
    await send('news', 'probe');
    return first.count('MESSAGE') > 0;
  });
  await send('private.a', 'p1 p2');
  await stopBranch();
  await hub.kill(hub.nodes[0]!);
  hub.revive(hub.nodes[0]!);
  await send('private.a', 'p3 p4');
  await send('news', 'purged');
  t.match(await run('purge', queue), '1 message');
  await send('brief', 'b1 b2', 'persistent:true\n');
  await send('news', 'b3', 'expiration:500\n');
  await send('news', 'n1');
  await hasDepth(1);
  t.equal(await network.depth('hub', '/queue/ActiveMQ.DLQ'), 0);
  await send('news', 'n2 n3 n4 n5 n6');
  await hasDepth(5);
  t.equal((await lockstep('browse', hub.uriOf(hub.nodes[0]!), queue)).stdout, 'n2\nn3\nn4\nn5\nn6\n');
  t.match(await run('explain', queue), /3 expired.*broker branch, which can't be reached|can't be reached.*3 expired/);
  t.match(await run('move', queue, '/queue/other'), 'cannot be moved');

  await hub.kill(hub.nodes[0]!);
  hub.revive(hub.nodes[0]!);
  branch.revive(branch.nodes[0]!);
  const second = await subscribe();
  await until('the last message', () => bodiesOf(second).includes('n6'));
  t.same([bodiesOf(first), bodiesOf(second)], [[], ['n2', 'n3', 'n4', 'n5', 'n6']]);
  for (const frame of ['SUBSCRIBE\nid:1', 'SEND']) {
    const client = await RawClient.connected(network.port('hub'));
    client.say(`${frame}\ndestination:${queue}\n\n\0`);
    t.match((await client.frame('ERROR')).headers, { message: /no such kind of destination/ });
  }

  await stopBranch();
  await send('news', 'd1 d2');
  t.match(await run('links', 'discard', 'branch'), '2 messages');
  await hasDepth(0);
  t.match(await network.ask('hub', '/api/v1/backlogs'), { length: 0 });
});
