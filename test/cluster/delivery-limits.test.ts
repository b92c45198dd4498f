import t from 'tap';

import { bodiesOf, numbered, send, subscribe } from '../federation/outage-steps.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const config = `destinations:
  - { match: /queue/hourly, rateLimit: 4, rateLimitPeriod: 1h }
  - { match: /queue/paced, rateLimit: 5, rateLimitPeriod: 100ms }
  - { match: /queue/few, maxUnacknowledged: 3 }
  - { match: /topic/few, maxUnacknowledged: 2 }
`;
const individual = 'ack:client-individual\n';
const countAt = (workers: readonly RawClient[]): number => workers.flatMap(bodiesOf).length;

t.test('the limits of a queue hold for workers at two slaves, through a fail-over', async (t) => {
  const cluster = await ProcessCluster.start({ config });
  t.teardown(() => cluster.stop());
  const master = await cluster.settled();
  const slaves = cluster.nodes.filter((node) => node !== master);
  const { stompPort, adminPort } = slaves[0]!;
  const workersOf = (queue: string, lines = ''): Promise<RawClient[]> =>
    Promise.all(slaves.map((node) => subscribe(node.stompPort, queue, lines)));
  const limitReason = (name: string): Promise<object> =>
    until(`explain to name the limit of ${name}`, async () => {
      const response = await fetch(`http://127.0.0.1:${adminPort}/api/v1/explain?subject=${name}`);
      const { reasons = [] } = (await response.json()) as { reasons?: { code: string }[] };
      return reasons.find(({ code }) => code === 'delivery-limit') ?? null;
    });

  const hourly = await workersOf('/queue/hourly');
  const few = await workersOf('/queue/few', individual);
  const durable = await subscribe(stompPort, '/topic/few', individual);
  for (const name of ['/queue/hourly', '/queue/few', '/topic/few']) await send(stompPort, name, numbered('m', 20));
  await until('the first messages', () => countAt(hourly) >= 4 && countAt(few) >= 3 && countAt([durable]) >= 2);
  t.match(await limitReason('/queue/hourly'), { policy: 'rateLimit', ready: 16, text: /4 deliveries in 60 min/ });
  t.match(await limitReason('/queue/few'), { policy: 'maxUnacknowledged', ready: 17 });

  await cluster.kill(master);
  await until('the period of the next master', () => countAt(hourly) >= 8);
  const paced = await workersOf('/queue/paced');
  await send(stompPort, '/queue/paced', numbered('m', 20));
  await until('four periods', () => countAt(paced) === 20);
  t.same([countAt(few), countAt([durable])], [3, 2]);

  const acknowledged = new Set<string>();
  await until('all jobs to be done', () => {
    for (const worker of few)
      for (const { command, headers } of worker.frames) {
        if (command !== 'MESSAGE' || acknowledged.has(headers['ack']!)) continue;
        acknowledged.add(headers['ack']!);
        worker.say(`ACK\nid:${headers['ack']}\n\n\0`);
      }
    return acknowledged.size === 20;
  });
  t.same(few.flatMap(bodiesOf).toSorted(), numbered('m', 20).toSorted());
});
