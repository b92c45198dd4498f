import { readFile } from 'node:fs/promises';
import { join } from 'node:path';

import t from 'tap';

import { connect } from '@lockstep/client';

import { lockstep as runCommand } from '../harness/commands.ts';
import { until } from '../harness/index.ts';
import type { ProcessNode } from '../harness/index.ts';
import type { ReceiptClient } from '../harness/receipt-client.ts';
import { ask, connectToHost, get, startWithHosts } from './virtual-host-support.ts';

async function lockstep({ adminPort }: ProcessNode, ...args: string[]): Promise<string> {
  const { stdout, stderr } = await runCommand(...args, '--admin', `http://root:guest@127.0.0.1:${adminPort}`);
  return stdout + stderr;
}

async function depths(node: ProcessNode, host: string): Promise<Record<string, number>> {
  const queues = await get<{ name: string; depth: number }[]>(node, 'root', `/api/v1/queues?host=${host}`);
  return Object.fromEntries(queues.filter(({ depth }) => depth > 0).map(({ name, depth }) => [name, depth]));
}

function changeHost(node: ProcessNode, name: string, action: string, values: object = {}): Promise<unknown> {
  return ask(node, 'root', 'POST', '/api/v1/settings/entries', { section: 'virtualHosts', name, action, values });
}

t.test('one node with client threads', async (t) => {
  const destinations = [
    { host: 'shop', match: '/queue/small', maxMessages: 1, whenFull: 'reject' },
    { host: '*', match: '/queue/audit', topics: ['/topic/audited'] },
    { host: '*', match: '/topic/kept', retainBytes: 1000 },
  ];
  const cluster = await startWithHosts(1, { hosts: ['broker.example'], destinations }, ['--client-threads', '1']);
  t.teardown(() => cluster.stop());
  const node = cluster.nodes[0]!;
  const open = (login: string, host: string, headers = {}) => connectToHost(node, login, host, headers);

  await t.test('CONNECT does not tell which hosts exist, and no frame can name another one', async (t) => {
    for (const host of ['lab', 'nowhere'])
      t.equal((await open('ann', host)).answer.headers['message'], `CONNECT: no access to virtual host ${host}`);
    t.equal(await (await open('dee', 'broker.example')).send('/queue/aliased', 'x'), 'RECEIPT');
    t.same(await depths(node, '/'), { '/queue/aliased': 1 });
    for (const [login, host] of [
      ['dee', '/'],
      ['ann', 'shop'],
    ] as const) {
      for (const name of ['/queue@lab/x', '/queue/a,/queue@lab/x']) {
        t.match(await (await open(login, host)).send(name, 'x'), /no such kind of destination/);
        t.match(await (await open(login, host)).subscribe(name), /no such kind of destination/);
      }
    }
  });

  await t.test('a user of one host is told to name it, as a client, as a link and at the admin port', async (t) => {
    const advice = /user ann has no permission in the default virtual host: connect with host:shop/;
    t.match((await open('ann', 'broker.example')).answer.headers['message'], advice);
    t.match((await open('ann', '/', { 'lockstep-link': 'l' })).answer.headers['message'], advice);
    await t.rejects(connect(`ws://127.0.0.1:${node.wsPort}`, { login: 'ann', passcode: 'guest', host: '/' }), advice);
    t.match(await ask(node, 'ann', 'GET', '/api/v1/queues'), { status: 403, text: /such as --host shop/ });
  });

  await t.test('policies, duplicate ids, client-ids and jobs belong to their host', async (t) => {
    const [ann, bob] = [
      await open('ann', 'shop', { 'client-id': 'c' }),
      await open('bob', 'lab', { 'client-id': 'c' }),
    ];
    await ann.send('/queue/once', 'x', { 'duplicate-id': '0' });
    for (const id of ['0', '1', '2', '3', '4']) await bob.send('/queue/once', 'x', { 'duplicate-id': id });
    await ann.send('/queue/once', 'x', { 'duplicate-id': '0' });
    for (const client of [ann, bob]) {
      await client.send('/queue/job', 'x', { AMQ_SCHEDULED_CRON: '0 0 29 2 *' });
      await client.send('/queue/later', 'x', { AMQ_SCHEDULED_DELAY: '86400000' });
      await client.send('/queue/small', 'x');
    }
    await bob.send('/queue/small', 'x');
    await bob.send('/topic/audited', 'x');
    const [job] = await get<{ id: string }[]>(node, 'bob', '/api/v1/jobs?host=lab');
    const management = '/topic/ActiveMQ.Scheduler.Management';
    await ann.send(management, '', { AMQ_SCHEDULER_ACTION: 'REMOVE', scheduledJobId: job!.id });
    await ann.send(management, '', { AMQ_SCHEDULER_ACTION: 'REMOVEALL' });
    await (await open('dee', '/')).send(management, '', { AMQ_SCHEDULER_ACTION: 'REMOVEALL' });
    t.match(await ann.send('/queue/small', 'x'), /^SEND \/queue\/small: the queue is full/);
    t.same(await depths(node, 'shop'), { '/queue/once': 1, '/queue/small': 1 });
    t.same(await depths(node, 'lab'), { '/queue/once': 5, '/queue/small': 2, '/queue/later': 1, '/queue/audit': 1 });
    t.same(await get(node, 'ann', '/api/v1/jobs?host=shop'), []);
    t.match(await get(node, 'bob', '/api/v1/jobs?host=lab'), [{ id: job!.id, destination: '/queue/job' }]);
  });

  await t.test("ActiveMQ's tools list and delete only within their host", async (t) => {
    const [ann, bob] = [await open('ann', 'shop'), await open('bob', 'lab')];
    const management = '/topic/ActiveMQ.Scheduler.Management';
    const headersOf = (client: ReceiptClient, name: string): readonly string[] =>
      client.raw.frames.flatMap(({ headers }) => headers[name] ?? []);
    await bob.send('/queue/reminder', 'x', { AMQ_SCHEDULED_DELAY: '86400000' });
    await ann.subscribe('/session/queues');
    await bob.subscribe('/session/queues');
    t.notMatch(headersOf(ann, 'lockstep-added').join(), /reminder|aliased|@/);
    t.ok(headersOf(bob, 'lockstep-added').includes('/queue/reminder'));
    const read = '/api/jolokia/read/org.apache.activemq:type=Broker,brokerName=localhost,destinationType=Queue';
    t.match(await get(node, 'ann', `${read},destinationName=once/QueueSize?host=shop`), { value: 1 });
    t.match(await get(node, 'bob', `${read},destinationName=once/QueueSize?host=lab`), { value: 5 });
    t.match(await ask(node, 'ann', 'GET', `${read},destinationName=*?host=lab`), { status: 403 });

    for (const client of [ann, bob]) {
      await client.subscribe('/queue/copies');
      await client.send(management, '', { AMQ_SCHEDULER_ACTION: 'BROWSE', 'reply-to': '/queue/copies' });
      await client.send('/queue/copies', 'last');
      await client.message('last');
    }
    t.same(headersOf(ann, 'original-destination'), []);
    t.same(headersOf(bob, 'original-destination'), ['/queue/job', '/queue/later', '/queue/reminder']);
    const removal = { AMQ_SCHEDULER_ACTION: 'REMOVE', scheduledJobId: headersOf(bob, 'scheduledJobId')[2]! };
    await ann.send(management, '', removal);
    await ann.send('/queue/reminder', 'x');
    t.equal(await ann.send('/session/delete', '/queue/reminder'), 'RECEIPT');
    t.match(await ann.send('/session/delete', '/queue@lab/reminder'), /^SEND/);
    t.match(await depths(node, 'lab'), { '/queue/reminder': 1 });
    t.notOk('/queue/reminder' in (await depths(node, 'shop')));
    await bob.send(management, '', removal);
    t.notOk('/queue/reminder' in (await depths(node, 'lab')));
    await bob.leave();
  });

  await t.test('a host at its limits does not stop the others', async (t) => {
    await lockstep(node, 'hosts', 'add', 'tiny', 'groups=shop', 'maxConnections=2', 'maxBytes=1000');
    await lockstep(node, 'permissions', 'set', '>', 'read=shop', 'write=shop', '--host', 'tiny');
    const burst = await Promise.all(Array.from({ length: 8 }, () => open('ann', 'tiny')));
    const [first, second, ...others] = burst.filter(({ answer }) => answer.command === 'CONNECTED');
    t.same(others, []);
    t.match(burst.find(({ answer }) => answer.command === 'ERROR')!.answer.headers['message'], /maxConnections/);
    t.equal(await first!.send('/queue/q', 'x'.repeat(950)), 'RECEIPT');
    t.match(await first!.send('/queue/other', 'x'.repeat(100)), /virtual host tiny is full/);
    t.equal(await (await open('ann', 'shop')).send('/topic/q', 'x'.repeat(2000)), 'RECEIPT');
    await until('the alarm', async () =>
      (await ask(node, 'ann', 'GET', '/api/v1/alarms?host=tiny')).text.includes('host-full'),
    );
    const file = join(cluster.directory, 'tiny');
    await lockstep(node, 'backup', file);
    const imported = await lockstep(node, 'import', file, '--host', 'tiny');
    t.match(imported, /^1 message imported.*\n.*virtual host tiny has .*, more than its maxBytes of .*refuses SENDs/);
    await second!.subscribe('/queue/q');
    await until('room', async () => Object.keys(await depths(node, 'tiny')).length === 0);
    t.equal(await second!.send('/queue/other', 'x'.repeat(100)), 'RECEIPT');
    first!.raw.drop();
    await until('a free place', async () => (await open('ann', 'tiny')).answer.command === 'CONNECTED');
    await changeHost(node, 'tiny', 'change', { groups: [] });
    t.match((await second!.raw.frame('ERROR')).headers['message'], /No access to virtual host tiny any more/);
  });

  await t.test('each host has its own streams, and one at its own limit goes on in a full host', async (t) => {
    await changeHost(node, 'logs', 'add', { groups: ['shop'], maxBytes: 1000 });
    await lockstep(node, 'permissions', 'set', '>', 'read=shop', 'write=shop', '--host', 'logs');
    const [ann, dee] = [await open('ann', 'logs'), await open('dee', '/')];
    const named = { 'x-queue-type': 'stream', 'x-queue-name': 'n', 'x-stream-offset': 'first' };
    t.same([await ann.subscribe('/topic/s', named), await dee.subscribe('/topic/s', named)], ['RECEIPT', 'RECEIPT']);
    await ann.send('/topic/s', 'of logs');
    await dee.send('/topic/s', 'of default');
    await Promise.all([ann.message('of logs'), dee.message('of default')]);
    t.same([ann.bodies, dee.bodies], [['of logs'], ['of default']]);

    const body = 'x'.repeat(400);
    for (let i = 0; i < 4; i++) t.equal(await ann.send('/topic/kept', body), 'RECEIPT');
    await ann.ask('BEGIN', { transaction: 't' });
    await ann.send('/topic/kept', body, { transaction: 't' });
    t.equal(await ann.ask('COMMIT', { transaction: 't' }), 'RECEIPT');
    await until('the trimming', async () => (await depths(node, 'logs'))['/retained/kept'] === 2);
    t.equal(await ann.subscribe('/queue/empty', { 'x-queue-type': 'stream' }), 'RECEIPT');
    t.match(await ann.send('/topic/kept,/queue/q', body), /virtual host logs is full/);

    await lockstep(node, 'hosts', 'remove', 'logs', '--force');
    await changeHost(node, 'logs', 'add', { groups: ['shop'] });
    t.match(await get(node, 'root', '/api/v1/queues?host=logs&search=empty'), { matched: 0 });
  });

  await t.test('a removed host leaves nothing behind, and a backup restores it alone', async (t) => {
    const bob = await open('bob', 'lab', { 'client-id': 'd' });
    await bob.subscribe('/topic/news', { 'activemq.subscriptionName': 'n', ack: 'client' });
    await bob.send('/topic/news', 'x');
    const [ofLab, ofShop] = [await depths(node, 'lab'), await depths(node, 'shop')];
    const file = join(cluster.directory, 'backup');
    await lockstep(node, 'backup', file);
    t.match(
      await readFile(file, 'utf8'),
      /^\{"lockstep":"export","version":2,[^]*^\{"host":"lab","queue":"\/queue\/once"/m,
    );
    const pastOf = async (path: string): Promise<string> =>
      JSON.stringify(await ask(node, 'root', 'GET', `/api/v1/${path}?host=lab`));
    const history = `queues/${encodeURIComponent('/queue/once')}/history`;
    await bob.subscribe('/topic/missed', { ack: 'client-individual' });
    await bob.send('/topic/missed', 'unwanted');
    await bob.ask('NACK', { id: (await bob.message('unwanted')).headers['ack']!, requeue: 'false' });
    await until('the drop', async () => (await pastOf('topic-drops')).includes('/topic/missed'));
    await until('a sample', async () => (await pastOf(history)).includes('depth'));
    t.match(await lockstep(node, 'hosts', 'remove', 'lab'), /virtual host lab has 11 messages: .*--force/);
    t.match(await lockstep(node, 'hosts', 'remove', 'lab', '--force'), /- permissions > \(host lab\)/);
    await bob.raw.end();
    await changeHost(node, 'lab', 'add', { groups: ['lab'] });
    t.same(await get(node, 'root', '/api/v1/queues?host=lab&search=dsub'), { items: [], matched: 0, next: null });
    t.same(await depths(node, 'lab'), {});
    t.same(await get(node, 'root', '/api/v1/jobs?host=lab'), []);
    t.notMatch(await pastOf('topic-drops'), '/topic/missed');
    t.notMatch(await pastOf(history), 'depth');
    t.match(await lockstep(node, 'import', file, '--host', 'lab'), /11 messages imported/);
    t.same([await depths(node, 'lab'), await depths(node, 'shop')], [ofLab, ofShop]);
    t.match(await lockstep(node, 'hosts'), /^lab +11 /m);
  });

  await t.test('the removal of a host outlasts a stop, and an import needs the host', async (t) => {
    await lockstep(node, 'permissions', 'set', '>', 'write=lab', '--host', 'lab');
    const bob = await open('bob', 'lab');
    await Promise.all(Array.from({ length: 100 }, (_, i) => bob.send(`/queue/q${i}`, 'x')));
    const removal = lockstep(node, 'hosts', 'remove', 'lab', '--force');
    await until('the revision', async () => !(await ask(node, 'root', 'GET', '/api/v1/hosts')).text.includes('"lab"'));
    await cluster.kill(node, 'SIGTERM');
    await removal;
    cluster.revive(node);
    await cluster.settled();
    const refusal = /virtual host lab, which the broker does not have .*: nothing was imported/;
    t.match(await lockstep(node, 'import', join(cluster.directory, 'backup')), refusal);
    await until('the name', async () => (await lockstep(node, 'hosts', 'add', 'lab')).includes('is in force'));
    t.same(await depths(node, 'lab'), {});
  });

  await t.test('the first host names the values that clients have sent, and can keep them', async (t) => {
    for (const host of ['shop', 'lab', 'tiny', 'logs']) await lockstep(node, 'hosts', 'remove', host, '--force');
    await lockstep(node, 'hosts', 'aliases', 'remove', 'broker.example');
    await open('dee', 'a.example');
    const preview = await lockstep(node, 'hosts', 'add', 'shop', '--dry-run');
    t.match(preview, /user dee with host:a.example is refused[^]*run: lockstep hosts aliases add a.example\n/);
    t.match(await lockstep(node, 'hosts', 'add', 'shop', '--keep-aliases'), /0 connected clients lose access/);
    t.equal((await open('dee', 'a.example')).answer.command, 'CONNECTED');
    await lockstep(node, 'hosts', 'aliases', 'add', 'b.example', 'c.example');
    t.equal(await lockstep(node, 'hosts', 'aliases'), 'a.example\nb.example\nc.example\n');
  });
});

t.test('links join one host at each end, also through a slave and after a change of master', async (t) => {
  const there = await startWithHosts(3, {}, ['--broker', 'there']);
  t.teardown(() => there.stop());
  const master = await there.settled();
  const slave = there.nodes.find((node) => node !== master)!;
  const link = (localHost: string, host: string, login: string): object => {
    return {
      name: host,
      uri: `tcp://127.0.0.1:${slave.stompPort}`,
      duplex: true,
      localHost,
      host,
      login,
      passcode: { secret: 'guest' },
    };
  };
  const links = [link('lab', 'shop', 'ann'), link('/', 'lab', 'bob')];
  const here = await startWithHosts(1, { links }, ['--broker', 'here']);
  t.teardown(() => here.stop());
  const node = here.nodes[0]!;
  const open = async (
    at: ProcessNode,
    login: string,
    host: string,
    ...destinations: string[]
  ): Promise<ReceiptClient> => {
    const client = await connectToHost(at, login, host);
    for (const destination of destinations) await client.subscribe(destination);
    return client;
  };
  const all = ['/queue/q', '/topic/>'];
  const [shopThere, labThere, defaultThere] = [
    await open(slave, 'ann', 'shop', ...all),
    await open(slave, 'bob', 'lab', ...all),
    await open(slave, 'dee', '/', ...all),
  ];
  const [labHere, defaultHere, shopHere] = [
    await open(node, 'bob', 'lab'),
    await open(node, 'dee', '/'),
    await open(node, 'ann', 'shop'),
  ];
  await shopHere.send('/queue/q', 'unlinked');
  for (const [from, to, body] of [
    [labHere, shopThere, 'one'],
    [defaultHere, labThere, 'two'],
  ] as const) {
    await from.send('/queue/q', body, { 'reply-to': '/temp-queue/r' });
    const { headers } = await to.message(body);
    t.equal(headers['destination'], '/queue/q');
    await until('the demand for the topic, and the route for replies', async () => {
      await from.send('/topic/t', `${body} for all`);
      await to.send(headers['reply-to']!, `${body} answered`);
      return to.bodies.includes(`${body} for all`) && from.bodies.includes(`${body} answered`);
    });
  }
  const passer = await open(slave, 'dee', '/', '/queue/r');
  await passer.send('/queue/r', 'local');
  await passer.message('local');
  const waiting = await open(slave, 'ann', 'shop', '/queue/r');
  await labHere.send('/queue/r', 'before');
  await waiting.message('before');
  await passer.ask('UNSUBSCRIBE', { id: '/queue/r' });
  // The link keeps the order of its messages. So a message for this later subscription shows that the other broker has
  // handled the UNSUBSCRIBE.
  await waiting.subscribe('/queue/later');
  await labHere.send('/queue/later', 'later');
  await waiting.message('later');
  await labHere.send('/queue/r', 'although a consumer of another host has left');
  await waiting.message('although a consumer of another host has left');
  await there.kill(master);
  await labHere.send('/queue/q', 'one again');
  await shopThere.message('one again');
  const wordsOf = (client: ReceiptClient): readonly string[] => [
    ...new Set(client.bodies.map((body) => body.split(' ')[0]!)),
  ];
  t.same([shopThere, labThere, defaultThere, labHere, defaultHere].map(wordsOf), [
    ['one'],
    ['two'],
    [],
    ['one'],
    ['two'],
  ]);
  t.same(await depths(node, 'shop'), { '/queue/q': 1 });

  // Leaves topic messages that wait for the other broker, or are bound to the link. If they outlasted their host, the
  // link of a later host would send them.
  const owner = await connectToHost(slave, 'ann', 'shop', { 'client-id': 'c' });
  await owner.subscribe('/topic/kept', { 'activemq.subscriptionName': 'n' });
  await waiting.subscribe('/queue/last');
  await labHere.send('/queue/last', 'last');
  await waiting.message('last');
  for (const one of there.nodes) if (one !== master) there.signal(one, 'SIGSTOP');
  await labHere.send('/topic/kept', 'bound');
  await lockstep(node, 'links', 'pause', 'shop');
  await labHere.send('/topic/kept', 'waiting');
  await defaultHere.send('/topic/kept', 'of another host');
  t.match(await lockstep(node, 'hosts', 'remove', 'lab'), /virtual host lab has \d+ messages: .*--force/);
  t.match(
    await lockstep(node, 'hosts', 'remove', 'lab', '--force'),
    /forward@lab\/there has 2 messages: 2 messages are destroyed/,
  );
  t.notMatch(await lockstep(node, 'hosts', 'add', 'lab'), /lab gets/);
  t.match(await lockstep(node, 'hosts'), /^lab +0 +0 /m);
  for (const one of there.nodes) if (one !== master) there.signal(one, 'SIGCONT');
  await labThere.message('of another host');
});
