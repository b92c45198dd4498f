/** The page with the links between brokers. */
import t from 'tap';

import { Network } from '../../federation/network.ts';
import { RawClient } from '../../harness/raw-client.ts';
import { ReceiptClient } from '../../harness/receipt-client.ts';
import { until } from '../../harness/until.ts';
import { OpenConsole, startBrowser } from './open-console.ts';
import { send } from './sample-data.ts';

t.test('the links page draws a ring and the brokers beyond it, and counts what waits for them', async (t) => {
  const network = await Network.start([
    { name: 'nice' },
    { name: 'lyon', links: ['nice'] },
    { name: 'hub', links: ['nice', 'lyon'] },
    { name: 'metz', links: ['lyon'] },
  ]);
  const browser = await startBrowser();
  t.teardown(async () => {
    await browser.close();
    await network.stop(!t.passing());
  });
  const opened = await OpenConsole.at(browser, network.broker('hub').nodes[0]!);
  await opened.go('links');
  const picture = opened.page.getByRole('img', { name: 'lyon is linked to metz' });
  t.match(await picture.getAttribute('aria-label'), /nice is linked to lyon|lyon is linked to nice/);
  t.equal(await picture.locator('.further').count(), 2);
  t.match(await picture.locator('.far').textContent(), 'metz');

  // Three brokers consume the queue, and the hub is cut off from all of them.
  const sender = await ReceiptClient.accepted(network.port('hub'));
  for (const name of ['nice', 'lyon', 'metz']) {
    const consumer = await ReceiptClient.accepted(network.port(name));
    await consumer.subscribe('/queue/work');
    // The demand for the second queue follows that for the first.
    await consumer.subscribe(`/queue/${name}`);
    await sender.send(`/queue/${name}`, name);
    await consumer.message(name);
    await until('the transfer to end', async () => (await network.depth('hub', `/queue/${name}`)) === 0);
  }
  for (const link of ['nice', 'lyon']) {
    await opened.press(`Pause… ${link}`);
    await opened.confirm('Pause');
  }
  await Promise.all(Array.from({ length: 20 }, () => sender.send('/queue/work', 'x')));
  const rows = opened.page.getByRole('table', { name: 'Brokers that can’t be reached' }).locator('tbody tr');
  await rows.filter({ hasText: '20' }).first().waitFor();
  t.equal(await rows.count(), 1, 'each message counts once');
  // A new master has seen none of the consumers.
  const hub = network.broker('hub');
  await hub.kill(hub.nodes[0]!);
  hub.revive(hub.nodes[0]!);
  await t.resolves(opened.page.getByRole('row', { name: /^lyon up to 20 / }).waitFor());
});

t.test('the links page shows the state of each link, traces a message, and can pause and resume a link', async (t) => {
  const network = await Network.start([{ name: 'nice' }, { name: 'lyon' }, { name: 'hub', links: ['nice', 'lyon'] }]);
  const browser = await startBrowser();
  t.teardown(async () => {
    await browser.close();
    await network.stop(!t.passing());
  });
  const opened = await OpenConsole.at(browser, network.broker('hub').nodes[0]!);
  const { page } = opened;
  await opened.go('links');
  const showsDiagram = (text: string): Promise<void> => page.getByRole('img', { name: text }).waitFor();
  await showsDiagram('Broker hub and its links: nice up, lyon up');

  const consumer = await RawClient.connected(network.port('nice'));
  consumer.say('SUBSCRIBE\nid:1\ndestination:/queue/far\n\n\0');
  const producer = await RawClient.connected(network.port('hub'));
  producer.say(send('/queue/far', 'x'));
  await consumer.frame('MESSAGE');
  await page.getByRole('row', { name: /^nice up nice 0 1 0/ }).waitFor();

  // Traces a message from another broker that waits for its ACK here.
  const far = await RawClient.connected(network.port('nice'));
  const waiting = await RawClient.connected(network.port('hub'));
  waiting.say('SUBSCRIBE\nid:1\ndestination:/queue/here\nack:client\n\n\0');
  far.say(send('/queue/here', 'x'));
  const { headers } = await waiting.frame('MESSAGE');
  await page.getByLabel('Id of the message').fill(headers['message-id']!);
  await page.getByRole('list', { name: 'Route' }).getByText('nice').waitFor();
  t.match(await page.getByRole('list', { name: 'Route' }).innerText(), /nice[^]*hub, since [^]*in[^]*here/);
  await page.locator('.traced').waitFor({ state: 'attached' });
  t.same(await opened.accessibilityProblems(), []);

  await opened.press('Pause… nice');
  const paused = await opened.confirm('Pause');
  t.match(paused.warned, /No messages pass until you resume the link/);
  t.equal(paused.told, 'Link nice is paused.');
  await showsDiagram('Broker hub and its links: nice paused, lyon up');
  t.same(await opened.accessibilityProblems(), []);
  t.match(paused.warned, /non-persistent topic messages for them are dropped/);
  const hub = network.broker('hub');
  await hub.kill(hub.nodes[0]!);
  hub.revive(hub.nodes[0]!);
  await until('the other link to return', async () => {
    const links = await network.links('hub').catch(() => []);
    return links.some(({ name, state }) => name === 'lyon' && state === 'open');
  });
  t.match(await network.links('hub'), [{ name: 'nice', state: 'paused' }], 'the pause outlasts a restart');
  await opened.press('Resume… nice');
  t.equal((await opened.confirm('Resume')).told, 'Link nice is resumed.');
  await showsDiagram('Broker hub and its links: nice up, lyon up');

  const lyon = network.broker('lyon');
  const subscriber = await ReceiptClient.accepted(network.port('lyon'), { 'client-id': 'desk' });
  await subscriber.subscribe('/topic/news', { 'activemq.subscriptionName': 'reader' });
  await subscriber.subscribe('/queue/work');
  const sender = await ReceiptClient.accepted(network.port('hub'));
  const fill = (destination: string, count: number): Promise<unknown> =>
    Promise.all(Array.from({ length: count }, () => sender.confirm('SEND', { destination }, 'x')));
  // The demand for the queue follows that for the topic.
  await fill('/queue/work', 1);
  await subscriber.message('x');
  await until('the transfer to end', async () => (await network.depth('hub', '/queue/work')) === 0);
  // Some messages are in transfer when the broker dies, and the others wait in their queues.
  lyon.signal(lyon.nodes[0]!, 'SIGSTOP');
  await Promise.all([fill('/topic/news', 3), fill('/queue/work', 15)]);
  await lyon.kill(lyon.nodes[0]!);
  await showsDiagram('Broker hub and its links: nice up, lyon down');
  await page.getByText(/^lyon: .*; down since /).waitFor();
  await Promise.all([fill('/topic/news', 4), fill('/queue/work', 25)]);
  await page.getByRole('row', { name: /^lyon 47 40 7 / }).waitFor();
  await opened.press('Delete…');
  await page.getByText('7 messages of topics will be deleted').waitFor();
  await fill('/topic/news', 1);
  await opened.press('Delete');
  await page.getByText('8 messages of topics will be deleted').waitFor();
  t.equal((await opened.confirm('Delete')).told, '8 messages for broker lyon deleted.');
  await page.getByRole('row', { name: /^lyon 40 40 0 / }).waitFor();
  t.same(
    opened.browserErrors.filter((text) => !/status of (409|503)|net::ERR_/.test(text)),
    [],
    'only the restart and the question cause errors',
  );
});
