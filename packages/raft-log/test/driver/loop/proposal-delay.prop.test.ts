import { fc, isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { ProposalBench } from '../proposal-bench.ts';
import type { Client } from '../proposal-bench.ts';

const aClient: fc.Arbitrary<Client> = fc.record({
  window: fc.oneof(fc.constant(1), fc.integer({ min: 2, max: 10 })),
  thinkMs: fc.double({ min: 0, max: 10, noNaN: true }),
});

/** The fast client must not wait for the slow one. */
const fastAndSlow: Client[] = [
  { window: 1, thinkMs: 0 },
  { window: 1, thinkMs: 1.9 },
];

t.test('clients that wait for their receipts keep at least 80 % of their throughput', async () => {
  await fc.assert(
    fc.property(
      fc.array(aClient, { minLength: 1, maxLength: 10 }),
      fc.double({ min: 0.2, max: 10, noNaN: true }),
      async (clients, commitMs) => {
        const without = await new ProposalBench({ commitMs, waitsForCommitOnly: true }).load(clients, 500);
        const committed = await new ProposalBench({ commitMs }).load(clients, 500);
        if (committed < 0.8 * without) throw new Error(`${committed} instead of ${without} proposals`);
      },
    ),
    { numRuns: isShortRun ? 10 : 50, examples: [[fastAndSlow, 0.6]] },
  );
});
