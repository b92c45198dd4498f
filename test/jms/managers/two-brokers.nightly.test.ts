/** Narayana moves messages between two connections whose first branch it joins if `isSameRM` says so. */
import t from 'tap';

import { until } from '../../harness/until.ts';
import { startJava } from '../java.ts';
import { JmsClient } from '../jms-client.ts';
import { depthAt, openWireUriOf, startJmsCluster } from '../jms-cluster.ts';
import { fillQueue } from '../worker.ts';
import { startForwarder } from './applications.ts';

t.setTimeout(0);
const java = startJava(t, '6');

for (const isOneBroker of [false, true]) {
  await t.test(isOneBroker ? 'within one broker' : 'between two brokers with the same names', async (t) => {
    const source = await startJmsCluster({ nodes: 1 });
    const target = isOneBroker ? source : await startJmsCluster({ nodes: 1 });
    for (const cluster of new Set([source, target])) t.teardown(async () => cluster.stop(!t.passing()));
    const [from, to] = [openWireUriOf(await source.connected()), openWireUriOf(await target.connected())];
    await fillQueue(await (await JmsClient.connect(java, from)).session(), 'orders', 20);
    const forwarder = startForwarder(t.testdir(), from, to);
    t.teardown(async () => forwarder.kill());
    await until('the source to be empty', async () => (await depthAt(source, 'orders')) === 0);
    t.match(forwarder.output, `the same: ${isOneBroker}`);
    await until('all orders to arrive', async () => (await depthAt(target, 'forwarded')) === 20);
  });
}
