/** The console with 10,000 queues: all can be reached, few are rendered, and the page stays responsive. */
import t from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { ProcessCluster } from '../../harness/process-cluster.ts';
import { RawClient } from '../../harness/raw-client.ts';
import { until } from '../../harness/until.ts';
import { looks, OpenConsole, startBrowser } from './open-console.ts';
import { send } from './sample-data.ts';

const queues = 10_000;
/** The most CPU time of a browser task in milliseconds. Unlike its duration, it does not depend on other processes. */
const taskMax = 200;

interface TraceEvent {
  readonly name: string;
  readonly tid: number;
  /** The CPU time of its thread, in microseconds. */
  readonly tdur?: number;
  readonly args: { readonly name?: string };
}

const cluster = await ProcessCluster.start({ nodes: 1 });
const browser = await startBrowser();
t.teardown(async () => {
  await browser.close();
  await cluster.stop(!t.passing());
});
const node = cluster.nodes[0]!;
const producer = await RawClient.connected(node.stompPort);
const frames = Array.from({ length: queues }, (_, i) =>
  send(`/queue/shop.${String(i).padStart(5, '0')}`, 'x'.repeat(i % 50)),
);
await producer.pour(frames.join(''));
producer.say(send('/queue/last', 'x', ['receipt:all']));
await producer.receipt('all');
const { page, ...opened } = await OpenConsole.at(browser, node);
await page.goto(`http://127.0.0.1:${node.adminPort}/#/queues`);
await page.getByText('10,001 queues').waitFor();

const countRenderedRows = (): Promise<number> => page.locator('tbody tr:not(.gap)').count();

t.test('a long list can be paged, sorted and scrolled, and has fewer than 100 rendered rows', async (t) => {
  t.ok((await countRenderedRows()) < 100);
  await page.getByRole('button', { name: 'Next' }).click();
  await page.getByText('201 to 400 of 10,001').waitFor();
  await page.getByRole('button', { name: 'Previous' }).click();
  await page.getByText('1 to 200 of 10,001').waitFor();
  // The list is already sorted by this column, so a click reverses the order.
  await page.locator('th button', { hasText: 'Queue' }).click();
  await page.getByRole('link').getByText('shop.09999').waitFor();
  await page.evaluate('scrollTo(0, document.body.scrollHeight)');
  await page.getByRole('link').getByText('shop.09801').waitFor();
  t.ok((await countRenderedRows()) < 100);
});

async function useList(afterStep: () => Promise<unknown> = async () => {}): Promise<void> {
  for (const column of ['Messages', 'Size', 'Queue']) {
    await page.getByRole('button', { name: column, exact: true }).click();
    await afterStep();
  }
  for (const text of ['shop.07', 'shop.0777', '']) {
    await page.getByRole('searchbox').fill(text);
    await afterStep();
  }
  for (let at = 0; at < 10; at++) {
    await page.evaluate(`scrollTo(0, document.body.scrollHeight * ${at / 10})`);
    await page.evaluate('new Promise((drawn) => requestAnimationFrame(() => requestAnimationFrame(drawn)))');
    await afterStep();
  }
  await page.waitForResponse((response) => response.url().includes('/api/v1/queues?'));
  await page.evaluate('new Promise((drawn) => requestAnimationFrame(() => requestAnimationFrame(drawn)))');
  await afterStep();
}

t.test('sorting, searching, scrolling and updating a long list never render 100 rows', async (t) => {
  const counts: number[] = [];
  await useList(async () => counts.push(await countRenderedRows()));
  t.ok(Math.max(...counts) < 100, counts.join());
  t.same(opened.browserErrors, []);
});

t.test('on a phone, where rows differ in height, scrolling reaches the last row of a page', async (t) => {
  const phone = await OpenConsole.at(browser, node, looks['phone, dark']);
  await phone.go('queues');
  const rows = phone.page.locator('tbody tr');
  await rows.first().waitFor();
  t.ok((await rows.count()) < 100);
  await until('all rows', async () => {
    await phone.page.evaluate('scrollTo(0, document.body.scrollHeight)');
    return (await rows.count()) === 200;
  });
  t.match(await rows.last().innerText(), 'shop.00198');
  await phone.close();
});

// The result depends on the speed of the processor.
if (!isShortRun) {
  t.test(
    `sorting, searching, scrolling and updating a long list block the page for at most ${taskMax} ms`,
    async (t) => {
      await browser.startTracing(page, { categories: ['disabled-by-default-devtools.timeline'] });
      await useList();
      const { traceEvents } = JSON.parse(String(await browser.stopTracing())) as { traceEvents: readonly TraceEvent[] };
      const threads = new Set(traceEvents.filter(({ args }) => args.name === 'CrRendererMain').map(({ tid }) => tid));
      const tasks = traceEvents.filter(({ name, tid }) => name === 'RunTask' && threads.has(tid));
      const longest = Math.max(...tasks.map(({ tdur = 0 }) => tdur / 1000));
      t.ok(longest > 0 && longest <= taskMax, `the longest of ${tasks.length} tasks took ${longest} ms`);
      t.same(opened.browserErrors, []);
    },
  );
}
