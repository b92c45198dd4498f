import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const subscribe = 'SUBSCRIBE\nid:0\ndestination:/queue/q\nack:client-individual\nreceipt:subscribed\n\n\0';

t.test('after SIGSTOP beyond its lease, a slave holds back what another consumer has acknowledged', async (t) => {
  const cluster = await ProcessCluster.start({ config: 'cluster: { lease: 1s }' });
  t.teardown(() => cluster.stop(!t.passing()));
  const master = await cluster.settled();
  const slave = cluster.nodes.find((node) => node !== master)!;
  const late = await RawClient.connected(slave.stompPort);
  const other = await RawClient.connected(master.stompPort);
  t.teardown(() => [late, other].map((client) => client.drop()));
  late.say(subscribe.replace('\n', '\nactivemq.priority:5\n'));
  other.say(subscribe);
  for (const client of [late, other]) await client.receipt('subscribed');
  late.say('SEND\ndestination:/queue/q\nAMQ_SCHEDULED_DELAY:400\nreceipt:sent\n\nfirst\0');
  await late.receipt('sent');

  // The slave has applied the whole log, and the delivery will wait in the slave's socket.
  cluster.signal(slave, 'SIGSTOP');
  const { headers } = await other.frame('MESSAGE');
  other.say(`ACK\nid:${headers['ack']}\n\n\0UNSUBSCRIBE\nid:0\nreceipt:done\n\n\0`);
  await other.receipt('done');
  const framesBefore = late.frames.length;
  cluster.signal(slave, 'SIGCONT');
  other.say('SEND\ndestination:/queue/q\n\nsecond\0');
  t.equal((await late.frame('MESSAGE', framesBefore)).body.toString(), 'second');
});

t.test('a master that wakes gives no messages to the consumers that have left it meanwhile', async (t) => {
  const cluster = await ProcessCluster.start({ config: 'cluster: { lease: 1s }', hasDefaultElection: true });
  t.teardown(() => cluster.stop(!t.passing()));
  const frozen = await cluster.connected();
  const other = cluster.nodes.find((node) => node !== frozen)!;
  const gone = await Promise.all([1, 2, 3, 4].map(() => RawClient.connected(frozen.stompPort)));
  for (const client of gone) client.say(subscribe.replace('\n', '\nactivemq.prefetchSize:5\n'));
  for (const client of gone) await client.receipt('subscribed');
  cluster.signal(frozen, 'SIGSTOP');
  await until(
    'a new master',
    async () => ![undefined, null, frozen.id].includes((await cluster.status(other))?.master),
  );
  // The end of each connection is behind a heart-beat.
  for (const client of gone) await client.pour('\n');
  for (const client of gone) client.drop();
  const moved = await RawClient.connected(other.stompPort);
  t.teardown(() => moved.drop());
  moved.say(subscribe.replace('\n', '\nactivemq.prefetchSize:1\n'));
  cluster.signal(frozen, 'SIGCONT');
  // A backlog always waits, from which a second consumer would take the oldest messages.
  const send = (number: number): void => moved.say(`SEND\ndestination:/queue/q\n\n${number}\0`);
  for (let number = 0; number < 30; number++) send(number);
  const got: number[] = [];
  for (let left = 40; left > 0; left -= (await cluster.ask(frozen, '/readyz')).ok ? 1 : 0) {
    const { headers, body } = await moved.frame('MESSAGE');
    moved.frames.length = 0;
    send(30 + got.length);
    got.push(Number(body.toString()));
    moved.say(`ACK\nid:${headers['ack']}\n\n\0`);
  }
  t.same(got, [...got.keys()]);
});
