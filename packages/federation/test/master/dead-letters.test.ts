// Dead letters of queues that belong to one broker cross links.
import t from 'tap';

import { Net } from './sites.ts';
import type { Site } from './sites.ts';

const dead = '/queue/ActiveMQ.DLQ';
const topic = '/topic/VirtualTopic.t';

/** How a session consumes each kind of queue. */
const kinds: Readonly<Record<string, (site: Site, session: string) => void>> = {
  '/dsub/s': (site, session) => site.subscribeDurably(session, '/topic/VirtualTopic.>', 's'),
  '/queue/Consumer.s.VirtualTopic.t': (site, session) => site.subscribe(session, '/queue/Consumer.s.VirtualTopic.t'),
  '/queue/collected': (site, session) => {
    site.collectors = [{ queue: '/queue/collected', topic, selector: '' }];
    site.broker.master!.handlePolicyChange();
    site.subscribe(session, '/queue/collected');
  },
};

/** A chain in which `a` and `c` have the queue, and `a` has a dead letter of it. */
function createDeadLetter(queue: string): Net {
  const net = new Net('a', 'b', 'c');
  net.link('a', 'b');
  net.link('b', 'c');
  const a = net.at('a');
  kinds[queue]!(a, 'hoarder');
  kinds[queue]!(net.at('c'), 'namesake');
  net.run();
  a.publish(topic, 'm');
  net.run();
  const settlement = { subscription: 1, outcome: 'dead-letter', tags: [a.last!.tag] };
  a.ask({ type: 'settle', session: 'hoarder', settlement });
  net.run();
  return net;
}

/** Has a consumer fetch the dead letter, and leave it at its broker. */
function fetchTo(site: Site): void {
  site.subscribe('hoarder 2', dead);
  site.net.run(2000);
  site.end('hoarder 2');
  site.net.run();
}

function retry(site: Site): { readonly returned: number; readonly left: number } {
  const queueAdmin = site.broker.master!.queueAdmin!;
  const search = { queue: dead, from: 0, through: Infinity, of: 'dead', foundMax: 9, seenMax: 9 } as const;
  const { positions } = queueAdmin.find(search);
  const left = queueAdmin.countWithoutOrigin(dead, positions);
  const returned = queueAdmin.move(dead, positions, null)!.messages;
  site.net.run();
  return { returned, left };
}

for (const queue of Object.keys(kinds)) {
  t.test(`a dead letter of ${queue} stays at other brokers, and returns to its queue at its home broker`, (t) => {
    const net = createDeadLetter(queue);
    const [a, c] = [net.at('a'), net.at('c')];
    const first = a.last!.message;
    const isDurable = queue.startsWith('/dsub/');
    fetchTo(c);
    t.same(c.last!.message.deadLetter, { reason: 'rejected', originalDestination: isDurable ? topic : queue });
    c.replace();
    net.run(1000);
    t.same(retry(c), { returned: 0, left: 1 });
    t.match(c.broker.status.deadLetters(dead).counts, [
      { originalDestination: queue, obstacle: 'remote', broker: 'a' },
    ]);
    fetchTo(a);
    t.equal(a.broker.status.deadLetters(dead).counts[0]!.obstacle, undefined);
    t.same(retry(a), { returned: 1, left: 0 });
    const { destination, topic: sentTo, deadLetter, queue: from } = a.last!.message;
    t.same([from, destination, sentTo, deadLetter], [queue, first.destination, first.topic, null]);
    t.match(a.broker.status.accountOf(dead), { entered: 2, left: { forwarded: 1, moved: 1 } });
    for (const { broker } of net.sites.values()) t.notOk([...broker.status.checkAccounts()].some(Boolean));
    t.end();
  });
}

t.test('a dead letter whose subscription has ended meanwhile stays, and is described so', (t) => {
  const net = createDeadLetter('/dsub/s');
  const a = net.at('a');
  fetchTo(net.at('b'));
  a.end('hoarder');
  a.ask({ type: 'endDurable', session: 'other', durableName: 's' });
  fetchTo(a);
  t.same(retry(a), { returned: 0, left: 1 });
  t.match(a.broker.status.deadLetters(dead).counts, [{ originalDestination: '/dsub/s', obstacle: 'gone' }]);
  t.end();
});

t.test('with an invalid home, a dead letter keeps only its topic', (t) => {
  const homes = [{ topic: '/topic/t,/queue/other' }, { queue: '/topic/t' }, { broker: 'a b' }];
  for (const change of homes) {
    const net = createDeadLetter('/dsub/s');
    const b = net.at('b');
    net.tamper = (_, said) =>
      said.type === 'handOver'
        ? [{ ...said, message: { ...said.message, home: { ...said.message.home!, ...change } } }]
        : [said];
    fetchTo(b);
    t.match(b.broker.status.deadLetters(dead).counts, [{ originalDestination: topic, obstacle: 'unknown' }]);
    t.equal(b.broker.status.messageTotals.messages, 1);
  }
  t.end();
});
