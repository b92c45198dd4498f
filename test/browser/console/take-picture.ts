/** `pnpm run picture`: takes the README's picture of the console, from a real broker under a small load. */
import { fileURLToPath } from 'node:url';

import { ProcessCluster } from '../../harness/process-cluster.ts';
import { RawClient } from '../../harness/raw-client.ts';
import { until } from '../../harness/until.ts';
import { OpenConsole, startBrowser } from './open-console.ts';
import { sendSteadily, subscribe } from './steady-traffic.ts';

const path = fileURLToPath(new URL('../../../docs/reference/figures/console.png', import.meta.url));
/** Messages in each burst, by queue. Nobody consumes the last one. */
const bursts = { orders: 24, payments: 9, emails: 4, invoices: 2 };

const cluster = await ProcessCluster.start({ flags: ['--broker', 'shop'] });
const browser = await startBrowser();
const stops: (() => void)[] = [];
try {
  const master = await cluster.settled();
  const { page } = await OpenConsole.at(browser, master, { viewport: { width: 1240, height: 680 } });
  for (const [i, [name, count]] of Object.entries(bursts).entries()) {
    const queue = `/queue/${name}`;
    const connect = async (node: number): Promise<RawClient> => RawClient.connected(cluster.nodes[node % 3]!.stompPort);
    if (name !== 'invoices') await subscribe(await connect(i + 1), queue);
    stops.push(
      sendSteadily(
        await connect(i),
        Array.from({ length: count }, () => queue),
      ),
    );
  }
  await until('a minute of history', async () => {
    return ((await (await cluster.ask(master, '/api/v1/history')).json()) as readonly object[]).length >= 6;
  });
  await page.getByText('No alarms.').waitFor();
  await page.locator('.u-over').first().hover();
  await page.screenshot({ path });
} finally {
  for (const stop of stops) stop();
  await browser.close();
  await cluster.stop();
}
process.exit();
