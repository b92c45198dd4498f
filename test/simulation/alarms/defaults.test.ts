/** What raises an alarm without a policy, and what does not. */
import t from 'tap';

import { SimulatedSite } from './simulated-site.ts';
import { complete, connectTo, createAcknowledger, listAlarms, messagesOf, sendFrames, subscribeFrame } from './site.ts';
import type { SiteClient } from './site.ts';

const minuteMs = 60_000;
const stepMs = 5000;

async function listCauses(site: SimulatedSite): Promise<readonly string[]> {
  return (await listAlarms(site, 0)).map(({ code, about }) => `${code} ${about}`).sort();
}

async function makeDeadLetters(site: SimulatedSite, client: SiteClient, count: number): Promise<void> {
  await complete(site, client, sendFrames('/queue/poison', count) + subscribeFrame('/queue/poison'));
  await site.until('the messages', () => messagesOf(client, '/queue/poison').length === count);
  const nacks = messagesOf(client, '/queue/poison').map(({ ack }) => `NACK\nid:${ack}\naction:dead-letter\n\n\0`);
  await complete(site, client, nacks.join(''));
}

/** A program that connects, takes all messages of the queue, and leaves. */
async function runBatchJob(site: SimulatedSite, node: number, queue: string): Promise<number> {
  const job = await connectTo(site, node);
  await complete(site, job, subscribeFrame(queue, ''));
  await site.pass(500);
  await complete(site, job, 'DISCONNECT\n\n\0');
  return messagesOf(job, queue).length;
}

t.test('a calm workload raises no alarm and logs no warning for ten minutes', async (t) => {
  const [site] = await SimulatedSite.start({ name: 'calm', nodes: 3 });
  const [producer, worker] = [await connectTo(site, 0), await connectTo(site, 1)];
  await makeDeadLetters(site, producer, 3);
  // For a new master, the dead letters are old.
  await site.ask(0, 'POST /api/v1/transfer', undefined, {});
  await site.pass(stepMs);
  site.warnings.length = 0;

  const tablet = await connectTo(site, 2, 'client-id:tablet\n');
  await complete(site, tablet, subscribeFrame('/topic/prices', 'activemq.subscriptionName:prices\n'));
  tablet.drop();
  await complete(site, producer, sendFrames('/queue/paused', 3) + sendFrames('/queue/videos', 30));
  await site.ask(0, 'POST /api/v1/queues/paused/pause');
  // It has prefetched all its jobs, and needs 45 s for each.
  await complete(site, worker, subscribeFrame('/queue/videos') + subscribeFrame('/queue/picky', "selector:a = 'b'\n"));
  const finishVideo = createAcknowledger(worker, '/queue/videos');
  const queues = ['/queue/mails', '/queue/invoices', '/queue/reports'];
  const browsers: SiteClient[] = [];
  const alarms = new Set<string>();
  let taken = 0;
  for (let step = 1; step <= (10 * minuteMs) / stepMs; step++) {
    producer.say([...queues, '/queue/picky', '/topic/prices'].map((name) => sendFrames(name)).join(''));
    if (step % 9 === 0) finishVideo();
    for (const [i, queue] of queues.entries())
      if (step % (30 + 12 * i) === 0) taken += await runBatchJob(site, i, queue);
    if (step % 4 === 0) {
      browsers.push(await connectTo(site, step % 3));
      await complete(
        site,
        browsers.at(-1)!,
        subscribeFrame('/topic/prices', '') + subscribeFrame('/temp-queue/replies'),
      );
      if (browsers.length > 3) browsers.shift()!.drop();
    }
    await site.pass(stepMs);
    for (const { services } of site.broker.nodes) for (const { reason } of services.alarms.local) alarms.add(reason);
  }
  t.equal(taken, 120 + 84 + 108);
  t.same([...alarms], []);
  t.same(site.warnings, []);
  t.match(await site.ask(0, 'GET /api/v1/explain?subject=/dsub/tablet.prices'), { reasons: [{ code: 'no-consumer' }] });
});

t.test('a backlog raises one alarm when it has 1,000 messages and grows', async (t) => {
  const [site] = await SimulatedSite.start({ name: 'backlogs', nodes: 1 });
  const client = await connectTo(site, 0);
  const growing = ['/queue/lonely', '/queue/paused', '/queue/picky', '/queue/outpaced'];
  await complete(site, client, [...growing, '/queue/still'].map((name) => sendFrames(name, 1000)).join(''));
  await site.ask(0, 'POST /api/v1/queues/paused/pause');
  const oneAtATime = 'ack:client-individual\nprefetch-count:1\n';
  await complete(
    site,
    client,
    subscribeFrame('/queue/picky', "selector:a = 'b'\n") + subscribeFrame('/queue/outpaced', oneAtATime),
  );
  const acknowledge = createAcknowledger(client, '/queue/outpaced');
  for (let second = 0; second < 100; second++) {
    client.say(growing.map((name) => sendFrames(name, 3)).join(''));
    acknowledge();
    await site.pass(1000);
  }
  t.same(await listCauses(site), [
    'consumers-slow /queue/outpaced',
    'no-consumer /queue/lonely',
    'no-consumer /queue/picky',
    'queue-paused /queue/paused',
  ]);
  await site.pass(11 * minuteMs);
  t.notMatch((await listCauses(site)).join(), 'lonely', 'the alarm ends when the queue has stopped growing');
});

t.test('a new master raises the alarm for a stuck consumer again, without waiting for `alarmAfter`', async (t) => {
  const settings = () => ({ destinations: [{ match: '/queue/videos', alarmAfter: '3m' }] });
  const [site] = await SimulatedSite.start({ name: 'transfer', nodes: 3, settings });
  const frames = ['/queue/orders', '/queue/videos'].map((name) => sendFrames(name) + subscribeFrame(name));
  await complete(site, await connectTo(site, 0), frames.join(''));
  const stuck = ['consumer-stuck /queue/orders', 'consumer-stuck /queue/videos'];
  await site.pass(2 * minuteMs);
  t.same(await listCauses(site), [stuck[0]]);
  await site.pass(1.5 * minuteMs);
  t.same(await listCauses(site), stuck);
  const master = await site.master();
  await site.ask(master, 'POST /api/v1/transfer', undefined, {});
  // The alert rules wait three minutes for this.
  await site.pass(1.5 * minuteMs);
  t.not(await site.master(), master);
  t.same(await listCauses(site), stuck);
});
