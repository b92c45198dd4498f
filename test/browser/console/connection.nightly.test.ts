/** The console's connections to a node that is busy or starts, and from many tabs. */
import type { Page, Route } from 'playwright-core';
import t from 'tap';

import { ProcessCluster } from '../../harness/process-cluster.ts';
import { RawClient } from '../../harness/raw-client.ts';
import { until } from '../../harness/until.ts';
import { OpenConsole, startBrowser } from './open-console.ts';
import { send } from './sample-data.ts';

const cluster = await ProcessCluster.start({ nodes: 1 });
const browser = await startBrowser();
t.teardown(async () => {
  await browser.close();
  await cluster.stop(!t.passing());
});
const node = cluster.nodes[0]!;
const client = await RawClient.connected(node.stompPort);

t.test('the console says that its node is still starting', async (t) => {
  const { page } = await OpenConsole.at(browser, node);
  const nodeLine = page.locator('.node-line');
  await nodeLine.getByText('master').waitFor();
  // A node with little data starts too fast to be seen.
  await page.route('**/api/v1/status', (route) =>
    route.fulfill({ status: 503, json: { reason: 'this node is still starting' } }),
  );
  await page.locator('.banner').getByText('This node has been starting since').waitFor();
  t.match(await nodeLine.innerText(), /: starting$/);
  await page.unroute('**/api/v1/status');
  await page.locator('.banner p').waitFor({ state: 'detached' });
});

t.test('the console says that its node does not answer, also if a proxy answers in its place', async (t) => {
  const opened = await OpenConsole.at(browser, node);
  await opened.page.locator('.node-line').getByText('master').waitFor();
  await opened.page.route('**/api/v1/status', (route) => route.fulfill({ status: 502, body: '<h1>Bad Gateway</h1>' }));
  await opened.page.locator('.banner').getByText('This node has not answered since').waitFor();
  t.match(await opened.page.locator('.node-line').innerText(), /: does not answer$/);
  await opened.close();
});

t.test('the console says since when there has been no master, also if it was opened later', async () => {
  const { page } = await OpenConsole.at(browser, node);
  await page.clock.setFixedTime(new Date(2026, 0, 1, 12, 0, 0));
  await page.route('**/api/v1/status', async (route) => {
    const status = (await (await route.fetch()).json()) as object;
    const waiting = { clients: 0, forMs: 3_600_000, closedInMs: null };
    await route.fulfill({ json: { ...status, master: null, waiting } });
  });
  await page.locator('.banner').getByText('has had no connection to a master since 11:00:00').waitFor();
  await page.unrouteAll({ behavior: 'wait' });
});

/** Sentences that are only true with an answer of the node. */
const claims =
  /No alarms|No messages wait|All keys have|There (?:are|is) no (?!history)|No (?:topic has|clients are)|has no (?:links|users)/;
const lists = /\/api\/v1\/(?!session|status|events)/;

t.test('no page states anything while its requests wait or fail', async (t) => {
  const refuse = (route: Route): Promise<void> => route.fulfill({ status: 503, json: { reason: 'run `this`' } });
  for (const [answer, sign] of [
    [() => {}, /^Loading /],
    [refuse, /^Could not load .*\. Run `this`\.$/],
  ] as const) {
    // Each answer has its own page, so that no route begins while held requests are released.
    const opened = await OpenConsole.at(browser, node);
    const main = opened.page.locator('main');
    await opened.page.route(lists, answer);
    await opened.page.reload();
    for (const place of ['', 'nodes', 'queues', 'queue/q', 'topics', 'topic/t', 'connections', 'links', 'users']) {
      await opened.go(place);
      await main.getByText(sign).first().waitFor();
      t.notMatch(await main.innerText(), claims, place);
    }
    await opened.close();
  }
});

t.test('data that could not be updated is marked, and goes when an action has changed it', async (t) => {
  client.say(send('/queue/stale', 'to be purged'));
  const opened = await OpenConsole.at(browser, node);
  const { page } = opened;
  await opened.go('queue/stale');
  await page.getByText('to be purged').waitFor();
  await page.route(/\/messages\?(?!through)/, (route) =>
    route.fulfill({ status: 503, json: { reason: 'no master answers' } }),
  );
  await opened.press('Refresh');
  await page.getByText(/^Outdated: this shows the messages at [\d:]+\. No master answers\.$/).waitFor();
  t.equal(await page.getByText('to be purged').count(), 1);
  await opened.press('Purge…');
  await opened.confirm('Purge');
  await page.getByText('Could not load the messages.').waitFor();
  t.equal(await page.getByText('to be purged').count(), 0);
  await opened.close();
});

t.test('an alarm shows the code and the page in its remedy as such, and the text of clients as text', async (t) => {
  const opened = await OpenConsole.at(browser, node);
  const remedy = 'run `lockstep <b>retry</b>`: see docs/operate/backup.md';
  const reason = 'A consumer (client-id `lockstep purge` docs/operate/security.md) hangs';
  const alarm = { code: 'x', severity: 'warning', about: null, reason, remedy, node: 'a', sinceMs: 1 };
  const ofQueue = { ...alarm, code: 'y', about: '/queue/a`b`c', remedy: 'see `lockstep explain /queue/a`b`c`' };
  await opened.page.route('**/api/v1/alarms', (route) => route.fulfill({ json: [alarm, ofQueue] }));
  await opened.page.reload();
  const alarms = opened.page.getByRole('list', { name: 'Alarms' });
  const text = await alarms.innerText();
  t.same([text.includes(reason), text.includes('explain /queue/a`b`c')], [true, true]);
  t.same(await alarms.locator('code').allInnerTexts(), ['lockstep <b>retry</b>']);
  t.equal(await alarms.getByRole('link', { name: 'docs/' }).getAttribute('href'), 'docs/operate/backup.md');
  await opened.close();
});

t.test('the console works in more tabs than a browser has connections to a node', async () => {
  const { page: first } = await OpenConsole.at(browser, node);
  const connections = 6;
  for (let tab = first, i = 0; i < connections; i++) {
    await setVisibility(tab, 'hidden');
    tab = await first.context().newPage();
    await tab.goto(`http://127.0.0.1:${node.adminPort}/`);
    await tab.getByText('Messages in queues').first().waitFor();
  }
  await setVisibility(first, 'visible');
  const row = first.getByRole('table', { name: 'Nodes at a glance' }).locator('tbody tr');
  await until('live figures in the first tab', async () => {
    client.say(send('/queue/grows', 'x').repeat(20));
    const [receivedPerSecond] = await row.locator('td').nth(4).allInnerTexts();
    return receivedPerSecond !== '0';
  });
});

/** Headless Chromium shows all its tabs at the same time, so the page is told that it is hidden. */
async function setVisibility(page: Page, state: 'hidden' | 'visible'): Promise<void> {
  await page.evaluate(`
    Object.defineProperty(document, 'visibilityState', { value: '${state}', configurable: true });
    document.dispatchEvent(new Event('visibilitychange'));
  `);
}
