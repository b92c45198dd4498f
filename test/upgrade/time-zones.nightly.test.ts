/** Version 0.6.0 accepts ambiguous abbreviations as time zones. */
import { pathToFileURL } from 'node:url';

import { connect } from '@lockstep/client';
import type { ScheduleView } from '@lockstep/node';
import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { buildReleased } from '../harness/released-build.ts';
import { until } from '../harness/until.ts';

t.setTimeout(0);

const build = await buildReleased('0.6.0');
const releasedClient = new URL('../../client/build/src/index.js', pathToFileURL(build));
const released = (await import(releasedClient.href)) as { readonly connect: typeof connect };
const cluster = await ProcessCluster.start({ nodes: 1, launch: { build } });
t.teardown(async () => cluster.stop(!t.passing()));
const node = await cluster.settled();
await cluster.logged(node, /all members support feature level/);

async function schedule(name: string, timeZone: string, open = connect): Promise<void> {
  await using client = await open(cluster.uriOf(node));
  await client.schedule(name, { destination: '/queue/reports', cron: '0 9 29 2 *', timeZone });
}

t.test('an ambiguous zone is refused, except in the definition that the broker has', async (t) => {
  await schedule('old', 'BST', released.connect);
  await cluster.kill(node);
  node.launch = {};
  cluster.revive(node);
  await cluster.settled();
  await t.resolves(schedule('old', 'BST'));
  const nextMs = await until('the next run', async () => {
    const jobs = (await (
      await fetch(`http://127.0.0.1:${node.adminPort}/api/v1/jobs`)
    ).json()) as readonly ScheduleView[];
    return jobs[0]?.nextMs ?? false;
  });
  t.equal(new Date(nextMs).getUTCHours(), 3, 'it keeps the time of Dhaka');
  await t.rejects(schedule('old', 'IST'), /IST is ambiguous/);
  for (const zone of ['BST', 'cst', 'EST'])
    await t.rejects(schedule('new', zone), { message: /is ambiguous/, advice: /Europe\/London/ });
  for (const zone of ['UTC', 'CET', 'Europe/London']) await t.resolves(schedule('new', zone));
});
