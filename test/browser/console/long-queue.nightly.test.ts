/** The console with a queue of a million messages, which keeps growing. */
import t from 'tap';

import { ProcessCluster } from '../../harness/process-cluster.ts';
import { ReceiptClient } from '../../harness/receipt-client.ts';
import { OpenConsole, startBrowser } from './open-console.ts';
import { send } from './sample-data.ts';

t.setTimeout(0);

t.test('a purge of a million messages leaves the later ones', async (t) => {
  const cluster = await ProcessCluster.start({ nodes: 2 });
  const browser = await startBrowser();
  t.teardown(async () => {
    await browser.close();
    await cluster.stop(!t.passing());
  });
  const master = await cluster.settled();
  const producer = await ReceiptClient.accepted(master.stompPort);
  const fill = async (count: number): Promise<void> => {
    await producer.raw.pour(send('/queue/long', 'x').repeat(count - 1));
    await producer.confirm('SEND', { destination: '/queue/long' }, 'x');
  };
  for (let i = 0; i < 20; i++) await fill(50_000);
  const opened = await OpenConsole.at(
    browser,
    cluster.nodes.find((node) => node !== master)!,
  );
  const { page } = opened;
  await opened.go('queue/long');
  await page.getByRole('table', { name: 'Messages in /queue/long' }).locator('tbody tr').first().waitFor();

  await opened.press('Delete…');
  await page.getByText('1,000,000 messages will be deleted with it').waitFor();
  await fill(10);
  await opened.press('Delete');
  await page.getByText('1,000,010 messages will be deleted with it').waitFor();
  await opened.press('Cancel');

  await opened.press('Purge…');
  await page.getByText(/^1,000,010 messages will be deleted.*It frees 977 KiB/).waitFor();
  await fill(500);
  t.equal((await opened.confirm('Purge')).told, '1,000,010 messages purged from /queue/long.');
  await page.locator('.figures div', { hasText: /^Ready500$/ }).waitFor();
});
