import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { runSeeds } from '../../harness/seed-pool.ts';
import { faultKinds } from './faults.ts';

/** Regression seeds, in which a bug let the fault slow its neighbours, and seeds that need an `Exception`. */
const chosenSeeds = {
  'a deploy during a long job': 32,
  'a job that runs alone': 33,
  'a job that kills its worker': 34,
  'the groups of a slow worker': 35,
  'a full collecting queue with reject-publish': 10,
  "a full subscription at the hub, and a branch's receiver of its topic": 106,
  "a branch that returns over a slow line, and another branch's topic": 30,
  "a slow line that the hub's own messages fill": 100_028,
  "a hub's backlog that takes the detour through a branch": 200_078,
  'requests with a prefetch of one over a slow line': 200_094,
  'replies behind the first messages of a new connection': 300_302,
  "the hub's topics in a full forward queue with drop-oldest": 305_068,
  'a neighbour whose messages such a queue removes': 2124,
  'jobs from a branch for a worker that has a backlog at the hub': 301_669,
};

/** A full run adds three seeds of every fault. */
const furtherSeeds = Array.from({ length: isShortRun ? 0 : 3 * faultKinds.length }, (_, i) => 200 + i);

t.test('the neighbours of a fault keep their pace, and explain names each exception', async (t) => {
  const seeds = [...Object.values(chosenSeeds), ...furtherSeeds];
  const exceptions = new Set<string>();
  await runSeeds(
    1,
    () => (seeds.length === 0 ? null : { seed: seeds.shift()!, neighbours: true }),
    ({ seed }, { violation, seen }) => {
      t.equal(violation, null, `replay: pnpm simulate --neighbours --seed ${seed} --log`);
      for (const exception of Object.keys(seen)) exceptions.add(exception);
    },
  );
  t.match([...exceptions].toSorted(), [
    /runs alone/,
    /stay at their broker/,
    /of a group/,
    /^transit/,
    /drop-oldest/,
    /reject-publish/,
    /on-refusal:continue/,
  ]);
});
