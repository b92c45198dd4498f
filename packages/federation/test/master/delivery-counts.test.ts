import type { SessionId } from '@lockstep/kernel';
import t from 'tap';

import { Net } from './sites.ts';

t.test('a message that consumers of two brokers reject in turn becomes a dead letter', (t) => {
  for (const persistence of ['yes', 'no'] as const) {
    const net = new Net('a', 'b');
    net.link('a', 'b');
    for (const site of net.sites.values())
      site.policies.set('/queue/q', { maxDeliveries: 5, deadLetterQueue: '/queue/dead' });
    net.run();
    net.at('a').publish('/queue/q', 'bad', { persistence });
    const receivers: string[] = [];
    for (let i = 0; i < 8; i++) {
      const site = net.at(i % 2 === 0 ? 'a' : 'b');
      const session = `hoarder ${i}` as SessionId;
      site.subscribe(session, '/queue/q', 1);
      net.run(5000);
      if (site.given.splice(0).length === 0) break;
      receivers.push(site.name);
      const settlement = { subscription: 1, outcome: 'requeue', tags: [site.last!.tag] };
      site.ask({ type: 'settle', session, settlement });
      site.end(session);
      net.run();
    }
    t.same(receivers, ['a', 'b', 'a', 'b', 'a']);
    // A message that is not stored is dropped instead.
    t.equal(net.at('a').broker.status.describeQueue('/queue/dead').depth, persistence === 'yes' ? 1 : 0);
  }
  t.end();
});

const deadLetterQueue = '/queue/ActiveMQ.DLQ';

/** Lets a message expire at a, and then consumes the dead letters at b. */
function expireAndFetch(prepare: (net: Net) => void): Net {
  const net = new Net('a', 'b');
  net.link('a', 'b');
  prepare(net);
  net.run();
  net.at('a').publish('/queue/q', 'late', { persistence: 'yes', ttlMs: 100 });
  net.run(2000);
  net.at('b').subscribe('hoarder', deadLetterQueue);
  net.run(3000);
  return net;
}

t.test('a dead letter keeps its reason and origin, also under the next master', (t) => {
  const net = expireAndFetch(() => {});
  const b = net.at('b');
  const deadLetter = { reason: 'expired', originalDestination: '/queue/q' };
  t.same(b.last?.message.deadLetter, deadLetter);
  b.replace();
  net.run(3000);
  t.same(b.broker.status.deadLetters(deadLetterQueue).counts, [
    { ...deadLetter, messages: 1, afterLostConnections: 0 },
  ]);
  t.end();
});

t.test('an expired dead letter from version 0.2.0 does not expire again', (t) => {
  const net = expireAndFetch((net) => {
    net.tamper = (_, said) => {
      if (said.type !== 'handOver') return [said];
      const attributes = { ...said.message.attributes!, expiresAtMs: 1 };
      return [{ ...said, message: { ...said.message, attributes, deadLetter: null } }];
    };
  });
  t.same(net.at('b').given, ['hoarder late']);
  t.end();
});

t.test('a message that a consumer has had arrives as redelivered', (t) => {
  for (const persistence of ['yes', 'no'] as const) {
    const net = new Net('a', 'b');
    net.link('a', 'b');
    net.run();
    net.at('a').publish('/queue/q', 'm', { persistence });
    net.at('a').subscribe('hoarder', '/queue/q');
    net.run();
    net.at('a').end('hoarder');
    net.at('b').subscribe('next', '/queue/q');
    net.run();
    t.match(net.at('b').last, { redelivered: true, deliveryCount: 1 });
  }
  t.end();
});

t.test('a broker in the middle passes on the mark of a topic message that may be a repetition', (t) => {
  const net = new Net('a', 'b', 'c');
  net.link('a', 'b');
  net.link('b', 'c');
  const [a, c] = [net.at('a'), net.at('c')];
  c.subscribeDurably('s', '/topic/t', 's');
  net.run();
  a.publish('/topic/t', 'new');
  net.run();
  // A restored broker marks the messages of its backup like this.
  net.tamper = (from, said) =>
    from === a && 'message' in said ? [{ ...said, message: { ...said.message, redelivered: true } }] : [said];
  a.publish('/topic/t', 'restored');
  net.run();
  t.same(c.given, ['s new', 's restored']);
  t.same([...c.redelivered], [1]);
  t.end();
});

t.test('a static link takes dead letters back to the broker from which their messages came', (t) => {
  const net = new Net('hub', 'branch');
  net.link('branch', 'hub', { statics: [deadLetterQueue] });
  net.run();
  const [hub, branch] = [net.at('hub'), net.at('branch')];
  branch.subscribe('hoarder', '/queue/q');
  hub.publish('/queue/q', 'bad');
  net.run();
  const settlement = { subscription: 1, outcome: 'dead-letter', tags: [branch.last!.tag] };
  branch.ask({ type: 'settle', session: 'hoarder', settlement });
  net.run(2000);
  t.equal(hub.broker.status.describeQueue(deadLetterQueue).depth, 1);
  t.end();
});
