/** How workers and handles use a state stream that is slow, full or lost. */
import t from 'tap';

import { ClientBench, codeOf, FAILOVER, LOCKSTEP } from './support.ts';
import type { ScriptedBroker } from './support.ts';

const [QUEUE, STREAM, ID] = ['/queue/a', '/queue/a.job-states', '0-a'];

async function openClient() {
  const bench = new ClientBench();
  const [one, two] = [await bench.broker('one'), await bench.broker('two')];
  one.connectedHeaders = two.connectedHeaders = LOCKSTEP;
  return { bench, one, two, client: await bench.connect(FAILOVER) };
}

/** A worker has got a job with a handle. `onSend` answers its records in place of the script. */
async function deliverJob(onSend: ScriptedBroker['onFrame'] = () => false) {
  const { bench, one, two, client } = await openClient();
  const runs: string[] = [];
  await bench.run(() => client.work(QUEUE, (job) => runs.push(job.text())));
  one.onFrame = (frame, session) => frame.command === 'SEND' && onSend(frame, session);
  one.session.deliver(one.frames[1]!.header('id')!, '1', 'job', { 'job-handle': ID, 'job-handle-queue': QUEUE });
  await bench.pass(100);
  return { bench, one, two, runs };
}

/** Gives a message to the first reader of the stream. */
function deliverRecords(broker: ScriptedBroker, offset: number, records: object[], headers = {}): void {
  const reader = broker.frames.find((frame) => frame.header('destination') === STREAM)!.header('id')!;
  const more = { 'x-stream-offset': String(offset), ...headers };
  broker.session.deliver(reader, `record-${offset}`, JSON.stringify(records), more);
}

t.test('a job starts when its record has come back, unless a cancellation has come before', async (t) => {
  for (const isCancelled of [false, true]) {
    const { bench, one, runs } = await deliverJob();
    t.same(runs, []);
    if (isCancelled) deliverRecords(one, 1, [{ id: ID, state: 'cancelled' }]);
    deliverRecords(one, 2, [], { lockstepBatch: '1' });
    await bench.until(() => one.said.includes('ACK ack-1'));
    t.same(runs, isCancelled ? [] : ['job']);
  }
});

t.test('a worker goes on while the stream is full', async (t) => {
  const { bench, one, runs } = await deliverJob((frame, session) => {
    const receipt = frame.header('receipt');
    if (receipt !== undefined) session.say('ERROR', { 'receipt-id': receipt, refused: 'temporary', message: 'full' });
    return true;
  });
  await bench.until(() => one.said.some((frame) => frame.endsWith('ACK ack-1')));
  t.same(runs, ['job']);
});

t.test('the start of an attempt is not recorded after its connection has ended', async (t) => {
  const { bench, one, two } = await deliverJob(() => true);
  t.match(one.said.at(-1), /^SEND .*running/);
  bench.world.host('one').kill();
  await bench.until(() => two.said.includes(`SUBSCRIBE ${QUEUE}`));
  await bench.pass(1000);
  t.notMatch(two.said.join(), /SEND/);
});

t.test('a wait does not go on for a result that may have been in a gap', async (t) => {
  const { bench, one, client } = await openClient();
  const codes: string[] = [];
  void codeOf(client.job(QUEUE, ID).result()).then((code) => codes.push(code));
  await bench.pass(100);
  deliverRecords(one, 0, [{ id: ID, state: 'waiting', attempt: 0 }]);
  await bench.pass(1000);
  t.same(codes, []);
  deliverRecords(one, 9, [], { gap: 'true' });
  await bench.pass(1000);
  t.same(codes, ['unknown']);
});
