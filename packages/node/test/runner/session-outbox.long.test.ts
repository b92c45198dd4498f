// oxlint-disable-next-line import/no-nodejs-modules -- it counts objects of this process, and touches nothing outside
import { queryObjects } from 'node:v8';

import type { SessionId } from '@lockstep/kernel';
import t from 'tap';

import { SessionOutbox } from '../../src/runner/session-outbox.ts';
import type { SessionEffect } from '../../src/runner/session-outbox.ts';
import { Endpoint } from '../runner-bench.ts';

class CountedRecord extends Uint8Array {}

t.test('an outbox frees the record of a delivered message while others wait', async (t) => {
  const outbox = new SessionOutbox('s' as SessionId, new Endpoint(Number), 0);
  const addStored = (): void => {
    outbox.push({ type: 'deliverStored' } as SessionEffect);
    outbox.nextToRequest!.record = new CountedRecord(1);
    outbox.markRequested();
  };
  addStored();
  addStored();
  outbox.shift();
  t.same([queryObjects(CountedRecord, { format: 'count' }), outbox.unsettled], [1, 1]);
});
