/** What an operator sees of destroyed messages, at a slave of real processes. */

import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

t.setTimeout(0);

const cluster = await ProcessCluster.start({ nodes: 2 });
t.teardown(async () => cluster.stop(!t.passing()));
const master = await cluster.settled();
const slave = cluster.nodes.find((node) => node !== master)!;
const client = await RawClient.connected(slave.stompPort);
t.teardown(() => client.drop());
let receipts = 0;

async function run(...args: string[]): Promise<string> {
  const { stdout, stderr } = await lockstep(...args, '--admin', `http://127.0.0.1:${slave.adminPort}`);
  return stdout + stderr;
}

async function request(head: string, times = 1): Promise<void> {
  client.say(`${head}\n\n\0`.repeat(times - 1));
  client.say(`${head}\nreceipt:${++receipts}\n\n\0`);
  await client.receipt(String(receipts));
}

async function metricsOf(node = slave): Promise<string> {
  return (await cluster.ask(node, '/metrics')).text();
}

t.test('the preview of a limit names the messages that it destroys', async (t) => {
  await request('SEND\ndestination:/queue/q', 500);
  await run('policies', 'set', '/queue/>', 'maxDeliveries=10', 'maxMessages=1000');
  const change = ['policies', 'set', '/queue/q', 'maxMessages=10', 'whenFull=drop-oldest'];
  t.same((await run(...change, '--dry-run')).split('\n').slice(1, -2), [
    'effect: 1 queue changes, 0 connected clients lose access, 490 messages are destroyed',
    '  /queue/q (entry /queue/q instead of entry /queue/>)',
    '    maxDeliveries: 10 deliveries → 6 deliveries (not inherited from /queue/>: repeat the key to keep it)',
    '    maxMessages: 1000 messages → 10 messages',
    '    whenFull: wait → drop-oldest',
    '  /queue/q has 500 messages: 490 messages are destroyed to meet maxMessages',
    'side effects:',
    '  /queue/q loses maxDeliveries (10 deliveries): entry /queue/q applies instead of entry /queue/>, and inherits nothing. Repeat the keys to keep them',
  ]);
  t.match(await run(...change), /490 messages are destroyed.*revision 2 is in force/s);
  await until('the trimmed queue', async () => (await metricsOf()).includes('queue_messages{queue="/queue/q"} 10\n'));
});

t.test('messages that a subscriber misses are counted beyond its subscription', async (t) => {
  await request(
    'SUBSCRIBE\nid:s\ndestination:/topic/>\nack:client\nprefetch-count:1\nactivemq.maximumPendingMessageLimit:2',
  );
  await request('SEND\ndestination:/topic/t', 10);
  const series = 'lockstep_topic_missed_total{topic="/topic/t",reason="displaced",cause="backlog-limit"} 7\n';
  await until('the drops', async () => (await metricsOf()).includes(series));
  await request('UNSUBSCRIBE\nid:s');
  t.match(await run('topics', '--missed'), /\/topic\/t +7 +displaced +backlog-limit/);
  t.match(await run('explain', '/topic/t'), 'subscribers missed 7 messages (displaced)');
  t.match(await (await cluster.ask(master, '/api/v1/topic-drops')).json(), [{ topic: '/topic/t', messages: 7 }]);
  await cluster.logged(slave, /a subscriber of \/topic\/t misses messages \(displaced\)/);
});

t.test('commands, metrics and rates call the displaced messages destroyed', async (t) => {
  await request('SUBSCRIBE\nid:q\ndestination:/queue/q');
  const series = 'lockstep_queue_left_total{queue="/queue/q",reason="autoAcknowledged"} 10\n';
  await until('the empty queue', async () => (await metricsOf()).includes(series));
  await request('UNSUBSCRIBE\nid:q');
  const counts = async (node: typeof slave): Promise<unknown> =>
    (await metricsOf(node)).match(/^lockstep_\w+_(?:left|entered)_total.* [1-9]\d*$/gm);
  t.same(await counts(slave), [
    'lockstep_messages_entered_total 500',
    'lockstep_messages_left_total{reason="autoAcknowledged"} 10',
    'lockstep_messages_left_total{reason="displaced"} 490',
    'lockstep_queue_entered_total{queue="/queue/q"} 500',
    series.trim(),
    'lockstep_queue_left_total{queue="/queue/q",reason="displaced"} 490',
  ]);
  t.same(await counts(master), await counts(slave));
  t.match(
    await run('queues', 'q'),
    /entered +500\nsent with ack:auto +10\ndisplaced +490 +DESTROYED\npresent +0\n.*countLostConnections +true/s,
  );
  t.match(JSON.parse(await run('queues', 'q', '--json')), { account: { entered: 500, left: { displaced: 490 } } });
  t.match(await run('queues', 'unknown'), /^\/queue\/unknown has no messages and no consumers\n\npolicy/);
  const explained = await run('explain', 'q');
  t.match(
    explained,
    /490 messages of \/queue\/q were destroyed.*\nmessages: 500 entered, 500 left \(490 displaced, 10 sent/,
  );
  t.notMatch(explained, 'settled');
});

t.test('explain names the lost connections of a waiting message and of a dead letter', async (t) => {
  await run('policies', 'set', '/queue/watched', 'maxDeliveries=2');
  await request('SEND\ndestination:/queue/watched');
  const peek = async (): Promise<string> => {
    const script = await RawClient.connected(slave.stompPort);
    script.say('SUBSCRIBE\nid:1\ndestination:/queue/watched\nack:client\n\n\0');
    const { headers } = await script.frame('MESSAGE');
    script.drop();
    return headers['message-id']!;
  };
  const explained = (subject: string, text: string): Promise<string> =>
    until(text, async () => {
      const answer = await run('explain', subject);
      return answer.includes(text) && answer;
    });
  const id = await peek();
  t.match(await explained(id, 'lost connection'), '1 of its 1 counted delivery ended with a lost connection');
  await peek();
  t.match(await explained('watched', 'is a dead letter'), 'lost connections counted as deliveries');
  t.match(await run('explain', id), /it is a dead letter.*2 of its 2 counted deliveries ended with a lost connection/s);
});

t.test('a durable subscription has counts, and says that it misses messages while it is full', async (t) => {
  await run('policies', 'set', '/topic/d', 'maxMessages=2');
  const owner = await RawClient.open(slave.stompPort);
  t.teardown(() => owner.drop());
  owner.say('CONNECT\naccept-version:1.2\nhost:h\nclient-id:app\n\n\0');
  owner.say('SUBSCRIBE\nid:1\ndestination:/topic/d\nactivemq.subscriptionName:s\nack:client\nreceipt:r\n\n\0');
  await owner.receipt('r');
  for (let i = 0; i < 3; i++) await request('SEND\ndestination:/topic/d');
  t.match(await run('queues', '/dsub/app.s'), /entered +2\npresent +2/);
  t.match(await run('explain', '/dsub/app.s'), 'it misses the messages of /topic/d: it holds 2 of 2');
  t.match(await run('topics', '--missed'), /\/topic\/d +1 +dropped +queue-full/);
});
