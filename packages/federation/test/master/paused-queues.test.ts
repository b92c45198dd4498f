/** A queue that is paused at the broker of its consumer, while its messages are sent at another one. */
import t from 'tap';

import { Net } from './sites.ts';
import type { Site } from './sites.ts';

const queue = '/queue/w';

function chain(): [Net, Site, Site] {
  const net = new Net('hub', 'relay', 'branch');
  net.link('hub', 'relay');
  net.link('relay', 'branch');
  net.run();
  return [net, net.at('hub'), net.at('branch')];
}

function pause(site: Site, isPaused: boolean): void {
  site.broker.master!.queueAdmin!.pause(queue, isPaused);
  site.net.run();
}

t.test('a paused queue does not use the credit that it has granted, until it is resumed', async (t) => {
  const [net, hub, branch] = chain();
  branch.subscribe('far', queue);
  net.run();
  pause(branch, true);
  for (let i = 0; i < 20; i++) hub.publish(queue, 'm');
  net.run();
  t.equal(hub.broker.status.describeQueue(queue).depth, 20);
  t.match(hub.links!.remoteDemand(queue), [{ broker: 'branch', room: 0, isPaused: true }]);
  pause(branch, false);
  t.equal(branch.given.length, 20);
});

t.test('a paused queue gets nothing with the credit of another broker behind the same link', async (t) => {
  const [net, hub, branch] = chain();
  net.at('relay').subscribe('paused', queue);
  branch.subscribe('choosy', queue, 1000, { selector: "n = 'mine'" });
  net.run();
  pause(net.at('relay'), true);
  hub.publish(queue, 'other');
  net.run();
  t.equal(hub.broker.status.describeQueue(queue).depth, 1);
  t.match(hub.links!.remoteDemand(queue), [{ isPaused: true }, { selectors: ["n = 'mine'"] }]);
});

for (const kind of ['its groups', 'its exclusive right'])
  t.test(`the consumer of a paused queue keeps ${kind}`, async (t) => {
    const [net, hub, branch] = chain();
    const attributes = kind === 'its groups' ? { group: 'g' } : null;
    branch.subscribe('hoarder', queue, 1000, { exclusive: attributes === null });
    net.run();
    hub.publish(queue, '1', attributes);
    net.run();
    pause(branch, true);
    hub.subscribe('near', queue);
    hub.publish(queue, '2', attributes);
    net.run(20_000);
    t.equal(hub.broker.status.describeQueue(queue).depth, 1);
    pause(branch, false);
    t.same([hub.given, branch.given], [[], ['hoarder 1', 'hoarder 2']]);
  });

t.test('a paused queue on the way to the consumer grants no further credit', async (t) => {
  const [net, hub, branch] = chain();
  const relay = net.at('relay');
  branch.subscribe('far', queue, 10);
  net.run();
  pause(relay, true);
  for (let i = 0; i < 100; i++) hub.publish(queue, 'm');
  net.run();
  t.equal(relay.broker.status.describeQueue(queue).depth, 10);
  pause(relay, false);
  t.equal(branch.given.length, 100);
});
