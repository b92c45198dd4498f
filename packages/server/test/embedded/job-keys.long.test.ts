/** The client's keys, and what its handles learn from them, with a real broker. */
import { EventEmitter, once } from 'node:events';

import { connect } from '@lockstep/client';
import type { Job, StompClient, WorkOptions } from '@lockstep/client';
import { hashPassword } from '@lockstep/security';
import t from 'tap';
import type { Test } from 'tap';

import { createBroker } from '../../src/embedded/index.ts';

const password = await hashPassword('secret');
const app = ['app'];
const broker = await createBroker({
  admin: '127.0.0.1:0',
  users: ['app', 'producer', 'viewer', 'web', 'cleaner'].map((name) => ({ name, password, groups: [name] })),
  restricted: { groups: ['web'] },
  permissions: [
    { match: '/queue/guarded.job-states', read: ['*'], write: ['app', 'producer', 'web'] },
    { match: '/queue/guarded', read: app, write: ['*'] },
    { match: '/queue/shown.>', read: ['*'], write: ['app', 'cleaner'], create: app },
    { match: '>', read: app, write: app, admin: app },
  ],
  destinations: [
    { match: '/queue/last', maxMessages: 1, whenFull: 'drop-oldest' },
    { match: '/queue/full', maxMessages: 1, whenFull: 'wait' },
    { match: '/queue/failed.policy.*', maxDeliveries: 2, deadLetter: 'individual' },
    { match: '/queue/blocked.*', maxMessages: 1, whenFull: 'wait' },
    { match: '/queue/log', stream: true },
    { match: '/queue/>', deadLetter: 'individual' },
  ],
});
t.teardown(() => broker.close());

async function open(t: Test, login = 'app'): Promise<StompClient> {
  const client = await connect(broker.url, { connectTimeoutMs: Infinity, login, passcode: 'secret' });
  t.teardown(() => client.close({ timeoutMs: 0 }));
  return client;
}

async function administer(method: string, path: string): Promise<string> {
  const headers = { authorization: `Basic ${btoa('app:secret')}` };
  const response = await fetch(`${broker.adminUrl}/api/v1/${path}`, { method, headers });
  if (!response.ok) throw new Error(await response.text());
  return response.text();
}

t.test('a key gives the handle of the existing job, and is free when that has ended', async (t) => {
  const client = await open(t);
  const key = 'user:7 ü';
  const first = await client.submit('/queue/sync', 'first', { key });
  t.equal((await client.submit('/queue/sync', 'second', { key })).id, first.id);
  t.equal(await client.send('/queue/sync', 'third', { key }), 'kept');
  await client.work('/queue/sync', (job) => [job.text(), job.key]);
  t.same(await first.result(), ['first', key]);
  t.same(await (await client.submit('/queue/sync', 'fourth', { key })).result(), ['fourth', key]);
  t.equal(await client.send('/queue/plain', '', { key }), 'stored');
  await t.rejects(client.submit('/queue/plain', '', { key }), { code: 'refused', message: /has no handle/ });
  await t.rejects(client.send('/queue/plain', '', { ifExists: 'replace' }), { code: 'misuse' });
  await t.resolves(client.submit('/queue/log', ''), 'a stream takes a job without a key');
});

function fail(): never {
  throw new Error('broken');
}

t.test('after the last attempt, `onError` can add a job with the same key', async (t) => {
  const [worker, other] = [await open(t), await open(t)];
  const cases: Record<string, [WorkOptions, () => unknown]> = {
    once: [{ attempts: 1 }, fail],
    twice: [{ attempts: 2 }, fail],
    policy: [{}, fail],
    timeout: [{ attempts: 2, timeoutMs: 1 }, () => new Promise(() => {})],
    result: [{ attempts: 1 }, () => 1n],
  };
  for (const [name, [options, attempt]] of Object.entries(cases))
    for (const call of name === 'result' ? (['submit'] as const) : (['send', 'submit'] as const))
      for (const [index, adder] of [worker, other].entries()) {
        const queue = `/queue/failed.${name}.${call}${index}`;
        const events = new EventEmitter();
        const [added, ran] = [once(events, 'added'), once(events, 'ran')];
        const add = async (client: StompClient, body: string): Promise<string> =>
          call === 'send'
            ? client.send(queue, body, { key: 'k' })
            : (await client.submit(queue, body, { key: 'k' })).id;
        const first = await add(worker, 'first');
        await worker.work(queue, (job) => (job.text() === 'first' ? attempt() : events.emit('ran')), {
          ...options,
          retryDelayMs: 0,
          onError: (_error, job) => {
            if (job.attempt === (options.attempts ?? 2)) events.emit('added', add(adder, 'next'));
          },
        });
        const next = await ((await added)[0] as Promise<string>);
        const isStored = call === 'send' ? next === 'stored' : next !== first;
        if (t.ok(isStored, queue)) await ran;
      }
});

t.test('a job that `onError` adds with `replace` runs, and the failed job is a dead letter', async (t) => {
  const client = await open(t);
  const queue = '/queue/replaced';
  const events = new EventEmitter();
  const ran = once(events, 'ran');
  const onError = (): void => void client.send(queue, 'next', { key: 'k', ifExists: 'replace' });
  await client.send(queue, 'first', { key: 'k' });
  await client.work(queue, (job) => (job.text() === 'first' ? fail() : events.emit('ran')), { attempts: 1, onError });
  await ran;
  t.equal((await client.pull('/queue/DLQ.replaced'))?.text(), 'first');
});

t.test('a handler can reject its job and add one with the same key in one transaction', async (t) => {
  const client = await open(t);
  const queue = '/queue/atomic';
  await client.send(queue, 'first', { key: 'k' });
  const next = await new Promise((resolve) => {
    void client.work(queue, (job) => {
      if (job.text() !== 'first') return resolve(job.text());
      const transaction = client.begin();
      transaction.nack(job, { requeue: false });
      transaction.send(queue, 'next', { key: 'k' });
      return transaction.commit();
    });
  });
  t.same([next, (await client.pull('/queue/DLQ.atomic'))?.text()], ['next', 'first']);
});

t.test('`onError` of `respond` finds the key of a rejected message free', async (t) => {
  const client = await open(t);
  await client.send('/queue/unanswered', '', { key: 'k' });
  const isTaken = new Promise((resolve) => {
    void client.respond('/queue/unanswered', fail, { onError: () => resolve(client.hasKey('/queue/unanswered', 'k')) });
  });
  t.equal(await isTaken, false);
});

t.test('a failure is reported while a SEND or COMMIT of its handler waits for a full queue', async (t) => {
  for (const name of ['send', 'commit']) {
    const client = await open(t);
    const full = `/queue/blocked.${name}`;
    await client.send(full, '');
    const handler = (job: Job): never => {
      const transaction = client.begin();
      transaction.ack(job);
      transaction.send(full, '');
      (name === 'send' ? client.send(full, '') : transaction.commit()).catch(() => {});
      fail();
    };
    await client.send(`/queue/waits.${name}`, '');
    const error = await new Promise((onError) => void client.work(`/queue/waits.${name}`, handler, { onError }));
    t.match(error, { message: 'broken' });
    await administer('DELETE', `queues/blocked.${name}/messages`);
  }
});

t.test('a job that has ended keeps no successor out, although its message is left', async (t) => {
  const client = await open(t);
  for (const state of ['done', 'cancelled']) {
    const queue = `/queue/left.${state}`;
    const first = await client.submit(queue, 'first', { key: 'k' });
    // Records the job's end, but leaves its message in the queue. So does a worker that has lost its connection, or a
    // producer that may not remove the message.
    await client.send(`${queue}.job-states`, [{ id: first.id, attempt: 1, state, result: 'first' }]);
    const [second, third] = await Promise.all([1, 2].map(() => client.submit(queue, 'second', { key: 'k' })));
    t.equal(third!.id, second!.id);
    await client.work(queue, (job) => job.text());
    t.equal(await second!.result(), 'second');
  }
});

t.test('a cancellation removes its own submission, also from a full queue', async (t) => {
  const client = await open(t);
  const options = { key: 'k', ifExists: 'replace', delayMs: 3_600_000 } as const;
  const replaced = await client.submit('/queue/debounced', '', options);
  const current = await client.submit('/queue/debounced', '', options);
  await replaced.cancel();
  t.equal(await client.hasKey('/queue/debounced', 'k'), true);
  await current.cancel();
  t.equal(await client.hasKey('/queue/debounced', 'k'), false);
  await t.rejects(current.result(), { code: 'cancelled' });
  t.equal(await (await client.submit('/queue/full', '')).cancel(), true);
  await t.resolves(client.send('/queue/full', 'has room'));
});

t.test('a delayed job is cancelled or kept without a search of the states, and leaves no schedule', async (t) => {
  const queue = '/queue/reminders';
  const options = { key: 'k', delayMs: 3_600_000 };
  const { id } = await (await open(t)).submit(queue, '', options);
  // A job with such a delay cannot be done yet. So this false record shows whether the client searches the states.
  await (await open(t)).send(`${queue}.job-states`, [{ id, attempt: 1, state: 'done' }]);
  const client = await open(t);
  t.equal((await client.submit(queue, '', options)).id, id);
  t.equal(await client.job(queue, id).cancel(), true);
  t.equal(await client.hasKey(queue, 'k'), false);
  t.notMatch(await administer('GET', 'jobs'), queue);
});

t.test(
  'the cancellation of a delayed job that stays in its queue is renewed, and keeps no successor out',
  async (t) => {
    const queue = '/queue/guarded';
    const options = { key: 'delayed', delayMs: 3_600_000 };
    const client = await open(t);
    const startMs = Date.now();
    const { id } = await client.submit(queue, '', options);
    const endMs = Date.now();
    t.equal(await (await open(t, 'producer')).job(queue, id).cancel(), true);
    const schedules = JSON.parse(await administer('GET', 'jobs')) as { nextMs: number }[];
    t.match(schedules, [{ destination: `${queue}.job-states` }]);
    const submittedMs = schedules[0]!.nextMs + 60_000 - options.delayMs;
    t.ok(startMs <= submittedMs && submittedMs <= endMs, 'a minute before the job is due');
    t.not((await client.submit(queue, '', options)).id, id);
  },
);

t.test("a handler's next call sees its ACK, also if the handler has not awaited that", async (t) => {
  const client = await open(t);
  const queue = '/queue/ordered';
  await client.work(queue, (job) => Promise.all([client.hasKey(queue, 'k'), job.ack(), client.hasKey(queue, 'k')]));
  t.same(await (await client.submit(queue, '', { key: 'k' })).result(), [true, true, false]);
});

t.test('a negative delay counts as none', async (t) => {
  const client = await open(t);
  let runs = 0;
  const handle = await client.submit('/queue/past', '', { delayMs: -5 });
  await client.work('/queue/past', (job) => (++runs === 1 ? job.postpone(-5) : runs));
  t.equal(await handle.result(), 2);
  await t.rejects(client.send('/queue/past', '', { delayMs: NaN }), { code: 'misuse' });
});

t.test('a job that the broker removes is unknown, but not one that runs without its key', async (t) => {
  const client = await open(t);
  const events = new EventEmitter();
  const released = once(events, 'release');
  const hold = async (): Promise<string> => {
    events.emit('held');
    await released;
    return 'late';
  };
  await client.work('/queue/early', (job) => job.ack().then(hold));
  const [, early] = await Promise.all([once(events, 'held'), client.submit('/queue/early', '')]);
  const retry = (job: Job): Promise<string> => (job.key === null ? hold() : Promise.reject(new Error('first')));
  await client.work('/queue/retried', retry, { attempts: 1 });
  const retried = await client.submit('/queue/retried', '');
  await t.rejects(retried.result(), { message: 'first' });
  await Promise.all([once(events, 'held'), administer('POST', 'queues/DLQ.retried/retry')]);
  t.match([await early.status(), await retried.status()], [{ state: 'running' }, { state: 'running' }]);
  const results = Promise.all([early.result(), retried.result()]);

  const expired = await client.submit('/queue/shown.a', '', { headers: { ttl: 1 } });
  const removed = [
    (await open(t, 'viewer')).job('/queue/shown.a', expired.id),
    await client.submit('/queue/purged', ''),
    await client.submit('/queue/last', ''),
    await client.submit('/queue/replaced', '', { key: 'k' }),
  ];
  await administer('DELETE', 'queues/purged/messages');
  await client.send('/queue/last', '');
  await client.send('/queue/replaced', '', { key: 'k', ifExists: 'replace' });
  const codes = removed.map((handle) => handle.result().catch(({ code }: { code: string }) => code));
  t.same(await Promise.all(codes), ['unknown', 'unknown', 'unknown', 'unknown']);
  t.equal((await broker.messages('/queue/purged.job-states')).length, 1, 'nothing is recorded');
  events.emit('release');
  t.same(await results, ['late', 'late']);
});

t.test('a postponed job uses no attempt', async (t) => {
  const client = await open(t);
  let runs = 0;
  await client.work('/queue/busy', (job) => (++runs <= 10 ? job.postpone(1) : job.attempt), { attempts: 2 });
  t.equal(await (await client.submit('/queue/busy', '')).result(), 1);
  t.equal(runs, 11);
});

t.test('the client counts a queue, and gives the runs of a schedule a key', async (t) => {
  const client = await open(t);
  const destination = '/queue/counted';
  await client.sendAll(destination, ['a', 'b', 'c', 'd']);
  const messages = await client.subscribe(destination, { prefetch: 1 });
  await (await messages.next()).value!.ack();
  await messages.next();
  const counts = { waiting: 2, delayed: 0, running: 1, consumers: 1, entered: 4, left: 1, done: 1 };
  t.same(await client.counts(destination), counts);
  await client.send(destination, 'tomorrow', { delayMs: 86_400_000 });
  t.same(await client.counts(destination), { ...counts, waiting: 3, delayed: 1, entered: 5 });
  await client.schedule('tick', { destination: '/queue/ticks', periodMs: 50, key: 'tick' });
  t.equal((await (await client.subscribe('/queue/ticks')).next()).value!.key, 'tick');
  await client.unschedule('tick', { destination: '/queue/ticks' });
});

t.test('replacing and removing need `read`, and a handle needs `write` for the states', async (t) => {
  const queue = '/queue/guarded';
  const producer = await open(t, 'producer');
  const handle = await producer.submit(queue, '', { key: 'k' });
  await t.rejects(producer.removeKey(queue, 'k'), { message: /no read permission/ });
  await t.rejects(producer.send(queue, '', { key: 'k', ifExists: 'replace' }), { message: /no read permission/ });

  const viewer = await open(t, 'viewer');
  const headers = { 'job-handle': handle.id, 'job-handle-queue': queue };
  await t.rejects(viewer.send(queue, '', { headers }), { message: /job-handle .*job-states: .*no write permission/ });
  await t.rejects(viewer.send('/queue/guarded', '', { headers, delayMs: 1 }), { message: /job-handle/ });
  const alias = { 'lockstep-key-alias': handle.id };
  await t.rejects(viewer.send(queue, '', { key: 'other', headers: alias }), { message: /job-handle/ });
  t.equal(await viewer.hasKey('/queue/shown.b', 'k'), false);
  await t.rejects(viewer.send('/queue/shown.b', ''), { message: /no write permission/ }, 'a question grants nothing');
  await t.rejects(viewer.removeKey('/queue/shown.b', 'k'), { message: /no write permission/ });
  await t.rejects(viewer.hasKey('/queue/hidden', 'k'), { message: /no write permission/ });
  t.equal(await (await open(t, 'cleaner')).removeKey('/queue/shown.b', 'k'), false, 'it needs no `create`');

  const web = await open(t, 'web');
  await t.rejects(web.send(queue, '', { key: 'k' }), { message: /closed to restricted users/ });
  t.equal((await web.job(queue, handle.id).status()).state, 'waiting');
  t.equal(await handle.cancel(), true);
  t.equal(await producer.hasKey(queue, 'k'), true, 'the cancellation is only recorded');
  await t.rejects(producer.submit(queue, '', { key: 'k' }), { code: 'refused', message: /whose job has ended/ });
});
