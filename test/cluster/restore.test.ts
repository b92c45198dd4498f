import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { lockstep } from '../harness/commands.ts';
import type { ProcessCluster, ProcessNode } from '../harness/process-cluster.ts';
import { program, ProgramRun } from '../harness/program-runs.ts';
import type { Ended } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import type { RawFrame } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { at, bodies, list, prepare, send, startSingle } from './restore-steps.ts';

/** Makes the durable subscription `c.s`. */
async function subscribe({ stompPort }: ProcessNode): Promise<void> {
  const client = await RawClient.accepted(stompPort, 'CONNECT\naccept-version:1.2\nhost:/\nclient-id:c\n\n\0');
  client.say('SUBSCRIBE\nid:s\ndestination:/topic/news\nactivemq.subscriptionName:s\nack:client\nreceipt:s\n\n\0');
  await client.receipt('s');
  client.drop();
}

t.test('an empty node gets the whole state before a link opens, and the other nodes join', async (t) => {
  const [old, hub] = await startSingle(t);
  const next = await prepare(t, { flagsOf: async (id) => (id === 'c' ? ['--witness'] : []) });
  const [a, b] = next.nodes as [ProcessNode, ProcessNode];
  const config = `links: [{ name: hub, uri: 'failover:(${old.uriOf(hub)},${next.uriOf(a)})', duplex: true }]`;
  const [, branch] = await startSingle(t, { flags: ['--broker', 'branch'], config });
  await subscribe(hub);
  await until('the branch to know the subscription', async () => {
    await send(branch, '/topic/news', 'probe');
    return (await bodies(hub, '/dsub/c.s')).length > 0;
  });
  await at(hub, 'policies', 'set', '/topic/price', 'retain=1');
  await send(hub, '/topic/price', '7');
  await send(hub, '/queue/orders', 'one', '--header', 'duplicate-id:1');
  await send(hub, '/queue/orders,/queue/copies', 'two \u2028"é');
  await send(hub, '/queue/later', 'job', '--header', 'AMQ_SCHEDULED_CRON:0 0 1 1 *');
  await at(hub, 'pause', 'orders');
  const open = await RawClient.connected(hub.stompPort);
  open.say('BEGIN\ntransaction:t\n\n\0SEND\ndestination:/queue/orders\ntransaction:t\nreceipt:t\n\nopen\0');
  await open.receipt('t');
  const orders = await list(hub, '/queue/orders');
  const [early, late] = [join(old.directory, 'early'), join(old.directory, 'late')];
  await at(hub, 'backup', early);
  await send(hub, '/queue/copies', 'three');
  await at(hub, 'backup', late);
  await old.kill(hub);
  await send(branch, '/topic/news', 'kept');

  t.match(await lockstep('restore', early, '--data', a.data), { code: 0, stdout: /1 schedule.*add `--yes`\n$/s });
  t.notOk(existsSync(a.data));
  const input = { input: readFileSync(early), encoding: 'utf8' } as const;
  t.match(
    spawnSync(process.execPath, [program, 'restore', '-', '--data', a.data, '--yes'], input).stdout,
    /is restored/,
  );
  t.match(await lockstep('verify', a.data), { code: 0 });
  t.match(await lockstep('restore', early, '--data', a.data, '--yes'), { code: 1, stderr: /has the data of a node/ });
  for (const node of next.nodes) next.revive(node);
  await until('all nodes to vote', async () => {
    const status = await next.status(a);
    const isLevel = status?.members.every(({ matchIndex }) => matchIndex === status.commitIndex) === true;
    return isLevel && status.members.map(({ role }) => role).join() === 'master,slave,witness';
  });
  t.notMatch(readFileSync(`${a.data}.log`, 'utf8'), 'members add');
  await until('the message that the branch has kept', async () => (await bodies(a, '/dsub/c.s')).includes('kept'));

  await next.kill(a);
  await next.master();
  await send(b, '/queue/orders', 'one', '--header', 'duplicate-id:1');
  t.same(await list(b, '/queue/orders'), orders, 'ids and duplicate ids have survived');
  t.match(await (await next.ask(b, '/api/v1/queues/orders')).json(), { paused: true });
  t.same(await bodies(b, '/retained/price'), ['7']);

  t.match(await at(b, 'restore', early, '--yes'), { code: 0, stdout: /^0 messages imported from the backup of / });
  t.match(await at(b, 'restore', late, '--yes'), { code: 0, stdout: /^1 message imported/ });
  t.match(await at(b, 'restore', late, hub.data, '--yes'), { code: 0, stdout: /^0 messages imported/ });
  t.same(await bodies(b, '/queue/copies'), ['two \u2028"é', 'three']);
  t.match(await at(branch, 'restore', late, '--yes'), { code: 1, stderr: /no history in common.*`lockstep import`/ });
  t.match(await at(branch, 'restore', late, '--only', 'copies'), { code: 1, stderr: /no history in common/ });
});

t.test('a running broker gets what it has never had, or what a queue lacks now', async (t) => {
  const [cluster, node] = await startSingle(t);
  const [file, copy] = [join(cluster.directory, 'backup'), join(cluster.directory, 'copy')];
  await send(node, '/queue/q', 'same', 'same', 'other');
  cluster.signal(node, 'SIGSTOP');
  cpSync(node.data, copy, { recursive: true, filter: (path) => !path.endsWith('/lock') });
  cluster.signal(node, 'SIGCONT');
  await send(node, '/queue/later', 'later');
  await at(node, 'backup', file);

  await at(node, 'purge', 'q');
  await send(node, '/queue/q', 'new');
  t.match(await at(node, 'restore', file, '--yes'), { code: 0, stdout: /^0 messages imported.*`--only`/s });
  t.match(await at(node, 'restore', file, '--only', 'q'), { stdout: /^3 messages would be imported/ });
  t.match(await at(node, 'restore', file, '--only', 'q', '--yes'), { stdout: /^3 messages imported/ });
  t.match(await at(node, 'restore', file, '--only', 'q', '--yes'), { stdout: /^0 messages imported/ });
  await lockstep('receive', cluster.uriOf(node), '/queue/q', '--count', '2');
  t.match(await at(node, 'restore', file, '--only', 'q', '--yes'), { stdout: /^1 message imported/ });
  t.same(await bodies(node, '/queue/q'), ['same', 'other', 'same']);
  t.match(await at(node, 'restore', file, '--only', 'typo'), { code: 1, stderr: /no message of typo/ });

  await cluster.kill(node);
  rmSync(node.data, { recursive: true });
  cpSync(copy, node.data, { recursive: true });
  cluster.revive(node);
  await cluster.master();
  t.match(
    await at(node, 'restore', file, '--yes'),
    { stdout: /^1 message imported/ },
    'after a start from an old copy',
  );
  t.match(await at(node, 'restore', file, '--yes'), { stdout: /^0 messages imported/ });
  const consumer = await RawClient.connected(node.stompPort);
  consumer.say('SUBSCRIBE\nid:0\ndestination:/queue/later\n\n\0');
  t.match((await consumer.frame('MESSAGE')).headers, { redelivered: 'true' });
  consumer.drop();
});

t.test('an import displaces no newer message, and its advice for the settings doubles nothing', async (t) => {
  const [[cluster, old], [, node]] = await Promise.all([startSingle(t), startSingle(t)]);
  const file = join(cluster.directory, 'backup');
  for (const one of [old, node]) {
    await at(one, 'policies', 'set', '/topic/>', 'retain=1');
    await at(one, 'policies', 'set', '/queue/last', 'maxMessages=3', 'whenFull=drop-oldest');
  }
  await at(old, 'policies', 'set', '/queue/other', 'maxDeliveries=2');
  await send(node, '/topic/outdated', 'oldest');
  for (const destination of ['/topic/price', '/topic/outdated']) await send(old, destination, 'old');
  await send(old, '/queue/last', '1', '2', '3');
  await at(old, 'backup', file);
  for (const destination of ['/topic/price', '/queue/last']) await send(node, destination, 'new');

  const { stdout, stderr } = await at(node, 'import', file);
  t.match([stdout, stderr], [/^3 messages imported/, /left out: 2 messages that would displace newer ones/]);
  t.match(stderr, /the limit of \/queue\/last \(maxMessages: 3\) has kept out 1 message/);
  const advised = /`lockstep (settings apply [^`]+)`/.exec(stderr)![1]!.split(' ');
  t.match(await at(node, ...advised, '--yes'), { code: 0, stdout: /\+ destinations \/queue\/other/ });
  t.same(await bodies(node, '/queue/last'), ['new', '2', '3']);
  t.same(await bodies(node, '/retained/price'), ['new']);
  await until('the older value to go', async () => (await bodies(node, '/retained/outdated')).join() === 'old');
});

t.test('the last node of three becomes the broker, and a disk that turns up adds its messages', async (t) => {
  const cluster = await prepare(t, {});
  for (const node of cluster.nodes) cluster.revive(node);
  const master = await cluster.settled();
  const [survivor, other] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
  await send(survivor, '/queue/q', 'shared');
  await cluster.kill(survivor, 'SIGTERM');
  await send(master, '/queue/q', 'later');
  for (const node of [master, other]) await cluster.kill(node);
  const found = join(cluster.directory, 'found');
  cpSync(master.data, found, { recursive: true });
  for (const { data } of [master, other]) rmSync(data, { recursive: true });

  const empty = join(cluster.directory, 'empty');
  t.match(await lockstep('restore', found, '--data', empty), {
    code: 2,
    stderr: /name the restored one with `--node`/,
  });
  t.match(await lockstep('restore', survivor.data, found, '--data', empty, '--node', 'x', '--yes'), {
    stdout: /kept: 2 messages/,
  });
  t.match(await lockstep('verify', empty, '--json'), { code: 0, stdout: /"messages":2/ });
  writeFileSync(join(empty, 'restore.unfinished'), '');
  const start = new ProgramRun(['start', '--data', empty, '--node', 'x', '--broker', 'test', '--stomp', '127.0.0.1:0']);
  t.match(await start.ended, { code: 1, stderr: /repeat "lockstep restore"/ });
  t.match(await lockstep('restore', survivor.data, '--data', empty, '--yes'), { code: 0, stdout: /kept: 1 message/ });

  for (const option of ['--broker', '--node'])
    t.match(await lockstep('restore', survivor.data, option, 'x', '--yes'), {
      code: 2,
      stderr: /keeps that id.*`--data`/,
    });
  t.match(await lockstep('restore', survivor.data, '--broker', 'test', '--node', survivor.id), { code: 0 });
  t.match(await lockstep('restore', survivor.data), { code: 0, stdout: /add `--yes`\n$/ });
  t.match(await lockstep('restore', survivor.data, '--yes'), { code: 0, stdout: /is restored/ });
  for (const node of cluster.nodes) cluster.revive(node);
  await until(
    'the empty nodes to join',
    async () => (await cluster.status(survivor))?.members.filter(({ role }) => role === 'slave').length === 2,
  );
  t.match(await at(survivor, 'restore', found, '--yes'), { code: 0, stdout: /^1 message imported from the log of / });
  t.same(await bodies(survivor, '/queue/q'), ['shared', 'later']);
});

/** Replaces the data of a single node by a backup. */
async function startFrom(cluster: ProcessCluster, node: ProcessNode, file: string, ...flags: string[]): Promise<void> {
  await cluster.kill(node);
  rmSync(node.data, { recursive: true });
  await lockstep('restore', file, '--data', node.data, '--yes', ...flags);
  cluster.revive(node);
  await cluster.master();
}

t.test('after a takeover and an older backup, the disk of the second site brings the messages of both', async (t) => {
  const sites = await prepare(t, { nodes: 1 });
  const first = sites.nodes[0]!;
  const peer = `127.0.0.1:${first.peerPort}`;
  sites.revive(first, ['--peer-listen', peer, '--members', `a=${peer}`]);
  await sites.master();
  const second = await sites.join('d');
  const addStandby = ['members', 'add', `d=127.0.0.1:${second.peerPort}`, '--standby'];
  await until('the addition', async () => {
    await at(first, ...addStandby);
    return (await sites.status(first))?.members.length === 2;
  });
  const file = join(sites.directory, 'backup');
  await send(first, '/queue/q', 'in the backup');
  await at(first, 'backup', file);
  await send(first, '/queue/q', 'one', 'two', 'three');
  const { commitIndex } = (await sites.status(first))!;
  await until('the standby member to catch up', async () => {
    const isCurrent = ((await sites.status(second))?.commitIndex ?? 0) >= commitIndex;
    return (
      isCurrent && (await lockstep('takeover', '--planned', '--admin', `127.0.0.1:${second.adminPort}`)).code === 0
    );
  });
  await sites.kill(second, 'SIGTERM');
  await send(first, '/queue/q', 'only at the first site');
  await sites.kill(first);

  sites.revive(second);
  await until('the takeover', async () => {
    await at(second, 'takeover', '--yes');
    return (await sites.status(second))?.role === 'master';
  });
  await sites.master();
  t.match(await at(second, 'restore', first.data, '--yes'), { stdout: /^1 message imported/ });
  await sites.kill(second);

  const next = await prepare(t, { nodes: 1 });
  const node = next.nodes[0]!;
  await lockstep('restore', file, '--data', node.data, '--yes');
  next.revive(node);
  await next.master();
  t.match(await at(node, 'restore', second.data, '--yes'), { stdout: /^4 messages imported/ });
  t.match(await at(node, 'restore', first.data, '--yes'), { stdout: /^0 messages imported/ });
  t.same(await bodies(node, '/queue/q'), ['in the backup', 'one', 'two', 'three', 'only at the first site']);
});

t.test('a broker with another id gets the settings without the links', async (t) => {
  const [cluster, node] = await startSingle(t);
  const staging = await prepare(t, { nodes: 1, flags: ['--broker', 'staging'] });
  const copy = staging.nodes[0]!;
  const [file, settings] = [join(cluster.directory, 'backup'), join(cluster.directory, 'settings.yaml')];
  const policy = 'destinations: [{ match: /queue/q, maxDeliveries: 2 }]';
  writeFileSync(settings, `${policy}\nlinks: [{ name: hub, uri: '${staging.uriOf(copy)}' }]`);
  await at(node, 'settings', 'apply', settings, '--yes');
  await at(node, 'backup', file);
  await cluster.kill(node);
  const plain = join(cluster.directory, 'plain');
  await lockstep('export', node.data, plain);

  const into = ['--data', copy.data, '--broker', 'staging', '--yes'];
  t.match(await lockstep('restore', file, '--data', copy.data), { stdout: /opened at the start: the link hub/ });
  for (const source of [file, plain]) {
    t.match(await lockstep('restore', source, ...into), { code: 0, stdout: /left out: the link hub/ });
    staging.revive(copy);
    await staging.master();
    const { stdout } = await at(copy, 'settings', 'show');
    t.match(stdout, 'maxDeliveries');
    t.notMatch(stdout, 'hub');
    // The chart's Job applies the usual settings after each upgrade.
    await at(copy, 'policies', 'set', '/queue/q', 'maxDeliveries=3');
    for (const round of ['first', 'second']) {
      const applied = await at(copy, 'settings', 'apply', settings, '--yes');
      t.match(applied, { code: 0, stderr: /the links stay as they are.*--with-links/ }, round);
    }
    t.match(await at(copy, 'settings', 'show'), { stdout: /^(?![^]*hub)[^]*maxDeliveries: 2/ });
    await at(copy, 'settings', 'apply', settings, '--yes', '--with-links');
    t.match(await at(copy, 'settings', 'show'), { stdout: /hub/ });
    await staging.kill(copy);
    rmSync(copy.data, { recursive: true });
  }
});

t.test("a broker with another id holds back the links of its node's file", async (t) => {
  const [cluster, hub] = await startSingle(t, { flags: ['--broker', 'hub'] });
  const config = `links: [{ name: hub, uri: '${cluster.uriOf(hub)}' }]`;
  const staging = await prepare(t, { nodes: 1, flags: ['--broker', 'staging'], config });
  const [copy, file] = [staging.nodes[0]!, join(cluster.directory, 'backup')];
  await at(hub, 'backup', file);
  const restored = await lockstep('restore', file, '--data', copy.data, '--broker', 'staging', '--yes');
  t.match(restored, { code: 0, stdout: /held back: any links in configuration files/ });
  staging.revive(copy);
  await staging.master();
  await at(copy, 'policies', 'set', '/queue/q', 'maxDeliveries=3');
  const advice = /held back.*`lockstep (settings apply --revision 2 --with-links)`/;
  const [, command] = await until('the advice', async () => advice.exec((await at(copy, 'links')).stdout));
  t.notMatch((await at(hub, 'links')).stdout, 'staging');
  t.match(await at(copy, ...command!.split(' ')), { code: 0, stdout: /revision 3 is in force/ });
  await until('the link', async () => (await at(hub, 'links')).stdout.includes('staging'));
});

t.test('an older or unrelated directory does not become the broker in place of a backup', async (t) => {
  const [cluster, node] = await startSingle(t);
  const [file, copy] = [join(cluster.directory, 'backup'), join(cluster.directory, 'copy')];
  await send(node, '/queue/q', 'first');
  await cluster.kill(node, 'SIGTERM');
  cpSync(node.data, copy, { recursive: true });
  cluster.revive(node);
  await send(await cluster.master(), '/queue/q', 'second');
  await at(node, 'backup', file);
  await cluster.kill(node, 'SIGTERM');
  t.match(await lockstep('restore', file, copy, '--data', copy, '--yes'), { code: 1, stderr: /backup is newer than/ });
  t.match(await lockstep('restore', file, node.data, '--data', node.data), { code: 0 });

  rmSync(node.data, { recursive: true });
  cluster.revive(node);
  await cluster.kill(await cluster.master());
  for (const data of [node.data, join(cluster.directory, 'empty')])
    t.match(await lockstep('restore', file, node.data, '--data', data), { code: 1, stderr: /no history in common/ });
});

t.test('a stream needs its policy, and messages that another history has imported are not doubled', async (t) => {
  const [cluster, node] = await startSingle(t);
  const [first, second, third] = [1, 2, 3].map((i) => join(cluster.directory, `b${i}`)) as [string, string, string];
  await send(node, '/queue/q', 'early');
  await at(node, 'backup', first);
  await at(node, 'policies', 'set', '/queue/s', 'stream=true', 'retain=9');
  await send(node, '/queue/s', 'one');
  await send(node, '/queue/q', 'late');
  await at(node, 'backup', second);
  await startFrom(cluster, node, first);
  t.match(await at(node, 'restore', second, '--yes'), { code: 1, stderr: /the stream \/queue\/s.*policies set/ });
  t.match(await at(node, 'restore', second, '--only', 's'), { stdout: /left out: 1 message.*no policy/ });
  await at(node, 'policies', 'set', '/queue/s', 'stream=true', 'retain=9');
  await at(node, 'restore', second, '--yes');
  await send(node, '/queue/s', 'two');
  await at(node, 'backup', third);

  await startFrom(cluster, node, second);
  await at(node, 'restore', third, '--yes');
  t.same(await bodies(node, '/queue/s'), ['one', 'two']);
  t.same(await bodies(node, '/queue/q'), ['early', 'late']);
});

t.test('a queue gets its schedules back, and no expired messages', async (t) => {
  const [cluster, node] = await startSingle(t);
  const file = join(cluster.directory, 'backup');
  await send(node, '/queue/s', 'now', '--header', 'x-queue-type:stream');
  await send(node, '/queue/s', 'delayed', '--header', 'AMQ_SCHEDULED_DELAY:3600000');
  await send(node, '/queue/cron', 'yearly', '--header', 'AMQ_SCHEDULED_CRON:0 0 1 1 *');
  await at(node, 'policies', 'set', '/queue/short', 'timeToLive=3s');
  await send(node, '/queue/short', 'brief');
  await send(node, '/queue/s', 'soon', '--header', 'AMQ_SCHEDULED_DELAY:3000');
  await at(node, 'backup', file);
  await until('the delay to end', async () => (await bodies(node, '/queue/s')).includes('soon'));
  await send(node, '/topic/ActiveMQ.Scheduler.Management', '', '--header', 'AMQ_SCHEDULER_ACTION:REMOVEALL');

  for (const queue of ['s', 'cron']) {
    t.match(await at(node, 'restore', file, '--only', queue, '--yes'), { stdout: /^1 message .*schedules: 1/s });
    t.match(await at(node, 'restore', file, '--only', queue, '--yes'), { stdout: /^0 messages imported/ });
  }
  t.same(await bodies(node, '/scheduled/jobs'), ['delayed', 'yearly']);
  await until('the expiry', async () => (await bodies(node, '/queue/short')).length === 0);
  const { stdout } = await at(node, 'restore', file, '--only', 'short', '--yes');
  t.match(stdout, /^0 messages imported/);
  // On a busy machine, the message can expire before the backup.
  t.equal(stdout.includes('they have expired'), readFileSync(file, 'utf8').includes('"body":"brief"'));
});

/** Returns the headers of the first messages that a subscription gets. It acknowledges none. */
async function headersOf(
  { stompPort }: ProcessNode,
  destination: string,
  count: number,
  more = '',
): Promise<readonly RawFrame['headers'][]> {
  const client = await RawClient.connected(stompPort);
  client.say(`SUBSCRIBE\nid:0\ndestination:${destination}\nack:client\n${more}\n\0`);
  await until('the messages', () => client.count('MESSAGE') >= count);
  client.drop();
  return client.frames.filter(({ command }) => command === 'MESSAGE').map(({ headers }) => headers);
}

t.test('messages of a file without a state are marked, and no id is used twice', async (t) => {
  const [cluster, node] = await startSingle(t);
  const file = join(cluster.directory, 'export');
  const ids: string[] = [];
  await send(node, '/queue/s', 'event', '--header', 'x-queue-type:stream');
  await send(node, '/queue/q', 'old');
  await cluster.kill(node, 'SIGTERM');
  await lockstep('export', node.data, file);
  cluster.revive(node);
  await cluster.master();
  const [event] = await headersOf(node, '/queue/s', 1, 'x-stream-offset:first\n');
  ids.push(...(await list(node, '/queue/q')).map(({ id }) => id));

  for (const round of isShortRun ? ['first'] : ['first', 'second']) {
    await startFrom(cluster, node, file);
    await send(node, '/queue/q', 'new');
    const messages = await headersOf(node, '/queue/q', 2);
    const marks = messages.map(({ redelivered }) => redelivered === 'true');
    t.same(marks, [true, false], `the marks after the ${round} restore`);
    ids.push(...messages.map((headers) => headers['message-id']!));
  }
  t.same([...new Set(ids)], ids);
  t.match(await headersOf(node, '/queue/s', 1, `x-stream-offset:offset=${Number(event!['x-stream-offset']) + 1}\n`), [
    { gap: 'true' },
  ]);
});

t.test('a backup that lacks its end keeps its settings, and one that lacks them says so', async (t) => {
  const [cluster, node] = await startSingle(t);
  const [file, empty] = [join(cluster.directory, 'backup'), join(cluster.directory, 'empty')];
  await at(node, 'policies', 'set', '/queue/s', 'stream=true', 'retain=9');
  await send(node, '/queue/s', 'one', 'two');
  await at(node, 'backup', file);
  const whole = readFileSync(file, 'utf8');
  const preview = (text: string): Promise<Ended> => {
    writeFileSync(file, text);
    return lockstep('restore', file, '--data', empty, '--partial');
  };
  const lost = { code: 0, stdout: /lost: the settings.*warning: .*streams that need a policy/s };
  t.match(await preview(whole.slice(1)), lost, 'the first line is unreadable');
  t.match(await preview(whole.replace('"retain"', '"retaim"')), lost, 'the settings are invalid');
  const kept = { code: 0, stdout: /and the settings.*no checksum covers/s };
  t.match(await preview(whole.slice(0, whole.indexOf('\n') + 9)), kept, 'only the settings are left');

  writeFileSync(file, whole.slice(0, -200));
  await startFrom(cluster, node, file, '--partial');
  await send(node, '/queue/s', 'three');
  t.match(await at(node, 'settings', 'show'), { stdout: /stream: true/ });
  t.equal((await headersOf(node, '/queue/s', 3, 'x-stream-offset:first\n')).length, 3);
});

t.test('the messages of a test broker stay out of the broker from which it was restored', async (t) => {
  const [cluster, node] = await startSingle(t);
  const [file, later] = [join(cluster.directory, 'backup'), join(cluster.directory, 'later')];
  const [ofStaging, ofTwin] = [join(cluster.directory, 'of-staging'), join(cluster.directory, 'of-twin')];
  await at(node, 'backup', file);
  const startCopy = async (broker: string, backup: string): Promise<readonly [ProcessNode, Ended]> => {
    const next = await prepare(t, { nodes: 1, flags: ['--broker', broker] });
    const copy = next.nodes[0]!;
    const restored = await lockstep('restore', file, '--data', copy.data, '--broker', broker, '--yes');
    next.revive(copy);
    await send(await next.master(), '/queue/orders', 'test');
    await at(copy, 'backup', backup);
    return [copy, restored];
  };

  const [staging, restored] = await startCopy('staging', ofStaging);
  t.match(restored.stdout, 'renamed: the sources belong to the broker test');
  const refused = { code: 1, stderr: /belongs to the broker staging, and this is test.*`lockstep import`/ };
  t.match(await at(node, 'restore', ofStaging, '--yes'), refused);
  t.match(await at(node, 'restore', ofStaging, '--only', 'orders', '--yes'), refused);
  t.same(await bodies(node, '/queue/orders'), []);
  t.match(await at(node, 'restore', ofStaging, '--from-entry', '1'), {
    stdout: /^1 message.*another broker: staging/s,
  });

  await send(node, '/queue/orders', 'real');
  await at(node, 'backup', later);
  const { stdout } = await at(staging, 'restore', later, '--json');
  t.match(JSON.parse(stdout), { messages: 1, otherBrokers: ['test'] }, 'a renamed broker gets those of its original');

  if (isShortRun) return;
  await startCopy('test', ofTwin);
  t.match(await at(node, 'restore', ofTwin), { stdout: /^1 message.*was made from this one/s }, 'with the same id');
});

t.test('a purged forward queue gets its messages back, and no other link gets them twice', async (t) => {
  const [cluster, node] = await startSingle(t);
  const [seed, file] = [join(cluster.directory, 'seed'), join(cluster.directory, 'backup')];
  let timestamp = 0;
  const line = (queue: string, body: string, ...forLinks: string[]): string =>
    `${JSON.stringify({ queue, forLinks, timestamp: ++timestamp, envelope: 6, headers: '', body })}\n`;
  const lines = [line('/topic/a', 'x', 'lyon', 'nice'), line('/topic/b', 'x', 'lyon'), line('/topic/a', 'y', 'nice')];
  writeFileSync(seed, lines.join(''));
  await at(node, 'import', seed, '--partial');
  await at(node, 'backup', file);
  const waiting = async (query = ''): Promise<readonly string[]> => {
    const text = await (await cluster.ask(node, `/api/v1/backup${query}`)).text();
    const found = text.matchAll(/"queue":"(.*?)","forLinks":\[(.*?)\].*"body":"(.*?)"/g);
    return Array.from(found, ([, topic, links, body]) => `${topic} ${body} ${links!.replaceAll('"', '')}`);
  };
  const restore = (): Promise<Ended> => at(node, 'restore', file, '--only', '/forward/lyon', '--yes');
  const [ofLyon, ofNice] = [
    ['/topic/a x lyon', '/topic/b x lyon'],
    ['/topic/a x nice', '/topic/a y nice'],
  ];

  await at(node, 'purge', '/forward/lyon');
  t.match(await restore(), { code: 0, stdout: /^2 messages imported.*\/forward\/lyon: 2 messages/s });
  t.match(await restore(), { code: 0, stdout: /^0 messages imported/ });
  t.same(await waiting(), [...ofNice, ...ofLyon]);
  t.same(await waiting('?queue=/forward/nice'), ofNice);

  await at(node, 'purge', '/forward/lyon');
  t.match(await at(node, 'import', file, '--only', '/forward/lyon'), { code: 0, stdout: /^2 messages imported/ });
  t.same(await waiting(), [...ofNice, ...ofLyon]);

  await at(node, 'purge', '/forward/lyon');
  await at(node, 'policies', 'set', '/forward/lyon', 'maxMessages=2', 'whenFull=drop-oldest');
  writeFileSync(seed, line('/topic/a', 'newer', 'lyon'));
  await at(node, 'import', seed, '--partial');
  t.match(await restore(), { stdout: /^1 message imported.*newer messages have taken their place/s });
  t.same(await waiting('?queue=/forward/lyon'), ['/topic/a newer lyon', '/topic/b x lyon']);
});

t.test('the jobs that a worker held are marked as redelivered after an export and an import', async (t) => {
  const [cluster, node] = await startSingle(t);
  await send(node, '/queue/unread', 'new');
  const files: string[] = [];
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    await send(node, `/queue/${signal}`, 'held');
    const worker = await RawClient.connected(node.stompPort);
    worker.say(`SUBSCRIBE\nid:0\ndestination:/queue/${signal}\nack:client-individual\n\n\0`);
    await worker.frame('MESSAGE');
    await cluster.kill(node, signal);
    files.push(join(cluster.directory, signal));
    await lockstep('export', node.data, files.at(-1)!);
    cluster.revive(node);
    await cluster.master();
  }
  await cluster.kill(node);
  rmSync(node.data, { recursive: true });
  await lockstep('import', node.data, files[0]!, '--broker', 'test', '--only', 'SIGTERM');
  cluster.revive(node);
  await cluster.master();
  for (const queue of ['SIGKILL', 'unread']) await at(node, 'import', files[1]!, '--only', queue);
  const consumer = await RawClient.connected(node.stompPort);
  consumer.say('SUBSCRIBE\nid:0\ndestination:/queue/>\n\n\0');
  await until('all messages', () => consumer.count('MESSAGE') === 3);
  consumer.drop();
  const messages = consumer.frames.filter(({ command }) => command === 'MESSAGE');
  t.same(
    Object.fromEntries(messages.map(({ headers }) => [headers['destination'], headers['redelivered'] === 'true'])),
    {
      '/queue/SIGTERM': true,
      '/queue/SIGKILL': true,
      '/queue/unread': false,
    },
  );
});

t.test('a limit that a stream ignores is named when it is set', async (t) => {
  const [, node] = await startSingle(t);
  const byPolicy = await at(node, 'policies', 'set', '/queue/events', 'stream=true', 'maxBytes=10GiB');
  t.match(byPolicy, { code: 0, stderr: /maxBytes.*has no effect on a stream: set `retainBytes` instead/ });
  const client = await RawClient.connected(node.stompPort);
  client.say('SEND\ndestination:/queue/declared\nx-queue-type:stream\nreceipt:r\n\nx\0');
  await client.receipt('r');
  client.drop();
  const declared = await at(node, 'policies', 'set', '/queue/declared', 'maxBytes=10GiB');
  t.match(declared, { code: 0, stderr: /`retainBytes` instead\), and so none on \/queue\/declared/ });
});
