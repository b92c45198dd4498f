/** Frames, settings, commands and the admin API agree about names, hosts and queues. */
import t from 'tap';

import { ProcessCluster, until } from '../harness/index.ts';
import { lockstep } from '../harness/program-runs.ts';
import type { ReceiptClient } from '../harness/receipt-client.ts';
import { ask, connectToHost, get, hostSettings, startWithHosts } from './virtual-host-support.ts';

t.setTimeout(0);

const { password } = hostSettings.users[0] as { readonly password: string };
const users = [
  ...hostSettings.users,
  ...['hr', 'web', 'prom', 'boss'].map((name) => ({ name, password, groups: [name] })),
];
const cluster = await startWithHosts(3, {
  users,
  hosts: ['127.0.0.1'],
  exchanges: [{ name: 'chat', type: 'topic' }],
  destinations: [{ match: '/queue/Consumer.>', deadLetter: 'individual' }],
  permissions: [
    { match: '/topic/user.{user}', read: ['web'], write: ['hr'] },
    { match: '/queue/work', read: ['hr'], write: ['web'], create: ['hr'] },
    { match: '/topic/A', read: ['hr'], write: ['hr'] },
    { match: '/queue/Q', read: ['hr'], write: ['hr'] },
    { host: 'shop', match: '>', read: ['shop'], write: ['shop'] },
    { host: '/', match: '>', read: ['default', 'hr', 'web'], write: ['default', 'hr', 'web'], admin: ['boss', 'ops'] },
    { match: '>', admin: ['ops'], watch: ['prom'] },
  ],
});
t.teardown(() => cluster.stop());
const master = await cluster.settled();
const node = cluster.nodes.find((one) => one !== master)!;
const run = async (...args: readonly string[]): Promise<string> => {
  const { stdout, stderr } = await lockstep(...args, '--admin', `http://root:guest@127.0.0.1:${node.adminPort}`);
  return stdout + stderr;
};
const open = (login: string, host = '/'): Promise<ReceiptClient> => connectToHost(node, login, host);

t.test('an entry closes what it names, in each spelling and each host', async (t) => {
  await run('permissions', 'set', '/queue/payroll', 'read=hr', '--host', '*');
  t.match(await (await open('ann', 'shop')).subscribe('/queue/payroll'), /no read permission/);
  for (const written of ['/amq/queue/a', '/queue/b,/queue/c', '/exchange/chat'])
    await run('permissions', 'set', written, 'read=hr');
  for (const name of ['/queue/payroll', '/queue/a', '/queue/b', '/queue/c', '/exchange/chat/room'])
    t.match(await (await open('dee')).subscribe(name), /no read permission/, name);
  t.match(await run('permissions', 'set', '/queues/d', 'read=hr', '--dry-run'), /matches nothing: write \/queue\/d/);
  t.match(await run('explain', '/exchange/chat/room'), '/topic/chat.room');
});

t.test('the master decides whether a queue exists', async (t) => {
  t.match(await (await open('web')).send('/queue/work', 'early'), /no create permission/);
  const worker = await connectToHost(master, 'hr', '/');
  await worker.subscribe('/queue/work');
  const web = await open('web');
  t.same(
    await Promise.all([web.send('/queue/work', '1'), web.send('/queue/other', '2'), web.send('/queue/work', '3')]),
    Array(3).fill('RECEIPT'),
  );
  await worker.message('3');
  t.same(worker.bodies, ['1', '3']);
});

t.test('a binding of A::Q concerns open connections, and a preview says when its messages stop', async (t) => {
  const [web, hr] = [await open('web'), await open('hr')];
  t.equal(await web.send('/queue/A::Q', 'before'), 'RECEIPT');
  t.equal(await hr.subscribe('A::Q', { 'subscription-type': 'MULTICAST' }), 'RECEIPT');
  t.match(await web.send('/queue/A::Q', 'after'), /no write permission for \/topic\/A/);
  t.match(await run('permissions', 'set', '/topic/A', 'write=hr,web'), /stop reaching the subscribers of \/queue\/Q/);
  t.match(
    await run('permissions', 'set', '/topic/A', 'write=hr', '--dry-run'),
    /begin to reach the subscribers of \/queue\/Q/,
  );
});

t.test("an entry with {user} takes only the reader's own topics out of a pattern", async (t) => {
  const hr = await open('hr');
  t.equal(await hr.subscribe('/topic/user.>'), 'RECEIPT');
  for (const user of ['hr', 'web']) await hr.send(`/topic/user.${user}`, user);
  await hr.message('web');
  t.same(hr.bodies, ['web']);
});

t.test('a preview says what it has checked', async (t) => {
  await (await open('dee')).send('/topic/quiet', 'x');
  const isQuiet = async (): Promise<boolean> =>
    !(await ask(node, 'root', 'GET', '/api/v1/connections')).text.includes('/topic/quiet');
  await until('a quiet producer', isQuiet);
  t.match(
    await run('permissions', 'set', '/topic/quiet', 'write=hr', '--dry-run'),
    /1 connected client loses access\n +checked: /,
  );
});

t.test('the admin port shows neither jobs nor secret names to those who may not use them', async (t) => {
  const dee = await open('dee');
  await dee.send('/queue/later', 'a job', { AMQ_SCHEDULED_CRON: '0 0 1 1 *' });
  t.equal((await ask(node, 'boss', 'GET', '/api/v1/queues/%2Fscheduled%2Fjobs/messages')).status, 403);
  for (const name of ['/temp-queue/r', '/temp-queue/s']) await dee.subscribe(name);
  const secret = /\d{30}\./;
  t.match((await ask(node, 'boss', 'GET', '/api/v1/subscriptions')).text, secret);
  for (const list of ['v1/subscriptions', 'v1/queues', 'v1/hosts/queues', 'queues', 'consumers']) {
    const { text } = await ask(node, 'prom', 'GET', `/api/${list}`);
    t.same([text.includes('remote-temp-'), secret.test(text)], [true, false], list);
  }
  const { next } = await get<{ next: string }>(node, 'prom', '/api/v1/subscriptions?limit=1&search=remote-temp-');
  t.notMatch(Buffer.from(next, 'base64url').toString(), secret);
});

t.test('the dead letters of a pattern can be shown and purged', async (t) => {
  const dee = await open('dee');
  await dee.subscribe('/queue/Consumer.A.VirtualTopic.>', { ack: 'client' });
  await dee.send('/topic/VirtualTopic.x', 'bad');
  await dee.ask('NACK', { id: (await dee.message('bad')).headers['ack']!, requeue: 'false' });
  const path = `/api/v1/queues/${encodeURIComponent('/queue/DLQ.Consumer.A.VirtualTopic.>')}`;
  t.match(await get(node, 'root', path), { depth: 1 });
  t.equal((await ask(node, 'root', 'DELETE', `${path}/messages`)).status, 200);
  t.match(await get(node, 'root', path), { depth: 0 });
});

t.test('a test of a login knows the hosts', async (t) => {
  const shown = await run('users', 'test', 'ann', '--password', 'guest');
  t.match(shown, /the user can enter shop\n[^]*^shop +> +read, write/m);
  t.notMatch(shown, '/queue/work');
  t.match(
    await run('users', 'test', 'ann', '--password', 'guest', '--host', 'lab'),
    /refused: no access to virtual host lab/,
  );
});

t.test('a link stays out of the default host when it loses its own', async (t) => {
  await run('users', 'set', 'bob', '--group', 'other');
  t.match(
    (await connectToHost(node, 'bob', '/', { 'lockstep-link': 'x' })).answer.headers['message'],
    /may not act as a link/,
  );

  await run('users', 'set', 'ann', '--group', 'shop', '--group', 'default');
  await run('hosts', 'aliases', 'remove', '127.0.0.1');
  const link = { name: 'up', uri: cluster.uriOf(master), login: 'ann', passcode: 'guest', host: 'shop', duplex: true };
  const other = await ProcessCluster.start({
    nodes: 1,
    config: JSON.stringify({ links: [link] }),
    flags: ['--broker', 'far'],
  });
  t.teardown(() => other.stop());
  const far = await other.settled();
  const links = async (): Promise<string> => (await ask(far, 'any', 'GET', '/api/v1/links')).text;
  await until('the link', async () => (await links()).includes('"state":"open"'));
  for (const host of ['lab', 'shop']) t.match(await run('hosts', 'remove', host, '--force'), 'is in force');
  await until(
    'the refusal',
    async () =>
      (await links()).includes('does not serve host shop') ||
      (await links()).includes('no access to virtual host shop'),
  );
  t.match((await connectToHost(node, 'dee', 'any.name')).answer, { command: 'CONNECTED' });
});
