/** The backlog of a branch meets a hub that has lost its disk, or whose queue has a limit. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { until } from '../harness/until.ts';
import { Network } from './network.ts';
import { alarmOf, bodiesOf, cut, numbered, run, send, subscribe, subscribeFor } from './outage-steps.ts';

const destinations = [
  { match: '/queue/billing', topics: ['/topic/orders'] },
  { match: '/queue/lossy', topics: ['/topic/lossy'], maxMessages: 500 },
  { match: '/queue/whole', topics: ['/topic/whole'], maxMessages: 500, whenFull: 'reject-publish' },
  { match: '/topic/durable', maxMessages: 500, whenFull: 'reject-publish' },
];
const network = await Network.start([
  { name: 'hub', settings: { destinations } },
  { name: 'branch', links: ['hub'] },
]);
t.teardown(async () => network.stop(!t.passing()));
const [hub, branch] = [network.port('hub'), network.port('branch')];

t.test('a full queue that misses a backlog raises an alarm, and with reject-publish all of it arrives', async (t) => {
  // This worker takes no second message.
  await subscribe(hub, '/queue/lossy', 'ack:client\nprefetch-count:1\n');
  const workers = [
    await subscribe(hub, '/queue/whole'),
    await subscribeFor(network, 'hub', '/topic/durable', ['branch']),
  ];
  const heal = await cut(network, 'branch', 'hub');
  const sent = numbered('m', 3000);
  for (const topic of ['whole', 'durable']) await send(branch, `/topic/${topic}`, sent);
  // The limit of 500 does not count the messages that are on their way into the log, and a link can have 4,000 of them.
  await send(branch, '/topic/lossy', numbered('m', 5000));
  heal();
  await until('the backlogs', () => workers.every((worker) => bodiesOf(worker).length >= sent.length));
  t.same(workers.map(bodiesOf), [sent, sent]);
  t.match(await alarmOf(network, 'hub', 'link-overflow'), {
    about: '/queue/lossy',
    reason: /was full, and has missed [\d,]+ messages that links have brought/,
    remedy: /reject-publish/,
  });
});

t.test('the preview of a broker with links warns of such a limit', async (t) => {
  const file = join(t.testdir({}), 'settings.json');
  const preview = async (whenFull: string): Promise<string> => {
    writeFileSync(file, JSON.stringify({ destinations: [{ match: '/topic/news', maxMessages: 500, whenFull }] }));
    return run(network, 'branch', 'settings', 'diff', file);
  };
  t.match(await preview('wait'), 'the policy of /topic/news limits durable subscriptions (maxMessages: 500)');
  t.notMatch(await preview('reject-publish'), 'limits durable subscriptions');
});

t.test('a hub that is rebuilt from its file is handed what its collecting queue wants', async (t) => {
  const cluster = network.broker('hub');
  const node = cluster.nodes[0]!;
  await subscribeFor(network, 'hub', '/topic/news', ['branch']);
  t.match(await run(network, 'branch', 'links', 'hand-over', 'hub'), 'nothing is kept from a broker hub');
  await cluster.kill(node, 'SIGKILL');
  await run(network, 'branch', 'policies', 'set', '/forward/hub', 'maxMessages=508', 'whenFull=drop-oldest', '--yes');
  await send(branch, '/topic/news', numbered('displaced', 3));
  await send(branch, '/topic/orders', numbered('o', 500));
  await send(branch, '/topic/news', numbered('n', 7));
  rmSync(node.data, { recursive: true });
  cluster.revive(node);
  t.match(await alarmOf(network, 'branch', 'broker-away'), { remedy: /`lockstep links hand-over hub`/ });

  const worker = await subscribe(hub, '/queue/billing');
  await send(branch, '/topic/orders', ['new']);
  await until('the new order', () => bodiesOf(worker).length > 0);
  t.match(
    await run(network, 'branch', 'links', 'hand-over', 'hub'),
    /broker hub durably wants 3 topics.* an old message thus becomes its latest.* \/forward\/hub has so far destroyed 3 messages/,
  );
  await until('the kept orders', () => bodiesOf(worker).length > 500);
  t.same(bodiesOf(worker), ['new', ...numbered('o', 500)]);
  t.match(await run(network, 'branch', 'links'), /and 7 messages \(.*\) for its former subscribers are kept/);
});
