/** An upgraded node keeps a purge and a deletion to their previews, also under a master of the last release. */
import t from 'tap';

import { ProcessCluster, ReceiptClient } from '../harness/index.ts';
import { buildReleased, newestRelease } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

t.setTimeout(0);

t.test('a mixed cluster destroys no more than was confirmed, and its nodes pass on commands for links', async (t) => {
  const released = { build: await buildReleased(newestRelease) };
  const config = 'links: [{ name: far, uri: "tcp://127.0.0.1:1" }]\n';
  const cluster = await ProcessCluster.start({
    nodes: 2,
    launch: (id) => (id === 'a' ? released : {}),
    config,
    age: null,
  });
  t.teardown(() => cluster.stop(!t.passing()));
  const [old, upgraded] = cluster.nodes;
  const ask = async (method: string, path: string, body?: object): Promise<Record<string, unknown>> =>
    (await cluster.ask(upgraded!, `/api/v1/${path}`, { method, ...(body && { body }) })).json() as never;
  await until('the old node to lead', async () => (await ask('POST', 'transfer', { to: old!.id }))['done'] === true);
  await cluster.settled();
  const producer = await ReceiptClient.accepted(upgraded!.stompPort);
  const fill = (count: number): Promise<unknown> =>
    Promise.all(Array.from({ length: count }, () => producer.confirm('SEND', { destination: '/queue/q' }, 'x')));
  const preview = async (): Promise<string> => {
    const { through, ready } = await ask('GET', 'queues/q/contents');
    return `through=${Number(through)}&messages=${Number(ready)}`;
  };

  await fill(3);
  const outdated = await preview();
  await fill(5);
  t.match(await ask('DELETE', `queues/q?${outdated}`), { why: 'outdated', messages: 0 });
  t.match(await ask('DELETE', `queues/q/messages?${outdated}`), { done: true, messages: 3 });
  t.match(await ask('DELETE', `queues/q/messages?${await preview()}`), { done: true, messages: 5 });

  await fill(2);
  const limit = {
    section: 'destinations',
    name: '/queue/q',
    action: 'add',
    values: { maxMessages: 1, whenFull: 'drop-oldest' },
  };
  const { loss: acceptedLoss } = await ask('POST', 'settings/entries', { ...limit, dryRun: true });
  await fill(1);
  const { why, loss } = await ask('POST', 'settings/entries', { ...limit, acceptedLoss });
  t.same([why, loss], ['outdated', { destroyed: 2, deadLettered: 0, queues: ['/queue/q'] }]);
  t.match(await ask('POST', 'settings/entries', { ...limit, acceptedLoss: loss }), { changed: true });

  t.same(await ask('POST', 'links/far/pause', {}), { done: true });
  t.match(await ask('DELETE', 'backlogs/lyon'), { why: 'not-found' });

  await until(
    'the new node to lead',
    async () => (await ask('POST', 'transfer', { to: upgraded!.id }))['done'] === true,
  );
  await cluster.settled();
  await until('the link to be paused', async () => JSON.stringify(await ask('GET', 'links')).includes('"paused"'));
  const askOld = async (method: string, path: string): Promise<unknown> =>
    (await cluster.ask(old!, `/api/v1/${path}`, { method, ...(method === 'POST' && { body: {} }) })).json();
  t.same(await askOld('POST', 'links/far/resume'), { done: true });
  t.notMatch(await ask('GET', 'links'), [{ state: 'paused' }]);
  t.match(await askOld('DELETE', 'backlogs/lyon'), { why: 'not-found' });
});
