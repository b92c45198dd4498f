import t from 'tap';

import { NetworkLinks, passAll } from '@lockstep/core';
import type { OfferedMessage } from '@lockstep/core';

import { NetworkDemand } from '../../src/demand/network-demand.ts';
import { MessageRouter } from '../../src/routing/message-router.ts';
import type { LinkCapacity } from '../../src/routing/message-router.ts';

const since = [1, 1, 1] as const;

function link(name: string, peer: string, room: number, more: Partial<LinkCapacity> = {}): LinkCapacity {
  return {
    name,
    peer,
    isSending: true,
    filter: passAll,
    freeWindow: () => 100,
    capacityFor: () => room,
    forwardableFor: () => room,
    isStatic: () => false,
    hasRefusedLately: () => false,
    passes: () => true,
    ...more,
  };
}

/** The router of broker `a`, with its links and the broker that wants `/queue/q` over each of them. */
function routes(
  links: readonly LinkCapacity[],
  wanted: Readonly<Record<string, { readonly path: readonly string[]; readonly selectors?: readonly string[] }>>,
): MessageRouter {
  const demand = new NetworkDemand({ broker: 'a', incarnation: 1, mastership: 1, networkTtl: 8 });
  for (const { name, peer } of links) {
    demand.openLink(name, peer, passAll);
    const { path = [], selectors = null } = wanted[name] ?? {};
    const want = { credit: 10, durable: false, selectors };
    const set = ['/queue/q', '/topic/t', ''].map((destination) => ({ destination, want, since, path }));
    if (path.length > 0)
      demand.applyAnnouncement(name, { isComplete: true, brokers: [{ broker: path.at(-1)!, set, unset: [] }] });
  }
  return new MessageRouter(
    demand,
    new Map(links.map((one) => [one.name, one])),
    { ms: 100, msMax: 1000 },
    new NetworkLinks(),
  );
}

const message: OfferedMessage = {
  destination: '/queue/q',
  path: [],
  arrivedMs: 1000,
  bytes: 10,
  selects: (selector) => selector === 'mine',
};

const x = link('x', 'b', 5);

t.test('a link takes a message only for demand and credit behind it', (t) => {
  const [y, z] = [link('y', 'c', 0), link('z', 'd', 9)];
  const router = routes([x, y, z], { x: { path: ['b', 'e'] }, y: { path: ['c'] } });
  t.same(
    [x, y, z].map((one) => router.routeQueueMessage(message, one, 1000)),
    [{ link: 'x', creditKey: '/queue/q' }, null, null],
  );
  t.end();
});

t.test('a message that no selector of a remote broker matches is not sent there', (t) => {
  const of = (selectors: readonly string[]): MessageRouter => routes([x], { x: { path: ['b'], selectors } });
  t.equal(of(['yours']).routeQueueMessage(message, x, 1000), null);
  t.match(of(['yours', 'mine']).routeQueueMessage(message, x, 1000), { link: 'x' });
  t.end();
});

t.test('a message can return to a broker on its path after a delay, which grows with each pass', (t) => {
  const there = routes([x], { x: { path: ['b'] } });
  t.equal(there.routeQueueMessage({ ...message, path: ['b'] }, x, 1000), 1100);
  t.match(there.routeQueueMessage({ ...message, path: ['b'] }, x, 1100), { link: 'x' });
  t.equal(there.routeQueueMessage({ ...message, path: ['b', 'a', 'b', 'a', 'b'] }, x, 1000), 1400);
  t.equal(
    there.routeQueueMessage({ ...message, path: Array.from({ length: 20 }, () => 'b') }, x, 1000),
    2000,
    'the delay has an upper limit',
  );
  t.end();
});

t.test('a message does not wait for a time of arrival that lies in the future', (t) => {
  const there = routes([x], { x: { path: ['b'] } });
  t.match(there.routeQueueMessage({ ...message, path: ['e'], arrivedMs: 31_000 }, x, 1000), { link: 'x' });
  t.match(there.routeQueueMessage({ ...message, path: ['b'], arrivedMs: 901_000 }, x, 1000), { link: 'x' });
  t.equal(
    there.routeQueueMessage({ ...message, path: ['b'], arrivedMs: 1050 }, x, 1000),
    1150,
    'a small difference between two masters does not end the delay of a return',
  );
  t.end();
});

t.test('a static link gets messages without demand, except those that came from its remote broker', (t) => {
  const fixed = link('x', 'b', 0, { isStatic: () => true });
  t.same(routes([fixed], {}).routeQueueMessage(message, fixed, 1000), { link: 'x', creditKey: null });
  t.equal(routes([fixed], {}).routeQueueMessage({ ...message, path: ['b'] }, fixed, 9e9), null);
  t.end();
});

t.test('a topic message takes the link that leads to its broker', (t) => {
  const star = routes([link('x', 'b', 0), link('y', 'c', 0)], { x: { path: ['b'] }, y: { path: ['c', 'd'] } });
  const linkTo = (broker: string): unknown => star.linkTo({ ...message, destination: '/topic/t' }, broker)?.name;
  t.same(['b', 'd', 'far away'].map(linkTo), ['x', 'y', undefined]);
  t.end();
});

t.test('forwardableFor counts the credit of other brokers, and not that of the asking one', (t) => {
  const both = routes([link('x', 'b', 3), link('y', 'c', 4)], { x: { path: ['b'] }, y: { path: ['c', 'b'] } });
  t.equal(both.forwardableFor('/queue/q', 'e'), 3, 'only the best route to each broker counts');
  t.equal(both.forwardableFor('/queue/q', 'b'), 0);
  t.end();
});

t.test('a topic message without demand takes another link to the same neighbour if the first excludes it', (t) => {
  const links = [link('queues', 'b', 1, { passes: () => false }), link('topics', 'b', 1)];
  const router = routes(links, { queues: { path: ['b'] } });
  t.equal(router.linkTo({ ...message, destination: '/topic/ended' }, 'b')?.name, 'topics');
  t.end();
});

t.test('no topic goes to a broker whose routes are known only in part, because it would overtake the others', (t) => {
  const demand = new NetworkDemand({ broker: 'a', incarnation: 1, mastership: 1, networkTtl: 8 });
  const router = new MessageRouter(
    demand,
    new Map([['x', link('x', 'b', 1)]]),
    { ms: 100, msMax: 1000 },
    new NetworkLinks(),
  );
  demand.openLink('x', 'b', passAll);
  const links = ['/topic/t', ''].map((destination) => {
    const route = { destination, want: { credit: null, durable: true, selectors: null }, since, path: ['b', 'c'] };
    demand.applyAnnouncement('x', { isComplete: false, brokers: [{ broker: 'c', set: [route], unset: [] }] });
    return router.linkTo({ ...message, destination: '/topic/t' }, 'c')?.name;
  });
  t.same(links, [undefined, 'x']);
  t.end();
});
