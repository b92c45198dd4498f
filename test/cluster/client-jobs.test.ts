/** What Lockstep's client knows of its jobs, with a real node that has a virtual host. */
import { connect } from '@lockstep/client';
import type { Job, StompClient } from '@lockstep/client';
import t from 'tap';

import { lockstep } from '../harness/commands.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import { until } from '../harness/until.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

/** The hosts have the same names with different policies. */
const policiesOf = (host: string, maxDeliveries: number, ackTimeout: string): object[] => [
  { host, match: '/queue/limited.*', maxDeliveries, ackTimeout },
  { host, match: '/topic/first', maxDeliveries, ackTimeout },
  { host, match: '/queue/letters', maxDeliveries: 1, deadLetterQueue: '/queue/letters' },
];
const impatient = { match: '/queue/impatient.*', ackTimeout: '100ms', maxDeliveries: 3 };
const destinations = [...policiesOf('/', 2, '1h'), ...policiesOf('shop', 8, '2h'), impatient];
const config = JSON.stringify({ virtualHosts: [{ name: 'shop' }], destinations, duplicates: { ids: 1000 } });
const cluster = await ProcessCluster.start({ nodes: 1, config });
const node = await cluster.master();
const [plain, shop] = [
  await connect(cluster.failoverUri, { host: '/' }),
  await connect(cluster.failoverUri, { host: 'shop' }),
];
t.teardown(async () => {
  await Promise.all([plain, shop].map((client) => client.close()));
  await cluster.stop(!t.passing());
});

async function operate(...args: readonly string[]): Promise<void> {
  const { code, stderr } = await lockstep(...args, '--admin', `127.0.0.1:${node.adminPort}`);
  if (code !== 0) throw new Error(stderr);
}

/** Sends a message, and rejects it that many times. Returns what each delivery has said about its queue. */
async function readTerms(client: StompClient, to: string, count: number, from = to, more = {}): Promise<string[]> {
  const messages = await client.subscribe(from, { headers: { 'lockstep-worker': 'true', ...more } });
  await client.send(to, '');
  const terms: string[] = [];
  for await (const message of messages) {
    const { headers, destination } = message;
    terms.push(`${destination} ${headers.get('lockstep-ack-timeout')} ${headers.has('lockstep-last-delivery')}`);
    await message.nack();
    if (terms.length === count) break;
  }
  return terms;
}

t.test('a MESSAGE names the limits of its own queue, in every virtual host', async (t) => {
  const durable = { 'x-queue-name': 'kept', durable: 'true', 'auto-delete': 'false' };
  for (const [client, count, timeoutMs] of [
    [plain, 2, 3_600_000],
    [shop, 8, 7_200_000],
  ] as const) {
    for (const [to, from, more] of [
      ['/queue/limited.a', '/queue/limited.a', {}],
      ['/queue/limited.b', '/queue/limited.*', {}],
      ['/topic/second', '/topic/first,/topic/second', durable],
    ] as const) {
      const expected = Array.from({ length: count }, (_, i) => `${to} ${timeoutMs} ${i === count - 1}`);
      t.same(await readTerms(client, to, count, from, more), expected, from);
    }
    t.same(await readTerms(client, '/queue/letters', 1), ['/queue/letters undefined false'], 'a dead letter queue');
  }
});

t.test('a MESSAGE names no expiry that a retried dead letter has lost', async (t) => {
  await shop.send('/queue/expiring', '', { headers: { expiration: 3_600_000 } });
  const hasExpiry: boolean[] = [];
  for await (const message of await shop.subscribe('/queue/expiring')) {
    if (hasExpiry.push(message.headers.has('expires')) === 3) break;
    await message.nack({ requeue: hasExpiry.length === 1 });
    if (hasExpiry.length === 2) await operate('retry', '/queue/expiring', '--host', 'shop');
  }
  t.same(hasExpiry, [true, true, false]);
});

t.test("a job of a virtual host succeeds at the last attempt that its host's policy allows", async (t) => {
  const handler = ({ attempt }: Job): number => {
    if (attempt < 8) throw new Error('not yet');
    return attempt;
  };
  const worker = await shop.work('/queue/limited.c', handler, { retryDelayMs: 0 });
  t.equal(await (await shop.submit('/queue/limited.c', '')).result(), 8);
  await worker.stop();
});

t.test('cancel stops a failed job that an operator has retried, and leaves a dead letter alone', async (t) => {
  const queue = '/queue/reports';
  const failing = await plain.work(queue, () => Promise.reject(new Error('broken')), { attempts: 1 });
  const [first, second, spared] = await Promise.all(['a', 'b', 'spared'].map((body) => plain.submit(queue, body)));
  for (const job of [first!, second!, spared!]) await t.rejects(job.result(), { message: 'broken' });
  await failing.stop();
  t.equal(await spared!.cancel(), false);
  t.match(await spared!.status(), { state: 'failed', error: { message: 'broken' } });

  await operate('pause', queue);
  await operate('retry', queue);
  const runs: string[] = [];
  await plain.work(queue, (job) => void runs.push(job.text()));
  t.same(await Promise.all([first!.cancel(), second!.cancel()]), [true, true]);
  await operate('resume', queue);
  await (await plain.submit(queue, 'last')).result();
  t.same(runs, ['spared', 'last']);
  await t.rejects(first!.result(), { code: 'cancelled' });
});

t.test('a warning names the number of duplicate ids that a fast producer needs', async (t) => {
  const alarm = await until('the alarm', async () => {
    await shop.sendAll('/topic/fast', Array.from({ length: 1000 }, String));
    return (await cluster.alarms(node)).find(({ code }) => code === 'duplicate-window') ?? null;
  });
  t.match(alarm, { severity: 'warning', about: 'shop', remedy: /raise duplicates.ids to \d{4,} .* about [\d.]+ .iB/ });
});

t.test('loops that stand still lose nothing to an ackTimeout, and hold up no other call', async (t) => {
  const destinations = ['/queue/impatient.loop', '/topic/standing'];
  const loops = await Promise.all(destinations.map((name) => plain.subscribe(name, { ack: 'auto' })));
  const body = new Uint8Array(1024 * 1024);
  const numbers = Array.from({ length: 20 }, (_, i) => String(i));
  for (const n of numbers) await plain.send(destinations.join(','), body, { headers: { n } });
  // The same policy makes a dead letter of a message that a program holds.
  const held = await plain.subscribe('/queue/impatient.held');
  await plain.send('/queue/impatient.held', '');
  await until('the timeouts', async () => (await plain.counts('/queue/impatient.held')).left === 1);
  await held.unsubscribe();
  t.match(await plain.counts(destinations[0]!), { waiting: 0, running: 4 });
  for (const loop of loops) {
    const seen: string[] = [];
    for await (const { headers, redelivered } of loop)
      if (seen.push(redelivered ? 'again' : headers.get('n')!) === numbers.length) break;
    t.same(seen, numbers, loop.destination);
  }
});

t.test(
  'a worker on a topic lets others overtake a failed message, and reports it at the limit of the policy',
  async (t) => {
    const events: string[] = [];
    const handler = (job: Job): void => {
      events.push(`${job.text()} ${job.attempt}`);
      if (job.text() === 'bad') throw Object.assign(new Error('failed'), { code: 'own' });
    };
    const worker = await plain.work('/topic/first', handler, { onError: ({ code }) => events.push(code) });
    const transaction = plain.begin();
    transaction.send('/topic/first', 'bad', { headers: { 'lockstep-last-delivery': 'true' } });
    transaction.send('/topic/first', 'good');
    await transaction.commit();
    await until('the report', () => events.includes('dropped'));
    await worker.stop();
    t.same(events, ['bad 1', 'own', 'good 1', 'bad 2', 'own', 'dropped']);
  },
);

t.test('a worker on the queue of a durable subscription leaves a postponed message there', async (t) => {
  const owner = await connect(cluster.failoverUri, { host: '/', headers: { 'client-id': 'billing' } });
  t.teardown(async () => owner.close());
  await (await owner.subscribe('/topic/kept', { headers: { 'activemq.subscriptionName': 'all' } })).unsubscribe();
  const { promise, resolve } = Promise.withResolvers<void>();
  const errors: string[] = [];
  const handler = (job: Job): unknown => {
    resolve(worker.stop());
    return job.postpone(1);
  };
  const worker = await plain.work('/dsub/billing.all', handler, { onError: ({ code }) => errors.push(code) });
  await plain.send('/topic/kept', '');
  await promise;
  t.same(errors, []);
  t.equal((await plain.pull('/dsub/billing.all', { waitMs: 10_000 }))?.destination, '/topic/kept');
});
