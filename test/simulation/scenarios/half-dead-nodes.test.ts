import t from 'tap';

import type { BrokerNodeOptions } from '@lockstep/node';

import { ScriptedCluster } from './scripted-cluster.ts';

const destination = '/queue/q';
const withAlarms = (options: BrokerNodeOptions): BrokerNodeOptions => ({ ...options, alarms: { finders: [] } });

t.test('an idle witness raises no alarm, and one whose disk hangs does', async (t) => {
  const sim = await ScriptedCluster.start(withAlarms, 'witness', ['n3']);
  const [master, , witness] = sim.nodes;
  const codes = (): readonly string[] => witness.node!.services.alarms.local.map(({ code }) => code);
  await sim.pass(70_000);
  t.same(codes(), []);
  sim.world.host(witness.name).device.isHanging = true;
  await sim.request(await sim.connect(master), 'SEND', { destination }, 'job');
  await sim.pass(25_000);
  t.same(codes(), ['member-behind']);
});

t.test('a master whose disk hangs hands over to the slave, not to the witness', async (t) => {
  const sim = await ScriptedCluster.start(undefined, 'witness', ['n1']);
  const [master, , slave] = sim.nodes;
  const client = await sim.connect(slave);
  sim.world.host(master.name).device.isHanging = true;
  await sim.request(client, 'SEND', { destination }, 'job');
  await sim.pass(5000);
  t.equal(sim.cluster.leader?.name, slave.name);
  await sim.pass(20_000);
  t.equal(master.node!.readiness().ready, false);
});

t.test('after a lease, only the holders of groups are told, also if their messages are gone', async (t) => {
  const sim = await ScriptedCluster.start();
  const [master, slave] = sim.nodes;
  const producer = await sim.connect(master);
  const owner = await sim.subscribe(slave, '/queue/owned');
  const finished = await sim.subscribe(slave, '/queue/finished');
  const worker = await sim.connect(slave);
  const asWorker = { ack: 'client-individual', 'lockstep-worker': 'true' };
  await sim.request(worker, 'SUBSCRIBE', { id: '0', destination: '/queue/jobs.*', ...asWorker });
  for (const queue of ['/queue/owned', '/queue/finished', '/queue/jobs.a']) {
    await sim.request(producer, 'SEND', { destination: queue, JMSXGroupID: 'g' }, 'grouped');
    await sim.request(producer, 'SEND', { destination: queue }, 'plain');
  }
  await sim.until('the messages', () => [owner, finished, worker].every(({ messages }) => messages.length === 2));
  await sim.request(finished, 'ACK', { id: finished.messages[0]!.header('ack')! });

  slave.process!.pause();
  await sim.request(producer, 'SUBSCRIBE', { id: '0', destination: '/queue/owned' });
  await sim.until('the successor', () => producer.messages.length === 2);
  await sim.pass(1000);
  slave.process!.resume();
  await sim.pass(3000);

  t.match(owner.error, 'has lost its message groups');
  t.same([finished.error, worker.error], [undefined, undefined]);
  t.equal(worker.messages[2]?.header('revoked-by'), 'lease');
  t.same(worker.bodies.slice(2), [worker.messages[0]!.header('ack'), 'grouped', 'plain']);
});
