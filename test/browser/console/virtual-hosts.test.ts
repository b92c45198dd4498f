import t from 'tap';

import { HostClient, startWithHosts } from '../../cluster/virtual-host-support.ts';
import { OpenConsole, startBrowser } from './open-console.ts';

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
  t.same([...root.browserErrors, ...ann.browserErrors], []);
});
