/** Subscribers to patterns of queues, whose messages are at another broker. */
import type { MessageFilter } from '@lockstep/core';
import type { SessionId } from '@lockstep/kernel';
import t from 'tap';

import { Net } from './sites.ts';
import type { Site } from './sites.ts';

const mine: MessageFilter = { matches: ({ body }) => new TextDecoder().decode(body) === 'mine' };
const depthOf = (site: Site, queue: string): number => site.broker.status.describeQueue(queue).depth;

/** The worker's broker is two links away from the producer's. */
function chain(): [Net, Site, Site] {
  const net = new Net('hub', 'relay', 'branch');
  net.link('hub', 'relay');
  net.link('relay', 'branch');
  for (const site of net.sites.values()) site.filters.set('mine', mine);
  net.run();
  return [net, net.at('hub'), net.at('branch')];
}

function publishMany(site: Site, queue: string, body: string, count: number): void {
  for (let i = 0; i < count; i++) site.publish(queue, body);
}

t.test('jobs for others use none of the credit of a pattern', async (t) => {
  const [net, hub, branch] = chain();
  branch.subscribe('worker', '/queue/jobs.>', 1, { selector: 'mine' });
  net.run();
  publishMany(branch, '/queue/jobs.a', 'other', 150);
  for (const queue of ['/queue/jobs.a', '/queue/jobs.b']) {
    publishMany(hub, queue, 'other', 150);
    publishMany(hub, queue, 'mine', 150);
    net.run(1000);
  }
  publishMany(hub, '/queue/jobs.c', 'mine', 150);
  net.run(1000);
  t.equal(branch.given.length, 450);
  t.equal(depthOf(hub, '/queue/jobs.b'), 150);
});

t.test('a pattern asks for all messages while one of its subscribers has no selector', async (t) => {
  const [net, hub, branch] = chain();
  branch.subscribe('choosy', '/queue/jobs.>', 1, { selector: 'mine' });
  branch.subscribe('any', '/queue/jobs.>');
  hub.publish('/queue/jobs.a', 'other');
  net.run();
  branch.end('any');
  net.run();
  hub.publish('/queue/jobs.b', 'other');
  net.run();
  t.same([branch.given, depthOf(hub, '/queue/jobs.b')], [['any other'], 1]);
});

t.test('a worker that takes nothing draws no more than the credit of its pattern', async (t) => {
  const [net, hub, branch] = chain();
  branch.subscribe('hoarder', '/queue/jobs.>', 1);
  net.run();
  const queues = Array.from({ length: 500 }, (_, i) => `/queue/jobs.${i}`);
  for (const queue of queues) hub.publish(queue, 'm');
  net.run(1000);
  t.equal(queues.filter((queue) => depthOf(branch, queue) > 0).length, 100);
});

t.test('a paused queue uses none of the credit of a pattern, and gets no messages until it is resumed', async (t) => {
  const [net, hub, branch] = chain();
  branch.subscribe('hoarder', '/queue/jobs.>', 1);
  publishMany(hub, '/queue/jobs.a', 'a', 300);
  net.run(1000);
  branch.broker.master!.queueAdmin!.pause('/queue/jobs.a', true);
  net.run();
  const depth = depthOf(branch, '/queue/jobs.a');
  branch.subscribe('worker', '/queue/jobs.>');
  branch.end('hoarder');
  publishMany(hub, '/queue/jobs.b', 'b', 150);
  net.run(1000);
  t.equal(branch.given.filter((one) => one === 'worker b').length, 150);
  t.equal(depthOf(branch, '/queue/jobs.a'), depth);
  branch.broker.master!.queueAdmin!.pause('/queue/jobs.a', false);
  net.run(1000);
  t.equal(branch.given.filter((one) => one === 'worker a').length, 300);
});

const queue = '/queue/Consumer.a.VirtualTopic.x';

function bind(site: Site): void {
  site.subscribe('first', queue);
  site.net.run();
  site.end('first');
}

for (const isBoundFirst of [true, false])
  t.test(
    `a pattern leaves out the queue of a virtual topic that is bound ${isBoundFirst ? 'before' : 'later'}`,
    async (t) => {
      const [net, hub, branch] = chain();
      bind(hub);
      // The search for the queues of the pattern then takes several turns.
      if (isBoundFirst) for (let i = 0; i < 1100; i++) branch.publish(`/queue/Consumer.a.other.${i}`, 'local');
      if (isBoundFirst) bind(branch);
      net.run();
      branch.subscribe('worker', '/queue/Consumer.a.*.x');
      net.run();
      if (!isBoundFirst) bind(branch);
      net.run();
      hub.publish('/topic/VirtualTopic.x', 'once');
      hub.publish('/queue/Consumer.a.plain.x', 'plain');
      net.run();
      t.same(branch.given.toSorted(), ['worker once', 'worker plain']);
    },
  );

t.test(
  'a pattern takes the queue of a virtual topic that only the other broker has, and does not bind it',
  async (t) => {
    const [net, hub, branch] = chain();
    bind(hub);
    branch.subscribe('worker', '/queue/Consumer.a.>');
    for (const body of ['1', '2', '3']) {
      hub.publish('/topic/VirtualTopic.x', body);
      net.run();
    }
    t.same([branch.given, depthOf(hub, queue)], [['worker 1', 'worker 2', 'worker 3'], 0]);
  },
);

t.test('a pattern draws nothing from the queues of virtual topics that its subscriber may not read', async (t) => {
  const [net, hub, branch] = chain();
  const topics = ['x', "it's_1", "it's-1", 'eu.a', 'europe'];
  for (const topic of topics) hub.subscribe('first' + topic, `/queue/Consumer.a.VirtualTopic.${topic}`);
  net.run();
  for (const topic of topics) hub.end('first' + topic);
  branch.readableTopics = ["/topic/VirtualTopic.it's_1", '/topic/VirtualTopic.eu.>'];
  branch.subscribe('worker', '/queue/Consumer.a.>', 1000, { selector: "n <> 'other' OR n = 'none'" });
  net.run();
  publishMany(hub, '/topic/VirtualTopic.x', 'hidden', 150);
  net.run(1000);
  for (const topic of topics.slice(1)) hub.publish(`/topic/VirtualTopic.${topic}`, topic);
  for (const body of ['plain', 'other']) hub.publish('/queue/Consumer.a.b.VirtualTopic.x', body);
  net.run();
  t.same(branch.given.splice(0).toSorted(), ['worker eu.a', "worker it's_1", 'worker plain']);
  const left = [...topics.map((topic) => `VirtualTopic.${topic}`), 'b.VirtualTopic.x'];
  t.same(
    left.map((name) => depthOf(hub, `/queue/Consumer.a.${name}`)),
    [150, 0, 1, 0, 1, 1],
  );
  branch.readableTopics = null;
  branch.broker.edge.recheckAccess('worker' as SessionId);
  net.run(1000);
  t.equal(branch.given.length, 152, 'they follow the permission');
});
