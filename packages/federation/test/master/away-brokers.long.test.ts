import type { SessionId } from '@lockstep/kernel';
import t from 'tap';

import { Net } from './sites.ts';
import type { Site } from './sites.ts';

/** The kind of a command about links, which is its third byte. */
const rerouteKind = 4;

function subscribeDurably(site: Site, session: string, destination: string): void {
  site.ask({
    type: 'subscribe',
    session: session as SessionId,
    subscription: 1,
    destination,
    prefetchMessages: 1000,
    prefetchBytes: 1 << 24,
    attributes: null,
    options: { browser: false, noLocal: false, retroactive: false, durableName: session },
  });
}

/** Two brokers of which `b` has a durable subscription and can't be reached. */
function netWithLostBroker(): Net {
  const net = new Net('a', 'b', 'c');
  net.link('b', 'a');
  net.link('c', 'a');
  subscribeDurably(net.at('b'), 's', '/topic/t');
  net.at('c').subscribe('c', '/topic/t');
  net.run();
  net.down.add('b-a');
  net.break('b-a', null);
  net.run();
  return net;
}

t.test('messages for a broker that is away are shown and can be deleted, in each mastership', (t) => {
  for (const how of ['same master', 'next master', 'snapshot']) {
    const net = netWithLostBroker();
    const a = net.at('a');
    t.same(a.links!.awayBacklogs, [{ broker: 'b', durableSubscriptions: 1, messages: 0, bytes: 0 }]);
    for (let i = 0; i < 5000; i++) a.publish('/topic/t', 'held');
    net.run();
    if (how === 'next master') a.changeMaster(false);
    if (how === 'snapshot') a.replace();
    net.run();
    const bytes = 5000 * 'n:held\nheld'.length;
    t.same(a.links!.awayBacklogs, [{ broker: 'b', durableSubscriptions: 1, messages: 5000, bytes }], how);
    t.equal(a.records.size, 5000);
    a.links!.discardBacklog('b', '/');
    a.publish('/topic/t', 'in flight');
    net.run();
    t.same(a.links!.awayBacklogs, []);
    a.publish('/topic/t', 'later');
    net.run();
    t.equal(a.records.size, 0, 'nothing is kept for it any more');
    t.equal(a.broker.replica.storeBytes, 0);
    t.equal(net.at('c').given.length, 5002, 'the others miss nothing');
    net.down.clear();
    net.run(5000);
    a.publish('/topic/t', 'after its return');
    net.run();
    t.same(net.at('b').given, ['s after its return']);
  }
  t.end();
});

t.test('messages in transfer to a broker that is away are deleted as well, once its link is released', (t) => {
  const net = new Net('a', 'b');
  net.link('b', 'a');
  const [a, b] = [net.at('a'), net.at('b')];
  subscribeDurably(b, 's', '/topic/t');
  net.run();
  b.isStopped = true;
  for (let i = 0; i < 300; i++) a.publish('/topic/t', 'm');
  net.run();
  net.down.add('b-a');
  net.break('b-a', null);
  net.run();
  t.match([a.links!.details, a.links!.awayBacklogs], [[{ bound: 100 }], [{ messages: 200 }]]);
  a.links!.discardBacklog('b', '/');
  net.run();
  t.same(a.links!.awayBacklogs, []);
  t.equal(a.records.size, 100);
  a.links!.release('b-a');
  net.run();
  t.same([a.links!.awayBacklogs, a.records.size], [[], 0]);
  t.end();
});

t.test('a discard that the log refuses in part deletes nothing, and can be repeated', (t) => {
  const net = new Net('a', 'b');
  net.link('b', 'a');
  const a = net.at('a');
  subscribeDurably(net.at('b'), 's', '/topic/t');
  net.run();
  net.at('b').isStopped = true;
  a.publish('/topic/t', 'm');
  net.run();
  net.down.add('b-a');
  net.break('b-a', null);
  net.run();
  const propose = a.log.propose.bind(a.log);
  a.log.propose = (commands) => (commands[0]![2] === rerouteKind ? null : propose(commands));
  t.notOk(a.links!.discardBacklog('b', '/'));
  a.log.propose = propose;
  net.run();
  t.match(a.links!.awayBacklogs, [{ durableSubscriptions: 1 }]);
  t.ok(a.links!.discardBacklog('b', '/'));
  net.run();
  a.links!.release('b-a');
  net.run();
  t.same([a.links!.awayBacklogs, a.records.size], [[], 0]);
  t.end();
});
