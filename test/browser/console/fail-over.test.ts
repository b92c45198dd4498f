/** Kills the master while the console is open, and then the node that serves the page. */
import t from 'tap';

import { ask } from '../../cluster/virtual-host-support.ts';
import { ProcessCluster } from '../../harness/process-cluster.ts';
import { OpenConsole, startBrowser } from './open-console.ts';
import { createSampleData } from './sample-data.ts';

t.test('the console shows a fail-over, a missing master and an unreachable node, and recovers by itself', async (t) => {
  const cluster = await ProcessCluster.start();
  const browser = await startBrowser();
  t.teardown(async () => {
    await browser.close();
    await cluster.stop(!t.passing());
  });
  const master = await cluster.settled();
  const [own, third] = cluster.nodes.filter((node) => node !== master) as [typeof master, typeof master];
  await createSampleData(own.stompPort);
  await ask(master, 'anybody', 'POST', '/api/v1/settings', { document: { virtualHosts: [{ name: 'shop' }] } });
  const opened = await OpenConsole.atUrl(browser, `http://127.0.0.1:${own.adminPort}/?host=shop`);
  const banner = opened.page.locator('.banner');
  const roleOf = (id: string, role: string): Promise<void> =>
    opened.page
      .getByRole('row', { name: new RegExp(`^${id} ${role}`) })
      .first()
      .waitFor();
  await roleOf(master.id, 'master');

  await cluster.kill(master);
  const next = await cluster.settled();
  await roleOf(next.id, 'master');
  await roleOf(master.id, 'unreachable');

  const slave = next === own ? third : own;
  await opened.go('nodes');
  await opened.page.getByRole('button', { name: `Make master… ${slave.id}` }).waitFor();
  t.equal(await opened.page.getByRole('button', { name: 'Make master…' }).count(), 1, 'not for the dead node');
  await opened.press(`Remove… ${slave.id}`);
  await opened.press('Remove');
  await opened.page.getByRole('alert').getByText('no majority of the voters would be running').waitFor();
  await opened.press('Cancel');
  await opened.go('');

  // The restarted node has seen neither the first master nor the election.
  cluster.revive(master);
  await cluster.settled();
  const restarted = await OpenConsole.at(browser, master);
  await restarted.go('nodes');
  const masters = restarted.page.getByRole('table', { name: 'Masters' });
  await masters
    .getByRole('row', { name: new RegExp(`^${master.id} \\S+ \\S+ \\d`) })
    .first()
    .waitFor();
  await restarted.close();
  await cluster.kill(master);

  await cluster.kill(third);
  await banner.getByText(`Node ${own.id} has had no connection to a master since`).waitFor();
  t.match(await banner.innerText(), /Nothing can be changed/);
  t.same(await opened.accessibilityProblems(), []);

  cluster.revive(third);
  await cluster.settled();
  await banner.locator('p').waitFor({ state: 'detached' });

  await cluster.kill(own);
  await banner.getByText('This node has not answered since').waitFor();
  const link = banner.getByRole('link', { name: `node ${third.id}` });
  t.equal(await link.getAttribute('href'), `http://127.0.0.1:${third.adminPort}/?host=shop#/`);
  cluster.revive(own);
  await banner.locator('p').waitFor({ state: 'detached' });
  t.same(
    opened.browserErrors.filter((text) => !text.startsWith('Failed to load resource')),
    [],
    'the only errors are about failed requests',
  );
});
