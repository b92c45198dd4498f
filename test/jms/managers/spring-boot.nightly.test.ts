/** Spring Boot with Narayana's starter: `@JmsListener` and `JmsTemplate` open and close a connection for each transaction. */
import t from 'tap';

import { startSpringBoot } from './applications.ts';
import { Shop, twoPhaseSteps } from './shop.ts';

t.setTimeout(0);

for (const hasFailover of [true, false]) {
  await t.test(hasFailover ? 'with `failover:`' : 'without `failover:`', async (t) => {
    const shop = await Shop.open(t, { hasFailover, start: startSpringBoot });
    await shop.order('order', 20);
    await shop.check(t, 'without failures');
    for (const name of ['difficult', 'hopeless', 'order']) await shop.order(name, 2);
    await shop.check(t, 'with a failing listener');
    for (const step of twoPhaseSteps) {
      await shop.killAt(step, 'the connections');
      await shop.check(t, `a kill of the connections at ${step}`);
    }
    for (const victim of ['the master', 'the application'] as const) {
      for (const step of ['the answer to PREPARE', 'COMMIT'] as const) {
        await shop.killAt(step, victim);
        await shop.check(t, `a kill of ${victim} at ${step}`);
      }
    }
  });
}
