// Frames that become several requests, are repeated, or wait, on a connection with `on-refusal:continue`.
import t from 'tap';

import { Site } from './site.ts';

const [full, waiting] = ['/queue/full', '/queue/waiting'];
const policies = [
  { match: full, maxMessages: 2, whenFull: 'reject' },
  { match: waiting, maxMessages: 1, whenFull: 'wait' },
  { match: '/queue/held.>', maxMessages: 3, whenFull: 'wait' },
  { match: '/queue/collector', maxMessages: 2, whenFull: 'reject-publish', topics: ['/topic/full'] },
];
const transaction = 't';
const site = await Site.start(3, policies, { limits: { transactionAge: '2s' } });

await t.test('a repeated transaction is confirmed, although its first copy has filled the queue', async (t) => {
  const client = await site.connect('continue');
  const commit = (destination: string, ...ids: string[]): Promise<string> => {
    client.peer.send('BEGIN', { transaction });
    for (const id of ids) client.peer.send('SEND', { transaction, destination, 'duplicate-id': id }, id);
    return client.ask('COMMIT', { transaction });
  };
  for (const destination of [full, '/topic/full']) {
    t.same([await commit(destination, 'a', 'b'), await commit(destination, 'a', 'b')], ['ok', 'ok'], destination);
    t.equal(await commit(destination, 'a', 'c'), 'temporary', 'a new message needs room');
  }
  for (const queue of [full, '/queue/collector']) t.same(await site.bodiesIn(queue), ['a', 'b']);
});

await t.test('a transaction whose declaration of a stream is refused is not committed', async (t) => {
  const client = await site.connect('continue');
  const stream = { destination: '/queue/log', 'x-queue-type': 'stream' };
  await client.ask('SEND', { ...stream, 'x-max-age': '1h' }, 'first');
  client.write('BEGIN', { transaction });
  client.write('SEND', { ...stream, transaction, 'x-max-age': '2h' }, 'second');
  client.write('SEND', { destination: '/queue/results', transaction }, 'result');
  t.equal(await client.ask('COMMIT', { transaction }), 'permanent');
  t.same(await site.bodiesIn('/queue/results'), []);
  t.equal(await client.ask('SEND', stream), 'ok', 'the connection stays open');
});

await t.test('a transaction whose COMMIT waits for room is not idle', async (t) => {
  const client = await site.connect('continue');
  await client.ask('SEND', { destination: waiting });
  client.write('BEGIN', { transaction });
  client.write('SEND', { transaction, destination: waiting });
  const commit = client.write('COMMIT', { transaction });
  await site.pass(5000);
  await (await site.connect('close')).ask('SUBSCRIBE', { id: 's', destination: waiting });
  t.equal(await client.outcomeOf(commit), 'ok');
});

await t.test('messages that wait behind a SUBSCRIBE count towards the limit of their queue', async (t) => {
  const subscriptions = {
    durable: { destination: '/topic/news', durable: 'true', 'auto-delete': 'false' },
    browser: { destination: '/queue/browsed', browser: 'true' },
    stream: { destination: '/queue/events', 'x-queue-type': 'stream' },
  };
  for (const [name, subscription] of Object.entries(subscriptions))
    for (const inTransactions of [false, true]) {
      const [client, destination] = [await site.connect('continue'), `/queue/held.${name}.${inTransactions}`];
      const subscribed = client.write('SUBSCRIBE', { id: 's', ...subscription });
      const receipts = Array.from({ length: 9 }, (_, i) => {
        if (!inTransactions) return client.write('SEND', { destination });
        client.peer.send('BEGIN', { transaction: String(i) });
        client.peer.send('SEND', { transaction: String(i), destination });
        return client.write('COMMIT', { transaction: String(i) });
      });
      t.equal(await client.outcomeOf(subscribed), 'ok');
      await site.pass(500);
      t.equal((await site.browse(destination)).length, 3, destination);
      await (await site.connect('close')).ask('SUBSCRIBE', { id: 's', destination });
      t.same(await client.outcomesOf(receipts), Array(9).fill('ok'), 'the others follow when there is room');
      await client.ask('DISCONNECT', {});
    }
});

await t.test('with ack:client, the next ACK does not take a message whose settlement was refused', async (t) => {
  const refusals = [{ destination: '/queue/forbidden' }, { destination: full }, null];
  for (const [i, result] of refusals.entries()) {
    const [client, destination] = [await site.connect('continue'), `/queue/cumulative.${i}`];
    for (const body of ['refused', 'next']) await client.ask('SEND', { destination }, body);
    await client.ask('SUBSCRIBE', { id: 's', destination, ack: 'client' });
    const [id, next] = [(await client.message(0)).headers['ack']!, (await client.message(1)).headers['ack']!];
    if (result === null) await client.ask('NACK', { id, action: 'unknown' });
    else {
      client.write('BEGIN', { transaction });
      client.write('SEND', { transaction, ...result });
      client.write('ACK', { transaction, id });
      await client.ask('COMMIT', { transaction });
    }
    await client.ask('ACK', { id: next });
    t.same(await site.bodiesIn(destination), ['refused', 'next'], result?.destination ?? 'NACK');
  }
});
