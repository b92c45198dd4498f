import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { RestoreChain } from './chain.ts';

const range = process.env['CHAIN_SEEDS'] ?? (isShortRun ? '1-4' : '1-50');
const [first, last = first] = range.split('-').map(Number) as [number, number?];

t.test('after any chain of disasters, the sources bring every confirmed message back, in any order', async (t) => {
  for (let seed = first; seed <= last; seed++) {
    const chain = new RestoreChain(seed);
    const failure = await chain.run().then(
      () => null,
      (error: Error) => error.stack,
    );
    t.equal(failure, null, `CHAIN_SEEDS=${seed}`, { scenario: chain.scenario.join('\n') });
  }
});
