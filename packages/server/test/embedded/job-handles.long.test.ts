/** The client's `submit` and the handles of jobs, with a real broker. */
import { once } from 'node:events';

import { connect } from '@lockstep/client';
import type { ConnectOptions, Job, JobHandle, JobStatus, StompClient } from '@lockstep/client';
import { hashPassword } from '@lockstep/security';
import t from 'tap';
import type { Test } from 'tap';

import { createBroker } from '../../src/embedded/index.ts';

const broker = await createBroker({
  admin: '127.0.0.1:0',
  limits: { bodyBytes: '64KiB' },
  destinations: [
    { match: '/queue/short.job-states', stream: true, retain: 1 },
    { match: '/queue/patient', maxDeliveries: 8, deadLetter: 'individual' },
    { match: '/queue/hasty', maxDeliveries: 2, deadLetter: 'individual' },
    { match: '/queue/>', deadLetter: 'individual' },
  ],
  virtualHosts: [{ name: 'shop' }],
});
t.teardown(() => broker.close());

async function open(t: Test, options: ConnectOptions = {}, url: string = broker.url): Promise<StompClient> {
  const client = await connect(url, { connectTimeoutMs: Infinity, host: '/', ...options });
  t.teardown(() => client.close({ timeoutMs: 0 }));
  return client;
}

async function reach(handle: JobHandle, goal: (status: JobStatus) => boolean): Promise<JobStatus> {
  for await (const status of handle.watch()) if (goal(status)) return status;
  throw new Error(`the job has ended as ${JSON.stringify(await handle.status())}`);
}

async function runUntilAborted(job: Job): Promise<void> {
  job.progress('started');
  if (!job.signal.aborted) await once(job.signal, 'abort');
}

/** The bodies of the first messages of a queue. */
async function take(client: StompClient, queue: string, count: number): Promise<string[]> {
  const bodies: string[] = [];
  for await (const message of await client.subscribe(queue)) if (bodies.push(message.text()) === count) break;
  return bodies;
}

t.test('another client follows a job from its id, also in a virtual host', async (t) => {
  for (const options of [{}, { host: 'shop' }]) {
    const [producer, worker, other] = [await open(t, options), await open(t, options), await open(t, options)];
    const { id } = await producer.submit('/queue/cities', { zip: 10115 });
    const handle = other.job<string>('/queue/cities', id);
    t.same(await handle.status(), { state: 'waiting', attempt: 0 });
    await worker.work<{ zip: number }>('/queue/cities', async (job) => {
      for (let step = 1; step <= 1000; step++) job.progress({ step });
      await reach(handle, ({ progress }) => JSON.stringify(progress) === '{"step":1000}');
      t.same(await handle.status(), { state: 'running', attempt: 1, progress: { step: 1000 } });
      return String(job.json().zip);
    });
    t.equal(await handle.result(), '10115');
    const late = (await open(t, options)).job('/queue/cities', id);
    t.same(await late.status(), { state: 'done', attempt: 1, progress: { step: 1000 }, result: '10115' });
    t.equal(await late.cancel(), false);
  }
  t.ok((await broker.messages('/queue/cities.job-states')).length < 10, 'progress is not stored step by step');
  t.same(await broker.messages('/queue/cities'), []);
});

t.test('a wrong id is unknown, and a job whose records have been removed still waits', async (t) => {
  const client = await open(t);
  for (const id of ['', '../x', '0-none', '999999999999-none']) {
    t.same(await client.job('/queue/empty', id).status(), { state: 'unknown', attempt: 0 }, id);
  }
  await t.rejects(client.job('/queue/empty', '1-none').result(), { name: 'HandlerError', code: 'unknown' });
  const { id } = await client.submit('/queue/short', 'first');
  const handle = (await open(t)).job('/queue/short', id);
  // The broker removes a message after its successor has been confirmed.
  do await client.send('/queue/short.job-states', 'no record');
  while ((await broker.messages('/queue/short.job-states')).some((message) => message.text().includes(id)));
  t.equal((await handle.status()).state, 'waiting');
  const worker = await new Promise<{ stop(): Promise<void> }>((resolve) => {
    const starting: Promise<{ stop(): Promise<void> }> = client.work('/queue/short', () => (resolve(starting), 7));
  });
  await worker.stop();
  t.match(await handle.status(), { state: 'done', result: 7 });
});

t.test('a job waits between its attempts, and fails with the last one', async (t) => {
  const client = await open(t);
  const failing = (job: Job): never => {
    throw Object.assign(new Error(`attempt ${job.attempt}`), { code: 'broken' });
  };
  await client.work('/queue/slow', failing, { retryDelayMs: 3_600_000 });
  t.same(await reach(await client.submit('/queue/slow', ''), ({ error }) => error !== undefined), {
    state: 'waiting',
    attempt: 1,
    error: { message: 'attempt 1', code: 'broken' },
  });
  for (const [name, options, last] of [
    ['twice', { attempts: 2 }, 2],
    ['once', { attempts: 1 }, 1],
    ['patient', {}, 8],
    ['hasty', {}, 2],
  ] as const) {
    await client.work(`/queue/${name}`, failing, { ...options, retryDelayMs: 0 });
    const handle = await client.submit(`/queue/${name}`, '');
    await t.rejects(handle.result(), { name: 'HandlerError', message: `attempt ${last}`, code: 'broken' });
    const letter = await new Promise<Job>((resolve) => void client.work(`/queue/DLQ.${name}`, resolve));
    t.equal(letter.headers.get('dead-letter-error'), `attempt ${last}`);
    await client.send(`/queue/${name}.back`, '', { headers: letter.headers });
    t.equal((await handle.status()).state, 'failed');
  }
  await new Promise((resolve) => void client.work('/queue/once.back', resolve));
  const streams = (await broker.queues()).map(({ name }) => name);
  t.notMatch(streams.join(), /(?:DLQ\.\w+|back)\.job-states/, 'in another queue, it is a plain job');
});

t.test('a handler can settle its job itself, and a result that cannot be stored fails the job', async (t) => {
  const client = await open(t);
  const handlers: Record<string, (job: Job) => unknown> = {
    acked: async (job) => (await job.ack()) && 'kept',
    committed: async (job) => {
      const transaction = client.begin();
      transaction.ack(job);
      await transaction.commit();
    },
    later: (job) => (job.attempt === 1 ? job.nack({ delayMs: 1 }) : job.attempt),
    rejected: (job) => job.nack({ requeue: false, error: new Error('hopeless') }),
    large: () => 'x'.repeat(70_000),
    big: () => 1n,
  };
  await client.work('/queue/own', (job) => handlers[job.text()]!(job), { concurrency: 6 });
  const results = Object.keys(handlers).map(async (name) =>
    (await client.submit('/queue/own', name)).result().catch(String),
  );
  t.match(await Promise.all(results), ['kept', undefined, 2, /hopeless/, /result: .*allowed are 65536/, /BigInt/]);
  t.same((await take(client, '/queue/DLQ.own', 3)).sort(), ['big', 'large', 'rejected']);
});

t.test('a job that its handler puts off has not failed, also with a single attempt', async (t) => {
  const client = await open(t);
  await client.work('/queue/off', (job) => job.nack({ delayMs: 3_600_000 }), { attempts: 1 });
  const handle = await client.submit('/queue/off', '');
  t.equal((await reach(handle, ({ error }) => error !== undefined)).state, 'waiting');
});

t.test('a cancelled job does not start, however old it is, and a running one is aborted', async (t) => {
  const [client, worker] = [await open(t), await open(t)];
  const old = await client.submit('/queue/stop', 'old', { headers: { priority: 0 } });
  const delayed = await client.submit('/queue/stop', 'delayed', { delayMs: 50, headers: { priority: 0 } });
  t.same(await Promise.all([old.cancel(), delayed.cancel(), old.cancel()]), [true, true, true]);
  // Many records of states lie between these cancellations and the worker's first job.
  await client.sendAll('/queue/stop.job-states', Array<string>(1500).fill('[]'));
  const running = await (await open(t)).submit('/queue/stop', 'running');
  const seen: unknown[] = [];
  const handler = async (job: Job): Promise<void> => {
    seen.push(job.text());
    if (job.text() !== 'running') return;
    await runUntilAborted(job);
    seen.push((job.signal.reason as { code: string }).code);
    job.signal.throwIfAborted();
  };
  await worker.work('/queue/stop', handler, { onError: (error) => seen.push(error) });
  await reach(running, ({ progress }) => progress === 'started');
  t.equal(await running.cancel(), true);
  await t.rejects(running.result(), { code: 'cancelled' });
  await (await client.submit('/queue/stop', 'last', { delayMs: 50, headers: { priority: 0 } })).result();
  t.same(seen, ['running', 'cancelled', 'last']);
  t.match(await old.status(), { state: 'failed', attempt: 0, error: { code: 'cancelled' } });
  t.same([await broker.messages('/queue/stop'), await broker.messages('/queue/DLQ.stop')], [[], []]);
});

t.test('a handle learns of a time limit, and of a worker that closes', async (t) => {
  const [client, worker] = [await open(t), await open(t)];
  await worker.work('/queue/hang', () => new Promise(() => {}), { timeoutMs: 1, attempts: 1 });
  await t.rejects((await client.submit('/queue/hang', '')).result(), { code: 'timeout' });
  await worker.work('/queue/long', runUntilAborted, { attempts: 1 });
  const handle = await client.submit('/queue/long', '');
  await reach(handle, ({ progress }) => progress === 'started');
  await worker.close({ timeoutMs: 0 });
  t.equal((await handle.status()).state, 'waiting');
  await client.work('long', (job) => job.attempt);
  t.equal(await handle.result(), 1);
});

t.test('thousands of handles share a few subscriptions and messages', async (t) => {
  const [client, other] = [await open(t), await open(t)];
  const numbers = Array.from({ length: 2000 }, (_, i) => i);
  const handles = await Promise.all(numbers.map((number) => client.submit('/queue/many.a', [number])));
  // The stream matches this pattern, too.
  await client.work<[number]>('/queue/many.>', (job) => job.json()[0], { concurrency: 100 });
  t.same(await Promise.all(handles.map((handle) => handle.result())), numbers);
  const reads = t.capture(other, 'read', other.read.bind(other));
  const results: unknown[] = [];
  for (const { id } of handles) results.push(await other.job('/queue/many.a', id).result());
  t.same(results, numbers);
  t.ok(reads.calls.length < 20, `${reads.calls.length} subscriptions`);
});

t.test('a wait ends with its signal or with the client, and the job goes on', async (t) => {
  const client = await open(t);
  const handle = await client.submit('/queue/idle', '');
  const controller = new AbortController();
  const waiting = t.rejects(handle.result({ signal: controller.signal }), {
    code: 'aborted',
  });
  for await (const { state } of handle.watch({ signal: controller.signal })) controller.abort(state);
  await waiting;
  const closing = t.rejects(handle.result(), { code: 'closed' });
  t.equal((await handle.status()).state, 'waiting');
  await client.close();
  await closing;
});

t.test('no job is added if its states cannot be stored', async (t) => {
  const client = await open(t);
  await client.send('/queue/taken.job-states', 'an ordinary message');
  await t.rejects(client.submit('/queue/taken', ''), { code: 'refused', message: /taken\.job-states/ });
  t.same(await broker.messages('/queue/taken'), []);
  for (const queue of ['/topic/a', '/queue/a,b', '/queue/a.>'])
    await t.rejects(client.submit(queue, ''), { code: 'misuse' });
  await t.rejects(client.submit('/queue/a', '', { headers: { 'duplicate-id': 1 } }), { code: 'misuse' });
});

t.test('the permissions of the manual suffice, also for restricted users', async (t) => {
  const password = await hashPassword('secret');
  const guarded = await createBroker({
    users: ['shop', 'worker', 'viewer', 'stranger'].map((name) => ({ name, password, groups: [name] })),
    restricted: { groups: ['shop', 'viewer'] },
    permissions: [
      { match: '/queue/a.job-states', read: ['shop', 'worker', 'viewer'], write: ['shop', 'worker'] },
      { match: '/queue/a', read: ['worker', 'stranger'], write: ['shop', 'worker'] },
    ],
  });
  const logIn = (login: string): Promise<StompClient> => open(t, { login, passcode: 'secret' }, guarded.url);
  t.teardown(() => guarded.close());
  const [shop, worker, viewer] = [await logIn('shop'), await logIn('worker'), await logIn('viewer')];
  await t.rejects(shop.submit('/queue/a', ''), { code: 'refused' }, 'a restricted user declares no stream');
  await worker.job('/queue/a', '0-0').status();
  const handle = viewer.job('/queue/a', (await shop.submit('/queue/a', '')).id);
  await t.rejects(handle.cancel(), { message: /viewer has no write permission/ });
  const errors: string[] = [];
  const stranger = await logIn('stranger');
  await new Promise<void>((resolve) => {
    const onError = (error: Error): void => {
      errors.push(error.message);
      resolve();
    };
    void stranger.work('/queue/a', () => errors.push('has run'), { onError, retryDelayMs: 0, attempts: Infinity });
  });
  await stranger.close();
  t.match(errors[0], /stranger has no read permission/);
  await worker.work('/queue/a', () => 'fine');
  t.equal(await handle.result(), 'fine');
});
