/**
 * An old job beside a week of states. The simulation has no CPU time, so the history consists of cancellations, which a
 * search must fetch over a line with latency. It then takes about four seconds.
 */
import type { JobHandle, StompClient, WorkOptions } from '@lockstep/client';
import t from 'tap';

import { JobTeam } from './job-team.ts';

const queue = '/queue/mail';
const far = { latencyMs: 100 };
const ageMs = 240_000;
/** A job that waits for no search needs a few round trips. */
const promptMs = 1000;
const cancels = { lockstepCancels: 'true' };

async function addHistory(client: StompClient): Promise<void> {
  const messages = Array.from({ length: 4000 }, () => ({ body: '[]', headers: cancels }));
  await client.sendAll(`${queue}.job-states`, messages);
  // Every reader starts a little before its job.
  await client.sendAll(`${queue}.job-states`, Array<string>(1200).fill('[]'));
}

/** Records a cancellation as a user does who may not remove the job's message. */
function recordCancellation(client: StompClient, { id }: JobHandle): Promise<void> {
  return client.send(`${queue}.job-states`, [{ id, state: 'cancelled' }], { headers: cancels });
}

/** The ways in which a job gets old. Each returns a job that is ready after `ageMs` and a retry of dead letters. */
function waysOf(team: JobTeam, client: StompClient): Record<string, (way: string) => Promise<JobHandle>> {
  const afterAttempt = (handler: Parameters<StompClient['work']>[1]) => async (way: string) => {
    const handle = await client.submit(queue, 'old', { headers: { way } });
    const worker = await client.work(queue, handler, { headers: { selector: `way = '${way}'` } });
    await team.pass(100);
    await worker.stop();
    return handle;
  };
  return {
    delay: (way) => client.submit(queue, 'old', { headers: { way }, delayMs: ageMs }),
    backlog: (way) => client.submit(queue, 'old', { headers: { way } }),
    'delay and backlog': (way) => client.submit(queue, 'old', { headers: { way }, delayMs: 1 }),
    'low priority': (way) => client.submit(queue, 'old', { headers: { way, priority: 0 } }),
    group: (way) => client.submit(queue, 'old', { headers: { way, JMSXGroupID: 'g' } }),
    'back-off': afterAttempt((job) => job.nack({ delayMs: ageMs })),
    postponement: afterAttempt((job) => job.postpone(ageMs)),
    'dead letter': afterAttempt((job) => job.nack({ requeue: false })),
  };
}

async function startWorker(team: JobTeam, runs: string[], options: WorkOptions, workMs = 0): Promise<StompClient> {
  const worker = await team.connect(far);
  await worker.work(queue, (job) => runs.push(job.text()) && team.pass(workMs), options);
  return worker;
}

t.test('an old job holds up no other job, however it has got old', async (t) => {
  const team = new JobTeam();
  await team.play(async () => {
    const client = await team.connect();
    const old = new Map<string, JobHandle>();
    for (const [way, submit] of Object.entries(waysOf(team, client))) old.set(way, await submit(way));
    await addHistory(client);
    await team.pass(ageMs);
    await team.broker.nodes[0]!.services.queueAdmin.carryOut({ type: 'retry', queue: null });
    for (const [way, handle] of old) {
      const runs: string[] = [];
      const worker = await startWorker(team, runs, { concurrency: 2, headers: { selector: `way = '${way}'` } });
      await team.pass(200);
      const young = await client.submit(queue, 'young', { headers: { way } });
      t.ok((await team.measure(young.result())) < promptMs, way);
      t.same(runs, way === 'delay' ? ['old', 'young'] : ['young'], 'only a reminder needs no search');
      await team.pass(6000);
      t.same([runs.toSorted(), (await handle.status()).state], [['old', 'young'], 'done']);
      await worker.close();
    }
  });
});

t.test('searches keep the order and every cancellation, and hold up no status of a young job', async (t) => {
  const team = new JobTeam();
  await team.play(async () => {
    const client = await team.connect();
    const handles = [];
    for (const body of ['cancelled late', 'first', 'cancelled early', 'second'])
      handles.push(await client.submit(queue, body));
    await recordCancellation(client, handles[2]!);
    await addHistory(client);
    await team.pass(2000);
    const young = await client.submit(queue, 'young');
    const asker = await team.connect(far);
    const oldStatus = team.measure(asker.job(queue, handles[1]!.id).status());
    await team.pass(500);
    t.ok((await team.measure(asker.job(queue, young.id).status())) < promptMs);
    t.ok((await oldStatus) > 3 * promptMs);
    const runs: string[] = [];
    await startWorker(team, runs, { prefetch: 5 });
    await team.pass(2000);
    await handles[0]!.cancel();
    await young.result();
    t.same(runs, ['first', 'second', 'young']);
  });
});

t.test('a cancelled reminder does not run, although its message has stayed', async (t) => {
  const team = new JobTeam();
  await team.play(async () => {
    const [client, hasty] = [await team.connect(), await team.connect({ aheadMs: 3_600_000 })];
    // A producer of 0.6.0 gives its jobs no key.
    const id = `0-old-${Math.ceil(team.broker.member(0).process.clock.wallMs() + ageMs)}`;
    const headers = { 'job-handle': id, 'job-handle-queue': queue };
    await client.send(queue, 'without a key', { headers, delayMs: ageMs });
    await client.job(queue, id).cancel();
    await recordCancellation(client, await hasty.submit(queue, 'of a wrong clock', { delayMs: ageMs + 1000 }));
    const last = await client.submit(queue, 'wanted', { delayMs: ageMs + 2000 });
    await addHistory(client);
    const runs: string[] = [];
    await startWorker(team, runs, {});
    await last.result();
    t.same(runs, ['wanted']);
  });
});

t.test('a search that outlasts the acknowledgement timeout makes no job run twice', async (t) => {
  for (const isGroup of [false, true]) {
    const team = new JobTeam({ destinations: [{ match: queue, ackTimeout: '3s' }] });
    await team.play(async () => {
      const client = await team.connect();
      const handle = await client.submit(queue, 'old', { headers: isGroup ? { JMSXGroupID: 'g' } : {} });
      await addHistory(client);
      const runs: string[] = [];
      for (let i = 0; i < 2; i++) await startWorker(team, runs, {}, isGroup ? 0 : 1500);
      await team.pass(30_000);
      t.same(runs, ['old']);
      t.match(await handle.status(), isGroup ? { state: 'done' } : { state: 'done', attempt: 1 });
    });
  }
});
