import t from 'tap';

import { failOverSettings } from '../harness/patient-settings.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { ReceiptClient } from '../harness/receipt-client.ts';
import { until } from '../harness/until.ts';

/** Sets the wall clock of a node two hours ahead. */
const clockAhead = 'data:text/javascript,const{now}=Date;Date.now=()=>now()+7200000';

t.test('after a power failure, a master whose clock is two hours ahead lets nothing expire', async (t) => {
  const destinations = [{ match: '/queue/events', stream: true, retainFor: '1h' }];
  const cluster = await ProcessCluster.start({ config: JSON.stringify({ ...failOverSettings, destinations }) });
  t.teardown(() => cluster.stop(!t.passing()));
  const ahead = await cluster.connected();
  const [correct, lagging] = cluster.nodes.filter((node) => node !== ahead) as [ProcessNode, ProcessNode];
  // The node that will be wrong gets the longest log, so that it wins the election.
  await cluster.kill(correct);
  const producer = await ReceiptClient.accepted(ahead.stompPort);
  t.equal(await producer.send('/queue/jobs', 'job', { ttl: 3_600_000 }), 'RECEIPT');
  t.equal(await producer.send('/queue/events', 'event'), 'RECEIPT');
  producer.raw.drop();
  await Promise.all([cluster.kill(ahead), cluster.kill(lagging)]);

  ahead.launch = { nodeOptions: ['--import', clockAhead] };
  for (const node of [ahead, correct]) cluster.revive(node);
  t.equal(await cluster.settled(), ahead);
  const alarms = await until('the alarm', async () => {
    const found = (await cluster.alarms(ahead)).filter(({ code }) => code === 'clock-differs');
    return found.length > 0 && found;
  });
  t.match(alarms, { length: 1, 0: { node: ahead.id, reason: /behind this machine's clock/ } });
  const consumer = await ReceiptClient.accepted(correct.stompPort);
  await consumer.subscribe('/queue/jobs');
  await consumer.subscribe('/queue/events', { 'x-stream-offset': 'first' });
  await until('both messages', () => consumer.raw.count('MESSAGE') === 2);
  consumer.raw.drop();
});
