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

t.test('a time to live does not grow when a restart sets the time back', async (t) => {
  const config = JSON.stringify({ destinations: [{ match: '/queue/policy', timeToLive: '10m' }] });
  const launch = { nodeOptions: ['--import', clockAhead] };
  const cluster = await ProcessCluster.start({ nodes: 1, config, launch, age: null });
  t.teardown(() => cluster.stop(!t.passing()));
  const [node] = cluster.nodes as [ProcessNode];
  const expires = Date.now() + 86_400_000;
  const producer = await ReceiptClient.accepted(node.stompPort);
  await producer.send('/queue/jobs', 'expires', { expires });
  await producer.send('/queue/jobs', 'ttl', { ttl: 600_000 });
  await producer.send('/queue/jobs', 'expiration', { expiration: 600_000 });
  await producer.send('/queue/policy', 'policy');
  await producer.leave();
  await cluster.kill(node);
  node.launch = {};
  cluster.revive(node);
  await cluster.master();

  const expiryOf = async (queue: string, body: string): Promise<number> => {
    const browser = await ReceiptClient.accepted(node.stompPort);
    await browser.subscribe(queue, { browser: 'true' });
    const { headers } = await browser.message(body);
    browser.raw.drop();
    return Number(headers['expires']);
  };
  for (const body of ['ttl', 'expiration', 'policy']) {
    const queue = body === 'policy' ? '/queue/policy' : '/queue/jobs';
    await until(`the correction of ${body}`, async () => (await expiryOf(queue, body)) < Date.now() + 660_000);
  }
  t.equal(await expiryOf('/queue/jobs', 'expires'), expires, "the sender's own time stays");
  const backup = await (await cluster.ask(node, '/api/v1/backup')).text();
  t.match(backup, `"expiresAtMs":${await expiryOf('/queue/jobs', 'ttl')}`, 'an import gets the corrected time');
});
