/** Narayana turns each order into exactly one row of PostgreSQL and one invoice, whatever fails at whichever step. */
import t from 'tap';

import { startRelay } from './applications.ts';
import { Shop, twoPhaseSteps } from './shop.ts';

t.setTimeout(0);

for (const hasFailover of [true, false]) {
  await t.test(hasFailover ? 'with `failover:`' : 'without `failover:`', async (t) => {
    const shop = await Shop.open(t, { hasFailover, start: startRelay });
    await shop.order('order', 20);
    await shop.check(t, 'without failures');
    for (const victim of ['the connections', 'the master', 'the application'] as const) {
      for (const step of twoPhaseSteps) {
        await shop.killAt(step, victim);
        await shop.check(t, `a kill of ${victim} at ${step}`);
      }
    }
    t.notMatch(shop.parts.application.output, /Heuristic\w+Exception/, 'the relay knows each outcome');
  });
}
