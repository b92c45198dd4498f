/** Branches with `networkTtl` 1, and a hub with more interests than it copies in one turn (ADR 0063). */
import t from 'tap';

import { Net } from './sites.ts';

/** Returns the network, and everything that the hub says to Lyon as JSON. */
function star(): { net: Net; toLyon: string[] } {
  const net = new Net('hub', 'lyon', 'nice');
  for (const branch of ['lyon', 'nice']) {
    net.at(branch).networkTtl = 1;
    net.link(branch, 'hub');
  }
  const toLyon: string[] = [];
  const hub = net.at('hub');
  const send = hub.send.bind(hub);
  hub.send = (link, message) => {
    if (link === 'lyon-hub' && !('message' in message)) toLyon.push(JSON.stringify(message));
    send(link, message);
  };
  return { net, toLyon };
}

t.test('a branch gets its topics and reaches the queues of the hub, and hears nothing of another branch', async (t) => {
  const { net, toLyon } = star();
  const [hub, lyon, nice] = [net.at('hub'), net.at('lyon'), net.at('nice')];
  hub.subscribe('service', '/queue/commands');
  lyon.subscribe('ann', '/topic/user.ann.>,/topic/news');
  nice.subscribe('bob', '/topic/user.bob.>,/topic/news');
  nice.subscribe('printer', '/queue/bob');
  nice.subscribeDurably('archive', '/topic/bob', 'archive');
  net.run();
  for (const [link, site] of [
    ['nice-hub', null],
    ['lyon-hub', hub],
  ] as const) {
    net.break(link, null);
    site?.changeMaster(false);
    net.run();
  }
  for (const topic of ['user.ann.mail', 'user.bob.mail', 'news']) hub.publish(`/topic/${topic}`, topic);
  lyon.publish('/queue/commands', 'order');
  lyon.publish('/topic/news', 'local');
  net.run();
  t.same(lyon.given.toSorted(), ['ann local', 'ann news', 'ann user.ann.mail']);
  t.same(nice.given, ['bob user.bob.mail', 'bob news']);
  t.same(hub.given, ['service order']);
  t.same(
    toLyon.filter((said) => /nice|bob/.test(said)),
    [],
  );
});

t.test('the credit for a queue ends with the demand of the hub, although another branch has a consumer', async (t) => {
  const { net, toLyon } = star();
  net.at('hub').subscribe('service', '/queue/commands');
  net.at('nice').subscribe('other', '/queue/commands');
  net.run();
  net.at('hub').end('service');
  net.run();
  t.match(
    toLyon.findLast((said) => /grant|closeCredit/.test(said)),
    /closeCredit.*commands/,
  );
});

t.test('a branch still reaches an exclusive consumer at another branch through a standby at the hub', async (t) => {
  const { net } = star();
  for (const site of ['nice', 'hub']) {
    net.at(site).subscribe('worker', '/queue/commands', 10, { exclusive: true });
    net.run();
  }
  net.at('lyon').publish('/queue/commands', 'order');
  net.run();
  t.same([net.at('hub').given, net.at('nice').given], [[], ['worker order']]);
});

t.test('a new master announces its general route only after the interests that it passes on', async (t) => {
  const net = new Net('hub', 'nice');
  const hub = net.at('hub');
  net.link('nice', 'hub', { announceEveryMs: 20, announcedRoutesMax: 1 });
  net.down.add('nice-hub');
  net.run(20);
  const store = (broker: string, destination: string, durable: boolean): void => {
    const interest = { destination, broker, since: [1, 1, 1] as const, durable };
    hub.broker.replica.state.links.setInterest({ destination, broker, interest });
  };
  // A new master copies the interests of each of these brokers in a turn of its own, and those of Lyon last.
  for (const broker of ['metz', 'lille', 'brest', 'pau'])
    for (let i = 0; i < 5000; i++) store(broker, `/topic/${broker}.${i}`, false);
  store('lyon', '/topic/news', true);
  hub.changeMaster(false);
  while (hub.links === null) {
    hub.apply();
    hub.turn();
  }

  const announced: string[] = [];
  hub.send = (_link, message) => {
    for (const { broker, set } of message.type === 'demand' ? message.announcement.brokers : [])
      announced.push(...set.map(({ destination }) => `${broker} ${destination || 'general route'}`));
  };
  const hello = { broker: 'nice', incarnation: 1, link: 'nice-hub', sends: true, takes: true };
  hub.links.notify('nice-hub', { type: 'connected' });
  hub.links.notify('nice-hub', { type: 'received', message: { type: 'hello', ...hello } });
  // The change of the hub's own demand waits for the next announcement, and Lyon's interest is marked after it.
  hub.subscribe('reader', '/topic/own');
  for (let turn = 0; turn < 4; turn++) hub.turn();
  for (let turn = 0; turn < 10; turn++, net.nowMs += 20) hub.turn();
  t.same(
    announced.filter((route) => /lyon|general/.test(route)),
    ['lyon /topic/news', 'hub general route'],
  );
});
