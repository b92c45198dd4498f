import { Broker, LinkFilter } from '@lockstep/core';
import type { BrokerEffect } from '@lockstep/core';
import type { SessionId } from '@lockstep/kernel';
import type { Test } from 'tap';
import t from 'tap';

import type { MasterLinks } from '../../src/master-links.ts';
import { Net } from './sites.ts';

const bodies = ['1', '2', '3', '4', '5', '6'];

/** The messages delivered to all sessions at all brokers, sorted. */
function deliveriesOf(net: Net): readonly string[] {
  return [...net.sites.values()].flatMap((site) => site.given).toSorted();
}

function assertEmpty(t: Test, net: Net): void {
  for (const { name, records, broker } of net.sites.values()) {
    t.equal(records.size, 0, `${name} refers to no record`);
    t.equal(broker.replica.storeBytes, 0);
  }
}

t.test('the messages of a queue reach a consumer at another broker once and in order', async (t) => {
  const net = new Net('a', 'b', 'c');
  net.link('a', 'b');
  net.link('a', 'c');
  net.at('b').subscribe('c', '/queue/q');
  net.run();
  const entries = net.at('c').log.commands.length;
  for (const body of bodies) net.at('a').publish('/queue/q', body);
  net.run();
  t.same(
    net.at('b').given,
    bodies.map((body) => `c ${body}`),
  );
  t.equal(net.at('c').log.commands.length, entries, 'a broker without demand gets no messages');
  assertEmpty(t, net);
});

t.test('consumers at the same broker come before remote ones, unless preferLocal is false', async (t) => {
  for (const preferLocal of [true, false]) {
    const net = new Net('a', 'b');
    net.link('a', 'b', { preferLocal });
    net.at('b').subscribe('far', '/queue/q');
    net.at('a').subscribe('near', '/queue/q');
    net.run();
    for (const body of bodies) net.at('a').publish('/queue/q', body);
    net.run();
    t.equal(net.at('a').given.length, preferLocal ? 6 : 3);
    t.equal(net.at('b').given.length, preferLocal ? 0 : 3);
  }
});

t.test('messages without local credit go to another broker, and return if its consumers leave', async (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b');
  net.at('a').subscribe('hoarder', '/queue/q', 2);
  net.at('b').subscribe('hoarder', '/queue/q', 2);
  net.run();
  for (const body of bodies) net.at('a').publish('/queue/q', body);
  net.run();
  t.same(net.at('a').given, ['hoarder 1', 'hoarder 2']);
  t.same(net.at('b').given, ['hoarder 3', 'hoarder 4']);
  net.at('b').end('hoarder');
  net.at('a').subscribe('c', '/queue/q');
  net.run(1000);
  t.same(net.at('a').given.slice(2).toSorted(), ['c 3', 'c 4', 'c 5', 'c 6']);
});

t.test('a broker gets no more messages than its consumers have credit for, also while its log is slow', async (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b');
  const b = net.at('b');
  b.subscribe('hoarder', '/queue/q', 2);
  net.run();
  b.isStopped = true;
  for (const body of bodies) net.at('a').publish('/queue/q', body);
  net.run();
  b.isStopped = false;
  net.run();
  t.same(b.given, ['hoarder 1', 'hoarder 2']);
  t.equal(b.records.size, 2, 'the other messages stay at the sender');
  b.end('hoarder');
  b.subscribe('c', '/queue/q', 2);
  net.run(1000);
  t.equal(b.given.length, 8, 'freed credit is granted again');
});

t.test('queue messages survive a change of master on either side, at each step of a transfer', async (t) => {
  for (const side of ['a', 'b']) {
    for (const how of ['lost', 'kept', 'snapshot']) {
      // A message without a receipt can be lost with its node.
      for (let at = how === 'snapshot' ? 2 : 0; at < 14; at++) {
        const net = new Net('a', 'b');
        net.link('a', 'b');
        net.at('b').subscribe('c', '/queue/q');
        net.run();
        for (const body of bodies) net.at('a').publish('/queue/q', body);
        net.at('a').apply();
        for (let step = 0; step < at; step++) net.step();
        if (how === 'snapshot') {
          net.at(side).replace();
          if (side === 'b') net.at('b').subscribe('c', '/queue/q');
        } else net.at(side).changeMaster(how === 'lost');
        net.run(3000);
        // A client gets its unacknowledged messages again after its node has failed.
        t.same(
          how === 'snapshot' ? [...new Set(deliveriesOf(net))] : deliveriesOf(net),
          bodies.map((body) => `c ${body}`),
          `${side} ${how} at step ${at}`,
        );
        for (const { records } of net.sites.values()) t.equal(records.size, 0);
      }
    }
  }
});

t.test('each subscriber of a topic gets a message once, in a ring of links and after a change of master', async (t) => {
  for (let at = -1; at < 14; at++) {
    const names = ['a', 'b', 'c'];
    const net = new Net(...names);
    net.link('a', 'b');
    net.link('b', 'c');
    net.link('c', 'a');
    for (const name of names) net.at(name).subscribe(name, '/topic/t');
    net.run();
    for (const body of bodies) net.at('a').publish('/topic/t', body);
    net.at('a').apply();
    for (let step = 0; step < at; step++) net.step();
    if (at >= 0) net.at('a').changeMaster(at % 2 === 0);
    net.run(3000);
    t.same(
      deliveriesOf(net),
      names.flatMap((name) => bodies.map((body) => `${name} ${body}`)),
      `step ${at}`,
    );
    assertEmpty(t, net);
  }
});

t.test('only messages that a remote consumer selects go to its broker', async (t) => {
  const net = new Net('a', 'b');
  const odd = { matches: (message: { readonly body: Uint8Array }): boolean => message.body[0]! % 2 === 1 };
  for (const site of net.sites.values()) site.filters.set('odd', odd);
  net.link('a', 'b');
  net.at('b').subscribe('c', '/queue/q', 10, { selector: 'odd' });
  net.run();
  for (const body of bodies) net.at('a').publish('/queue/q', body);
  net.run();
  t.same(net.at('b').given, ['c 1', 'c 3', 'c 5']);
  t.equal(net.at('a').broker.status.describeQueue('/queue/q').depth, 3);
  net.at('b').subscribe('d', '/queue/q');
  net.run();
  t.same(net.at('b').given.slice(3), ['d 2', 'd 4', 'd 6']);
});

t.test('the messages of an exclusive queue are not sent over links, and it gets none from them', async (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b', { preferLocal: false });
  const [a, b] = [net.at('a'), net.at('b')];
  b.subscribe('hoarder', '/queue/q', 1);
  net.run();
  a.publish('/queue/q', 'earlier');
  net.run();
  t.same(b.given, ['hoarder earlier']);
  a.ask({ type: 'registerOwner', session: 'hoarder', owner: 'o' });
  a.subscribe('hoarder', '/queue/q', 1, null, { isExclusive: true, isAutoDelete: false });
  net.run();
  b.end('hoarder');
  b.subscribe('c', '/queue/q');
  for (const body of bodies) a.publish('/queue/q', body);
  net.run(5000);
  t.same([a.given, b.given.slice(1)], [['hoarder 1'], ['c earlier']]);
  b.end('c');
  b.publish('/queue/q', 'there');
  a.end('hoarder');
  net.run(5000);
  t.same([a.records.size, b.records.size], [0, 1]);
});

t.test('all messages of a group go to the same consumer, also over links', async (t) => {
  const net = new Net('a', 'b', 'c');
  net.link('a', 'b');
  net.link('a', 'c');
  for (const name of ['b', 'c']) net.at(name).subscribe(name, '/queue/q', 4);
  net.run();
  for (let i = 0; i < 12; i++) net.at('a').publish('/queue/q', `g${i % 3}`, { group: `g${i % 3}` });
  net.run(2000);
  const all = deliveriesOf(net);
  t.equal(all.length, 12);
  for (const group of ['g0', 'g1', 'g2']) t.equal(new Set(all.filter((one) => one.endsWith(group))).size, 1, group);
});

t.test('a reply reaches its client around a broken link, and is dropped if the client has left', async (t) => {
  const net = new Net('a', 'b', 'c', 'd');
  net.link('a', 'b', { filter: new LinkFilter({ include: ['/queue/questions'], exclude: [] }) });
  net.link('b', 'c');
  net.link('c', 'd');
  net.link('a', 'd');
  const answers = '/remote-temp-queue/1.node.a-0123456789abcdef-1.a';
  const asker = { session: 'asker' as SessionId, owner: 'node.a-0123456789abcdef-1.a' };
  net.run();
  net.at('a').ask({ type: 'registerOwner', ...asker });
  net.at('a').subscribe('asker', answers);
  net.run();
  net.at('c').publish(answers, 'near');
  net.run();
  net.at('c').publish(answers, 'round');
  net.at('c').apply();
  net.break('b-c', null);
  net.run(10_000);
  t.same(net.at('a').given, ['asker near', 'asker round']);
  net.at('a').end('asker');
  net.at('c').publish(answers, 'late');
  net.run();
  t.equal(net.at('a').given.length, 2);
  assertEmpty(t, net);
});

t.test('non-persistent topic messages use the same routes as others, and are not written to any log', async (t) => {
  const names = ['a', 'b', 'c'];
  const net = new Net(...names);
  net.link('a', 'b');
  net.link('b', 'c');
  net.link('c', 'a');
  for (const name of names) net.at(name).subscribe(name, '/topic/t');
  net.run();
  const before = [...net.sites.values()].map(({ log }) => log.commands.length);
  for (const body of bodies) net.at('a').publish('/topic/t', body, { persistence: 'no' });
  net.run();
  t.same(
    deliveriesOf(net),
    names.flatMap((name) => bodies.map((body) => `${name} ${body}`)),
  );
  const grown = [...net.sites.values()].map(({ log }, i) => log.commands.length - before[i]!);
  t.ok(Math.max(...grown) <= 2, `entries: ${grown.join()}`);
});

t.test('a group of persistent and non-persistent messages keeps its order over a link', async (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b');
  net.run();
  for (const [i, body] of bodies.entries()) {
    net.at('a').publish('/queue/q', body, { group: 'g', persistence: i % 2 === 0 ? 'yes' : 'no' });
    net.run();
  }
  net.at('b').subscribe('q', '/queue/q');
  net.run();
  t.same(
    net.at('b').given,
    bodies.map((body) => `q ${body}`),
  );
});

t.test('a slave that skips topic messages by a snapshot ends the sessions of their subscribers', async (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b');
  const b = net.at('b');
  b.subscribe('s', '/topic/t');
  net.run();
  const slave = new Broker({ ...b.options, node: 'slave', run: 'r-slave' });
  const catchUp = (): readonly BrokerEffect[] => {
    const effects: BrokerEffect[] = [];
    const restore = slave.restore(() => {});
    for (const chunk of b.broker.replica.snapshot()) restore.write(chunk);
    restore.finish(effects);
    return effects;
  };
  catchUp();
  const window = { prefetchMessages: 10, prefetchBytes: 1000, attributes: null, options: null };
  for (const [session, destination] of [
    ['subscriber', '/topic/t'],
    ['operator', '/topic/ActiveMQ.Advisory.>'],
    ['consumer', '/queue/q'],
  ] as const) {
    const request = { session: session as SessionId, token: 1, subscription: 1, destination, ...window };
    slave.edge.handle({ type: 'subscribe', ...request }, []);
  }
  net.at('a').publish('/topic/t', 'from there');
  net.run();
  const closed = catchUp();
  t.match(closed, [{ type: 'closeSession', session: 'subscriber', code: 'missed-messages' }]);
  t.equal(closed.length, 1);
});

t.test('lostDemand lists the remote consumers of a queue while a link on their route is broken', async (t) => {
  const net = new Net('a', 'b', 'c');
  net.link('a', 'b');
  net.link('b', 'c');
  net.at('c').subscribe('c', '/queue/>');
  net.run();
  const links = (): MasterLinks => net.at('a').links!;
  t.match(links().remoteDemand('/queue/q'), [{ link: 'a-b', broker: 'c' }]);
  t.same(links().lostDemand('/queue/q'), []);
  net.down.add('b-c');
  net.break('b-c', null);
  net.run();
  t.same(links().remoteDemand('/queue/q'), []);
  t.same(links().lostDemand('/queue/q'), [{ link: 'a-b', broker: 'c', over: ['b'] }]);
  net.down.clear();
  net.run(3000);
  t.same(links().lostDemand('/queue/q'), []);
});
