// A subscriber learns of the messages that another broker has dropped, or has not kept for it during an outage.
import t from 'tap';

import { LinkFilter } from '@lockstep/core';

import type { BrokerLink } from '../../src/broker-links.ts';
import { Net } from './sites.ts';
import type { Site } from './sites.ts';

const topic = '/topic/t';
const holdMs = 8000;

/** A chain in which all brokers subscribe. */
function createChain(first: Partial<BrokerLink> = {}): [Net, Site, Site, Site] {
  const net = new Net('a', 'b', 'c');
  net.link('a', 'b', { reconnect: { ms: 20, msMax: 20 }, ...first });
  net.link('b', 'c');
  for (const site of net.sites.values()) {
    site.holdMs = holdMs;
    site.subscribe('s', topic);
  }
  net.run();
  return [net, net.at('a'), net.at('b'), net.at('c')];
}

function publish(site: Site, body: string, waitMs = 200): void {
  site.publish(topic, body);
  site.net.run(waitMs);
}

function cut(net: Net): void {
  net.down.add('a-b');
  net.break('a-b', null);
  net.run();
}

function heal(net: Net): void {
  net.down.clear();
  net.run();
}

/** The bodies that the site's subscriber has got, each with `!` if it follows a gap. */
function seenAt({ given, gaps }: Site): string {
  return given.map((line, i) => `${gaps.has(i) ? '!' : ''}${line.slice(2)}`).join(' ');
}

t.test('the first message behind the gap has the mark, also one broker further', async (t) => {
  const [net, a, b, c] = createChain();
  publish(a, 'before');
  cut(net);
  publish(a, 'kept', holdMs + 1000);
  publish(a, 'lost', 2000);
  heal(net);
  publish(a, 'after');
  publish(a, 'later');
  t.same([seenAt(b), seenAt(c)], ['before kept !after later', 'before kept !after later']);
});

t.test('a local message reports the gap during the outage, and the link reports it again', async (t) => {
  const [net, a, b] = createChain();
  cut(net);
  publish(b, 'early', holdMs + 1000);
  publish(b, 'local', 4000);
  heal(net);
  b.subscribe('n', topic);
  publish(a, 'after');
  t.equal(seenAt(b), 'early !local !after after', 'a later subscriber has missed nothing');
});

t.test('a short outage and a fail-over leave no mark', async (t) => {
  const [net, a, b] = createChain();
  cut(net);
  publish(a, 'kept', holdMs / 2);
  heal(net);
  publish(a, 'after', 2 * holdMs);
  b.changeMaster(false);
  net.run();
  publish(a, 'later');
  t.equal(seenAt(b), 'kept after later');
});

t.test('a master that takes over during the outage reports the gap', async (t) => {
  const [net, a, b] = createChain();
  publish(a, 'before');
  cut(net);
  net.run(holdMs / 2);
  b.changeMaster(false);
  net.run(0.6 * holdMs);
  publish(a, 'lost');
  heal(net);
  publish(a, 'after');
  t.equal(seenAt(b), 'before !after');
});

t.test('a broker that takes nothing over the link marks nothing', async (t) => {
  const [net, a] = createChain({ takes: false });
  cut(net);
  net.run(2 * holdMs);
  heal(net);
  publish(a, 'local');
  t.equal(seenAt(a), 'local');
});

for (const [event, interrupt] of [
  ['a short outage', cut],
  ['a fail-over', (net: Net) => net.at('a').changeMaster(false)],
] as const) {
  t.test(`${event} leaves a mark if the link fetches topics from another product`, async (t) => {
    for (const fetchesTopics of [true, false]) {
      const net = new Net('a', 'stomp:b');
      for (const site of net.sites.values()) site.holdMs = holdMs;
      net.link('a', 'stomp:b', { name: 'a-b', reconnect: { ms: 20, msMax: 20 }, fetchesTopics });
      net.run();
      const a = net.at('a');
      a.subscribe('s', topic);
      publish(a, 'before');
      interrupt(net);
      heal(net);
      publish(a, 'after');
      publish(a, 'later');
      t.equal(seenAt(a), fetchesTopics ? 'before !after later' : 'before after later');
    }
  });
}

function publishUnstored(site: Site, body: string, to: string = topic): void {
  site.publish(to, body, { persistence: 'no' });
  site.net.run(20);
}

t.test('a message that is dropped in a short outage marks the next one of its topic only', async (t) => {
  const [net, a, b, c] = createChain();
  c.subscribe('o', '/topic/other');
  c.subscribe('p', '/topic/*');
  net.run();
  cut(net);
  publish(a, 'kept');
  publishUnstored(a, 'lost');
  publish(a, 'after');
  heal(net);
  a.publish('/topic/other', 'other');
  publish(a, 'later');
  t.equal(seenAt(b), 'kept !after later');
  t.same([...c.gaps].map((i) => c.given[i]!).toSorted(), ['p after', 's after']);
});

t.test('each message that a working link drops marks the next one', async (t) => {
  const [, a, b, c] = createChain({ messageBytesMax: 30 });
  for (const body of ['1', '2', '3']) {
    publishUnstored(a, 'x'.repeat(100));
    publishUnstored(a, body);
  }
  publishUnstored(a, '4');
  t.same([seenAt(b), seenAt(c)], ['!1 !2 !3 4', '!1 !2 !3 4']);
});

t.test('drops that no message follows cost one entry a second, and mark a local message', async (t) => {
  const [net, a, b] = createChain({ messageBytesMax: 30 });
  const entries = b.log.commands.length;
  for (let i = 0; i < 50; i++) publishUnstored(a, 'x'.repeat(100));
  net.run(2000);
  t.equal(b.log.commands.length - entries, 2);
  publish(b, 'local');
  t.equal(seenAt(b), '!local');
});

for (const [end, breakLink] of [
  ['the connection', (net: Net) => net.break('a-b', null)],
  ['the sender’s mastership', (net: Net) => net.at('a').changeMaster(false)],
  ['the receiver’s mastership', (net: Net) => net.at('b').changeMaster(false)],
] as const) {
  t.test(`the end of ${end} leaves a mark only if messages may have been in transit`, async (t) => {
    const [net, a, , c] = createChain();
    publishUnstored(a, 'before');
    net.tamper = (_, message) => (message.type === 'pass' ? [] : [message]);
    publishUnstored(a, 'lost');
    net.tamper = (_, message) => [message];
    breakLink(net);
    net.run(1500);
    publishUnstored(a, 'after');
    net.run(31_000);
    breakLink(net);
    net.run(1500);
    publishUnstored(a, 'later');
    t.equal(seenAt(c), 'before !after later');
  });
}

t.test('a long outage of a one-way link marks the subscribers further on, also after a restart', async (t) => {
  for (const restarts of [false, true]) {
    const net = new Net('a', 'b', 'c');
    for (const site of net.sites.values()) site.holdMs = holdMs;
    const [a, b, c] = [...net.sites.values()] as [Site, Site, Site];
    net.link('a', 'b', { reconnect: { ms: 20, msMax: 20 } });
    net.link('b', 'c');
    a.plans[0] = { ...a.plans[0]!, takes: false };
    b.plans[0] = { ...b.plans[0]!, sends: false };
    b.plans[1] = { ...b.plans[1]!, takes: false };
    c.plans[0] = { ...c.plans[0]!, sends: false };
    c.subscribe('s', '/topic/*');
    net.run();
    cut(net);
    publish(a, 'kept', holdMs + 2000);
    publish(a, 'lost');
    if (restarts) a.replace();
    heal(net);
    publish(a, 'after');
    publish(a, 'later');
    t.same([seenAt(c), a.broker.replica.state.links.untoldGaps.size], ['kept !after later', 0]);
  }
});

t.test('a notice names only topics that its link admits, and no broker before 0.11.0 gets one', async (t) => {
  for (const isOld of [false, true]) {
    const filter = new LinkFilter({ include: [], exclude: ['/topic/private'] }, '/');
    const [net, a, b] = createChain({ filter });
    b.subscribe('p', '/topic/*');
    net.run();
    const named = new Set<string>();
    net.tamper = (from, message) => {
      if (from === a && message.type === 'gap') for (const one of message.topics) named.add(one);
      if (!isOld || message.type !== 'hello') return [message];
      const hello = { ...message };
      delete hello.takesGaps;
      return [hello];
    };
    cut(net);
    for (const to of [topic, '/topic/private']) publishUnstored(a, 'lost', to);
    heal(net);
    t.same([...named], isOld ? [] : [topic]);
  }
});

t.test('a notice reaches no other virtual host, and ends if it goes in a circle', async (t) => {
  const [net, a, b, c] = createChain();
  b.subscribe('h', '/topic@shop/t');
  const notice = { type: 'gap', firstMs: 0, lastMs: 0 } as const;
  a.send('a-b', { ...notice, broker: 'b', topics: ['/topic@shop/t', '/queue/q'], hops: 1 });
  a.send('a-b', { ...notice, broker: 'c', topics: [topic], hops: 100 });
  net.run();
  b.publish('/topic@shop/t', 'tenant');
  publish(a, 'plain');
  t.same([seenAt(b), seenAt(c)], ['tenant plain', 'plain']);
});
