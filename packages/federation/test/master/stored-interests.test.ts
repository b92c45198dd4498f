/** The durable subscriptions of brokers that are away, or have been. */
import t from 'tap';

import { LinkFilter } from '@lockstep/core';
import { Net } from './sites.ts';
import type { Site } from './sites.ts';

const topic = '/topic/news';

/** `links`: such as `a-b`. Those in `down` have not connected yet. */
function network(links: readonly string[], down: readonly string[] = []): Net {
  const net = new Net(...new Set(links.flatMap((link) => link.split('-'))));
  for (const link of links) net.link(...(link.split('-') as [string, string]));
  for (const link of down) net.down.add(link);
  net.run();
  return net;
}

function cut(net: Net, link: string): void {
  net.down.add(link);
  net.break(link, null);
  net.run();
}

function heal(net: Net, link: string): void {
  net.down.delete(link);
  net.run(2500);
}

function wantedAt(site: Site, broker: string): readonly string[] {
  const interests = [...site.broker.replica.state.links.interests.all()];
  return interests.filter((one) => one.durable && one.broker === broker).map(({ destination }) => destination);
}

/** The broker loses its subscriptions without announcing their end. */
function empty(site: Site): void {
  site.startOldCopy(0);
  site.net.run();
}

for (const links of [
  ['away-hub', 'new-hub'],
  ['away-hub', 'new-hub', 'far-away', 'behind-new'],
])
  for (const hasNewMaster of [false, true])
    t.test(`brokers that join keep messages for those that are away: ${links.join()}, ${hasNewMaster}`, async (t) => {
      const net = network(links, ['new-hub']);
      const [reader, writer] = links.length === 2 ? [net.at('away'), net.at('new')] : [net.at('far'), net.at('behind')];
      reader.subscribeDurably('s', topic, 'n');
      net.run();
      cut(net, 'away-hub');
      if (hasNewMaster) net.at('hub').replace();
      heal(net, 'new-hub');
      for (const body of ['1', '2']) writer.publish(topic, body);
      net.run();
      heal(net, 'away-hub');
      writer.publish(topic, '3');
      net.run();
      t.same(reader.given, ['s 1', 's 2', 's 3']);
    });

t.test('a discarded interest does not return from the brokers that have learned it here', async (t) => {
  const net = network(['away-hub', 'other-hub']);
  const [hub, other] = [net.at('hub'), net.at('other')];
  net.at('away').subscribeDurably('s', topic, 'n');
  net.run();
  cut(net, 'away-hub');
  hub.links!.discardBacklog('away', '/');
  net.run();
  for (const site of [hub, other]) site.replace();
  net.run(2500);
  t.same([wantedAt(hub, 'away'), wantedAt(other, 'away')], [[], [topic]]);
});

for (const isConnected of [true, false])
  t.test(`an interest that was passed on ends when it is discarded, link ${isConnected ? 'up' : 'down'}`, async (t) => {
    const net = network(['away-hub', 'new-hub', 'behind-new'], ['new-hub']);
    const wanted = (): unknown => ['new', 'behind'].map((name) => wantedAt(net.at(name), 'away'));
    net.at('away').subscribeDurably('s', topic, 'n');
    net.run();
    cut(net, 'away-hub');
    heal(net, 'new-hub');
    for (const name of ['hub', 'new']) net.at(name).replace();
    net.run(2500);
    if (!isConnected) cut(net, 'new-hub');
    t.same(wanted(), [[topic], [topic]]);
    net.at('hub').links!.discardBacklog('away', '/');
    heal(net, 'new-hub');
    t.same(wanted(), [[], []]);
  });

t.test('an interest is not passed on over a link that excludes it, or belongs to another virtual host', async (t) => {
  const net = new Net('away', 'hub', 'filtered', 'tenant');
  net.link('away', 'hub');
  net.link('filtered', 'hub', { filter: new LinkFilter({ include: [], exclude: [topic] }) });
  net.link('tenant', 'hub', { filter: new LinkFilter({ include: [], exclude: [] }, 'shop') });
  net.at('away').subscribeDurably('s', topic, 'n');
  net.run();
  cut(net, 'away-hub');
  t.same(
    ['hub', 'filtered', 'tenant'].map((name) => wantedAt(net.at(name), 'away')),
    [[topic], [], []],
  );
});

t.test('two neighbours of a lost broker can discard it one after the other', async (t) => {
  const net = network(['away-a', 'away-b', 'a-b']);
  net.at('away').subscribeDurably('s', topic, 'n');
  net.run();
  for (const link of ['away-a', 'away-b']) cut(net, link);
  for (const name of ['a', 'b']) {
    net.at(name).links!.discardBacklog('away', '/');
    net.run();
  }
  t.same([wantedAt(net.at('a'), 'away'), wantedAt(net.at('b'), 'away')], [[], []]);
});

t.test('an announcement ends the interests that it does not name, also at brokers that were away', async (t) => {
  const net = network(['branch-hub', 'other-hub']);
  const branch = net.at('branch');
  for (const name of ['kept', 'lost']) branch.subscribeDurably(name, `/topic/${name}`, name);
  net.run();
  for (const link of ['other-hub', 'branch-hub']) cut(net, link);
  empty(branch);
  branch.subscribeDurably('kept', '/topic/kept', 'kept');
  for (const name of ['hub', 'other']) {
    heal(net, name === 'hub' ? 'branch-hub' : 'other-hub');
    t.same(wantedAt(net.at(name), 'branch'), ['/topic/kept'], name);
  }
});

t.test('an announcement does not end an interest that a filter on its way has kept out', async (t) => {
  const net = new Net('branch', 'relay', 'hub', 'other');
  net.link('branch', 'relay', { filter: new LinkFilter({ include: [], exclude: [topic] }) });
  for (const name of ['relay', 'branch', 'other']) net.link(name, 'hub');
  net.at('branch').subscribeDurably('s', topic, 'n');
  net.run();
  cut(net, 'branch-hub');
  net.at('branch').changeMaster(false);
  net.run(2500);
  t.same(
    ['hub', 'other'].map((name) => wantedAt(net.at(name), 'branch')),
    [[topic], [topic]],
  );
});

t.test('a general route that has passed an older broker ends no interest', async (t) => {
  const net = network(['branch-hub']);
  net.at('branch').subscribeDurably('s', topic, 'n');
  net.run();
  net.tamper = (_, said) => [
    JSON.parse(JSON.stringify(said, (key, value: unknown) => (key === 'filters' ? undefined : value))) as typeof said,
  ];
  empty(net.at('branch'));
  net.run(2500);
  t.same(wantedAt(net.at('hub'), 'branch'), [topic]);
});

t.test('a reply is counted if it is dropped because its broker has been away for too long', async (t) => {
  const net = network(['away-hub']);
  const hub = net.at('hub');
  const reply = (): void => {
    for (const kind of ['queue', 'topic'])
      for (const home of ['away', 'hub']) hub.publish(`/remote-temp-${kind}/1.a-0123456789abcdef-1.${home}`, 'reply');
    net.run();
  };
  cut(net, 'away-hub');
  reply();
  t.same(hub.drops, []);
  net.nowMs += 600_000;
  net.run();
  reply();
  t.same(hub.drops.toSorted(), ['/remote-temp-queue/> link-down away', '/remote-temp-topic/> link-down away']);
});
