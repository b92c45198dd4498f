import t from 'tap';

import { lossText } from '../../src/offline/repair-plan.ts';

type Input = Parameters<typeof lossText>;

t.test('a damaged last entry counts as a message, although its bytes show another kind', async (t) => {
  const broker = { replica: { linkRecovery: { unforwarded: [] } } };
  const state = { broker, lost: [], settled: new Set(), failed: new Map(), abandoned: [], unsubscribed: [] };
  const data = { state, survey: { log: { lastIndex: 581 } } };
  const damage = { kind: 'record', severity: 'lost', entries: { from: 582, to: 582 }, messages: [] };
  t.equal(lossText(...([data, [damage]] as unknown as Input)), 'at most 1 message lost');
});
