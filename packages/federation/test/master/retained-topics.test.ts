// Topics that retain messages get them from other brokers, too.
import t from 'tap';

import { Net } from './sites.ts';

const messageBytesMax = 1000;

function link(retained: number, isAnnounced: boolean): { net: Net; depth: () => number } {
  const net = new Net('a', 'b');
  net.at('b').featureLevel = 6;
  Object.assign(net.at('b').options, { messageBytesMax });
  net.at('b').replace();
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

/** Adds a reader at `b`. The result returns what it has got, with `!` before a message that follows a gap. */
function read(net: Net, destination: string, more: object = {}): () => string {
  const b = net.at('b');
  const options = { browser: false, noLocal: false, retroactive: false, durableName: null, start: 'first' };
  const window = { prefetchMessages: 1000, prefetchBytes: 1 << 24, attributes: null };
  b.ask({ type: 'subscribe', session: destination, subscription: 1, destination, ...window, options, ...more });
  net.run();
  return () =>
    b.given
      .flatMap((one, i) => (one.startsWith(destination) ? [(b.gaps.has(i) ? '!' : '') + one.split(' ')[1]] : []))
      .join(' ');
}

t.test('readers hear of a message for plain subscribers that a limit keeps out', async (t) => {
  const { net } = link(9, false);
  const [a, b] = [net.at('a'), net.at('b')];
  b.subscribe('c', '/topic/x.y');
  const got = read(net, '/topic/x.y');
  for (const body of ['1', 'x'.repeat(messageBytesMax), '3', '4']) a.publish('/topic/x.y', body, { persistence: 'no' });
  net.run();
  t.equal(got(), '1 !3 4');
});

t.test('a message that is too large is one gap in each stream of its topic, and is repeated slowly', async (t) => {
  const { net } = link(9, true);
  const [a, b] = [net.at('a'), net.at('b')];
  b.collectors = [{ queue: '/queue/s', topic: '/topic/x.y', selector: '' }];
  b.broker.master!.updateCollectors();
  const readers = [read(net, '/topic/x.y'), read(net, '/queue/s', { stream: { ageMs: 0, bytesMax: 0 } })];
  for (const body of ['1', 'x'.repeat(messageBytesMax), '3']) a.publish('/topic/x.y', body);
  net.run();
  const { applied } = b;
  a.publish('/topic/x.y', '4');
  net.run(1000);
  t.same(
    readers.map((got) => got()),
    ['1 !3 4', '1 !3 4'],
  );
  t.ok(b.applied - applied < 30, 'each repetition waits for a pause');
});
