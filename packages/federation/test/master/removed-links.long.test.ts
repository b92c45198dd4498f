// A link that has left the settings is listed for as long as it counts, and then forgotten.
import t from 'tap';

import { LinkFilter } from '@lockstep/core';
import { Net } from './sites.ts';
import type { Site } from './sites.ts';

const withoutPrivate = { filter: new LinkFilter({ include: [], exclude: ['/topic/private.>'] }) };

/** `a` has the link `old`. A `peer` with a colon stands for another product. */
function start(peer = 'b', options: object = withoutPrivate): [net: Net, a: Site, peer: Site] {
  const net = new Net('a', peer, 'c');
  net.run();
  add(net, 'a', peer, { name: 'old', ...options });
  return [net, net.at('a'), net.at(peer)];
}

/**
 * Adds a link whose accepting end begins no series. In this bench both ends use the same name for a link, so such a
 * series would look as if the accepting end had opened a link of its own.
 */
function add(net: Net, from: string, to: string, options: object = {}): void {
  net.link(from, to, options);
  net.tamper = ({ plans }, said) => {
    const isAccepted = said.type === 'begin' && plans.some((one) => one.name === said.series.link && !one.connects);
    return isAccepted ? [] : [said];
  };
  for (const site of [net.at(from), net.at(to)]) site.links!.add(site.plans.at(-1)!);
  net.run();
}

/** Removes `old`. Returns a function that adds it again. */
function remove(net: Net, how: 'reload' | 'fail-over' = 'reload'): () => void {
  const a = net.at('a');
  const plan = a.plans.shift()!;
  if (how === 'reload') a.links!.remove(plan.name, 'the link was removed');
  else a.replace();
  net.run(1500);
  return () => {
    a.plans.unshift(plan);
    a.links!.add(plan);
    net.run(2500);
  };
}

/** Whether `old` is listed, and whether it is in `NetworkLinks`. */
function tracesAt({ links, broker }: Site): readonly boolean[] {
  const { networkLinks } = broker.master!.links!.forwards;
  return [links!.details.some(({ name }) => name === 'old'), networkLinks.ofLink('old') !== undefined];
}

for (const how of ['reload', 'fail-over'] as const) {
  t.test(`an only link is forgotten after a ${how}, and the filter of the next one applies`, async (t) => {
    const [net, a] = start();
    remove(net, how);
    net.at('c').subscribeDurably('s', '/topic/>', 's');
    add(net, 'a', 'c', withoutPrivate);
    a.replace();
    net.run(2500);
    a.publish('/topic/private.x', 'private');
    net.run();
    t.same([tracesAt(a), a.forwardCount], [[false, false], 0]);
  });

  t.test(`a link that was forgotten after a ${how} can return`, async (t) => {
    const [net, a, b] = start();
    b.subscribe('s', '/topic/>');
    net.run();
    a.publish('/topic/t', '1');
    net.run();
    const restore = remove(net, how);
    t.same(tracesAt(a), [false, false]);
    for (const topic of ['private.x', 't']) a.publish(`/topic/${topic}`, '2');
    net.run();
    restore();
    t.same([b.given, b.redelivered.size, a.forwardCount], [['s 1', 's 2'], 0, 0]);
  });
}

t.test('a link to another product is forgotten beside other links', async (t) => {
  const [net, a] = start('stomp:old');
  net.at('c').subscribeDurably('s', '/topic/>', 's');
  add(net, 'a', 'c');
  remove(net);
  t.same(tracesAt(a), [false, false]);
});

t.test('a removed link is forgotten although another virtual host has a link', async (t) => {
  const [net, a] = start();
  add(net, 'a', 'c', { filter: new LinkFilter({ include: [], exclude: [] }, 'shop') });
  remove(net);
  t.same(tracesAt(a), [false, false]);
});

for (const [from, to] of ['ac', 'ca'])
  t.test(`a link that can be a way around a filter stays until its release: ${from}-${to}`, async (t) => {
    const [net, a] = start();
    net.link(from!, to!, { takes: false });
    Object.assign(net.at(to!).plans.at(-1)!, { takes: true, sends: false });
    for (const site of [a, net.at('c')]) site.links!.add(site.plans.at(-1)!);
    net.run();
    remove(net);
    t.same(tracesAt(a), [true, true]);
    a.links!.release('old');
    t.same(tracesAt(a), [false, false]);
  });

t.test('the filter applies to a durable subscription until that is discarded', async (t) => {
  const [net, a, b] = start();
  b.subscribeDurably('s', '/topic/>', 's');
  net.run();
  remove(net);
  a.publish('/topic/private.x', 'private');
  net.run();
  t.same([tracesAt(a), a.forwardCount], [[true, true], 0]);
  a.links!.discardBacklog('b', '/');
  net.run(1500);
  t.same(tracesAt(a), [false, false]);
});

t.test('the filter of a later link drops no message that waits for the removed one', async (t) => {
  const [net, a, b] = start('b', {});
  b.subscribe('s', '/topic/>');
  net.run();
  a.links!.notify('old', { type: 'pause' });
  a.publish('/topic/private.x', '1');
  net.run();
  const restore = remove(net);
  add(net, 'a', 'b', withoutPrivate);
  t.same(tracesAt(a), [true, true]);
  restore();
  t.same(b.given, ['s 1']);
});

for (const isApplied of [true, false])
  t.test(`a message stays bound to a removed link; its entry is applied before: ${isApplied}`, async (t) => {
    const [net, a, b] = start();
    a.publish('/queue/q', '1');
    net.run();
    net.tamper = (from, said) => (said.type === (from === a ? 'handOver' : 'begin') ? [] : [said]);
    a.isStopped = !isApplied;
    b.subscribe('q', '/queue/q');
    net.run();
    const restore = remove(net);
    a.isStopped = false;
    net.run(1500);
    t.match(a.links!.details, [{ name: 'old', bound: 1 }]);
    net.tamper = (_, said) => [said];
    restore();
    t.same([b.given, b.redelivered.size], [['q 1'], 0]);
  });

for (const entries of [1, Infinity])
  t.test(`a link can return before the log has forgotten it, which applies ${entries} entries a turn`, async (t) => {
    const [net, a, b] = start();
    a.publish('/queue/q', '1');
    b.subscribe('s', '/topic/t');
    net.run();
    a.isStopped = true;
    const restore = remove(net);
    a.publish('/topic/t', '2');
    b.subscribe('q', '/queue/q');
    restore();
    while (a.apply(entries)) net.run(20);
    a.isStopped = false;
    net.run(2500);
    t.same([b.given.toSorted(), b.redelivered.size, tracesAt(a)], [['q 1', 's 2'], 0, [true, true]]);
  });
