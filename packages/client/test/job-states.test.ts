/** How workers and handles use a state stream that is slow, full or lost. */
import t from 'tap';

import { ClientBench, codeOf, FAILOVER, LOCKSTEP } from './support.ts';
import type { Job } from '../src/api/workers.ts';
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

t.test('a handler that goes on after its ACK renews its record until it ends', async (t) => {
  const { bench, one, client } = await openClient();
  let end = (): void => {};
  await bench.run(() => client.work(QUEUE, (job) => job.ack().then(() => new Promise<void>((given) => (end = given)))));
  one.session.deliver(one.frames[1]!.header('id')!, '1', 'job', { 'job-handle': ID, 'job-handle-queue': QUEUE });
  await bench.pass(100);
  deliverRecords(one, 1, [], { lockstepBatch: '1' });
  await bench.until(() => one.said.includes('COMMIT'));
  t.match(one.said.slice(-4), ['BEGIN', /^SEND .*resultDueMs/, 'ACK ack-1', 'COMMIT']);
  one.forget();
  await bench.pass(200_000);
  const dueMs = Number(/"resultDueMs":(\d+)/.exec(one.said.at(-1)!)?.[1]);
  t.ok(dueMs > bench.nowMs + 40_000);
  end();
  await bench.pass(200_000);
  t.match(
    one.said.findLast((frame) => frame.startsWith('SEND')),
    /"state":"done"/,
  );
});

t.test('a handler settles its job alone if the stream refuses the record', async (t) => {
  const { bench, one, client } = await openClient();
  const answers: boolean[] = [];
  await bench.run(() => client.work(QUEUE, async (job) => answers.push(await job.nack({ requeue: false }))));
  one.onFrame = (frame, session) => {
    if (frame.command !== 'COMMIT') return false;
    session.say('ERROR', { 'receipt-id': frame.header('receipt')!, refused: 'temporary', message: 'full' });
    return true;
  };
  one.session.deliver(one.frames[1]!.header('id')!, '1', 'job', { 'job-handle': ID, 'job-handle-queue': QUEUE });
  await bench.pass(100);
  deliverRecords(one, 1, [], { lockstepBatch: '1' });
  await bench.pass(1000);
  t.same(answers, [true]);
  t.match(one.said.slice(-3), ['COMMIT', 'NACK ack-1', /^SEND .*"state":"failed"/]);
});

t.test('a last failure that cannot share a transaction with its NACK is recorded after that NACK', async (t) => {
  const { bench, one, client } = await openClient();
  await bench.run(() => client.work(QUEUE, () => Promise.reject(new Error('broken')), { attempts: 1 }));
  one.onFrame = (frame, session) => {
    if (frame.command !== 'COMMIT') return false;
    session.say('ERROR', { 'receipt-id': frame.header('receipt')!, refused: 'temporary', message: 'full' });
    return true;
  };
  one.session.deliver(one.frames[1]!.header('id')!, '1', 'job', { 'job-handle': ID, 'job-handle-queue': QUEUE });
  await bench.pass(100);
  deliverRecords(one, 1, [], { lockstepBatch: '1' });
  await bench.pass(1000);
  t.match(one.said.slice(-3), ['COMMIT', 'NACK ack-1', /^SEND .*"failed"/]);
});

t.test('an acknowledged job is done when its worker renews the record no longer', async (t) => {
  const { bench, one, client } = await openClient();
  const codes: string[] = [];
  void codeOf(client.job(QUEUE, ID).result()).then((code) => codes.push(code));
  await bench.pass(100);
  for (const offset of [0, 1, 2]) {
    deliverRecords(one, offset, [{ id: ID, state: 'running', attempt: 1, resultDueMs: bench.nowMs + 60_000 }]);
    await bench.pass(59_000);
  }
  t.same(codes, []);
  await bench.pass(2000);
  t.same(codes, ['fine']);
});

t.test('a worker records the next start before the last outcome is stored, except in a message group', async (t) => {
  for (const isGroup of [false, true]) {
    const { bench, one, client } = await openClient();
    const runs: string[] = [];
    await bench.run(() => client.work(QUEUE, (job) => runs.push(job.text()), { prefetch: 3 }));
    const worker = one.frames[1]!.header('id')!;
    const commits: string[] = [];
    one.onFrame = (frame) => frame.command === 'COMMIT' && commits.push(frame.header('receipt')!) > 0;
    for (const name of ['a', 'b', 'c']) {
      const group = isGroup && name !== 'c' ? { JMSXGroupID: 'g' } : {};
      one.session.deliver(worker, name, name, { 'job-handle': `0-${name}`, 'job-handle-queue': QUEUE, ...group });
    }
    const started = (): string[] => one.said.join().match(/(?<="0-)\w(?=","attempt":1,"state":"running")/g) ?? [];
    await bench.pass(100);
    t.same(started(), ['a']);
    deliverRecords(one, 1, [], { lockstepBatch: '1' });
    await bench.pass(100);
    t.same(started(), isGroup ? ['a'] : ['a', 'b']);
    t.same(runs, ['a']);
    one.session.say('RECEIPT', { 'receipt-id': commits[0]! });
    await bench.pass(100);
    t.same(started(), ['a', 'b'], 'the outcome frees no second place');
  }
});

t.test("a job starts although the broker refuses another job's outcome in the same transaction", async (t) => {
  const { bench, one, client } = await openClient();
  const runs: string[] = [];
  await bench.run(() => client.work(QUEUE, (job) => runs.push(job.text()), { prefetch: 2 }));
  let offset = 0;
  one.onFrame = (frame, session) => {
    const lockstepBatch = frame.header('lockstepBatch');
    if (lockstepBatch && !frame.header('transaction')) deliverRecords(one, ++offset, [], { lockstepBatch });
    if (frame.command !== 'COMMIT' || one.said.at(-2) !== 'ACK ack-a') return false;
    session.say('ERROR', { 'receipt-id': frame.header('receipt')!, refused: 'permanent', message: 'timed out' });
    return true;
  };
  for (const name of ['a', 'b'])
    one.session.deliver(one.frames[1]!.header('id')!, name, name, {
      'job-handle': `0-${name}`,
      'job-handle-queue': QUEUE,
    });
  await bench.pass(1000);
  t.same(runs, ['a', 'b']);
  t.notMatch(one.said.join(), 'NACK');
});

t.test('the ACK of a handler that computes leaves before the next handler starts', async (t) => {
  for (const hasHandles of [false, true]) {
    const { bench, one, client } = await openClient();
    let written = '';
    bench.onWrite = (chunk) => (written += Buffer.from(chunk).toString());
    const seen: string[] = [];
    const handler = (job: Job): void => {
      bench.frozenMs += 2500;
      seen.push(`${job.text()} after ${written.match(/^id:[abc]$/gm)?.length ?? 0}`);
    };
    await bench.run(() => client.work(QUEUE, handler, { concurrency: 3 }));
    const frames = ['a', 'b', 'c'].map((name) => {
      const handle = hasHandles ? `job-handle:0-${name}\njob-handle-queue:${QUEUE}\n` : '';
      const subscription = one.frames[1]!.header('id');
      return `MESSAGE\nsubscription:${subscription}\nmessage-id:${name}\ndestination:${QUEUE}\n${handle}\n${name}\0`;
    });
    one.session.sayRaw(frames.join(''));
    await bench.pass(100);
    if (hasHandles) deliverRecords(one, 1, [], { lockstepBatch: '3' });
    await bench.pass(100);
    t.same(seen, ['a after 0', 'b after 1', 'c after 2']);
  }
});

/** The client's view follows a job that waits. `outcomes` gets the result or the code of a call of `result`. */
async function awaitFollowedJob(signal?: AbortSignal) {
  const { bench, one, client } = await openClient();
  await bench.run(() => client.job(QUEUE, '0-other').status());
  deliverRecords(one, 0, [{ id: ID, state: 'waiting', attempt: 0 }]);
  await bench.pass(100);
  const outcomes: unknown[] = [];
  const waiting = client.job(QUEUE, ID).result(signal && { signal });
  void waiting.catch(({ code }: { code: string }) => code).then((outcome) => outcomes.push(outcome));
  await bench.pass(100);
  return { bench, one, outcomes };
}

t.test('a wait for a job that the client follows already', async (t) => {
  const running = { id: ID, state: 'running', attempt: 1 };

  await t.test('outlasts a failed attempt, and sends only ACKs without receipts', async (t) => {
    const { bench, one, outcomes } = await awaitFollowedJob();
    const before = one.frames.length;
    deliverRecords(one, 1, [running, { ...running, state: 'waiting', error: { message: 'later' } }]);
    await bench.pass(100);
    t.same(outcomes, []);
    deliverRecords(one, 2, [{ id: ID, state: 'done', attempt: 2, result: 7 }]);
    await bench.pass(100);
    t.same(outcomes, [7]);
    t.same(one.said.slice(before), ['ACK ack-record-1', 'ACK ack-record-2']);
    t.equal(one.frames.at(-1)!.header('receipt'), undefined);
  });

  await t.test('ends with its signal', async (t) => {
    const controller = new AbortController();
    const { bench, outcomes } = await awaitFollowedJob(controller.signal);
    controller.abort();
    await bench.pass(100);
    t.same(outcomes, ['aborted']);
  });

  await t.test('does not go on after a gap', async (t) => {
    const { bench, one, outcomes } = await awaitFollowedJob();
    deliverRecords(one, 9, [], { gap: 'true' });
    await bench.pass(1000);
    t.same(outcomes, ['unknown']);
  });

  await t.test('ends when the result of an acknowledged job is overdue', async (t) => {
    const { bench, one, outcomes } = await awaitFollowedJob();
    deliverRecords(one, 1, [{ ...running, resultDueMs: bench.nowMs + 60_000 }]);
    await bench.pass(59_000);
    t.same(outcomes, []);
    await bench.pass(2000);
    t.same(outcomes, [undefined]);
  });
});
