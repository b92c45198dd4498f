import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { runPair } from './run-pair.ts';
import { troubleKinds } from './troubles.ts';

/** Seeds with a trouble whose neighbours have once paid for it, or with an exception. */
const chosenSeeds = {
  'a deploy during a long job': 32,
  'a job that runs alone': 33,
  'a job that kills its worker': 34,
  'the groups of a slow worker': 35,
  'a full durable subscription with reject-publish': 10,
  "a full subscription at the hub, and a branch's receiver of its topic": 106,
  "a branch that returns over a slow line, and another branch's topic": 30,
};

t.test('the neighbours of a trouble keep their pace, and explain names each exception', async (t) => {
  const exceptions = new Set<string>();
  for (const [name, seed] of Object.entries(chosenSeeds)) {
    const { violation, seen } = await runPair({ seed });
    t.equal(violation, null, `${name}; replay: pnpm simulate --neighbours --seed ${seed}`);
    for (const exception of Object.keys(seen)) exceptions.add(exception);
  }
  t.match([...exceptions].toSorted(), [/runs alone/, /of a group/, /reject-publish/, /on-refusal:continue/]);
});

if (!isShortRun) {
  t.test('this holds for three seeds of every trouble', async (t) => {
    for (let seed = 200; seed < 200 + 3 * troubleKinds.length; seed++)
      t.equal((await runPair({ seed })).violation, null, `replay: pnpm simulate --neighbours --seed ${seed}`);
  });
}

t.test('a seed runs the same way every time', async (t) => {
  t.same(await runPair({ seed: 48 }), await runPair({ seed: 48 }));
});
