import { readFileSync } from 'node:fs';

import t from 'tap';

import { AlarmWatch } from '../harness/alarm-watch.ts';
import { freePorts } from '../harness/free-ports.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

// A slow connection must not look like a dead node.
const cluster = await ProcessCluster.start({ wired: true, config: 'cluster: { electionMs: 4s }' });
t.teardown(() => cluster.stop(!t.passing()));
const master = await cluster.settled();
const [slave, other] = cluster.nodes.filter((node) => node !== master) as [ProcessNode, ProcessNode];
const { stompPort, adminPort, data } = master;
const alarms = await AlarmWatch.at({ stompPort, adminPort, log: () => readFileSync(`${data}.log`, 'utf8') });
t.teardown(() => alarms.close());

t.test('an alarm reports a member whose network is too slow, until it has caught up', async (t) => {
  cluster.wires!.slow(master.id, slave.id, 200_000);
  const client = await RawClient.connected(stompPort);
  // Far more than the network can carry until the alarm is due.
  const messages = 50_000;
  const body = 'x'.repeat(400);
  for (let i = 1; i <= messages; i++) {
    client.say(`SEND\ndestination:/queue/many\n${i === messages ? 'receipt:last\n' : ''}\n${body}\0`);
  }
  await client.receipt('last');
  client.drop();
  t.match(await alarms.raised('member-behind'), {
    about: slave.id,
    reason: /^node . is [\d,]+ log entries behind/,
  });
  cluster.wires!.healAll();
  await alarms.resolved('member-behind');
});

t.test('an alarm reports a dead member, until it is back', async (t) => {
  await cluster.kill(slave);
  const { members } = (await (await fetch(`http://127.0.0.1:${adminPort}/api/v1/members`)).json()) as {
    members: { id: string; alive: boolean }[];
  };
  t.same(
    members.filter(({ alive }) => !alive).map(({ id }) => id),
    [slave.id],
    'the list of members shows it at once',
  );
  t.match(await alarms.raised('member-down'), { about: slave.id });
  cluster.revive(slave);
  await alarms.resolved('member-down');
});

t.test('both sides report a second process with the id of a member', async (t) => {
  const [ownStomp, wsPort, ownAdmin, peerPort] = (await freePorts(4)) as [number, number, number, number];
  const ports = { stompPort: ownStomp, wsPort, adminPort: ownAdmin, peerPort };
  const second: ProcessNode = { ...other, ...ports, data: `${other.data}-second`, process: null };
  cluster.revive(second);
  t.teardown(() => cluster.kill(second));
  t.match(await alarms.raised('member-twice'), { about: other.id, reason: /^two processes run as node .: the second/ });
  const own = await until('the alarm of the second process', async () => {
    const response = await fetch(`http://127.0.0.1:${ownAdmin}/api/v1/alarms`).catch(() => null);
    const found = response?.ok === true ? ((await response.json()) as { code: string }[]) : [];
    return found.some(({ code }) => code === 'member-twice') ? found.filter(({ code }) => code !== 'event-loop') : null;
  });
  t.match(own, { length: 1, 0: { severity: 'critical', remedy: /^stop this process/ } });
  await cluster.kill(second);
  await alarms.resolved('member-twice');
});

t.test('an alarm reports a missing majority, until it is back', async (t) => {
  await until('the slave to vote again', async () => (await cluster.settled()) === master);
  for (const node of [slave, other]) await cluster.kill(node);
  t.match(await alarms.raised('no-majority', { isAdvised: false }), { severity: 'critical', about: null });
  for (const node of [slave, other]) cluster.revive(node);
  await alarms.resolved('no-majority', { isAdvised: false });
});
