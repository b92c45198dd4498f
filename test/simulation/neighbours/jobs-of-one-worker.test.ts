/** Jobs that share a worker, its connection and its transactions do not share their faults. */
import type { Job } from '@lockstep/client';
import t from 'tap';

import { JobTeam } from './job-team.ts';

const queue = '/queue/mail';

t.test('progress takes about one message a second, and its last value stays', async (t) => {
  const team = new JobTeam();
  await team.play(async () => {
    const client = await team.connect();
    const handles = await Promise.all([1, 2, 3].map(() => client.submit(queue, '')));
    const handler = async (job: Job): Promise<void> => {
      for (let row = 1; row <= 1000; row++) await team.pass(10).then(() => job.progress(row));
      await team.pass(3000);
      for (let row = 1001; row <= 1020; row++) await team.pass(10).then(() => job.progress(row));
    };
    await client.work(queue, handler, { concurrency: 3 });
    await team.pass(12_000);
    for (const handle of handles) t.match(await handle.status(), { state: 'running', progress: 1000 });
    await team.pass(3000);
    for (const handle of handles) t.match(await handle.status(), { state: 'done', progress: 1020 });
    t.ok(team.broker.nodes[0]!.broker.status.describeQueue(`${queue}.job-states`).depth <= 32);
  });
});

t.test('a worker on a pattern serves more queues than it may have subscriptions', async (t) => {
  const team = new JobTeam({ limits: { subscriptions: 10 } });
  await team.play(async () => {
    const client = await team.connect();
    for (const concurrency of [1, 25]) {
      const handles = await Promise.all(Array.from({ length: 25 }, (_, i) => client.submit(`${queue}.${i}`, '')));
      const worker = await team.connect();
      await worker.work(`${queue}.*`, () => team.pass(100 * concurrency), { concurrency, attempts: 1 });
      await team.pass(20_000);
      const states = new Set<string>();
      for (const handle of handles) states.add((await handle.status()).state);
      t.same([...states], ['done']);
      await worker.close();
    }
  });
});

t.test('a job that ends after a restart of its node runs once, and one that hangs runs again', async (t) => {
  for (const [concurrency, workMs, expected] of [
    [1, 15_000, 1],
    [5, 15_000, 1],
    [5, 1e9, 2],
  ] as const) {
    const team = new JobTeam();
    await team.play(async () => {
      const client = await team.connect();
      let runs = 0;
      const handler = async (job: Job): Promise<void> => {
        if (++runs === 1) await team.pass(workMs);
        return job.progress('last');
      };
      await client.work(queue, handler, { concurrency });
      const handle = await client.submit(queue, '');
      await team.pass(500);
      team.broker.restart(0, 'kill');
      await team.pass(60_000);
      t.equal(runs, expected);
      t.match(await handle.status(), { state: 'done', progress: 'last' });
      t.equal(await client.hasKey(queue, handle.id), false);
    });
  }
});

t.test('a job that ends its process does not lose the outcome of the job before it', async (t) => {
  const team = new JobTeam();
  await team.play(async () => {
    const [client, worker] = [await team.connect(), await team.connect({ name: 'worker' })];
    const handle = await client.submit(queue, 'harmless');
    await client.send(queue, 'deadly');
    const handler = (job: Job): unknown =>
      job.text() === 'deadly' ? new Promise(() => team.world.host('worker').kill()) : 7;
    await worker.work(queue, handler, { prefetch: 5 });
    await team.pass(1000);
    t.match(await handle.status(), { state: 'done', result: 7 });
  });
});

t.test("a handler's transaction that waits for a full queue holds up no other job", async (t) => {
  const team = new JobTeam({ destinations: [{ match: '/queue/full', maxMessages: 1 }] });
  await team.play(async () => {
    const client = await team.connect();
    await client.send('/queue/full', '');
    const handler = async (job: Job): Promise<void> => {
      if (job.text() !== 'blocked') return;
      const transaction = client.begin();
      transaction.ack(job);
      transaction.send('/queue/full', '');
      await transaction.commit();
    };
    await client.work(queue, handler, { concurrency: 2 });
    const blocked = await client.submit(queue, 'blocked');
    await team.pass(2000);
    t.ok((await team.measure(client.submit(queue, 'other').then((handle) => handle.result()))) < 1000);
    t.equal(await client.hasKey(queue, blocked.id), true);
    await client.work('/queue/full', () => {});
    await blocked.result();
    t.match(await blocked.status(), { state: 'done', attempt: 1 });
  });
});
