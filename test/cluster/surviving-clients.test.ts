import t from 'tap';

import { survivingClients } from '../chaos/scenarios/surviving-clients.ts';
import { testScenario } from '../chaos/testing.ts';

const options = { paceMs: 40 };

t.test('clients of other nodes notice only a pause after SIGSTOP, SIGKILL and restarts', async (t) => {
  const rounds = { stop: 1, kill: 2, rolling: 2 };
  t.same((await testScenario(t, survivingClients(rounds, options))).faults, rounds);
});

t.test(
  'clients of all nodes notice only a pause during partitions in one or both directions, and transfers',
  async (t) => {
    const rounds = { partition: 6, transfer: 2 };
    t.same((await testScenario(t, survivingClients(rounds, options))).faults, rounds);
  },
);
