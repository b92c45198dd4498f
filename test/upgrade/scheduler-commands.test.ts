/** A master of 0.10.0 would ignore the period of a REMOVEALL, and delete all schedules. */
import t from 'tap';

import { ProcessCluster, ReceiptClient } from '../harness/index.ts';
import { buildReleased } from '../harness/released-build.ts';
import { access } from '../harness/secured-setup.ts';

t.setTimeout(0);

const [operator] = access.users;
const config = JSON.stringify({
  users: [operator, { ...operator, name: 'bank', groups: ['bank'] }],
  permissions: [
    { match: '/topic/bank', write: ['bank'] },
    { match: '>', read: ['ops'], write: ['ops'], admin: ['ops'] },
  ],
});

t.test("beside a master of 0.10.0, only that command of ActiveMQ's tools is refused", async (t) => {
  const old = { build: await buildReleased('0.10.0') };
  const cluster = await ProcessCluster.start({
    launch: (id) => (id === 'c' ? {} : old),
    age: null,
    config,
    login: 'operator:test',
  });
  t.teardown(() => cluster.stop(!t.passing()));
  const upgraded = cluster.nodes[2]!;
  if ((await cluster.settled()) === upgraded)
    await cluster.ask(upgraded, '/api/v1/transfer', { method: 'POST', body: { to: 'a' } });
  await cluster.master(upgraded);
  const client = await ReceiptClient.accepted(upgraded.stompPort, { login: 'operator', passcode: 'test' });
  const command = async (action: string, headers: object = {}): Promise<string> =>
    client.send('/topic/ActiveMQ.Scheduler.Management', '', { AMQ_SCHEDULER_ACTION: action, ...headers });
  const read = async (queue: string): Promise<unknown> => {
    const bean = `org.apache.activemq:type=Broker,brokerName=localhost,destinationType=Queue,destinationName=${queue}`;
    return (await cluster.ask(upgraded, `/api/jolokia/read/${bean}/DequeueCount`)).json();
  };
  await client.send('/queue/reminders', 'delayed', { AMQ_SCHEDULED_DELAY: 3_600_000 });
  await client.send('/topic/reports', 'schedule', { AMQ_SCHEDULED_DELAY: 3_600_000 });

  await client.subscribe('/queue/copies');
  await command('BROWSE', { 'reply-to': '/queue/copies' });
  await client.message('schedule');
  await command('REMOVE', { scheduledJobId: (await client.message('delayed')).headers['scheduledJobId'] });
  t.match(await read('reminders'), { status: 200, value: 1 });
  t.equal(await client.send('/session/delete', '/queue/reminders'), 'RECEIPT');
  t.match(await read('reminders'), { status: 404 });

  const bank = await ReceiptClient.accepted(upgraded.stompPort, { login: 'bank', passcode: 'test' });
  await bank.send('/topic/bank', 'foreign', { AMQ_SCHEDULED_DELAY: 3_600_000 });
  await client.send('/topic/reports', 'second', { AMQ_SCHEDULED_DELAY: 3_600_000 });
  t.equal(await command('REMOVEALL'), 'RECEIPT');
  const jobs = await (await cluster.ask(upgraded, '/api/v1/jobs')).json();
  t.match(jobs, { length: 1, 0: { destination: '/topic/bank' } }, 'the old master deletes the permitted schedules');
  t.match(await command('REMOVEALL', { ACTION_START_TIME: 1, ACTION_END_TIME: 2 }), /needs feature level 11/);
});
