import t from 'tap';

import { survivingClients } from '../chaos/scenarios/surviving-clients.ts';
import { testScenario } from '../chaos/testing.ts';

t.test('stomp.py and the gem stay connected to the other nodes after SIGKILL of the master', async (t) => {
  await testScenario(t, survivingClients({ kill: 1 }, { paceMs: 50, programs: ['python', 'ruby'] }));
});
