/** The questions of an operator in an incident. `SCREENSHOTS` names a folder for pictures of the answers. */
import type { Locator } from 'playwright-core';
import t from 'tap';
import type { Test } from 'tap';

import type { MessagesPage } from '@lockstep/node';

import { ProcessCluster } from '../../harness/process-cluster.ts';
import { lockstep } from '../../harness/program-runs.ts';
import { RawClient } from '../../harness/raw-client.ts';
import { until } from '../../harness/until.ts';
import { looks, OpenConsole, startBrowser } from './open-console.ts';
import { send } from './sample-data.ts';
import { sendSteadily, subscribe } from './steady-traffic.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const cluster = await ProcessCluster.start({ flagsOf: async (id) => ['--client-threads', id === 'a' ? '1' : '0'] });
const browser = await startBrowser();
await cluster.settled();
const [a, b, c] = [cluster.nodes[0]!, cluster.nodes[1]!, cluster.nodes[2]!];
const flooder = await RawClient.connected(a.stompPort, '1.1');
const [other, consumer] = [await RawClient.connected(b.stompPort), await RawClient.connected(c.stompPort)];
const addressOf = ({ socket }: RawClient): string => `127.0.0.1:${socket.localPort}`;
await subscribe(consumer, '/queue/orders');
await subscribe(consumer, '/topic/prices.>');
const stops = [
  sendSteadily(
    flooder,
    Array.from({ length: 10 }, () => '/queue/orders'),
  ),
  sendSteadily(other, ['/queue/orders', '/topic/prices.eu']),
];
const opened = await OpenConsole.at(browser, b);
const { page } = opened;
t.teardown(async () => {
  for (const stop of stops) stop();
  for (const client of [flooder, other, consumer]) client.drop();
  await browser.close();
  await cluster.stop(!t.passing());
});

/** Checks that the page fits a desktop and a phone, and does `onPhone` there. */
async function look(t: Test, name: string, onPhone?: () => Promise<void>): Promise<void> {
  const folder = process.env['SCREENSHOTS'];
  for (const viewport of [looks['phone, dark'].viewport, { width: 1280, height: 800 }]) {
    await page.setViewportSize(viewport);
    // Charts follow the size of the window in the next frame.
    await page.evaluate('new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))');
    t.equal(await opened.overflow(), 0, `${name} fits ${viewport.width} pixels`);
    if (viewport.width < 1280) await onPhone?.();
    if (folder !== undefined)
      await page.screenshot({ path: `${folder}/${name}-${viewport.width}.png`, fullPage: true });
  }
  t.same(opened.browserErrors, [], name);
}

/** Waits until the text matches. The cells of a row are separated by tabs. */
async function shows(where: Locator, pattern: RegExp): Promise<void> {
  let text = '';
  await until(`${pattern}`, async () => pattern.test((text = (await where.allInnerTexts()).join('\n')))).catch(
    (cause: unknown) => {
      throw new Error(`${pattern} does not match ${JSON.stringify(text)}`, { cause });
    },
  );
}

const rowsOf = (name: string): Locator => page.getByRole('table', { name, exact: true }).locator('tbody tr');

t.test('who floods this queue?', async (t) => {
  await opened.go('queue/orders');
  await shows(
    rowsOf('Producers of /queue/orders'),
    new RegExp(`^${addressOf(flooder)}\\s.*\n${addressOf(other)}\\s.*$`),
  );
  await look(t, 'queue');
  await opened.go('connections');
  await opened.press('In/s');
  await shows(
    rowsOf('Connections'),
    new RegExp(`^${addressOf(flooder)}\t.*\ta\tTCP\tSTOMP 1\\.1\t\\d+ \\w+\t[1-9]\\d+\t0\t`),
  );
  await opened.press('Out/s');
  await shows(rowsOf('Connections'), new RegExp(`^${addressOf(consumer)}\t.*\tSTOMP 1\\.2\t\\d+ \\w+\t0\t[1-9]\\d+\t`));
  await look(t, 'connections', async () => {
    const isCut = `[...document.querySelectorAll('td:first-child')].some((td) => td.scrollWidth > td.clientWidth)`;
    t.notOk(await page.evaluate(isCut), 'a phone shows whole addresses');
  });
  const busiest = new RegExp(`^connection .*\n\\S+ +a +${addressOf(flooder)} .* tcp +1\\.1 .* /queue/orders +stomp\n`);
  await until('the command to name the flooder first', async () =>
    busiest.test((await lockstep('connections', '--sort', 'in', '--admin', `127.0.0.1:${c.adminPort}`)).stdout),
  );
});

t.test('is a node short of something, and how busy is a topic?', async (t) => {
  await opened.go('nodes');
  const [size, count] = ['[\\d.,]+ [KMGT]iB', '[\\d,]+'];
  const row = `\t\\d+ \\w+(\t${size} of ${size}){4}\t${count} of ${count}`;
  await shows(rowsOf('Resources'), new RegExp(`^a${row}\nb${row}\nc${row}$`));
  await look(t, 'nodes');
  await opened.go('topics');
  await shows(rowsOf('Topics'), /^prices\.>\t1\t0\t[1-9][\d.]*\t[1-9][\d.]*\t/);
  await look(t, 'topics');
  await page.getByRole('link', { name: 'prices.>' }).click();
  await shows(rowsOf('Producers of /topic/prices.>'), new RegExp(`^${addressOf(other)}\\s`));
});

t.test('what was it at 14:05?', async (t) => {
  const atMs = Date.now() - 1_800_000;
  const samples = [{ atMs, spanMs: 10_000, messages: 3, receivedPerSecond: 1234, deliveredPerSecond: 2.5 }];
  await page.route('**/api/v1/history?*', (route) => route.fulfill({ json: samples }));
  await opened.go('');
  const time = new Date(atMs).toTimeString().slice(0, 8);
  const chart = page.getByRole('img', { name: `Messages per second since ${time}` });
  const readout = page.locator('.readout').first();
  await chart.locator('.u-over').hover({ position: { x: 3, y: 30 } });
  await shows(readout, new RegExp(`^${time} · received 1,234 · delivered 2.5$`));
  await chart.press('ArrowRight');
  await shows(readout, /received unknown · delivered unknown$/);
  await page.unrouteAll({ behavior: 'wait' });
  await look(t, 'overview');
});

t.test('this one dead letter', async (t) => {
  const worker = await RawClient.connected(a.stompPort);
  t.teardown(() => worker.drop());
  await subscribe(worker, '/queue/mail', 'ack:client-individual');
  for (const body of ['one', 'two', 'three']) {
    worker.say(send('/queue/mail', body));
    const { headers } = await worker.frameWhere(body, (frame) => String(frame.body) === body);
    worker.say(`NACK\nid:${headers['ack']}\nrequeue:false\n\n\0`);
  }
  const letters = rowsOf('Messages in /queue/ActiveMQ.DLQ');
  await opened.go('queue/ActiveMQ.DLQ');
  await shows(letters, /one\n.*two\n.*three$/);
  const seen = worker.frames.length;
  await letters.nth(1).getByRole('button').click();
  await page.getByRole('dialog').locator('.explain').waitFor();
  await look(t, 'dead-letter');
  await opened.press('Retry this message…');
  t.match(await opened.confirm('Retry'), { told: /^Message \d+ moved back to \/queue\/mail\.$/ });
  t.equal(String((await worker.frame('MESSAGE', seen)).body), 'two');
  await shows(letters, /^.*one\n.*three$/);
  await letters.first().getByRole('button').click();
  await opened.press('Delete this message…');
  t.match(await opened.confirm('Delete'), { warned: /cannot be undone/ });
  await shows(letters, /^.*three$/);

  const { messages } = (await (await cluster.ask(b, '/api/v1/queues/mail/messages')).json()) as MessagesPage;
  const remove = async (queue: string): Promise<unknown> =>
    (await cluster.ask(b, `/api/v1/queues/${queue}/messages/${messages[0]!.id}`, { method: 'DELETE' })).json();
  t.match(await remove('mail'), { why: 'busy', reason: /a consumer holds/ });
  t.match(await remove('ActiveMQ.DLQ'), { why: 'not-found' }, 'the next message is not taken for it');
});

t.test('is this queue healthy, and does this topic keep messages?', async (t) => {
  const client = await RawClient.connected(c.stompPort);
  t.teardown(() => client.drop());
  await subscribe(client, '/topic/news', 'durable:true', 'auto-delete:false', 'x-queue-name:reader', 'ack:client');
  client.say(send('/topic/news', 'x').repeat(300));
  await opened.go('topic/news');
  await shows(page.locator('.explain'), /reader\S* receives this topic, holds 300 messages/);
  t.notMatch(await page.locator('.explain').innerText(), /not kept|no connected subscriber/);
  await look(t, 'topic');

  // The time for which a real consumer holds a message depends on the machine.
  const held = { code: 'all-held', text: 'a consumer holds it' };
  for (const [reason, expected] of [
    [{ ...held, isNormal: true }, '.calm'],
    [held, ':not(.calm)'],
  ] as const) {
    await page.route('**/api/v1/explain?*', (route) => route.fulfill({ json: { confirmed: true, reasons: [reason] } }));
    await opened.go('queue/orders');
    await shows(page.locator(`.explain li${expected}`), 'isNormal' in reason ? /^Consumers are taking/ : /holds it/);
    await page.unrouteAll({ behavior: 'wait' });
  }
});

t.test('how do I set a policy?', async (t) => {
  await opened.go('policies');
  await opened.press('Add a policy…');
  const dialog = page.getByRole('dialog');
  await dialog.locator('[name=match]').fill('/queue/x');
  t.equal(await dialog.locator(':is(input, select):visible').count(), 5);
  await dialog.locator('[name=maxMessages]').fill('many');
  await look(t, 'policy');
  await dialog.getByText(/^\d+ more keys/).click();
  await dialog.locator('[name=redeliveryDelay]').fill('soon');
  await opened.press('Show the effect');
  await shows(dialog.getByRole('alert'), /redeliveryDelay.*\n.*maxMessages|maxMessages.*\n.*redeliveryDelay/);
  t.notMatch(await dialog.getByRole('alert').innerText(), '\\u{a}');
  // The browser reports the refused request.
  opened.browserErrors.length = 0;
  await look(t, 'policy-errors', () => dialog.getByRole('alert').scrollIntoViewIfNeeded());
  await opened.press('Cancel');
});

t.test('how do I find it in the manual?', async (t) => {
  const origin = `http://127.0.0.1:${b.adminPort}`;
  const requested = new Set<string>();
  page.on('request', (request) => requested.add(new URL(request.url()).origin));
  await page.goto(`${origin}/docs/start/quickstart.md`);
  const contents = page.getByRole('navigation', { name: 'Contents' });
  t.equal(await contents.locator('[aria-current]').innerText(), 'Quickstart');
  await look(t, 'manual', async () => {
    await contents.waitFor({ state: 'hidden' });
    await opened.press('Contents');
    await contents.waitFor();
    await opened.press('Contents');
  });
  await page.getByRole('searchbox').fill('witness two nodes');
  const found = page.getByRole('link', { name: /› Run two nodes and a witness$/ });
  await found.waitFor();
  t.same(await opened.accessibilityProblems(), []);
  await look(t, 'search');
  await found.click();
  await page.waitForURL('**/docs/operate/witness.md#run-two-nodes-and-a-witness');
  t.same([...requested], [origin]);
});
