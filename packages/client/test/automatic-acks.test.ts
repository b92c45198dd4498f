// A subscription with `ack: 'auto'` controls its flow with acknowledgements.
import t from 'tap';

import type { SubscribeOptions } from '../src/api/receiving.ts';
import { ClientBench, codeOf, FAILOVER, LOCKSTEP } from './support.ts';

const mebibyte = 'x'.repeat(1024 * 1024);
const upTo = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i + 1));

async function start(destination: string, options: SubscribeOptions = {}, connectedHeaders = LOCKSTEP) {
  const bench = new ClientBench();
  const broker = await bench.broker('one');
  broker.connectedHeaders = connectedHeaders;
  const client = await bench.connect(FAILOVER);
  const messages = await bench.run(() => client.subscribe(destination, { ack: 'auto', ...options }));
  const subscribe = broker.frames.at(-1)!;
  broker.forget();
  /** All messages arrive in one turn. */
  const deliver = async (ids: readonly string[], body = '', more = '', ackPrefix = 'ack-'): Promise<void> => {
    const head = `MESSAGE\nsubscription:${subscribe.header('id')}\ndestination:${destination}\n${more}`;
    broker.session.sayRaw(ids.map((id) => `${head}message-id:${id}\nack:${ackPrefix}${id}\n\n${body}\0`).join(''));
    await bench.pass(50);
  };
  const take = async (count: number): Promise<string[]> => {
    const ids: string[] = [];
    while (ids.length < count) ids.push((await bench.run(() => messages.next())).value!.id);
    await bench.pass(50);
    return ids;
  };
  const reconnect = async (): Promise<void> => {
    broker.forget();
    broker.session.refuse({ message: 'the node stops' });
    await bench.until(() => broker.said.includes(`SUBSCRIBE ${destination}`));
    await bench.pass(50);
  };
  return { bench, broker, client, messages, subscribe, deliver, take, reconnect };
}

t.test('the subscription has a window, in which messages do not time out', async (t) => {
  const headers = { 'ack-timeout': '5', selector: 'a = 1' };
  const names = ['ack', 'prefetch-count', ...Object.keys(headers), 'lockstep-auto-ack', 'max-deliveries'];
  for (const [connected, expected] of [
    [LOCKSTEP, ['client', '4000', undefined, 'a = 1', 'true', '0']],
    [{}, ['client', '1000', undefined, 'a = 1', undefined, undefined]],
  ] as const) {
    const { subscribe } = await start('/queue/a', { headers }, connected);
    t.strictSame(
      names.map((name) => subscribe.header(name)),
      expected,
    );
  }
});

for (const destination of ['/queue/a', '/topic/a']) {
  t.test(`a loop over ${destination} that stands still holds back its ACKs, and the client reads on`, async (t) => {
    const { broker, deliver, take } = await start(destination);
    for (const id of upTo(24)) await deliver([id], mebibyte);
    t.equal(broker.session.bufferedBytes, 0, 'the client has read all');
    t.equal(broker.said.at(-1), 'ACK ack-16');
    t.same(await take(2), ['1', '2']);
    t.equal(broker.said.at(-1), 'ACK ack-18');
    t.same(await take(22), upTo(24).slice(2));
    t.equal(broker.said.at(-1), 'ACK ack-24');
  });
}

t.test('one ACK covers the messages of a queue, and is written before the program sees them', async (t) => {
  const { bench, broker, messages, deliver } = await start('/queue/a');
  const events: string[] = [];
  bench.onWrite = (chunk) => events.push(Buffer.from(chunk).toString().split('\n', 2).join(' '));
  void messages.next().then(({ value }) => events.push(`seen ${value!.id}`));
  await deliver(upTo(5));
  t.same(events, ['ACK id:ack-5', 'seen 1']);
  t.equal(broker.frames[0]!.header('receipt'), undefined);
});

t.test('messages of a topic that come one by one share their ACK', async (t) => {
  const { bench, broker, deliver, take } = await start('/topic/a');
  for (const id of upTo(18)) await deliver([id]);
  t.same(await take(18), upTo(18));
  t.same(broker.said, ['ACK ack-16']);
  await bench.pass(1000);
  t.same(broker.said, ['ACK ack-16', 'ACK ack-18']);
});

t.test('in a window that the program has chosen, no ACK waits', async (t) => {
  const { broker, subscribe, deliver } = await start('/topic/a', { headers: { 'prefetch-count': '1' } });
  t.same([subscribe.header('prefetch-count'), subscribe.header('activemq.prefetchSize')], ['1', undefined]);
  await deliver(['1']);
  t.same(broker.said, ['ACK ack-1']);
});

t.test('a new connection keeps the buffer, and does not add another one', async (t) => {
  const { bench, messages, deliver, take, reconnect } = await start('/topic/a');
  await deliver(upTo(20), mebibyte);
  await reconnect();
  await deliver(['21', '22'], mebibyte);
  await reconnect();
  await deliver(['23']);
  t.same(await take(16), upTo(16));
  t.match((await bench.run(() => messages.next())).value, { id: '23', gap: true });
});

t.test('a reader continues behind its buffer', async (t) => {
  const { broker, deliver, reconnect } = await start('/queue/a', { from: 'first' });
  for (const id of upTo(20)) await deliver([id], mebibyte, `x-stream-offset:${id}\n`);
  await reconnect();
  t.equal(broker.frames.at(-1)!.header('x-stream-offset'), 'offset=17');
});

t.test('the program gets a message once that a timeout has delivered again while it waited', async (t) => {
  const { broker, deliver, take } = await start('/queue/a');
  await deliver(upTo(16), mebibyte);
  await deliver(['17', '18']);
  await deliver(['17', '18'], '', 'redelivered:true\n', 'again-');
  await deliver(['19'], '', '', 'again-');
  t.same(await take(19), upTo(19));
  t.equal(broker.said.at(-1), 'ACK again-19');
});

t.test('the program gets no message of a queue that arrives after the DISCONNECT', async (t) => {
  const { bench, broker, client, messages, deliver } = await start('/queue/a');
  const next = messages.next();
  broker.sendsReceipts = false;
  const closing = client.close();
  await bench.until(() => broker.said.includes('DISCONNECT'));
  await deliver(['1']);
  await bench.run(() => closing);
  t.same(await next, { done: true, value: undefined });
  t.same(broker.said, ['DISCONNECT']);
});

t.test('the program cannot settle a message again, and the end of a browse gets no ACK', async (t) => {
  const { bench, broker, client, messages, deliver } = await start('/queue/a');
  await deliver(['1']);
  const message = (await messages.next()).value!;
  t.equal(await bench.run(() => message.nack()), true);
  const transaction = client.begin();
  transaction.ack(message);
  t.equal(await bench.run(() => codeOf(transaction.commit())), 'fine');
  await deliver(['0'], '', 'browser:end\n');
  t.equal((await messages.next()).value!.id, '0');
  t.same(broker.said, ['ACK ack-1']);
});

t.test('at RabbitMQ each message gets its own ACK, because a cumulative one covers all subscriptions', async (t) => {
  const { broker, subscribe, deliver, take } = await start('/topic/a', {}, { server: 'RabbitMQ/3.10.8' });
  t.equal(subscribe.header('ack'), 'client-individual');
  await deliver(upTo(3));
  t.same(broker.said, ['ACK ack-1', 'ACK ack-2', 'ACK ack-3']);
  t.same(await take(3), upTo(3));
});
