/** What the manual advises for branches with `networkTTL: 1`, and for a branch behind a slow line. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { compileFunction } from 'node:vm';

import { connect } from '@lockstep/client';
import t from 'tap';

import { printedBlock } from '../harness/manual.ts';
import { until } from '../harness/until.ts';
import { Network } from './network.ts';
import { bodiesOf, numbered, run, send, subscribe, subscribeFor } from './outage-steps.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const network = await Network.start([
  { name: 'hub' },
  { name: 'web1', links: [{ to: 'hub', networkTTL: 1 }] },
  { name: 'web2', links: [{ to: 'hub', networkTTL: 1, bytesPerSecond: 20_000 }] },
]);
t.teardown(async () => network.stop(!t.passing()));

t.test('a consumer at the hub brings back the messages that a consumer has left at a branch', async (t) => {
  const first = await subscribe(network.port('web1'), '/queue/jobs', 'ack:client\nprefetch-count:20\n');
  const sent = numbered('m', 20);
  await send(network.port('hub'), '/queue/jobs', sent);
  await until('the jobs at the branch', () => first.count('MESSAGE') === sent.length);
  first.drop();
  t.match(await run(network, 'web1', 'queues'), '/queue/jobs 20');
  const atHub = await subscribe(network.port('hub'), '/queue/jobs');
  await until('the jobs at the hub', () => atHub.count('MESSAGE') === sent.length);
  t.same(bodiesOf(atHub).toSorted(), sent.toSorted());
});

t.test('the preview warns if a link lowers the networkTTL of a hub', async (t) => {
  // The settings can have links only if the node's file has none.
  const hub = network.broker('hub');
  await hub.configure('{}');
  await hub.reload(hub.nodes[0]!);
  const file = join(t.testdir({}), 'settings.json');
  const preview = async (...values: readonly number[]): Promise<string> => {
    const uri = `tcp://127.0.0.1:${network.port('web2')}`;
    writeFileSync(file, JSON.stringify({ links: values.map((networkTTL, i) => ({ name: `l${i}`, uri, networkTTL })) }));
    return run(network, 'hub', 'settings', 'diff', file);
  };
  t.match(await preview(1), /falls from 8 to 1.* No messages will pass through this broker/);
  t.notMatch(await preview(1, 8), /falls from|lockstep:/);
});

t.test('a reply to a named queue passes the backlog of a topic', async (t) => {
  await using service = await connect(`tcp://127.0.0.1:${network.port('hub')}`);
  await using client = await connect(`tcp://127.0.0.1:${network.port('web2')}`);
  await service.respond('/queue/prices', () => ({ price: 3 }));
  const subscriber = await subscribeFor(network, 'web2', '/topic/catalogue', ['hub']);
  const backlog = numbered('c', 1000);
  await send(network.port('hub'), '/topic/catalogue', backlog, 4000);
  const replies: unknown[] = [];
  const recipe = `return (async () => {${printedBlock('operate/networks', 'reply-to')}})()`;
  await compileFunction(recipe, ['client', 'console'])(client, {
    log: (_: string, body: unknown) => replies.push(body),
  });
  await until('the reply', () => replies.length > 0);
  t.same(replies, [{ price: 3 }]);
  t.ok(bodiesOf(subscriber).length < backlog.length);
});
