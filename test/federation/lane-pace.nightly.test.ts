/** The line of a busy branch is cut, and its backlog meets a small queue at the hub, whose worker keeps up. */
// oxlint-disable-next-line import/no-nodejs-modules -- imitates the pace of a load
import { setTimeout as pause } from 'node:timers/promises';

import { connect } from '@lockstep/client';
import t from 'tap';

import { buildReleased } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';
import { Network } from './network.ts';
import { cut, subscribeFor } from './outage-steps.ts';

t.setTimeout(0);

const destinations = [
  { match: '/queue/orders', topics: ['/topic/order.>'], maxMessages: 100, whenFull: 'reject-publish' },
];

for (const [topics, older] of [[1], [500], [500, 'hub'], [500, 'branch']] as const)
  t.test(`the backlog of ${topics} topics drains in order${older ? `, with 0.9.0 at the ${older}` : ''}`, async (t) => {
    const launchOf = async (name: string) => (name === older ? { build: await buildReleased('0.9.0') } : {});
    const network = await Network.start([
      { name: 'hub', settings: { destinations }, launch: await launchOf('hub') },
      { name: 'branch', links: ['hub'], launch: await launchOf('branch') },
    ]);
    t.teardown(() => network.stop(!t.passing()));
    await subscribeFor(network, 'hub', '/topic/news', ['branch']);
    const worker = await connect(network.broker('hub').failoverUri);
    const producer = await connect(network.broker('branch').failoverUri);
    t.teardown(() => Promise.all([worker.close(), producer.close()]));
    const received: number[] = [];
    // The client cannot ask a broker of 0.9.0 for further attempts.
    const options = { prefetch: 10, attempts: 1 };
    await worker.work('/queue/orders', (job) => void received.push(Number(job.text())), options);
    let sent = 0;
    const produceUntil = async (isDone: () => boolean): Promise<void> => {
      while (!isDone()) {
        const sends = Array.from({ length: 20 }, () => producer.send(`/topic/order.${sent % topics}`, String(sent++)));
        await Promise.all([...sends, pause(100)]);
      }
    };
    const heal = await cut(network, 'branch', 'hub');
    await produceUntil(() => sent >= 1000);
    heal();
    // The sender chooses the pauses, so the backlog of an older branch ends only after its producer.
    const sentMax = older === 'branch' ? 1200 : 12_000;
    await produceUntil(() => sent - received.length <= 40 || sent >= sentMax);
    t.comment(`${sent - received.length} of ${sent} messages are left`);
    if (older !== 'branch') t.ok(sent < sentMax, 'the backlog has ended beside the producer');
    await until('all messages', () => received.length >= sent);
    t.same(received, [...Array(sent).keys()]);
  });
