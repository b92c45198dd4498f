/** Checks the content, accessibility and layout of every page of the console. */
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { ProcessCluster } from '../../harness/process-cluster.ts';
import { looks, OpenConsole, startBrowser } from './open-console.ts';
import { longLogin, longName, createSampleData, send } from './sample-data.ts';

const cluster = await ProcessCluster.start();
const browser = await startBrowser();
t.teardown(async () => {
  await browser.close();
  await cluster.stop(!t.passing());
});
await cluster.settled();
const [producer] = await createSampleData(cluster.nodes[0]!.stompPort);
const leapDay = ['AMQ_SCHEDULED_CRON:0 9 29 2 *', 'lockstep-time-zone:Europe/Berlin'];
producer!.say(send('/topic/reports', 'x', ['lockstep-schedule:leap-day-report', ...leapDay]));

/** For each page, a text that it shows only with data from the broker. */
const pages: Readonly<Record<string, string>> = {
  '': 'Messages in queues',
  nodes: 'Make master…',
  hosts: 'All clients use the default host',
  queues: longName,
  'queue/orders': 'It must acknowledge its messages',
  topics: 'prices.>',
  'topic/news': 'Subscribers',
  exchanges: 'amq.fanout',
  'exchange/amq.topic': '/exchange/amq.topic/prices.#',
  subscriptions: 'desk.reader',
  schedules: 'leap-day-report',
  connections: 'Close…',
  links: 'This broker has no links to other brokers',
  users: 'This node has no users',
  permissions: 'There are no permissions',
  policies: 'There are no policies',
  revisions: 'There are no revisions',
  api: '/api/v1/queues/{name}/move',
  nowhere: 'There is no such page',
};

// A short run leaves out the wide, light look, in which other files check single pages.
for (const [look, options] of Object.entries(looks).slice(isShortRun ? -1 : 0)) {
  t.test(`every page shows its data, is accessible and fits the window: ${look}`, async (t) => {
    const opened = await OpenConsole.at(browser, cluster.nodes[1]!, options);
    for (const [place, text] of Object.entries(pages)) {
      await opened.go(place);
      await opened.page.getByText(text).first().waitFor();
      t.same(await opened.accessibilityProblems(), [], `${place || 'overview'}: no accessibility problems`);
      t.equal(await opened.overflow(), 0, `${place || 'overview'}: the page fits the window`);
      if ('viewport' in options) t.same(await opened.cutTexts(), [], `${place || 'overview'}: names are whole`);
    }
    t.same(opened.browserErrors, []);
    await opened.close();
  });
}

t.test('the page of schedules shows the zone and the next run, and removes a schedule', async (t) => {
  const opened = await OpenConsole.at(browser, cluster.nodes[1]!, { timezoneId: 'UTC' });
  const { page } = opened;
  await opened.go('schedules');
  await page.getByRole('row', { name: /^leap-day-report .* Europe\/Berlin \d+-02-29 08:00:00/ }).waitFor();
  await page.getByRole('button', { name: 'Remove… leap-day-report' }).click();
  await page.getByRole('button', { name: 'Remove it' }).click();
  await page.getByText('There are no schedules.').waitFor();
  t.same(opened.browserErrors, []);
  await opened.close();
});

t.test('the whole xid of a branch is readable in every window', async (t) => {
  const xid = `131077:${'0a'.repeat(36)}:${'0b'.repeat(20)}`;
  const amounts = [{ destination: `/queue/${longName}`, messages: 2 }];
  const branch = {
    id: '7',
    xid,
    user: 'ann',
    clientId: null,
    state: 'revived',
    preparedMs: 1,
    received: amounts,
    sent: amounts,
  };
  for (const [look, options] of Object.entries(looks)) {
    const opened = await OpenConsole.at(browser, cluster.nodes[1]!, options);
    await opened.page.route('**/api/v1/xa*', (route) => route.fulfill({ json: [branch] }));
    await opened.go('xa');
    const { width, height } = (await opened.page.getByText(xid).boundingBox())!;
    t.ok(width > 200 && height < 120, `${look}: ${width} by ${height}`);
    t.same([await opened.cutTexts(), await opened.overflow(), await opened.accessibilityProblems()], [[], 0, []], look);
    await opened.close();
  }
});

t.test('the charts of the overview begin with the node’s history', async (t) => {
  const opened = await OpenConsole.at(browser, cluster.nodes[1]!);
  const atMs = Date.now() - 1_800_000;
  const samples = [{ atMs, spanMs: 10_000, messages: 3, receivedPerSecond: 1, deliveredPerSecond: 2 }];
  await opened.page.route('**/api/v1/history?*', (route) => route.fulfill({ json: samples }));
  await opened.page.reload();
  const since = new Date(atMs).toTimeString().slice(0, 8);
  for (const chart of ['Messages per second', 'Messages in all queues']) {
    await t.resolves(opened.page.getByRole('img', { name: `${chart} since ${since}` }).waitFor(), chart);
  }
  await opened.close();
});

t.test('the queue page links to the manual, which is accessible and fits a phone', async (t) => {
  const opened = await OpenConsole.at(browser, cluster.nodes[1]!, looks['phone, dark']);
  await opened.go('queue/orders');
  const link = opened.page.getByRole('link', { name: 'Manage queues' });
  await opened.page.goto(String(await link.evaluate((element) => (element as { href?: string }).href)));
  t.match(await opened.page.locator('h1').innerText(), /^Manage queues/);
  t.same(await opened.accessibilityProblems(), []);
  t.equal(await opened.overflow(), 0);
  t.same(opened.browserErrors, []);
  await opened.close();
});

t.test('the search of the manual ranks the right page high, and Back returns to its results', async (t) => {
  const opened = await OpenConsole.at(browser, cluster.nodes[1]!);
  const { page } = opened;
  await page.getByRole('link', { name: 'Manual' }).click();
  const field = page.locator('header input');
  for (const [query, address] of [
    ['failover', 'operate/failover.md'],
    ['TLS', 'operate/security.md'],
    ['reset a password', 'operate/security.md#change-a-password'],
  ] as const) {
    await field.fill(query);
    const link = page.locator(`.results li:nth-child(-n+3) a[href*="${address}"]`).first();
    await link.click();
    await page.waitForURL((url) => url.href.includes(address));
    await page.goBack();
    await link.waitFor();
    t.equal(await field.inputValue(), query);
  }
  await opened.close();
});

t.test('every link within the manual leads to a page and to its heading', async (t) => {
  const start = `http://127.0.0.1:${cluster.nodes[0]!.adminPort}/docs/`;
  const links = new Set([start]);
  const texts = new Map<string, string | null>();
  const broken: string[] = [];
  for (const link of links) {
    const [address = '', anchor] = link.split('#');
    if (!texts.has(address)) {
      const answer = await fetch(address);
      const text = await answer.text();
      texts.set(address, answer.ok ? text : null);
      const isPage = answer.headers.get('content-type')?.startsWith('text/html') === true;
      for (const [, href] of isPage ? text.matchAll(/<(?:a href|img src)="([^"]*)"/g) : []) {
        const target = new URL(href!, address).href;
        if (target.startsWith(start)) links.add(target);
      }
    }
    const text = texts.get(address) ?? null;
    if (text === null || (anchor !== undefined && !text.includes(`id="${anchor}"`))) broken.push(link);
  }
  t.same(broken, []);
  t.ok(texts.has(`${start}repository/deploy/README.md`) && texts.has(`${start}operate/networks.md`));
});

t.test('a long login is truncated, its tooltip shows all of it, and its control character is escaped', async (t) => {
  const opened = await OpenConsole.at(browser, cluster.nodes[1]!);
  await opened.go('connections');
  const shown = longLogin.replace('\u202E', '\\u{202e}');
  const cell = opened.page.locator('td', { hasText: shown });
  await cell.waitFor();
  t.equal(await cell.getAttribute('title'), shown);
  t.ok(((await cell.boundingBox())?.width ?? Infinity) < 300);
  await opened.close();
});

t.test('the first screen of a queue has its state, its oldest message and its consumer', async (t) => {
  const opened = await OpenConsole.at(browser, cluster.nodes[1]!);
  const { page } = opened;
  await opened.go('queue/orders');
  for (const part of [
    page.locator('.explain'),
    page.locator('.figures div', { hasText: /^Oldest\d+ (s|min)$/ }),
    page.getByRole('table', { name: 'Consumers of /queue/orders' }).getByRole('cell', { name: /^127.* · desk$/ }),
  ]) {
    const { y, height } = (await part.boundingBox())!;
    t.ok(y + height < 800);
  }
  const rowsOf = (name: string) => page.getByRole('table', { name, exact: true }).locator('tbody tr');
  await rowsOf('Messages in /queue/orders').nth(9).waitFor();
  await page.getByText('All keys have their defaults.').waitFor();
  t.ok(Number(await page.evaluate('document.documentElement.scrollHeight')) < 1600, 'it has less than two screens');
  await page.getByLabel('Messages on a page').selectOption('50');
  await rowsOf('Messages in /queue/orders').nth(49).waitFor();
  await opened.press('Show the defaults');
  await rowsOf('Policy').filter({ hasText: 'maxDeliveries' }).waitFor();
  await opened.close();
});

t.test('a message is shown with its headers, and with its body as JSON or hexadecimal bytes', async (t) => {
  const opened = await OpenConsole.at(browser, cluster.nodes[1]!);
  await opened.go('queue/orders');
  await opened.page.getByRole('table', { name: 'Messages in /queue/orders' }).getByRole('button').first().click();
  const dialog = opened.page.getByRole('dialog');
  await dialog.getByText('region').waitFor();
  const body = dialog.locator('pre');
  t.equal(await body.innerText(), '{\n  "order": 0,\n  "shop": "lyon"\n}');
  await dialog.getByLabel('hex').click();
  t.match(await body.innerText(), /^00000000 {2}7b 22 6f 72 64 65 72 /);
  t.same(await opened.accessibilityProblems(), []);
  await opened.press('Close');
  await dialog.waitFor({ state: 'detached' });
  t.same(opened.browserErrors, []);
  await opened.close();
});

t.test('a JMS map message is shown with its entries', async (t) => {
  // One entry, whose name has four bytes, and whose value is a string of three.
  const map = '\0\0\0\x01\0\x04item\x09\0\x03<b>';
  producer!.say(send('/queue/maps', map, ['jms-body:map', `content-length:${map.length}`]));
  const opened = await OpenConsole.at(browser, cluster.nodes[1]!);
  await opened.go('queue/maps');
  await opened.page.getByRole('table', { name: 'Messages in /queue/maps' }).getByRole('button').first().click();
  const entry = opened.page.getByRole('dialog').getByRole('table', { name: 'Map' }).getByRole('row');
  await entry.waitFor();
  t.same(await entry.locator('th, td').allInnerTexts(), ['item', '<b>', 'string']);
  t.same(await opened.accessibilityProblems(), []);
  await opened.close();
});

t.test('a queue can be found and opened with the keyboard alone', async (t) => {
  const opened = await OpenConsole.at(browser, cluster.nodes[1]!);
  const { keyboard } = opened.page;
  const focused = (): Promise<unknown> => opened.page.evaluate('document.activeElement.textContent');
  await keyboard.press('Tab');
  t.equal(await focused(), 'Skip to the content');
  while ((await focused()) !== 'Queues') await keyboard.press('Tab');
  await keyboard.press('Enter');
  await opened.page.getByRole('heading', { name: 'Queues', exact: true }).waitFor();
  await keyboard.press('Tab');
  await keyboard.type('ord');
  await opened.page.getByText('1 queue', { exact: true }).waitFor();
  t.match(opened.page.url(), /#\/queues\?search=ord$/, 'the address contains the search text');
  while ((await focused()) !== 'orders') await keyboard.press('Tab');
  await keyboard.press('Enter');
  await opened.page.getByRole('heading', { name: 'orders', exact: true }).waitFor();
  await opened.close();
});
