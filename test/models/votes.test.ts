import t from 'tap';

import { check } from './spin.ts';

t.setTimeout(3_600_000);

t.test('a witness and abstaining members lose no committed entry in any state', async (t) => {
  const { violated, isExhaustive, states } = await check('votes', t.testdir());
  t.equal(violated, null);
  t.ok(isExhaustive, `the search has seen all ${states} states`);
});

for (const bug of [
  'BUG_EMPTY_MEMBER_VOTES',
  'BUG_VOTE_BEFORE_CATCHING_UP',
  'BUG_ADMISSION_WITHOUT_A_ROUND',
  'BUG_ABSTAINING_MEMBER_COUNTS',
  'BUG_WITNESS_RELEASES_WHAT_IS_COMMITTED',
]) {
  t.test(`the search finds ${bug}`, async (t) => {
    t.match((await check('votes', t.testdir(), [bug])).violated, /committed|holders|ledTerms/);
  });
}
