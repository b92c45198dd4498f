import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import type { NetworkChoices } from './network-scenario.ts';
import { runNetwork } from './run-network.ts';

const chosen: readonly NetworkChoices[] = [
  { shape: 'pair', outage: { limit: 'store', event: 'empty' } },
  { shape: 'star', outage: { limit: 'drop-oldest', event: 'none' } },
  { shape: 'pair', outage: { limit: 'queues', event: 'kill' } },
  { shape: 'line', outage: { limit: 'index', event: 'kill' } },
  { shape: 'ring', outage: { limit: 'wait', event: 'break' } },
];

t.setTimeout(1_800_000);

t.test('local queues work during a long outage, and each confirmed message arrives after it', async (t) => {
  for (const choices of isShortRun ? chosen.slice(0, 3) : chosen) {
    const { violation } = await runNetwork({ seed: 1, choices });
    t.equal(violation, null, `${JSON.stringify(choices)}: ${violation?.detail ?? 'no violation'}`);
  }
});
