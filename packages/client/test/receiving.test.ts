import t from 'tap';

import type { ClientSubscription, ReceivedMessage, StreamPlace } from '../src/api/receiving.ts';
import type { FailoverClient } from '../src/failover-client.ts';
import { ClientBench, codeOf, FAILOVER, LOCKSTEP } from './support.ts';
import type { ScriptedBroker } from './support.ts';

async function next(bench: ClientBench, messages: ClientSubscription): Promise<ReceivedMessage> {
  const { value } = await bench.run(() => messages.next());
  if (value === undefined) throw new Error('the subscription has ended');
  return value;
}

/** The id of the newest subscription. */
function idAt(broker: ScriptedBroker): string {
  return broker.frames.findLast(({ command }) => command === 'SUBSCRIBE')!.header('id')!;
}

async function subscribed(
  ...options: Parameters<FailoverClient['subscribe']>
): Promise<{ bench: ClientBench; one: ScriptedBroker; client: FailoverClient; messages: ClientSubscription }> {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  const client = await bench.connect(FAILOVER);
  return { bench, one, client, messages: await bench.run(() => client.subscribe(...options)) };
}

t.test('a subscription returns messages one by one, and the program acknowledges them', async (t) => {
  const { bench, one, messages } = await subscribed('/queue/a', { headers: { selector: "kind = 'x'" } });
  const expected = { ack: 'client-individual', 'prefetch-count': '100', 'activemq.prefetchSize': '100' };
  t.match(Object.fromEntries(one.frames[1]!.headers()), { ...expected, selector: "kind = 'x'" });
  one.session.deliver(idAt(one), '1', '{"n":1}', { kind: 'x', redelivered: 'true' });
  one.session.deliver(idAt(one), '2');
  const first = await next(bench, messages);
  t.same([first.id, first.destination, first.json(), first.redelivered], ['1', '/queue/a', { n: 1 }, true]);
  t.equal(first.headers.get('kind'), 'x');
  const second = await next(bench, messages);
  t.same([second.text(), second.redelivered], ['2', false]);
  t.same(await bench.run(() => Promise.all([first.ack(), second.nack({ requeue: false })])), [true, true]);
  t.equal(await bench.run(() => second.ack()), true, 'only the first acknowledgement counts');
  t.same(one.said.slice(2), ['ACK ack-1', 'NACK ack-2']);
  t.equal(one.frames[3]!.header('requeue'), 'false');
});

t.test('the first of repeated headers counts', async (t) => {
  const { bench, one, messages } = await subscribed('/queue/a');
  const block = `MESSAGE\nsubscription:${idAt(one)}\nmessage-id:1\nk:first\nk:second\n\n\0`;
  one.session.sayRaw(block);
  t.equal((await next(bench, messages)).headers.get('k'), 'first');
});

t.test('leaving the message loop unsubscribes', async (t) => {
  const { bench, one, messages } = await subscribed('/queue/a');
  for (const id of ['1', '2', '3']) one.session.deliver(idAt(one), id);
  const seen: string[] = [];
  await bench.run(async () => {
    for await (const message of messages) {
      seen.push(message.id);
      await message.ack();
      if (message.id === '2') break;
    }
  });
  t.same(seen, ['1', '2']);
  t.same(one.said.slice(2), ['ACK ack-1', 'ACK ack-2', 'UNSUBSCRIBE']);
  t.same(await messages.next(), { done: true, value: undefined });
});

t.test('an abort signal ends the message loop without an error', async (t) => {
  const controller = new AbortController();
  const { bench, one, client, messages } = await subscribed('/queue/a', { signal: controller.signal });
  const loop = bench.run(async () => {
    for await (const message of messages) t.fail(message.id);
  });
  controller.abort();
  await loop;
  await bench.until(() => one.said.at(-1) === 'UNSUBSCRIBE');
  t.equal(await codeOf(client.subscribe('/queue/a', { signal: controller.signal })), 'aborted');
});

t.test('a subscription that is aborted before its receipt is unsubscribed at the broker', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  const client = await bench.connect(FAILOVER);
  one.sendsReceipts = false;
  const controller = new AbortController();
  const subscribing = client.subscribe('/queue/a', { signal: controller.signal });
  await bench.until(() => one.said.length === 2);
  controller.abort();
  const messages = await subscribing;
  t.same(await messages.next(), { done: true, value: undefined });
  one.sendsReceipts = true;
  one.session.say('RECEIPT', { 'receipt-id': one.frames[1]!.header('receipt')! });
  await bench.until(() => one.said.length > 2);
  t.same(one.said.slice(1), ['SUBSCRIBE /queue/a', 'UNSUBSCRIBE']);
});

t.test('a subscription that is aborted without a connection returns at once', async (t) => {
  const bench = new ClientBench();
  await bench.broker('one');
  const client = await bench.connect(FAILOVER);
  bench.world.host('one').kill();
  await bench.until(() => !client.isConnected);
  const controller = new AbortController();
  const subscribing = client.subscribe('/queue/a', { signal: controller.signal });
  await bench.pass(1000);
  controller.abort();
  const messages = await subscribing;
  t.same(await messages.next(), { done: true, value: undefined });
  await client.close();
});

t.test('after a failover, the message loop drops its unread messages, since the broker redelivers them', async (t) => {
  const { bench, one, messages } = await subscribed('/queue/a');
  const two = await bench.broker('two');
  for (const id of ['1', '2', '3']) one.session.deliver(idAt(one), id);
  const first = await next(bench, messages);
  bench.world.host('one').kill();
  await bench.until(() => two.said.includes('SUBSCRIBE /queue/a'));
  t.equal(idAt(two), idAt(one));
  t.equal(await bench.run(() => first.ack()), false, 'the message will be redelivered');
  two.session.deliver(idAt(two), '1', '', { redelivered: 'true' });
  const again = await next(bench, messages);
  t.same([again.id, again.redelivered], ['1', true]);
  t.equal(await bench.run(() => again.ack()), true);
});

t.test('after a failover, a subscription with ack mode auto keeps the messages that it has received', async (t) => {
  const { bench, one, messages } = await subscribed('/queue/a', { ack: 'auto' });
  const two = await bench.broker('two');
  for (const id of ['1', '2']) one.session.deliver(idAt(one), id);
  await next(bench, messages);
  await bench.until(() => one.said.includes('ACK ack-2'));
  bench.world.host('one').kill();
  await bench.until(() => two.said.includes('SUBSCRIBE /queue/a'));
  t.equal((await next(bench, messages)).id, '2');
});

t.test('an acknowledgement without a receipt resolves to false after a failover', async (t) => {
  const { bench, one, messages } = await subscribed('/queue/a');
  await bench.broker('two');
  one.session.deliver(idAt(one), '1');
  const message = await next(bench, messages);
  one.sendsReceipts = false;
  const acknowledged = message.ack();
  await bench.until(() => one.said.includes('ACK ack-1'));
  bench.world.host('one').kill();
  t.equal(await bench.run(() => acknowledged), false);
});

t.test('the message loop throws if the next broker refuses the subscription', async (t) => {
  const { bench, messages } = await subscribed('/queue/a');
  const two = await bench.broker('two');
  two.onFrame = (frame, session) => {
    // Like RabbitMQ, the ERROR does not name the frame.
    if (frame.command === 'SUBSCRIBE') session.refuse({ message: 'access refused' });
    return frame.command === 'SUBSCRIBE';
  };
  bench.world.host('one').kill();
  await bench.run(() => t.rejects(messages.next(), { code: 'refused', message: 'access refused' }));
  t.same(await messages.next(), { done: true, value: undefined });
});

t.test('the message loop throws if the client gives up, and ends if the program closes the client', async (t) => {
  const bench = new ClientBench();
  await bench.broker('one');
  const lost = await bench.connect('tcp://one:61613');
  const messages = await bench.run(() => lost.subscribe('/queue/a'));
  const closed = await bench.connect('tcp://one:61613');
  const others = await bench.run(() => closed.subscribe('/queue/a'));
  const end = others.next();
  await bench.run(() => closed.close());
  t.same(await end, { done: true, value: undefined });
  bench.world.host('one').kill();
  await bench.run(() => t.rejects(messages.next(), { code: 'lost' }));
});

t.test('closing the client ends its message loops at once, even with unread messages', async (t) => {
  const { bench, one, client, messages } = await subscribed('/queue/a');
  for (const id of ['1', '2', '3']) one.session.deliver(idAt(one), id);
  t.equal((await next(bench, messages)).id, '1');
  await bench.run(() => client.close());
  t.same(await messages.next(), { done: true, value: undefined });
});

t.test('a reader resumes with the origin of its offset, and takes a new one only with a new offset', async (t) => {
  const bench = new ClientBench();
  const broker = await bench.broker('one');
  let receipt: Readonly<Record<string, string>> = { 'x-stream-offset': '48', 'x-stream-origin': 'old' };
  broker.onFrame = (frame, session) => {
    if (frame.command === 'SUBSCRIBE') session.say('RECEIPT', { 'receipt-id': frame.header('receipt')!, ...receipt });
    return frame.command === 'SUBSCRIBE';
  };
  const client = await bench.connect(FAILOVER);
  const messages = await bench.run(() => client.subscribe('/queue/a', { from: 'next' }));
  const resume = async (): Promise<unknown> => {
    broker.forget();
    broker.session.refuse({ message: 'the node stops' });
    await bench.until(() => broker.said.includes('SUBSCRIBE /queue/a'));
    await bench.pass(100);
    return ['x-stream-offset', 'x-stream-origin'].map((name) => broker.frames.at(-1)!.header(name));
  };
  receipt = { 'x-stream-offset': '5', 'x-stream-origin': 'new', gap: 'true' };
  t.same(await resume(), ['offset=48', 'old']);
  t.same(await resume(), ['offset=48', 'old'], 'the program has not seen the gap yet');
  broker.session.deliver(idAt(broker), '5', 'first', { 'x-stream-offset': '5', gap: 'true' });
  const message = await next(bench, messages);
  receipt = { 'x-stream-offset': '6', 'x-stream-origin': 'third' };
  t.same(await resume(), ['offset=6', 'new']);

  const from = JSON.parse(JSON.stringify(message.resumeFrom)) as StreamPlace;
  await bench.run(() => client.subscribe('/queue/a', { from }));
  const headers = ['x-stream-offset', 'x-stream-origin'].map((name) => broker.frames.at(-1)!.header(name));
  t.same(headers, ['offset=6', 'new'], 'a later reader names the broker that has sent the message');
});

t.test(
  'the first message of a topic after a lost connection has a gap, unless its subscription is durable',
  async (t) => {
    for (const [destination, headers, expected] of [
      ['/topic/a', {}, [false, true, false, true]],
      ['/exchange/chat/a', {}, [false, true, false, true]],
      ['/topic/a', { 'activemq.subscriptionName': 'kept' }, [false, false, false, true]],
      ['/queue/a', {}, [false, false, false, false]],
    ] as const) {
      const { bench, one, messages } = await subscribed(destination, { headers });
      const gaps: boolean[] = [];
      const take = async (more = {}): Promise<void> => {
        one.session.deliver(idAt(one), `${gaps.length}`, '', { destination, ...more });
        gaps.push((await next(bench, messages)).gap);
      };
      await take();
      one.connectedHeaders = LOCKSTEP;
      one.forget();
      one.session.refuse({ message: 'it does not keep up', code: 'subscription-lost' });
      await bench.until(() => one.said.includes(`SUBSCRIBE ${destination}`));
      await take();
      await take();
      await take({ gap: 'true' });
      t.same(gaps, expected, `${destination} ${JSON.stringify(headers)}`);
    }
  },
);
