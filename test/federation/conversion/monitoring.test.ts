/** Runs RabbitMQ's monitoring tools against a converted broker, as a user who has only the tag `monitoring`. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

import t from 'tap';

import { freePorts } from '../../harness/free-ports.ts';
import { program, ProgramRun } from '../../harness/program-runs.ts';
import { RawClient } from '../../harness/raw-client.ts';
import { until } from '../../harness/until.ts';

const [stomp, admin] = (await freePorts(2)) as [number, number];
const directory = t.testdir({
  'definitions.json': JSON.stringify({
    users: [
      { name: 'shop', password: 'secret', tags: [] },
      { name: 'nagios', password: 'secret', tags: ['monitoring'] },
    ],
    permissions: [{ user: 'shop', vhost: '/', configure: '.*', write: '.*', read: '^orders$' }],
    exchanges: [{ name: 'sales', type: 'topic' }],
    queues: [{ name: 'orders' }],
    bindings: [{ source: 'sales', routing_key: 'eu.#', destination: 'orders' }],
  }),
  'rabbitmq.conf': `stomp.listeners.tcp.1 = 127.0.0.1:${stomp}\nmanagement.tcp.port = ${admin}\nstomp.default_user = shop\nstomp.default_pass = secret`,
});
const env = { ...process.env, NODE_OPTIONS: '' };
const run = async (command: string, ...args: string[]): Promise<string> =>
  (await promisify(execFile)(command, args, { cwd: directory, env })).stdout;

async function ask(path: string, method = 'GET'): Promise<Response> {
  return fetch(`http://127.0.0.1:${admin}${path}`, {
    method,
    headers: { authorization: `Basic ${btoa('nagios:secret')}` },
  });
}

async function connect(login = ''): Promise<RawClient> {
  const client = await RawClient.open(stomp);
  t.teardown(() => client.drop());
  client.say(`CONNECT\naccept-version:1.2\n${login}\n\0`);
  await client.frameWhere('an answer', () => true);
  return client;
}

// Nothing listens at the old broker's address.
await run(
  program,
  'convert',
  'definitions.json',
  'rabbitmq.conf',
  '--to',
  '.',
  '--from',
  `tcp://127.0.0.1:${(await freePorts(1))[0]}`,
);
const node = new ProgramRun(['start', '--config', join(directory, 'lockstep.yaml')]);
t.teardown(() => node.child.kill('SIGKILL'));
await until('the node to be ready', () =>
  ask('/readyz').then(
    ({ ok }) => ok,
    () => false,
  ),
);

await t.test('clients without a login are admitted only with the settings', async (t) => {
  t.match((await connect()).told(), /^ERROR .*until it has permissions/);
  const login = [
    '--admin',
    `http://127.0.0.1:${admin}`,
    '--login',
    'lockstep-admin',
    '--passcode-file',
    'admin.passcode',
  ];
  await run(program, 'settings', 'apply', 'broker.yaml', '--yes', ...login);
  const client = await connect();
  for (const id of [1, 2, 3]) client.say(`SEND\ndestination:/exchange/sales/eu.a\nreceipt:${id}\n\n${id}\0`);
  await client.receipt('3');
  client.say('SUBSCRIBE\nid:1\ndestination:/queue/orders\nack:client\nprefetch-count:1\n\n\0');
  client.say(`ACK\nid:${(await client.frame('MESSAGE')).headers['ack']}\nreceipt:done\n\n\0`);
  await client.receipt('done');
  await client.frameWhere('the second message', ({ body }) => body.toString() === '2');
  t.match(readFileSync(join(directory, 'report.md'), 'utf8'), 'it is a user for the admin port');
});

await t.test('the user sees the queue, and can neither read nor change it', async (t) => {
  t.match(await (await ask('/api/queues')).json(), [
    { name: 'orders', messages: 2, message_stats: { publish: 3, ack: 1, deliver_get: 2 } },
  ]);
  for (const [path, method] of [
    ['queues/orders/messages'],
    ['queues/orders/messages', 'DELETE'],
    ['backup'],
    ['settings'],
  ])
    t.equal((await ask(`/api/v1/${path}`, method)).status, 403, `${method} ${path}`);
  t.notMatch(await (await ask('/api/v1/connections')).text(), 'groups');
  const client = await connect('login:nagios\npasscode:secret\n');
  client.say('SUBSCRIBE\nid:1\ndestination:/queue/orders\nbrowser:true\n\n\0');
  t.match((await client.frame('ERROR')).headers['message'], 'no read permission');
});

await t.test('a user without a tag cannot use the admin port', async (t) => {
  const headers = { authorization: `Basic ${btoa('shop:secret')}` };
  t.equal((await fetch(`http://127.0.0.1:${admin}/metrics`, { headers })).status, 403);
});

await t.test('the checks of Nagios report the backlog', async (t) => {
  const check = (name: string, ...args: string[]): Promise<string> =>
    run(
      `check_rabbitmq_${name}`,
      '-H',
      '127.0.0.1',
      '--port',
      String(admin),
      '--username',
      'nagios',
      '--password',
      'secret',
      ...args,
    ).catch(({ stdout, stderr }: { stdout: string; stderr: string }) => stdout + stderr);
  t.match(await check('overview', '-c', '1,1,1'), /CRITICAL - messages CRITICAL \(2\)/);
  t.match(await check('queue', '--queue', 'orders', '-w', '1,-1,-1,-1'), /WARNING - messages WARNING \(2\)/);
  t.match(await check('objects'), / OK - /);
  t.match(await check('connections'), / OK - connections OK \([1-9]/);
  t.match(await check('aliveness'), / OK - /);
  for (const name of ['partition', 'watermark']) t.match(await check(name, '--node', 'a'), / OK - /, name);
});

await t.test('rabbitmqadmin lists exchanges, bindings, consumers and connections', async (t) => {
  const target = ['-H', '127.0.0.1', '-P', String(admin), '-u', 'nagios', '-p', 'secret', '-f', 'raw_json'];
  const list = async (...args: string[]): Promise<unknown[]> =>
    JSON.parse(await run('rabbitmqadmin', ...target, 'list', ...args)) as unknown[];
  t.same((await list('exchanges', 'name', 'type')).at(-1), { name: 'sales', type: 'topic' });
  t.same(await list('bindings', 'source', 'routing_key', 'destination'), [
    { source: '', routing_key: 'orders', destination: 'orders' },
    { source: 'sales', routing_key: 'eu.#', destination: 'orders' },
  ]);
  t.match(await list('consumers'), { length: 1, 0: { queue: { name: 'orders', vhost: '/' } } });
  t.match((await list('connections'))[0], { vhost: '/', state: 'running', peer_host: '127.0.0.1' });
});

await t.test('the calls of Datadog and Telegraf are answered', async (t) => {
  const expected = {
    overview: {
      rabbitmq_version: /^\d+\.\d+\.\d+$/,
      listeners: [{ protocol: 'stomp', port: stomp }],
      message_stats: { ack: 1 },
    },
    'queues/%2F/orders/bindings': { length: 2 },
    'vhosts/%2F/connections': [{ vhost: '/' }],
    'nodes/rabbit@a/memory': { memory: { total: { rss: Number } } },
    'federation-links': { length: 0 },
    shovels: [{ name: 'old', state: 'terminated' }],
  };
  for (const [path, answer] of Object.entries(expected))
    t.match(await (await ask(`/api/${path}`)).json(), answer, path);
});
