/** The pages that an operator needs when messages pile up. */
import t from 'tap';

import { ProcessCluster } from '../../harness/process-cluster.ts';
import { RawClient } from '../../harness/raw-client.ts';
import { until } from '../../harness/until.ts';
import { looks, OpenConsole, startBrowser } from './open-console.ts';
import { send } from './sample-data.ts';

const cluster = await ProcessCluster.start({ nodes: 1 });
const browser = await startBrowser();
t.teardown(async () => {
  await browser.close();
  await cluster.stop(!t.passing());
});
const node = cluster.nodes[0]!;
const client = await RawClient.connected(node.stompPort);

t.test('the Back button closes the dialog of the page that it leaves', async (t) => {
  client.say(send('/queue/first', 'x') + send('/queue/second', 'x', ['receipt:both']));
  await client.receipt('both');
  const { page, ...opened } = await OpenConsole.at(browser, node);
  const url = `http://127.0.0.1:${node.adminPort}/`;
  await page.goto(`${url}#/queue/first`);
  await page.getByRole('heading', { name: 'first', exact: true }).waitFor();
  await page.goto(`${url}#/queue/second`);
  await page.getByRole('heading', { name: 'second', exact: true }).waitFor();
  await page.getByRole('button', { name: 'Purge…' }).click();
  await page.getByRole('heading', { name: 'Purge /queue/second' }).waitFor();
  await page.goBack();
  await page.getByRole('heading', { name: 'first', exact: true }).waitFor();
  t.equal(await page.getByRole('dialog').count(), 0);
  await page.goForward();
  await page.getByRole('heading', { name: 'second', exact: true }).waitFor();
  t.equal(await page.getByRole('dialog').count(), 0, 'the Forward button does not open the dialog again');
  t.same(opened.browserErrors, []);
});

t.test('the overview lists the fastest growing queue first, and can reverse the order', async () => {
  const { page } = await OpenConsole.at(browser, node);
  const rows = page.getByRole('table', { name: 'Fastest growing and deepest queues' }).locator('tbody tr');
  await until('the growing queue to come first', async () => {
    client.say(send('/queue/grows', 'x').repeat(20));
    return /^grows\s+[\d,]+\s+\d+ (s|min)\s+\+[\d,.]+\s+none$/.test((await rows.first().innerText()).trim());
  });
  await page.getByRole('button', { name: 'Growth/s' }).click();
  await until('the growing queue to come last', async () => {
    // Rates cover the last five seconds, so the queue must go on growing.
    client.say(send('/queue/grows', 'x').repeat(20));
    return (await rows.last().innerText()).startsWith('grows');
  });
});

t.test('the console shows rates and unacknowledged messages on a phone', async (t) => {
  client.say('SUBSCRIBE\nid:1\ndestination:/queue/second\nack:client-individual\n\n\0');
  const { headers } = await client.frame('MESSAGE');
  const opened = await OpenConsole.at(browser, node, looks['phone, dark']);
  await opened.go('queues');
  for (const name of ['In/s', 'Out/s', 'Unacked']) await opened.page.getByRole('button', { name }).waitFor();
  t.equal(await opened.overflow(), 0);
  await opened.go('connections');
  await opened.press(/^Unacked/);
  await opened.page.getByRole('button', { name: /^Close… / }).waitFor();
  t.equal(await opened.overflow(), 0);
  client.say(`NACK\nid:${headers['ack']}\naction:dead-letter\nreceipt:nack\n\n\0`);
  await client.receipt('nack');
});

t.test('the page of dead letters shows why messages were rejected, and can return them', async () => {
  const opened = await OpenConsole.at(browser, node);
  await opened.go('queue/ActiveMQ.DLQ');
  await opened.page
    .getByText(/1 dead letter is here: 1 of \/queue\/second, rejected by a consumer\. .* Retry/)
    .waitFor();
  await opened.press('Retry dead letters…');
  await opened.confirm('Retry');
});
