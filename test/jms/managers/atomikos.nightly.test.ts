/** Atomikos joins two connections in one branch. Each order gets exactly one invoice, whatever fails at whichever step. */
import t from 'tap';

import { startAtomikos } from './applications.ts';
import { onePhaseSteps, Shop, twoPhaseSteps } from './shop.ts';

t.setTimeout(0);

for (const pool of ['own', 'pooled-jms'] as const) {
  for (const rows of [false, true]) {
    await t.test(`with the pool ${pool}, ${rows ? 'in two phases' : 'in one phase'}`, async (t) => {
      const results = { rows, invoices: true };
      const shop = await Shop.open(t, { hasFailover: true, start: startAtomikos(pool), results });
      await shop.order('order', 20);
      await shop.order('difficult', 2);
      await shop.check(t, 'without failures');
      for (const victim of ['the connections', 'the master'] as const) {
        for (const step of rows ? twoPhaseSteps : onePhaseSteps) {
          await shop.killAt(step, victim);
          await shop.check(t, `a kill of ${victim} at ${step}`);
        }
      }
    });
  }
}
