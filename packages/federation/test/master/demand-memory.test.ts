/** What a broker keeps for the subscriptions at other brokers. */
import t from 'tap';
import { passAll } from '@lockstep/core';

import { NetworkDemand } from '../../src/demand/network-demand.ts';
import { faultTexts } from '../../src/protocol/link-fault.ts';
import { Net } from './sites.ts';

const listOf = (kind: string, name: string, count: number): string =>
  Array.from({ length: count }, (_, i) => `/${kind}/${name}.${i}`).join();
const countInterests = (net: Net, site: string): number =>
  [...net.at(site).broker.replica.state.links.interests.all()].filter(({ destination }) =>
    destination.startsWith('/topic/'),
  ).length;
const statesOf = (net: Net): string[] =>
  net
    .at('hub')
    .links!.details.slice(0, 2)
    .map(({ state }) => state);

/** The hub has room for about 90 topics or 100 queues of one branch, depending on `kind`. */
function star(kind = 'topic'): Net {
  const net = new Net('hub', 'a', 'b');
  net.at('hub').demandBytesMax = kind === 'topic' ? 112_000 : 150_000;
  for (const branch of ['a', 'b']) net.link(branch, 'hub', { announcedRoutesMax: 1000 });
  net.run();
  return net;
}

for (const kind of ['topic', 'queue'])
  t.test(`a link closes while it has demand for too many of the kind ${kind}, and the others go on`, async (t) => {
    const net = star(kind);
    for (const name of ['x', 'y']) {
      t.same(statesOf(net), ['open', 'open']);
      net.at('a').subscribe(name, listOf(kind, name, name === 'x' ? 40 : 70));
      net.run();
    }
    t.match(net.at('hub').links!.details[0], {
      state: 'waiting',
      lastError: { reason: faultTexts['too-much-demand'] },
    });
    net.at('b').subscribe('other', `/${kind}/other`);
    net.run();
    net.at('hub').publish(`/${kind}/other`, '1');
    net.at('hub').publish(`/${kind}/x.0`, '2');
    net.run(3000);
    t.same([net.at('b').given, net.at('a').given], [['other 1'], []]);
    net.at('a').end('y');
    net.run(3000);
    t.same(net.at('a').given, ['x 2'], 'the link opens again, and nothing is lost');
  });

t.test('demand that has ended frees its room', async (t) => {
  const net = star();
  for (let round = 0; round < 6; round++) {
    net.at('a').subscribe(`s${round}`, `${listOf('queue', `q${round}`, 20)},${listOf('topic', 't', 20)}`);
    net.run(20);
    net.at('a').end(`s${round}`);
    net.run(20);
  }
  t.match(net.at('hub').links!.details, [{ lastError: null }, { lastError: null }]);
});

t.test('interests without a route count for their link', async (t) => {
  const net = star();
  for (let round = 0; round < 6; round++) {
    net.at('a').subscribe(`s${round}`, listOf('topic', `t${round}`, 40));
    net.run(3000);
    // A new master knows nothing of the ended topics.
    net.break('a-hub', null);
    net.at('a').end(`s${round}`);
    net.at('a').changeMaster(false);
  }
  t.equal(countInterests(net, 'hub'), 120);
});

t.test('all brokers learn of the end of more topics than a broker remembers', async (t) => {
  const net = new Net('a', 'b', 'c');
  net.link('a', 'b', { announcedRoutesMax: 1000 });
  net.link('b', 'c', { announcedRoutesMax: 1000, announceEveryMs: 100 });
  for (let i = 0; i < 12; i++) net.at('a').subscribe(`s${i}`, listOf('topic', `t${i}`, 100));
  net.run(400);
  t.same([countInterests(net, 'b'), countInterests(net, 'c')], [1200, 1200]);
  // This subscription makes the link b-c announce, and then pause for 100 ms. Within that pause, `b` learns that the
  // topics have ended, and then that their routes are removed.
  net.at('a').subscribe('q', '/queue/q');
  net.run(10);
  for (let i = 0; i < 12; i++) net.at('a').end(`s${i}`);
  net.run(300);
  t.same([countInterests(net, 'b'), countInterests(net, 'c')], [0, 0]);
});

t.test('a link that announces no demand keeps no changes of it', async (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b');
  net.at('a').plans[0] = { ...net.at('a').plans[0]!, takes: false };
  const opened = t.capture(NetworkDemand.prototype, 'openLink', NetworkDemand.prototype.openLink);
  net.run();
  t.same(
    opened
      .args()
      .map((args) => `${args[1]} ${args[3]}`)
      .toSorted(),
    ['a true', 'b false'],
  );
  const demand = new NetworkDemand({ broker: 'a', incarnation: 1, mastership: 1, networkTtl: 8 });
  demand.openLink('l', 'b', passAll, false);
  demand.own.setDemand('/queue/q', { credit: 1, durable: false, selectors: null });
  t.notOk(demand.neighbours.hasAnnouncement('l'));
});
