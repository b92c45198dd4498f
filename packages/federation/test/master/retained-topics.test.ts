// Topics that retain messages get them from other brokers, too.
import t from 'tap';

import type { BrokerLink } from '../../src/broker-links.ts';
import { Net } from './sites.ts';

const messageBytesMax = 1000;

function link(
  retained: number,
  isAnnounced: boolean,
  options: Partial<BrokerLink> = {},
): { net: Net; depth: () => number } {
  const net = new Net('a', 'b');
  Object.assign(net.at('b').options, { messageBytesMax });
  net.at('b').replace();
  net.link('a', 'b', options);
  net.run();
  const b = net.at('b');
  b.policies.set('/topic/x.y', { retain: retained });
  b.retainedTopics = isAnnounced ? ['/topic/x.>'] : [];
  b.broker.master!.handlePolicyChange();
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
  b.broker.master!.handlePolicyChange();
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

const large = (mark: string): string => mark.repeat(messageBytesMax);

t.test(
  'oversized messages delay no others, are reported all the time, and pass when the limit is raised',
  async (t) => {
    const { net } = link(999, true, { inFlightMax: 2 });
    const [a, b] = [net.at('a'), net.at('b')];
    read(net, '/topic/x.y');
    for (const mark of 'pqr') a.publish('/topic/x.y', large(mark));
    const counts = new Set<number | undefined>();
    const { applied } = b;
    for (let i = 1; i <= 20; i++) {
      a.publish('/topic/x.y', String(i));
      net.run(10);
      t.equal(b.given.length, i);
      net.run(490);
      counts.add(a.links!.oversized[0]?.messages);
    }
    t.same([...counts], [3]);
    t.ok(b.applied - applied < 35, 'one of them is tried at growing intervals');
    Object.assign(b.options, { messageBytesMax: 9 * messageBytesMax });
    b.replace();
    net.run(12_000);
    b.given = [];
    const bodies = read(net, '/topic/x.y')().split(' ');
    t.same(
      bodies
        .slice(20)
        .map((body) => body.charAt(0))
        .toSorted(),
      ['p', 'q', 'r'],
    );
    t.same([a.links!.oversized, a.forwardCount], [[], 0]);
  },
);

t.test("a message beyond the link's messageBytes holds up no others, and can be deleted alone", async (t) => {
  const { net } = link(9, true, { messageBytesMax });
  const a = net.at('a');
  const got = read(net, '/topic/x.y');
  for (const body of ['1', large('x'), '3']) a.publish('/topic/x.y', body);
  net.run();
  t.equal(got(), '1 3');
  a.replace();
  net.run();
  t.match(a.links!.oversized, [{ destination: '/topic/x.y', broker: 'b', messages: 1 }]);
  a.links!.notify('a-b', { type: 'pause' });
  a.publish('/topic/x.y', '4');
  net.run(20);
  t.equal(a.links!.discardOversized('b', '/'), 1);
  net.run();
  a.links!.notify('a-b', { type: 'resume' });
  net.run();
  t.same([got(), a.links!.oversized, a.forwardCount], ['1 3 4', [], 0]);
});
