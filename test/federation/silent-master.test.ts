import t from 'tap';

import { AckingWorker } from '../harness/acking-worker.ts';
import { failOverSettings } from '../harness/patient-settings.ts';
import { ReceiptClient } from '../harness/receipt-client.ts';
import { until } from '../harness/until.ts';
import { Network } from './network.ts';

/** The lease outlasts the test. */
const settings = { ...failOverSettings, cluster: { ...failOverSettings.cluster, lease: '1h' } };

for (const silent of ['branch', 'hub'] as const) {
  t.test(`messages cross a link during the lease of the ${silent}'s silent master`, async (t) => {
    const planOf = (name: string): object => (name === silent ? { nodes: 3, settings } : {});
    const network = await Network.start([
      { name: 'hub', ...planOf('hub') },
      { name: 'branch', ...planOf('branch') },
    ]);
    t.teardown(async () => network.stop(!t.passing()));
    const master = await network.broker(silent).settled();
    const portOf = (name: string): number => network.broker(name).nodes.find((node) => node !== master)!.stompPort;
    await network.relink('branch', [{ to: 'hub', uri: `tcp://127.0.0.1:${portOf('hub')}` }]);
    await network.linked('branch');
    const subscribe = 'destination:/queue/orders\n';
    const worker = await AckingWorker.start(portOf('hub'), subscribe);
    const clients = silent === 'hub' ? [worker, await AckingWorker.start(master.stompPort, subscribe)] : [worker];
    const producer = await ReceiptClient.accepted(portOf('branch'));
    t.teardown(() => [...clients, producer.raw].map((client) => client.drop()));

    network.broker(silent).signal(master, 'SIGSTOP');
    await producer.confirm('SEND', { destination: '/queue/orders' }, 'during the lease');
    await until('the message', () => worker.deliveries.length > 0);
    t.match(worker.deliveries, [{ body: 'during the lease', isMarked: false }]);
  });
}
