// Topics that retain messages get them from other brokers, too.
import t from 'tap';

import { Net } from './sites.ts';

function link(retained: number, isAnnounced: boolean): { net: Net; depth: () => number } {
  const net = new Net('a', 'b');
  net.link('a', 'b');
  net.run();
  const b = net.at('b');
  b.policies.set('/topic/x.y', { retained });
  b.retainedTopics = isAnnounced ? ['/topic/x.>'] : [];
  b.broker.master!.updateCollectors();
  net.run();
  return { net, depth: () => b.broker.status.describeQueue('/retained/x.y').depth };
}

t.test('a broker where nobody has sent retains the messages of another, and trims them', async (t) => {
  const { net, depth } = link(3, true);
  net.at('a').publish('/topic/x.y', 'first', { persistence: 'no' });
  net.run();
  t.equal(depth(), 1);
  for (let i = 0; i < 50; i++) net.at('a').publish('/topic/x.y', String(i));
  net.run();
  t.equal(depth(), 3);
});

t.test('a message that a link brings for plain subscribers alone is retained, too', async (t) => {
  const { net, depth } = link(3, false);
  net.at('b').subscribe('c', '/topic/x.y');
  net.run();
  net.at('a').publish('/topic/x.y', '1', { persistence: 'no' });
  net.run();
  t.same([net.at('b').given, depth()], [['c 1'], 1]);
});
