import t from 'tap';

import { patientSettings } from '../harness/patient-settings.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

interface Figures {
  readonly depth: number;
  readonly consumers: number;
  readonly inPerSecond: number;
}

async function get<T>({ adminPort }: ProcessNode, path: string): Promise<T> {
  const answer = await fetch(`http://127.0.0.1:${adminPort}/api/v1/queues/orders${path}`);
  return (await answer.json()) as T;
}

t.test('the history of a queue outlives all processes, and their replay of the log is not traffic', async (t) => {
  const cluster = await ProcessCluster.start({ config: JSON.stringify(patientSettings) });
  t.teardown(async () => cluster.stop(!t.passing()));
  const master = await cluster.settled();
  const slaves = cluster.nodes.filter((node) => node !== master);
  const client = await RawClient.connected(master.stompPort);
  t.teardown(() => client.drop());
  client.say('SUBSCRIBE\nid:0\ndestination:/queue/orders\nack:client\nprefetch-count:1\n\n\0');
  client.say(
    `${'SEND\ndestination:/queue/orders\n\nx\0'.repeat(1999)}SEND\ndestination:/queue/orders\nreceipt:r\n\nx\0`,
  );
  await client.receipt('r');
  const isFull = ({ depth, consumers }: Figures): boolean => depth === 2000 && consumers === 1;
  const countFull = async (node: ProcessNode): Promise<number> =>
    (await get<readonly Figures[]>(node, '/history')).filter(isFull).length;
  // A node has written a sample before it fetches the next one.
  for (const slave of slaves) await until('two samples at a slave', async () => (await countFull(slave)) >= 2);

  for (const node of cluster.nodes) await cluster.kill(node);
  for (const node of cluster.nodes) cluster.revive(node);
  await cluster.settled();
  t.match(await get(slaves[0]!, ''), { depth: 2000, inPerSecond: 0 });
  for (const slave of slaves) t.ok(await until('the old samples', async () => (await countFull(slave)) >= 1));
});
