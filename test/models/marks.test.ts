import t from 'tap';

import { check } from './spin.ts';

t.setTimeout(3_600_000);

t.test('marks, bounds and leases keep the rules in every state', async (t) => {
  const { violated, isExhaustive, states } = await check('marks', t.testdir());
  t.equal(violated, null);
  t.ok(isExhaustive, `the search has seen all ${states} states`);
});

for (const bug of [
  'BUG_MASTER_PASSES_ITS_BOUND',
  'BUG_EARLY_DELIVERY_WITHIN_THE_BOUND',
  'BUG_LATER_EXPIRY_LOWERS_THE_MARK',
  'BUG_DELIVERY_BEFORE_THE_MARK',
  'BUG_REPORT_LACKS_ACKNOWLEDGED',
]) {
  t.test(`the search finds ${bug}`, async (t) => {
    t.match((await check('marks', t.testdir(), [bug])).violated, /delivered|held/);
  });
}
