/** The page with the links between brokers. */
import t from 'tap';

import { Network } from '../../federation/network.ts';
import { RawClient } from '../../harness/raw-client.ts';
import { OpenConsole, startBrowser } from './open-console.ts';
import { send } from './sample-data.ts';

t.test('the links page draws a ring, and the brokers beyond it', async (t) => {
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
  await opened.press('Resume… nice');
  t.equal((await opened.confirm('Resume')).told, 'Link nice is resumed.');
  await showsDiagram('Broker hub and its links: nice up, lyon up');

  const lyon = network.broker('lyon');
  await lyon.kill(lyon.nodes[0]!);
  await showsDiagram('Broker hub and its links: nice up, lyon down');
  await page.getByText(/^lyon: .*; down since /).waitFor();
  t.same(opened.browserErrors, []);
});
