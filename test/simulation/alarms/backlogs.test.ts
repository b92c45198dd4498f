/** A backlog is the messages that are due. */
import type { Explanation } from '@lockstep/node';
import t from 'tap';

import { SimulatedSite } from './simulated-site.ts';
import { complete, connectTo, createAcknowledger, listAlarms, messagesOf, sendFrames, subscribeFrame } from './site.ts';

t.setTimeout(0);

const tomorrow = 'AMQ_SCHEDULED_DELAY:86400000\n';
const oneAtATime = 'ack:client-individual\nprefetch-count:1\n';
const stepMs = 2000;

async function explain(site: SimulatedSite, queue: string): Promise<Explanation['reasons']> {
  return ((await site.ask(0, `GET /api/v1/explain?subject=${queue}`)) as Explanation).reasons;
}

t.test('delayed messages raise no alarm, however many and old they are', async (t) => {
  const settings = () => ({ destinations: [{ match: '/queue/strict.>', alarmAfter: '1m' }] });
  const [site] = await SimulatedSite.start({ name: 'reminders', nodes: 1, settings });
  const client = await connectTo(site, 0);
  const served = ['/queue/busy', '/queue/strict.busy'];
  const queues = [...served, '/queue/lonely', '/queue/paused', '/queue/strict.paused'];
  await complete(site, client, queues.map((name) => sendFrames(name, 1000, tomorrow)).join(''));
  for (const name of ['paused', 'strict.paused']) await site.ask(0, `POST /api/v1/queues/${name}/pause`);
  await complete(site, client, served.map((name) => subscribeFrame(name, oneAtATime) + sendFrames(name, 3)).join(''));
  const acknowledgers = served.map((name) => createAcknowledger(client, name));
  const alarms = new Set<string>();
  for (let step = 0; step < 150; step++) {
    for (const acknowledge of acknowledgers) acknowledge();
    client.say(
      [...served.map((name) => sendFrames(name)), ...queues.map((name) => sendFrames(name, 2, tomorrow))].join(''),
    );
    await site.pass(stepMs);
    for (const { reason } of site.broker.nodes[0]!.services.alarms.local) alarms.add(reason);
  }
  t.same([...alarms], []);
  t.match(await explain(site, '/queue/busy'), [
    { code: 'windows-full', text: /^2 messages wait: / },
    { code: 'delayed', count: 1300 },
  ]);
  const metrics = await site.ask(0, 'GET /metrics');
  for (const name of queues) t.match(metrics, `lockstep_queue_delayed{queue="${name}"} 1300\n`);
});

t.test('1,000 due messages that grow raise an alarm, whatever blocks them', async (t) => {
  const strict = { strictGroupOrder: true, redeliveryDelay: '1h', redeliveryDelayMax: '1h' };
  const destinations = [
    { match: '/queue/group.silent', ...strict, alarmAfter: 0 },
    { match: '/queue/group.short', ...strict, alarmAfter: '1m' },
    { match: '/queue/group.long', ...strict },
    { match: '/queue/stream', stream: true },
  ];
  const [site] = await SimulatedSite.start({ name: 'blocked', nodes: 1, settings: () => ({ destinations }) });
  const client = await connectTo(site, 0);
  const groups = ['/queue/group.long', '/queue/group.silent', '/queue/group.short'];
  for (const name of groups) {
    await complete(site, client, subscribeFrame(name) + sendFrames(name, 1, 'JMSXGroupID:g\n'));
    await site.until('the head of the group', () => messagesOf(client, name).length > 0);
    await complete(site, client, `NACK\nid:${messagesOf(client, name)[0]!['ack']}\n\n\0`);
  }
  const growing = ['/queue/group.long', '/queue/group.silent', '/queue/stream', '/queue/picky', '/queue/purged'];
  const sendToAll = (count: number): string =>
    growing.map((name) => sendFrames(name, count, 'JMSXGroupID:g\n')).join('');
  await complete(
    site,
    client,
    subscribeFrame('/queue/picky', "selector:a = 'b'\n") + sendFrames('/queue/picky', 1, tomorrow),
  );
  await complete(
    site,
    client,
    subscribeFrame('/queue/purged', oneAtATime) + sendFrames('/queue/purged', 2000, tomorrow),
  );
  await site.ask(0, 'DELETE /api/v1/queues/purged/messages');
  // These messages become due one after the other, while nothing else happens to their queue.
  const delays = Array.from({ length: 1500 }, (_, i) => `AMQ_SCHEDULED_DELAY:${1 + 200 * i}\n`);
  await complete(site, client, delays.map((delay) => sendFrames('/queue/ripening', 1, delay)).join(''));
  await complete(site, client, sendToAll(1000));
  const acknowledge = createAcknowledger(client, '/queue/purged');
  for (let step = 0; step < 140; step++) {
    client.say(sendToAll(2) + sendFrames('/queue/group.short', 1, 'JMSXGroupID:g\n'));
    acknowledge();
    await site.pass(stepMs);
  }
  const alarms = (await listAlarms(site, 0)).toSorted((one, other) => one.about!.localeCompare(other.about!));
  t.same(
    alarms.map(({ code, about }) => `${code} ${about}`),
    [
      'consumers-slow /queue/group.long',
      'no-consumer /queue/picky',
      'consumers-slow /queue/purged',
      'no-consumer /queue/ripening',
    ],
  );
  t.match(alarms[0]!.reason, /strictGroupOrder. More consumers do not help.*redelivery delay/);
});

t.test("the retained messages of the users' own topics have no series", async (t) => {
  const all = { read: ['*'], write: ['*'], admin: ['*'] };
  const settings = () => ({
    permissions: [
      { match: '>', ...all },
      { match: '/topic/user.{user}.>', read: ['*'] },
    ],
    destinations: [{ match: '/topic/>', retain: 1 }],
  });
  const [site] = await SimulatedSite.start({ name: 'customers', nodes: 1, settings });
  const frames = ['/topic/user.ann.news', '/topic/prices', '/queue/orders'].map((name) => sendFrames(name, 3));
  await complete(site, await connectTo(site, 0), frames.join(''));
  await site.pass(stepMs);
  const labels = String(await site.ask(0, 'GET /metrics')).match(/(?<=queue=")[^"]+/g);
  t.same([...new Set(labels)].sort(), ['/queue/orders', '/retained/prices']);
});
