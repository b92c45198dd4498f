/** When `job.signal` aborts, and what then becomes of the job. */
import t from 'tap';

import type { Job, WorkOptions } from '../src/api/workers.ts';
import { ClientBench, codeOf, FAILOVER, LOCKSTEP } from './support.ts';

/** A worker with one running job. */
async function startJob(handler: (job: Job) => unknown, options: WorkOptions = {}) {
  const bench = new ClientBench();
  const [one, two] = [await bench.broker('one'), await bench.broker('two')];
  one.connectedHeaders = two.connectedHeaders = LOCKSTEP;
  const client = await bench.connect(FAILOVER);
  const [jobs, errors]: [Job[], string[]] = [[], []];
  const onError = ({ code }: { code: string }): void => void errors.push(code);
  await bench.run(() => client.work('/queue/a', (job) => (jobs.push(job), handler(job)), { ...options, onError }));
  const id = one.frames[1]!.header('id')!;
  one.forget();
  one.session.deliver(id, '1');
  await bench.pass(100);
  const reason = (): unknown => (jobs[0]!.signal.reason as { code: string } | undefined)?.code;
  return { bench, one, two, client, jobs, errors, id, reason };
}

const returnAtAbort = (job: Job): Promise<unknown> => new Promise((end) => job.signal.addEventListener('abort', end));
const hang = (): Promise<never> => new Promise(() => {});

t.test('a job without a handle needs no other frame, and its signal stays calm after its end', async (t) => {
  const { bench, one, client, jobs, reason } = await startJob((job) => job.progress(job.signal), { timeoutMs: 1000 });
  await bench.pass(5000);
  await bench.run(() => client.close({ timeoutMs: 0 }));
  t.same([one.said, jobs.length, reason()], [['ACK ack-1', 'UNSUBSCRIBE', 'DISCONNECT'], 1, undefined]);
});

t.test('a job that exceeds its time fails at once, whatever its handler does', async (t) => {
  for (const handler of [returnAtAbort, hang]) {
    const { bench, one, jobs, errors, id, reason } = await startJob(handler, { timeoutMs: 1000 });
    one.session.deliver(id, '2');
    await bench.pass(800);
    t.same([one.said, jobs.length], [[], 1]);
    await bench.pass(200);
    t.same([one.said, jobs.length, errors, reason()], [['NACK ack-1'], 2, ['timeout'], 'timeout']);
    t.equal(one.frames[0]!.header('error'), 'the job took more than 1000 ms');
  }
});

t.test('a handler that returns because its job is lost has not finished it', async (t) => {
  const { bench, two, jobs, errors, id, reason } = await startJob(returnAtAbort);
  bench.world.host('one').kill();
  await bench.until(() => two.said.includes('SUBSCRIBE /queue/a'));
  t.same([reason(), errors], ['lost', ['lost']]);
  two.session.deliver(id, '1', '1', { redelivered: 'true' });
  await bench.pass(100);
  t.same([jobs.length, jobs[1]?.signal.aborted, two.said.slice(2)], [2, false, []]);
});

t.test('a signal that is first read after the loss has aborted', async (t) => {
  const { bench, two, reason } = await startJob(hang);
  bench.world.host('one').kill();
  await bench.until(() => two.said.includes('SUBSCRIBE /queue/a'));
  t.equal(reason(), 'lost');
});

t.test('at the deadline of close, a job returns to its queue without a failed attempt', async (t) => {
  const throwAtAbort = (job: Job): Promise<void> => returnAtAbort(job).then(() => job.signal.throwIfAborted());
  for (const handler of [returnAtAbort, throwAtAbort, hang]) {
    const { bench, one, client, reason } = await startJob(handler, { attempts: 1 });
    t.equal(await codeOf(client.close({ timeoutMs: -1 })), 'misuse');
    const closing = client.close({ timeoutMs: 60_000 });
    await bench.pass(59_000);
    t.same(one.said, ['UNSUBSCRIBE'], 'the worker drains');
    await bench.pass(1100);
    await closing;
    t.same([one.said.filter((frame) => frame !== 'UNSUBSCRIBE'), reason()], [['DISCONNECT'], 'closed']);
  }
});

t.test('after a freeze, the client keeps a connection that answers, and soon leaves one that does not', async (t) => {
  const bench = new ClientBench();
  const [one, two] = [await bench.broker('one'), await bench.broker('two')];
  const client = await bench.connect(FAILOVER);
  bench.frozenMs += 30_000;
  await bench.pass(60_000);
  t.same([bench.events, one.said], [['connected one'], ['CONNECT', 'UNSUBSCRIBE']]);
  one.onFrame = () => true;
  bench.frozenMs += 30_000;
  const startMs = bench.nowMs;
  await bench.run(() => client.send('/queue/a', 'x'));
  t.same(two.said, ['CONNECT', 'SEND /queue/a x']);
  t.ok(bench.nowMs - startMs < 4000);
});

t.test(
  'the error of a connection that is lost after a blocked event loop names the block, and what helps',
  async (t) => {
    const bench = new ClientBench();
    const one = await bench.broker('one');
    const errors: Error[] = [];
    await bench.connect(FAILOVER, { onDisconnected: (error) => errors.push(error) });
    for (const blockedMs of [25_000, 0]) {
      bench.frozenMs += blockedMs;
      one.session.refuse({ message: 'No heart-beat for 20000 ms', 'error-code': 'timed-out' });
      await bench.pass(1000);
    }
    t.match(errors[0], {
      message: /^No heart-beat for 20000 ms; .* blocked for at least 2\d{4} ms/,
      advice: /worker threads/,
    });
    t.equal(errors[1]!.message, 'No heart-beat for 20000 ms');
  },
);

t.test('a schedule never reaches a broker that would take it for a message', async (t) => {
  const bench = new ClientBench();
  const [one, two] = [await bench.broker('one'), await bench.broker('two')];
  one.connectedHeaders = LOCKSTEP;
  two.connectedHeaders = { server: 'ActiveMQ/5.17.2' };
  const client = await bench.connect(FAILOVER);
  const destination = '/queue/a';
  for (const wrong of [{}, { cron: '* * * * *', periodMs: 1 }, { periodMs: 1, timeZone: 'UTC' }, { periodMs: 0 }])
    t.equal(await codeOf(client.schedule('a', { destination, ...wrong } as never)), 'misuse');
  one.sendsReceipts = false;
  const scheduling = codeOf(client.schedule('a', { destination, periodMs: 1000 }));
  await bench.until(() => one.said.includes('SEND /queue/a'));
  bench.world.host('one').kill();
  t.equal(await bench.run(() => scheduling), 'refused');
  t.equal(await codeOf(client.unschedule('a', { destination })), 'refused');
  await bench.pass(100);
  t.same(two.said, ['CONNECT']);
});

t.test('the first run of a job outlasts its acknowledgement timeout, and its late ACK is sent', async (t) => {
  const ends: (() => void)[] = [];
  const { bench, one, id, reason } = await startJob(({ signal }) => new Promise((end) => ends.push(() => end(signal))));
  one.session.deliver(id, 'revoked', 'ack-1');
  one.session.deliver(id, '1', '1', { redelivered: 'true', 'delivery-count': '2' });
  await bench.pass(100);
  ends[0]!();
  await bench.pass(100);
  t.same([reason(), ends.length, one.said], [undefined, 1, ['ACK ack-1']]);
});

t.test('a job that hangs keeps only one place of its worker', async (t) => {
  const { bench, one, jobs, errors, id } = await startJob(returnAtAbort, { concurrency: 2 });
  for (const count of ['2', '3']) {
    one.session.deliver(id, '1', '1', { redelivered: 'true', 'delivery-count': count });
    await bench.pass(100);
  }
  t.same([errors, one.said], [['lost'], []], 'no NACK meets the third delivery');
  one.session.deliver(id, 'revoked', 'ack-1');
  one.session.deliver(id, '2');
  await bench.pass(100);
  t.same([jobs.map(({ signal }) => signal.aborted), one.said], [[false, true, true, false], ['NACK ack-1']]);
  t.equal(one.frames[0]!.header('action'), 'forget');
});

t.test('a job that has returned for the timeout of another one does not run twice at its worker', async (t) => {
  const ends: (() => void)[] = [];
  const { bench, one, jobs, id } = await startJob(() => new Promise<void>((end) => ends.push(end)), { concurrency: 3 });
  for (let timeouts = 0; timeouts < 2; timeouts++) {
    one.session.deliver(id, 'revoked', 'ack-1');
    one.session.deliver(id, '1', '1', { redelivered: 'true' });
    await bench.pass(100);
  }
  ends[0]!();
  await bench.pass(100);
  t.same([jobs.length, one.said], [1, ['ACK ack-1']]);
});
