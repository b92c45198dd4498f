import { readFile } from 'node:fs/promises';

import t from 'tap';

import { connect } from '@lockstep/client';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { until } from '../harness/until.ts';
import { Chromium } from './chromium.ts';
import { PageServer } from './page-server.ts';

t.test("the manual's chat room misses no message when the browser's node is killed", async (t) => {
  const manual = await readFile(new URL('../../docs/clients/stompjs.md', import.meta.url), 'utf8');
  const [, room] = /## A chat room[^]*?```js\n([^]*?)```/.exec(manual)!;
  const config = 'destinations: [{ match: /topic/room.>, retainFor: 1h }]';
  const [server, chromium, cluster] = await Promise.all([
    PageServer.start(),
    Chromium.start(),
    ProcessCluster.start({ config }),
  ]);
  t.teardown(async () => {
    server.stop();
    await Promise.all([chromium.stop(), cluster.stop(!t.passing())]);
  });
  const master = await cluster.settled();
  const slave = cluster.nodes.find((node) => node !== master)!;
  const page = await chromium.open(`http://127.0.0.1:${server.port}/`);
  // The page goes to the other node only when the test lets it, so that it is away while messages are sent.
  await page.evaluate(`
    var [shown, port] = [[], ${master.wsPort}];
    const show = (text) => shown.push(text);
    const webSocketFactory = () => new WebSocket('ws://127.0.0.1:' + port, 'v12.stomp');
    const client = new StompJs.Client({ webSocketFactory, reconnectDelay: 200 });
    ${room}
    client.activate();`);
  const waitFor = async (condition: string): Promise<unknown> =>
    until(condition, async () => (await page.evaluate(condition)) === true);
  const producer = await connect(cluster.uriOf(slave));
  t.teardown(async () => producer.close());
  await waitFor("offset !== 'next'");
  await producer.send('/topic/room.a', 'before');
  await waitFor('shown.length === 1');
  await cluster.kill(master);
  await producer.send('/topic/room.b', 'away 1');
  await producer.send('/topic/room.a', 'away 2');
  await page.evaluate(`port = ${slave.wsPort}`);
  await producer.send('/topic/room.b', 'after');
  await waitFor("shown.includes('after')");
  t.same(await page.evaluate('shown'), ['before', 'away 1', 'away 2', 'after']);
});
