/** WildFly's resource adapter recovers with its own login, and finishes the branches of a bean that has another. */
import t from 'tap';

import { access } from '../../harness/secured-setup.ts';
import { Shop } from './shop.ts';
import { startWildFly } from './wildfly.ts';

t.setTimeout(0);

const [operator, application] = access.users;
const users = [
  operator,
  ...['billing', 'invoices'].map((name) => ({ ...application, name })),
  { ...application, name: 'adapter', groups: ['adapters'] },
];
const settings = { users, xaRecovery: { groups: ['adapters', 'ops'] } };

await t.test('WildFly is killed between the phases', async (t) => {
  const results = { rows: false, invoices: true };
  const shop = await Shop.open(t, { hasFailover: true, start: startWildFly, results, settings });
  await shop.order('order', 20);
  await shop.check(t, 'without failures');
  // The first of these is before the decision, and the others are after it.
  for (const step of ['the answer to PREPARE', 'COMMIT', 'the answer to COMMIT'] as const) {
    await shop.killAt(step, 'the application');
    await shop.check(t, `a kill of WildFly at ${step}`);
  }
});
