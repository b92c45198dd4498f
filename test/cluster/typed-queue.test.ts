/** `client.queue` with zod and valibot, at a slave, in a virtual host and with the permissions of its guide. */
import { inspect } from 'node:util';

import { connect, UnrecoverableError } from '@lockstep/client';
import type { FailedJob, JobQueue, QueueOptions, StandardSchema, StompClient } from '@lockstep/client';
import t from 'tap';
import type { Test } from 'tap';
import * as v from 'valibot';
import { z } from 'zod';

import { until } from '../harness/until.ts';
import { connectToHost, hostSettings, startWithHosts } from './virtual-host-support.ts';

t.setTimeout(0);

const service = { host: 'shop', read: ['service', 'shop'], write: ['service', 'shop'] };
const cluster = await startWithHosts(3, {
  users: [...hostSettings.users, { ...hostSettings.users[0], name: 'mailer', groups: ['service'], link: false }],
  virtualHosts: [{ name: 'shop', groups: ['shop', 'service'] }, ...hostSettings.virtualHosts.slice(1)],
  permissions: [
    { ...service, match: '/queue/mail.>' },
    { ...service, match: '/queue/DLQ.mail.>', admin: ['service'], create: [] },
    ...hostSettings.permissions,
  ],
  destinations: [
    { host: 'shop', match: '/queue/mail.shared' },
    { host: 'shop', match: '/queue/mail.>', deadLetter: 'individual' },
    { host: 'shop', match: '/queue/small', maxMessages: 1, whenFull: 'wait' },
    { host: 'shop', match: '/queue/forgetful', deadLetter: 'none' },
    { host: 'shop', match: '/queue/impatient', ackTimeout: '20ms', maxDeliveries: 1 },
  ],
});
t.teardown(() => cluster.stop(!t.passing()));
const master = await cluster.settled();
const slave = cluster.nodes.find((node) => node !== master)!;

async function open(t: Test, login = 'ann', host = 'shop'): Promise<StompClient> {
  const client = await connect(cluster.uriOf(slave), { login, passcode: 'guest', host });
  t.teardown(() => client.close());
  return client;
}

function awaitFailed(queue: Pick<JobQueue, 'failed'>, count: number): Promise<FailedJob[]> {
  return until(`${count} dead letters`, async () => {
    const failed = await Array.fromAsync(queue.failed());
    return failed.length === count ? failed : null;
  });
}

/** Makes a dead letter of each value, one after the other. */
async function failAll(queue: JobQueue, ...values: readonly unknown[]): Promise<FailedJob[]> {
  const worker = await queue.work(() => Promise.reject(new UnrecoverableError('given up')));
  for (const value of values) await (await queue.submit(value)).result().catch(() => {});
  await worker.stop();
  return awaitFailed(queue, values.length);
}

type MailSchemas = QueueOptions<
  StandardSchema<{ to: string; at: string }, { to: string; at: Date }>,
  StandardSchema<string, number>
>;

const libraries: Readonly<Record<string, MailSchemas>> = {
  zod: {
    schema: z.object({ to: z.email(), at: z.iso.datetime().transform((text) => new Date(text)) }),
    result: z.string().transform((text) => text.length),
  },
  valibot: {
    schema: v.objectAsync({
      to: v.pipe(v.string(), v.email()),
      at: v.pipe(
        v.string(),
        v.transform((text) => new Date(text)),
      ),
    }),
    result: v.pipe(
      v.string(),
      v.transform((text) => text.length),
    ),
  },
};
const at = '2030-01-02T03:04:05.000Z';

for (const [name, schemas] of Object.entries(libraries)) {
  t.test(`with ${name}, the input travels, and its receiver gets the output`, async (t) => {
    const client = await open(t, 'mailer');
    const mail = client.queue(`mail.${name}`, schemas);
    t.same(await Array.fromAsync(mail.failed()), [], 'the user may not create the dead letter queue');
    await t.rejects(mail.submit({ to: 'nobody', at }), {
      code: 'invalid-data',
      message: /schema: to: /,
      cause: { length: 1 },
    });
    await mail.work(({ data }) => (data.to === 'odd@example.com' ? (1 as never) : String(data.at.getUTCFullYear())));
    const job = await mail.submit({ to: 'a@example.com', at });
    t.equal(await job.result(), 4);
    t.same(await Array.fromAsync(mail.job(job.id).watch()), [{ state: 'done', attempt: 1, result: 4 }]);

    await t.rejects((await mail.submit({ to: 'odd@example.com', at })).result(), {
      message: /^the result does not match/,
    });
    await client.send(mail.destination, { to: 'nobody', at: 7 });
    await client.send(mail.destination, 'no JSON');
    const error = (message: RegExp): object => ({ name: 'InvalidDataError', code: 'invalid-data', message });
    t.match(await awaitFailed(mail, 3), [
      { reason: 'rejected', handleId: /^\d+-/, error: error(/^the result/) },
      { reason: 'rejected', handleId: null, data: { at: 7 }, error: error(/schema: to: .+; at: .+/) },
      { reason: 'rejected', data: 'no JSON', error: error(/^the data is not JSON/) },
    ]);
  });
}

t.test('a producer checks what the worker will get, and sends nothing else', async (t) => {
  const client = await open(t);
  const dates = client.queue('dates', { schema: z.object({ at: z.date() }) });
  await t.rejects(dates.send({ at: new Date() }), { code: 'invalid-data' });
  await t.rejects(client.queue('dates').send(undefined), { code: 'misuse' });
  t.equal((await dates.counts()).entered, 0);
  for (const name of ['', '/topic/a', 'a,b', 'a.>', 'a::b'])
    t.throws(() => client.queue(name), { code: 'misuse' }, name);
  t.throws(() => client.queue('dates', { schema: {} as never }), { code: 'misuse' });
});

t.test('a handler can postpone a job that has a result schema, and logs show the job', async (t) => {
  const words = (await open(t)).queue('words', { schema: z.string(), result: z.number() });
  const logged: string[] = [];
  await words.work((job) => (logged.push(inspect(job), JSON.stringify(job)) === 2 ? job.postpone(1) : job.data.length));
  const job = await words.submit('10115');
  t.equal(await job.result(), 5);
  t.match(logged[0], "data: '10115'");
  t.match(JSON.parse(logged[1]!), {
    handleId: job.id,
    attempt: 1,
    data: '10115',
    headers: { 'content-type': 'application/json' },
  });
});

t.test('each run of a schedule is a job with its data', async (t) => {
  const ticks = (await open(t)).queue('ticks', { schema: z.object({ n: z.number().default(1) }) });
  await t.rejects(ticks.schedule('often', { n: 'one' as never }, { periodMs: 1000 }), { code: 'invalid-data' });
  await ticks.schedule('often', {}, { periodMs: 1000, key: 'often' });
  t.same(await new Promise((resolve) => void ticks.work(({ data }) => resolve(data))), { n: 1 });
  await ticks.unschedule('often');
});

t.test('a failed job keeps the name, message, causes and stack of its error, in one header line', async (t) => {
  const errors = (await open(t)).queue<string>('errors');
  const cause = new TypeError('inner \u202E', { cause: 'text' });
  const fail = ({ data }: { data: string }): never => {
    throw new RangeError(data, { cause });
  };
  await errors.work(fail, { attempts: 2, retryDelayMs: 0, storedError: 'stack' });
  const causes = { name: 'TypeError', message: cause.message, cause: { name: 'Error', message: 'text' } };
  const stored = { name: 'RangeError', message: 'short', cause: causes, stack: /^at fail \(/ };
  await t.rejects((await errors.submit('short')).result(), { name: 'HandlerError', message: 'short', cause: stored });
  await errors.send('ä:\\"'.repeat(1000));
  const [short, long] = await awaitFailed(errors, 2);
  t.match(short, { reason: 'max-deliveries', error: stored });
  t.match(long!.error, { ...stored, message: /^(?:ä:\\"){20}/ });
});

t.test('the error of any client is cut to a line that stompit accepts', async (t) => {
  const client = await open(t);
  await client.send('/queue/plain', 'x');
  await (await client.pull('/queue/plain'))!.nack({ requeue: false, error: 'a:'.repeat(1000) });
  t.same((await awaitFailed(client.queue('plain'), 1))[0]!.error, { name: 'Error', message: 'a:'.repeat(320) });
});

t.test('a service retries and removes its failed jobs with rights for its own dead letter queue', async (t) => {
  const client = await open(t, 'mailer');
  const mail = client.queue('mail');
  const [first, second] = await failAll(mail, 1, 2, 3, 4);
  t.same([await first!.remove(), await first!.remove(), await first!.retry()], [true, false, false]);
  t.same([await second!.retry(), await second!.retry()], [true, false]);
  t.same(await mail.retryFailed(), { retried: 2, stayed: 0 });
  const runs: unknown[] = [];
  await mail.work(({ data, attempt }) => void runs.push([data, attempt]));
  await until('the retried jobs', () => runs.length === 3);
  t.same(
    runs,
    [2, 3, 4].map((data) => [data, 1]),
  );
  await cluster.logged(slave, /"action":"delete-message","user":"mailer".*"subject":"\/queue\/DLQ.mail","host":"shop"/);

  const shared = client.queue('mail.shared');
  const refusal = { errorCode: 'forbidden', advice: /deadLetter: individual/ };
  await t.rejects(shared.failed().next(), { ...refusal, message: /no read permission for the dead letter queue of/ });
  await t.rejects(shared.retryFailed(), { ...refusal, message: /no admin permission for the dead letter queue of/ });
});

t.test('in a shared dead letter queue, the letters of other queues and hosts stay', async (t) => {
  const [ann, bob] = [await open(t), await open(t, 'bob', 'lab')];
  const [own, other, elsewhere] = [ann.queue("it's"), ann.queue('other'), bob.queue("it's")];
  const [foreign] = await failAll(other, 'other');
  await failAll(elsewhere, 'elsewhere');
  await ann.send('/queue/ActiveMQ.DLQ', 'no dead letter', { headers: { 'original-destination': own.destination } });
  t.match(await failAll(own, 'own'), [{ data: 'own' }]);
  const request = async (body: object): Promise<string> =>
    (await connectToHost(slave, 'ann', 'shop')).send(
      '/session/dead-letters',
      JSON.stringify({ queue: own.destination, ...body }),
    );
  for (const action of ['retry', 'remove']) t.equal(await request({ action, id: foreign!.id }), 'RECEIPT');
  for (const body of [{ action: 'remove' }, { action: 'retry', ID: '1' }, { action: 'retry', id: 'x' }])
    t.match(await request(body), 'the body is not a request');
  for (const queue of ['/queue/>', '/queue/a,/queue/b', '/queue@lab/a', '/topic/a'])
    t.match(await request({ action: 'retry', queue }), 'is not the name of one queue');
  t.same(await own.retryFailed(), { retried: 1, stayed: 0 });
  for (const queue of [other, elsewhere]) t.equal((await Array.fromAsync(queue.failed())).length, 1);
  await t.rejects(ann.queue('forgetful').failed().next(), { message: /keeps no dead letters/ });
});

t.test('a retry leaves what does not fit, and a pull passes a commit that waits for the full queue', async (t) => {
  const client = await open(t);
  const small = client.queue('small');
  const [, second] = await failAll(small, 1, 2, 3);
  t.same(await small.retryFailed(), { retried: 1, stayed: 2 });
  await t.rejects(second!.retry(), { code: 'refused', errorCode: 'queue-full', isTemporary: true });
  t.equal((await Array.fromAsync(small.failed())).length, 2);

  await client.send('/queue/source', 'x');
  const source = (await client.pull('/queue/source'))!;
  await using transaction = client.begin();
  transaction.ack(source);
  transaction.send(small.destination, '4');
  const committed = transaction.commit();
  t.equal(await client.pull('/queue/empty'), null);
  await (await client.pull(small.destination))!.ack();
  await t.resolves(committed);
});

t.test('a message that the program keeps beyond the prefetch can be acknowledged', async (t) => {
  const client = await open(t);
  await client.sendAll('/queue/kept', ['1', '2', '3']);
  {
    await using messages = await client.subscribe('/queue/kept', { prefetch: 1 });
    const keep = { headers: { action: 'keep' } };
    const first = (await messages.next()).value!;
    await first.nack(keep);
    const second = (await messages.next()).value!;
    const transaction = client.begin();
    transaction.nack(second, keep);
    await transaction.commit();
    await messages.next();
    t.same([await first.ack(), await second.ack()], [true, true]);
  }
  t.match(await client.counts('/queue/kept'), { waiting: 1, done: 2, consumers: 0 });
});

t.test('a loop that stands still keeps only the latest of the deliveries that have timed out', async (t) => {
  const client = await open(t);
  const count = 30;
  await client.sendAll(
    '/queue/impatient',
    Array.from({ length: count }, (_, n) => ({ body: new Uint8Array(100_000), headers: { n } })),
  );
  const messages = await client.subscribe('/queue/impatient', { prefetch: 1 });
  await until('all timeouts', async () => (await client.counts('/queue/impatient')).left === count);
  const seen: number[] = [];
  for await (const { headers } of messages) if (seen[seen.push(Number(headers.get('n'))) - 1] === count - 1) break;
  t.ok(seen.length <= 5, `the buffer had ${seen.join()}`);
});
