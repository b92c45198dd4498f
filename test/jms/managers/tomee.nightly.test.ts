/** A message-driven bean in TomEE, with the defaults of the server and of ActiveMQ's resource adapter. */
import t from 'tap';
import type { Test } from 'tap';

import { startTomee } from './applications.ts';
import { onePhaseSteps, Shop, twoPhaseSteps } from './shop.ts';
import type { Step } from '../openwire-line.ts';
import type { Victim } from './shop.ts';

t.setTimeout(0);

async function play(t: Test, shop: Shop, steps: readonly Step[], victims: readonly Victim[]): Promise<void> {
  const check = async (what: string): Promise<void> => {
    const orders = await shop.check(t, what);
    const { output } = shop.parts.application;
    t.strictSame(
      orders.filter((order) => !output.includes(`processed ${order}`)),
      [],
      'the bean has had each order',
    );
  };
  // This is more than the bean's prefetch.
  await shop.order('order', 150);
  await check('without failures');
  for (const name of ['difficult', 'hopeless', 'order']) await shop.order(name, 5);
  await check('with a failing bean');
  for (const victim of victims) {
    for (const step of steps) {
      await shop.killAt(step, victim);
      await check(`a kill of ${victim} at ${step}`);
    }
  }
}

const [onlyInvoices, onlyReceiving] = [
  { rows: false, invoices: true },
  { rows: false, invoices: false },
];

// By default, TomEE has no transaction log, so it can finish a prepared branch only while it runs.
await t.test('a bean with a database', async (t) => {
  const shop = await Shop.open(t, { hasFailover: true, start: startTomee });
  await play(t, shop, twoPhaseSteps, ['the connections', 'the master']);
});

await t.test('a kill of TomEE between the phases leaves branches for an operator', async (t) => {
  const shop = await Shop.open(t, { hasFailover: true, start: startTomee, results: onlyInvoices });
  const { application, line, recovery } = shop.parts;
  await Promise.all([line.holdAt('COMMIT'), shop.order('order')]);
  await application.kill();
  line.cut();
  const branches = await recovery.recover();
  t.equal(branches.length, 2, 'one has the order, and one the invoice');
  t.strictSame([await shop.drain('orders'), await shop.drain('invoices')], [[], []]);
});

// Without `failover:`, TomEE's pool keeps the broken connections of a bean that sends.
await t.test('a bean that only receives, without `failover:`', async (t) => {
  const shop = await Shop.open(t, { hasFailover: false, start: startTomee, results: onlyReceiving });
  await play(t, shop, onePhaseSteps, ['the connections', 'the application']);
});
