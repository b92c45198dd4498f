import t from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { survivingClients } from '../chaos/scenarios/surviving-clients.ts';
import { testScenario } from '../chaos/testing.ts';

const options = { paceMs: isShortRun ? 80 : 40 };

t.test('clients of other nodes notice only a pause after SIGSTOP, SIGKILL and restarts', async (t) => {
  const rounds = isShortRun ? { stop: 1, kill: 1, rolling: 1 } : { stop: 1, kill: 2, rolling: 2 };
  t.same((await testScenario(t, survivingClients(rounds, options))).faults, rounds);
});

t.test(
  'clients of all nodes notice only a pause during partitions in one or both directions, and transfers',
  async (t) => {
    // The first three partitions isolate the master, then a slave, and cut only the master's output.
    const rounds = isShortRun ? { partition: 3, transfer: 1 } : { partition: 6, transfer: 2 };
    t.same((await testScenario(t, survivingClients(rounds, options))).faults, rounds);
  },
);
