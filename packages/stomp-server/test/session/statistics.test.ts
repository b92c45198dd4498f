import t from 'tap';

import { errorOf, SessionBench } from './support.ts';
import type { Headers } from './support.ts';

const figures = {
  messages: 2,
  bytes: 9,
  unsettled: 1,
  delayed: 0,
  consumers: 1,
  entered: 5,
  left: 3,
  acknowledged: 3,
  autoAcknowledged: 0,
  expired: 0,
};
const request = { destination: '/queue/ActiveMQ.Statistics.Destination.a', 'reply-to': '/queue/r', receipt: 'r' };

/** A session whose source finds these names. */
function benchWith(names: readonly string[]): SessionBench {
  const bench = SessionBench.connected('1.2');
  bench.statistics = {
    destinations: async () => names.map((name) => ({ name, ...figures })),
    total: async () => figures,
    store: () => ({ bytes: 1, bytesMax: 4, percent: 25 }),
  };
  return bench;
}

/** Lets the source's promises settle. */
async function settle(): Promise<void> {
  for (let i = 0; i < 10; i++) await Promise.resolve();
}

t.test('a request waits for the earlier frames, and a DISCONNECT waits for its replies', async (t) => {
  const bench = benchWith(['/queue/a<']);
  bench.client('SEND', { destination: '/queue/a' }).client('SEND', request).client('DISCONNECT', { receipt: 'd' });
  await settle();
  t.equal(bench.session.context.unanswered.count, 2, 'no reply before the first SEND is stored');
  bench.answer();
  await settle();
  t.same(bench.written(), ['RECEIPT\nreceipt-id:r']);
  bench.answer();
  t.same(bench.written(), ['RECEIPT\nreceipt-id:d']);
});

t.test('a reply is a map in XML, with escaped names', async (t) => {
  const bench = benchWith(['/queue/a<&']).client('SEND', request);
  await settle();
  const [reply] = bench.asked();
  t.match(reply, /^send \/queue\/r .*jms-map-xml.* <map>\n/);
  t.match(reply, '<string>queue://a&lt;&amp;</string>');
  t.match(reply, '  <entry>\n    <string>size</string>\n    <long>2</long>\n  </entry>\n');
});

t.test('a SEND without reply-to is an ordinary message, and does not hide a later request', async (t) => {
  const bench = benchWith(['/queue/a']).client('SEND', { destination: request.destination });
  t.equal(bench.session.context.unanswered.oldest?.destination, request.destination);
  bench.answer().client('SEND', request);
  await settle();
  t.match(bench.asked(), [/^send \/queue\/r /]);
});

t.test('a session that has ended sends no replies', async (t) => {
  const bench = benchWith(['/queue/a']).client('SEND', request);
  bench.session.drop('lost');
  await settle();
  t.same(bench.asked(), ['endSession lost']);
});

t.test('requests that cannot be answered are refused', async (t) => {
  const refusalOf = async (name: string, headers: Headers = {}, matches = 1): Promise<string | undefined> => {
    const bench = benchWith(Array.from({ length: matches }, (_, i) => `/queue/${i}`));
    bench.client('SEND', { ...request, destination: `ActiveMQ.Statistics.${name}`, ...headers });
    await settle();
    return errorOf(bench.written());
  };
  t.match(await refusalOf('Subscription'), /statistics of subscriptions is not supported/);
  t.match(await refusalOf('Broker', { 'ActiveMQ.Statistics.Broker.Reset': 'true' }), /Reset is not supported/);
  t.match(await refusalOf('Destination'), /not one name or pattern/);
  t.match(await refusalOf('Destination.a,b'), /not one name or pattern/);
  t.match(await refusalOf('Destination.a', { 'reply-to': '/queue/>' }), /a wildcard/);
  t.match(await refusalOf('Destination.>', {}, 1001), /more than 1000 destinations/);
});
