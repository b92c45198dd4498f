/** Nodes of different ages meet (ADR 0056). */
import { join } from 'node:path';

import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { lockstep } from '../harness/commands.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { outliveRemovedNode, SecuredBroker, summarize } from './secured-broker.ts';

type FourNodes = [ProcessNode, ProcessNode, ProcessNode, ProcessNode];

for (const isAdviceIgnored of isShortRun ? [true] : [false, true]) {
  t.test(`a lost majority returns ${isAdviceIgnored ? 'with its data' : 'as `restore` advises'}`, async (t) => {
    const broker = await SecuredBroker.start(t);
    const [a, b, c] = broker.cluster.nodes as FourNodes;
    await broker.send(a, '/queue/q', 'shared');
    await broker.whole();
    await broker.stop([a]);
    await broker.send(b, '/queue/q', 'later');
    await broker.stop();
    t.match((await lockstep('restore', a.data, '--yes')).stdout, /never start a former node with its data/);
    broker.revive([a]);
    t.equal(summarize(await broker.drain(a, '/queue/q')), 'shared* end');

    if (isAdviceIgnored) {
      broker.revive([b, c]);
      await broker.send(b, '/queue/q', 'stranded');
      for (const node of [a, b])
        t.match((await broker.alarm(node, 'two-takeovers')).remedy, /stop all nodes of the other.*with empty ones/);
      await broker.stop([b, c]);
    }
    t.match(await broker.at(a, 'restore', b.data, c.data, '--yes'), { code: 0 });
    broker.empty([b, c]);
    broker.revive([b, c]);
    await broker.whole();
    await until('the alarm to end', async () => (await broker.alarms(a)).every(({ code }) => code !== 'two-takeovers'));
    await broker.stop([a]);
    t.equal(summarize(await broker.drain(b, '/queue/q')), isAdviceIgnored ? 'later* stranded* end' : 'later* end');
  });
}

t.test('of three restored nodes, one serves, and the others join it in either way', async (t) => {
  const broker = await SecuredBroker.start(t, { nodes: 4 });
  const { cluster } = broker;
  const [a, b, c, d] = cluster.nodes as FourNodes;
  const backup = join(cluster.directory, 'backup');
  await broker.send(a, '/queue/q', 'old');
  await broker.whole();
  await broker.at(a, 'backup', backup);
  await broker.stop();
  broker.empty([c, d]);
  for (const { data } of [a, b]) t.match(await lockstep('restore', data, '--yes'), { code: 0 });
  t.match(await lockstep('restore', backup, '--data', d.data, '--node', 'd', '--yes'), { code: 0 });
  broker.revive();
  const master = await cluster.master();
  const [added, emptied] = [a, b, d].filter((node) => node !== master) as FourNodes;
  for (const node of [added, emptied]) {
    await broker.alarm(node, 'two-takeovers', /belongs to another restore/);
    t.equal((await cluster.ask(node, '/readyz')).status, 503);
    await t.rejects(RawClient.open(node.stompPort), { code: 'ECONNREFUSED' });
  }

  await broker.stop([emptied]);
  t.match(await broker.at(master, 'restore', emptied.data, '--yes'), { code: 0, stdout: /^0 messages imported/ });
  broker.empty([emptied]);
  broker.revive([emptied]);
  await broker.whole(cluster.nodes.filter((node) => node !== added));
  const adding = broker.at(master, 'members', 'add', `${added.id}=${cluster.hostOf(added.id)}:${added.peerPort}`);
  await until('the added node to yield', () => added.process === null);
  broker.revive([added]);
  await adding;
  await broker.whole();
  t.equal(summarize(await broker.drain(added, '/queue/q')), 'old* end');
});

// These mostly wait for alarms. A short run leaves them to the simulation.
if (!isShortRun) {
  t.test('a removed node that keeps running tells no member that it is out', async (t) => {
    await outliveRemovedNode(t, await SecuredBroker.start(t, { nodes: 5 }));
  });

  for (const isListed of [true, false]) {
    t.test(
      `empty nodes found a broker after ${isListed ? 'a listed' : 'an unlisted'} member has stopped`,
      async (t) => {
        const broker = await SecuredBroker.start(t);
        const { cluster } = broker;
        const [a, b, c] = cluster.nodes as FourNodes;
        const old = isListed ? a : c;
        const empty = cluster.nodes.filter((node) => node !== old);
        await broker.send(a, '/queue/q', 'old');
        await broker.stop(empty);
        await until('the loss of the master', async () => (await cluster.status(old))?.master === null);
        broker.empty(empty);
        const members = empty.map(({ id, peerPort }) => `${id}=${cluster.hostOf(id)}:${peerPort}`).join();
        broker.revive(empty, isListed ? [] : ['--members', members]);
        for (const node of empty) {
          const { remedy } = await broker.alarm(node, 'no-majority', /has the data of this broker/);
          t.match(remedy, `to found a new broker without that data, stop ${old.id}`);
        }
        await broker.stop([old]);
        broker.empty([old]);
        if (isListed) broker.revive([old]);
        t.equal(summarize(await broker.drain(b, '/queue/q')), 'end');
      },
    );
  }
}
