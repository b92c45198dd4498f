import t from 'tap';

import { behaviours } from './behaviours/index.ts';
import { readOutcomes } from './outcomes.ts';
import { observeAll } from './run.ts';
import { startLockstep } from './servers/lockstep.ts';

t.test(
  'Lockstep behaves as recorded in outcomes.json, the source of docs/reference/compatibility.md (`pnpm measure compatibility --write` writes both)',
  async (t) => {
    const written = readOutcomes().Lockstep;
    const server = await startLockstep();
    t.teardown(server.stop);
    const outcomes = await observeAll(behaviours, server, written, () => undefined);
    for (const { id } of behaviours) t.equal(outcomes.get(id), written.get(id), id);
  },
);
