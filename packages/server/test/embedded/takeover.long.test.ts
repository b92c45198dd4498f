import { once } from 'node:events';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';

import { connect } from '@lockstep/client';
import t from 'tap';

import { createBroker } from '../../src/embedded/index.ts';

async function freeAddress(): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return `127.0.0.1:${port}`;
}

t.test('an embedded standby member takes over, and a link that names both sites follows', async (t) => {
  const members = { a: await freeAddress(), b: await freeAddress() };
  const first = {
    broker: 'hub',
    node: 'a',
    data: t.testdir(),
    admin: '127.0.0.1:0',
    cluster: { members: { a: members.a } },
  };
  const a = await createBroker(first);
  const b = await createBroker({ broker: 'hub', node: 'b', cluster: { members } });
  const branch = await createBroker({
    broker: 'branch',
    links: [{ name: 'hub', uri: `failover:(${a.url},${b.url})` }],
  });
  const request = { method: 'POST', headers: { 'content-type': 'application/json' } };
  const body = JSON.stringify({ id: 'b', address: members.b, standby: true });
  while (!(await fetch(`${a.adminUrl}/api/v1/members`, { ...request, body })).ok) await a.ready();
  const [producer, consumer] = [await connect(branch.url), await connect(`failover:(${a.url},${b.url})`)];
  const orders = await consumer.subscribe('/queue/orders');
  const receive = async (text: string): Promise<void> => {
    await producer.send('/queue/orders', text);
    for (let { value } = await orders.next(); value?.text() !== text; { value } = await orders.next())
      await value?.ack();
  };
  await receive('before');
  // Each request to the master takes a turn of the event loop, so the standby member gets time to catch up.
  while ((await b.takeover({ planned: true }).catch(() => null)) === null) await fetch(`${a.adminUrl}/healthz`);

  await a.close();
  t.match(await b.takeover({ yes: true }), { leader: 'b', position: Number });
  await receive('after');
  const returned = await createBroker(first);
  await t.rejects(returned.ready(), /the standby site has taken over/);
  await Promise.all([producer.close(), consumer.close()]);
  await Promise.all([returned.close(), b.close(), branch.close()]);
});
