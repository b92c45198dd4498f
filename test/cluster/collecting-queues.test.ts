import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const config = `
destinations:
  - { match: /queue/other, maxDeliveries: 1 }
  - { match: '>', maxMessages: 100, redeliveryDelay: 2s }
  - { match: /queue/audit, topics: [/topic/orders.>], selector: amount > 5 }
`;

t.test('a queue collects topics and an unused one expires, at a slave and through a fail-over', async (t) => {
  const cluster = await ProcessCluster.start({ config });
  t.teardown(async () => cluster.stop());
  const master = await cluster.settled();
  const slave = cluster.nodes.find((node) => node !== master)!;
  const run = async (...args: string[]) => (await lockstep(...args, '--admin', `127.0.0.1:${slave.adminPort}`)).stdout;
  await until('the queue to collect', async () =>
    (await run('queues')).includes('gets /topic/orders.>') ? true : null,
  );

  const client = await RawClient.connected(slave.stompPort);
  const ask = async (command: string, headers: string, body = ''): Promise<void> => {
    const receipt = String(client.frames.length);
    client.say(`${command}\n${headers}\nreceipt:${receipt}\n\n${body}\0`);
    await client.receipt(receipt);
  };
  await ask('SUBSCRIBE', 'id:tab\ndestination:/queue/tab\nx-expires:1000\nx-max-length:100\nselector:never = 1');
  await ask('SEND', 'destination:/queue/tab\npersistent:true', 'unread');
  await ask('SEND', 'destination:/topic/orders.eu\namount:9', 'before');
  await ask('SEND', 'destination:/topic/orders.eu\namount:1', 'small');
  await cluster.kill(master);
  await ask('SEND', 'destination:/topic/orders.us\namount:9', 'after');
  await ask('UNSUBSCRIBE', 'id:tab');

  const shown = await run('queues', 'audit');
  t.match(shown, /\/queue\/audit +2 /);
  t.match(shown, /maxMessages +100 +entry 2: >\n/);
  t.match(shown, /redeliveryDelay +2s +entry 2: >\n/);
  t.match(shown, /maxDeliveries +6 +default\n/);
  t.match(shown, /topics +\/topic\/orders\.> +entry 3: \/queue\/audit\n/);
  t.match(JSON.parse(await run('queues', 'other', '--json')), { policy: { entry: { number: 1 } } });
  t.match(await run('explain', '/topic/orders.eu'), '/queue/audit collects the messages with amount > 5');

  const message = async (body: string) => (await client.frameWhere(body, (one) => String(one.body) === body)).headers;
  await ask('SUBSCRIBE', 'id:1\ndestination:/queue/audit');
  await ask('SUBSCRIBE', 'id:2\ndestination:/queue/ActiveMQ.DLQ');
  t.match(await message('before'), { destination: '/queue/audit', 'original-destination': '/topic/orders.eu' });
  t.match(await message('after'), { destination: '/queue/audit' });
  t.match(await message('unread'), { 'dead-letter-reason': 'expired' });
  // The queue is deleted by a later entry of the log.
  await until('the end of the queue', async () => !(await run('queues')).includes('/queue/tab'));
  client.drop();
});
