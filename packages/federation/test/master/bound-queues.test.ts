// Queues that are bound to topics ask other brokers for these topics.
import t from 'tap';

import { Net } from './sites.ts';

t.test('a collecting queue gets the topics of another broker once, even if both brokers have the policy', (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b');
  const [a, b] = [net.at('a'), net.at('b')];
  b.subscribe('c', '/queue/q');
  net.run();
  for (const site of [a, b]) {
    site.collectors = ['/topic/x.>', '/topic/x.y'].map((topic) => ({ queue: '/queue/q', topic, selector: '' }));
    site.broker.master!.handlePolicyChange();
  }
  net.run();
  a.publish('/topic/x.y', '1');
  a.publish('/topic/x.z', '2');
  net.run();
  t.same(b.given, ['c 1', 'c 2']);
  t.equal(a.broker.status.describeQueue('/queue/q').depth, 2);
  t.end();
});

t.test('a durable subscription to several topics gets each of them from another broker', (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b');
  const [a, b] = [net.at('a'), net.at('b')];
  const options = { browser: false, noLocal: false, retroactive: false, durableName: 'n' };
  const window = { prefetchMessages: 10, prefetchBytes: 1 << 20, attributes: null };
  b.ask({ type: 'subscribe', session: 'c', subscription: 1, destination: '/topic/x,/topic/y', ...window, options });
  net.run();
  a.publish('/topic/x', '1');
  net.run();
  b.changeMaster(false);
  net.run(5000);
  a.publish('/topic/y', '2');
  net.run();
  t.same(b.given, ['c 1', 'c 2']);
  t.end();
});

t.test('the queues of a topic store its non-persistent messages from other brokers, too', async (t) => {
  const net = new Net('a', 'b', 'c');
  net.link('a', 'b');
  net.link('b', 'c');
  const [a, b, c] = [net.at('a'), net.at('b'), net.at('c')];
  c.collectors = [{ queue: '/queue/audit', topic: '/topic/t.>', selector: '' }];
  c.broker.master!.handlePolicyChange();
  c.subscribe('collected', '/queue/audit');
  b.subscribeDurably('durable', '/topic/t.1', 'd');
  b.subscribe('plain', '/topic/t.>');
  net.run();
  a.publish('/topic/t.1', '1', { persistence: 'no' });
  a.publish('/topic/t.2', '2', { persistence: 'no' });
  net.run();
  t.same(b.given.toSorted(), ['durable 1', 'plain 1', 'plain 2']);
  t.same(c.given, ['collected 1', 'collected 2']);
});
