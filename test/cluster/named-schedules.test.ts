/** Named schedules on real processes: rights, refusals, a fail-over, a restart, a backup and an export. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import type { ScheduleView } from '@lockstep/node';
import t from 'tap';

import { lockstep } from '../harness/commands.ts';
import { frameBytes, ProcessCluster, until } from '../harness/index.ts';
import type { ProcessNode } from '../harness/index.ts';
import { connectToHost, get, hostSettings, startWithHosts } from './virtual-host-support.ts';

t.setTimeout(0);

const scheduler = '/topic/ActiveMQ.Scheduler.Management';
const { password } = hostSettings.users[0] as { readonly password: string };
const cluster = await startWithHosts(3, {
  users: [...hostSettings.users, ...['app', 'web'].map((name) => ({ name, password, groups: [name] }))],
  destinations: [{ match: '/queue/reports', maxMessages: 1, whenFull: 'wait' }],
  restricted: { groups: ['web'] },
  permissions: [
    { host: '/', match: '/queue/reports', write: ['app', 'web'] },
    { host: '/', match: '/queue/app.>', read: ['app'], write: ['app', 'default'] },
    { host: '/', match: scheduler, write: ['app', 'default'] },
    ...hostSettings.permissions,
  ],
});
t.teardown(() => cluster.stop(!t.passing()));
const master = await cluster.settled();
const slaves = cluster.nodes.filter((one) => one !== master);
const slave = slaves[0]!;

const leapDay = { 'lockstep-schedule': 'leap', AMQ_SCHEDULED_CRON: '0 9 29 2 *', 'lockstep-time-zone': 'Asia/Tokyo' };
const removal = { 'lockstep-unschedule': 'leap' };

async function send(
  login: string,
  host: string,
  destination: string,
  headers: Record<string, string>,
): Promise<string> {
  return (await connectToHost(slave, login, host)).send(destination, 'report', headers);
}

async function run(login: string, node: ProcessNode, ...args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await lockstep(...args, '--admin', `http://${login}:guest@127.0.0.1:${node.adminPort}`);
  return stdout + stderr;
}

/** Waits until the node has that many schedules in the host, each with its next run. */
function listed(node: ProcessNode, count: number, host = '/'): Promise<readonly ScheduleView[]> {
  return until(`${count} schedules`, async () => {
    const jobs = await get<readonly ScheduleView[]>(node, 'root', `/api/v1/jobs?host=${host}`).catch(() => null);
    return jobs?.length === count && jobs.every(({ nextMs }) => nextMs !== null) && jobs;
  });
}

t.test("the scheduler's commands delete only the schedules of the user's destinations", async (t) => {
  const removeAll = { AMQ_SCHEDULER_ACTION: 'REMOVEALL' };
  const destinations = async (count: number): Promise<string> =>
    (await listed(slave, count))
      .map(({ destination }) => destination)
      .toSorted()
      .join(' ');
  await send('dee', '/', '/topic/rates', leapDay);
  await send('dee', '/', '/queue/app.a,/queue/bank', { AMQ_SCHEDULED_CRON: '0 9 29 2 *' });
  const foreign = '/queue/app.a,/queue/bank /topic/rates';
  const [job] = await listed(slave, 2);
  const refusal = await send('app', '/', scheduler, { AMQ_SCHEDULER_ACTION: 'REMOVE', scheduledJobId: job!.id });
  t.match(refusal, /deleting schedule \d+ needs `write` for its destination$/);

  // The schedule behind the command equals one that the command deletes, and must stay.
  const app = await connectToHost(slave, 'app', '/');
  for (let i = 0; i < 300; i++) app.raw.say(frameBytes('SEND', { destination: `/queue/app.${i}`, ...leapDay }));
  app.raw.say(frameBytes('SEND', { destination: scheduler, ...removeAll }));
  t.equal(await app.send('/queue/app.0', '', leapDay), 'RECEIPT');
  t.equal(await destinations(3), `/queue/app.0 ${foreign}`);
  await cluster.logged(slave, /"action":"remove-jobs","user":"app"/);

  await app.send('/queue/app.0', 'a copy of this is a command', { ...removeAll, AMQ_SCHEDULED_DELAY: 3_600_000 });
  const browse = { AMQ_SCHEDULER_ACTION: 'BROWSE', 'reply-to': scheduler };
  t.match(await app.send(scheduler, '', browse), /scheduler's topic as reply-to/);
  const inTransaction = await connectToHost(slave, 'app', '/');
  await inTransaction.confirm('BEGIN', { transaction: 't' });
  t.match(await inTransaction.send(scheduler, '', { ...removeAll, transaction: 't' }), /transaction/);
  t.match(await send('app', '/', scheduler, { ...removeAll, AMQ_SCHEDULED_DELAY: '1' }), /AMQ_SCHEDULED_DELAY/);
  t.match(await send('app', '/', `${scheduler},/queue/app.0`, removeAll), /several destinations/);
  t.equal(await send('app', '/', scheduler, removeAll), 'RECEIPT');
  t.equal(await destinations(2), foreign);

  t.equal(await send('ann', 'shop', scheduler, removeAll), 'RECEIPT');
  await cluster.logged(slave, /"action":"remove-jobs","user":"ann".*"host":"shop"/);
  t.equal(await destinations(2), foreign);
  await send('dee', '/', scheduler, removeAll);
  await listed(slave, 0);
});

t.test('a name belongs to its destination and host, needs only `write`, and waits for no full queue', async (t) => {
  await send('app', '/', '/queue/reports', {});
  for (const id of ['1', '2'])
    t.equal(await send('app', '/', '/queue/reports', { ...leapDay, 'duplicate-id': id }), 'RECEIPT');
  t.equal(await send('ann', 'shop', '/queue/reports', leapDay), 'RECEIPT');
  t.match(await listed(slave, 1), [{ name: 'leap', destination: '/queue/reports', timeZone: 'Asia/Tokyo' }]);
  t.match(
    await run('root', slave, 'jobs'),
    /\/queue\/reports +\d+-02-29 00:00:00 UTC +cron 0 9 29 2 \* \(Asia\/Tokyo\) +leap$/m,
  );
  t.match(await run('root', slave, 'jobs'), /^Time zone data: .*\d{4}[a-z] at node \w+ \(master\)/m);
  for (const headers of [leapDay, removal]) {
    t.match(await send('app', '/', '/queue/other', headers), 'no write permission');
    t.match(await send('web', '/', '/queue/reports', headers), 'closed to restricted users');
  }
  t.equal(await send('app', '/', '/queue/reports', removal), 'RECEIPT');
  await listed(slave, 0);
  await listed(slave, 1, 'shop');
});

t.test('the delayed messages of a stream are deleted with it', async (t) => {
  const stream = { 'x-queue-type': 'stream' };
  const later = { AMQ_SCHEDULED_DELAY: '86400000' };
  for (const name of ['events', 'kept']) await send('bob', 'lab', `/queue/${name}`, { ...stream, ...later });
  await send('bob', 'lab', '/queue/events', leapDay);
  await listed(slave, 3, 'lab');
  t.match(await run('bob', slave, 'delete', 'events', '--host', 'lab'), /\b1 message/);
  const left = await listed(slave, 2, 'lab');
  t.same(left.map(({ destination, name }) => `${destination} ${name}`).sort(), ['/queue/events leap', '/queue/kept ']);
});

t.test('each run is sent once while instances define it at every node, and the master is killed', async (t) => {
  const periodMs = 100;
  const every = { 'lockstep-schedule': 'tick', AMQ_SCHEDULED_PERIOD: String(periodMs) };
  /** An instance starts. A node without a master may turn it away. */
  const start = async (node: ProcessNode): Promise<boolean> => {
    const client = await connectToHost(node, 'dee', '/');
    const answer = await client.send('/queue/ticks', `version ${node.id}`, every).catch(String);
    client.raw.drop();
    return answer === 'RECEIPT';
  };
  const limitTo = (runs: number): Promise<string> =>
    run('root', slave, 'policies', 'set', '/queue/ticks', `maxMessages=${runs}`, 'whenFull=reject');
  /** Starts instances until the queue is full. Returns the time of the run that then waits for room. */
  const fill = async (runs: number): Promise<number> => {
    await until(`${runs} runs`, async () => {
      const path = '/api/v1/queues/%2Fqueue%2Fticks/messages?limit=100';
      const { messages = [] } = await get<{ readonly messages?: readonly object[] }>(slave, 'dee', path);
      // A node that has confirmed a definition has applied all earlier runs.
      return (await Promise.all(slaves.map(start))).every(Boolean) && messages.length === runs;
    });
    return (await listed(slave, 1))[0]!.nextMs!;
  };
  await limitTo(1);
  const firstMs = await fill(1);
  await limitTo(30);
  const [lastMs] = await Promise.all([fill(30), cluster.kill(master)]);
  t.equal(lastMs - firstMs, 29 * periodMs);
  t.equal(await send('dee', '/', '/queue/ticks', { 'lockstep-unschedule': 'tick' }), 'RECEIPT');
  await listed(slave, 0);
});

t.test('a name outlasts a restart, a backup and an export', async (t) => {
  await send('dee', '/', '/topic/news', { ...leapDay, ttl: '60000' });
  const [job] = await listed(slave, 1);
  await cluster.kill(slave, 'SIGTERM');
  cluster.revive(slave);
  t.same(await listed(slave, 1), [job]);
  await cluster.master(master);
  const [backup, exported] = [join(cluster.directory, 'backup'), join(cluster.directory, 'export')];
  await run('root', slave, 'backup', backup);
  await cluster.kill(slave, 'SIGTERM');
  t.match(await lockstep('export', slave.data, exported), { code: 0 });
  const line = readFileSync(exported, 'utf8')
    .split('\n')
    .find((one) => one.includes('/topic/news'));
  const { timestamp, attributes } = JSON.parse(line!) as { timestamp: number; attributes: { expiresAtMs: number } };
  t.equal(attributes.expiresAtMs - timestamp, 60_000, 'its runs keep their time to live');

  const next = await ProcessCluster.prepare({ nodes: 1, login: 'root:guest' });
  t.teardown(() => next.stop(!t.passing()));
  const node = next.nodes[0]!;
  t.match(await lockstep('restore', backup, '--data', node.data, '--node', node.id, '--yes'), { code: 0 });
  next.revive(node);
  await next.master();
  const client = await connectToHost(node, 'dee', '/');
  t.equal(await client.send('/topic/news', 'report', { ...leapDay, ttl: '60000' }), 'RECEIPT');
  t.same(await listed(node, 1), [job], 'the restored schedule is the same one');

  await client.send('/topic/news', '', removal);
  const [inShop] = await listed(node, 1, 'shop');
  t.match(await run('root', node, 'import', exported), /imported/);
  t.match(await listed(node, 1), [{ ...job, id: /^\d+$/ }]);
  t.same(await listed(node, 1, 'shop'), [inShop], 'an import leaves the schedule of a name that exists');
});
