import t from 'tap';

import { Net } from './sites.ts';
import type { Site } from './sites.ts';

const bodies = Array.from({ length: 60 }, (_, i) => `${i}`.padStart(2, '0'));

function depthAt(site: Site): number {
  return site.broker.status.describeQueue('/queue/q').depth;
}

t.test('a queue gets no more messages over a link than its limit admits, and the sender shows the refusal', (t) => {
  for (const whenFull of ['wait', 'reject'] as const) {
    const net = new Net('a', 'b');
    net.link('a', 'b', { statics: ['/queue/q'] });
    const [a, b] = [net.at('a'), net.at('b')];
    b.policies.set('/queue/q', { maxMessages: 5, whenFull });
    net.run();
    for (const body of bodies) a.publish('/queue/q', body);
    net.run();
    t.same([depthAt(a), depthAt(b)], [55, 5], whenFull);
    t.match(a.links!.refusals, [{ link: 'a-b', broker: 'b', destination: '/queue/q' }]);
    t.match(a.links!.remoteDemand('/queue/q'), [{ room: 0, refusedForMs: Number }]);
    b.subscribe('c', '/queue/q');
    net.run(60_000);
    t.same(
      b.given,
      bodies.map((body) => `c ${body}`),
      'nothing is lost, duplicated or overtaken',
    );
    t.same(a.links!.refusals, []);
    t.equal(a.links!.remoteDemand('/queue/q')[0]?.refusedForMs, null);
  }
  t.end();
});

t.test(
  'the credit for remote brokers respects the limit of a queue, so that none of their messages is refused',
  (t) => {
    const net = new Net('a', 'b');
    net.link('a', 'b');
    const [a, b] = [net.at('a'), net.at('b')];
    b.policies.set('/queue/q', { maxMessages: 5 });
    b.subscribe('hoarder', '/queue/q', 1000);
    net.run();
    for (const body of bodies) a.publish('/queue/q', body);
    net.run();
    t.same([depthAt(a), depthAt(b)], [55, 5]);
    b.end('hoarder');
    b.subscribe('c', '/queue/q', 1000);
    net.run(2000);
    t.equal(b.given.length, 65);
    t.equal(b.links!.details[0]!.taken, 60, 'each message was transferred once');
    t.end();
  },
);

t.test('a static link to a full queue follows the credit of the consumers there', (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b', { statics: ['/queue/q'] });
  const [a, b] = [net.at('a'), net.at('b')];
  b.policies.set('/queue/q', { maxMessages: 5 });
  b.subscribe('c', '/queue/q');
  net.run();
  for (let i = 0; i < 500; i++) a.publish('/queue/q', `${i}`);
  net.run(1500);
  t.equal(b.given.length, 500);
  t.ok(b.links!.details[0]!.taken < 700, 'only the first messages were refused');
  t.end();
});

t.test('the messages of a topic wait at their sender, in order, while a queue of the topic refuses them', (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b');
  const [a, b] = [net.at('a'), net.at('b')];
  const [queue, topic] = ['/queue/Consumer.A.VirtualTopic.t', '/topic/VirtualTopic.t'];
  b.policies.set(queue, { maxMessages: 5, whenFull: 'reject', rejectsTopics: true });
  b.subscribe('first', queue);
  net.run();
  b.end('first');
  net.run();
  for (const body of bodies) a.publish(topic, body);
  net.run();
  t.equal(b.broker.status.describeQueue(queue).depth, 5);
  t.match(a.links!.refusals, [{ broker: 'b', destination: topic }]);
  b.subscribe('c', queue);
  net.run(300_000);
  t.same(
    b.given,
    bodies.map((body) => `c ${body}`),
  );
  t.end();
});

t.test('a link fills a queue up to its limit of waiting messages, beside those that consumers hold', (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b');
  const [a, b] = [net.at('a'), net.at('b')];
  b.policies.set('/queue/q', { maxMessages: 5, whenFull: 'reject', countUnacknowledged: false });
  b.subscribe('hoarder', '/queue/q', 1000);
  net.run();
  for (const body of bodies) a.publish('/queue/q', body);
  net.run(2000);
  t.same([depthAt(a), b.given.length], [0, 60]);
  t.end();
});

t.test('the queue of a virtual topic is bound as soon as a link has filled it', (t) => {
  const net = new Net('a', 'b');
  const queue = '/queue/Consumer.A.VirtualTopic.t';
  net.link('a', 'b', { statics: [queue] });
  const [a, b] = [net.at('a'), net.at('b')];
  b.policies.set(queue, { collectVirtualTopic: true });
  net.run();
  a.publish(queue, '1');
  net.run();
  t.match(b.broker.status.describeQueue(queue), { depth: 1, topic: '/topic/VirtualTopic.t' });
  t.end();
});

t.test('the pause after a refusal does not grow while the queue of a topic accepts some messages', (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b');
  const [a, b] = [net.at('a'), net.at('b')];
  const [queue, topic] = ['/queue/Consumer.A.VirtualTopic.t', '/topic/VirtualTopic.t'];
  b.policies.set(queue, { maxMessages: 5, whenFull: 'reject', rejectsTopics: true });
  b.subscribe('c', queue);
  net.run();
  for (const body of bodies) a.publish(topic, body);
  // Twelve of the shortest pauses fit into this time.
  net.run(1000);
  t.same(
    b.given,
    bodies.map((body) => `c ${body}`),
  );
  t.end();
});

t.test('refused messages of a topic keep their order on a line that is slower than the pause', (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b', { inFlightMax: 20 });
  net.lines.set('a-b', { delayMs: 30, bytesPerSecond: 1500 });
  const [a, b] = [net.at('a'), net.at('b')];
  const [queue, topic] = ['/queue/Consumer.A.VirtualTopic.t', '/topic/VirtualTopic.t'];
  b.policies.set(queue, { maxMessages: 5, whenFull: 'reject', rejectsTopics: true });
  b.subscribe('hoarder', queue);
  net.run(2000);
  for (const body of bodies) a.publish(topic, body);
  while (a.links!.refusals.length === 0) net.run(10);
  b.end('hoarder');
  b.given = [];
  b.subscribe('c', queue);
  net.run(10_000);
  t.same(
    b.given,
    bodies.map((body) => `c ${body}`),
  );
  t.end();
});
