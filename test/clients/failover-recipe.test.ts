/** `pnpm measure failover-recipe` judges the times. */
import t from 'tap';

import { enterOwnNetwork } from '../harness/packet-filter.ts';
import { FailoverRecipe } from './failover-recipe.ts';

enterOwnNetwork();
// The suite's runner limits the time of this file.
t.setTimeout(0);

t.test('with the recipe for a local network, all parties work again while a node stays silent', async (t) => {
  const recipe = await FailoverRecipe.start();
  t.teardown(async () => recipe.cluster.stop(!t.passing()));
  await t.resolves(recipe.loseNode('master', 'loses power'));
  await t.resolves(recipe.loseNode('slave', 'hangs'));
});
