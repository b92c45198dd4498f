/** Operators get the same answers from nodes of a released version and of today's, whichever is master. */
import t from 'tap';
import type { Test } from 'tap';

import { patientSettings } from '../harness/patient-settings.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { buildReleased, newestRelease } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

/** Asks a slave. The master, which runs the other version, has the only client. */
async function operate(t: Test, cluster: ProcessCluster, slave: ProcessNode, master: ProcessNode): Promise<void> {
  const call = async (path: string, method = 'GET', body?: object): Promise<unknown> => {
    const response = await cluster.ask(slave, `/api/v1/${path}`, body === undefined ? { method } : { method, body });
    t.same([response.status, response.headers.get('lockstep-missing') ?? ''], [200, ''], `${method} ${path}`);
    return response.json();
  };
  const queue = `of-${master.id}`;
  const isMasterOld = master.launch.build !== undefined;
  const target = `moved-${master.id}`;
  const client = await RawClient.open(master.stompPort);
  t.teardown(() => client.drop());
  client.say('CONNECT\naccept-version:1.2\nhost:h\n\n\0SUBSCRIBE\nid:0\ndestination:/topic/t\n\n\0');
  client.say(`SEND\ndestination:/queue/${queue}\nn:1\n\none\0SEND\ndestination:/queue/${queue}\nreceipt:r\n\ntwo\0`);
  await client.receipt('r');
  const { session } = (await client.frame('CONNECTED')).headers;

  t.match(await call(`queues/${queue}`), { depth: 2, by: master.id, confirmed: true });
  t.match(await call(`queues/${queue}/messages`), { messages: [{ body: 'one' }, { body: 'two' }] });
  t.match(await call(`queues?limit=5&search=${queue}`), { items: [{ depth: 2 }] });
  t.match(await call(`explain?subject=${queue}`), { by: master.id, confirmed: true });
  t.match(await call('connections'), [{ id: session, node: master.id }]);
  t.match(await call('subscriptions?limit=5'), { items: [{ destination: '/topic/t' }] });
  t.match(await call('topics?limit=5'), { items: [{ name: '/topic/t', consumers: 1 }] });
  t.match(await call('members'), { confirmed: true });
  t.same(await call('links'), []);
  // A node that does not tell its alarms within a second counts as missing.
  await until('the alarms of all nodes', async () => {
    const response = await cluster.ask(slave, '/api/v1/alarms');
    await response.json();
    t.equal(response.status, 200, 'GET alarms');
    return (response.headers.get('lockstep-missing') ?? '') === '';
  });
  t.match(await call(`queues/${queue}/move`, 'POST', { to: target, selector: 'n = 1' }), { messages: 1 });
  // Under neither master does a move displace a message.
  const values = { maxMessages: 1, whenFull: 'drop-oldest' };
  await call('settings/entries', 'POST', { section: 'destinations', name: `/queue/${target}`, action: 'add', values });
  const move = { method: 'POST', body: { to: target, count: 1 } };
  t.match(await (await cluster.ask(slave, `/api/v1/queues/${queue}/move`, move)).json(), {
    done: false,
    reason: isMasterOld ? /cannot keep to the limits of queues/ : /left 1 message, because .queue.moved-. is full/,
  });
  t.match(await call(`queues/${queue}/messages`, 'DELETE'), { messages: 1 });
  await call(`connections/${session}`, 'DELETE');
  t.match(await (await cluster.ask(master, '/api/v1/backup')).text(), '/queue/moved', 'a slave makes the backup');
}

t.test(`nodes of ${newestRelease} and today’s serve each other’s requests`, async (t) => {
  const launch = { build: await buildReleased(newestRelease) };
  const cluster = await ProcessCluster.start({ launch, config: JSON.stringify(patientSettings) });
  t.teardown(async () => cluster.stop(!t.passing()));
  const old = await cluster.settled();
  const today = cluster.nodes.find((node) => node !== old)!;
  await cluster.kill(today, 'SIGTERM');
  today.launch = {};
  cluster.revive(today);
  for (const [master, slave] of [
    [old, today],
    [today, old],
  ] as const) {
    await until(`${master.id} to be master`, async () => {
      const present = await cluster.connected();
      if (present !== master)
        await cluster.ask(present, '/api/v1/transfer', { method: 'POST', body: { to: master.id } });
      return present === master;
    });
    await operate(t, cluster, slave, master);
  }
});
