import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

import type { SessionId } from '@lockstep/kernel';
import t from 'tap';

import { SessionOutbox } from '../src/session-outbox.ts';
import type { SessionEffect } from '../src/session-outbox.ts';
import { Endpoint } from './runner-bench.ts';

const recordBytes = 200 * 2 ** 20;

function weighBuffers(): number {
  setFlagsFromString('--expose-gc');
  // The second collection waits until the first has freed the buffers.
  runInNewContext('gc(); gc()');
  return process.memoryUsage().arrayBuffers;
}

t.test('an outbox frees the record of a delivered message while others wait', async (t) => {
  const outbox = new SessionOutbox('s' as SessionId, new Endpoint(Number), 0);
  const addStored = (bytes: number): void => {
    outbox.push({ type: 'deliverStored' } as SessionEffect);
    outbox.nextToRequest!.record = new Uint8Array(bytes);
    outbox.markRequested();
  };
  [recordBytes, 1].forEach(addStored);
  const before = weighBuffers();
  outbox.shift();
  t.ok(before - weighBuffers() > 0.9 * recordBytes);
  t.equal(outbox.unsettled, 1);
});
