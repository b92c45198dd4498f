/** A long outage of a branch, and the time after it. */
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { Network } from './network.ts';
import { alarmOf, bodiesOf, cut, numbered, run, send, subscribe, subscribeFor } from './outage-steps.ts';

const journal = { hardLimitBytes: '8MiB', segmentBytes: '1MiB' };
const destinations = [{ match: '/queue/billing', topics: ['/topic/orders'] }];
const network = await Network.start([
  { name: 'hub', settings: { journal, destinations } },
  { name: 'branch', links: ['hub'], settings: { journal } },
]);
t.teardown(async () => network.stop(!t.passing()));
const [hub, branch] = [network.port('hub'), network.port('branch')];

t.test('both ends stop at their share, serve their queues, and drain', async (t) => {
  const atHub = await subscribeFor(network, 'hub', '/topic/up', ['branch']);
  const atBranch = await subscribeFor(network, 'branch', '/topic/down', ['hub']);
  const heal = await cut(network, 'branch', 'hub');
  const down = await send(hub, '/topic/down', numbered('d', 1000), 20_000);
  const up = await send(branch, '/topic/up', numbered('u', 1000), 20_000);
  t.match(down.refusal, 'backlogs of links take their share of journal.hardLimitBytes');
  t.ok(down.confirmed.length > 190 && down.confirmed.length < 210, `${down.confirmed.length} messages are half`);
  t.equal((await send(hub, '/queue/local', numbered('l', 20), 20_000)).refusal, null);
  t.match(await alarmOf(network, 'hub', 'forwards-full'), { severity: 'critical', remedy: /links discard/ });
  t.match(await run(network, 'hub', 'explain', '/topic/down'), 'have reached their share of journal.hardLimitBytes');

  heal();
  await until(
    'both backlogs',
    () => bodiesOf(atHub).length + bodiesOf(atBranch).length >= up.confirmed.length + down.confirmed.length,
  );
  t.same([bodiesOf(atHub), bodiesOf(atBranch)], [up.confirmed, down.confirmed]);
  for (const client of [atHub, atBranch]) client.drop();
  // A journal that holds both backlogs for a moment reaches its limit.
  for (const [broker, other] of [
    ['hub', 'branch'],
    ['branch', 'hub'],
  ] as const) {
    await until('the backlog to be confirmed', async () => (await network.depth(broker, `/forward/${other}`)) === 0);
    const probe = (): ReturnType<typeof send> => send(network.port(broker), '/queue/local', ['probe']);
    await until(`${broker} to accept SENDs`, async () => (await probe()).refusal === null);
  }
});

t.test('the jobs that a worker leaves at the branch return to the collecting queue', async (t) => {
  const leaver = await subscribe(branch, '/queue/billing', 'ack:client-individual\nprefetch-count:20\n');
  t.equal((await send(hub, '/topic/orders', numbered('j', 100))).refusal, null);
  await until('the first jobs', () => bodiesOf(leaver).length === 20);
  const worker = await subscribe(hub, '/queue/billing');
  leaver.drop();
  await until('all jobs', () => bodiesOf(worker).length >= 100);
  t.same(bodiesOf(worker).toSorted(), numbered('j', 100).toSorted());
});

t.test('a group waits for the job of a draining worker at another broker', async (t) => {
  const producer = await RawClient.connected(hub);
  const sendJob = (group: string, body: string): void =>
    producer.say(`SEND\ndestination:/queue/groups\nJMSXGroupID:${group}\n\n${body}\0`);
  const draining = await subscribe(branch, '/queue/groups', 'ack:client-individual\n');
  sendJob('g', 'first');
  const { headers } = await draining.frame('MESSAGE');
  draining.say('UNSUBSCRIBE\nid:1\ndrain:true\nreceipt:d\n\n\0');
  await until(
    'the hub to know',
    async () => (await run(network, 'hub', 'explain', '/queue/groups')) !== '' && draining.count('RECEIPT') === 2,
  );
  const other = await subscribe(hub, '/queue/groups');
  sendJob('g', 'second');
  sendJob('h', 'marker');
  await other.frame('MESSAGE');
  t.same(bodiesOf(other), ['marker']);
  draining.say(`ACK\nid:${headers['ack']}\n\n\0UNSUBSCRIBE\nid:1\n\n\0`);
  await until('the rest of the group', () => bodiesOf(other).includes('second'));
});

t.test('a branch that starts once without its volume is served, and later gets its backlog', async (t) => {
  const cluster = network.broker('branch');
  const node = cluster.nodes[0]!;
  const volume = `${node.data}.volume`;
  await subscribeFor(network, 'branch', '/topic/news', ['hub']);
  await cluster.kill(node, 'SIGTERM');
  await send(hub, '/topic/news', numbered('n', 200));
  renameSync(node.data, volume);
  cluster.revive(node);
  t.match(await alarmOf(network, 'hub', 'broker-away'), {
    reason: /broker branch has connected as an unrelated cluster.* 200 messages/,
    remedy: /former data directory.*`lockstep links discard branch`/,
  });
  t.match(await run(network, 'hub', 'links'), 'unrelated cluster');
  const stranger = await subscribe(branch, '/topic/news');
  await until('a new message', async () => {
    await send(hub, '/topic/news', ['probe']);
    return stranger.count('MESSAGE') > 0;
  });
  t.same(bodiesOf(stranger), []);

  await cluster.kill(node, 'SIGTERM');
  rmSync(node.data, { recursive: true });
  renameSync(volume, node.data);
  cluster.revive(node);
  const former = await subscribe(branch, '/topic/news');
  await until('the backlog', () => bodiesOf(former).length >= 200);
  t.same(bodiesOf(former), numbered('n', 200));
  t.same(await network.ask('hub', '/api/v1/backlogs'), []);
});

t.test('a branch that starts without its volume while nothing waits for it raises an alarm', async (t) => {
  const cluster = network.broker('branch');
  const node = cluster.nodes[0]!;
  const volume = `${node.data}.volume`;
  await subscribeFor(network, 'branch', '/topic/quiet', ['hub']);
  await cluster.kill(node, 'SIGTERM');
  renameSync(node.data, volume);
  cluster.revive(node);
  t.match(await alarmOf(network, 'hub', 'subscriptions-ended'), {
    about: 'branch',
    reason: /its former durable subscriptions to \d+ topics have ended here/,
  });
  await cluster.kill(node, 'SIGTERM');
  rmSync(node.data, { recursive: true });
  renameSync(volume, node.data);
  cluster.revive(node);
  await cluster.settled();
  await network.linked('branch');
});

t.test('the preview of a filter counts the backlog that it destroys, and warns of others', async (t) => {
  await run(network, 'branch', 'settings', 'adopt', '--yes');
  const cluster = network.broker('branch');
  await cluster.configure(JSON.stringify({ journal }));
  await cluster.reload(cluster.nodes[0]!);
  await subscribeFor(network, 'hub', '/topic/audit', ['branch']);
  const heal = await cut(network, 'branch', 'hub');
  await send(branch, '/topic/audit', numbered('a', 500));
  const file = join(t.testdir({}), 'settings.json');
  const { uri } = (await network.links('branch'))[0]!;
  const preview = async (include: readonly string[]): Promise<string> => {
    writeFileSync(file, JSON.stringify({ links: [{ name: 'hub', uri, duplex: true, include }] }));
    return run(network, 'branch', 'settings', 'diff', file);
  };
  const narrow = await preview(['/queue/>', '/topic/up']);
  t.match(narrow, '1 queue changes, 0 connected clients lose access, 500 messages are destroyed');
  t.match(narrow, '/forward/hub has 500 messages: 500 messages are destroyed because the new filters');
  t.match(narrow, 'link hub can lose messages at other brokers');
  t.notMatch(await preview(['/topic/>']), /destroy|lose messages/);
  heal();
  await until('the backlog to leave', async () => (await network.depth('branch', '/forward/hub')) === 0);
});
