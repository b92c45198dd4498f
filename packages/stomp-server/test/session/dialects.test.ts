import { fullAccess, noAttributes, withTimestamp } from '@lockstep/core';
import t from 'tap';

import { errorOf, SessionBench } from './support.ts';
import type { MessageAttributes } from '@lockstep/core';
import type { Headers } from './support.ts';

const anycast = { 'subscription-type': 'ANYCAST' };
const multicast = { 'subscription-type': 'MULTICAST' };

function attributesAt(nowMs: number, headers: Headers): MessageAttributes {
  const bench = SessionBench.connected('1.2').client('SEND', { destination: 'a', ...headers });
  const [request] = bench.requests();
  return withTimestamp(request?.type === 'send' ? request.message.attributes : null, nowMs, Infinity) ?? noAttributes;
}

/** Returns a session whose user may use only these destinations. */
function permitted(...names: readonly string[]): SessionBench {
  const bench = new SessionBench();
  const isPermitted = (destination: string): boolean => destination.split(',').every((one) => names.includes(one));
  bench.access = {
    ...fullAccess,
    denies: (_action, destination) => (isPermitted(destination ?? '') ? null : { permission: 'read', destination }),
  };
  return bench.client('CONNECT', { 'accept-version': '1.2' });
}

function destinationOf(command: 'SEND' | 'SUBSCRIBE', headers: Headers, bench = SessionBench.connected('1.2')): string {
  const request = bench.client(command, { id: 's', ...headers }).requests()[0];
  return request !== undefined && 'destination' in request ? request.destination : (errorOf(bench.written()) ?? '');
}

t.test('a time of delivery becomes a delay when the broker accepts the message', async (t) => {
  const at = { AMQ_SCHEDULED_TIME: '5000' };
  t.same(attributesAt(1000, at).schedule, { delayMs: 4000, periodMs: 0, repeat: 0, cron: '' });
  t.equal(attributesAt(6000, at).schedule?.delayMs, 0, 'a time in the past');
  t.equal(attributesAt(1000, { ...at, AMQ_SCHEDULED_DELAY: '9' }).schedule?.delayMs, 4000);
  t.equal(attributesAt(1000, { AMQ_SCHEDULED_TIME: '-1' }).schedule, null);
  t.equal(attributesAt(1000, { ...at, expires: '7000' }).expiresAtMs, 7000, '`expires` is not postponed');
  t.equal(attributesAt(1000, { ...at, ttl: '500' }).expiresAtMs, 5500, '`ttl` begins at that time');
  t.match(destinationOf('SEND', { destination: 'a', ...at, AMQ_SCHEDULED_CRON: '* * * * *' }), /CRON together with/);
});

t.test('consumer-window-size limits the bytes, and 0 means one message', async (t) => {
  const windowOf = (headers: Headers): string | undefined =>
    SessionBench.connected('1.2')
      .client('SUBSCRIBE', { id: 's', destination: 'a', ack: 'client', ...headers })
      .asked()[0];
  t.equal(windowOf({ 'consumer-window-size': '0', 'prefetch-count': '5' }), 'subscribe 1 /queue/a 1 16777216');
  t.equal(windowOf({ 'consumer-window-size': '100' }), 'subscribe 1 /queue/a 1000000 100');
  t.equal(windowOf({ 'consumer-window-size': '100', 'prefetch-count': '5' }), 'subscribe 1 /queue/a 5 100');
  t.equal(windowOf({ 'consumer-window-size': '-1' }), 'subscribe 1 /queue/a 1000000 16777216');
  t.equal(windowOf({ 'consumer-window-size': '-2' }), 'endSession clean');
});

t.test('each SEND obeys its own routing type', async (t) => {
  const bench = SessionBench.connected('1.2');
  t.equal(destinationOf('SEND', { destination: 'a' }, bench), '/queue/a');
  t.equal(destinationOf('SEND', { destination: 'a', ...multicast }, bench), '/topic/a');
});

t.test("a request to Artemis' management address is refused, also after other messages to that name", async (t) => {
  const bench = SessionBench.connected('1.2');
  const destination = 'activemq.management';
  t.equal(destinationOf('SEND', { destination }, bench), '/queue/activemq.management');
  bench.client('SEND', { destination, _AMQ_ResourceName: 'queue.a' }).session.finishNow();
  t.match(errorOf(bench.written()), /management address is not supported/);
});

t.test('without a routing type, A::Q is an ordinary name', async (t) => {
  for (const command of ['SEND', 'SUBSCRIBE'] as const)
    t.equal(destinationOf(command, { destination: 'A::Q' }), '/queue/A::Q', command);
  t.equal(destinationOf('SEND', { destination: 'A::Q', ...anycast }), '/queue/A::Q');
});

t.test('only a subscription without a prefix is bare', async (t) => {
  const requestOf = (destination: string): unknown =>
    SessionBench.connected('1.2').client('SUBSCRIBE', { id: 's', destination }).requests()[0];
  t.match(requestOf('Q'), { destination: '/queue/Q', isBare: true });
  t.notMatch(requestOf('/queue/Q'), { isBare: true });
});

t.test('a SEND to A::Q with MULTICAST goes to the queue, unless subscribers need the topic', async (t) => {
  const bench = SessionBench.connected('1.2');
  const headers = { destination: 'A::Q', ...multicast };
  bench.needsLiteralName = () => true;
  t.equal(destinationOf('SEND', headers, bench), '/topic/A::Q');
  bench.needsLiteralName = () => false;
  t.equal(destinationOf('SEND', headers, bench), '/queue/A::Q');
  t.equal(destinationOf('SEND', headers, permitted('/topic/A::Q')), '/topic/A::Q');
  t.equal(destinationOf('SEND', { ...headers, destination: '/topic/A::Q' }), '/topic/A::Q');
});

t.test('a subscriber of A::Q with a routing type gets the messages of all names that its user may read', async (t) => {
  const destination = 'A::Q';
  t.equal(destinationOf('SUBSCRIBE', { destination, ...anycast }), '/queue/A::Q,/queue/A');
  t.equal(destinationOf('SUBSCRIBE', { destination, ...multicast }), '/topic/A::Q,/queue/A::Q');
  t.equal(destinationOf('SUBSCRIBE', { destination, ...anycast }, permitted('/queue/A::Q')), '/queue/A::Q');
  t.match(destinationOf('SUBSCRIBE', { destination, ...anycast }, permitted()), /no read permission/);
  const withoutTopic = permitted('/topic/A::Q', '/queue/A::Q');
  t.equal(destinationOf('SUBSCRIBE', { destination, ...multicast }, withoutTopic), '/topic/A::Q', 'nothing is bound');
});

t.test('a durable subscription to A::Q that exists keeps its subscriber', async (t) => {
  const bench = new SessionBench().client('CONNECT', { 'accept-version': '1.2', 'client-id': 'c' }).answer();
  bench.durableChange = () => 'none';
  // The bench's parser learns the version with the first frame after CONNECTED.
  bench.client('BEGIN', { transaction: 't' });
  bench.client('SUBSCRIBE', { id: 's', destination: 'A::Q', 'durable-subscription-name': 'd', ...multicast });
  t.match(bench.requests(), [{ destination: '/topic/A::Q', options: { durableName: 'c.d' } }]);
});

t.test('UNSUBSCRIBE with a destination as its id ends the subscriptions to it', async (t) => {
  const ended = (id: string): string[] => {
    const bench = SessionBench.connected('1.2');
    for (const [i, destination] of ['/queue/a', 'a', '/queue/7', '/temp-queue/r'].entries())
      bench.client('SUBSCRIBE', { id: i === 3 ? '/queue/7' : `s${i}`, destination });
    return bench.answer().client('UNSUBSCRIBE', { id }).asked().toSorted();
  };
  t.same(ended('/queue/a'), ['unsubscribe 1', 'unsubscribe 2']);
  t.same(ended('a'), ['unsubscribe 2']);
  t.same(ended('/temp-queue/r'), ['unsubscribe 4']);
  t.same(ended('/queue/7'), ['unsubscribe 4'], 'an id comes first');
  t.same(ended('7'), [], 'an unknown id is not a bare name');
  t.same(ended('/temp-queue/other'), []);
});
