/** Handles and the embedded broker agree with the calls that a program has awaited, however it settles its jobs. */
import { deepStrictEqual, equal } from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';

import { connect } from '@lockstep/client';
import type { Job, JobHandle, NackOptions, StompClient } from '@lockstep/client';
import { fc, isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { createBroker } from '../../src/embedded/index.ts';

t.setTimeout(0);

const broker = await createBroker({ destinations: [{ match: '/queue/>', deadLetter: 'individual' }] });
const open = (): Promise<StompClient> => connect(broker.url, { connectTimeoutMs: Infinity });
const client = await open();
t.teardown(() => client.close().then(() => broker.close()));

const hourMs = 3_600_000;
const runs = { numRuns: isShortRun ? 30 : 500 };
let queues = 0;

/** Each way to settle a job, with its NACK, and the status that it gives. */
const settlements = {
  ack: { nack: null, status: 'running' },
  reject: { nack: { requeue: false, error: 'hopeless' }, status: 'failed hopeless' },
  retry: { nack: { delayMs: hourMs, error: 'busy' }, status: 'waiting busy' },
  postpone: { nack: { delayMs: hourMs, headers: { action: 'postpone' } }, status: 'waiting' },
} as const;

const handlers = fc.record({
  settles: fc.constantFrom('ack', 'reject', 'retry', 'postpone'),
  isInTransaction: fc.boolean(),
  /** False: the handler ends at once, without awaiting its settlement. */
  goesOn: fc.boolean(),
  ends: fc.constantFrom('returns', 'throws', 'never'),
});

function settle(worker: StompClient, job: Job, nack: NackOptions | null, isInTransaction: boolean): Promise<unknown> {
  if (!isInTransaction) return nack === null ? job.ack() : job.nack(nack);
  const transaction = worker.begin();
  if (nack === null) transaction.ack(job);
  else transaction.nack(job, nack);
  return transaction.commit();
}

async function describe(handle: JobHandle<string>): Promise<string> {
  const { state, result, error } = await handle.status();
  return [state, result ?? error?.message ?? []].flat().join(' ');
}

t.test('a handle learns the outcome of a job with its settlement', async () => {
  const property = fc.property(handlers, async ({ settles, isInTransaction, goesOn, ends }) => {
    const queue = `/queue/settled${++queues}`;
    const { nack, status } = settlements[settles];
    const events = new EventEmitter();
    const [settled, released] = [once(events, 'settled'), once(events, 'release')];
    const handle = await client.submit<string>(queue, 'job');
    const worker = await open();
    await worker.work(queue, async (job) => {
      void settle(worker, job, nack, isInTransaction).then(() => events.emit('settled'));
      if (goesOn || ends === 'never') await released;
      if (ends === 'throws') throw new Error('late');
      return 'value';
    });
    await settled;
    if (goesOn) equal(await describe(handle), status);
    const depths = await Promise.all([queue, queue.replace('settled', 'DLQ.settled')].map((one) => broker.queue(one)));
    deepStrictEqual(
      depths.map(({ messages }) => messages),
      [Number(status.startsWith('waiting')), Number(settles === 'reject')],
    );
    if (ends !== 'never') events.emit('release');
    await worker.close({ timeoutMs: ends === 'never' ? 0 : Infinity });
    const afterAck = { returns: 'done value', throws: 'failed late', never: status }[ends];
    equal(await describe(handle), nack === null ? afterAck : status);
  });
  await fc.assert(property, runs);
});

t.test('the embedded broker shows no message that an awaited call has replaced or removed', async () => {
  const call = fc.record({ action: fc.constantFrom('keep', 'replace', 'remove'), key: fc.constantFrom('k', 'l') });
  const property = fc.property(fc.array(fc.array(call, { maxLength: 3 }), { maxLength: 5 }), async (bursts) => {
    const queue = `/queue/shown${++queues}`;
    const bodies = new Map<string, string>();
    for (const [burst, calls] of bursts.entries()) {
      const sending = calls.map(({ action, key }, i) => {
        if (action !== 'keep') bodies.delete(key);
        if (action === 'remove') return client.removeKey(queue, key);
        if (!bodies.has(key)) bodies.set(key, `${burst}.${i}`);
        return client.send(queue, `${burst}.${i}`, { key, ifExists: action });
      });
      await Promise.all(sending);
      const [messages, summary] = await Promise.all([broker.messages(queue), broker.queue(queue)]);
      deepStrictEqual(
        messages.map((message) => message.text()),
        [...bodies.values()],
      );
      deepStrictEqual([summary.messages, summary.unacknowledged], [bodies.size, 0]);
    }
  });
  await fc.assert(property, runs);
});
