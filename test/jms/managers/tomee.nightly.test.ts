/** A message-driven bean in TomEE, with the defaults of the server and of ActiveMQ's resource adapter. */
import t from 'tap';
import type { Test } from 'tap';

import { buildReleased } from '../../harness/released-build.ts';
import { startJmsCluster } from '../jms-cluster.ts';
import { startTomee } from './applications.ts';
import { onePhaseSteps, Shop, twoPhaseSteps } from './shop.ts';
import type { ProcessCluster } from '../../harness/process-cluster.ts';
import type { Step } from '../openwire-line.ts';
import type { Victim } from './shop.ts';

t.setTimeout(0);

/** A new broker ignores a hold, so 0.10.0 founds this one. */
async function startAtLevel10(t: Test): Promise<ProcessCluster> {
  const cluster = await startJmsCluster({ launch: { build: await buildReleased('0.10.0') }, age: null });
  for (const node of cluster.nodes) {
    await cluster.connected();
    await cluster.kill(node, 'SIGTERM');
    node.launch = { variables: { LOCKSTEP_HOLD_FEATURE_LEVEL: 'true' } };
    cluster.revive(node);
  }
  t.equal((await cluster.status(await cluster.connected()))?.featureLevel?.inUse, 10);
  return cluster;
}

async function play(
  t: Test,
  shop: Shop,
  steps: readonly Step[],
  victims: readonly Victim[],
  hasRows: boolean,
): Promise<void> {
  // This is more than the bean's prefetch.
  await shop.order('order', 150);
  await shop.check(t, 'without failures', { hasRows });
  for (const name of ['difficult', 'hopeless', 'order']) await shop.order(name, 5);
  await shop.check(t, 'with a failing bean', { hasRows });
  for (const victim of victims) {
    for (const step of steps) {
      await shop.killAt(step, victim);
      await shop.check(t, `a kill of ${victim} at ${step}`, { hasRows });
    }
  }
}

// By default, TomEE has no transaction log. It can finish a prepared branch only while it runs, and with `failover:`.
await t.test('a bean with a database commits in two phases', async (t) => {
  const shop = await Shop.open(t, { hasFailover: true, start: (all) => startTomee(all, { books: true }) });
  await play(t, shop, twoPhaseSteps, ['the connections', 'the master'], true);
});

for (const hasFailover of [true, false]) {
  await t.test(`a bean without a database, ${hasFailover ? 'with' : 'without'} \`failover:\``, async (t) => {
    const shop = await Shop.open(t, { hasFailover, start: (all) => startTomee(all, { books: false }) });
    await play(t, shop, onePhaseSteps, ['the connections', 'the master', 'the application'], false);
  });
}

await t.test('at level 10, a bean without a database works', async (t) => {
  const cluster = await startAtLevel10(t);
  const shop = await Shop.open(t, { cluster, hasFailover: true, start: (all) => startTomee(all, { books: false }) });
  await play(t, shop, onePhaseSteps, ['the connections', 'the master'], false);
});

await t.test('at level 10, a bean with a database loses no order', async (t) => {
  const cluster = await startAtLevel10(t);
  const shop = await Shop.open(t, { cluster, hasFailover: true, start: (all) => startTomee(all, { books: true }) });
  await shop.order('order', 20);
  await shop.settle();
  t.equal((await shop.drain('ActiveMQ.DLQ')).length, 20, 'each order is a dead letter');
  t.strictSame(await shop.drain('invoices'), []);
  t.strictSame(await shop.parts.database.query('table orders'), []);
});
