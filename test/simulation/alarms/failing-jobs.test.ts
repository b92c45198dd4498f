/** Due, delayed and failing messages over longer times. */
import type { Explanation, QueueAdminView } from '@lockstep/node';
import t from 'tap';

import { SimulatedSite } from './simulated-site.ts';
import { complete, connectTo, messagesOf, sendFrames, subscribeFrame } from './site.ts';

t.setTimeout(0);

const minuteMs = 60_000;

async function start(...destinations: readonly Record<string, string>[]) {
  const [site] = await SimulatedSite.start({ name: 'failing', nodes: 1, settings: () => ({ destinations }) });
  const view = async (name: string) => (await site.ask(0, `GET /api/v1/queues/${name}`)) as QueueAdminView;
  return { site, view, client: await connectTo(site, 0) };
}

t.test('a NACK is a failure unless it releases or postpones, and so is a timeout', async (t) => {
  const { site, view, client } = await start({ match: '/queue/slow', ackTimeout: '10s', redeliveryDelay: '1h' });
  const failures = { requeue: 1, delay: 1, 'dead-letter': 1, discard: 1, release: undefined, postpone: undefined };
  for (const [action, expected] of Object.entries(failures)) {
    const name = `/queue/${action}`;
    await complete(site, client, subscribeFrame(name) + sendFrames(name));
    await site.until('the message', () => messagesOf(client, name).length > 0);
    const delay = action === 'delay' || action === 'postpone' ? 'delay:60000\n' : '';
    await complete(site, client, `NACK\nid:${messagesOf(client, name)[0]!['ack']}\naction:${action}\n${delay}\n\0`);
    t.equal((await view(action)).failedDeliveries, expected, action);
  }
  await complete(site, client, subscribeFrame('/queue/slow') + sendFrames('/queue/slow'));
  await site.pass(15_000);
  t.equal((await view('slow')).failedDeliveries, 1, 'timeout');
});

t.test('a queue is failing throughout the back-off, and healthy after the retries', async (t) => {
  const name = '/queue/jobs';
  const { site, view, client } = await start({ match: name, redeliveryDelay: '10m' });
  const settleAll = async (command: string, from: number): Promise<void> => {
    await site.until('the messages', () => messagesOf(client, name).length === from + 20);
    const frames = messagesOf(client, name).map(({ ack }) => `${command}\nid:${ack}\n\n\0`);
    await complete(site, client, frames.slice(from).join(''));
  };
  await complete(site, client, subscribeFrame(name) + sendFrames(name, 20));
  await settleAll('NACK', 0);
  await site.pass(9 * minuteMs);
  const { summary, reasons } = (await site.ask(0, `GET /api/v1/explain?subject=${name}`)) as Explanation;
  t.match(summary, /0 ready, 20 delayed.*20 of 20 deliveries failed/);
  t.match(reasons, [{ code: 'delayed' }, { code: 'failing', failed: 20 }]);
  await site.pass(minuteMs);
  await settleAll('NACK', 20);
  await site.pass(10 * minuteMs);
  await settleAll('ACK', 40);
  await site.pass(minuteMs);
  const { failedDeliveries, recentFailures } = await view('jobs');
  t.same([failedDeliveries, recentFailures], [40, undefined]);
});

t.test('for alarms, the wait of a message begins when it is due', async (t) => {
  const { site, client } = await start({ match: '/queue/>', alarmAfter: '3m' });
  const later = (name: string, minutes: number): string =>
    sendFrames(name, 1, `AMQ_SCHEDULED_DELAY:${minutes * minuteMs}\n`);
  const alarms = (): unknown => site.broker.nodes[0]!.services.alarms.local.map(({ about }) => about!).sort();
  await complete(
    site,
    client,
    ['/queue/alone', '/queue/earlier', '/queue/plain'].map((name) => later(name, 4)).join(''),
  );
  await complete(site, client, later('/queue/earlier', 1) + sendFrames('/queue/plain'));
  await site.pass(6 * minuteMs);
  t.same(alarms(), ['/queue/earlier', '/queue/plain'], 'a message that has just become due hides no longer wait');
  await site.pass(1.5 * minuteMs);
  t.same(alarms(), ['/queue/alone', '/queue/earlier', '/queue/plain']);
});
