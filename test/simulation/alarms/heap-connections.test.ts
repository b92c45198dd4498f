import t from 'tap';

import { operator, passcode } from '../laws/run.ts';
import { SimulatedSite } from './simulated-site.ts';
import type { SiteClient } from './site.ts';

/** The reserve of the smallest heap: 3 % of 54 MiB, at 16 KiB each. */
const fitting = 103;

t.test('a node refuses the connections for which its heap has no room, and says so', async (t) => {
  const [site] = await SimulatedSite.start({ name: 'connections', nodes: 1, hasSmallHeap: true });
  const connect = async (): Promise<SiteClient> => {
    const client = await site.open(0);
    client.say(`CONNECT\naccept-version:1.2\nhost:/\nlogin:${operator}\npasscode:${passcode}\n\n\0`);
    await site.pass(50);
    return client;
  };
  const isServed = ({ frames }: SiteClient): boolean => frames.at(-1)?.command === 'CONNECTED';
  let borrowedBytes = 1e9;
  site.broker.nodes[0]!.broker.edge.heap.measure('subscriptions', () => borrowedBytes);
  const clients: SiteClient[] = [];
  while (clients.length < fitting + 2) clients.push(await connect());
  t.equal(clients.filter(isServed).length, fitting);
  await site.pass(10_000);
  t.match(
    JSON.stringify(await site.ask(0, 'GET /api/v1/alarms')),
    /heap has room for 103 connections.*enlarge the heap/,
  );
  clients[0]!.drop();
  await site.pass(50);
  t.same([await connect(), await connect()].map(isServed), [true, false], 'one takes the place of another');
  borrowedBytes = 0;
  t.ok(isServed(await connect()), 'they borrow the heap that becomes free');
});
