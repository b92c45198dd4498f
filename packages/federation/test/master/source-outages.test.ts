// A subscriber learns of the messages that another broker has not kept for it during an outage.
import t from 'tap';

import type { BrokerLink } from '@lockstep/core';
import { Net } from './sites.ts';
import type { Site } from './sites.ts';

const topic = '/topic/t';
const holdMs = 8000;

/** A chain in which all brokers subscribe. */
function createChain(first: Partial<BrokerLink> = {}, featureLevel = 11): [Net, Site, Site, Site] {
  const net = new Net('a', 'b', 'c');
  net.link('a', 'b', { reconnect: { ms: 20, msMax: 20 }, ...first });
  net.link('b', 'c');
  for (const site of net.sites.values()) {
    Object.assign(site, { holdMs, featureLevel });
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

t.test('a broker that takes nothing over the link, or has an older member, marks nothing', async (t) => {
  for (const [link, level] of [
    [{ takes: false }, 11],
    [{}, 10],
  ] as const) {
    const [net, a] = createChain(link, level);
    cut(net);
    net.run(2 * holdMs);
    heal(net);
    publish(a, 'local');
    t.equal(seenAt(a), 'local');
  }
});
