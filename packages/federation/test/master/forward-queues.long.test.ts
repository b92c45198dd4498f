// Topic messages for another broker wait in a queue.
import t from 'tap';

import { LinkFilter } from '@lockstep/core';
import { Net } from './sites.ts';
import type { Site } from './sites.ts';

const queue = '/forward/b';
const withoutPrivate = { filter: new LinkFilter({ include: [], exclude: ['/topic/private.>'] }) };
const only = (topics: string): { filter: LinkFilter } => ({
  filter: new LinkFilter({ include: [topics], exclude: [] }),
});

/** `b` has a durable subscription to all topics. `link` adds the links. */
function start(names: string, link: (net: Net) => void): [net: Net, a: Site, b: Site] {
  const net = new Net(...names.split(''));
  link(net);
  net.at('b').subscribeDurably('s', '/topic/>', 's');
  net.run();
  return [net, net.at('a'), net.at('b')];
}

const startPair = (): ReturnType<typeof start> => start('ab', (net) => net.link('a', 'b'));

function cut(net: Net, link: string): void {
  net.down.add(link);
  net.break(link, null);
  net.run(20);
}

function mend(net: Net): void {
  net.down.clear();
  net.run(2500);
}

const pause = (site: Site, on: boolean): unknown => site.broker.master!.queueAdmin!.pause(queue, on);
const depthAt = (site: Site): number => site.broker.status.describeQueue(queue).depth;
const bodiesAt = (site: Site): string => site.given.map((line) => line.slice(2, 12)).join(' ');
const imbalancesAt = (site: Site): unknown => [...site.broker.status.checkAccounts()].filter((one) => one !== null);

t.test('messages expire while they wait, also after a transfer and a snapshot, and the others arrive', async (t) => {
  const [net, a, b] = startPair();
  const brief = { expiresAtMs: net.nowMs + 2000, persistence: 'yes' } as const;
  net.tamper = (_, said) => (said.type === 'handOver' ? [] : [said]);
  a.publish('/topic/t', 'bound', brief);
  net.run(20);
  cut(net, 'a-b');
  for (const body of '1234') a.publish('/topic/t', body, Number(body) % 2 === 0 ? null : brief);
  net.run(20);
  a.replace();
  net.run(20);
  t.equal(depthAt(a), 5);
  a.links!.release('a-b');
  net.run(4000);
  t.same([depthAt(a), a.broker.status.messageTotals.messages], [2, 2], 'none has become a dead letter');
  net.tamper = (_, said) => [said];
  mend(net);
  t.same([bodiesAt(b), imbalancesAt(a), a.records.size], ['2 4', [], 0]);
  t.match(a.broker.status.accountOf(queue), { entered: 5, left: { expired: 3, forwarded: 2 } });
});

t.test('a purge leaves the messages in transfer, and a pause holds the others', async (t) => {
  const [net, a, b] = start('ab', (one) => one.link('a', 'b', { inFlightMax: 2 }));
  const admin = a.broker.master!.queueAdmin!;
  b.isStopped = true;
  for (const body of '1234') a.publish('/topic/t', body);
  net.run(20);
  const waiting = admin.browse(queue, 0, 9).map(({ position }) => position);
  t.same([depthAt(a), admin.drop(queue, waiting, false)?.messages], [4, 2]);
  pause(a, true);
  a.publish('/topic/t', '5');
  b.isStopped = false;
  net.run(20);
  t.equal(bodiesAt(b), '1 2');
  pause(a, false);
  net.run(20);
  t.same([bodiesAt(b), imbalancesAt(a)], ['1 2 5', []]);
});

for (const [policy, arrive, missed] of [
  [{ whenFull: 'drop-oldest' }, '3 4', 0],
  [{ whenFull: 'dead-letter' }, '3 4', 0],
  [{ whenFull: 'wait' }, '1 2', 2],
] as const)
  for (const sender of ['a', 'c'])
    t.test(
      `a limit with ${policy.whenFull} applies to the messages of ${sender}, and to no other broker`,
      async (t) => {
        const [net, a, b] = start('abcd', (one) => {
          for (const name of 'bcd') one.link('a', name);
          one.at('d').subscribe('s', '/topic/t');
        });
        a.policies.set(queue, { maxMessages: 2, ...policy });
        pause(a, true);
        for (const body of '1234') {
          net.at(sender).publish('/topic/t', body);
          net.run(20);
        }
        pause(a, false);
        net.run(20);
        t.same([bodiesAt(b), bodiesAt(net.at('d')), a.records.size], [arrive, '1 2 3 4', 0]);
        t.same(a.drops, Array(missed).fill(`/topic/t queue-full ${queue}`));
      },
    );

t.test('a full queue that refuses topics leaves the messages of another broker there, in order', async (t) => {
  const [net, a, b] = start('abc', (one) => ['b', 'c'].map((name) => one.link('a', name)));
  a.policies.set(queue, { maxMessages: 2, whenFull: 'reject', rejectsTopics: true });
  pause(a, true);
  for (const body of '123456') net.at('c').publish('/topic/t', body);
  net.run();
  t.same([depthAt(a), depthAt(net.at('c'))], [2, 4]);
  pause(a, false);
  net.run(3000);
  t.same([bodiesAt(b), a.drops], ['1 2 3 4 5 6', []]);
});

t.test('a message that the filter stops is not kept, whether its broker is there or away', async (t) => {
  const [net, a, b] = start('abc', (one) => {
    one.link('a', 'b', withoutPrivate);
    one.link('a', 'c');
  });
  const send = (body: string): void => {
    for (const site of [a, net.at('c')]) site.publish('/topic/private.x', 'private');
    a.publish('/topic/t', body);
    net.run();
  };
  send('1');
  cut(net, 'a-b');
  a.replace();
  net.run(2500);
  send('2');
  t.same([a.forwardCount, net.at('c').forwardCount, a.broker.status.accountOf(queue)?.entered], [1, 0, 2]);
  mend(net);
  t.equal(bodiesAt(b), '1 2');
});

for (const isOld of [false, true])
  t.test(
    `a message is not kept if each route to a${isOld ? 'n old' : ''} broker ends with such a filter`,
    async (t) => {
      const [net, a, b] = start('abc', (one) => {
        one.link('a', 'c');
        for (const name of 'ac') one.link(name, 'b', withoutPrivate);
        // A route has no filters if it has passed a broker of 0.5.0, to which 0.10.0 still links.
        one.tamper = ({ name }, said) => [
          isOld && name === 'b' && said.type === 'demand'
            ? (JSON.parse(
                JSON.stringify(said, (key, value: unknown) => (['filters', 'links'].includes(key) ? undefined : value)),
              ) as typeof said)
            : said,
        ];
      });
      a.publish('/topic/private.x', 'private');
      net.run(1000);
      t.same([a.forwardCount, net.at('c').forwardCount, b.given], [0, 0, []]);
      t.equal(a.broker.status.accountOf(queue)?.entered, 0);
    },
  );

t.test('a message waits for the one link that admits it, and holds up no other', async (t) => {
  const [net, a, b] = start('ab', (one) => {
    one.link('a', 'b', only('/topic/x'));
    one.link('b', 'a', only('/topic/y'));
  });
  cut(net, 'b-a');
  a.replace();
  net.run(2500);
  for (const [i, topic] of 'yxzyx'.split('').entries()) a.publish(`/topic/${topic}`, topic + i);
  net.run();
  t.same([bodiesAt(b), depthAt(a)], ['x1 x4', 2]);
  mend(net);
  t.same([bodiesAt(b), depthAt(a)], ['x1 x4 y0 y3', 0]);
});

t.test('a message takes a longer route if the filter of the shortest one stops it', async (t) => {
  const [net, a, b] = start('abc', (one) => {
    one.link('a', 'b', withoutPrivate);
    one.link('a', 'c');
    one.link('c', 'b');
  });
  a.publish('/topic/private.x', 'private');
  net.run();
  t.same([bodiesAt(b), a.forwardCount], ['private', 0]);
  net.tamper = (from, said) => (from.name === 'c' && said.type === 'handOver' ? [] : [said]);
  a.publish('/topic/private.x', 'returned');
  net.run();
  net.tamper = (_, said) => [said];
  cut(net, 'c-b');
  net.run(7000);
  mend(net);
  t.same([bodiesAt(b), a.forwardCount], ['private returned', 0], 'it outlasts a failure of that route');
});

// `b` has the subscriber. The link marked with `!` stops the topic. The last link in each list is a part of the only
// way around that filter.
for (const links of [
  'a-c b-c! c-b',
  'a-c c-b! c-d d-b',
  'a-c c-b! a-d d-b',
  'a-b! a-c c-d d-b',
  'a-c c-b! a-d d-e e-b',
])
  t.test(`a message finds the way around a filter, and waits while that is down: ${links}`, async (t) => {
    const [net, a, b] = start('abcde', (one) => {
      for (const [from, , to, stops] of links.split(' ')) one.link(from!, to!, stops ? withoutPrivate : {});
    });
    a.publish('/topic/private.x', '1');
    net.run();
    cut(net, links.slice(-3));
    for (const name of 'acde') net.at(name).replace();
    net.run(2500);
    a.publish('/topic/private.x', '2');
    net.run(7000);
    t.equal(bodiesAt(b), '1');
    mend(net);
    t.same([bodiesAt(b), [...net.sites.values()].filter((site) => site.forwardCount > 0).length], ['1 2', 0]);
  });

t.test('a broker that joins late leaves it to the hub whether an absent branch leads around a filter', async (t) => {
  const [net, a, b] = start('abcde', (one) => {
    for (const [from, to] of ['ac', 'cd', 'db', 'ae']) one.link(from!, to!);
    one.link('c', 'b', withoutPrivate);
    one.down.add('a-c');
  });
  for (const link of ['c-d', 'd-b', 'a-e']) cut(net, link);
  net.down.delete('a-c');
  net.run(2500);
  a.publish('/topic/private.x', '1');
  net.run(2500);
  mend(net);
  t.equal(bodiesAt(b), '1');
});

t.test('a link that another broker opens is a way around a filter until its second release', async (t) => {
  const [net, a] = start('ab', (one) => {
    one.link('a', 'b', withoutPrivate);
    one.link('b', 'a', { name: 'b/open' });
  });
  cut(net, 'b/open');
  const depths = [1, 2].map(() => {
    a.links!.release('b/open');
    a.publish('/topic/private.x', 'private');
    net.run();
    return [depthAt(a), a.links!.details.some(({ name }) => name === 'b/open')];
  });
  t.same(depths, [
    [1, true],
    [0, false],
  ]);
});

/** Gives the link the filter `withoutPrivate` at both ends. */
function addFilter(net: Net, link: string): void {
  for (const site of net.sites.values())
    for (const [i, plan] of site.plans.entries())
      if (plan.name === link) site.links!.add((site.plans[i] = { ...plan, ...withoutPrivate }));
  net.run(2500);
}

/** `b` has a durable subscription to a private topic, which all `links` admit so far. */
function startPrivate(links: string): ReturnType<typeof start> {
  const net = new Net(...'abcd'.split(''));
  for (const name of links.split(' ')) net.link(name[0]!, name[2]!, { name });
  net.at('b').subscribeDurably('s', '/topic/private.x', 's');
  net.run();
  return [net, net.at('a'), net.at('b')];
}

for (const [links, filtered] of [
  ['a-b', 'a-b'],
  ['a-c c-b', 'a-c'],
  ['a-c c-b c-d', 'c-b'],
  ['a-b a-c c-b', 'a-b c-b'],
] as const)
  t.test(`a new filter on ${filtered} ends the subscription that it cuts off: ${links}`, async (t) => {
    const [net, a, b] = startPrivate(links);
    if (links.includes('c-d')) cut(net, 'c-d');
    for (const link of filtered.split(' ')) addFilter(net, link);
    a.publish('/topic/private.x', '1');
    net.run(10_000);
    a.publish('/topic/private.x', '2');
    net.run();
    t.same([a.forwardCount, net.at('c').forwardCount, b.given, imbalancesAt(a)], [0, 0, [], []]);
    t.equal(a.broker.status.accountOf(queue)?.entered, 1);
  });

for (const links of ['a-b b-a', 'a-b a-c c-b', 'a-b c-b a-c'])
  t.test(`a new filter ends no subscription that has another way, which is down: ${links}`, async (t) => {
    const [net, a, b] = startPrivate(links);
    cut(net, links.slice(-3));
    addFilter(net, 'a-b');
    a.publish('/topic/private.x', '1');
    net.run();
    a.replace();
    net.run(15_000);
    mend(net);
    t.equal(bodiesAt(b), '1');
  });

t.test('a topic that moves to a new link in one change loses nothing', async (t) => {
  const [net, a, b] = startPrivate('a-b');
  addFilter(net, 'a-b');
  a.publish('/topic/private.x', '1');
  net.run(2500);
  net.link('a', 'b', { name: 'new' });
  for (const site of [a, b]) site.links!.add(site.plans.at(-1)!);
  net.run(2500);
  t.equal(bodiesAt(b), '1');
});

t.test('the release of the last way around a filter ends the subscription behind it', async (t) => {
  const [net, a] = startPrivate('a-b b/a');
  addFilter(net, 'a-b');
  cut(net, 'b/a');
  a.publish('/topic/private.x', '1');
  const depths = [1, 2].map(() => {
    a.links!.release('b/a');
    net.run(11_000);
    return depthAt(a);
  });
  t.same(depths, [1, 0]);
});

t.test('a released message is marked, because the other broker may have delivered it', async (t) => {
  const [net, a, b] = startPair();
  b.subscribe('q', '/queue/q');
  net.run();
  b.isStopped = true;
  a.publish('/queue/q', '1');
  net.run();
  cut(net, 'a-b');
  a.links!.release('a-b');
  a.subscribe('q', '/queue/q');
  net.run();
  t.same([a.given, [...a.redelivered]], [['q 1'], [0]]);
});

function startOld(options: { filter?: LinkFilter }): ReturnType<typeof start> {
  return start('ab', (net) => {
    net.at('a').log.isOld = true;
    net.link('a', 'b', options);
  });
}

t.test('a backlog of an earlier version gets accounts and filters', async (t) => {
  const [net, a, b] = startOld(withoutPrivate);
  a.publish('/topic/t', '1');
  net.run();
  cut(net, 'a-b');
  for (const topic of ['private.x', 't']) a.publish(`/topic/${topic}`, '2');
  net.run();
  const snapshot = Array.from(a.broker.replica.snapshot(), (chunk) => new TextDecoder().decode(chunk)).join('');
  t.notMatch(snapshot, queue, 'that version can read the snapshot');
  a.replace();
  net.run();
  t.same([bodiesAt(b), depthAt(a), a.links!.discardBacklog('b', '/')], ['1', 2, false]);
  a.log.isOld = false;
  mend(net);
  t.same([bodiesAt(b), imbalancesAt(a), a.records.size], ['1 2', [], 0]);
  t.match(a.broker.status.accountOf(queue), { entered: 2, left: { dropped: 1, forwarded: 1 } });
});

t.test('messages of an earlier version expire by their records, also under the next master', async (t) => {
  const [net, a] = startOld({});
  cut(net, 'a-b');
  for (const afterMs of [100, 2000]) a.publish('/topic/t', 'brief', { expiresAtMs: net.nowMs + afterMs });
  a.publish('/topic/t', 'lasting');
  net.run();
  t.equal(depthAt(a), 3);
  a.log.isOld = false;
  net.run();
  t.equal(depthAt(a), 2);
  a.replace();
  net.run(2000);
  t.match(a.broker.status.accountOf(queue), { entered: 3, left: { expired: 2 } });
});

t.test('a neighbour cannot put a message into a forward queue by its name', async (t) => {
  const [net, a, b] = startPair();
  a.subscribe('c', '/queue/q');
  net.tamper = (_, said) => [
    said.type === 'handOver' && said.message.to.length === 0
      ? { ...said, message: { ...said.message, destination: queue } }
      : said,
  ];
  b.publish('/queue/q', 'forged');
  net.run();
  a.publish('/topic/t', '1');
  net.run();
  t.same([bodiesAt(b), a.broker.status.accountOf(queue)?.entered], ['1', 1]);
});

t.test('a backlog of topics on a slow line takes turns with the queues', async (t) => {
  const [net, a, b] = startPair();
  net.lines.set('a-b', { delayMs: 10, bytesPerSecond: 100_000 });
  b.subscribe('q', '/queue/q');
  net.run();
  for (let i = 0; i < 90; i++) a.publish('/topic/t', 'x'.repeat(5000));
  net.run(500);
  a.publish('/queue/q', 'urgent');
  net.run(1500);
  t.ok(b.given.includes('q urgent'));
  for (let i = 0; i < 90; i++) a.publish('/queue/q', 'y'.repeat(5000));
  const before = b.given.length;
  net.run(3000);
  t.same(new Set(b.given.slice(before + 20).map((line) => line[0])), new Set('sq'));
});
