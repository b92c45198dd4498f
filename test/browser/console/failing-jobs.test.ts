/** Every view tells failing jobs, reminders and a real backlog apart. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { lockstep } from '../../harness/commands.ts';
import { ProcessCluster } from '../../harness/process-cluster.ts';
import { startPrometheus } from '../../harness/prometheus.ts';
import { RawClient } from '../../harness/raw-client.ts';
import { until } from '../../harness/until.ts';
import { looks, OpenConsole, startBrowser } from './open-console.ts';
import { send } from './sample-data.ts';

t.setTimeout(0);

const jobs = 2250;
const deploy = join(import.meta.dirname, '../../../deploy');
// A change of master would end the count of failures, so the gate has a single node.
const cluster = await ProcessCluster.start({
  nodes: isShortRun ? 1 : 3,
  config: 'destinations: [{ match: /queue/mails, redeliveryDelay: 1h }]',
});
const browser = await startBrowser();
const master = await cluster.settled();
const node = cluster.nodes.find((one) => one !== master) ?? master;
const client = await RawClient.connected(node.stompPort);
t.teardown(async () => {
  client.drop();
  await browser.close();
  await cluster.stop(!t.passing());
});
client.say(send('/queue/reminders', 'x', ['AMQ_SCHEDULED_DELAY:86400000']).repeat(500));
for (const [name, count] of Object.entries({ reminders: 7, backlog: 40, mails: jobs }))
  client.say(send(`/queue/${name}`, 'x').repeat(count));
client.say(`SUBSCRIBE\nid:0\ndestination:/queue/mails\nack:client-individual\nprefetch-count:${jobs}\n\n\0`);
await until('all jobs', () => client.count('MESSAGE') === jobs);
for (const { command, headers } of client.frames)
  if (command === 'MESSAGE') client.say(`NACK\nid:${headers['ack']}\n\n\0`);
client.say(`SUBSCRIBE\nid:1\ndestination:/temp-queue/replies\n\n\0${send('/queue/backlog', 'x', ['receipt:all'])}`);
await client.receipt('all');

async function run(...args: readonly string[]): Promise<string> {
  return (await lockstep(...args, '--admin', `http://127.0.0.1:${node.adminPort}`)).stdout;
}

t.test('the commands and the APIs', async (t) => {
  await until('the failures', async () => (await run('queues')).includes('FAILING, 2250 of 2250 failed, 2250 delayed'));
  t.match(await run('explain', '/queue/mails'), '- 2250 of 2250 deliveries failed');
  t.match(await run('explain', '/queue/reminders'), /7 ready, 500 delayed.*- 7 messages wait/s);
  const get = async (path: string): Promise<unknown> => (await cluster.ask(node, path)).json();
  t.has(await get('/api/queues/%2F/reminders'), { messages: 507, messages_ready: 7 });
  t.has(await get('/api/overview'), { queue_totals: { messages_ready: 48 } });
  t.has(await get('/api/v1/queues/reminders'), { ready: 507, delayed: 500 });
});

t.test('the console', async (t) => {
  const opened = await OpenConsole.at(browser, node);
  const { page } = opened;
  const overview = page.getByRole('table', { name: 'Fastest growing and deepest queues' });
  await overview.filter({ hasText: /mails\s*failing.*backlog.*reminders\s*500 delayed\s*7/s }).waitFor();
  await opened.go('queue/mails');
  await page.locator('.explain li:not(.calm)', { hasText: 'deliveries failed' }).waitFor();
  await page.locator('.figures div', { hasText: /^Failed2,250 of 2,250/ }).waitFor();
  await run('pause', '/queue/reminders');
  await opened.go('queue/reminders');
  for (const hasText of [/^Ready7$/, /^Delayed500$/]) await page.locator('.figures div', { hasText }).waitFor();
  await page.getByRole('cell', { name: 'delayed', exact: true }).first().waitFor();
  await page.locator('.explain code', { hasText: 'lockstep resume' }).waitFor();
  for (const look of Object.values(looks)) {
    const list = await OpenConsole.at(browser, node, look);
    await list.go('queues');
    const heightOf = async (name: RegExp): Promise<number> =>
      (await list.page.getByRole('link', { name }).boundingBox())!.height;
    t.equal(await heightOf(/^temp /), await heightOf(/^backlog$/), 'a temporary queue takes one line');
    t.equal(await list.overflow(), 0);
  }
});

t.test('Prometheus, with the rules and the queries of the dashboard', async (t) => {
  const targets = cluster.nodes.map(({ adminPort }) => `127.0.0.1:${adminPort}`);
  const prometheus = await startPrometheus(t.testdir(), {
    global: { scrape_interval: '3s', evaluation_interval: '1s' },
    rule_files: ['lockstep-alerts.yml', 'rabbitmq-names.yml'].map((name) => join(deploy, 'prometheus', name)),
    scrape_configs: [{ job_name: 'lockstep', static_configs: [{ targets }] }],
  });
  t.teardown(() => prometheus.stop());
  const { panels } = JSON.parse(readFileSync(join(deploy, 'grafana/lockstep.json'), 'utf8')) as {
    readonly panels: readonly { readonly title: string; readonly targets: readonly { readonly expr: string }[] }[];
  };
  const ofPanel = (name: string): string =>
    panels
      .find(({ title }) => title.startsWith(name))!
      .targets[0]!.expr.replaceAll('$job', 'lockstep')
      .replace('$__rate_interval', '1m');
  for (const expression of [
    'rabbitmq_queue_messages_ready{queue="reminders"} == 7',
    `lockstep_queue_failed_deliveries_total == ${jobs}`,
    `${ofPanel('Due')} == 7`,
    `${ofPanel('Delayed')} == 500`,
    `count(${ofPanel('Failed deliveries')})`,
    `${ofPanel('Share of recent')} == 1`,
    `ALERTS{alertname="LockstepDeliveriesFailing"${isShortRun ? '' : ',alertstate="firing"'}}`,
  ])
    await t.resolves(
      until(expression, async () => (await prometheus.count(expression)) === 1, 600_000),
      expression,
    );
});
