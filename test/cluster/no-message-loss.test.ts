import t from 'tap';

import { loseMasters } from '../chaos/scenarios/fail-over.ts';
import { underLoad } from '../chaos/testing.ts';

t.test('SIGKILL and SIGSTOP of the master, and SIGKILL of all nodes, lose no message', async (t) => {
  const { counts } = await underLoad(t, loseMasters, { secured: true });
  t.ok(counts['redeliveries']! > 0, 'consumers held messages when their nodes failed');
  t.ok(counts['SENDs']! > counts['receipts']!, 'producers had to repeat SENDs');
});
