import t from 'tap';

import { Net } from './sites.ts';

t.test('the id of a fetched message outlives the master', (t) => {
  const net = new Net('a', 'b');
  const [a, b] = [net.at('a'), net.at('b')];
  // The broker `a` acts as a bridge that fetches one message twice.
  net.tamper = (_, sent) => [
    sent.type === 'handOver' ? { ...sent, message: { ...sent.message, fetchedId: 'x' } } : sent,
  ];
  net.link('a', 'b');
  net.run();
  for (const body of ['first', 'again']) {
    b.subscribe('c', '/queue/q');
    a.publish('/queue/q', body);
    net.run(3000);
    b.replace();
  }
  t.same(b.given, ['c first']);
  t.equal(a.broker.status.describeQueue('/queue/q').depth, 0, 'both deliveries are confirmed');
  t.end();
});
