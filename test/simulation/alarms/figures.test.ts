import type { QueueStatus } from '@lockstep/core';
import t from 'tap';

import { groupOf, operator } from '../laws/run.ts';
import { SimulatedSite } from './simulated-site.ts';
import { complete, connectTo, createAcknowledger, listAlarms, messagesOf, sendFrames, subscribeFrame } from './site.ts';

const oneAtATime = 'ack:client-individual\nprefetch-count:1\n';

async function readQueue(site: SimulatedSite, node: number, name: string): Promise<QueueStatus> {
  return (await site.ask(node, `GET /api/v1/queues/${name}`)) as QueueStatus;
}

t.test('every node reports the age of the oldest message, and the readers of a stream', async (t) => {
  const settings = () => ({ destinations: [{ match: '/queue/log', stream: true }] });
  const [site] = await SimulatedSite.start({ name: 'figures', nodes: 3, settings });
  const [one, other] = [await connectTo(site, 0), await connectTo(site, 1)];
  const ageSeconds = async (): Promise<number> => (await readQueue(site, 2, 'orders')).oldestAgeMs! / 1000;
  await complete(site, one, sendFrames('/queue/orders') + subscribeFrame('/queue/orders', oneAtATime));
  await site.pass(20_000);
  await complete(site, one, sendFrames('/queue/orders'));
  await site.pass(10_000);
  t.equal(Math.floor((await ageSeconds()) / 2), 15, 'an unacknowledged message counts');
  createAcknowledger(one, '/queue/orders')();
  await site.pass(100);
  t.equal(Math.floor((await ageSeconds()) / 2), 5);

  await complete(site, one, subscribeFrame('/queue/log', ''));
  await complete(site, other, subscribeFrame('/queue/log', oneAtATime) + sendFrames('/queue/log', 5));
  await site.pass(100);
  t.match((await readQueue(site, 2, 'log')).stream, { readers: 2, lag: 4 });
  const { items } = (await site.ask(2, 'GET /api/v1/queues?sort=-growth&limit=5')) as { items: readonly QueueStatus[] };
  t.match(items.find(({ name }) => name === '/queue/log')?.stream, { readers: 2, lag: 4 });
  const metrics = String(await site.ask(1, 'GET /metrics'));
  t.match(metrics, /^lockstep_queue_readers\{queue="\/queue\/log"\} 1\n/m);
  t.match(metrics, /^lockstep_queue_lag_messages\{queue="\/queue\/log"\} 4\n/m);
  t.match(metrics.match(/^lockstep_queue_oldest_age_seconds.*/gm), { length: 1, 0: /"\/queue\/orders"\} 1\d\./ });

  const { broker } = site.broker.nodes[2]!;
  const { ageMs } = broker.status.oldestOf('/queue/orders')!;
  const chunks = Array.from(broker.replica.snapshot(), (chunk) => chunk.slice());
  const restore = broker.restore(() => {});
  for (const chunk of chunks) restore.write(chunk);
  restore.finish([]);
  t.equal(broker.status.oldestOf('/queue/orders')?.ageMs, ageMs, 'a snapshot keeps the age');
});

t.test('`ackTimeout` of a policy takes messages from consumers that hang', async (t) => {
  const settings = () => ({
    destinations: [
      { match: '/queue/>', ackTimeout: '5s' },
      { match: '/topic/t', ackTimeout: '5s' },
    ],
  });
  const [site] = await SimulatedSite.start({ name: 'timeout', nodes: 1, settings });
  const [client, deaf] = [await connectTo(site, 0), await connectTo(site, 0)];
  await complete(site, deaf, subscribeFrame('/queue/auto', ''));
  deaf.stopReading();
  const held = 'ack:client-individual\n';
  const subscriptions = {
    '/queue/plain': subscribeFrame('/queue/plain'),
    '/queue/part.1': subscribeFrame('/queue/part.*'),
    '/queue/longer': subscribeFrame('/queue/longer', `${held}ack-timeout:60000\n`),
    '/queue/shorter': subscribeFrame('/queue/shorter', `${held}ack-timeout:2000\n`),
    '/topic/t': subscribeFrame('/topic/t', `${held}activemq.subscriptionName:s\n`),
  };
  const names = Object.keys(subscriptions);
  // Each subscription has a connection of its own. On a shared connection, the time of a message would wait for the
  // older messages of the other subscriptions.
  const workers = new Map<string, typeof client>();
  for (const [name, frame] of Object.entries(subscriptions)) {
    const worker = await connectTo(site, 0, `client-id:worker-${workers.size}\n`);
    await complete(site, worker, frame);
    workers.set(name, worker);
  }
  await complete(
    site,
    client,
    names.map((name) => sendFrames(name)).join('') + sendFrames('/queue/auto', 8, '', 500_000),
  );
  await complete(site, client, subscribeFrame('/queue/auto', ''));
  await site.pass(7000);
  t.same(
    names.map((name) => messagesOf(workers.get(name)!, name).length),
    [2, 2, 2, 4, 2],
  );
  t.ok((await readQueue(site, 0, 'auto')).unsettled > 0);
  t.equal(messagesOf(client, '/queue/auto').length, 0, 'a consumer with ack:auto keeps its messages');
});

for (const hasHosts of [true, false]) {
  t.test(
    `alarms and metrics name only what their reader may see, ${hasHosts ? 'with' : 'without'} virtual hosts`,
    async (t) => {
      const [host, anns] = [hasHosts ? 'shop' : '/', [groupOf('ann')]];
      const settings = () => ({
        ...(hasHosts && { virtualHosts: [{ name: 'shop', groups: [groupOf(operator)] }] }),
        permissions: [
          { match: '/queue/mine', read: anns, write: anns },
          { host: '*', match: '>', read: [groupOf(operator)], write: [groupOf(operator)], admin: [groupOf(operator)] },
        ],
        destinations: [{ host: '*', match: '>', alarmAfter: '1s' }],
      });
      const file = { journal: { segmentBytes: '64KiB', softLimitBytes: '1MiB', hardLimitBytes: '2MiB' } };
      const [site] = await SimulatedSite.start({ name: 'rights', nodes: 1, file, settings });
      await complete(site, await connectTo(site, 0, '', 'ann'), sendFrames('/queue/mine'));
      const producer = await connectTo(site, 0, `host:${host}\n`);
      await complete(site, producer, sendFrames('/queue/secret', 2, '', 800_000));
      t.match(await complete(site, producer, sendFrames('/queue/secret', 1, '', 800_000)), /try again later$/);
      t.match(producer.frames.at(-1)!.headers['body'], /\nThe broker accepts it when .* made room/);
      await site.pass(25_000);

      const all = await listAlarms(site, 0);
      t.same(all.map(({ code }) => code).sort(), ['no-consumer', 'no-consumer', 'store-full'], 'none says "slowed"');
      t.match(all.find(({ code }) => code === 'store-full')?.queues, [
        { name: /secret$/, messages: 2 },
        { name: '/queue/mine' },
      ]);
      const metrics = String(await site.ask(0, 'GET /metrics'));
      t.match(
        metrics,
        /^lockstep_journal_live_bytes 1600\d{3}\n[^]*^lockstep_journal_limit_bytes\{limit="hard"\} 2097152$/m,
      );
      t.match(
        metrics,
        /^lockstep_destination_alarms\{destination="\/queue\/secret",(host="shop",)?code="no-consumer"\} 1$/m,
      );

      const visible = await listAlarms(site, 0, 'ann');
      t.same(
        visible.map(({ about }) => about),
        hasHosts ? ['/queue/mine'] : [null, '/queue/mine'],
      );
      t.notMatch(JSON.stringify(visible), /secret|shop/);
      if (hasHosts) {
        const own = String(await site.ask(0, 'GET /metrics', 'ann'));
        t.match(own, 'lockstep_destination_alarms{destination="/queue/mine",code="no-consumer"} 1');
        t.notMatch(own, /secret|shop|journal/);
      }

      await site.ask(0, `DELETE /api/v1/queues/secret/messages?host=${host}`);
      await site.pass(12_000);
      t.same(
        (await listAlarms(site, 0)).map(({ about }) => about),
        ['/queue/mine'],
        'the alarms end with their cause',
      );
    },
  );
}

t.test('the metrics tell the retention of a stream from a loss, and the log reports only the loss', async (t) => {
  const destinations = [
    { match: '/queue/states', stream: true, retainFor: '1s' },
    { match: '/remote-temp-queue/>', maxMessages: 2, whenFull: 'drop-oldest' },
  ];
  const [site] = await SimulatedSite.start({ name: 'retention', nodes: 1, settings: () => ({ destinations }) });
  const client = await connectTo(site, 0);
  await complete(site, client, subscribeFrame('/temp-queue/r', oneAtATime));
  await complete(site, client, sendFrames('/queue/states', 3) + sendFrames('/temp-queue/r', 5));
  await site.pass(15_000);
  const metrics = String(await site.ask(0, 'GET /metrics'));
  t.match(metrics, 'lockstep_queue_left_total{queue="/queue/states",reason="expired"} 3');
  t.same(metrics.match(/^lockstep_queue_stream.*/gm), ['lockstep_queue_stream{queue="/queue/states"} 1']);
  t.match(metrics, /^lockstep_queue_messages\{queue="\/remote-temp-queue/m);
  t.match(metrics, /^lockstep_queue_left_total\{queue="\/remote-temp-queue.*displaced/m);
  t.match(
    site.warnings.filter((text) => text.includes('was destroyed')),
    { length: 1, 0: /remote-temp-queue/ },
  );
});

t.test('a warning lasts while duplicate ids are pushed out within 30 s, and its advice suffices', async (t) => {
  /** Sends 20 ids a second for that time. Returns the warning at its end, and half a minute later. */
  const send = async (duplicates: object, seconds: number) => {
    const [site] = await SimulatedSite.start({ name: 'duplicates', nodes: 1, file: { duplicates } });
    const client = await connectTo(site, 0);
    for (let i = 0; i < 20 * seconds; i++) {
      client.say(sendFrames('/queue/a', 1, `duplicate-id:${i}\n`));
      await site.pass(50);
    }
    const find = async () => (await listAlarms(site, 0)).find(({ code }) => code === 'duplicate-window');
    const during = await find();
    await site.pass(32_000);
    return [during, await find()];
  };
  const [alarm, later] = await send({ ids: 210 }, 14);
  t.match(alarm, { severity: 'warning', about: null, reason: /only 10 s/, remedy: /ids to 760 .* about 5\d.* KiB/ });
  t.equal(later, undefined);
  t.same(await send({ ids: 760 }, 42), [undefined, undefined]);
  t.same(await send({ ids: 210, age: '5s' }, 14), [undefined, undefined], 'ids that end by their age raise none');
});
