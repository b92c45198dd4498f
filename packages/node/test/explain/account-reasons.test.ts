import { leaveReasons } from '@lockstep/core';
import type { QueueDetails } from '@lockstep/core';
import t from 'tap';

import { destroyedReasons } from '../../src/explain/account-reasons.ts';

t.test('the dropped messages of a forward queue are explained by filters, and others by a NACK', async (t) => {
  const left = Object.fromEntries(leaveReasons.map((reason) => [reason, reason === 'dropped' ? 2 : 0]));
  const textOf = (name: string): string | undefined =>
    destroyedReasons({ name, account: { entered: 2, left } } as unknown as QueueDetails)[0]?.text;
  t.match(textOf('/forward/hub'), /2 dropped by the filters of links/);
  t.match(textOf('/queue/q'), /2 dropped after a NACK/);
});
