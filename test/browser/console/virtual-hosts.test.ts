import t from 'tap';

import { HostClient, startWithHosts } from '../../cluster/virtual-host-support.ts';
import { OpenConsole, startBrowser } from './open-console.ts';

t.setTimeout(0);

t.test('the selector offers the hosts of the user, and the pages show only the selected one', async (t) => {
  const cluster = await startWithHosts(1);
  const browser = await startBrowser();
  t.teardown(async () => {
    await browser.close();
    await cluster.stop();
  });
  const node = cluster.nodes[0]!;
  await (await HostClient.open(node, 'ann', 'shop')).send('/queue/orders', 'an order');
  await (await HostClient.open(node, 'bob', 'lab')).send('/queue/samples', 'a sample');
  const logIn = async (user: string): Promise<OpenConsole> => {
    const opened = await OpenConsole.at(browser, node);
    await opened.page.getByLabel('User').fill(user);
    await opened.page.getByLabel('Passcode').fill('guest');
    await opened.press('Log in');
    await opened.page.getByLabel('Virtual host').waitFor();
    return opened;
  };
  const offered = ({ page }: OpenConsole) => page.getByLabel('Virtual host').locator('option').allTextContents();

  const root = await logIn('root');
  t.same(await offered(root), ['/', 'shop', 'lab']);
  await root.go('queues');
  await root.page.getByLabel('Virtual host').selectOption('lab');
  await root.page.getByRole('link', { name: 'samples', exact: true }).waitFor();
  t.notMatch(await root.page.locator('main').innerText(), /orders/);
  t.same(await root.accessibilityProblems(), []);

  const ann = await logIn('ann');
  t.same(await offered(ann), ['shop']);
  await ann.page.getByRole('link', { name: 'orders', exact: true }).click();
  await ann.page.getByText('an order').waitFor();
  t.notMatch(await ann.page.getByRole('navigation').innerText(), /Nodes|Network|Users/);

  await t.test('a policy of the form makes streams, whose pages show messages, limits and readers', async (t) => {
    await root.go('policies');
    await root.press('Add a policy…');
    await root.page.locator('dialog summary').click();
    for (const [name, text] of Object.entries({ match: '/topic/room.>', host: 'shop', retainFor: '1h' }))
      await root.page.locator(`dialog [name=${name}]`).fill(text);
    await root.press('Show the effect');
    await root.page.locator('.review').waitFor();
    await root.confirm('Save');

    const client = await HostClient.open(node, 'ann', 'shop');
    const slow = { 'x-stream-offset': 'first', ack: 'client', 'prefetch-count': '1' };
    for (const body of ['first', 'second', 'third']) {
      await client.send('/queue/log', `${body} line`, { 'x-queue-type': 'stream', 'x-max-age': '7D' });
      await client.send('/topic/room.a', `${body} word`);
    }
    const { page } = ann;
    await page.getByRole('link', { name: 'Queues', exact: true }).first().click();
    await page.getByRole('row', { name: /log/ }).getByText('stream').waitFor();
    for (const [destination, limit, body] of [
      ['/queue/log', '7 days', 'third line'],
      ['/topic/room.a', '1 hour', 'third word'],
    ] as const) {
      await client.subscribe(destination, slow);
      await page.goto(new URL(`#${destination}`, page.url()).href);
      await page.getByText(`This stream keeps at most ${limit}.`).waitFor();
      await page.getByText(body).waitFor();
      await page
        .getByRole('table', { name: `Readers of ${destination}` })
        .getByRole('cell', { name: '2', exact: true })
        .waitFor();
      t.same(await ann.accessibilityProblems(), []);
      await page.getByLabel('Show messages from this time').fill('2099-01-01T00:00');
      await page.getByText(body).waitFor({ state: 'detached' });
    }
  });
  t.same([...root.browserErrors, ...ann.browserErrors], []);
});
