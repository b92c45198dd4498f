import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { linkLockstep, tallyOf, trials } from '../chaos/scenarios/comparison.ts';
import { conduct } from '../chaos/conductor.ts';
import { faultyNetwork } from '../chaos/scenarios/faulty-network.ts';
import { testScenario } from '../chaos/testing.ts';

t.test(
  'a chain of brokers delivers each message once, despite lost masters, cut links and a moving consumer',
  async (t) => {
    const scenario = faultyNetwork({ topology: 'chain', messages: 600, kills: 2, cuts: 1, moves: 4, seed: 1 });
    t.same((await testScenario(t, scenario)).faults, { kill: 2, cut: 1, move: 4 });
  },
);

// The test above covers the trial with a moving consumer. A short run skips the other two trials, and relies on the
// kills of that test and on topics.test.ts.
const sentByTrial = isShortRun ? {} : { 'topic in a ring': 1500, 'SIGKILL of the middle broker': 2000 };
for (const [name, sent] of Object.entries(sentByTrial)) {
  t.test(`linked brokers deliver each message once, and leave none behind: ${name}`, async (t) => {
    const { shape, act } = trials.find((trial) => trial.name === name)!;
    const system = await linkLockstep(shape);
    t.teardown(async () => system.stop(!t.passing()));
    const result = await conduct(system, [act(system)]);
    t.same(tallyOf(result), { sent, lost: 0, doubled: 0, stuck: 0, deadLetters: 0 });
    t.same(Object.values(result.verdict).flat(), [], 'no rule is broken');
  });
}
