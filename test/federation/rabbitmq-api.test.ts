/** Tests RabbitMQ's HTTP API with RabbitMQ's own tool, at a slave of three nodes with users. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const launch = { variables: { LOCKSTEP_USERS: 'ann:secret:ops' } };
const cluster = await ProcessCluster.start({ launch, login: 'ann:secret' });
t.teardown(async () => cluster.stop(!t.passing()));
const master = await cluster.connected();
const [slave, other] = cluster.nodes.filter((node) => node !== master);

async function rabbitmqadmin(password: string, ...args: string[]): Promise<unknown> {
  const target = ['-H', '127.0.0.1', '-P', String(slave!.adminPort), '-u', 'ann', '-p', password];
  return JSON.parse((await promisify(execFile)('rabbitmqadmin', [...target, '-f', 'raw_json', ...args])).stdout);
}

async function check(name: string): Promise<number> {
  return (await cluster.ask(slave!, `/api/health/checks/${name}`)).status;
}

t.test('rabbitmqadmin shows the queues, counters and nodes of the whole broker', async (t) => {
  const client = await RawClient.accepted(
    other!.stompPort,
    'CONNECT\naccept-version:1.2\nhost:/\nlogin:ann\npasscode:secret\n\n\0',
  );
  t.teardown(() => client.drop());
  client.say('SEND\ndestination:/queue/idle\n\n1\0SEND\ndestination:/queue/orders\n\n2\0');
  client.say('SUBSCRIBE\nid:1\ndestination:/queue/orders\nack:client\n\n\0');
  await client.frame('MESSAGE');
  t.strictSame(await rabbitmqadmin('secret', 'list', 'queues', 'name', 'messages_ready', 'consumers'), [
    { name: 'idle', consumers: 0, messages_ready: 1 },
    { name: 'orders', consumers: 1, messages_ready: 0 },
  ]);
  // The totals leave out a node that does not answer within a second.
  const overview = await until("the counters of the client's node", async () => {
    const rows = await rabbitmqadmin('secret', 'show', 'overview', 'message_stats');
    return (rows as [{ message_stats: { publish: number } }])[0].message_stats.publish > 0 && rows;
  });
  t.match(overview, [{ message_stats: { publish: 2, deliver_get: 1 } }]);
  const nodes = (await rabbitmqadmin('secret', 'list', 'nodes', 'name', 'mem_used', 'mem_alarm')) as object[];
  t.match(nodes[cluster.nodes.indexOf(slave!)], { name: `rabbit@${slave!.id}`, mem_used: Number, mem_alarm: false });
  await t.rejects(rabbitmqadmin('wrong', 'list', 'queues'), /Access refused/);
});

t.test('the health checks tell the listeners, and whether the node may be stopped', async (t) => {
  const expected = {
    'ready-to-serve-clients': 200,
    [`port-listener/${slave!.stompPort}`]: 200,
    [`port-listener/${master.stompPort}`]: 503,
    'port-listener/stomp': 400,
    'protocol-listener/stomp,http': 200,
    'protocol-listener/amqp': 503,
    'certificate-expiration/4/weeks': 200,
    'certificate-expiration/4/moons': 400,
    'node-is-quorum-critical': 200,
  };
  for (const [name, status] of Object.entries(expected)) t.equal(await check(name), status, name);
  await cluster.kill(other!);
  await until('the node to be critical', async () => (await check('node-is-quorum-critical')) === 503);
});
