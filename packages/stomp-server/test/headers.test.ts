// The headers of ActiveMQ, Artemis and RabbitMQ clients, and the requests that they cause.
import t from 'tap';
import { errorOf, SessionBench } from './session/support.ts';
import type { Request } from '@lockstep/core';
import type { Headers } from './session/support.ts';

type Subscribe = Extract<Request, { type: 'subscribe' }>;

/** The request that the SUBSCRIBE causes, or the message of its ERROR. */
function subscribed(headers: Headers): Subscribe | string | undefined {
  const bench = new SessionBench().client('CONNECT', { 'accept-version': '1.2', 'client-id': 'c' }).answer();
  bench.written();
  const requests = bench.client('SUBSCRIBE', { id: 's', ...headers }).requests();
  return requests.find((request) => request.type === 'subscribe') ?? errorOf(bench.written());
}

function optionsOf(headers: Headers): unknown {
  const request = subscribed(headers);
  return typeof request === 'object' ? request.options : request;
}

function attributesOf(headers: Headers): unknown {
  const request = subscribed({ destination: '/queue/a', ...headers });
  return typeof request === 'object' ? request.attributes : request;
}

const topic = { destination: '/topic/a' };

t.test('boolean headers accept any letter case, and other values are answered with an ERROR', async (t) => {
  for (const yes of ['true', 'True', 'TRUE', ' true ']) {
    t.match(optionsOf({ ...topic, durable: yes, 'auto-delete': 'False' }), { durableName: 'c.s.a' }, yes);
    t.match(optionsOf({ ...topic, 'activemq.noLocal': yes }), { noLocal: true });
    t.match(attributesOf({ 'activemq.exclusive': yes }), { exclusive: true });
  }
  for (const word of ['yes', 'constructor', '__proto__'])
    t.equal(optionsOf({ ...topic, durable: word }), `SUBSCRIBE: bad durable: ${word}`);
  t.equal(optionsOf({ ...topic, durable: '', 'auto-delete': '' }), null, 'an empty value counts as a missing header');
});

t.test('the headers of ActiveMQ, Artemis and RabbitMQ for durable subscriptions are accepted', async (t) => {
  t.match(optionsOf({ ...topic, persistent: 'true', 'auto-delete': 'false' }), { durableName: 'c.s.a' });
  for (const name of [
    'activemq.subscriptionName',
    'activemq.subcriptionName',
    'durable-subscription-name',
    'durable-subscriber-name',
  ]) {
    t.match(optionsOf({ ...topic, [name]: 'x' }), { durableName: 'c.x' }, name);
  }
});

t.test('an UNSUBSCRIBE with durable:true deletes a durable subscription by its id, as in RabbitMQ', async (t) => {
  const bench = SessionBench.connected('1.2');
  bench.client('SUBSCRIBE', { id: 's', ...topic, durable: 'true', 'auto-delete': 'false' }).requests();
  t.same(bench.client('UNSUBSCRIBE', { id: 's', durable: 'true' }).asked(), ['unsubscribe 1', 'endDurable _.s.a']);
});

t.test('an UNSUBSCRIBE from a queue deletes no durable subscription of the topic with that name', async (t) => {
  const bench = SessionBench.connected('1.2');
  bench.client('SUBSCRIBE', { id: 's', destination: '/queue/a' }).requests();
  t.same(bench.client('UNSUBSCRIBE', { id: 's', durable: 'true' }).asked(), ['unsubscribe 1']);
});

t.test("ActiveMQ's prefixed headers and destination options are accepted", async (t) => {
  t.match(optionsOf({ destination: '/queue/a', 'activemq.browser': 'true' }), { browser: true });
  t.match(attributesOf({ 'activemq.selector': 'a = 1' }), { selector: 'a = 1' });
  t.match(attributesOf({ 'activemq.redeliveryDelay': '5' }), { redeliveryDelayMs: 5 });
  const options = '?consumer.prefetchSize=1&consumer.priority=3&consumer.dispatchAsync=true';
  t.match(subscribed({ destination: `/queue/a${options}` }), {
    destination: '/queue/a',
    prefetchMessages: 1,
    attributes: { priority: 3 },
  });
  t.match(subscribed({ destination: `/queue/a${options}`, 'prefetch-count': '7' }), { prefetchMessages: 7 });
  t.match(
    subscribed({ destination: '/queue/what?' }),
    { destination: '/queue/what?' },
    'a question mark without options belongs to the name',
  );
});

t.test("Artemis' routing types select a topic or a queue for a destination without a prefix", async (t) => {
  t.match(subscribed({ destination: 'a', 'subscription-type': 'MULTICAST' }), { destination: '/topic/a' });
  t.match(subscribed({ destination: 'a,b', 'subscription-type': 'multicast' }), { destination: '/topic/a,/topic/b' });
  t.match(subscribed({ destination: 'a', 'subscription-type': 'ANYCAST' }), { destination: '/queue/a' });
  const sender = SessionBench.connected('1.2');
  for (const [type, destination] of [
    ['MULTICAST', '/topic/a'],
    ['ANYCAST', '/queue/a'],
  ] as const) {
    t.match(sender.client('SEND', { destination: 'a', 'destination-type': type }).requests(), [{ destination }]);
  }
  t.match(sender.client('SEND', { destination: 'a' }).requests(), [{ destination: '/queue/a' }]);
});

t.test('a space before a destination is ignored', async (t) => {
  t.match(subscribed({ destination: ' /queue/a' }), { destination: '/queue/a' });
  const bench = SessionBench.connected('1.2');
  const [own, , sent] = bench.client('SEND', { destination: ' /queue/a', 'reply-to': ' /temp-queue/r' }).requests();
  t.match(own, { type: 'registerOwner' });
  t.match(sent, { type: 'send', destination: '/queue/a' });
  if (sent?.type === 'send')
    t.match(Buffer.from(sent.message.headerBlock).toString(), /^reply-to:\/remote-temp-queue\//);
});

t.test('prefetch-count:0 removes the prefetch limit if the client acknowledges messages', async (t) => {
  const prefetch = (headers: Headers): unknown =>
    subscribed({ destination: '/queue/a', 'prefetch-count': '0', ...headers });
  t.match(prefetch({ ack: 'client' }), { prefetchMessages: 1_000_000 });
  t.match(prefetch({}), { prefetchMessages: 1000 });
});

t.test(
  'queue arguments of RabbitMQ that need no policy are applied, or ignored because they are not needed',
  async (t) => {
    for (const name of ['x-max-priority', 'x-expires', 'x-queue-mode', 'x-auth-token']) {
      t.equal(attributesOf({ [name]: '5' }), null, name);
    }
    t.match(attributesOf({ 'x-single-active-consumer': 'true' }), { exclusive: true });
    const [sent] = SessionBench.connected('1.2')
      .client('SEND', { destination: '/queue/a', 'x-message-ttl': '5' })
      .requests();
    t.match(sent, { message: { attributes: { ttlMs: 5 } } });
  },
);

t.test('a SUBSCRIBE can declare a queue exclusive or auto-delete, as in RabbitMQ', async (t) => {
  const declared = (headers: Headers): unknown => {
    const options = optionsOf({ destination: '/queue/a', ...headers });
    return typeof options === 'object' && options !== null && 'declares' in options ? options.declares : options;
  };
  t.same(declared({ exclusive: 'True', 'auto-delete': 'true' }), { isExclusive: true, isAutoDelete: true });
  t.same(declared({ exclusive: 'true' }), { isExclusive: true, isAutoDelete: false });
  t.same(declared({ 'auto-delete': 'true' }), { isExclusive: false, isAutoDelete: true });
  t.equal(declared({ exclusive: 'false', 'auto-delete': 'false' }), null);
  for (const destination of ['/queue/a,/queue/b', '/queue/a.*', '/queue/Consumer.a.VirtualTopic.b']) {
    t.match(
      declared({ destination, exclusive: 'true' }),
      `SUBSCRIBE: exclusive:true, but ${destination.split(',')[0]} is `,
    );
  }
  t.equal(declared({ destination: '/temp-queue/a', exclusive: 'true' }), null, 'a temporary queue is always exclusive');
  const asked = SessionBench.connected('1.2').client('SUBSCRIBE', {
    id: 's',
    destination: '/queue/a',
    exclusive: 'true',
  });
  t.same(
    asked.requests().map(({ type }) => type),
    ['registerOwner', 'subscribe'],
    'the owner is registered before the subscription',
  );
});

t.test('a SUBSCRIBE to a stream has a start, and a filter becomes a selector', async (t) => {
  t.match(optionsOf({ destination: '/queue/s', 'x-queue-type': 'stream' }), { start: 'next' });
  t.match(optionsOf({ ...topic, 'x-stream-offset': 'offset=7' }), { start: { offset: 7 } });
  t.match(attributesOf({ 'x-stream-filter': "a,b'" }), { selector: `"x-stream-filter-value" IN ('a', 'b''')` });
  t.match(attributesOf({ 'x-stream-offset': 'yesterday' }), 'bad x-stream-offset');
  t.match(attributesOf({ 'x-queue-type': 'stream', 'x-max-age': '7d' }), 'bad x-max-age');
  const durable = { ...topic, durable: 'true', 'auto-delete': 'false', 'x-stream-offset': 'first' };
  t.match(attributesOf(durable), 'x-stream-offset:first, but /topic/a is read by a durable subscription');
  t.equal(
    optionsOf({ ...topic, 'auto-delete': 'true', exclusive: 'true' }),
    null,
    'a topic subscription is always exclusive and auto-delete',
  );
});

t.test('a SEND declares a stream in any letter case', async (t) => {
  const bench = SessionBench.connected('1.2').client('SEND', { destination: '/queue/s', 'x-queue-type': 'Stream' });
  t.match(bench.requests(), [{ type: 'send', stream: { ageMs: 0 } }]);
});

t.test('an empty login or passcode counts as missing', async (t) => {
  const claims: unknown[] = [];
  let bench = new SessionBench();
  bench.onClaim = (claim) => claims.push(claim);
  bench.client('CONNECT', { 'accept-version': '1.2', login: '', passcode: '', host: 'h' });
  bench = new SessionBench();
  bench.onClaim = (claim) => claims.push(claim);
  bench.client('CONNECT', { 'accept-version': '1.2', login: '', passcode: 'x', host: 'h' });
  t.same(claims, [
    { login: undefined, passcode: undefined, host: 'h' },
    { login: undefined, passcode: 'x', host: 'h' },
  ]);
});
